/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of nftables behind address_rules.h. Its rules never change; all that depends on
 * Services is in sets. The functions that take a socket wait for the kernel, and run in the rules
 * process.
 */
#pragma once

#include "requests/address_sets.h"

struct mnl_socket;

/* Replaces the table with one whose sets are empty. `features`: enum address_feature. Those that
 * the kernel does not support are left out. Returns the others, or -errno. Diverted packets get
 * `mark`, for which kube-proxy masquerades them. */
int address_table_create(struct mnl_socket *nl, const char *table, unsigned features,
                         uint32_t mark);
void address_table_delete(struct mnl_socket *nl, const char *table);
/* Applies the changes in one transaction. Returns 0 or -errno. */
int address_table_change(struct mnl_socket *nl, const char *table,
                         const struct address_change *changes, size_t count);
