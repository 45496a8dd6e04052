/* SPDX-License-Identifier: Apache-2.0 */
/* One round of work in the kernel, for one link. It can block, so it runs in a thread. */
#pragma once

#include "base/mono.h"
#include "netfilter/relay_table.h"

struct relay_round {
    /* input */
    struct relay_table table;
    uint32_t ifindex;
    bool writes;

    /* output */
    int error;      /* 0 or -errno */
    bool has_proxy; /* kube-proxy's rules were seen, in this round or an earlier one */
    bool has_table;
    uint64_t handle; /* of the table; it changes when a saved ruleset replaces the table */
    bool is_replaced;
    struct mono read_at;
    struct relay_echo echoes[4 * RELAY_PEERS_MAX]; /* also of former peers */
    size_t echo_count;
    uint64_t arrivals; /* RELAY_ARRIVALS */
    uint64_t counters[RELAY_COUNTERS];
};

/* Looks for kube-proxy, writes the table, reads the results of earlier tests, and sends new tests
 * through `packet_fd`, an AF_PACKET datagram socket. Without kube-proxy it changes nothing. */
void relay_round_run(struct relay_round *round, int packet_fd);
