/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/path_mtu.h"

#include "announce/path_mtu_wire.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/sanitizer.h"
#include "net/packet.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    PER_SECOND = 100,       /* limit for forwarded reports, and for accepted ones */
    NODES_PER_REPORT = 128, /* a report with more recipients counts as several */
    FAMILIES = 2,
};

/* The number of reports in the current second. */
struct quota {
    int64_t second;
    unsigned used;
};

struct family {
    struct path_mtu *owner;
    int heard, sent; /* descriptors; -1: none */
    struct event event;
};

struct path_mtu {
    struct path_mtu_options options;
    struct family families[FAMILIES]; /* IPv4, IPv6 */
    struct quota passing, taking;
    struct path_mtu_counts counts;
};

/* --- socket filters: classic BPF, offsets from the IP header --- */

#define LOAD(size, at) BPF_STMT(BPF_LD | (size) | BPF_ABS, at)
#define UNLESS_EQUAL(value, skipped) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, skipped)

static struct sock_filter v4_errors[] = {
    LOAD(BPF_B, 9), /* protocol */
    UNLESS_EQUAL(IPPROTO_ICMP, 8),
    LOAD(BPF_H, 6), /* a later fragment */
    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, 0x1fff, 6, 0),
    LOAD(BPF_B, 8), /* time to live */
    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, PATH_MTU_HOPS, 0, 4),
    BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0), /* X: length of the header */
    BPF_STMT(BPF_LD | BPF_H | BPF_IND, 0),
    UNLESS_EQUAL(ICMP_DEST_UNREACH << 8 | ICMP_FRAG_NEEDED, 1),
    BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX),
    BPF_STMT(BPF_RET | BPF_K, 0),
};

static struct sock_filter v6_errors[] = {
    LOAD(BPF_B, 6), /* next header */
    UNLESS_EQUAL(IPPROTO_ICMPV6, 5),
    LOAD(BPF_B, 7), /* hop limit */
    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, PATH_MTU_HOPS, 0, 3),
    LOAD(BPF_B, 40),
    UNLESS_EQUAL(ICMP6_PACKET_TOO_BIG, 1),
    BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX),
    BPF_STMT(BPF_RET | BPF_K, 0),
};

static const struct {
    int domain;
    uint16_t ethertype;
    struct sock_fprog program;
} kinds[FAMILIES] = {
    {AF_INET, ETH_P_IP, {ARRAY_SIZE(v4_errors), v4_errors}},
    {AF_INET6, ETH_P_IPV6, {ARRAY_SIZE(v6_errors), v6_errors}},
};

/* --- limits --- */

static bool take_quota(struct quota *q)
{
    int64_t second = mono_now().ns / NS_PER_SEC;

    if (second != q->second)
        *q = (struct quota){.second = second};
    return q->used++ < PER_SECOND;
}

/* --- finding the Service of an address --- */

struct search {
    struct ip ip;
    const struct announced *found;
};

static void look_at(void *arg, const struct announced *s, const char *)
{
    struct search *search = arg;

    for (size_t i = 0; announced_by(s, ANNOUNCE_BGP) && i < s->ip_count; i++) {
        if (ip_eq(announced_ips(s)[i], search->ip))
            search->found = s;
    }
}

/* The Service that this node announces by BGP with the address, or NULL. */
static const struct announced *holder_of(const struct path_mtu *p, struct ip ip)
{
    struct search search = {.ip = ip};

    p->options.feed->each(p->options.feed->arg, look_at, &search);
    return search.found;
}

/* --- to the other nodes --- */

struct passing {
    struct path_mtu *owner;
    struct wr message;
    unsigned count;
};

static void pass_to(void *arg, const char *node)
{
    struct passing *p = arg;

    if (str_eq(node, p->owner->options.node))
        return;
    if (++p->count % NODES_PER_REPORT == 0)
        p->owner->passing.used++;
    membership_note(p->owner->options.membership, node, p->message.start, p->message.len);
}

