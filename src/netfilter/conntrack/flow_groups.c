/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/flow_groups.h"

#include "base/map.h"
#include "base/mem.h"
#include "conntrack/conntrack.h"
#include "net/routes.h"
#include "net/sysctl.h"

#include <netinet/in.h>

struct group_key {
    struct flow_key path;
    uint32_t client_link;
};

struct grouping {
    const struct ip_list *ips;
    struct routes *routes;
    uint32_t time_wait_s, udp_s, udp_stream_s; /* each packet sets an entry's timeout to these */
    struct arena *arena;
    struct map groups; /* struct group_key -> struct flow_group, in the arena */
};

static bool was_renewed(const struct flow *f, uint32_t timeout_s)
{
    return f->expires_s <= timeout_s && timeout_s - f->expires_s <= CONNTRACK_SILENT_S;
}

/* The probes of other speakers end with a reset, so they do not count. */
static bool is_recent(const struct grouping *g, const struct flow *f)
{
    if (f->path.protocol == IPPROTO_UDP)
        return f->is_offloaded || was_renewed(f, g->udp_s) || was_renewed(f, g->udp_stream_s);
    return f->is_time_wait && was_renewed(f, g->time_wait_s);
}

static struct flow_group *group_get(struct grouping *g, const struct flow_group *empty)
{
    const struct group_key key = {flow_key_of(&empty->path), empty->client_link};
    struct flow_group *group = map_find(&g->groups, &key, sizeof(key));

    if (group == NULL) {
        group = arena_memdup(g->arena, empty, sizeof(*empty));
        (void)map_put(&g->groups, arena_memdup(g->arena, &key, sizeof(key)), sizeof(key), group);
    }
    return group;
}

static void add_entry(void *arg, const struct nlmsghdr *entry)
{
    struct grouping *g = arg;
    struct route_reply route = {0};
    struct flow_group *group;
    struct flow f;

    if (!flow_decode(&f, netlink_payload(entry, 0)) || !(f.is_open || is_recent(g, &f)) ||
        !(ip_list_has(g->ips, f.path.ip) || ip_list_has(g->ips, f.path.endpoint)))
        return;
    if (routes_ask(g->routes, &(struct route_question){.to = f.client}, &route) && route.local)
        return;
    f.path.port = f.endpoint_port;
    group = group_get(
        g, &(struct flow_group){.path = f.path, .client_link = route.on_link ? route.ifindex : 0});
    group->open += f.is_open;
    group->masqueraded += f.is_open && f.is_masqueraded;
}

int flow_groups_list(const struct ip_list *ips, struct wr *reply)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct grouping g = {
        .ips = ips,
        .time_wait_s = sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_time_wait", 120),
        .udp_s = sysctl_number(CONNTRACK_SYSCTL "udp_timeout", 30),
        .udp_stream_s = sysctl_number(CONNTRACK_SYSCTL "udp_timeout_stream", 120),
        .arena = a,
    };
    int r = routes_new(&g.routes, NULL, NULL, NULL, &err);

    if (r < 0)
        return r;
    r = conntrack_each(add_entry, &g);
    MAP_EACH (&g.groups, e)
        flow_group_write(reply, e->value);
    map_done(&g.groups);
    routes_free(g.routes);
    return r;
}
