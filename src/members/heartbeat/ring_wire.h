/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Heartbeats of kind 2, between the neighbours on two rings (ring_fsm.h). The header is that of
 * heartbeat_wire.h, where `entries` is the number of verdicts. It is followed by:
 *
 *     subject 8 | flags 1 | watchers 1 | watchers: id 8, boot 8, port 2, address length 1
 *     (4 or 16), address | verdicts, 19 each: id 8, stamp 8, flags 1, valid for 2
 *
 * A heartbeat has subject 0. With a subject it is a vote: whether the sender misses that node.
 */
#pragma once

#include "heartbeat/heartbeat_contact.h"

enum {
    RING_WATCHERS_MAX = 8,
    RING_VERDICTS_MAX = 40,
    RING_VERDICT_LEN = 19,
    RING_VERDICT_OUT = 1, /* among its flags */
};

/* A node that watches the sender. */
struct ring_watcher {
    uint64_t id, boot;
    struct heartbeat_addr addr;
};

struct ring_verdict {
    uint64_t id;
    uint64_t stamp; /* a verdict with a higher stamp replaces it */
    bool is_out;
    uint8_t level;        /* recent outages, 0 to HEARTBEAT_LEVEL_MAX */
    uint16_t valid_tenth; /* tenths of a second for which it is valid */
};

struct ring_packet {
    struct heartbeat_head head;
    uint64_t subject;
    bool is_missed; /* in a vote: the sender misses `subject` */
    bool is_last;   /* the sender will send no more heartbeats to this receiver */
    size_t watcher_count, verdict_count;
    struct ring_watcher watchers[RING_WATCHERS_MAX];
    struct ring_verdict verdicts[RING_VERDICTS_MAX];
};

/* Returns the length; `ret` has room for HEARTBEAT_PACKET_MAX bytes. */
size_t ring_write(uint8_t *ret, const struct ring_packet *p, const struct heartbeat_key *key);

enum heartbeat_reading ring_read(struct ring_packet *ret, const uint8_t *bytes, size_t len,
                                 const struct heartbeat_key *key);
