/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The route to a LoadBalancer IP says little about its clients. It may lead to a management network
 * or into a VPN, and with IPVS the IP is local. So that route is only the last resort.
 */
#include "announce/client_links.h"

#include "base/mem.h"
#include "base/text.h"

#include <stdlib.h>

struct subnet {
    struct prefix prefix;
    const struct interface *link;
};

struct search {
    const struct client_links_question *q;
    relay_link_fn fn;
    void *arg;
    struct subnet *subnets; /* of all Ethernet links */
    size_t subnet_count, subnet_cap;
    const struct interface *link; /* while they are collected */
    const struct interface *bare; /* a link without an address, or NULL */
    bool knows_bare;

    const struct pool *pool;
    struct ip ip;
    bool is_found; /* a link for `ip` */
};

static void report(struct search *s, const struct interface *i)
{
    if (i == NULL)
        return;
    s->is_found = true;
    s->fn(s->arg, i, s->ip);
}

/* --- interfaces and routes --- */

struct lookup {
    uint32_t ifindex;
    const char *name;
    const struct interface *found;
};

static void match_interface(const struct interface *i, void *arg)
{
    struct lookup *l = arg;

    if (l->name != NULL ? str_eq(i->name, l->name) : i->ifindex == l->ifindex)
        l->found = i;
}

static const struct interface *find_interface(const struct search *s, struct lookup l)
{
    interfaces_each(s->q->interfaces, match_interface, &l);
    return l.found;
}

static const struct interface *route_to(const struct search *s, struct ip to, uint32_t device)
{
    const struct route_question question = {.to = to, .device = device};
    struct route_reply route;

    if (!routes_ask(s->q->pool_links->routes, &question, &route) || route.local)
        return NULL;
    return find_interface(s, (struct lookup){.ifindex = route.ifindex});
}

static void report_route(struct search *s, struct ip to)
{
    const struct interface *i = s->is_found ? NULL : route_to(s, to, 0);

    if (i != NULL && i->ethernet)
        report(s, i);
}

/* --- Layer 2 --- */

static void add_subnet(struct prefix prefix, void *arg)
{
    struct search *s = arg;

    s->subnets = array_grow(s->subnets, &s->subnet_cap, s->subnet_count + 1, sizeof(*s->subnets));
    s->subnets[s->subnet_count++] = (struct subnet){prefix, s->link};
}

static void add_subnets(const struct interface *i, void *arg)
{
    struct search *s = arg;

    s->link = i;
    if (i->ethernet)
        interfaces_each_network(s->q->interfaces, i->ifindex, add_subnet, s);
}

static bool have_same_subnets(const struct search *s, struct ip a, struct ip b)
{
    for (size_t i = 0; i < s->subnet_count; i++) {
        if (prefix_contains(s->subnets[i].prefix, a) != prefix_contains(s->subnets[i].prefix, b))
            return false;
    }
    return true;
}

/* A node is known to its peers by one address in each subnet, so only one link can count. */
static const struct interface *link_with_subnet(const struct search *s)
{
    const struct interface *routed = route_to(s, s->ip, 0), *found = NULL;

    for (const struct subnet *n = s->subnets; n != NULL && n < s->subnets + s->subnet_count; n++) {
        if (prefix_contains(n->prefix, s->ip) && pool_allows_interface(s->pool, n->link->name) &&
            (found == NULL || n->link == routed))
            found = n->link;
    }
    return found;
}

struct bare_search {
    const struct search *search;
    const struct interface *candidate, *found;
};

static void strike_addressed(const struct host_address *a, void *arg)
{
    struct bare_search *b = arg;

    if (b->candidate != NULL && a->ifindex == b->candidate->ifindex && !ip_is_link_local(a->ip))
        b->candidate = NULL;
}

