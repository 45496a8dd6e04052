/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One netlink socket receives both dumps and events, so messages arrive in the order in which the
 * kernel produced them, and the same code handles both: an event queued before a dump is older than
 * the dump, one queued after it is newer.
 *
 * The kernel produces a dump within our own recvmsg call, so waiting for its end does not block.
 */
#include "net/interfaces.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"
#include "net/netlink_socket.h"
#include "net/uplinks.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

DEFINE_CLEANUP(struct interfaces, interfaces_free);

#define INTERFACES_BATCH 25               /* datagrams per callback */
#define INTERFACES_BUFFER 32768           /* maximum size of a dump datagram */
#define INTERFACES_RECEIVE_ROOM (4 << 20) /* bytes queued before events are lost */
#define INTERFACES_DUMP_TRIES 5           /* a dump is invalid when the table changed meanwhile */
#define INTERFACES_RETRY_S 1

struct interface_address {
    struct ip ip, peer; /* peer: the other end of a point-to-point link */
    struct prefix network;
    bool usable, tentative, deprecated, temporary, seen;
    bool gone;            /* removed while there was no carrier */
    int64_t preferred_ns; /* monotonic end of the preferred lifetime; near INT64_MAX: infinite */
};

struct interface_entry {
    struct interface iface;
    struct uplink_state state;
    struct interface_address *addresses; /* in the kernel's order */
    size_t address_count, address_cap;
    bool seen; /* in the current dump */
};

struct interfaces {
    struct mnl_socket *nl;
    struct event event;
    struct timer retry;
    bool events_ready;
    struct map by_index; /* uint32_t -> struct interface_entry */
    struct map states;   /* uint32_t -> struct uplink_state, of the same entries */
    uint64_t generations;
    uint32_t sequence; /* of the last dump */
    bool dump_void;    /* it is not a consistent snapshot */
    bool changed;
    bool links_changed; /* since the last uplinks_update */
    interfaces_fn fn;
    void *arg;
    uint8_t buffer[INTERFACES_BUFFER];
};

static struct interface_entry *entry_free(struct interface_entry *e)
{
    free(e->addresses);
    free(e);
    return NULL;
}

static struct interface_entry *entry_find(const struct interfaces *l, uint32_t ifindex)
{
    return map_find(&l->by_index, &ifindex, sizeof(ifindex));
}

static void entry_del(struct interfaces *l, struct interface_entry *e)
{
    map_del(&l->by_index, &e->iface.ifindex, sizeof(e->iface.ifindex));
    map_del(&l->states, &e->iface.ifindex, sizeof(e->iface.ifindex));
    entry_free(e);
    l->changed = l->links_changed = true;
}

static struct interface_entry *entry_add(struct interfaces *l, uint32_t ifindex)
{
    struct interface_entry *e = xcalloc(1, sizeof(*e));

    e->iface.ifindex = ifindex;
    e->iface.generation = ++l->generations;
    map_put(&l->by_index, &e->iface.ifindex, sizeof(e->iface.ifindex), e);
    map_put(&l->states, &e->iface.ifindex, sizeof(e->iface.ifindex), &e->state);
    l->changed = true;
    return e;
}

/* --- addresses of an interface --- */

static struct ip entry_find_v6(const struct interface_entry *e, bool link_local,
                               struct ip preferred)
{
    struct ip chosen = {0};

    for (size_t i = 0; i < e->address_count; i++) {
        const struct interface_address *a = &e->addresses[i];

        if (!a->usable || a->ip.family != IP_V6 || ip_is_link_local(a->ip) != link_local)
            continue;
        if (ip_eq(a->ip, preferred))
            return preferred;
        if (chosen.family == IP_NONE)
            chosen = a->ip;
    }
    return chosen;
}

/* Global unicast, RFC 4291 section 2.4 as it is assigned today: 2000::/3. */
static bool is_global(struct ip ip)
{
    return ip.family == IP_V6 && ip.hi >> 61 == 1;
}

/* A router renews the lifetimes of its prefixes together, but not at the same moment. */
#define MUCH_LONGER_NS (60 * NS_PER_SEC)

static struct prefix entry_find_prefix(const struct interface_entry *e)
{
    const struct interface_address *best = NULL;

