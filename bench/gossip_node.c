/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures the cost of gossip for one node of a large cluster: memory, and CPU time per event.
 *
 *     gossip_node [NODES]      5000
 *
 * The node learns all members from the answer to its join, with the metadata that speakers of ours
 * report. It is "busy" while broadcasts are pending, and "quiet" after that.
 */
#include "base/mem.h"
#include "gossip/gossip_fsm.h"
#include "membership/member_wire.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    ROOM = 512, /* bytes per node in a push/pull */
    SOME = 2000,
    ENOUGH = 20000, /* enough pings for their acks to carry all pending broadcasts */
};

struct scene {
    struct gossip *g;
    struct gossip_keyring keys;
    size_t nodes;
    struct mono now;
    uint64_t random;
};

static size_t heap_bytes(void)
{
    struct mallinfo2 m = mallinfo2();

    return m.uordblks + m.hblkhd;
}

/* CPU time of this process, which excludes other load on the machine. */
static int64_t cpu_ns(void)
{
    struct timespec t;

    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) < 0)
        abort();
    return t.tv_sec * NS_PER_SEC + t.tv_nsec;
}

static void print_cost(const char *what, int64_t start, unsigned times)
{
    printf("%-58s %10.1f us\n", what, (double)(cpu_ns() - start) / times / 1000);
}

static struct gossip_addr addr_of(size_t node)
{
    return (struct gossip_addr){ip_v4(UINT32_C(0xc6120000) + (uint32_t)node), 7946};
}

/* An address for each family, and a hardware address. */
static void write_meta(struct gossip_meta *ret, size_t node)
{
    struct member_meta m = {.fast_port = 7947};
    struct member_report *r = &m.interfaces.report;
    struct wr w = wr_to(ret->bytes, sizeof(ret->bytes));
    const uint8_t v6[16] = {0x20, 0x01, 0x0d, 0xb8, [14] = (uint8_t)(node >> 8), (uint8_t)node};

    r->is_told = r->v4 = r->v6 = true;
    r->addresses[r->count++] = (struct host_ip){addr_of(node).ip, 16};
    r->addresses[r->count++] = (struct host_ip){ip_v6(v6), 64};
    r->macs[r->mac_count++][5] = (uint8_t)node;
    member_meta_write(&w, &m);
    ret->len = (uint16_t)w.len;
}

static struct gossip_record record_of(size_t node, uint32_t incarnation)
{
    struct gossip_record r = {.addr = addr_of(node),
                              .incarnation = incarnation,
                              .vsn = {GOSSIP_VSN_LEN, .pmin = 1, .pmax = 5, .pcur = 2}};

    snprintf(r.name.s, sizeof(r.name.s), "worker-%04zu.example", node);
    write_meta(&r.meta, node);
    return r;
}

static void random_bytes(void *arg, void *bytes, size_t len)
{
    uint8_t *at = bytes;
    uint64_t *count = arg;

    for (size_t i = 0; i < len; i++)
        at[i] = (uint8_t)(++*count >> (i % 8));
}

/* Returns the last stream that the node opens; 0: none. */
static uint32_t drop_actions(struct scene *s)
{
    struct gossip_action a;
    uint32_t stream = 0;

    while (gossip_next_action(s->g, &a)) {
        stream = a.kind == GOSSIP_DO_CONNECT ? a.stream : stream;
    }
    return stream;
}

static struct gossip_blob frame_with_all(const struct scene *s)
{
    size_t room = s->nodes * ROOM + ROOM;
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(room);
    struct wr w = wr_to(bytes, room);
    struct gossip_wrap wrap = {.key = &s->keys.keys[0]};
    struct gossip_blob frame;

    gossip_write_header(&w, &(struct gossip_header){.nodes = (int64_t)s->nodes - 1});
    for (size_t i = 1; i < s->nodes; i++) {
        struct gossip_record r = record_of(i, 1);

        gossip_write_state(&w, &r);
    }
    if (w.bad || gossip_frame_write(&frame, &wrap, (struct gossip_part){bytes, w.len}) < 0)
        abort();
    return frame;
}

static void pass(struct scene *s, int64_t ns)
{
    struct mono end = mono_add(s->now, ns);

    while (!mono_before(end, gossip_deadline(s->g))) {
        s->now = gossip_deadline(s->g);
        gossip_tick(s->g, s->now);
        (void)drop_actions(s); /* nothing answers */
    }
    s->now = end;
}

