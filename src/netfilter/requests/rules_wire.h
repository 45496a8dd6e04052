/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests that the rules process accepts, and its replies. Pure.
 *
 * A request never contains netlink bytes or the name of a table. The rules process does not trust
 * its parent, so each reader checks every field, and returns false for anything unexpected. Arrays
 * are allocated in the arena. Both ends are the same program, so the format can change freely.
 */
#pragma once

#include "base/ip_list.h"
#include "base/mono.h"
#include "requests/address_sets.h"
#include "requests/conntrack_wire.h"
#include "requests/held_path.h"
#include "requests/relay_table_wire.h"
#include "requests/return_wish.h"

/* Each job has its own pipes and thread, so a slow conntrack dump does not delay a failover. */
enum rules_job {
    RULES_ADDRESSES, /* address_table.h */
    RULES_RELAY,     /* relay_round.h */
    RULES_DNAT,      /* dnat_table.h and handover_table.h */
    RULES_RETURN,    /* return_routes.h */
    RULES_HOST,      /* host_kernel.h */
    RULES_SWEEP,     /* conntrack_delete_stale */
    RULES_COUNT,     /* flow_groups.h */
    RULES_CLOSED,    /* held_sweep.h */
    RULES_HANDOFF,   /* handoff_kernel.h */
    RULES_LISTING,   /* the same requests, for SHADOW_LIST */
};
enum { RULES_JOBS = RULES_LISTING + 1 };

/* What the rules process may do. This is fixed when it starts, so its parent cannot widen it. */
struct rules_options {
    const char *owner;         /* names the tables: stable across restarts, unique on this host */
    unsigned address_features; /* enum address_feature */
    uint32_t masquerade_mark;  /* address_table_create */
    bool forwards_connections; /* relay_round.h */
    bool return_path;          /* return_routes.h */
    bool keeps_return_path;    /* its rules outlive the process */
    struct rules_board *board; /* the rules process sets it; may be NULL */
    const struct dnat_socket *dnat; /* NULL: no `run --forward` */
    bool spreads, firewall_accepts; /* host_kernel.h */
    const struct caps_user *user;   /* NULL: the user stays the same */
    bool seccomp;
};

/*
 * A request is a length of 32 bits and that many bytes. An empty request ends the job, and removes
 * its rules. A reply is a length, a result of 32 bits (-errno on failure), and further bytes.
 */
enum { RULES_REQUEST_MAX = 64 << 20 };

/* Creates the table if it is missing. Without changes, the result is the supported features. */
struct address_request {
    const struct address_change *changes;
    size_t count;
    bool deletes_table; /* after the changes */
};

void address_request_write(struct wr *w, const struct address_request *q);
NODISCARD bool address_request_read(struct address_request *ret, struct rd r, struct arena *a);

/* What one round leaves for the next. Start with zeros. */
struct relay_memory {
    bool has_proxy;       /* kube-proxy's rules were seen */
    bool has_synced;      /* node_proxy_has_synced */
    bool has_ipvs;        /* the last ones were those of its IPVS mode */
    bool drops_copies;    /* the kernel has rejected restamp_table.h */
    bool has_opened;      /* RELAY_OPENED_SET was not empty */
    uint64_t unnoted;     /* RELAY_UNNOTED */
    uint64_t handle;      /* of the table; it changes when a saved ruleset replaces the table */
    uint64_t inputs_hash; /* relay_table_hash of the last write */
    uint64_t rules_hash;  /* of those rules, as the kernel lists them */
    /* Set while the table lacks the balanced ports, because the kernel has rejected their rules. */
    struct mono balance_retry_at;
    struct mono read_at;
    struct relay_traffic traffic;
    uint64_t counters[RELAY_COUNTERS];
};

struct relay_round {
    /* input */
    struct relay_table table;
    uint32_t ifindex;
    struct ip test_to; /* one of the table's IPs, so that tests meet the same firewall rules */
    struct ip_list withdrawn; /* borrowed and sorted; their learned flows are deleted */
    bool writes;
    const struct return_wish *returns; /* the rules process sets it; may be NULL */

    struct relay_memory memory;
    uint8_t work[RELAY_PEERS_MAX]; /* enum relay_work for each peer; the round adds RELAY_USED */

    /* output */
    bool has_table;
    bool is_replaced;
    struct relay_echo echoes[4 * RELAY_PEERS_MAX]; /* also of former peers */
    size_t echo_count;
    struct ip_list moved; /* RELAY_MOVED_SET; the caller releases it */
    struct wr opened;     /* of relay_opened_read; likewise */
};

/* The request has the input and the memory of a round. The reply has the memory and the output. */
void relay_request_write(struct wr *w, const struct relay_round *round);
NODISCARD bool relay_request_read(struct relay_round *ret, struct rd r, struct arena *a);
void relay_reply_write(struct wr *w, const struct relay_round *round);
void relay_reply_read(struct relay_round *round, struct rd r);

struct dnat_endpoint {
    struct ip ip;
    uint16_t port;
    bool is_remote; /* on another node: it must answer through this one, so the client's address is
                       replaced by ours */
    bool is_ready;  /* not only serving; for the choice of endpoints, and not sent */
};

