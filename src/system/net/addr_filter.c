/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the BPF programs, then manages the set of addresses and its sockets.
 *
 * Offsets are those of an untagged Ethernet frame: the kernel removes VLAN tags before a packet
 * socket sees the frame.
 */
#include "net/addr_filter.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/search.h"
#include "base/wire.h"

#include <assert.h>
#include <errno.h>
#include <linux/icmpv6.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* --- the fields of a frame --- */

/* Return value of a filter: how many bytes of the frame to keep, i.e. all. */
#define FILTER_PASS 0x40000u

enum {
    AT_ETHERTYPE = 12,
    AT_ARP_LENGTHS = 18, /* hardware and protocol address length */
    AT_ARP_OP = 20,
    AT_ARP_TARGET = 38,
    AT_IP6_NEXT = 20, /* next header, then the hop limit */
    AT_ICMP6_TYPE = 54,
    AT_ND_TARGET = 62,
};

/* A field with a fixed value. */
struct field {
    uint8_t at, size;
    uint32_t value;
    uint32_t other; /* also allowed; 0: none */
};

static const struct field arp_fields[] = {
    {AT_ETHERTYPE, 2, ETH_P_ARP, 0},
    {AT_ARP_LENGTHS, 2, 0x0604, 0},
    {AT_ARP_OP, 2, 1, 0},
};

/* RFC 4861 section 7.1.1: hop limit 255, type 135 (solicitation); or 136 (advertisement), with
 * which another node claims an address. */
static const struct field nd_fields[] = {
    {AT_ETHERTYPE, 2, ETH_P_IPV6, 0},
    {AT_IP6_NEXT, 2, IPPROTO_ICMPV6 << 8 | 255, 0},
    {AT_ICMP6_TYPE, 1, 135, 136},
};

struct shape {
    const struct field *fields;
    size_t field_count;
    uint32_t target; /* offset */
    uint32_t words;  /* of the target */
};

static struct shape shape_of(enum filter_kind kind)
{
    switch (kind) {
    case FILTER_ARP:
        return (struct shape){arp_fields, ARRAY_SIZE(arp_fields), AT_ARP_TARGET, 1};
    case FILTER_ND:
        return (struct shape){nd_fields, ARRAY_SIZE(nd_fields), AT_ND_TARGET, 4};
    }
    return (struct shape){0};
}

static uint32_t ip_word(struct ip ip, uint32_t i, uint32_t words)
{
    if (words == 1)
        return ip_to_v4(ip);
    return (uint32_t)((i < 2 ? ip.hi : ip.lo) >> (i % 2 == 0 ? 32 : 0));
}

uint32_t filter_key(uint32_t ret[FILTER_KEY_WORDS], struct ip ip)
{
    uint32_t words = ip.family == IP_V4 ? 1 : 4;

    for (uint32_t i = 0; i < words; i++)
        ret[i] = ip_word(ip, i, words);
    return words * (uint32_t)sizeof(uint32_t);
}

/* --- classic BPF --- */

struct classic {
    struct sock_filter *out;
    size_t len;
};

static void classic_put(struct classic *c, uint16_t code, uint8_t jt, uint8_t jf, uint32_t k)
{
    assert(c->len < FILTER_CLASSIC_MAX);
    c->out[c->len++] = (struct sock_filter){code, jt, jf, k};
}

static uint16_t classic_size(uint8_t size)
{
    return size == 1 ? BPF_B : size == 2 ? BPF_H : BPF_W;
}

/* A conditional jump reaches 255 instructions, so a failed test returns immediately. */
static void classic_require(struct classic *c, struct field f)
{
    classic_put(c, (uint16_t)(BPF_LD | BPF_ABS | classic_size(f.size)), 0, 0, f.at);
    if (f.other != 0)
        classic_put(c, BPF_JMP | BPF_JEQ | BPF_K, 2, 0, f.other);
    classic_put(c, BPF_JMP | BPF_JEQ | BPF_K, 1, 0, f.value);
    classic_put(c, BPF_RET | BPF_K, 0, 0, 0);
}

