/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ethernet frames, in place of net/packet.c and net/addr_filter.c, and the client that finds out
 * with ARP requests and Neighbor Solicitations which nodes answer for an address.
 */
#pragma once

#include "process.h"

/* Sends the reply of a host of strangers.h, which arrives after `delay`. */
void lan_send_from_stranger(const uint8_t *frame, size_t len, int64_t delay);

/* Asks a speaker for each address that its filters let pass, and records the result in wire.h. The
 * requests take no time and are never lost. */
void lan_ask(struct process *speaker);
