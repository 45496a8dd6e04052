/* SPDX-License-Identifier: Apache-2.0 */
/* Policy routing rules and tables; return_table.c sets the marks that select them. */
#include "netfilter/return_routes.h"

#include "base/mem.h"
#include "net/netlink_socket.h"
#include "netfilter/return_table.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum {
    /* After the VRF rule (1000), and before the priorities that `ip rule` assigns. */
    SUBNET_PRIORITY = 1789,
    MAIN_PRIORITY,
    WAY_PRIORITY,
    TABLE = 17900, /* of the first interface */
    FAMILIES = 2,
};

static const enum ip_family families[FAMILIES] = {IP_V4, IP_V6};

struct return_routes {
    struct mnl_socket *routing, *filter;
    uint32_t ifindexes[RETURN_INTERFACES_MAX];                 /* of the marks; 0: free */
    struct return_link links[FAMILIES][RETURN_INTERFACES_MAX]; /* those in nftables */
    struct return_route *routes;                               /* in force */
    size_t route_count;
    struct prefix *addresses;
    size_t address_count;
    int error; /* of the last return_routes_set */
    bool is_mark_used;
};

/* --- messages --- */

static uint8_t protocol_family(enum ip_family family)
{
    return family == IP_V4 ? AF_INET : AF_INET6;
}

/* `priority` says which of the rules for a mark. `to` has the length 0 for any destination. */
static int change_rule_to(const struct return_routes *p, uint16_t type, size_t i, struct prefix to,
                          uint32_t priority)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct fib_rule_hdr rule = {
        .family = protocol_family(to.addr.family), .dst_len = to.len, .action = FR_ACT_TO_TBL};
    bool is_main = priority == MAIN_PRIORITY;

    netlink_begin(&w, type, type == RTM_NEWRULE ? NLM_F_CREATE | NLM_F_EXCL : 0, &rule,
                  sizeof(rule));
    netlink_put_u32(&w, FRA_PRIORITY, priority);
    netlink_put_u32(&w, FRA_FWMARK, return_mark(i));
    netlink_put_u32(&w, FRA_FWMASK, RETURN_MARKS);
    netlink_put_u32(&w, FRA_TABLE, is_main ? RT_TABLE_MAIN : TABLE + (uint32_t)i);
    if (is_main)
        netlink_put_u32(&w, FRA_SUPPRESS_PREFIXLEN, 0);
    if (to.len > 0)
        netlink_put_ip(&w, FRA_DST, to.addr);
    return netlink_exchange(p->routing, &w, NULL, NULL);
}

static int change_rule(const struct return_routes *p, uint16_t type, size_t i,
                       enum ip_family family, uint32_t priority)
{
    return change_rule_to(p, type, i, (struct prefix){.addr.family = family}, priority);
}

static void remove_subnet_rules(const struct return_routes *p, size_t i, enum ip_family family)
{
    for (size_t k = 0; k < RETURN_SUBNETS_MAX; k++) {
        if (change_rule(p, RTM_DELRULE, i, family, SUBNET_PRIORITY) < 0)
            break;
    }
}

static void begin_route(struct netlink_writer *w, uint16_t type, uint16_t flags, size_t i,
                        enum ip_family family)
{
    struct rtmsg route = {.rtm_family = protocol_family(family)};

    if (type == RTM_NEWROUTE) {
        route.rtm_protocol = RTPROT_STATIC;
        route.rtm_type = RTN_UNICAST;
    } else {
        route.rtm_scope = RT_SCOPE_NOWHERE; /* any */
    }
    netlink_begin(w, type, flags, &route, sizeof(route));
    netlink_put_u32(w, RTA_TABLE, TABLE + (uint32_t)i);
}

/* An IPv4 route can have an IPv6 router, in RTA_VIA: struct rtvia, with the family in front. */
static void put_router(struct netlink_writer *w, const struct return_route *r)
{
    const struct rtnexthop head = {.rtnh_ifindex = (int)r->ifindex};
    const size_t hop = netlink_open_head(w, &head, sizeof(head));
    struct {
        uint16_t family;
        uint8_t bytes[16];
    } via = {.family = protocol_family(r->router.family)};
    size_t len = netlink_write_ip(via.bytes, r->router);

    if (r->router.family == r->family)
        netlink_put(w, RTA_GATEWAY, via.bytes, len);
    else
        netlink_put(w, RTA_VIA, &via, sizeof(via.family) + len);
    netlink_close(w, hop);
}

/* --- the route and rules of one interface and family --- */

static bool is_of(const struct return_route *r, uint32_t ifindex, enum ip_family family)
{
    return r->ifindex == ifindex && r->family == family;
}

static bool has_way(const struct return_routes *p, size_t i, enum ip_family family)
{
    for (size_t k = 0; k < p->route_count; k++) {
        if (is_of(&p->routes[k], p->ifindexes[i], family))
            return true;
    }
    return false;
}

