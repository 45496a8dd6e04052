/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/capture_socket.h"

#include "base/mem.h"
#include "base/sanitizer.h"
#include "base/timer.h"
#include "net/packet.h"
#include "rules/rules_process.h"
#include "trace/capture_fsm.h"

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    BATCH = 128,
    LINKS_MAX = 64,
    BUDGET = 20000, /* packets at each level */
};

#define LONGEST_NS (8 * NS_PER_SEC)

/* A busy node falls back to the next level, which bounds the cost of a capture. */
enum level { LEVEL_CONNECTIONS, LEVEL_HANDSHAKES, LEVEL_NOTHING };

struct capture {
    struct capture_fsm *fsm;
    struct routes *routes;
    struct ip ip, prober;
    struct {
        uint32_t ifindex;
        bool is_internal;
    } links[LINKS_MAX]; /* on which SYNs have arrived */
    size_t link_count;
    struct mono began;
    struct event readable;
    int fd;
    enum level level;
    unsigned packets;
};

struct filter {
    struct sock_filter code[13];
};

/* Accepts every SYN and RST, and the segments whose source or destination ends like the IP. */
static struct filter filter_of(struct ip ip, enum level level)
{
    bool is_v4 = ip.family == IP_V4;
    uint32_t end = is_v4 ? ip_to_v4(ip) : (uint32_t)ip.lo;

    return (struct filter){{
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, is_v4 ? ETH_P_IP : ETH_P_IPV6, 0, 10),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, is_v4 ? 9 : 6),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 8),
        BPF_STMT(is_v4 ? BPF_LDX | BPF_B | BPF_MSH : BPF_LDX | BPF_IMM, is_v4 ? 0 : 40),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13), /* the flags */
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, SEGMENT_SYN | SEGMENT_RST, 4,
                 level == LEVEL_CONNECTIONS ? 0 : 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, is_v4 ? 12 : 20),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, end, 2, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, is_v4 ? 16 : 36),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, end, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, level == LEVEL_NOTHING ? 0 : SEGMENT_CAPTURED),
        BPF_STMT(BPF_RET | BPF_K, 0),
    }};
}

/* Since the last call. */
static bool has_dropped(int fd)
{
    struct tpacket_stats stats = {0};
    socklen_t len = sizeof(stats);

    return getsockopt(fd, SOL_PACKET, PACKET_STATISTICS, &stats, &len) < 0 || stats.tp_drops > 0;
}

