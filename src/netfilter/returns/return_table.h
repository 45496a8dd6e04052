/* SPDX-License-Identifier: Apache-2.0 */
/* The part of return_path.h that is in nftables. `nl` is a NETLINK_NETFILTER socket. */
#pragma once

#include <libmnl/libmnl.h>

#include "returns/return_link.h"

struct return_table {
    enum ip_family family;
    uint32_t owner;                /* tells the installations on one node apart */
    bool is_kept;                  /* it outlives the process. Otherwise, only `nl` can change it */
    const struct return_way *ways; /* RETURN_WAYS_MAX of them */
    const struct return_link *links; /* of the ways */
};

/* Atomically replaces the table. It has no effect once RELAY_LEASE_MS have passed without a write
 * or a renewal. Both return 0 or -errno. */
int return_table_write(struct mnl_socket *nl, const struct return_table *t);
int return_table_renew(struct mnl_socket *nl, const struct return_table *t);
/* Changes whenever return_table_write would write something else. */
uint64_t return_table_hash(const struct return_table *t);

/* Deletes both kinds of table. -EPERM if one belongs to a process that still runs. */
int return_table_delete(struct mnl_socket *nl, enum ip_family family);

/* What the kernel has. Reading it does not wait for transactions. */
struct return_table_state {
    uint64_t rules_hash; /* 0: there are no rules */
    bool is_ours;        /* the lease of the owner is in effect */
    bool is_foreign;     /* that of another owner is, in either kind of table */
    bool exists, has_other_kind;
};

struct return_table_state return_table_read(struct mnl_socket *nl, const struct return_table *t);