static void pass_on(struct path_mtu *p, const struct path_mtu_error *e)
{
    uint8_t message[PATH_MTU_MESSAGE_MAX];
    struct passing passing = {.owner = p, .message = wr_to(message, sizeof(message))};
    const struct announced *holder = take_quota(&p->passing) ? holder_of(p, e->address) : NULL;

    if (holder == NULL)
        return;
    path_mtu_write_message(&passing.message, e);
    p->options.feed->each_bgp_node(p->options.feed->arg, holder, pass_to, &passing);
    p->counts.passed++;
}

static void on_packet(evutil_socket_t fd, short, void *arg)
{
    const struct family *f = arg;
    uint8_t buffer[PACKET_FRAME_MAX];
    struct path_mtu_error e;
    int len = packet_recv(fd, buffer);
    CLEANUP(sanitizer_release)
    const uint8_t *packet = sanitizer_isolate(buffer, len > 0 ? (size_t)len : 0);

    if (len > 0 && path_mtu_read(&e, packet, (size_t)len) == 0)
        pass_on(f->owner, &e);
}

/* --- from another node --- */

static void hand_to_kernel(const struct path_mtu *p, const struct path_mtu_error *e)
{
    bool is_v4 = e->address.family == IP_V4;
    uint8_t packet[PATH_MTU_PACKET_MAX];
    struct wr w = wr_to(packet, sizeof(packet));
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(ip_to_v4(e->address))};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    const struct sockaddr *to = is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6;

    ip_to_v6(e->address, v6.sin6_addr.s6_addr);
    path_mtu_write(&w, e, PATH_MTU_HOPS);
    if (sendto(p->families[is_v4 ? 0 : 1].sent, w.start, w.len, MSG_DONTWAIT, to,
               is_v4 ? sizeof(v4) : sizeof(v6)) < 0)
        log_debug("cannot forward an ICMP error about the path MTU", F_S("op", "pathMTU"),
                  F_S("error", strerror(errno)));
}

bool path_mtu_heard(struct path_mtu *p, const uint8_t *bytes, size_t len)
{
    struct path_mtu_error e;
    int r = path_mtu_read_message(&e, bytes, len);

    if (r == 0 && p != NULL && take_quota(&p->taking) && holder_of(p, e.address) != NULL) {
        hand_to_kernel(p, &e);
        p->counts.taken++;
    }
    return r != -ENOMSG;
}

struct path_mtu_counts path_mtu_counts(const struct path_mtu *p)
{
    return p->counts;
}

/* --- start and end --- */

/* With IPPROTO_RAW, we supply the IP header. */
static int open_family(struct path_mtu *p, int i)
{
    struct family *f = &p->families[i];

    f->heard = packet_open_all(kinds[i].ethertype, &kinds[i].program);
    if (f->heard < 0)
        return f->heard;
    f->sent = socket(kinds[i].domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (f->sent < 0)
        return errno == EAFNOSUPPORT ? 0 : -errno; /* without IPv6 */
    (void)event_assign(&f->event, p->options.base, f->heard, EV_READ | EV_PERSIST, on_packet,
                       f);            /* fails only for bad arguments */
    (void)event_add(&f->event, NULL); /* fails only without memory */
    return 0;
}

int path_mtu_new(struct path_mtu **ret, const struct path_mtu_options *options, struct err *err)
{
    struct path_mtu *p = xcalloc(1, sizeof(*p));
    int r = 0;

    p->options = *options;
    for (int i = 0; i < FAMILIES; i++)
        p->families[i] = (struct family){.owner = p, .heard = -1, .sent = -1};
    for (int i = 0; i < FAMILIES && r == 0; i++)
        r = open_family(p, i);
    if (r < 0) {
        path_mtu_free(p);
        return err_set(err, r, "--share-path-mtu needs the capability NET_RAW: %s", strerror(-r));
    }
    *ret = p;
    return 0;
}

struct path_mtu *path_mtu_free(struct path_mtu *p)
{
    if (p == NULL)
        return NULL;
    for (int i = 0; i < FAMILIES; i++) {
        struct family *f = &p->families[i];

        if (event_initialized(&f->event))
            (void)event_del(&f->event);
        if (f->heard >= 0)
            close(f->heard);
        if (f->sent >= 0)
            close(f->sent);
    }
    free(p);
    return NULL;
}
