/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One socket for queries and another for events, so that a response never queues behind a thousand
 * events. Events are not parsed: only their arrival counts, and a lost one has the same effect.
 */
#include "net/routes.h"

#include "base/mem.h"
#include "base/timer.h"
#include "net/netlink_socket.h"
#include "net/route_wire.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum {
    PAUSE_MS = 100,        /* between two reports */
    DRAIN_MAX = 1000,      /* datagrams per callback */
    DUMP_MAX = 32,         /* datagrams of about 500 routes; a full table would stall the loop */
    EVENT_ROOM = 32 * 1024 /* buffer size in bytes; more would only take longer to discard */
};

struct routes {
    struct mnl_socket *ask, *listen;
    struct event readable;
    struct timer pause;
    bool events_ready;
    routes_fn fn;
    void *arg;
};

/* --- queries --- */

static int read_attr(const struct nlattr *attr, void *arg)
{
    struct route_reply *a = arg;

    switch (mnl_attr_get_type(attr)) {
    case RTA_OIF:
        if (mnl_attr_validate(attr, MNL_TYPE_U32) >= 0)
            a->ifindex = mnl_attr_get_u32(attr);
        break;
    case RTA_TABLE:
        if (mnl_attr_validate(attr, MNL_TYPE_U32) >= 0)
            a->table = mnl_attr_get_u32(attr);
        break;
    case RTA_PREFSRC:
        a->source = netlink_ip(attr);
        break;
    case RTA_GATEWAY:
        a->gateway = netlink_ip(attr);
        a->on_link = false;
        break;
    case RTA_VIA:
        a->on_link = false;
        break;
    default: /* other attributes */
        break;
    }
    return MNL_CB_OK;
}

/* Leaves the result zeroed unless the reply is a usable route. */
static void read_reply(void *arg, const struct nlmsghdr *nlh)
{
    const struct rtmsg *route = mnl_nlmsg_get_payload(nlh);
    struct route_reply *a = arg;

    if (nlh->nlmsg_type != RTM_NEWROUTE || mnl_nlmsg_get_payload_len(nlh) < sizeof(*route))
        return;
    if (route->rtm_type != RTN_UNICAST && route->rtm_type != RTN_LOCAL)
        return;
    *a = (struct route_reply){.on_link = true, .local = route->rtm_type == RTN_LOCAL};
    (void)mnl_attr_parse(nlh, sizeof(*route), read_attr, a); /* the callback never stops it */
}

/* Does not block: the kernel queues the response before `send` returns. */
bool routes_ask(struct routes *r, const struct route_question *q, struct route_reply *ret)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const bool has_source = q->from.family == q->to.family;
    const struct rtmsg route = {
        .rtm_family = q->to.family == IP_V4 ? AF_INET : AF_INET6,
        .rtm_dst_len = ip_bits(q->to.family),
        .rtm_src_len = has_source ? ip_bits(q->from.family) : 0,
        .rtm_flags = q->mark != 0 && q->to.family == IP_V4 ? RTM_F_LOOKUP_TABLE : 0,
    };
    struct route_reply a = {0};

    netlink_begin(&w, RTM_GETROUTE, 0, &route, sizeof(route));
    netlink_put_ip(&w, RTA_DST, q->to);
    if (has_source)
        netlink_put_ip(&w, RTA_SRC, q->from);
    if (q->device != 0)
        netlink_put_u32(&w, RTA_OIF, q->device);
    if (q->mark != 0)
        netlink_put_u32(&w, RTA_MARK, q->mark);
    if (netlink_exchange(r->ask, &w, read_reply, &a) < 0 || a.ifindex == 0)
        return false;
    *ret = a;
    return true;
}

struct neighbour {
    struct ip ip;
    struct nda_cacheinfo times;
};

static int read_neighbour_attr(const struct nlattr *attr, void *arg)
{
    struct neighbour *n = arg;

    if (mnl_attr_get_type(attr) == NDA_DST)
        n->ip = netlink_ip(attr);
    if (mnl_attr_get_type(attr) == NDA_CACHEINFO &&
        mnl_attr_get_payload_len(attr) >= sizeof(n->times))
        memcpy(&n->times, mnl_attr_get_payload(attr), sizeof(n->times));
    return MNL_CB_OK;
}

struct neighbour_walk {
    uint32_t ifindex;
    neighbour_fn fn;
    void *arg;
    uint16_t states; /* 0: any */
};

static void read_neighbour(void *arg, const struct nlmsghdr *nlh)
{
    const struct neighbour_walk *w = arg;
    const struct ndmsg *head = mnl_nlmsg_get_payload(nlh);
    struct neighbour n = {0};

    if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(*head) && head->ndm_ifindex == (int)w->ifindex &&
        (head->ndm_state & NUD_NOARP) == 0 &&
        (w->states == 0 || (head->ndm_state & w->states) != 0))
        (void)mnl_attr_parse(nlh, sizeof(*head), read_neighbour_attr, &n); /* it never stops */
    if (n.ip.family != IP_NONE)
        w->fn(w->arg, n.ip, n.times.ndm_confirmed);
}

