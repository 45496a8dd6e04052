/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces l2/arp.c and l2/ndp.c: a test asks for an address, as another host on the link does. */
#pragma once

#include "base/ip.h"

struct fake_responders {
    unsigned sessions, rounds; /* open sessions; gratuitous rounds since the last reset */
};

extern struct fake_responders fake_responders;

/* Whether the node answers for the address on that interface; 0: on any. */
bool fake_is_answered(struct ip ip, uint32_t ifindex);
void fake_count_reply(struct ip ip, uint32_t ifindex); /* as after an ARP reply */
/* Whether it replies to that request without waiting. The frame also stands in for the reply. */
bool fake_replies_at_once(struct ip ip, uint32_t ifindex, const uint8_t *frame, size_t len);
/* Another host announces the address on that interface. */
void fake_announce(struct ip ip, uint32_t ifindex);
