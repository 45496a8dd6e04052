/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/link_hosts.h"

#include "base/hash.h"
#include "base/random.h"
#include "base/text.h"

#include <string.h>

/* --- this node --- */

struct own_search {
    struct ip ip;
    struct host_address found; /* family IP_NONE: none yet */
};

/* Finds this node's address in the most specific subnet that contains the IP. Unlike
 * probe_path_find, it also accepts an interface without a carrier. */
static void find_own(const struct host_address *a, void *arg)
{
    struct own_search *s = arg;

    if (a->usable && a->prefix_len < ip_bits(a->ip.family) &&
        prefix_contains(prefix_of(a->ip, a->prefix_len), s->ip) &&
        (s->found.ip.family == IP_NONE || a->prefix_len > s->found.prefix_len))
        s->found = *a;
}

struct mac_search {
    uint32_t ifindex;
    uint8_t *mac;
    bool has_bond;
};

static void find_mac(const struct interface *i, void *arg)
{
    struct mac_search *s = arg;

    s->has_bond = s->has_bond || i->bond;
    if (s->has_bond)
        memset(s->mac, 0, MAC_LEN);
    else if (i->ifindex == s->ifindex)
        memcpy(s->mac, i->mac, MAC_LEN);
}

bool link_subnets_has(const struct link_subnets *s, struct prefix subnet)
{
    for (size_t i = 0; i < s->count; i++) {
        if (prefix_eq(s->items[i], subnet))
            return true;
    }
    return false;
}

static void add_subnet(const struct host_address *a, void *arg)
{
    struct link_subnets *s = arg;
    struct prefix subnet = prefix_of(a->ip, a->prefix_len);

    if (a->ifindex != s->ifindex || a->ip.family != s->family || ip_is_link_local(a->ip) ||
        a->prefix_len >= ip_bits(s->family) || link_subnets_has(s, subnet))
        return;
    if (s->count < LINK_SUBNETS_MAX)
        s->items[s->count++] = subnet;
    else
        s->has_more = true;
}

struct link_subnets link_subnets_of(const struct interfaces *interfaces, uint32_t ifindex,
                                    enum ip_family family)
{
    struct link_subnets s = {.ifindex = ifindex, .family = family};

    interfaces_each_host_address(interfaces, add_subnet, &s);
    return s;
}

/* --- other nodes --- */

struct ip link_address_in(const struct member_report *r, struct prefix network)
{
    for (size_t i = 0; i < r->count; i++) {
        if (r->addresses[i].len < ip_bits(r->addresses[i].ip.family) &&
            prefix_contains(network, r->addresses[i].ip))
            return r->addresses[i].ip;
    }
    return (struct ip){0};
}

static bool has_lost(const struct member_interfaces *l, struct prefix network)
{
    for (size_t i = 0; i < l->cut_off_count; i++) {
        if (prefix_overlaps(l->cut_off[i], network))
            return true;
    }
    return member_unreachable_has(&l->unreachable, &(struct unreachable){.prefix = network});
}

struct witness_search {
    const struct link_question *question;
    struct link_hosts *hosts;
    uint64_t ranks[WITNESSES_MAX]; /* the lowest first */
};

/* Returns the rank of a witness; lower is better. The standby comes first, and nodes that have lost
 * the link come last. */
static uint64_t rank_of(const struct link_question *q, const char *node, bool is_lost)
{
    uint64_t hash = hash_text(q->choice, node);

    if (str_eq(node, q->standby) && !is_lost)
        return 0;
    return (random_next(&hash) >> 2 | 1) + (is_lost ? UINT64_C(1) << 63 : 0);
}

