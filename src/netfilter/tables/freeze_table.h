/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drops the packets of a frozen flow that belong to no conntrack entry. They would create one that
 * conflicts with ours, or make the Pod reset the connection. All others pass, so a connection
 * continues as soon as it has an entry again, and nothing has to end the freeze.
 *
 * Keys without ports have a table of their own. With them or `includes_syns`, SYNs are dropped too,
 * so that no other connection can take the place of one whose entry was just checked. Delete such a
 * table soon.
 */
#pragma once

#include "requests/rules_wire.h"
#include "tables/flow_keys.h"

/* Freezes the flows, and sets the `set` and `timeout_ms` of `k`. Returns 0 or -errno. */
int freeze_table_add(struct mnl_socket *nl, const char *owner, struct flow_keys *k);
void freeze_table_delete(struct mnl_socket *nl, const char *owner, bool has_ports);
