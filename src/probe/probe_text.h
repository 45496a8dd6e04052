/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the result of a probe in a sentence, with a troubleshooting hint. Pure. */
#pragma once

#include "base/text.h"
#include "probe/mac_vendor.h"
#include "probe/probe_fsm.h"

/* What is known of the stations that answer; zeroed: nothing. */
struct probe_hosts {
    const char *expected; /* the node that announces the address, or NULL */
    /* In the order of probe_fsm.stations: the name of the node, "an unknown host", or NULL. */
    const char *names[PROBE_STATIONS_MAX];
    char vendors[PROBE_STATIONS_MAX][MAC_VENDOR_MAX]; /* mac_vendor; "": not known */
};

/* "elm (02:00:00:00:00:01)"; `name` may be NULL, `vendor` "". */
void probe_text_add_station(struct text *t, const char *name, const uint8_t mac[ETH_ALEN],
                            const char *vendor);
/* "192.0.2.240 port 443 answers in 0.4 ms" */
void probe_text_add(struct text *t, const struct probe_fsm *f, enum probe_result result,
                    const struct probe_hosts *hosts);
