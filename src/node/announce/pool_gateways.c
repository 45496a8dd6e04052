/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/pool_gateways.h"

#include "base/text.h"
#include "model/annotations.h"

#include <stdlib.h>

/* --- the links of one gateway --- */

struct search {
    const struct pool_gateways_question *q;
    const struct pool *pool;
    const struct l2_adv *adv;
    struct ip gateway;
    bool is_own;  /* this node has that IP */
    bool is_near; /* while the subnets of an interface are compared */
    const struct interface *links[RETURN_WAYS_MAX];
    size_t count;
};

static bool has_family(const struct pool *p, enum ip_family family)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (p->prefixes[i].addr.family == family)
            return true;
    }
    return false;
}

/* A link-local IP is in the subnet of every link, so the subnet of the pool decides. */
static void compare_subnet(struct prefix subnet, void *arg)
{
    struct search *s = arg;

    s->is_near |= prefix_contains(subnet, s->gateway);
    for (size_t i = 0; ip_is_link_local(s->gateway) && i < s->pool->prefix_count; i++)
        s->is_near |= prefix_overlaps(subnet, s->pool->prefixes[i]);
}

static void compare_link(const struct interface *i, void *arg)
{
    struct search *s = arg;
    const bool is_named = string_list_has(&s->adv->interfaces, i->name);

    if (!i->ethernet || i->master != 0 || (s->adv->interfaces.count > 0 && !is_named))
        return;
    s->is_near = is_named && s->gateway.family == IP_V6 && ip_is_link_local(s->gateway);
    interfaces_each_network(s->q->interfaces, i->ifindex, compare_subnet, s);
    if (s->is_near && s->count < ARRAY_SIZE(s->links))
        s->links[s->count++] = i;
}

static void compare_address(const struct host_address *a, void *arg)
{
    struct search *s = arg;

    s->is_own |= ip_eq(a->ip, s->gateway) && !ip_is_link_local(a->ip);
}

/* False if the advertisement has no gateway that concerns the pool in this family. */
static bool find_links(struct search *ret, const struct pool_gateways_question *q,
                       const struct pool *p, const struct l2_adv *adv, size_t family)
{
    *ret = (struct search){.q = q, .pool = p, .adv = adv, .gateway = adv->gateways[family]};
    if (ret->gateway.family == IP_NONE || !has_family(p, ret->gateway.family))
        return false;
    interfaces_each_host_address(q->interfaces, compare_address, ret);
    if (!ret->is_own)
        interfaces_each(q->interfaces, compare_link, ret);
    return true;
}

static struct return_route route_of(const struct search *s, size_t link)
{
    return (struct return_route){.ifindex = s->links[link]->ifindex,
                                 .family = s->gateway.family,
                                 .router = s->gateway,
                                 .addresses = s->pool->prefixes,
                                 .address_count = s->pool->prefix_count};
}

static bool selects_us(const struct pool_gateways_question *q, const struct l2_adv *adv)
{
    const int node = snapshot_node_index(q->cfg, q->node);

    return node >= 0 && bitset_has(&adv->nodes, (size_t)node);
}

/* --- routes --- */

struct route_list {
    struct return_route *items;
    size_t count, cap;
};

/* A pool has one gateway on each link. */
static void add_route(struct route_list *l, struct return_route route)
{
    for (const struct return_route *r = l->items; r != NULL && r < l->items + l->count; r++) {
        if (r->ifindex == route.ifindex && r->family == route.family &&
            r->addresses == route.addresses)
            return;
    }
    l->items = array_grow(l->items, &l->cap, l->count + 1, sizeof(*l->items));
    l->items[l->count++] = route;
}

static void add_routes(struct route_list *l, const struct pool_gateways_question *q,
                       const struct pool *p, bool is_selected)
{
    for (size_t i = 0; i < p->l2_count * RETURN_FAMILIES; i++) {
        const struct l2_adv *adv = p->l2[i / RETURN_FAMILIES].adv;
        struct search s;

        if (!find_links(&s, q, p, adv, i % RETURN_FAMILIES) || selects_us(q, adv) != is_selected)
            continue;
        for (size_t k = 0; k < s.count; k++)
            add_route(l, route_of(&s, k));
    }
}

/* A node that does not announce a pool needs its gateway too, because it adopts connections. */
void pool_gateways_apply(const struct pool_gateways_question *q)
{
    struct route_list l = {0};

    if (q->path == NULL)
        return;
    for (size_t i = 0; i < q->cfg->pool_count; i++)
        add_routes(&l, q, &q->cfg->pools[i], true);
    for (size_t i = 0; i < q->cfg->pool_count; i++)
        add_routes(&l, q, &q->cfg->pools[i], false);
    return_path_set(q->path, RETURN_GATEWAYS, l.items, l.count, false);
    free(l.items);
}

