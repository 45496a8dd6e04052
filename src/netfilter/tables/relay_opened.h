/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the relay table that notes new TCP connections, for relay/shadows.h. It also labels
 * the entries of all connections with their FINs.
 *
 * A SYN adds its connection to a set. The second FIN or a reset makes the element expire, so a
 * short connection costs the speaker nothing. The rules never delete an element, because old
 * kernels leak memory then.
 */
#pragma once

#include "base/mono.h"
#include "tables/nft.h"
#include "tables/relay_table.h"

#define RELAY_CLOSING_CHAIN "closing"
#define RELAY_OPENED_SET "opened"
#define RELAY_UNNOTED "unnoted" /* counts the SYNs for which the set was full */

void relay_opened_put_objects(struct nft_batch *b, const struct relay_table *t);
/* Adds a rule that all packets must pass. */
void relay_opened_put_closing(struct nft_batch *b, const struct relay_table *t);
/* Adds the rules for a SYN to one of our IPs. */
void relay_opened_put_syn(struct nft_batch *b, const struct relay_table *t);

/* Reads the attributes of NFT_MSG_NEWSETELEM. For each connection that has had time for its
 * handshake, it appends a struct handoff_flow and the time of the SYN, in 8 bytes. Returns whether
 * there is any connection, even a younger one. Pure. */
bool relay_opened_read(struct wr *ret, struct rd r, enum ip_family family, struct mono now);