/* `flags`: NLM_F_REPLACE, or NLM_F_EXCL, which keeps an existing route and causes no event. */
static int put_route(const struct return_routes *p, size_t i, enum ip_family family, uint16_t flags)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    size_t routers;

    begin_route(&w, RTM_NEWROUTE, NLM_F_CREATE | flags, i, family);
    routers = netlink_open(&w, RTA_MULTIPATH);
    for (size_t k = 0; k < p->route_count; k++) {
        if (is_of(&p->routes[k], p->ifindexes[i], family))
            put_router(&w, &p->routes[k]);
    }
    netlink_close(&w, routers);
    return netlink_exchange(p->routing, &w, NULL, NULL);
}

static int put_way(const struct return_routes *p, size_t i, enum ip_family family,
                   const struct return_link *link, uint16_t flags)
{
    int r = put_route(p, i, family, flags);

    if (r == 0 || r == -EEXIST)
        r = change_rule(p, RTM_NEWRULE, i, family, MAIN_PRIORITY);
    if (r == 0 || r == -EEXIST)
        r = change_rule(p, RTM_NEWRULE, i, family, WAY_PRIORITY);
    for (size_t k = 0; k < link->subnet_count && (r == 0 || r == -EEXIST); k++)
        r = change_rule_to(p, RTM_NEWRULE, i, link->subnets[k], SUBNET_PRIORITY);
    return r == -EEXIST ? 0 : r;
}

/* Returns -EPERM without permission; a missing rule or route is not an error. */
static int remove_way(const struct return_routes *p, size_t i, enum ip_family family)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    if (change_rule(p, RTM_DELRULE, i, family, WAY_PRIORITY) == -EPERM)
        return -EPERM;
    (void)change_rule(p, RTM_DELRULE, i, family, MAIN_PRIORITY);
    remove_subnet_rules(p, i, family);
    begin_route(&w, RTM_DELROUTE, 0, i, family);
    (void)netlink_exchange(p->routing, &w, NULL, NULL);
    return 0;
}

/* --- all interfaces --- */

static int remove_all(const struct return_routes *p)
{
    static const struct return_link none[RETURN_INTERFACES_MAX];

    for (size_t f = 0; f < FAMILIES; f++) {
        for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
            int r = remove_way(p, i, families[f]);

            if (r < 0)
                return r;
        }
    }
    /* This comes last, because it can wait for other programs. It fails on a kernel without
     * nftables or IPv6, which has no such table. */
    for (size_t f = 0; f < FAMILIES; f++)
        (void)return_table_write(p->filter, families[f], none, NULL, 0);
    return 0;
}

static bool is_routed(const struct return_routes *p, uint32_t ifindex)
{
    for (size_t k = 0; k < p->route_count; k++) {
        if (p->routes[k].ifindex == ifindex)
            return true;
    }
    return false;
}

static size_t place_of(const struct return_routes *p, uint32_t ifindex)
{
    size_t i = 0;

    while (i < RETURN_INTERFACES_MAX && p->ifindexes[i] != ifindex)
        i++;
    return i;
}

/* An interface keeps its mark, because established connections carry it. */
static void give_marks(struct return_routes *p)
{
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (!is_routed(p, p->ifindexes[i]))
            p->ifindexes[i] = 0;
    }
    for (size_t k = 0; k < p->route_count; k++) {
        size_t free_place = place_of(p, 0);

        if (place_of(p, p->routes[k].ifindex) == RETURN_INTERFACES_MAX &&
            free_place < RETURN_INTERFACES_MAX)
            p->ifindexes[free_place] = p->routes[k].ifindex;
    }
}

/* The parts to rewrite, because they changed or the last attempt failed. */
struct news {
    bool routes, addresses;
};

/* A router that is not reachable yet, as when an interface has just come up, has no session either.
 * The route is added after the next change of the interface. */
static bool is_passing(int error)
{
    return error == -EHOSTUNREACH || error == -ENETUNREACH || error == -ENETDOWN;
}

/* Selects the error to keep: a permanent one takes precedence over a transient one. */
static int worse(int a, int b)
{
    return a == 0 || (b < 0 && is_passing(a)) ? b : a;
}

/* Writes to nftables only if necessary: a change there waits for those of kube-proxy. */
static int put_family(struct return_routes *p, size_t f, struct news news)
{
    bool any = false, is_changed = news.addresses;
    int result = 0, r;

    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        struct return_link link = {0};

        if (p->ifindexes[i] != 0 && has_way(p, i, families[f]))
            link = return_link_read(p->routing, p->ifindexes[i], families[f], p->routes,
                                    p->route_count);
        if (!return_link_eq(&link, &p->links[f][i])) {
            remove_subnet_rules(p, i, families[f]);
            p->links[f][i] = link;
            is_changed = true;
        }
        if (link.ifindex == 0) {
            if (news.routes)
                (void)remove_way(p, i, families[f]);
            continue;
        }
        any = true;
        r = put_way(p, i, families[f], &link, news.routes ? NLM_F_REPLACE : NLM_F_EXCL);
        result = worse(result, r);
    }
    if (!is_changed)
        return result;
    r = return_table_write(p->filter, families[f], p->links[f], p->addresses, p->address_count);
    return any ? worse(result, r) : result; /* a kernel without IPv6 has no table to remove */
}