    for (size_t i = 0; i < e->address_count; i++) {
        const struct interface_address *a = &e->addresses[i];
        bool is_present = prefix_eq(a->network, e->iface.prefix);

        if (!a->usable || a->deprecated || !is_global(a->ip) || a->network.len != 64)
            continue;
        if (best == NULL ||
            a->preferred_ns > best->preferred_ns + (is_present ? -MUCH_LONGER_NS : MUCH_LONGER_NS))
            best = a;
    }
    return best != NULL ? best->network : (struct prefix){0};
}

static void entry_choose_address(struct interfaces *l, struct interface_entry *e)
{
    struct prefix prefix = entry_find_prefix(e);
    struct ip link_local = entry_find_v6(e, true, (struct ip){0});
    struct ip global_v6 = entry_find_v6(e, false, e->iface.global_v6);

    if (ip_eq(link_local, e->iface.link_local) && ip_eq(global_v6, e->iface.global_v6) &&
        prefix_eq(prefix, e->iface.prefix))
        return;
    e->iface.prefix = prefix;
    e->iface.link_local = link_local;
    e->iface.global_v6 = global_v6;
    l->changed = true;
}

/* True for the same address. An interface may have an IPv4 address several times, with different
 * networks or peers; an IPv6 address only once, and its peer may change. */
static bool address_is(const struct interface_address *a, const struct interface_address *b)
{
    return ip_eq(a->ip, b->ip) && (a->ip.family == IP_V6 ||
                                   (prefix_eq(a->network, b->network) && ip_eq(a->peer, b->peer)));
}

static bool address_eq(const struct interface_address *a, const struct interface_address *b)
{
    return ip_eq(a->ip, b->ip) && ip_eq(a->peer, b->peer) && prefix_eq(a->network, b->network) &&
           a->usable == b->usable && a->tentative == b->tentative &&
           a->deprecated == b->deprecated && a->gone == b->gone;
}

static size_t entry_find_address(const struct interface_entry *e,
                                 const struct interface_address *address)
{
    size_t i = 0;

    while (i < e->address_count && !address_is(&e->addresses[i], address))
        i++;
    return i;
}

static void entry_set_address(struct interfaces *l, struct interface_entry *e,
                              const struct interface_address *address)
{
    size_t i = entry_find_address(e, address);

    if (i == e->address_count) {
        e->addresses = array_grow(e->addresses, &e->address_cap, i + 1, sizeof(*e->addresses));
        e->address_count++;
        l->changed = true;
    } else if (!address_eq(&e->addresses[i], address)) {
        l->changed = true;
    }
    e->addresses[i] = *address;
}

static void entry_remove_address(struct interface_entry *e, size_t i)
{
    e->address_count--;
    memmove(&e->addresses[i], &e->addresses[i + 1], (e->address_count - i) * sizeof(*e->addresses));
}

/* Without carrier the entry stays, marked as gone: its network is unreachable now. */
static void entry_del_address(struct interfaces *l, struct interface_entry *e,
                              const struct interface_address *address)
{
    size_t i = entry_find_address(e, address);

    if (i == e->address_count)
        return;
    l->changed = true;
    e->addresses[i].usable = false;
    e->addresses[i].gone = true;
    if (e->state.link.carrier)
        entry_remove_address(e, i);
}

static void entry_remove_gone(struct interfaces *l, struct interface_entry *e)
{
    for (size_t i = e->address_count; i-- > 0;) {
        if (!e->addresses[i].gone)
            continue;
        entry_remove_address(e, i);
        l->changed = true;
    }
}

/* --- interfaces --- */

static void interfaces_on_link(struct interfaces *l, const struct nlmsghdr *nlh)
{
    struct interface_entry *e;
    struct link_message m;

    if (link_message_read(&m, mnl_nlmsg_get_payload(nlh), mnl_nlmsg_get_payload_len(nlh)) < 0)
        return;
    e = entry_find(l, m.ifindex);
    /* From a bridge, DELLINK means "left the bridge"; a message about the interface follows. */
    if (m.is_of_bridge && (e == NULL || nlh->nlmsg_type == RTM_DELLINK))
        return;
    if (nlh->nlmsg_type == RTM_DELLINK) {
        if (e != NULL)
            entry_del(l, e);
        return;
    }
    if (e == NULL)
        e = entry_add(l, m.ifindex);
    e->seen = true;
    uplink_state_set(&e->state, &m);
    l->links_changed = true;
    if (m.carrier)
        entry_remove_gone(l, e);
}

