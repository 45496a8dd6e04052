/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables table that forwards connections, for one link and one address family. */
#pragma once

#include "requests/relay_table_wire.h"

struct mnl_socket;

#define RELAY_ECHO_SET "verified" /* the peers that have passed a test (struct relay_echo) */
#define RELAY_FLOW_SET "flows"    /* the flows that were learned at peers (struct relay_flow) */
#define RELAY_SERVED_SET "served" /* our connections that peers have forwarded to us */
#define RELAY_USED_SET "used"     /* the marks of the peers that have just got packets */
/* The IPs that need a sweep. Their connections have just moved away from this node, have ended
 * after a move, or were picked up after the loss of a peer. */
#define RELAY_MOVED_SET "moved"

/* The counters of struct relay_traffic. */
#define RELAY_ARRIVALS "arrived"
#define RELAY_SEARCHES "searches"
#define RELAY_RESULTS "results"

#define RELAY_TABLE_PREFIX "steellb_relay_"

struct relay_name {
    char s[32];
};
struct relay_name relay_table_name(const char *owner, const char *interface);

/*
 * Creates the table or replaces its rules, in one transaction, and renews the lease. Learned flows,
 * test results and counters stay. Returns 0, or -errno after it has deleted the table. With
 * balanced ports, an error leaves the table as it was, so that the caller can try without them.
 */
int relay_table_write(struct mnl_socket *nl, const struct relay_table *t);
/* Renews the lease of a table whose rules are up to date. It only replaces the elements of the
 * sets. */
int relay_table_renew(struct mnl_socket *nl, const struct relay_table *t);
/* Replaces only the table's `hold_ms`, which is much quicker than a renewal. */
int relay_table_hold(struct mnl_socket *nl, const char *name, enum ip_family family, uint32_t ms);
/* Returns a hash that changes whenever relay_table_write would write different rules. */
uint64_t relay_table_hash(const struct relay_table *t);