/* The queued packets are discarded, because those that followed them are missing. */
static void fall_back(struct capture *c)
{
    enum level next = c->level == LEVEL_CONNECTIONS ? LEVEL_HANDSHAKES : LEVEL_NOTHING;
    struct filter filter = filter_of(c->ip, next);
    const struct sock_fprog program = {ARRAY_SIZE(filter.code), filter.code};
    char byte;

    if (setsockopt(c->fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0)
        next = LEVEL_NOTHING;
    if (next == LEVEL_NOTHING)
        event_del(&c->readable);
    c->level = next;
    c->packets = 0;
    while (next != LEVEL_NOTHING && c->packets < BUDGET && recv(c->fd, &byte, 1, 0) >= 0)
        c->packets++;
    (void)has_dropped(c->fd);
    capture_fsm_overflow(c->fsm);
}

static bool leads_to(const struct capture *c, uint32_t ifindex, struct ip ip)
{
    struct route_reply route;

    return ip.family != IP_NONE &&
           routes_ask(c->routes, &(struct route_question){.to = ip}, &route) &&
           route.ifindex == ifindex;
}

static bool leads_outside(const struct capture *c, uint32_t ifindex)
{
    return leads_to(c, ifindex, c->ip) || leads_to(c, ifindex, c->prober) ||
           leads_to(c, ifindex, routes_far_address(c->ip.family));
}

/* A Pod of this node is directly connected, on a link that leads nowhere else. The subnet of such a
 * link may overlap that of real clients, as with docker0, so the link of the packet counts too. */
static bool is_on_this_node(const struct capture *c, const struct segment *s)
{
    struct route_reply route;

    if (!routes_ask(c->routes, &(struct route_question){.to = s->from}, &route))
        return false;
    return route.local ||
           (route.on_link && !leads_outside(c, route.ifindex) && !leads_outside(c, s->ifindex));
}

/* The proxy serves the Pods of its node even while no client outside can reach the IP. */
static bool is_internal_syn(struct capture *c, const struct segment *s)
{
    size_t i = 0;

    if ((s->flags & SEGMENT_SYN) == 0 || s->is_outgoing || !s->has_options || !ip_eq(s->to, c->ip))
        return false;
    while (i < c->link_count && c->links[i].ifindex != s->ifindex)
        i++;
    if (i == c->link_count && i < LINKS_MAX) {
        c->links[c->link_count++].ifindex = s->ifindex;
        c->links[i].is_internal = is_on_this_node(c, s);
    }
    return i == LINKS_MAX || c->links[i].is_internal;
}

static bool read_one(struct capture *c, struct mono now)
{
    uint8_t buffer[SEGMENT_CAPTURED];
    CLEANUP(sanitizer_release) const uint8_t *packet = NULL;
    struct sockaddr_ll from = {0};
    socklen_t from_len = sizeof(from);
    ssize_t len = recvfrom(c->fd, buffer, sizeof(buffer), 0, (struct sockaddr *)&from, &from_len);
    struct segment s;

    if (len < 0)
        return false;
    c->packets++;
    packet = sanitizer_isolate(buffer, (size_t)len);
    if (from.sll_pkttype != PACKET_OTHERHOST && segment_read(&s, packet, (size_t)len)) {
        s.ifindex = (uint32_t)from.sll_ifindex;
        s.is_outgoing = from.sll_pkttype == PACKET_OUTGOING;
        if (!is_internal_syn(c, &s))
            capture_fsm_see(c->fsm, &s, now);
    }
    return true;
}

/* True if more packets may be waiting. */
static bool read_batch(struct capture *c)
{
    struct mono now = mono_now();
    int count = 0;

    while (count < BATCH && read_one(c, now))
        count++;
    if (has_dropped(c->fd) || c->packets >= BUDGET)
        fall_back(c);
    return count == BATCH;
}

static void on_readable(evutil_socket_t, short, void *arg)
{
    (void)read_batch(arg);
}

struct capture *capture_begin(struct event_base *base, struct routes *routes,
                              const struct capture_target *target)
{
    struct filter filter = filter_of(target->ip, LEVEL_CONNECTIONS);
    int fd = packet_open_all(ETH_P_ALL, &(struct sock_fprog){ARRAY_SIZE(filter.code), filter.code});
    struct capture *c;

    if (fd < 0)
        return NULL;
    rules_process_enlarge_buffer(fd);
    c = xcalloc(1, sizeof(*c));
    *c = (struct capture){.fsm = capture_fsm_new(target),
                          .routes = routes,
                          .ip = target->ip,
                          .prober = target->prober,
                          .began = mono_now(),
                          .fd = fd};
    (void)event_assign(&c->readable, base, fd, EV_READ | EV_PERSIST, on_readable, c);
    (void)event_priority_set(&c->readable, LOOP_PRIORITY_WORK);
    (void)event_add(&c->readable, NULL); /* fails only without memory */
    return c;
}

bool capture_needs_time(const struct capture *c)
{
    struct mono now = mono_now();

    return mono_sub(now, c->began) < LONGEST_NS && capture_fsm_needs_time(c->fsm, now);
}

static void close_socket(void *arg)
{
    const struct capture *c = arg;

    close(c->fd);
}

struct capture_summary capture_end(struct capture *c, struct worker *closer)
{
    struct capture_summary summary;

    if (c->level != LEVEL_NOTHING && read_batch(c))
        capture_fsm_overflow(c->fsm); /* the replies may be in the backlog */
    summary = capture_fsm_summary(c->fsm, mono_now());
    event_del(&c->readable);
    free(c->fsm);
    if (closer != NULL) {
        worker_do(closer, close_socket, free, c);
        return summary;
    }
    close_socket(c);
    free(c);
    return summary;
}
