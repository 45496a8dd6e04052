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

struct dnat_endpoint {
    struct ip ip;
    uint16_t port;
    bool is_remote; /* on another node: it must answer through this one, so the client's address is
                       replaced by ours */
};

/* Endpoints of the other family than the address are ignored. */
struct dnat_rule {
    struct ip ip;
    uint16_t port;
    uint8_t protocol; /* IPPROTO_TCP or _UDP */
    const struct dnat_endpoint *endpoints;
    size_t count; /* several: chosen by client address; 0: as if there were no rule */
};

/* The addresses of the node to which packets are relayed. IP_NONE: none of that family. */
struct handover_target {
    struct ip v4, v6;
};

struct dnat_rules;

/*
 * Removes the table left by a killed process. `owner` identifies the table: it must be stable
 * across restarts, and unique per process on this host. -EPERM without the capability NET_ADMIN,
 * -EBUSY when another process with this owner runs.
 */
NODISCARD int dnat_rules_new(struct dnat_rules **ret, const char *owner, struct err *err);
/* Call it before dnat_rules_set, in the process that has the loop. That may be a child. */
NODISCARD int dnat_rules_start(struct dnat_rules *f, struct event_base *base, struct err *err);
/* Removes all rules; connections that exist go on. Accepts and returns NULL. */
struct dnat_rules *dnat_rules_free(struct dnat_rules *f);
DEFINE_CLEANUP(struct dnat_rules, dnat_rules_free);

/* Replaces all rules in one step. Flows to endpoints that it removes are ended: stale_flows.h.
 * 0 or -errno, with the reason. */
NODISCARD int dnat_rules_set(struct dnat_rules *f, const struct dnat_rule *all, size_t count,
                             struct err *err);

/*
 * Whether the kernel would accept rules for an address of that family; changes nothing. `spreads`:
 * with several endpoints, on other nodes. 0 or -errno, with the reason. May be called in a thread.
 */
NODISCARD int dnat_rules_check(enum ip_family family, bool spreads, struct err *err);

/* Calls handover_table_write; not every kernel supports it. */
int dnat_rules_pass_on(struct dnat_rules *f, const struct dnat_rule *all, size_t count,
                       struct handover_target to);
