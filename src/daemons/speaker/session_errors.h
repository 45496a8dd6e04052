/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which error the speaker reports for each BGP session that is down. It is the latest one, until it
 * has changed several times in one outage. Then a new error must last before it is reported, and
 * twice as long each time, so that errors which alternate with the retries cause no lasting writes.
 */
#pragma once

#include "base/map.h"
#include "base/mono.h"
#include "model/speaker_report.h"
#include "peering/peering.h"

struct session_errors {
    struct map by_peer; /* the sessions that are down; owned */
};

/* Reads the sessions. True if anything that session_errors_find returns has changed. */
bool session_errors_update(struct session_errors *s, const struct peering *peering,
                           struct mono now);
/* NULL: the session was not down. Valid until the next update. */
const struct session_down *session_errors_find(const struct session_errors *s, const char *peer);
void session_errors_done(struct session_errors *s);
