/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts of the LAN that are no nodes: servers, a second cluster, and routers with proxy ARP. */
#pragma once

#include "base/ip.h"
#include "step.h"

/* Performs a step `host`. Returns false for another step. */
bool strangers_apply(const struct step *s);

/* Lets them answer an ARP request or Neighbor Solicitation of a node. */
void strangers_hear(const uint8_t *frame, size_t len, struct ip target);

/* The times are LONG_AGO unless they have happened. */
struct stranger_claim {
    /* A host has the IP, and has answered for it in time since then. INT64_MAX: none has. */
    int64_t owned_since;
    /* The last time that a host or a proxy for only some IPs answered, however slowly. */
    int64_t answered_at;
    int64_t routed_at; /* the same for the default gateway, if it answers for only some IPs */
    bool is_proxied;   /* the default gateway or a proxy for all IPs answers now */
};

struct stranger_claim strangers_claim(struct ip ip);

/* Whether a proxy for all IPs has started or stopped between those times. */
bool strangers_proxy_changes(int64_t from, int64_t to);
