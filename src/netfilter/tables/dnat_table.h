/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table that sends connections for addresses that no interface has to their endpoints, by
 * destination NAT. Clients may be other hosts or local processes. All functions wait for the
 * kernel.
 */
#pragma once

#include "base/err.h"
#include "requests/rules_wire.h"

/*
 * Removes the table left by a killed process. `owner` identifies the table: it must be stable
 * across restarts, and unique per process on this host. -EPERM without the capability NET_ADMIN,
 * -EBUSY when another process with this owner runs.
 */
NODISCARD int dnat_socket_open(struct dnat_socket *ret, const char *owner, struct err *err);
void dnat_socket_close(struct dnat_socket *s); /* open connections go on */

/* Replaces all rules in one step; without rules, it deletes the table. Returns 0 or -errno. */
int dnat_table_write(const struct dnat_socket *s, const struct dnat_rule *all, size_t count);
bool dnat_table_exists(const struct dnat_socket *s);

/*
 * The kernel translates the packets of open connections only while some table on the host uses NAT.
 * The restart table does nothing else, and stays until the next process deletes it. 0 or -errno.
 */
int dnat_restart_table_add(const struct dnat_socket *s);
void dnat_restart_table_delete(const struct dnat_socket *s);

/*
 * Whether the kernel would accept rules for an address of that family; changes nothing. `spreads`:
 * with several endpoints, on other nodes. 0 or -errno, with the reason.
 */
NODISCARD int dnat_table_check(enum ip_family family, bool spreads, struct err *err);
