/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the questions of owner checks on the right interfaces, and receives the answers. */
#include "base/fd.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "l2/arp_wire.h"
#include "l2/l2_int.h"
#include "l2/ndp_groups.h"
#include "net/packet.h"
#include "net/routes.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#define TEST_GAP_NS (30 * NS_PER_MS) /* between two requests that test a link */
#define GATEWAY_NS (70 * NS_PER_MS)  /* after that much silence, neighbors are asked as well */
#define HURRY_NS (5 * NS_PER_SEC)    /* after that much silence, the next gap applies */
#define SLOW_TEST_GAP_NS (1 * NS_PER_SEC)

enum { READ_BATCH = 64 }; /* frames per callback */
enum { NEIGHBOURS_MAX = 32 };

struct owner_socket {
    struct l2 *l2;
    struct l2_interface *interface;
    enum ip_family family;
    bool is_listener;          /* it gets requests instead of answers */
    struct ndp_groups *groups; /* of a listener for IPv6; otherwise NULL */
    int fd;
    struct event event;
};

static int open_fd(uint32_t ifindex, enum ip_family family, bool is_listener)
{
    struct sock_filter requests[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, ETH_HLEN + 6), /* operation */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARP_REQUEST, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_filter replies[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0), /* the reply of a gateway is unicast */
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, 1, 0, 2),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, ETH_HLEN + 24), /* target IP */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_filter nd[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + 6), /* next header */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + 40), /* type */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, is_listener ? 135 : 136, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog arp = is_listener ? (struct sock_fprog){ARRAY_SIZE(requests), requests}
                                              : (struct sock_fprog){ARRAY_SIZE(replies), replies};
    const struct sock_fprog ndp = {ARRAY_SIZE(nd), nd};

    /* An owner's answer also counts if a filter of this node drops it. */
    return family == IP_V4 ? packet_open_tap(ifindex, ETH_P_ARP, &arp)
                           : packet_open_tap(ifindex, ETH_P_IPV6, &ndp);
}

static bool is_own(const struct l2 *l2, const uint8_t mac[ETH_ALEN])
{
    MAP_EACH (&l2->interfaces, e) {
        const struct l2_interface *i = e->value;

        if (memcmp(i->iface.mac, mac, ETH_ALEN) == 0)
            return true;
    }
    return false;
}

/* The guests on a bridge also send requests while its uplink receives nothing. */
static bool shows_link(const struct owner_socket *s, const uint8_t *frame, size_t len)
{
    struct arp_packet arp;
    struct ndp_solicit ndp;

    if (!s->is_listener || !s->interface->iface.bridge)
        return true;
    if (s->family == IP_V4)
        return arp_read(&arp, frame, len) == 0 && s->l2->is_checked(s->l2->guard, arp.target_ip);
    return ndp_read(&ndp, frame, len) == 0 && s->l2->is_checked(s->l2->guard, ndp.target);
}

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    const struct owner_socket *s = arg;
    uint8_t buffer[PACKET_FRAME_MAX];
    struct owner_answer answer;

    for (int k = 0; k < READ_BATCH; k++) {
        int n = packet_recv(fd, buffer);
        CLEANUP(sanitizer_release)
        const uint8_t *frame = sanitizer_isolate(buffer, n > 0 ? (size_t)n : 0);

        if (n == -EAGAIN)
            return;
        if (n > 0 && shows_link(s, frame, (size_t)n))
            s->interface->heard[s->family == IP_V6] = mono_now();
        if (n <= 0 || s->is_listener || !owner_read_answer(&answer, frame, (size_t)n) ||
            is_own(s->l2, answer.mac))
            continue;
        answer.ifindex = s->interface->iface.ifindex;
        s->l2->on_answer(s->l2->guard, &answer);
    }
}

static struct owner_socket *owner_socket_new(struct l2_interface *i, enum ip_family family,
                                             bool is_listener)
{
    CLEANUP(fd_closep) int fd = open_fd(i->iface.ifindex, family, is_listener);
    CLEANUP(xfreep) struct owner_socket *s = xcalloc(1, sizeof(*s));

    if (fd < 0 ||
        event_assign(&s->event, i->l2->base, fd, EV_READ | EV_PERSIST, on_readable, s) < 0 ||
        event_priority_set(&s->event, LOOP_PRIORITY_URGENT) < 0 || event_add(&s->event, NULL) < 0)
        return NULL;
    s->l2 = i->l2;
    s->interface = i;
    s->family = family;
    s->is_listener = is_listener;
    s->groups = is_listener && family == IP_V6 ? ndp_groups_new(i->iface.ifindex) : NULL;
    s->fd = fd_hand_over(&fd);
    return TAKE(s);
}

static struct owner_socket *owner_socket_free(struct owner_socket *s)
{
    if (s == NULL)
        return NULL;
    event_del(&s->event);
    fd_closep(&s->fd);
    ndp_groups_free(s->groups);
    free(s);
    return NULL;
}

