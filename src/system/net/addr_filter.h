/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Packet filters in the kernel: a socket with such a filter receives ARP requests, Neighbor
 * Solicitations and Advertisements only for a given set of addresses, so that the process is not
 * woken by any other. One object per protocol serves any number of sockets.
 *
 * Up to FILTER_PREFIXES addresses become a classic BPF program. Larger sets are kept in a BPF hash
 * map, which is created at the start, before the privileges for it are dropped. Without bpf(2), a
 * classic program accepts prefixes that cover the set, and the user of the socket ignores the
 * surplus.
 */
#pragma once

#include <linux/bpf.h>
#include <linux/filter.h>
#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/macro.h"

/* --- programs --- */

/*
 * Pure functions that build the programs. A frame passes when its fixed fields are valid, it is not
 * addressed to another host or a VLAN, and its target is one of the given addresses.
 */
enum filter_kind { FILTER_ARP, FILTER_ND };

enum {
    FILTER_PREFIXES = 32,     /* in a classic program */
    FILTER_CLASSIC_MAX = 480, /* instructions */
    FILTER_EBPF_MAX = 64,
    FILTER_KEY_WORDS = 4, /* in a key of the hash map: one for ARP, four for ND */
};

enum { FILTER_VLAN_ID = 0xfff }; /* 0: the tag only sets a priority */

/* Instructions of classic BPF that drop a frame which has yet to be passed to its VLAN. */
#define FILTER_DROP_VLANS                                                                          \
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT)),          \
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 3, 0),                                              \
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG)),              \
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, FILTER_VLAN_ID, 0, 1), BPF_STMT(BPF_RET | BPF_K, 0)

/*
 * Classic BPF for at most FILTER_PREFIXES prefixes of the kind's address family; with none, no
 * frame passes. Returns the number of instructions.
 */
size_t filter_classic(struct sock_filter ret[FILTER_CLASSIC_MAX], enum filter_kind kind,
                      const struct prefix *prefixes, size_t count);
uint32_t filter_key(uint32_t ret[FILTER_KEY_WORDS], struct ip ip); /* returns its size in bytes */

/*
 * At most FILTER_PREFIXES prefixes that cover all the addresses and few others: the sorted list is
 * split where neighbours have the shortest common prefix. The addresses must have one family;
 * duplicates are allowed. Returns the number of prefixes.
 */
size_t filter_cover(struct prefix ret[FILTER_PREFIXES], const struct ip *sorted, size_t count);

/* --- the set of addresses --- */

struct addr_filter;

/* To be called before privileges are dropped. */
struct addr_filter *addr_filter_new(enum filter_kind kind);
struct addr_filter *addr_filter_free(struct addr_filter *f);

/* Attaches the filter to a socket and updates it with every change of the set. 0 or -errno. */
NODISCARD int addr_filter_attach(struct addr_filter *f, int fd);
void addr_filter_detach(struct addr_filter *f, int fd); /* to be called before fd is closed;
                                                           accepts unknown ones */

/* Adds or removes one address. No effect for an address of the other family, or when nothing
 * changes. If a socket cannot be given the new program, its filter is removed, so that it misses no
 * frame. */
void addr_filter_add(struct addr_filter *f, struct ip ip);
void addr_filter_del(struct addr_filter *f, struct ip ip);

/* Checks the fields and the target of a frame that has not passed through the filter. */
bool addr_filter_accepts(const struct addr_filter *f, const uint8_t *frame, size_t len);

enum addr_filter_mode {
    ADDR_FILTER_CLASSIC, /* exact */
    ADDR_FILTER_MAP,     /* exact */
    ADDR_FILTER_COVER,   /* also accepts neighbouring addresses */
};
enum addr_filter_mode addr_filter_mode(const struct addr_filter *f);
