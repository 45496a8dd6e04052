/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends and receives Ethernet frames of one EtherType on one interface, through the event loop.
 *
 * Each packet socket for IP frames slows all traffic of its link by some percent, whatever its
 * filter does. A fanout group costs as much as two of them. So on the link of the heartbeats, all
 * taps receive through the ring that records arrivals (net/arrivals.h), and their own sockets only
 * send.
 *
 * Heartbeats must not wake the process, so the ring is usually read once in each round of
 * heartbeats. It is read at once while a tap awaits a frame, and when a multicast frame of Neighbor
 * Discovery arrives. After a flood, each tap receives through its own socket for a minute, so that
 * one kind of frame cannot displace the others.
 */
#pragma once

#include "base/timer.h"
#include "net/addr_filter.h"
#include "net/packet_ring.h"

struct tap;
struct taps; /* those of a process */

struct taps *taps_new(struct event_base *base);
struct taps *taps_free(struct taps *all); /* after its taps and its recorder */

/* --- taps --- */

struct tap_options {
    struct event_base *base;
    struct taps *all; /* NULL: it always receives through its own socket */
    uint32_t ifindex;
    uint16_t ethertype;
    struct sock_fprog program;  /* copied */
    struct addr_filter *filter; /* of kind FILTER_ND, instead of `program`; must outlive the tap */
    enum loop_priority priority;
    /* May get frames that `program` would drop. Must not free the tap. */
    void (*received)(void *arg, const uint8_t *frame, size_t len);
    void *arg;
};

/* With `filter`, it receives nothing until tap_listen. These return 0 or -errno. */
NODISCARD int tap_new(struct tap **ret, const struct tap_options *options);
NODISCARD int tap_listen(struct tap *t);
NODISCARD int tap_send(const struct tap *t, const uint8_t *frame, size_t len); /* as packet_send */
struct tap *tap_free(struct tap *t);

/* Whether its frames must be read at once. Heartbeats wake the process meanwhile. */
void tap_await(struct tap *t, bool is_awaited);
/* Gives it its own socket for good, because the IP stack will not get its multicast frames. */
void tap_keep_apart(struct tap *t);
/* Passes the frames in the ring to their taps. Not to be called from `received`. Accepts NULL. */
void taps_flush(struct taps *all);

/* --- the recorder, for net/arrivals.h --- */

struct taps_recorder {
    struct packet_ring_port udp;
    bool (*take)(void *arg, const struct packet_ring_frame *f); /* false: it is for a tap */
    void *arg;
};

/* Blocks for some milliseconds. Returns false with errno set. */
bool taps_start_recording(struct taps *all, const struct taps_recorder *recorder);
void taps_stop_recording(struct taps *all);
NODISCARD int taps_record_on(struct taps *all, uint32_t ifindex); /* as packet_ring_bind */
void taps_collect(struct taps *all); /* calls `take` for new frames, and no other callback */
/* Whether the caller will call again in its next round. Otherwise, each frame wakes the process. */
void taps_doze(struct taps *all, bool is_dozing);
