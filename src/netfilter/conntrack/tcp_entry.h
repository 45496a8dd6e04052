/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the conntrack entry of one TCP connection, in the rules process. */
#pragma once

#include "requests/tcp_entry_wire.h"

struct mnl_socket;

/* Sends one request of tcp_entry_wire.h. Returns 0 or -errno, like the next function. */
int tcp_entry_change(struct mnl_socket *nl,
                     void (*write)(struct netlink_writer *w, const struct tcp_entry *e),
                     const struct tcp_entry *e);
/* The kernel also finds an entry by its reply tuple, so check `from` and `to` of the result. */
int tcp_entry_find(struct mnl_socket *nl, struct flow_end from, struct flow_end to,
                   struct tcp_entry *ret);
bool tcp_entry_leads(const struct tcp_entry *e, struct flow_end from, struct flow_end pod);
/* Gives the entry other ends before NAT, and another mark. If that fails, it restores the entry. */
bool tcp_entry_replace(struct mnl_socket *nl, const struct tcp_entry *old, struct flow_end from,
                       struct flow_end to, uint32_t mark);
/* Makes the entry liberal. An established one gets that timeout. Returns 0 or -errno. */
int tcp_entry_loosen(struct mnl_socket *nl, struct tcp_entry e, uint32_t established_s);
/* Gives a liberal entry the FINs that it has missed. With both, it is closed. */
void tcp_entry_add_fins(struct mnl_socket *nl, struct tcp_entry *e, uint8_t fins);
/* Deletes an entry in TIME_WAIT that has been silent for CONNTRACK_SILENT_S. */
void tcp_entry_delete_silent(struct mnl_socket *nl, const struct tcp_entry *e);
/* A closed entry that we have made liberal would capture a newer connection on another node, whose
 * packets would renew it for ever. This turns its window checks on again. */
void tcp_entry_disarm(struct mnl_socket *nl, const struct tcp_entry *e);

/* On the Pod's node, a connection has its own entry, for the packets from the entry node. A
 * hand-off or an adoption replaces that with a taken one, and an adoption adds a bypass. The first
 * two find only open entries. */
bool tcp_entry_find_own(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret);
bool tcp_entry_find_taken(struct mnl_socket *nl, const struct handoff_flow *f,
                          struct tcp_entry *ret);
bool tcp_entry_find_bypass(struct mnl_socket *nl, const struct handoff_flow *f,
                           struct tcp_entry *ret);

/* The check of tcp_entry_find_own, for an entry that the caller has already read. */
bool tcp_entry_is_own(const struct tcp_entry *e, const struct handoff_flow *f);
bool tcp_entry_was_taken(const struct tcp_entry *e, const struct handoff_flow *f);