static bool interface_eq(const struct interface *a, const struct interface *b)
{
    return a->master == b->master && strcmp(a->name, b->name) == 0 &&
           memcmp(a->mac, b->mac, ETH_ALEN) == 0 && a->ethernet == b->ethernet &&
           a->vrf == b->vrf && a->bond == b->bond && a->up == b->up && a->in_vrf == b->in_vrf &&
           a->carrier == b->carrier && a->no_uplink == b->no_uplink &&
           a->carrier_ups == b->carrier_ups && a->path_changes == b->path_changes &&
           a->macvlan_of == b->macvlan_of && a->broadcast == b->broadcast && a->noarp == b->noarp;
}

static void entry_renew(struct interfaces *l, struct interface_entry *e)
{
    const struct link_message *m = &e->state.link;
    const struct interface before = e->iface;
    struct interface *i = &e->iface;

    memcpy(i->name, m->name, sizeof(i->name));
    memcpy(i->mac, m->mac, sizeof(i->mac));
    i->master = m->master;
    i->ethernet = m->ethernet;
    i->vrf = m->kind == INTERFACE_VRF;
    i->bond = m->kind == INTERFACE_BOND;
    i->bridge = m->kind == INTERFACE_BRIDGE;
    i->up = m->up;
    i->in_vrf = m->in_vrf;
    i->carrier = e->state.works;
    i->no_uplink = m->carrier && !e->state.works;
    i->broadcast = m->broadcast;
    i->noarp = m->noarp;
    i->leads_elsewhere = m->leads_elsewhere;
    i->carrier_ups = m->carrier_ups;
    i->mtu = m->mtu;
    i->path_changes = e->state.path_changes;
    i->macvlan_of = m->kind == INTERFACE_MACVLAN ? m->parent : 0;
    l->changed = l->changed || !interface_eq(&before, i);
}

/* Once for a batch of messages, since each can affect the interfaces above its own. */
static void interfaces_renew(struct interfaces *l)
{
    if (!l->links_changed)
        return;
    l->links_changed = false;
    uplinks_update(&l->states);
    MAP_EACH (&l->by_index, m)
        entry_renew(l, m->value);
}

/* --- messages about addresses --- */

static void interfaces_on_address(struct interfaces *l, const struct nlmsghdr *nlh)
{
    struct interface_address address;
    struct interface_entry *e;
    struct address_message m;

    if (address_message_read(&m, mnl_nlmsg_get_payload(nlh), mnl_nlmsg_get_payload_len(nlh)) < 0)
        return;
    e = entry_find(l, m.ifindex);
    if (e == NULL)
        return;
    address = (struct interface_address){
        .ip = m.ip,
        .peer = m.peer,
        .network = m.network,
        .usable = m.usable,
        .tentative = m.tentative,
        .deprecated = m.deprecated,
        .temporary = m.temporary,
        .seen = true,
        .preferred_ns = m.preferred_s == UINT32_MAX ? INT64_MAX - MUCH_LONGER_NS
                                                    : mono_now().ns + m.preferred_s * NS_PER_SEC,
    };
    if (nlh->nlmsg_type == RTM_NEWADDR)
        entry_set_address(l, e, &address);
    else
        entry_del_address(l, e, &address);
    entry_choose_address(l, e);
}

/* --- dumps and events --- */

/* NLMSG_DONE carries 0 or the error that ended the dump early. */
static int dump_result(const struct nlmsghdr *nlh)
{
    int code = -EBADMSG;

    if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(code))
        memcpy(&code, mnl_nlmsg_get_payload(nlh), sizeof(code));
    return code;
}

/* True when the message ends the current dump. */
static bool interfaces_on_message(struct interfaces *l, const struct nlmsghdr *nlh)
{
    bool of_dump = nlh->nlmsg_seq == l->sequence;

    if (of_dump && (nlh->nlmsg_flags & NLM_F_DUMP_INTR) != 0)
        l->dump_void = true;
    switch (nlh->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
        interfaces_on_link(l, nlh);
        return false;
    case RTM_NEWADDR:
    case RTM_DELADDR:
        interfaces_on_address(l, nlh);
        return false;
    case NLMSG_DONE:
        if (of_dump && dump_result(nlh) < 0)
            l->dump_void = true;
        return of_dump;
    case NLMSG_ERROR:
        l->dump_void = true;
        return of_dump;
    default: /* other message types */
        return false;
    }
}