/* --- diagnostics --- */

struct policy_rule {
    uint32_t mark, mask, priority;
};

static int read_rule_attr(const struct nlattr *attr, void *arg)
{
    struct policy_rule *rule = arg;

    if (mnl_attr_validate(attr, MNL_TYPE_U32) < 0)
        return MNL_CB_OK;
    if (mnl_attr_get_type(attr) == FRA_FWMARK)
        rule->mark = mnl_attr_get_u32(attr);
    else if (mnl_attr_get_type(attr) == FRA_FWMASK)
        rule->mask = mnl_attr_get_u32(attr);
    else if (mnl_attr_get_type(attr) == FRA_PRIORITY)
        rule->priority = mnl_attr_get_u32(attr);
    return MNL_CB_OK;
}

/* Notes whether a rule of another program selects packets by one of our marks. */
static void read_rule(void *arg, const struct nlmsghdr *nlh)
{
    struct policy_rule rule = {.mask = UINT32_MAX};
    bool *ret_used = arg;

    if (mnl_nlmsg_get_payload_len(nlh) < sizeof(struct fib_rule_hdr))
        return;
    (void)mnl_attr_parse(nlh, sizeof(struct fib_rule_hdr), read_rule_attr, &rule);
    if ((rule.priority < SUBNET_PRIORITY || rule.priority > WAY_PRIORITY) &&
        (rule.mark & rule.mask & RETURN_MARKS) != 0)
        *ret_used = true;
}

static bool is_mark_used(const struct return_routes *p)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct fib_rule_hdr all_families = {0};
    bool is_used = false;

    netlink_begin(&w, RTM_GETRULE, NLM_F_DUMP, &all_families, sizeof(all_families));
    (void)netlink_exchange(p->routing, &w, read_rule, &is_used);
    return is_used;
}

/* --- the object --- */

static bool has_routes(const struct return_routes *p, const struct return_route *routes,
                       size_t count)
{
    if (p->route_count != count)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!is_of(&p->routes[i], routes[i].ifindex, routes[i].family) ||
            !ip_eq(p->routes[i].router, routes[i].router))
            return false;
    }
    return true;
}

static void take_routes(struct return_routes *p, const struct return_route *routes, size_t count)
{
    free(p->routes);
    p->routes = xcalloc(count + 1, sizeof(*routes));
    for (size_t i = 0; i < count; i++)
        p->routes[i] = routes[i];
    p->route_count = count;
    give_marks(p);
    p->is_mark_used = is_mark_used(p);
}

static bool has_addresses(const struct return_routes *p, const struct prefix *addresses,
                          size_t count)
{
    if (p->address_count != count)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!prefix_eq(p->addresses[i], addresses[i]))
            return false;
    }
    return true;
}

static void take_addresses(struct return_routes *p, const struct prefix *addresses, size_t count)
{
    free(p->addresses);
    p->addresses = xcalloc(count + 1, sizeof(*addresses));
    for (size_t i = 0; i < count; i++)
        p->addresses[i] = addresses[i];
    p->address_count = count;
}

struct return_state return_routes_set(struct return_routes *p, const struct return_wish *wish)
{
    const struct news news = {
        .routes = p->error < 0 || !has_routes(p, wish->routes, wish->route_count),
        .addresses = p->error < 0 || !has_addresses(p, wish->addresses, wish->address_count),
    };
    struct return_state state = {0};

    if (news.routes)
        take_routes(p, wish->routes, wish->route_count);
    if (news.addresses)
        take_addresses(p, wish->addresses, wish->address_count);
    p->error = 0;
    for (size_t f = 0; f < FAMILIES; f++)
        p->error = worse(p->error, put_family(p, f, news));
    memcpy(state.ifindexes, p->ifindexes, sizeof(state.ifindexes));
    state.error = is_passing(p->error) ? 0 : p->error;
    state.is_mark_used = p->is_mark_used;
    return state;
}

int return_routes_new(struct return_routes **ret)
{
    CLEANUP(return_routes_freep) struct return_routes *p = xcalloc(1, sizeof(*p));
    int r;

    p->routing = netlink_socket_new(NETLINK_ROUTE);
    p->filter = netlink_socket_new(NETLINK_NETFILTER);
    if (p->routing == NULL || p->filter == NULL)
        return -errno;
    r = remove_all(p);
    if (r < 0)
        return r;
    *ret = TAKE(p);
    return 0;
}

struct return_routes *return_routes_free(struct return_routes *p)
{
    if (p == NULL)
        return NULL;
    if (p->routing != NULL && p->filter != NULL)
        (void)remove_all(p);
    netlink_socket_free(p->routing);
    netlink_socket_free(p->filter);
    free(p->routes);
    free(p->addresses);
    free(p);
    return NULL;
}
