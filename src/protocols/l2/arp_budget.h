/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the ARP frames that one interface has sent in the last second, and puts off those that can
 * wait while that second is full. Pure.
 *
 * Replies never wait. The other frames may fill the second to a little more than
 * --gratuitous-arp-rate, depending on their use. The rest of the switch's limit is left for
 * replies, which come in bursts that this node cannot foresee.
 */
#pragma once

#include <stdint.h>

#include "base/mono.h"

enum arp_use {
    ARP_USE_PROBE,    /* one request */
    ARP_USE_REPEAT,   /* the two frames of a repeated gratuitous round */
    ARP_USE_CONFLICT, /* one request, for which the announcement of a new IP waits */
    ARP_USE_WITNESS,  /* one request of a test for an unreachable node */
    ARP_USE_FAILOVER, /* an owner check, or the first gratuitous round of an IP */
};
enum { ARP_USES = ARP_USE_FAILOVER + 1 };

enum { ARP_BUDGET_FRAMES = 128 }; /* with a higher rate, the second is never full */

/* Zeroed before its first use. */
struct arp_budget {
    struct mono sent[ARP_BUDGET_FRAMES]; /* a ring of the latest frames */
    unsigned next;
    struct mono waits_until[ARP_USES]; /* at most; unset: nothing waits */
};

void arp_budget_count(struct arp_budget *b, unsigned frames, struct mono now);

/*
 * Returns an unset time if the frames may leave now, and the caller then counts them. Otherwise it
 * returns when to ask again. However much clients ask, each use gets a turn after a second at most.
 * Only probes and repeated rounds then wait again before the second has had room.
 */
struct mono arp_budget_ask(struct arp_budget *b, enum arp_use use, int64_t rate, struct mono now);
