/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interfaces, addresses and carriers of a node. Each node sends them to all members
 * (member_wire.h), which use them in their decisions (struct decide_node).
 */
#pragma once

#include "announce/pool_links.h"
#include "decide/decide.h"
#include "l2/l2.h"
#include "membership/membership.h"
#include "monitor/reachability.h"

/* Copies the data that the node has sent into `ret` and the arena. */
void node_report_received(struct decide_node *ret, const struct membership *m, const char *node,
                          struct arena *a);

/* The same as text for the ConfigurationState, where commands read it (decide/decide_world.c); the
 * caller frees it. */
char *node_report_text(const struct l2 *a, const struct snapshot *cfg, const char *pod_name,
                       bool is_witness, bool forwards, const char *flags);

/* Addresses of which the interfaces tell nothing. */
struct node_report_addresses {
    const struct ip *held; /* net/held_addresses.h */
    size_t held_count;
    const struct ip *unserved; /* announcer_set_unserved */
    size_t unserved_count;
    struct ip gossip; /* at which the other members reach this node */
    const struct pool_links *links;
    const struct reachability *reachability; /* NULL: this node takes no part */
    bool forwards_connections;               /* FEATURE_FORWARDING */
    /* As in struct member_report. */
    bool has_proxy_port, awaits_proxy, lacks_config, misses_node, lacks_sessions, lacks_api;
};

/* Call it when interfaces have changed, or the configuration, which names some; `cfg` is NULL
 * before the first one. */
void node_report_send(struct membership *m, const struct l2 *a, const struct snapshot *cfg,
                      const struct node_report_addresses *more, bool interfaces_changed);
