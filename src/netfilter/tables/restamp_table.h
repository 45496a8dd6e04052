/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the copies of connection forwarding pass the fq qdisc.
 *
 * While any program asks for receive timestamps, the kernel stamps every packet. A copy keeps that
 * stamp. Before Linux 7.2, fq takes it for a departure time that is decades away, and drops the
 * copy. This table sends each copy out a second time with "fwd", which clears the stamp.
 *
 * It exists only on a host that uses fq. It costs a rule for each outgoing packet, and a saved
 * ruleset with it loads only once the interface exists.
 */
#pragma once

struct mnl_socket;

/* Leaves the interface with one such table if the host uses fq, and otherwise with none. A new one
 * is named `table`. Returns 0, or -errno if the kernel cannot have it, as before Linux 5.19. */
int restamp_table_update(struct mnl_socket *nl, const char *table, const char *interface);
