/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables table that forwards connections, for one link and one address family. */
#pragma once

#include <net/if.h>

#include "netfilter/relay_table_wire.h"

struct mnl_socket;

#define RELAY_ECHO_SET "verified" /* has the elements of struct relay_echo */
#define RELAY_FLOW_SET "flows"    /* has those of struct relay_flow */
#define RELAY_SERVED_SET "served" /* our connections that peers have forwarded to us */
#define RELAY_USED_SET "used"     /* the marks of the peers that have just got packets */
/* The IPs whose connections have just moved away from this node, or have ended after a move. */
#define RELAY_MOVED_SET "moved"

/* The counters of struct relay_traffic. */
#define RELAY_ARRIVALS "arrived"
#define RELAY_SEARCHES "searches"
#define RELAY_RESULTS "results"

enum relay_counter {
    RELAY_FORWARDED, /* passed to the node that has the connection */
    RELAY_UNKNOWN,   /* left to the local proxy, because no node has the connection */
    RELAY_DROPPED,   /* by the rate limit, or during a hold */
};
enum { RELAY_COUNTERS = RELAY_DROPPED + 1 };

const char *relay_counter_name(enum relay_counter c);

struct relay_name {
    char s[32];
};
struct relay_name relay_table_name(const char *owner, const char *interface);

enum { RELAY_NO_PEER = UINT8_MAX };
enum { RELAY_BUCKETS = 1024 }; /* rounding changes a share of 2 % by less than a twentieth */
/* So many consecutive buckets need only one element in the kernel if they have the same target. */
enum { RELAY_BLOCK = 4, RELAY_BLOCKS = RELAY_BUCKETS / RELAY_BLOCK };

struct relay_target {
    uint8_t peer; /* an index below `awaited` in struct relay_order, or RELAY_NO_PEER */
    bool keeps;   /* the target that the kernel already has takes precedence */
};

/* A steered port (relay_steering.h). It has one target on a shared IP, and several if balanced. */
struct relay_port {
    struct ip ip;
    uint16_t port;
    uint8_t protocol;
    struct relay_target target;
    /* NULL, or RELAY_BUCKETS values that replace `target.peer`. Each is below `awaited` in
     * struct relay_order, or RELAY_NO_PEER. */
    uint8_t *buckets;
};

struct relay_table {
    char name[32]; /* the rules process sets it */
    enum ip_family family;
    char interface[IFNAMSIZ];
    uint8_t mac[MAC_LEN];       /* of the interface */
    const struct ip *addresses; /* the LoadBalancer IPs; those of the other family are skipped */
    size_t address_count;
    struct relay_port *ports; /* of this family; they have no effect with IPVS */
    size_t port_count;
    struct relay_order peers;
    uint32_t hold_ms;        /* relay_fsm_hold_ms; not 0 */
    uint32_t reset_ms;       /* relay_fsm_reset_ms */
    bool forwards_udp;       /* relay_datagrams.h; it has no effect with IPVS */
    bool notes_opened;       /* relay_opened.h */
    uint16_t mtu, least_mtu; /* of the interface, and of any on this node */
    bool adopts_connections; /* conntrack_adopts_connections; also set there */
    bool has_ipvs;           /* kube-proxy uses it; also set there */
    bool uses_tee;           /* in place of "dup"; only relay_table_write sets it */
};

/*
 * Creates the table or replaces its rules, in one transaction, and renews the lease. Learned flows,
 * test results and counters stay. Returns 0, or -errno after it has deleted the table. With
 * balanced ports, an error leaves the table as it was, so that the caller can try without them.
 */
int relay_table_write(struct mnl_socket *nl, const struct relay_table *t);
/* The same for a table whose rules are up to date. It only replaces the elements of the sets. */
int relay_table_renew(struct mnl_socket *nl, const struct relay_table *t);
/* Only replaces `hold_ms`. That is much quicker. */
int relay_table_hold(struct mnl_socket *nl, const char *name, enum ip_family family, uint32_t ms);
/* Changes whenever relay_table_write would write different rules. */
uint64_t relay_table_hash(const struct relay_table *t);
