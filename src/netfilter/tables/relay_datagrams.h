/* SPDX-License-Identifier: Apache-2.0 */
/* The part of relay_table.h that keeps long UDP flows on their entry node. */
#pragma once

#include "tables/nft.h"
#include "tables/relay_table.h"

#define RELAY_TELL_CHAIN "udp_tell" /* for a packet from a client, of a flow that is known here */
#define RELAY_UDP_CHAIN "udp_classify" /* for all other UDP packets to a LoadBalancer IP */

/* Adds the sets and chains. They need the set "peers" and the chain "bounce". */
void relay_datagrams_put(struct nft_batch *b, const struct relay_table *t);