/* --- faults --- */

static bool has_default_route(const struct search *s, uint32_t ifindex)
{
    const struct route_question q = {.to = routes_far_address(s->gateway.family)};
    struct route_reply route;

    return routes_ask(s->q->routes, &q, &route) && route.ifindex == ifindex;
}

static const char *link_fault(const struct search *s, size_t link, struct arena *a)
{
    const struct return_route route = route_of(s, link);
    const enum return_obstacle o = return_path_obstacle(s->q->path, RETURN_GATEWAYS, &route);
    const char *name = s->links[link]->name;

    switch (o) {
    case RETURN_WORKS:
        break;
    case RETURN_TOO_MANY:
        return arena_printf(a,
                            "it has reached the limit of %d return paths for each IP family; use "
                            "nodeSelectors to spread the links over different nodes",
                            RETURN_WAYS_MAX);
    case RETURN_BUSY:
    case RETURN_REFUSED:
    case RETURN_MARK_USED:
        return arena_printf(a, "%s; see --return-path in steellb-speaker(1)",
                            return_obstacle_text(o));
    case RETURN_STRICT:
        if (has_default_route(s, route.ifindex))
            break;
        return arena_printf(a,
                            "rp_filter of %s is 1, so it drops the packets of routed clients; set "
                            "the sysctl net/ipv4/conf/%s/rp_filter to 2",
                            name, name);
    }
    return NULL;
}

static const char *find_fault(const struct search *s, struct arena *a)
{
    const char *fault = NULL;

    if (s->q->path == NULL)
        return "its speaker lacks the capability NET_ADMIN or the option --return-path; set the "
               "chart value speaker.returnPath, or add both";
    if (s->is_own)
        return "it has that IP itself; use the IP of the router";
    if (s->count == 0 && ip_is_link_local(s->gateway))
        return "it has no address in the subnet of the pool; name the link in spec.interfaces";
    if (s->count == 0)
        return s->adv->interfaces.count == 0
                   ? "it has no address in that subnet; give it one, or exclude it with "
                     "nodeSelectors"
                   : "it has no address in that subnet on one of spec.interfaces; give it one, or "
                     "exclude it with nodeSelectors";
    for (size_t i = 0; i < s->count && fault == NULL; i++)
        fault = link_fault(s, i, a);
    return fault;
}

static void add_fault(struct gateway_faults *l, const struct l2_attachment *at, const char *text,
                      struct arena *a)
{
    for (size_t i = 0; i < l->count; i++) {
        if (str_eq(l->items[i].advertisement, at->names.items[0]))
            return;
    }
    l->items[l->count++] = (struct gateway_fault){
        arena_strdup(a, at->names.items[0]), arena_strdup(a, text), at->adv->gateway_fault == NULL};
}

static void check_attachment(struct gateway_faults *l, const struct pool_gateways_question *q,
                             const struct pool *p, const struct l2_attachment *at, struct arena *a)
{
    if (at->adv->gateway_fault != NULL)
        add_fault(l, at, at->adv->gateway_fault, a);
    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        struct search s;
        const bool is_needed = find_links(&s, q, p, at->adv, f) && selects_us(q, at->adv);
        const char *fault = is_needed ? find_fault(&s, a) : NULL;

        if (fault != NULL)
            add_fault(l, at,
                      arena_printf(a, "node %s cannot use " ANNOTATION_GATEWAY " %s: %s", q->node,
                                   ip_format(s.gateway).s, fault),
                      a);
    }
}

struct gateway_faults pool_gateways_check(const struct pool_gateways_question *q, struct arena *a)
{
    struct gateway_faults l = {0};
    size_t room = 0;

    for (size_t i = 0; i < q->cfg->pool_count; i++)
        room += q->cfg->pools[i].l2_count;
    l.items = arena_calloc(a, room, sizeof(*l.items));
    for (size_t k = 0; k < q->cfg->pool_count; k++) {
        const struct pool *p = &q->cfg->pools[k];

        for (size_t i = 0; i < p->l2_count; i++)
            check_attachment(&l, q, p, &p->l2[i], a);
    }
    return l;
}

bool gateway_faults_have(const struct gateway_faults *l, const struct gateway_fault *f)
{
    for (size_t i = 0; i < l->count; i++) {
        if (str_eq(l->items[i].advertisement, f->advertisement) &&
            str_eq(l->items[i].text, f->text))
            return true;
    }
    return false;
}
