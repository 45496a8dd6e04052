/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/return_path.h"

#include "base/log.h"
#include "net/reverse_path.h"
#include "net/routes.h"
#include "rules/return_places.h"
#include "rules/rules_process.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define CHECK_NS (2 * NS_PER_SEC)  /* there is no event for a change of nftables */
#define EARLY_NS (15 * NS_PER_SEC) /* for the first sessions, and for unnumbered peers */

struct return_path {
    struct rules_channel *channel;
    struct return_routes_of sources[RETURN_SOURCES];
    struct arena *arenas[RETURN_SOURCES]; /* of those; NULL: not set yet */
    bool awaits_more[RETURN_SOURCES];
    struct return_wish inherited; /* from the previous process, until the kernel is changed */
    struct ip inherited_routers[RETURN_FAMILIES][RETURN_WAYS_MAX];
    struct mono early_until;
    struct return_wish wish;
    struct arena *arena; /* of that */
    bool is_due;         /* a request must follow the one that is under way */
    bool is_clean;       /* the last request had no ways */
    struct timer check;
    struct return_state state;
    void (*changed)(void *arg);
    void *arg;
};

/* --- the rules of the previous process --- */

/* The packet mark of a gateway also matches the rules of routers. */
static bool return_route_find(struct routes *routes, size_t place, enum ip_family family,
                              struct route_reply *ret)
{
    const struct route_question q = {.to = routes_far_address(family),
                                     .mark = return_packet_mark(place, true)};

    return routes_ask(routes, &q, ret) && ret->table == RETURN_TABLE + place;
}

static void inherit(struct return_path *p, struct routes *routes)
{
    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
            struct route_reply route;

            if (!return_route_find(routes, i, return_family(f), &route))
                continue;
            p->inherited_routers[f][i] = route.gateway;
            p->inherited.ways[f][i] = (struct return_way){.ifindex = route.ifindex,
                                                          .routers = &p->inherited_routers[f][i],
                                                          .router_count = 1};
        }
    }
}

static bool is_certain(const struct return_path *p, uint32_t ifindex, enum ip_family family)
{
    for (const struct return_routes_of *s = p->sources; s < p->sources + RETURN_SOURCES; s++) {
        for (size_t i = 0; i < s->count; i++) {
            if (s->items[i].ifindex == ifindex && s->items[i].family == family &&
                s->items[i].use == RETURN_CERTAIN)
                return true;
        }
    }
    return false;
}

/* The previous process knew which routers work, and this one may not even have found them yet. */
static bool is_early(const struct return_path *p)
{
    if (!(p->awaits_more[RETURN_ROUTERS] || p->awaits_more[RETURN_GATEWAYS]) ||
        !mono_before(mono_now(), p->early_until))
        return false;
    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
            const uint32_t ifindex = p->inherited.ways[f][i].ifindex;

            if (ifindex != 0 && !is_certain(p, ifindex, return_family(f)))
                return true;
        }
    }
    return false;
}

/* --- requests --- */

static void on_reply(void *arg, int result, struct rd rest);

static void send_wish(struct return_path *p)
{
    CLEANUP(wr_done) struct wr w = wr_growing();
    const bool is_empty = return_wish_is_empty(&p->wish) && !p->wish.is_early;

    p->is_due = rules_channel_is_busy(p->channel);
    if (p->is_due || (is_empty && p->is_clean))
        return;
    p->is_clean = is_empty;
    return_request_write(&w, &p->wish);
    rules_channel_ask(p->channel, &w, on_reply, p);
}

static int first_error(const struct return_state *s)
{
    int error = s->error;

    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        for (size_t i = 0; i < RETURN_WAYS_MAX && error == 0; i++)
            error = s->ways[f][i].error;
    }
    return error;
}

static void on_reply(void *arg, int result, struct rd rest)
{
    struct return_path *p = arg;
    const int before = first_error(&p->state);

    p->state = result < 0 ? (struct return_state){.error = result} : return_reply_read(rest);
    if (p->is_due)
        send_wish(p);
    if (!p->is_clean)
        timer_in(&p->check, CHECK_NS);
    if (first_error(&p->state) < 0 && first_error(&p->state) != before)
        log_warn("replies may not leave the way their requests came",
                 F_S("error", strerror(-first_error(&p->state))));
    p->changed(p->arg);
}

static void update(void *arg)
{
    struct return_path *p = arg;
    CLEANUP(arena_freep) struct arena *old = p->arena;
    const bool follows_inherited = old == NULL || p->wish.is_early;

    if (old == NULL)
        p->early_until = mono_add(mono_now(), EARLY_NS);
    p->arena = arena_new();
    p->wish =
        return_places_assign(follows_inherited ? &p->inherited : &p->wish, p->sources, p->arena);
    p->wish.is_early = follows_inherited && is_early(p);
    send_wish(p);
}

