/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The heartbeat of fast failure detection: a small UDP datagram between two speakers of ours, with
 * an authentication tag. MetalLB's speakers get none.
 *
 *     magic 4 "SLBP" | kind 1 | flags 1 | entries 2 | from 8 | to 8 | boot 8 | seq 8 | to_boot 8 |
 *     echo 8 | interval in us 4 | what the kind has | tag 16
 *
 * Kind 1, between all nodes of a small cluster, has a verdict and a vote about each node:
 *
 *     entries, 13 each: id 8, epoch 4, flags 1
 *
 * ring_wire.h has kind 2, question_wire.h kind 3.
 *
 * The tag is HMAC-SHA-256 over everything before it, cut to 16 bytes (RFC 2104 section 5), with a
 * key derived from the memberlist secret. Without a secret the key is public, and the tag is only a
 * checksum: a flag marks that, and nodes with a secret reject such heartbeats.
 */
#pragma once

#include <openssl/sha.h>
#include <stddef.h>
#include <stdint.h>

#include "base/macro.h"
#include "base/wire.h"

enum {
    HEARTBEAT_NODES_MAX = 96, /* fit into a datagram; larger clusters use ring_fsm.h */
    HEARTBEAT_TAG_LEN = 16,
    HEARTBEAT_HEAD_LEN = 60,
    HEARTBEAT_ENTRY_LEN = 13,
    HEARTBEAT_ENTRY_MISSED = 2, /* among its flags */
    HEARTBEAT_PACKET_MAX =
        HEARTBEAT_HEAD_LEN + HEARTBEAT_NODES_MAX * HEARTBEAT_ENTRY_LEN + HEARTBEAT_TAG_LEN,
    HEARTBEAT_LEVEL_MAX = 7,
};

/* Limits of the interval. */
#define HEARTBEAT_INTERVAL_MIN_US 1000u
#define HEARTBEAT_INTERVAL_MAX_US 10000000u

/* The id of a node: the first eight bytes of SHA-256 of its name. */
uint64_t heartbeat_id(const char *name);

struct heartbeat_key {
    /* The states after the padded key, which is thus hashed only once (RFC 2104 section 4). */
    SHA256_CTX inner, outer;
    bool secret; /* false: a public key, without a memberlist secret */
};

/* `len` 0: no secret. */
struct heartbeat_key heartbeat_key_from_secret(const uint8_t *secret, size_t len);

/* --- common to all kinds --- */

enum heartbeat_kind { HEARTBEAT_OF_MESH = 1, HEARTBEAT_OF_RING = 2, HEARTBEAT_QUESTION = 3 };

struct heartbeat_head {
    uint64_t from, to;
    uint64_t boot;    /* random number of the sending process */
    uint64_t seq;     /* grows with every heartbeat to that receiver */
    uint64_t to_boot; /* the boot of the receiver, as known to the sender; 0: unknown */
    uint64_t echo;    /* the last seq that the sender received from it */
    uint32_t interval_us;
};

enum heartbeat_reading {
    HEARTBEAT_READ,
    HEARTBEAT_BAD_FORM, /* not a heartbeat, wrong kind, or invalid values */
    HEARTBEAT_BAD_TAG,  /* forged, damaged, or from a node with another secret */
};

/* Begins a datagram; the entries follow, then heartbeat_seal. */
void heartbeat_head_write(struct wr *w, enum heartbeat_kind kind, const struct heartbeat_head *h,
                          size_t count, const struct heartbeat_key *key);
void heartbeat_seal(struct wr *w, const struct heartbeat_key *key);

/* Checks kind, tag and header. Sets *ret_entries to the bytes after the header. */
enum heartbeat_reading heartbeat_open(struct rd *ret_entries, struct heartbeat_head *ret,
                                      size_t *ret_count, enum heartbeat_kind kind,
                                      const uint8_t *bytes, size_t len,
                                      const struct heartbeat_key *key);

/* Whether it is of that kind, judged by its first bytes. */
bool heartbeat_is(enum heartbeat_kind kind, const uint8_t *bytes, size_t len);

/* --- kind 1 --- */

/* The sender's report about one node. */
struct heartbeat_entry {
    uint64_t id;
    uint32_t epoch; /* counter of the verdict: grows by one with each change; odd: out */
    uint8_t level;  /* recent outages, 0 to HEARTBEAT_LEVEL_MAX */
    bool judges;    /* the sender exchanges heartbeats with it, */
    bool missed;    /* and misses too many of them */
    bool was_alone; /* about itself, with --fast-detect=auto: it has heard no node until recently */
};

struct heartbeat_packet {
    struct heartbeat_head head;
    size_t count;
    struct heartbeat_entry entries[HEARTBEAT_NODES_MAX];
};

/* Returns the length; `ret` has room for HEARTBEAT_PACKET_MAX bytes. */
size_t heartbeat_write(uint8_t *ret, const struct heartbeat_packet *p,
                       const struct heartbeat_key *key);

enum heartbeat_reading heartbeat_read(struct heartbeat_packet *ret, const uint8_t *bytes,
                                      size_t len, const struct heartbeat_key *key);