static uint32_t word_mask(uint8_t prefix_len, uint32_t i)
{
    uint32_t bits = prefix_len > i * 32 ? prefix_len - i * 32 : 0;

    return bits == 0 ? 0 : bits >= 32 ? UINT32_MAX : ~(UINT32_MAX >> bits);
}

/* Number of instructions that test a word: load, mask if needed, compare. */
static uint8_t word_cost(uint32_t mask)
{
    return mask == 0 ? 0 : mask == UINT32_MAX ? 2 : 3;
}

static void classic_match(struct classic *c, const struct shape *s, struct prefix p)
{
    uint8_t left = 1; /* remaining instructions of this block; the last one accepts the frame */

    for (uint32_t i = 0; i < s->words; i++)
        left = (uint8_t)(left + word_cost(word_mask(p.len, i)));
    for (uint32_t i = 0; i < s->words; i++) {
        uint32_t mask = word_mask(p.len, i);

        if (mask == 0)
            break;
        left = (uint8_t)(left - word_cost(mask));
        classic_put(c, BPF_LD | BPF_W | BPF_ABS, 0, 0, s->target + i * 4);
        if (mask != UINT32_MAX)
            classic_put(c, BPF_ALU | BPF_AND | BPF_K, 0, 0, mask);
        classic_put(c, BPF_JMP | BPF_JEQ | BPF_K, 0, left, ip_word(p.addr, i, s->words));
    }
    classic_put(c, BPF_RET | BPF_K, 0, 0, FILTER_PASS);
}

size_t filter_classic(struct sock_filter ret[FILTER_CLASSIC_MAX], enum filter_kind kind,
                      const struct prefix *prefixes, size_t count)
{
    static const struct sock_filter vlans[] = {FILTER_DROP_VLANS};
    struct classic c = {.out = ret};
    struct shape s = shape_of(kind);

    assert(count <= FILTER_PREFIXES);
    if (count > 0) {
        classic_put(&c, BPF_LD | BPF_W | BPF_ABS, 0, 0, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE));
        classic_put(&c, BPF_JMP | BPF_JEQ | BPF_K, 0, 1, PACKET_OTHERHOST);
        classic_put(&c, BPF_RET | BPF_K, 0, 0, 0);
        for (size_t i = 0; i < s.field_count; i++)
            classic_require(&c, s.fields[i]);
        for (size_t i = 0; i < ARRAY_SIZE(vlans); i++)
            classic_put(&c, vlans[i].code, vlans[i].jt, vlans[i].jf, vlans[i].k);
    }
    for (size_t i = 0; i < count; i++)
        classic_match(&c, &s, prefixes[i]);
    classic_put(&c, BPF_RET | BPF_K, 0, 0, 0);
    return c.len;
}

/* --- eBPF --- */

struct ebpf {
    struct bpf_insn *out;
    size_t len;
    size_t drops[8]; /* jumps to the instructions that drop the frame */
    size_t drop_count;
};

static void ebpf_put(struct ebpf *e, struct bpf_insn insn)
{
    assert(e->len < FILTER_EBPF_MAX);
    e->out[e->len++] = insn;
}

/* Drops the frame when `op` holds between r0 and value. */
static void ebpf_drop_if(struct ebpf *e, uint8_t op, int32_t value)
{
    assert(e->drop_count < ARRAY_SIZE(e->drops));
    e->drops[e->drop_count++] = e->len;
    ebpf_put(e, (struct bpf_insn){.code = (uint8_t)(BPF_JMP | op | BPF_K), .imm = value});
}

/* r0 = the field, in host byte order. A read beyond the end drops the frame. Requires the frame in
 * r6. */
static void ebpf_load(struct ebpf *e, uint32_t at, uint8_t size)
{
    uint8_t code = (uint8_t)(BPF_LD | BPF_ABS | classic_size(size));

    ebpf_put(e, (struct bpf_insn){.code = code, .imm = (int32_t)at});
}

