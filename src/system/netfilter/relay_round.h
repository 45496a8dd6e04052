/* SPDX-License-Identifier: Apache-2.0 */
/* One round of work in the kernel, for one link. It can block, so the rules process runs it. */
#pragma once

#include "base/ip_list.h"
#include "base/mono.h"
#include "netfilter/relay_table.h"
#include "netfilter/return_wish.h"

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

/* Opens the socket for the tests, which receives nothing. Needs NET_RAW. Returns -1 on failure. */
int relay_round_open_socket(void);

/* A socket for the two functions below. Returns -1 on failure. */
int relay_nudge_open(enum ip_family family);
/* The way of the connection is unknown, so this tries the main table and each way for its IP. */
void relay_nudge_send(int fd, const struct relay_flow *flow, const struct return_wish *returns);
void relay_challenge_send(int fd, const struct relay_flow *flow);

/* Looks for kube-proxy, writes the table, reads the results of earlier tests, and does the `work`.
 * Without kube-proxy it changes nothing. Returns 0 or -errno. */
int relay_round_run(struct mnl_socket *nl, struct relay_round *round, int packet_fd);