/* Reads one datagram. Returns 1 at the end of the dump, else 0 or -errno; -ENOBUFS: events were
 * lost. */
static int interfaces_receive(struct interfaces *l)
{
    struct sockaddr_nl from = {0};
    socklen_t from_len = sizeof(from);
    const struct nlmsghdr *nlh = (const struct nlmsghdr *)(const void *)l->buffer;
    ssize_t n = recvfrom(mnl_socket_get_fd(l->nl), l->buffer, sizeof(l->buffer), MSG_TRUNC,
                         (struct sockaddr *)&from, &from_len);
    bool ended = false;

    if (n < 0)
        return -errno;
    if ((size_t)n > sizeof(l->buffer))
        return -ENOBUFS; /* truncated, so messages are lost */
    if (from.nl_pid != 0)
        return 0; /* not from the kernel */
    for (int left = (int)n; mnl_nlmsg_ok(nlh, left); nlh = mnl_nlmsg_next(nlh, &left))
        ended = interfaces_on_message(l, nlh) || ended;
    return ended ? 1 : 0;
}

static int interfaces_dump(struct interfaces *l, uint16_t type)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ifinfomsg all = {0};
    int r = 0;

    netlink_begin(&w, type, NLM_F_DUMP, &all,
                  type == RTM_GETLINK ? sizeof(all) : sizeof(struct ifaddrmsg));
    netlink_set_sequence(&w, ++l->sequence);
    l->dump_void = false;
    if (mnl_socket_sendto(l->nl, w.out.start, w.out.len) < 0)
        return -errno;

    while (r != 1) { /* even when it is invalid: the kernel refuses a second dump before its end */
        r = interfaces_receive(l);
        if (r == -ENOBUFS)
            l->dump_void = true;
        else if (r < 0)
            return r;
    }
    return l->dump_void ? -EINTR : 0;
}

static void interfaces_mark(struct interfaces *l)
{
    MAP_EACH (&l->by_index, m) {
        struct interface_entry *e = m->value;

        e->seen = false;
        for (size_t i = 0; i < e->address_count; i++)
            e->addresses[i].seen = false;
    }
}

static void interfaces_sweep(struct interfaces *l)
{
    MAP_EACH (&l->by_index, m) {
        struct interface_entry *e = m->value;

        if (!e->seen) {
            entry_del(l, e);
            continue;
        }
        for (size_t i = e->address_count; i-- > 0;) {
            if (!e->addresses[i].seen && !e->addresses[i].gone)
                entry_del_address(l, e, &e->addresses[i]);
        }
        entry_choose_address(l, e);
    }
}

/* -EINTR: every dump was interrupted. The entries of all of them have been added, and none has been
 * removed, since such a dump can skip entries. */
static int interfaces_resync(struct interfaces *l)
{
    int r = -EINTR;

    for (int i = 0; i < INTERFACES_DUMP_TRIES && r == -EINTR; i++) {
        int links;

        interfaces_mark(l);
        links = interfaces_dump(l, RTM_GETLINK);
        if (links < 0 && links != -EINTR)
            return links;
        r = interfaces_dump(l, RTM_GETADDR);
        if (r == 0)
            r = links;
    }
    if (r == 0)
        interfaces_sweep(l);
    return r;
}

/* --- the loop --- */

static void interfaces_report(struct interfaces *l)
{
    interfaces_renew(l);
    if (!l->changed)
        return;
    l->changed = false;
    l->fn(l->arg);
}

static void interfaces_retry_later(struct interfaces *l, int cause)
{
    log_warn("cannot list interfaces, retrying", F_S("cause", strerror(-cause)));
    timer_in(&l->retry, INTERFACES_RETRY_S * NS_PER_SEC);
}

static void interfaces_recover(struct interfaces *l)
{
    int r = interfaces_resync(l);

    if (r < 0)
        interfaces_retry_later(l, r);
}