/* r0 = a member of struct __sk_buff. Requires the frame in r6. */
static void ebpf_load_member(struct ebpf *e, size_t offset)
{
    ebpf_put(e, (struct bpf_insn){.code = BPF_LDX | BPF_MEM | BPF_W,
                                  .dst_reg = BPF_REG_0,
                                  .src_reg = BPF_REG_6,
                                  .off = (int16_t)offset});
}

static void ebpf_return(struct ebpf *e, uint32_t value)
{
    ebpf_put(e, (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_K,
                                  .dst_reg = BPF_REG_0,
                                  .imm = (int32_t)value});
    ebpf_put(e, (struct bpf_insn){.code = BPF_JMP | BPF_EXIT});
}

static void ebpf_lookup(struct ebpf *e, int16_t key_size, int map_fd)
{
    ebpf_put(e, (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_X,
                                  .dst_reg = BPF_REG_2,
                                  .src_reg = BPF_REG_10});
    ebpf_put(e, (struct bpf_insn){
                    .code = BPF_ALU64 | BPF_ADD | BPF_K, .dst_reg = BPF_REG_2, .imm = -key_size});
    /* A 64-bit immediate takes two instructions. */
    ebpf_put(e, (struct bpf_insn){.code = BPF_LD | BPF_DW | BPF_IMM,
                                  .dst_reg = BPF_REG_1,
                                  .src_reg = BPF_PSEUDO_MAP_FD,
                                  .imm = map_fd});
    ebpf_put(e, (struct bpf_insn){0});
    ebpf_put(e, (struct bpf_insn){.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_map_lookup_elem});
}

/* An eBPF program that looks up the target in a hash map with keys of filter_key. Returns the
 * number of instructions. */
static size_t filter_ebpf(struct bpf_insn ret[FILTER_EBPF_MAX], enum filter_kind kind, int map_fd)
{
    struct ebpf e = {.out = ret};
    struct shape s = shape_of(kind);
    int16_t key_size = (int16_t)(s.words * 4);

    ebpf_put(&e, (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_X,
                                   .dst_reg = BPF_REG_6,
                                   .src_reg = BPF_REG_1});
    ebpf_load_member(&e, offsetof(struct __sk_buff, pkt_type));
    ebpf_drop_if(&e, BPF_JEQ, PACKET_OTHERHOST);
    for (size_t i = 0; i < s.field_count; i++) {
        ebpf_load(&e, s.fields[i].at, s.fields[i].size);
        if (s.fields[i].other != 0) /* skips the next test */
            ebpf_put(&e, (struct bpf_insn){.code = BPF_JMP | BPF_JEQ | BPF_K,
                                           .off = 1,
                                           .imm = (int32_t)s.fields[i].other});
        ebpf_drop_if(&e, BPF_JNE, (int32_t)s.fields[i].value);
    }
    ebpf_load_member(&e, offsetof(struct __sk_buff, vlan_present));
    ebpf_put(&e, (struct bpf_insn){.code = BPF_JMP | BPF_JEQ | BPF_K, .off = 2});
    ebpf_load_member(&e, offsetof(struct __sk_buff, vlan_tci));
    ebpf_drop_if(&e, BPF_JSET, FILTER_VLAN_ID);
    for (uint32_t i = 0; i < s.words; i++) {
        ebpf_load(&e, s.target + i * 4, 4);
        ebpf_put(&e, (struct bpf_insn){.code = BPF_STX | BPF_MEM | BPF_W,
                                       .dst_reg = BPF_REG_10,
                                       .src_reg = BPF_REG_0,
                                       .off = (int16_t)(i * 4 - (uint32_t)key_size)});
    }
    ebpf_lookup(&e, key_size, map_fd);
    ebpf_drop_if(&e, BPF_JEQ, 0);
    ebpf_return(&e, FILTER_PASS);

    for (size_t i = 0; i < e.drop_count; i++)
        ret[e.drops[i]].off = (int16_t)(e.len - e.drops[i] - 1);
    ebpf_return(&e, 0);
    return e.len;
}