void owner_sockets_close(struct l2_interface *i)
{
    for (size_t k = 0; k < ARRAY_SIZE(i->owner_sockets); k++) {
        i->owner_sockets[k] = owner_socket_free(i->owner_sockets[k]);
        i->listeners[k] = owner_socket_free(i->listeners[k]);
    }
}

bool owner_socket_send(struct l2_interface *i, enum ip_family family, const uint8_t *frame,
                       size_t len)
{
    struct owner_socket **s = &i->owner_sockets[family == IP_V6];

    if (*s == NULL)
        *s = owner_socket_new(i, family, false);
    arp_meter_count(i, family, 1);
    return *s != NULL && packet_send((*s)->fd, frame, len) >= 0;
}

/*
 * --- the interfaces on which to ask ---
 *
 * A node that has lost the clients' link may still answer on another one. That must not prevent a
 * failover, so only the interfaces that most likely lead to the clients are used.
 */

enum fit { FIT_NONE, FIT_ALLOWED, FIT_ROUTE, FIT_SUBNET };

/* The reply is zeroed if there is no route. */
static struct route_reply route_to(struct l2 *l2, struct ip ip, uint32_t device)
{
    const struct route_question q = {.to = ip, .device = device};
    struct route_reply route;

    return l2_routes(l2) != NULL && routes_ask(l2->routes, &q, &route) ? route
                                                                       : (struct route_reply){0};
}

struct target {
    struct ip ip;
    const struct rule *rule;
    uint32_t route; /* ifindex; 0: none */
};

static enum fit fit_of(const struct l2_interface *i, const struct target *t)
{
    if (!l2_interface_serves(i, t->ip.family) || !interface_has_own_carrier(&i->iface) ||
        !rule_allows(t->rule, i->iface.name))
        return FIT_NONE;
    if (l2_interface_has_subnet(i, t->ip))
        return FIT_SUBNET;
    return i->iface.ifindex == t->route ? FIT_ROUTE : FIT_ALLOWED;
}

static enum fit best_fit(const struct l2 *l2, const struct target *t)
{
    enum fit best = FIT_ALLOWED;

    MAP_EACH (&l2->interfaces, e) {
        enum fit fit = fit_of(e->value, t);

        best = fit > best ? fit : best;
    }
    return best;
}

static void ask_on(struct l2_interface *i, struct ip ip, struct owner_tag tag, struct mono now)
{
    struct owner_question q = {.source = i->iface.link_local, .ip = ip, .tag = tag};
    uint8_t frame[OWNER_FRAME_MAX];

    if (q.source.family != IP_V6)
        q.source = i->iface.global_v6;
    memcpy(q.mac, i->iface.mac, ETH_ALEN);
    /* A question that cannot be sent counts as unanswered, so that the IP gets an owner. */
    if (owner_socket_send(i, ip.family, frame, owner_write_question(frame, &q)))
        l2_interface_pace(i, ip.family, 1, now);
}

bool owner_ask(struct l2 *l2, struct ip ip, const struct rule *rule, struct owner_tag tag,
               struct mono now)
{
    struct target t = {.ip = ip, .rule = rule};
    enum fit best = best_fit(l2, &t);

    /* The route of an isolated node probably uses the link that has failed. */
    if (best != FIT_SUBNET && tag.rank >= RANK_CONNECTED_WANTS) {
        t.route = route_to(l2, ip, 0).ifindex;
        best = best_fit(l2, &t);
    }
    MAP_EACH (&l2->interfaces, e) {
        if (l2_interface_is_paced(e->value, ip.family, now) && fit_of(e->value, &t) == best)
            return false;
    }
    MAP_EACH (&l2->interfaces, e) {
        if (fit_of(e->value, &t) == best)
            ask_on(e->value, ip, tag, now);
    }
    return true;
}

/* --- whether the link receives frames --- */

/* Sends an ordinary request if it can, because some routers ignore ARP probes. */
static bool ask_by_arp(struct l2_interface *i, struct ip host, struct ip source, struct mono now)
{
    struct arp_packet p = {.op = ARP_REQUEST, .sender_ip = ip_v4(0), .target_ip = host};
    uint8_t frame[ARP_FRAME_LEN];

    if (source.family == IP_V4 && l2_interface_has_subnet(i, source))
        p.sender_ip = source;
    memset(p.eth_to, 0xff, MAC_LEN);
    memcpy(p.eth_from, i->iface.mac, MAC_LEN);
    memcpy(p.sender_mac, i->iface.mac, MAC_LEN);
    arp_write(frame, &p);
    l2_interface_pace(i, IP_V4, 1, mono_before(now, i->arp_at) ? i->arp_at : now);
    return owner_socket_send(i, IP_V4, frame, sizeof(frame));
}