/* The only clients that may connect. The ranges have the rule's family, and do not overlap. */
struct dnat_clients {
    const struct prefix *ranges;
    size_t count; /* 0: nobody */
};

/* Endpoints of the other family than the address are ignored. */
struct dnat_rule {
    struct ip ip;
    uint16_t port;
    uint8_t protocol; /* IPPROTO_TCP or _UDP, or _SCTP without endpoints */
    const struct dnat_endpoint *endpoints;
    size_t count; /* several: chosen by client address; 0: nothing is translated */
    const struct dnat_clients *clients; /* NULL: anybody; consecutive rules can share them */
    bool is_closed; /* untranslated packets must not reach the host's own listeners */
};

/* The addresses of the node to which packets are relayed. IP_NONE: none of that family. */
struct handover_target {
    struct ip v4, v6;
};

/*
 * The kernel deletes the tables when the last copy of this socket is closed. It is opened before
 * any fork, so the rules outlive the rules process, and with --respawn also its parent. Without
 * NET_ADMIN, a process cannot send anything through its copy.
 */
struct dnat_socket {
    struct mnl_socket *nl; /* NULL: not open */
    char table[32], handover_table[32], restart_table[32];
};

enum dnat_kind { DNAT_FORWARD, DNAT_HANDOVER, DNAT_RESTART };

struct dnat_request {
    const struct dnat_rule *rules;
    size_t count;
    enum dnat_kind kind; /* the table that it replaces */
    struct handover_target to;
};

void dnat_request_write(struct wr *w, const struct dnat_request *q);
NODISCARD bool dnat_request_read(struct dnat_request *ret, struct rd r, struct arena *a);

struct return_way_state {
    uint64_t hash;    /* return_way_hash */
    int error;        /* -errno, once its routes have failed for some seconds */
    bool is_silent;   /* the gateway has not answered for that long */
    bool needs_probe; /* the kernel is asking the gateway from an IP of another subnet */
};

struct return_state {
    struct return_way_state ways[RETURN_FAMILIES][RETURN_WAYS_MAX];
    int error;         /* -errno, for all ways. -EBUSY: another installation has the rules */
    bool is_mark_used; /* by an ip rule of another program */
};

void return_request_write(struct wr *w, const struct return_wish *q);
NODISCARD bool return_request_read(struct return_wish *ret, struct rd r, struct arena *a);
void return_reply_write(struct wr *w, const struct return_state *s);
struct return_state return_reply_read(struct rd r);

/* What the kernel cannot do, for one address family: texts, owned, or NULL. */
struct host_limits {
    char *rules;      /* tables/dnat_table.h */
    char *forwarding; /* tables/ip_forward_check.h */
};

/* Starts zeroed. */
struct host_kernel {
    struct host_limits v4, v6;
};

void host_kernel_done(struct host_kernel *k);

/* `tries_rules`: call host_kernel_try_rules, too. */
void host_request_write(struct wr *w, bool tries_rules);
NODISCARD bool host_request_read(bool *ret_tries_rules, struct rd r);
void host_reply_write(struct wr *w, const struct host_kernel *k);
struct host_kernel host_reply_read(struct rd r); /* release it with host_kernel_done */

struct sweep_request {
    struct flow_key *paths;
    size_t count;
};

void sweep_request_write(struct wr *w, const struct sweep_request *q);
NODISCARD bool sweep_request_read(struct sweep_request *ret, struct rd r, struct arena *a);

enum { HELD_LINKS_MAX = 32, HELD_PATHS_MAX = 20000 };

struct held_request {
    struct ip *ips;
    size_t ip_count;
    /* Their connections are deleted, unless the Pod answers a challenge (challenge.h) or is only
     * doubtful. Two ports of 0 match all ports, and skip the challenge. */
    struct held_path *orphans;
    size_t orphan_count;
    uint32_t links[HELD_LINKS_MAX]; /* the ifindexes on which outside clients arrive */
    size_t link_count;
    const struct return_wish *returns; /* the rules process sets it; may be NULL */
};

void held_request_write(struct wr *w, const struct held_request *q);
NODISCARD bool held_request_read(struct held_request *ret, struct rd r, struct arena *a);

/* For RULES_COUNT. */
void ips_request_write(struct wr *w, const struct ip *ips, size_t count);
NODISCARD bool ips_request_read(struct ip **ret, size_t *ret_count, struct rd r, struct arena *a);

enum {
    HANDOFF_LIST_MAX = 100000, /* in one list; as many again that cannot be offered */
    HANDOFF_LINKS_MAX = 32,
};

enum { FREEZE_MS = 15000 }; /* a speaker that is killed at the worst moment restarts within it */

struct handoff_request {
    enum handoff_step step;
    struct handoff_flow *flows; /* the step sets their results */
    size_t count;
    struct ip_list ips;                      /* sorted */
    struct mono deadline;                    /* of a release or a hold */
    uint8_t tag;                             /* of this speaker's shadows (tcp_entry_wire.h) */
    char links[HANDOFF_LINKS_MAX][IFNAMSIZ]; /* the interfaces with relay tables */
    size_t link_count;
    const struct return_wish *returns; /* the rules process sets it; may be NULL */
};

void handoff_request_write(struct wr *w, const struct handoff_request *q);
NODISCARD bool handoff_request_read(struct handoff_request *ret, struct rd r, struct arena *a);
