/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out when the datagrams of a UDP port have arrived. A packet socket writes their first bytes
 * into a ring, with the time, and wakes nobody. Requires NET_RAW.
 *
 * SO_TIMESTAMP would be simpler, but makes the kernel stamp every packet of the machine. Some ways
 * of forwarding, including ours, keep that stamp. The fq qdisc then takes it for a departure time
 * that is decades away, and drops the packet.
 */
#pragma once

#include "base/ip.h"
#include "base/mono.h"

struct arrivals;
struct taps; /* net/tap.h */

/* Blocks for some milliseconds. Returns NULL with errno set. */
struct arrivals *arrivals_new(struct taps *taps, enum ip_family family, uint16_t port);
struct arrivals *arrivals_free(struct arrivals *a);

/*
 * Call it for the datagrams in the order in which they are read. Returns the time of the wall
 * clock in nanoseconds, or 0 if it is unknown. Only one interface is watched: that of the first
 * datagram, until nothing has arrived there for a minute.
 */
int64_t arrivals_take(struct arrivals *a, uint32_t ifindex, const uint8_t *datagram, size_t len);

/* Call it after each round, because taps share the ring. `is_dozing`: another round will follow. */
void arrivals_doze(struct arrivals *a, bool is_dozing);
