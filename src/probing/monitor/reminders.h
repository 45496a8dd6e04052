/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers where other nodes have reported that they are unreachable. A speaker that restarts has
 * forgotten that, and would take its addresses back until the probes have failed once more.
 */
#pragma once

#include "base/map.h"
#include "membership/membership.h"

struct reminders {
    struct map by_node; /* zeroed: empty */
};

typedef void (*reminder_fn)(void *arg, const char *node, const struct unreachable *where);

/* Calls `fn` for each entry that a live member other than `self` no longer reports. Only that
 * member knows whether it has recovered or forgotten it. */
void reminders_update(struct reminders *r, const struct membership *m, const char *self,
                      reminder_fn fn, void *arg);
void reminders_done(struct reminders *r);