void l2_refresh_neighbor(struct l2 *l2, uint32_t ifindex, struct ip host)
{
    struct l2_interface *i = map_find(&l2->interfaces, &ifindex, sizeof(ifindex));

    if (i != NULL && l2_interface_serves(i, IP_V4))
        (void)ask_by_arp(i, host, (struct ip){0}, mono_now()); /* the caller repeats it */
}

static bool ask_host(struct l2_interface *i, struct ip host, struct ip source, struct mono now)
{
    if (host.family == IP_V4)
        return ask_by_arp(i, host, source, now);
    ask_on(i, host, (struct owner_tag){0}, now);
    return true;
}

static bool ask_gateway(struct l2_interface *i, enum ip_family family, struct mono now)
{
    const struct route_reply route = route_to(i->l2, routes_far_address(family), i->iface.ifindex);

    return route.ifindex == i->iface.ifindex && route.gateway.family == family &&
           l2_interface_serves(i, family) && ask_host(i, route.gateway, route.source, now);
}

struct neighbours {
    struct ip ips[NEIGHBOURS_MAX];
    size_t count;
};

static void add_neighbour(void *arg, struct ip ip, uint32_t)
{
    struct neighbours *n = arg;

    if (n->count < NEIGHBOURS_MAX)
        n->ips[n->count++] = ip;
}

/* Takes the hosts of the kernel's neighbor table in turn. On a bridge, they may be guests. */
static bool ask_neighbour(struct l2_interface *i, enum ip_family family, struct mono now)
{
    struct neighbours n = {0};
    struct ip host;

    if (i->gateway_family == IP_NONE || i->iface.bridge)
        return false;
    routes_each_neighbour(l2_routes(i->l2), i->iface.ifindex, family, add_neighbour, &n);
    if (n.count == 0)
        return false;
    host = n.ips[i->tests / 2 % n.count];
    return ask_host(i, host, route_to(i->l2, host, i->iface.ifindex).source, now);
}

/* A link may pass IPv6 and drop ARP. */
static bool has_heard(const struct l2_interface *i, struct ip ip, struct mono since)
{
    return !mono_before(i->heard[0], since) ||
           (!mono_before(i->heard[1], since) && (ip.family == IP_V6 || i->gateway_family != IP_V4));
}

void owner_test_link(struct l2 *l2, struct ip ip, const struct rule *rule, struct mono since,
                     struct mono now)
{
    const struct target t = {.ip = ip, .rule = rule};
    const int64_t silent_ns = mono_sub(now, since);
    const int64_t gap_ns = silent_ns < HURRY_NS ? TEST_GAP_NS : SLOW_TEST_GAP_NS;
    enum fit best = best_fit(l2, &t);

    MAP_EACH (&l2->interfaces, e) {
        struct l2_interface *i = e->value;

        if (fit_of(i, &t) != best || has_heard(i, ip, since) ||
            mono_sub(now, i->tested) < gap_ns + 2 * l2->arp_gap_ns)
            continue;
        i->tested = now;
        if (i->tests++ % 2 == 0 && silent_ns >= GATEWAY_NS && silent_ns < HURRY_NS &&
            ask_neighbour(i, ip.family, now))
            continue;
        /* A bridge without an uplink disturbs no other node, and its guests are waiting. */
        i->gateway_family = !i->iface.carrier            ? IP_NONE
                            : ask_gateway(i, IP_V4, now) ? IP_V4
                            : ask_gateway(i, IP_V6, now) ? IP_V6
                                                         : IP_NONE;
    }
}

void owner_listen(struct l2 *l2, struct ip ip, const struct rule *rule)
{
    const struct target t = {.ip = ip, .rule = rule};
    enum fit best = best_fit(l2, &t);

    MAP_EACH (&l2->interfaces, e) {
        struct l2_interface *i = e->value;
        struct owner_socket **s = &i->listeners[ip.family == IP_V6];

        if (fit_of(i, &t) != best)
            continue;
        if (*s == NULL)
            *s = owner_socket_new(i, ip.family, true);
        /* The groups are left when the socket is closed. The next call repeats a failed join. */
        if (*s != NULL && (*s)->groups != NULL && ndp_groups_join((*s)->groups, ip) < 0)
            ndp_groups_leave((*s)->groups, ip);
    }
}

bool owner_link_is_silent(const struct l2 *l2, struct ip ip, const struct rule *rule,
                          struct mono since)
{
    const struct target t = {.ip = ip, .rule = rule};
    enum fit best = best_fit(l2, &t);
    bool has_gateway = false;

    MAP_EACH (&l2->interfaces, e) {
        const struct l2_interface *i = e->value;

        if (fit_of(i, &t) != best)
            continue;
        if (has_heard(i, ip, since))
            return false;
        has_gateway = has_gateway || i->gateway_family != IP_NONE;
    }
    return has_gateway;
}