/* Does not block: the kernel writes the next part of a dump while the last one is read. */
static void walk_neighbours(struct routes *r, enum ip_family family, struct neighbour_walk walk)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ndmsg head = {.ndm_family = family == IP_V4 ? AF_INET : AF_INET6};

    netlink_begin(&w, RTM_GETNEIGH, NLM_F_DUMP, &head, sizeof(head));
    netlink_put_u32(&w, NDA_IFINDEX, walk.ifindex);
    (void)netlink_exchange(r->ask, &w, read_neighbour, &walk);
}

void routes_each_neighbour(struct routes *r, uint32_t ifindex, enum ip_family family,
                           neighbour_fn fn, void *arg)
{
    walk_neighbours(r, family, (struct neighbour_walk){ifindex, fn, arg, 0});
}

void routes_each_unresolved(struct routes *r, uint32_t ifindex, neighbour_fn fn, void *arg)
{
    walk_neighbours(r, IP_V4, (struct neighbour_walk){ifindex, fn, arg, NUD_INCOMPLETE});
}

struct gateway_walk {
    gateway_fn fn;
    void *arg;
};

static void read_gateways(void *arg, const struct nlmsghdr *nlh)
{
    const struct gateway_walk *w = arg;

    route_gateways_read(netlink_payload(nlh, 0), w->fn, w->arg);
}

/* Uses a socket of its own, because only closing it ends an unfinished dump. */
void routes_each_gateway(enum ip_family family, gateway_fn fn, void *arg)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct rtmsg head = {.rtm_family = family == IP_V4 ? AF_INET : AF_INET6};
    struct mnl_socket *nl = netlink_socket_new(NETLINK_ROUTE);

    netlink_begin(&w, RTM_GETROUTE, NLM_F_DUMP, &head, sizeof(head));
    if (nl != NULL && mnl_socket_sendto(nl, w.out.start, w.out.len) >= 0)
        (void)netlink_receive(nl, DUMP_MAX, read_gateways, &(struct gateway_walk){fn, arg});
    netlink_socket_free(nl);
}

/* --- events --- */

static void on_readable(evutil_socket_t, short, void *arg)
{
    struct routes *r = arg;

    event_del(&r->readable);
    timer_in(&r->pause, PAUSE_MS * NS_PER_MS);
}

/* Discards all events of the pause and reports them as one change. */
static void on_pause_over(void *arg)
{
    struct routes *r = arg;
    uint8_t byte;

    for (int i = 0; i < DRAIN_MAX; i++) {
        if (recv(mnl_socket_get_fd(r->listen), &byte, sizeof(byte), 0) < 0 && errno != EINTR &&
            errno != ENOBUFS)
            break;
    }
    (void)event_add(&r->readable, NULL); /* fails only without memory */
    r->fn(r->arg);
}

/* Ignores errors: a kernel without one of these groups (RTNLGRP_NEXTHOP exists since 5.3) has no
 * such changes. */
static void join_groups(struct mnl_socket *nl)
{
    static const int groups[] = {RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV4_RULE,
                                 RTNLGRP_IPV6_RULE, RTNLGRP_NEXTHOP};

    for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
        int group = groups[i];

        (void)mnl_socket_setsockopt(nl, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group));
    }
}

static int open_socket(struct mnl_socket **ret)
{
    *ret = netlink_socket_new(NETLINK_ROUTE);
    if (*ret == NULL || mnl_socket_bind(*ret, 0, MNL_SOCKET_AUTOPID) < 0)
        return -errno;
    return 0;
}

static int open_all(struct routes *r, struct event_base *base)
{
    const int room = EVENT_ROOM;
    int e = open_socket(&r->ask);

    if (e < 0 || r->fn == NULL)
        return e;
    e = open_socket(&r->listen);
    if (e < 0)
        return e;
    (void)setsockopt(mnl_socket_get_fd(r->listen), SOL_SOCKET, SO_RCVBUF, &room, sizeof(room));
    join_groups(r->listen);
    timer_init(&r->pause, base, LOOP_PRIORITY_USUAL, on_pause_over, r);
    if (event_assign(&r->readable, base, mnl_socket_get_fd(r->listen), EV_READ | EV_PERSIST,
                     on_readable, r) < 0)
        return -EINVAL;
    r->events_ready = true;
    return event_add(&r->readable, NULL) < 0 ? -ENOMEM : 0;
}

int routes_new(struct routes **ret, struct event_base *base, routes_fn fn, void *arg,
               struct err *err)
{
    CLEANUP(routes_freep) struct routes *r = xcalloc(1, sizeof(*r));
    int e;

    r->fn = fn;
    r->arg = arg;
    e = open_all(r, base);
    if (e < 0)
        return err_set(err, e, "netlink socket for routes: %s", strerror(-e));
    *ret = TAKE(r);
    return 0;
}

struct routes *routes_free(struct routes *r)
{
    if (r == NULL)
        return NULL;
    if (r->events_ready) {
        event_del(&r->readable);
        timer_stop(&r->pause);
    }
    if (r->ask != NULL)
        mnl_socket_close(r->ask);
    if (r->listen != NULL)
        mnl_socket_close(r->listen);
    free(r);
    return NULL;
}