static void match_bare(const struct interface *i, void *arg)
{
    struct bare_search *b = arg;

    if (b->found != NULL || !i->ethernet || i->noarp || i->master != 0 ||
        l2_interface_state(b->search->q->l2, i->name) != L2_INTERFACE_UP)
        return;
    b->candidate = i;
    interfaces_each_host_address(b->search->q->interfaces, strike_addressed, b);
    b->found = b->candidate;
}

/* After a gratuitous ARP, a router may send no request for hours. Until one arrives, we must assume
 * that clients use a link on which this node has no address. One such link turns forwarding off, so
 * the others are not reported. */
static void report_bare_link(struct search *s)
{
    struct bare_search b = {.search = s, .found = s->bare};

    if (s->is_found || !pool_allows_interface(s->pool, ""))
        return;
    if (!s->knows_bare)
        interfaces_each(s->q->interfaces, match_bare, &b);
    s->knows_bare = true;
    s->bare = b.found;
    if (b.found != NULL)
        s->fn(s->arg, b.found, s->ip);
}

static void report_layer2(struct search *s)
{
    const struct member_names *learned = pool_links_of(s->q->pool_links, s->ip);

    report(s, link_with_subnet(s));
    if (s->is_found)
        return;
    for (size_t i = 0; learned != NULL && i < learned->count; i++)
        report(s, find_interface(s, (struct lookup){.name = learned->names[i]}));
    for (size_t i = 0; i < s->pool->l2_count; i++) {
        const struct string_list *names = &s->pool->l2[i].adv->interfaces;

        for (size_t k = 0; k < names->count; k++)
            report(s, find_interface(s, (struct lookup){.name = names->items[k]}));
    }
    report_bare_link(s);
}

/* --- BGP --- */

static bool is_advertised_to(const struct pool *p, const char *peer)
{
    for (size_t i = 0; i < p->bgp_count; i++) {
        if (p->bgp[i]->peers.count == 0 || string_list_has(&p->bgp[i]->peers, peer))
            return true;
    }
    return false;
}

static void report_session(void *arg, const struct peering_peer_view *v)
{
    struct search *s = arg;
    const struct bgp_peer_key *key = &v->bgp.key;
    const struct interface *vrf = find_interface(s, (struct lookup){.name = key->vrf});

    if (!is_advertised_to(s->pool, v->bgp.name))
        return;
    if (key->address.family == IP_NONE)
        report(s, find_interface(s, (struct lookup){.name = key->interface}));
    else
        report(s, route_to(s, key->address, vrf != NULL ? vrf->ifindex : 0));
}

/* One session can carry both families. Returns whether there is a link. */
static bool report_sessions(struct search *s)
{
    s->is_found = false;
    peering_each_peer(s->q->peering, report_session, s);
    return s->is_found;
}

/* --- all IPs --- */

void client_links_each(const struct client_links_question *q, relay_link_fn fn, void *arg)
{
    struct search s = {.q = q, .fn = fn, .arg = arg};
    enum ip_family routed = IP_NONE; /* the pool's sessions were reported for this family */
    struct prefix done = {0};        /* neighboring IPs of a pool share their links */

    interfaces_each(q->interfaces, add_subnets, &s);
    for (size_t i = 0; i < q->count; i++) {
        const struct ip ip = q->ips[i];

        if (s.pool == NULL || !pool_contains(s.pool, ip)) {
            s.pool = snapshot_pool_of(q->cfg, &ip, 1);
            routed = IP_NONE;
        } else if (prefix_contains(done, ip) && have_same_subnets(&s, s.ip, ip)) {
            continue;
        }
        if (s.pool == NULL)
            continue;
        done = prefix_of(ip, ip.family == IP_V4 ? 27 : 64);
        s.ip = ip;
        if (s.pool->bgp_count > 0 && routed != ip.family && report_sessions(&s))
            routed = ip.family;
        s.is_found = false;
        if (s.pool->l2_count > 0)
            report_layer2(&s);
        s.is_found = s.is_found || routed == ip.family;
        report_route(&s, ip);
        report_route(&s, routes_far_address(ip.family));
    }
    free(s.subnets);
}