/* --- covering prefixes --- */

static uint8_t common_len(struct ip a, struct ip b)
{
    uint64_t hi = a.hi ^ b.hi, lo = a.lo ^ b.lo;
    uint8_t len = hi != 0   ? (uint8_t)__builtin_clzll(hi)
                  : lo != 0 ? (uint8_t)(64 + __builtin_clzll(lo))
                            : 128;

    return a.family == IP_V4 ? (uint8_t)(len - 96) : len;
}

/* Where to split the list: between neighbours with a common prefix shorter than `len`, and at the
 * first `spare` places where it has exactly that length. */
struct cut {
    uint8_t len;
    size_t spare;
};

static struct cut cut_find(const struct ip *sorted, size_t count)
{
    size_t gaps[129] = {0}, cuts = FILTER_PREFIXES - 1;
    uint8_t len = 0;

    for (size_t i = 1; i < count; i++)
        gaps[common_len(sorted[i - 1], sorted[i])]++;
    while (len < 128 && gaps[len] <= cuts)
        cuts -= gaps[len++];
    return (struct cut){.len = len, .spare = cuts};
}

size_t filter_cover(struct prefix ret[FILTER_PREFIXES], const struct ip *sorted, size_t count)
{
    struct cut cut = cut_find(sorted, count);
    size_t n = 0, first = 0;

    for (size_t i = 1; i <= count; i++) {
        uint8_t len = i < count ? common_len(sorted[i - 1], sorted[i]) : 0;

        if (i < count && len >= cut.len && (len > cut.len || cut.spare == 0))
            continue;
        if (i < count && len == cut.len)
            cut.spare--;
        ret[n++] = prefix_of(sorted[first], common_len(sorted[first], sorted[i - 1]));
        first = i;
    }
    return n;
}

#define ADDR_FILTER_MAP_MAX 65536u /* addresses; memory is allocated as needed */

struct addr_filter {
    enum filter_kind kind;
    enum addr_filter_mode mode;
    struct ip *ips; /* sorted, without duplicates */
    size_t count, cap;
    int *fds;
    size_t fd_count, fd_cap;
    int map_fd, prog_fd; /* -1 without bpf(2) */
    bool fell_back;      /* and this was logged */
};

/* --- bpf(2) --- */

static int bpf_call(int command, union bpf_attr *attr)
{
    long r = syscall(SYS_bpf, command, attr, sizeof(*attr));

    return r < 0 ? -errno : (int)r;
}

static int bpf_map_new(uint32_t key_size)
{
    union bpf_attr attr;

    memset(&attr, 0, sizeof(attr));
    attr.map_type = BPF_MAP_TYPE_HASH;
    attr.key_size = key_size;
    attr.value_size = 1;
    attr.max_entries = ADDR_FILTER_MAP_MAX;
    attr.map_flags = BPF_F_NO_PREALLOC;
    return bpf_call(BPF_MAP_CREATE, &attr);
}

static int bpf_prog_new(enum filter_kind kind, int map_fd)
{
    struct bpf_insn insns[FILTER_EBPF_MAX];
    size_t count = filter_ebpf(insns, kind, map_fd);
    union bpf_attr attr;

    memset(&attr, 0, sizeof(attr));
    attr.prog_type = BPF_PROG_TYPE_SOCKET_FILTER;
    attr.insns = (uintptr_t)insns;
    attr.insn_cnt = (uint32_t)count;
    attr.license = (uintptr_t)"Apache-2.0";
    return bpf_call(BPF_PROG_LOAD, &attr);
}

