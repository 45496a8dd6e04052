/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends connections to addresses that no interface has to their endpoints, by destination NAT in a
 * table of nftables that this process owns. Clients may be other hosts or local processes.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include <event2/event.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"

struct forward_endpoint {
    struct ip ip;
    uint16_t port;
    bool is_remote; /* on another node: it must answer through this one, so the client's address is
                       replaced by ours */
};

/* Endpoints of the other family than the address are ignored. */
struct forward {
    struct ip ip;
    uint16_t port;
    uint8_t protocol; /* IPPROTO_TCP or _UDP */
    const struct forward_endpoint *endpoints;
    size_t count; /* several: chosen by client address; 0: as if there were no rule */
};

/* The addresses of the node to which packets are relayed. IP_NONE: none of that family. */
struct relay_target {
    struct ip v4, v6;
};

struct forward_rules;

/*
 * Removes the table left by a killed process. `owner` identifies the table: it must be stable
 * across restarts, and unique per process on this host. -EPERM without the capability NET_ADMIN,
 * -EBUSY when another process with this owner runs.
 */
NODISCARD int forward_rules_new(struct forward_rules **ret, const char *owner, struct err *err);
/* Call it before forward_rules_set, in the process that has the loop. That may be a child. */
NODISCARD int forward_rules_start(struct forward_rules *f, struct event_base *base,
                                  struct err *err);
/* Removes all rules; connections that exist go on. Accepts and returns NULL. */
struct forward_rules *forward_rules_free(struct forward_rules *f);
DEFINE_CLEANUP(struct forward_rules, forward_rules_free);

/* Replaces all rules in one step. Flows to endpoints that it removes are ended: stale_flows.h.
 * 0 or -errno, with the reason. */
NODISCARD int forward_rules_set(struct forward_rules *f, const struct forward *all, size_t count,
                                struct err *err);

/*
 * Whether the kernel would accept rules for an address of that family; changes nothing. `spreads`:
 * with several endpoints, on other nodes. 0 or -errno, with the reason. May be called in a thread.
 */
NODISCARD int forward_rules_check(enum ip_family family, bool spreads, struct err *err);

/* Calls stray_packets_set; not every kernel supports it. */
int forward_rules_pass_on(struct forward_rules *f, const struct forward *all, size_t count,
                          struct relay_target to);