static void add_witness(const struct membership_peer *p, void *arg)
{
    struct witness_search *s = arg;
    struct link_hosts *h = s->hosts;
    const struct member_interfaces *l = membership_interfaces(s->question->membership, p->node);
    struct ip ip = l != NULL ? link_address_in(&l->report, h->network) : (struct ip){0};
    uint64_t rank;
    size_t at;

    if (!p->alive || ip.family == IP_NONE || !l->report.is_witness ||
        str_eq(p->node, s->question->node))
        return;
    rank = rank_of(s->question, p->node, has_lost(l, h->network));
    if (h->count == WITNESSES_MAX && rank >= s->ranks[WITNESSES_MAX - 1])
        return;
    h->count += h->count < WITNESSES_MAX;
    for (at = h->count - 1; at > 0 && rank < s->ranks[at - 1]; at--) {
        s->ranks[at] = s->ranks[at - 1];
        h->witnesses[at] = h->witnesses[at - 1];
        h->witness_ips[at] = h->witness_ips[at - 1];
    }
    s->ranks[at] = rank;
    h->witnesses[at] = p->node;
    h->witness_ips[at] = ip;
    if (at == 0)
        h->are_all_lost = has_lost(l, h->network);
}

/* --- hosts that are no nodes --- */

static struct ip gateway_of(struct routes *routes, const struct host_address *own)
{
    const struct route_question q = {
        .to = routes_far_address(own->ip.family), .from = own->ip, .device = own->ifindex};
    struct route_reply reply;

    return routes_ask(routes, &q, &reply) && reply.ifindex == own->ifindex ? reply.gateway
                                                                           : (struct ip){0};
}

struct node_search {
    const struct membership *membership;
    struct ip ip;
    bool is_found;
};

static void find_node(const struct membership_peer *p, void *arg)
{
    struct node_search *s = arg;
    const struct member_interfaces *l = membership_interfaces(s->membership, p->node);

    for (size_t i = 0; l != NULL && i < l->report.count; i++)
        s->is_found = s->is_found || ip_eq(l->report.addresses[i].ip, s->ip);
}

bool link_hosts_is_node(const struct membership *m, struct ip ip)
{
    struct node_search s = {m, ip, false};

    membership_each(m, find_node, &s);
    return s.is_found;
}

struct neighbour_search {
    const struct link_question *question;
    struct link_hosts *hosts;
    uint32_t ages[TARGET_HOSTS_MAX]; /* the lowest first */
    size_t count;
};

/* Keeps the hosts that have answered most recently, because those include the clients that this
 * node serves. A random choice would sooner or later miss all of them. */
static void add_neighbour(void *arg, struct ip ip, uint32_t age)
{
    struct neighbour_search *s = arg;
    struct ip *found = s->hosts->clients;
    size_t at;

    if (!prefix_contains(s->hosts->network, ip) || ip_eq(ip, s->question->ip) ||
        (s->count == TARGET_HOSTS_MAX && age >= s->ages[TARGET_HOSTS_MAX - 1]))
        return;
    if (link_hosts_is_node(s->question->membership, ip))
        return;
    s->count += s->count < TARGET_HOSTS_MAX;
    for (at = s->count - 1; at > 0 && age < s->ages[at - 1]; at--) {
        s->ages[at] = s->ages[at - 1];
        found[at] = found[at - 1];
    }
    s->ages[at] = age;
    found[at] = ip;
}

bool link_hosts_find(struct link_hosts *ret, const struct link_question *q)
{
    struct own_search own = {.ip = q->ip};
    struct link_hosts h = {0};

    interfaces_each_host_address(q->tools->interfaces, find_own, &own);
    if (own.found.ip.family == IP_NONE)
        return false;
    h.own = own.found.ip;
    h.ifindex = own.found.ifindex;
    interfaces_each(q->tools->interfaces, find_mac,
                    &(struct mac_search){own.found.ifindex, h.mac, false});
    h.network = prefix_of(h.own, own.found.prefix_len);
    membership_each(q->membership, add_witness, &(struct witness_search){q, &h, {0}});
    h.clients[0] = gateway_of(q->tools->routes, &own.found);
    if (h.clients[0].family == IP_NONE && q->takes_neighbours)
        routes_each_neighbour(q->tools->routes, own.found.ifindex, h.own.family, add_neighbour,
                              &(struct neighbour_search){.question = q, .hosts = &h});
    *ret = h;
    return true;
}
