/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe_path.h"

#include <string.h>

struct search {
    struct ip to;
    uint32_t ifindex;         /* 0: any interface in the network of `to` */
    struct host_address best; /* family IP_NONE: none yet */
};

static bool is_source(const struct search *s, const struct host_address *a)
{
    if (!a->usable || a->ip.family != s->to.family || ip_eq(a->ip, s->to) ||
        a->prefix_len == ip_bits(a->ip.family))
        return false;
    if (s->ifindex != 0)
        return a->ifindex == s->ifindex && !ip_is_link_local(a->ip);
    return prefix_contains(prefix_of(a->ip, a->prefix_len), s->to);
}

/* The most specific network wins, as in a routing table. */
static void on_address(const struct host_address *a, void *arg)
{
    struct search *s = arg;

    if (is_source(s, a) && (s->best.ip.family == IP_NONE || a->prefix_len > s->best.prefix_len))
        s->best = *a;
}

static void on_interface(const struct interface *i, void *arg)
{
    struct probe_path *path = arg;

    if (i->ifindex != path->ifindex || !i->ethernet || !i->up || !i->carrier)
        return;
    memcpy(path->interface, i->name, sizeof(path->interface));
    memcpy(path->source.mac, i->mac, ETH_ALEN);
    if (path->source.ip.family == IP_NONE)
        path->source.ip = path->via.family == IP_V4 ? ip_v4(0) : i->link_local;
}

static bool complete(struct probe_path *ret, const struct interfaces *interfaces,
                     const struct host_address *source, struct ip via)
{
    struct probe_path path = {.ifindex = source->ifindex, .source.ip = source->ip, .via = via};

    interfaces_each(interfaces, on_interface, &path);
    if (path.interface[0] == '\0')
        return false;
    *ret = path;
    return true;
}

bool probe_path_find(struct probe_path *ret, const struct interfaces *interfaces,
                     struct routes *routes, struct ip to)
{
    struct search near = {.to = to}, far = {.to = to};
    struct route_reply route;

    interfaces_each_host_address(interfaces, on_address, &near);
    if (near.best.ip.family != IP_NONE)
        return complete(ret, interfaces, &near.best, to);
    if (!routes_ask(routes, &(struct route_question){.to = to}, &route) || route.local)
        return false;
    far.ifindex = route.ifindex;
    interfaces_each_host_address(interfaces, on_address, &far);
    if (far.best.ip.family == IP_NONE || (!route.on_link && route.gateway.family == IP_NONE))
        return false;
    return complete(ret, interfaces, &far.best, route.on_link ? to : route.gateway);
}

bool probe_path_on_link(struct probe_path *ret, const struct interfaces *interfaces,
                        uint32_t ifindex, struct ip to)
{
    return complete(ret, interfaces, &(struct host_address){.ifindex = ifindex}, to) &&
           ret->source.ip.family == to.family;
}
