/* SPDX-License-Identifier: Apache-2.0 */
/* One round of work in the kernel, for one link. It can block, so the rules process runs it. */
#pragma once

#include "requests/rules_wire.h"
#include "tables/relay_table.h"

/* Opens the socket for the tests, which receives nothing. Needs NET_RAW. Returns -1 on failure. */
int relay_round_open_socket(void);

/* Opens a socket for the two functions below. Returns -1 on failure. */
int relay_nudge_open(enum ip_family family);
/* Sends a nudge to the client. The connection's return path is unknown, so it sends one through the
 * main routing table and one through each return path of the Service's IP. */
void relay_nudge_send(int fd, const struct relay_flow *flow, const struct return_wish *returns);
void relay_challenge_send(int fd, const struct relay_flow *flow);

/* Looks for kube-proxy, writes the table, reads the results of earlier tests, and does the `work`.
 * Without kube-proxy it changes nothing. Returns 0 or -errno. */
int relay_round_run(struct mnl_socket *nl, struct relay_round *round, int packet_fd);
