/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Peers with the annotation steellb.io/return get the replies to requests that come by their
 * interface (netfilter/return_path.h).
 *
 * A peer without a session is used only if no other peer on its interface has one. So replies keep
 * that path while a router keeps the routes of a session that has ended (graceful restart); and if
 * it does not, no requests come from there.
 */
#include "peering/peering_int.h"

#include "base/log.h"
#include "base/mem.h"

#include <errno.h>

static const char no_flag[] = "this process runs without --return-path; set speaker.returnPath in "
                              "the values of the Helm chart";
static const char no_capability[] = "the capability NET_ADMIN is missing";
static const char no_netlink[] = "netlink is not available";

/* --- the routers --- */

struct route_list {
    struct return_route *items;
    size_t count;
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

static void add_routes(struct peering *peering, struct route_list *l, bool with_session)
{
    static const enum ip_family families[] = {IP_V4, IP_V6};
    size_t before = l->count;

    for (size_t i = 0; i < peering->peer_count; i++) {
        const struct peering_peer *p = peering->peers[i];
        struct return_route route;

        if (!find_router(peering, p, &route) || has_session(peering, p) != with_session)
            continue;
        for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
            route.family = families[f];
            if (peer_carries(p->cfg, route.family) &&
                (route.family == IP_V4 || route.router.family == IP_V6) &&
                !has_route(l, before, &route, NULL) &&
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
    struct return_route route;

    if (!p->cfg->returns_same_way)
        return NULL;
    if (peering->returns.path == NULL)
        return peering->returns.missing;
    return find_router(peering, p, &route)
               ? return_path_obstacle(peering->returns.path, route.ifindex)
               : NULL;
}

static void tell_obstacles(struct peering *peering)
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
    if (peering->returns.path != NULL) {
        routes = xcalloc(2 * peering->peer_count + 1, sizeof(*routes));
        l.items = routes;
        add_routes(peering, &l, true);
        add_routes(peering, &l, false);
        if (l.count > 0)
            addresses = collect_addresses(peering->cfg, &address_count);
        return_path_set(peering->returns.path, l.items, l.count, addresses, address_count);
    }
    tell_obstacles(peering);
}

static void on_applied(void *arg)
{
    tell_obstacles(arg);
}

static void on_due(void *arg)
{
    returns_renew(arg);
}

void returns_on_event(struct peering *peering, enum bgp_event event)
{
    if (peering->returns.path != NULL && (event == BGP_PEER_UP || event == BGP_PEER_DOWN))
        timer_in(&peering->returns.due, 0);
}

void returns_init(struct peering *peering)
{
    CLEANUP(err_done) struct err err = {0};

    timer_init(&peering->returns.due, peering->options.base, LOOP_PRIORITY_USUAL, on_due, peering);
    peering->returns.missing = no_flag;
    if (!peering->options.return_path ||
        return_path_new(&peering->returns.path, on_applied, peering, &err) == 0)
        return;
    peering->returns.missing = err.code == -EPERM ? no_capability : no_netlink;
    log_warn("--return-path has no effect", F_S("reason", peering->returns.missing),
             F_S("error", err_text(&err)));
}

void returns_done(struct peering *peering)
{
    timer_stop(&peering->returns.due);
    peering->returns.path = return_path_free(peering->returns.path);
}
