/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries the return path of a connection (return_path.h) to another node. Marks differ between
 * nodes, so the entry node names the router instead. Pure. `w` may be NULL.
 */
#pragma once

#include "requests/return_wish.h"
#include "requests/tcp_entry_wire.h"

/* On the entry node. Sets *ret_via to the router of the entry's way, or else to the client. Returns
 * false if the entry has a mark that another node cannot restore. */
bool return_marks_describe(const struct return_wish *w, const struct tcp_entry *e,
                           struct ip *ret_via);

/* On the Pod's node: the mark of an entry that takes the flow over, from that of the old entry.
 * Requests would set it too, but a client that only receives sends none. */
uint32_t return_marks_add(const struct return_wish *w, const struct handoff_flow *f, uint32_t mark);
/* The reverse. */
uint32_t return_marks_remove(const struct return_wish *w, const struct handoff_flow *f,
                             uint32_t mark);