/* Times datagrams from all members in turn: pings, or alive messages if `news`. */
static void time_packets(struct scene *s, const char *what, bool news, unsigned times)
{
    struct gossip_wrap wrap = {.key = &s->keys.keys[0]};
    int64_t spent = 0;

    for (unsigned i = 0; i < times; i++) {
        size_t from = 1 + i % (s->nodes - 1);
        struct gossip_record r = record_of(from, 2 + i / ((uint32_t)s->nodes - 1));
        CLEANUP(gossip_blob_done) struct gossip_blob packet = {0};
        uint8_t bytes[GOSSIP_MESSAGE_MAX];
        struct wr w = wr_to(bytes, sizeof(bytes));
        int64_t start;

        if (news)
            gossip_write_alive(&w, &r);
        else
            gossip_write_ping(&w, &(struct gossip_ping){.seq = i + 1, .source = r.addr});
        random_bytes(&s->random, wrap.nonce, sizeof(wrap.nonce));
        if (gossip_packet_write(&packet, &wrap, (struct gossip_part){bytes, w.len}) < 0)
            abort();
        start = cpu_ns();
        gossip_on_packet(s->g, s->now, r.addr, (struct gossip_part){packet.bytes, packet.len});
        (void)drop_actions(s);
        (void)gossip_deadline(s->g);
        spent += cpu_ns() - start;
    }
    print_cost(what, cpu_ns() - spent, times);
}

static void time_exchanges(struct scene *s, struct gossip_part frame)
{
    enum { EXCHANGES = 20 };
    int64_t start = cpu_ns();

    for (unsigned i = 0; i < EXCHANGES; i++) {
        struct gossip_blob answer;

        gossip_on_request(s->g, s->now, addr_of(1), frame, &answer);
        (void)drop_actions(s);
        gossip_blob_done(&answer);
    }
    print_cost("answer a push/pull", start, EXCHANGES);
}

static void time_addresses(struct scene *s)
{
    CLEANUP(xfreep) struct gossip_addr *all = xcalloc(s->nodes, sizeof(*all));
    int64_t start;

    for (size_t i = 0; i < s->nodes; i++)
        all[i] = addr_of(i);
    start = cpu_ns();
    gossip_set_seeds(s->g, s->now, all, s->nodes);
    print_cost("gossip_set_seeds with all addresses", start, 1);
    start = cpu_ns();
    gossip_set_seeds(s->g, s->now, all, s->nodes);
    print_cost("the same again", start, 1);
    start = cpu_ns();
    if (!gossip_join(s->g, s->now, all, s->nodes))
        abort();
    print_cost("gossip_join with all addresses", start, 1);
}

static void time_clock(struct scene *s, const char *what)
{
    enum { SECONDS = 10 };
    int64_t start = cpu_ns();

    pass(s, SECONDS * NS_PER_SEC);
    print_cost(what, start, SECONDS);
}

static void print_memory(const char *what, size_t before)
{
    printf("%-58s %10zu KiB\n", what, (heap_bytes() - before) / 1024);
}

static void join(struct scene *s, struct gossip_part frame)
{
    const struct gossip_addr peer = addr_of(1);
    uint32_t stream;
    int64_t start;

    if (!gossip_join(s->g, s->now, &peer, 1))
        abort();
    stream = drop_actions(s);
    start = cpu_ns();
    gossip_on_reply(s->g, s->now, stream, frame);
    (void)drop_actions(s);
    print_cost("learn all members by a join", start, 1);
}

int main(int argc, char **argv)
{
    struct scene s = {.nodes = argc > 1 ? strtoul(argv[1], NULL, 10) : 5000,
                      .now = {1000 * NS_PER_SEC}};
    struct gossip_options o = {.profile = gossip_profile_lan(),
                               .name = "worker-0000.example",
                               .addr = addr_of(0),
                               .keys = &s.keys,
                               .random = random_bytes,
                               .arg = &s.random};
    struct gossip_blob frame;
    struct gossip_part all;
    size_t before;

    if (s.nodes < 2 || gossip_keyring_from_secret(&s.keys, (const uint8_t *)"secret", 6) < 0)
        return 2;
    frame = frame_with_all(&s);
    all = (struct gossip_part){frame.bytes, frame.len};
    before = heap_bytes();
    s.g = gossip_new(&o, s.now);
    join(&s, all);
    print_memory("memory after the join", before);
    time_packets(&s, "busy: answer a ping", false, SOME);
    time_clock(&s, "busy: a second of its own probes and gossip");
    time_packets(&s, "less and less busy: answer a ping", false, ENOUGH);
    print_memory("memory when all is gossiped", before);
    time_packets(&s, "quiet: answer a ping", false, ENOUGH);
    time_clock(&s, "quiet: a second of its own probes");
    time_exchanges(&s, all);
    time_addresses(&s);
    time_packets(&s, "hear that a member has other metadata", true, ENOUGH);
    gossip_blob_done(&frame);
    gossip_free(s.g);
    gossip_keyring_done(&s.keys);
    return 0;
}