static int bpf_map_change(int map_fd, int command, struct ip ip)
{
    uint32_t key[FILTER_KEY_WORDS];
    uint8_t value = 1;
    union bpf_attr attr;

    filter_key(key, ip);
    memset(&attr, 0, sizeof(attr));
    attr.map_fd = (uint32_t)map_fd;
    attr.key = (uintptr_t)key;
    if (command == BPF_MAP_UPDATE_ELEM)
        attr.value = (uintptr_t)&value;
    return bpf_call(command, &attr);
}

/* --- the set of addresses --- */

static enum ip_family family_of(enum filter_kind kind)
{
    return kind == FILTER_ARP ? IP_V4 : IP_V6;
}

static void addr_filter_close_map(struct addr_filter *f)
{
    if (f->prog_fd >= 0)
        close(f->prog_fd);
    if (f->map_fd >= 0)
        close(f->map_fd);
    f->prog_fd = f->map_fd = -1;
}

struct addr_filter *addr_filter_new(enum filter_kind kind)
{
    struct addr_filter *f = xcalloc(1, sizeof(*f));

    f->kind = kind;
    f->mode = ADDR_FILTER_CLASSIC;
    f->prog_fd = -1;
    f->map_fd = bpf_map_new(kind == FILTER_ARP ? 4 : 16);
    if (f->map_fd >= 0)
        f->prog_fd = bpf_prog_new(kind, f->map_fd);
    if (f->prog_fd < 0)
        addr_filter_close_map(f);
    return f;
}

struct addr_filter *addr_filter_free(struct addr_filter *f)
{
    if (f == NULL)
        return NULL;
    addr_filter_close_map(f);
    free(f->ips);
    free(f->fds);
    free(f);
    return NULL;
}

enum addr_filter_mode addr_filter_mode(const struct addr_filter *f)
{
    return f->mode;
}

/* --- attaching --- */

static int attach_classic(int fd, enum filter_kind kind, const struct prefix *p, size_t count)
{
    struct sock_filter insns[FILTER_CLASSIC_MAX];
    size_t len = filter_classic(insns, kind, p, count);
    const struct sock_fprog prog = {.len = (unsigned short)len, .filter = insns};

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &prog, sizeof(prog)) < 0 ? -errno : 0;
}

static int addr_filter_apply(const struct addr_filter *f, int fd)
{
    struct prefix p[FILTER_PREFIXES];
    size_t n = 0;

    switch (f->mode) {
    case ADDR_FILTER_MAP:
        return setsockopt(fd, SOL_SOCKET, SO_ATTACH_BPF, &f->prog_fd, sizeof(f->prog_fd)) < 0
                   ? -errno
                   : 0;
    case ADDR_FILTER_CLASSIC:
        for (; n < f->count; n++)
            p[n] = prefix_of(f->ips[n], ip_bits(f->ips[n].family));
        break;
    case ADDR_FILTER_COVER:
        n = filter_cover(p, f->ips, f->count);
        break;
    }
    return attach_classic(fd, f->kind, p, n);
}

int addr_filter_attach(struct addr_filter *f, int fd)
{
    int r = addr_filter_apply(f, fd);

    if (r < 0)
        return r;
    f->fds = array_grow(f->fds, &f->fd_cap, f->fd_count + 1, sizeof(*f->fds));
    f->fds[f->fd_count++] = fd;
    return 0;
}

void addr_filter_detach(struct addr_filter *f, int fd)
{
    for (size_t i = 0; i < f->fd_count; i++) {
        if (f->fds[i] != fd)
            continue;
        f->fds[i] = f->fds[--f->fd_count];
        return;
    }
}

static void addr_filter_apply_all(struct addr_filter *f)
{
    const int unused = 0;

    for (size_t i = 0; i < f->fd_count; i++) {
        int r = addr_filter_apply(f, f->fds[i]);

        if (r >= 0)
            continue;
        log_warn("cannot set the packet filter, continuing without it", F_S("cause", strerror(-r)));
        (void)setsockopt(f->fds[i], SOL_SOCKET, SO_DETACH_FILTER, &unused, sizeof(unused));
    }
}

/* --- changing the set --- */

