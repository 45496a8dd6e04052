/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_copies.h"

#include "base/mem.h"
#include "net/netlink_socket.h"
#include "returns/return_policy.h"

#include <errno.h>
#include <linux/rtnetlink.h>

enum { COPIES_MAX = 1000 };

/* The routes of one interface or of one table, with one for each destination. */
struct route_list {
    uint32_t ifindex, table;
    struct route_entry *items;
    size_t count;
};

static struct route_entry *find(const struct route_list *l, struct prefix to)
{
    for (size_t i = 0; i < l->count; i++) {
        if (prefix_eq(l->items[i].to, to))
            return &l->items[i];
    }
    return NULL;
}

/* With `checks_marks`, some replies lack the mark of the rules for link->direct. */
static bool is_direct(const struct route_entry *e, const struct return_link *link)
{
    return e->table == RT_TABLE_MAIN && e->router.family == IP_NONE && !link->checks_marks;
}

/* Within a table, the kernel lists the route with the lowest metric first. */
static void add_route(void *arg, const struct route_entry *e)
{
    const bool is_ours = e->table >= RETURN_TABLE && e->table < RETURN_TABLE + RETURN_WAYS_MAX;
    struct route_list *l = arg;
    struct route_entry *known;

    if (e->to.len == 0 || e->table == RT_TABLE_LOCAL ||
        (l->table != 0 ? e->table != l->table : is_ours || e->ifindex != l->ifindex) ||
        l->count >= (e->router.family == IP_NONE || is_ours ? 2 * COPIES_MAX : COPIES_MAX))
        return;
    known = find(l, e->to);
    if (known == NULL)
        l->items[l->count++] = *e;
    else if (e->table == RT_TABLE_MAIN && known->table != RT_TABLE_MAIN)
        *known = *e;
}

static void read_route(void *arg, const struct nlmsghdr *nlh)
{
    route_entries_read(netlink_payload(nlh, 0), add_route, arg);
}

/* Routes without a router have room of their own, so that the link's subnets always fit. */
static int list_routes(struct mnl_socket *nl, struct route_list *l, enum ip_family family,
                       struct arena *a)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct rtmsg head = {.rtm_family = netlink_family(family)};
    int r;

    l->items = arena_calloc(a, (size_t)2 * COPIES_MAX, sizeof(*l->items));
    netlink_begin(&w, RTM_GETROUTE, NLM_F_DUMP, &head, sizeof(head));
    netlink_put_u32(&w, l->table != 0 ? RTA_TABLE : RTA_OIF, l->table != 0 ? l->table : l->ifindex);
    r = netlink_exchange(nl, &w, read_route, l);
    return r == -ENOENT ? 0 : r; /* the table has never had a route */
}

/* In IPv4, a route via the node's own IP leads to the link itself. The kernel refuses that IP as
 * the router of a copy, which has RTNH_F_ONLINK. */
static int copy_route(struct mnl_socket *nl, struct route_entry e, size_t place)
{
    const int r = return_route_copy(nl, &e, place);

    if (r != -EINVAL || e.router.family != IP_V4)
        return r;
    e.router = (struct ip){0};
    return return_route_copy(nl, &e, place);
}

int return_copies_put(struct mnl_socket *nl, struct return_link *link, size_t place,
                      enum ip_family family)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct route_list wanted = {.ifindex = link->ifindex};
    struct route_list stale = {.table = RETURN_TABLE + (uint32_t)place};
    int result = list_routes(nl, &stale, family, a), r;

    if (result == 0 && link->ifindex != 0)
        result = list_routes(nl, &wanted, family, a);
    if (result < 0)
        return result;
    for (size_t i = 0; i < wanted.count; i++) {
        const struct route_entry *e = &wanted.items[i];
        struct route_entry *old = find(&stale, e->to);

        if (is_direct(e, link) && link->direct_count < RETURN_SUBNETS_MAX) {
            link->direct[link->direct_count++] = e->to;
            continue;
        }
        if (old == NULL || old->ifindex != e->ifindex || !ip_eq(old->router, e->router) ||
            old->mtu != e->mtu) {
            r = copy_route(nl, *e, place);
            result = r < 0 ? r : result;
        }
        if (old != NULL)
            *old = stale.items[--stale.count];
    }
    for (size_t i = 0; i < stale.count; i++) {
        r = return_route_remove(nl, place, stale.items[i].to);
        result = r < 0 ? r : result;
    }
    return result;
}
