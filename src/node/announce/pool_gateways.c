/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/pool_gateways.h"

#include "base/text.h"
#include "model/annotations.h"
#include "net/reverse_path.h"

#include <stdlib.h>
#include <string.h>

/* --- the links of one gateway --- */

struct search {
    const struct pool_gateways_question *q;
    const struct pool *pool;
    const struct l2_adv *adv;
    struct ip gateway;
    bool is_own;      /* this node has that IP */
    bool is_near;     /* while the subnets of an interface are compared */
    bool is_guess;    /* no interface has the subnet of the gateway */
    uint32_t ifindex; /* that is being compared */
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

/* DHCPv6 assigns addresses without their prefix length. */
static void compare_single(const struct host_address *a, void *arg)
{
    const struct search *s = arg;

    if (a->ifindex == s->ifindex && a->prefix_len == 128)
        compare_subnet(prefix_of(a->ip, 64), arg);
}

static void compare_link(const struct interface *i, void *arg)
{
    struct search *s = arg;
    const bool is_named = string_list_has(&s->adv->interfaces, i->name);

    if (!i->ethernet || i->master != 0 || (s->adv->interfaces.count > 0 && !is_named))
        return;
    s->is_near =
        is_named && (s->is_guess || (s->gateway.family == IP_V6 && ip_is_link_local(s->gateway)));
    s->ifindex = i->ifindex;
    if (s->is_guess && s->gateway.family == IP_V6 && !i->noarp)
        interfaces_each_host_address(s->q->interfaces, compare_single, s);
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
    ret->is_guess = !ret->is_own && ret->count == 0;
    if (ret->is_guess)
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

/* For a node that is not set up for the gateway. */
static const struct gateway_fault *unfit(const struct search *s, const char *why,
                                         const char *remedy, struct arena *a)
{
    const struct gateway_fault f = {
        .cause = arena_printf(a, "node %s cannot use " ANNOTATION_GATEWAY " %s: %s", s->q->node,
                              ip_format(s->gateway).s, why),
        .remedy = remedy,
        .gateway = s->gateway};

    return arena_memdup(a, &f, sizeof(f));
}

static const struct gateway_fault *failure(const struct search *s, const char *cause,
                                           const char *remedy, struct arena *a)
{
    const struct gateway_fault f = {
        .cause = arena_printf(a, "%s, so node %s cannot use " ANNOTATION_GATEWAY " %s", cause,
                              s->q->node, ip_format(s->gateway).s),
        .remedy = remedy,
        .gateway = s->gateway,
        .is_failure = true};

    return arena_memdup(a, &f, sizeof(f));
}

static const struct gateway_fault *filter_fault(const struct search *s, const struct interface *i,
                                                struct arena *a)
{
    const enum reverse_path filter =
        s->gateway.family == IP_V4 ? reverse_path_of(i->ifindex) : REVERSE_PATH_OFF;
    struct route_reply route = {0};
    const bool has_default =
        routes_ask(s->q->routes, &(struct route_question){.to = routes_far_address(IP_V4)}, &route);

    if (filter == REVERSE_PATH_OFF || route.ifindex == i->ifindex)
        return NULL;
    if (!has_default)
        return failure(s,
                       arena_printf(a,
                                    "rp_filter of %s drops routed clients without a default route",
                                    i->name),
                       "add one, or set rp_filter to 0 for that interface and for \"all\"", a);
    if (filter == REVERSE_PATH_NO_ADDRESS)
        return failure(
            s,
            arena_printf(a, "rp_filter drops routed clients while %s has no IPv4 address", i->name),
            "give it any private address and rp_filter 2, or set rp_filter to 0 for it and for \"all\"",
            a);
    if (filter == REVERSE_PATH_STRICT)
        return failure(s, arena_printf(a, "rp_filter of %s is 1 and drops routed clients", i->name),
                       arena_printf(a, "set the sysctl net/ipv4/conf/%s/rp_filter to 2", i->name),
                       a);
    return NULL;
}

static const struct gateway_fault *link_fault(const struct search *s, size_t link,
                                              enum return_obstacle o, struct arena *a)
{
    static const char manual[] = "see --return-path in steellb-speaker(1)";
    const struct return_route route = route_of(s, link);
    const char *name = s->links[link]->name;
    const struct gateway_fault *fault = NULL;

    switch (o) {
    case RETURN_TOO_MANY:
        return unfit(s,
                     arena_printf(a,
                                  "it has reached the limit of %d return paths for each IP family",
                                  RETURN_WAYS_MAX),
                     "use nodeSelectors to spread the links over different nodes", a);
    case RETURN_BUSY:
        return failure(s, return_obstacle_text(o), manual, a);
    case RETURN_REFUSED:
        return failure(
            s,
            arena_printf(a, "the kernel refuses a route or rule for %s (%s)", name,
                         strerror(-return_path_error(s->q->path, RETURN_GATEWAYS, &route))),
            arena_printf(a, "check that interface, and %s", manual), a);
    case RETURN_SILENT:
        return failure(s, arena_printf(a, "the gateway does not answer on %s", name),
                       "check that IP, the router, and the node's cable or VLAN", a);
    case RETURN_WORKS:
    case RETURN_STRICT:
    case RETURN_NO_ADDRESS:
    case RETURN_MARK_USED:
        fault = filter_fault(s, s->links[link], a);
    }
    if (fault != NULL || o != RETURN_MARK_USED)
        return fault;
    return arena_memdup(
        a,
        &(struct gateway_fault){
            .cause = arena_printf(a, "%s, so the replies of node %s may miss the gateway",
                                  return_obstacle_text(o), s->q->node),
            .remedy = manual},
        sizeof(*fault));
}

/* The gateway needs to answer on only one of several links. */
static const struct gateway_fault *find_fault(const struct search *s, struct arena *a)
{
    const struct gateway_fault *fault = NULL;
    size_t silent = 0;

    if (s->q->path == NULL)
        return unfit(s, "its speaker lacks the capability NET_ADMIN or the option --return-path",
                     "set the chart value speaker.returnPath, or add both", a);
    if (s->is_own)
        return unfit(s, "it has that IP itself", "use the IP of the router", a);
    if (s->count == 0 && s->adv->interfaces.count > 0)
        return unfit(s, "it has no usable interface of spec.interfaces",
                     "correct that list, or exclude the node with nodeSelectors", a);
    if (s->count == 0 && ip_is_link_local(s->gateway))
        return unfit(s, "it has no address in the subnet of the pool",
                     "name the link in spec.interfaces", a);
    if (s->count == 0)
        return unfit(
            s, "it has no address in that subnet",
            "check that IP, and name the link in spec.interfaces or exclude the node with nodeSelectors",
            a);
    for (size_t i = 0; i < s->count && fault == NULL; i++) {
        const struct return_route route = route_of(s, i);
        const enum return_obstacle o = return_path_obstacle(s->q->path, RETURN_GATEWAYS, &route);

        if (o != RETURN_SILENT || ++silent == s->count)
            fault = link_fault(s, i, o, a);
    }
    return fault;
}

static void add_fault(struct gateway_faults *l, const struct l2_attachment *at,
                      struct gateway_fault f, struct arena *a)
{
    for (size_t i = 0; i < l->count; i++) {
        if (str_eq(l->items[i].fault.advertisement, at->names.items[0]))
            return;
    }
    f.advertisement = arena_strdup(a, at->names.items[0]);
    f.cause = arena_strdup(a, f.cause); /* it may outlive the configuration */
    l->items[l->count++] = (struct gateway_warning){f, arena_printf(a, "%s; %s", f.cause, f.remedy),
                                                    at->adv->gateway_fault == NULL};
}

static void check_attachment(struct gateway_faults *l, const struct pool_gateways_question *q,
                             const struct pool *p, const struct l2_attachment *at, struct arena *a)
{
    if (at->adv->gateway_fault != NULL)
        add_fault(l, at,
                  (struct gateway_fault){.cause = at->adv->gateway_fault,
                                         .remedy = at->adv->gateway_remedy},
                  a);
    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        struct search s;
        const bool is_needed = find_links(&s, q, p, at->adv, f) && selects_us(q, at->adv);
        const struct gateway_fault *fault = is_needed ? find_fault(&s, a) : NULL;

        if (fault != NULL)
            add_fault(l, at, *fault, a);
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

bool gateway_faults_have(const struct gateway_faults *l, const struct gateway_warning *f)
{
    for (size_t i = 0; i < l->count; i++) {
        if (str_eq(l->items[i].fault.advertisement, f->fault.advertisement) &&
            str_eq(l->items[i].text, f->text))
            return true;
    }
    return false;
}