static enum addr_filter_mode choose_mode(struct addr_filter *f, size_t count)
{
    if (count <= FILTER_PREFIXES)
        return ADDR_FILTER_CLASSIC;
    if (f->map_fd >= 0)
        return ADDR_FILTER_MAP;
    if (!f->fell_back)
        log_info("the packet filter is inexact",
                 F_S("cause", count > ADDR_FILTER_MAP_MAX
                                  ? "there are more addresses than a BPF map holds"
                                  : "no BPF maps available"),
                 F_S("protocol", f->kind == FILTER_ARP ? "arp" : "ndp"), F_U("addresses", count));
    f->fell_back = true;
    return ADDR_FILTER_COVER;
}

/* After a change of the set: chooses the mode and attaches new programs if needed. */
static void addr_filter_renew(struct addr_filter *f, bool lost_map)
{
    enum addr_filter_mode before = f->mode;

    f->mode = choose_mode(f, f->count);
    if (before != ADDR_FILTER_MAP || f->mode != ADDR_FILTER_MAP || lost_map)
        addr_filter_apply_all(f);
}

/* The index of the address, or where to insert it. */
static size_t ips_lower_bound(const struct addr_filter *f, struct ip ip)
{
    return lower_bound(&ip, f->ips, f->count, sizeof(*f->ips), ip_cmp_ptr);
}

/* Returns true if the map was lost. It is also updated while a classic program is in use, so a
 * change of mode needs no privileges and never exposes an incomplete set. */
static bool map_change_one(struct addr_filter *f, int command, struct ip ip)
{
    if (f->map_fd < 0 || bpf_map_change(f->map_fd, command, ip) >= 0)
        return false;
    addr_filter_close_map(f);
    return true;
}

void addr_filter_add(struct addr_filter *f, struct ip ip)
{
    size_t at = ips_lower_bound(f, ip);

    if (ip.family != family_of(f->kind) || (at < f->count && ip_eq(f->ips[at], ip)))
        return;
    f->ips = array_grow(f->ips, &f->cap, f->count + 1, sizeof(*f->ips));
    memmove(&f->ips[at + 1], &f->ips[at], (f->count - at) * sizeof(*f->ips));
    f->ips[at] = ip;
    f->count++;
    addr_filter_renew(f, map_change_one(f, BPF_MAP_UPDATE_ELEM, ip));
}

void addr_filter_del(struct addr_filter *f, struct ip ip)
{
    size_t at = ips_lower_bound(f, ip);

    if (ip.family != family_of(f->kind) || at == f->count || !ip_eq(f->ips[at], ip))
        return;
    f->count--;
    memmove(&f->ips[at], &f->ips[at + 1], (f->count - at) * sizeof(*f->ips));
    addr_filter_renew(f, map_change_one(f, BPF_MAP_DELETE_ELEM, ip));
}

/* --- filtering in this process --- */

static uint32_t number_at(struct rd frame, uint32_t at, uint8_t size)
{
    rd_skip(&frame, at);
    return size == 1 ? rd_u8(&frame) : size == 2 ? rd_u16(&frame) : rd_u32(&frame);
}

bool addr_filter_accepts(const struct addr_filter *f, const uint8_t *frame, size_t len)
{
    const struct shape s = shape_of(f->kind);
    struct rd r = rd_from(frame, len);
    struct ip target = {.family = IP_V6};
    size_t at;

    for (const struct field *e = s.fields; e < s.fields + s.field_count; e++) {
        const uint32_t value = number_at(r, e->at, e->size);

        if (value != e->value && (e->other == 0 || value != e->other))
            return false;
    }
    rd_skip(&r, s.target);
    if (f->kind == FILTER_ARP) {
        target = ip_v4(rd_u32(&r));
    } else {
        target.hi = rd_u64(&r);
        target.lo = rd_u64(&r);
    }
    at = ips_lower_bound(f, target);
    return !r.bad && at < f->count && ip_eq(f->ips[at], target);
}