static void interfaces_on_readable(evutil_socket_t, short, void *arg)
{
    struct interfaces *l = arg;

    for (int i = 0; i < INTERFACES_BATCH; i++) {
        int r = interfaces_receive(l);

        if (r == -EAGAIN)
            break;
        if (r < 0) { /* lost events, or a socket error, which reading has cleared */
            log_debug("interface events lost, listing again", F_S("cause", strerror(-r)));
            interfaces_recover(l);
            break;
        }
    }
    interfaces_report(l);
}

static void interfaces_on_retry(void *arg)
{
    struct interfaces *l = arg;

    interfaces_recover(l);
    interfaces_report(l);
}

/* Makes room for a burst of events. Exceeding the system's limit requires NET_ADMIN. */
static void interfaces_set_buffer(int fd)
{
    const int room = INTERFACES_RECEIVE_ROOM;

    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room)) < 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room,
                         sizeof(room)); /* capped at the system's limit */
}

static int interfaces_open(struct interfaces *l, struct event_base *base)
{
    l->nl = netlink_socket_new(NETLINK_ROUTE);
    if (l->nl == NULL)
        return -errno;
    interfaces_set_buffer(mnl_socket_get_fd(l->nl));
    if (mnl_socket_bind(l->nl, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR,
                        MNL_SOCKET_AUTOPID) < 0)
        return -errno;
    timer_init(&l->retry, base, LOOP_PRIORITY_USUAL, interfaces_on_retry, l);
    if (event_assign(&l->event, base, mnl_socket_get_fd(l->nl), EV_READ | EV_PERSIST,
                     interfaces_on_readable, l) < 0)
        return -EINVAL;
    l->events_ready = true;
    return event_add(&l->event, NULL) < 0 ? -ENOMEM : 0;
}

int interfaces_new(struct interfaces **ret, struct event_base *base, interfaces_fn fn, void *arg,
                   struct err *err)
{
    CLEANUP(interfaces_freep) struct interfaces *l = xcalloc(1, sizeof(*l));
    int r;

    l->fn = fn;
    l->arg = arg;
    r = interfaces_open(l, base);
    if (r < 0)
        return err_set(err, r, "netlink socket: %s", strerror(-r));
    r = interfaces_resync(l);
    if (r == -EINTR)
        interfaces_retry_later(l, r);
    else if (r < 0)
        return err_set(err, r, "listing interfaces: %s", strerror(-r));
    interfaces_renew(l);
    l->changed = false;
    *ret = TAKE(l);
    return 0;
}

struct interfaces *interfaces_free(struct interfaces *l)
{
    if (l == NULL)
        return NULL;
    if (l->events_ready) {
        event_del(&l->event);
        timer_stop(&l->retry);
    }
    if (l->nl != NULL)
        mnl_socket_close(l->nl);
    MAP_EACH (&l->by_index, m)
        entry_free(m->value);
    map_done(&l->by_index);
    map_done(&l->states);
    free(l);
    return NULL;
}

/* --- queries --- */

void interfaces_each(const struct interfaces *l, interface_fn fn, void *arg)
{
    MAP_EACH (&l->by_index, m) {
        const struct interface_entry *e = m->value;

        fn(&e->iface, arg);
    }
}

void interfaces_each_network(const struct interfaces *l, uint32_t ifindex, interface_network_fn fn,
                             void *arg)
{
    const struct interface_entry *e = entry_find(l, ifindex);

    for (size_t i = 0; e != NULL && i < e->address_count; i++) {
        struct prefix n = e->addresses[i].network;

        if (n.len < ip_bits(n.addr.family) && !ip_is_link_local(n.addr))
            fn(n, arg);
    }
}

void interfaces_each_host_address(const struct interfaces *l, host_address_fn fn, void *arg)
{
    MAP_EACH (&l->by_index, m) {
        const struct interface_entry *e = m->value;

        for (size_t i = 0; i < e->address_count; i++) {
            const struct interface_address *a = &e->addresses[i];
            const struct host_address address = {
                .ip = a->ip,
                .prefix_len = a->network.len,
                .ifindex = e->iface.ifindex,
                .usable = a->usable && !a->deprecated && e->iface.up,
                .tentative = a->tentative && e->iface.up,
                .temporary = a->temporary,
                .peer = a->peer,
            };

            if (!a->gone)
                fn(&address, arg);
        }
    }
}
