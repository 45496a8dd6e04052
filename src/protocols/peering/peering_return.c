/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Peers with the annotation steellb.io/return get the replies to requests that come by their
 * interface (rules/return_path.h).
 *
 * A peer without a session is used only if no other peer on its interface has one. So replies keep
 * that path while a router keeps the routes of a session that has ended (graceful restart); and if
 * it does not, no requests come from there.
 */
#include "peering/peering_int.h"

#include "base/log.h"
#include "base/mem.h"

static const char no_flag[] = "this process runs without --return-path; set speaker.returnPath in "
                              "the values of the Helm chart";
static const char no_capability[] = "the capability NET_ADMIN is missing";

/* --- the routers --- */

struct route_list {
    struct return_route *items;
    size_t count;
    bool lacks_session;
};

/* False if the peer is unknown, on this host, or behind an interface that is down. */
static bool find_router(struct peering *peering, const struct peering_peer *p,
                        struct return_route *ret)
{
    const struct route_question q = {.to = p->address, .from = p->cfg->source_address};
    struct route_reply a;

    if (!p->cfg->returns_same_way || p->blocked != NULL)
        return false;
    if (p->ifindex != 0)
        *ret = (struct return_route){
            .ifindex = p->ifindex,
            .router = p->address.family != IP_NONE ? p->address : p->found,
        };
    else if (p->address.family != IP_NONE && routes_ask(peering->routes, &q, &a))
        *ret = (struct return_route){.ifindex = a.ifindex, .router = a.gateway};
    else
        return false;
    return ret->router.family != IP_NONE && ret->ifindex != peering->host.loopback;
}

/* Whether one of the first `count` routes has that interface, family and (unless NULL) router. */
static bool has_route(const struct route_list *l, size_t count, const struct return_route *route,
                      const struct ip *router)
{
    for (size_t i = 0; i < count; i++) {
        if (l->items[i].ifindex == route->ifindex && l->items[i].family == route->family &&
            (router == NULL || ip_eq(l->items[i].router, *router)))
            return true;
    }
    return false;
}

static bool has_session(const struct peering *peering, const struct peering_peer *p)
{
    struct bgp_peer_view v;

    return p->id >= 0 && bgp_peer_view(peering->bgp, p->cfg->name, &v) &&
           v.state == BGP_STATE_ESTABLISHED;
}

static bool carries(const struct peering_peer *p, const struct return_route *route)
{
    return peer_carries(p->cfg, route->family) &&
           (route->family == IP_V4 || route->router.family == IP_V6);
}

static void add_routes(struct peering *peering, struct route_list *l, enum return_use use)
{
    const size_t before = use == RETURN_DOUBTFUL ? l->count : 0;

    for (size_t i = 0; i < peering->peer_count; i++) {
        const struct peering_peer *p = peering->peers[i];
        struct return_route route;

        if (!p->cfg->returns_same_way || has_session(peering, p) != (use == RETURN_CERTAIN))
            continue;
        l->lacks_session |= use != RETURN_CERTAIN;
        if (!find_router(peering, p, &route))
            continue;
        route.use = use;
        for (size_t f = 0; f < RETURN_FAMILIES; f++) {
            route.family = return_family(f);
            if (carries(p, &route) && !has_route(l, before, &route, NULL) &&
                !has_route(l, l->count, &route, &route.router))
                l->items[l->count++] = route;
        }
    }
}

/* --- the addresses --- */

/* The prefixes of pools that are announced by BGP. */
static struct prefix *collect_addresses(const struct snapshot *cfg, size_t *ret_count)
{
    struct prefix *list = NULL;
    size_t count = 0, cap = 0;

    for (size_t i = 0; i < cfg->pool_count; i++) {
        const struct pool *p = &cfg->pools[i];

        for (size_t k = 0; p->bgp_count > 0 && k < p->prefix_count; k++) {
            list = array_grow(list, &cap, count + 1, sizeof(*list));
            list[count++] = p->prefixes[k];
        }
    }
    *ret_count = count;
    return list;
}

/* --- updates --- */

static const char *find_obstacle(struct peering *peering, const struct peering_peer *p)
{
    enum return_obstacle o = RETURN_WORKS;
    struct return_route route;

    if (!p->cfg->returns_same_way)
        return NULL;
    if (!peering->options.return_path || peering->options.returns == NULL)
        return peering->options.return_path ? no_capability : no_flag;
    if (!find_router(peering, p, &route))
        return NULL;
    for (size_t f = 0; f < RETURN_FAMILIES && o == RETURN_WORKS; f++) {
        route.family = return_family(f);
        if (carries(p, &route))
            o = return_path_obstacle(peering->options.returns, RETURN_ROUTERS, &route);
    }
    return return_obstacle_text(o);
}

void peering_on_returns(struct peering *peering)
{
    for (size_t i = 0; i < peering->peer_count; i++) {
        struct peering_peer *p = peering->peers[i];
        const char *obstacle = find_obstacle(peering, p);

        if (obstacle != NULL && obstacle != p->return_obstacle)
            log_warn("replies may not leave the way their requests came", F_S("name", p->cfg->name),
                     F_S("reason", obstacle));
        p->return_obstacle = obstacle;
    }
}

void returns_renew(struct peering *peering)
{
    CLEANUP(xfreep) struct return_route *routes = NULL;
    CLEANUP(xfreep) struct prefix *addresses = NULL;
    struct route_list l = {0};
    size_t address_count = 0;

    if (peering->cfg == NULL)
        return;
    if (peering->options.return_path && peering->options.returns != NULL) {
        routes = xcalloc(2 * peering->peer_count + 1, sizeof(*routes));
        l.items = routes;
        add_routes(peering, &l, RETURN_CERTAIN);
        add_routes(peering, &l, RETURN_DOUBTFUL);
        add_routes(peering, &l, RETURN_SPARE);
    }
    if (l.count > 0)
        addresses = collect_addresses(peering->cfg, &address_count);
    for (size_t i = 0; i < l.count; i++) {
        l.items[i].addresses = addresses;
        l.items[i].address_count = address_count;
    }
    if (peering->options.returns != NULL)
        return_path_set(peering->options.returns, RETURN_ROUTERS, l.items, l.count,
                        l.lacks_session);
    peering_on_returns(peering);
}

static void on_due(void *arg)
{
    returns_renew(arg);
}

void returns_on_event(struct peering *peering, enum bgp_event event)
{
    if (peering->options.return_path && (event == BGP_PEER_UP || event == BGP_PEER_DOWN))
        timer_in(&peering->returns_due, 0);
}

void returns_init(struct peering *peering)
{
    timer_init(&peering->returns_due, peering->options.base, LOOP_PRIORITY_USUAL, on_due, peering);
}

void returns_done(struct peering *peering)
{
    timer_stop(&peering->returns_due);
}