void return_path_set(struct return_path *p, enum return_source source,
                     const struct return_route *routes, size_t count, bool awaits_more)
{
    struct arena *a = arena_new();
    struct return_route *copy = arena_memdup(a, routes, count * sizeof(*routes));

    for (size_t i = 0; i < count; i++)
        copy[i].addresses = i > 0 && routes[i].addresses == routes[i - 1].addresses
                                ? copy[i - 1].addresses
                                : arena_memdup(a, routes[i].addresses,
                                               routes[i].address_count * sizeof(struct prefix));
    arena_free(p->arenas[source]);
    p->arenas[source] = a;
    p->sources[source] = (struct return_routes_of){copy, count};
    p->awaits_more[source] = awaits_more;
    if (p->arenas[RETURN_ROUTERS] != NULL && p->arenas[RETURN_GATEWAYS] != NULL)
        update(p);
}

const struct return_wish *return_path_wish(const struct return_path *p)
{
    return p != NULL ? &p->wish : NULL;
}

/* --- diagnostics --- */

/* Until the next reply, the state may be that of the gateway that had the place before. */
static struct return_way_state state_of(const struct return_path *p, enum return_source source,
                                        const struct return_route *route)
{
    const size_t f = return_family_index(route->family),
                 place = return_places_find(&p->wish, source, route);

    return place < RETURN_WAYS_MAX &&
                   p->state.ways[f][place].hash == return_way_hash(&p->wish.ways[f][place])
               ? p->state.ways[f][place]
               : (struct return_way_state){0};
}

int return_path_error(const struct return_path *p, enum return_source source,
                      const struct return_route *route)
{
    return p->state.error < 0 ? p->state.error : state_of(p, source, route).error;
}

const struct return_way *return_path_to_probe(const struct return_path *p, size_t place)
{
    const size_t f = return_family_index(IP_V4);
    const struct return_way *way = &p->wish.ways[f][place];

    return way->is_gateway && p->state.ways[f][place].needs_probe ? way : NULL;
}

enum return_obstacle return_path_obstacle(const struct return_path *p, enum return_source source,
                                          const struct return_route *route)
{
    const enum reverse_path filter =
        route->family == IP_V4 ? reverse_path_of(route->ifindex) : REVERSE_PATH_OFF;

    if (p->arena != NULL && !return_places_have(&p->wish, source, route))
        return RETURN_TOO_MANY;
    if (return_path_error(p, source, route) < 0)
        return p->state.error == -EBUSY ? RETURN_BUSY : RETURN_REFUSED;
    if (state_of(p, source, route).is_silent)
        return RETURN_SILENT;
    if (filter >= REVERSE_PATH_STRICT)
        return filter == REVERSE_PATH_STRICT ? RETURN_STRICT : RETURN_NO_ADDRESS;
    return p->state.is_mark_used ? RETURN_MARK_USED : RETURN_WORKS;
}

const char *return_obstacle_text(enum return_obstacle o)
{
    switch (o) {
    case RETURN_WORKS:
        break;
    case RETURN_TOO_MANY:
        return "there are return paths on 3 other interfaces, which is the limit";
    case RETURN_BUSY:
        return "another SteelLB process on this node has return paths, and only one can";
    case RETURN_REFUSED:
        return "the kernel refuses a route, a rule or a mark, see the log";
    case RETURN_SILENT:
        return "the router does not answer";
    case RETURN_NO_ADDRESS:
        return "rp_filter is on and the interface has no IPv4 address, so the kernel drops requests "
               "from networks to which the main table has another way: turn it off";
    case RETURN_MARK_USED:
        return "an ip rule of another program selects packets by the marks 0x1000 or 0x2000";
    case RETURN_STRICT:
        return "rp_filter of the interface is 1, so the kernel drops requests from networks to "
               "which the main table has another way: set it to 2";
    }
    return NULL;
}

/* --- start and end --- */

int return_path_new(struct return_path **ret, struct event_base *base, void (*changed)(void *arg),
                    void *arg, struct err *err)
{
    struct return_path *p;
    CLEANUP(routes_freep) struct routes *routes = NULL;
    const int r = rules_process_has_net_admin()
                      ? routes_new(&routes, base, NULL, NULL, err)
                      : err_set(err, -EPERM, "the capability NET_ADMIN is missing");

    if (r < 0)
        return r;
    *ret = p = xcalloc(1, sizeof(*p));
    p->channel = rules_process_channel(RULES_RETURN);
    p->changed = changed;
    p->arg = arg;
    timer_init(&p->check, base, LOOP_PRIORITY_WORK, update, p);
    inherit(p, routes);
    return 0;
}

struct return_path *return_path_free(struct return_path *p)
{
    if (p == NULL)
        return NULL;
    rules_channel_end(p->channel);
    timer_stop(&p->check);
    for (size_t i = 0; i < RETURN_SOURCES; i++)
        arena_free(p->arenas[i]);
    arena_free(p->arena);
    free(p);
    return NULL;
}
