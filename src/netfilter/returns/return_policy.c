/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_policy.h"

#include "net/netlink_socket.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <string.h>

enum {
    /* After the VRF rule (1000), and before the priorities that `ip rule` assigns. */
    SUBNET_PRIORITY = 1789,
    MAIN_PRIORITY,
    WAY_PRIORITY,
    RULES_MAX = RETURN_WAYS_MAX * (RETURN_SUBNETS_MAX + 3),
    /* systemd-networkd deletes the routes and rules of other programs, except those with this. */
    PROTOCOL = RTPROT_KERNEL,
};

/* --- routes --- */

static void begin_route(struct netlink_writer *w, uint16_t type, uint16_t flags, size_t place,
                        struct prefix to)
{
    struct rtmsg route = {.rtm_family = netlink_family(to.addr.family), .rtm_dst_len = to.len};

    if (type == RTM_NEWROUTE) {
        route.rtm_protocol = PROTOCOL;
        route.rtm_type = RTN_UNICAST;
    } else {
        route.rtm_scope = RT_SCOPE_NOWHERE; /* any */
    }
    netlink_begin(w, type, flags, &route, sizeof(route));
    netlink_put_u32(w, RTA_TABLE, RETURN_TABLE + (uint32_t)place);
    if (to.len > 0)
        netlink_put_ip(w, RTA_DST, to.addr);
}

/* An IPv4 route can have an IPv6 router, in RTA_VIA: struct rtvia, with the family in front.
 * RTNH_F_ONLINK spares the router a route in the main table. */
static void put_router(struct netlink_writer *w, uint32_t ifindex, struct ip router,
                       enum ip_family family)
{
    const struct rtnexthop head = {.rtnh_flags = RTNH_F_ONLINK, .rtnh_ifindex = (int)ifindex};
    const size_t hop = netlink_open_head(w, &head, sizeof(head));
    struct {
        uint16_t family;
        uint8_t bytes[16];
    } via = {.family = netlink_family(router.family)};
    size_t len = netlink_write_ip(via.bytes, router);

    if (router.family == family)
        netlink_put(w, RTA_GATEWAY, via.bytes, len);
    else
        netlink_put(w, RTA_VIA, &via, sizeof(via.family) + len);
    netlink_close(w, hop);
}

int return_route_put(struct mnl_socket *nl, const struct return_way *way, size_t place,
                     enum ip_family family, bool replaces)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    size_t routers;
    int r;

    begin_route(&w, RTM_NEWROUTE, NLM_F_CREATE | (replaces ? NLM_F_REPLACE : NLM_F_EXCL), place,
                (struct prefix){.addr.family = family});
    routers = netlink_open(&w, RTA_MULTIPATH);
    for (size_t i = 0; i < way->used_count; i++)
        put_router(&w, way->ifindex, way->routers[i], family);
    netlink_close(&w, routers);
    r = netlink_exchange(nl, &w, NULL, NULL);
    return r == -EEXIST ? 0 : r;
}

int return_route_copy(struct mnl_socket *nl, const struct route_entry *e, size_t place)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    begin_route(&w, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, place, e->to);
    if (e->mtu != 0) {
        const size_t metrics = netlink_open(&w, RTA_METRICS);

        netlink_put_u32(&w, RTAX_MTU, e->mtu);
        netlink_close(&w, metrics);
    }
    if (e->router.family == IP_NONE) {
        netlink_put_u32(&w, RTA_OIF, e->ifindex);
    } else {
        const size_t routers = netlink_open(&w, RTA_MULTIPATH);

        put_router(&w, e->ifindex, e->router, e->to.addr.family);
        netlink_close(&w, routers);
    }
    return netlink_exchange(nl, &w, NULL, NULL);
}

int return_route_remove(struct mnl_socket *nl, size_t place, struct prefix to)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    int r;

    begin_route(&w, RTM_DELROUTE, 0, place, to);
    r = netlink_exchange(nl, &w, NULL, NULL);
    return r == -ESRCH ? 0 : r;
}

/* --- rules --- */

struct rule {
    uint32_t priority, mark, mask, table;
    struct prefix to;            /* the length is 0 for any destination */
    char from_link[IF_NAMESIZE]; /* empty for any */
};

struct rule_list {
    struct rule items[RULES_MAX + RULES_MAX / 2]; /* with room for outdated ones */
    size_t count;
    enum ip_family family;
    bool is_mark_used;
};

static bool has_rule(const struct rule_list *l, const struct rule *r)
{
    for (const struct rule *e = l->items; e < l->items + l->count; e++) {
        if (e->priority == r->priority && e->mark == r->mark && e->mask == r->mask &&
            e->table == r->table && prefix_eq(e->to, r->to) &&
            strcmp(e->from_link, r->from_link) == 0)
            return true;
    }
    return false;
}

static int change_rule(struct mnl_socket *nl, uint16_t type, const struct rule *r)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct fib_rule_hdr head = {
        .family = netlink_family(r->to.addr.family), .dst_len = r->to.len, .action = FR_ACT_TO_TBL};

    netlink_begin(&w, type, type == RTM_NEWRULE ? NLM_F_CREATE | NLM_F_EXCL : 0, &head,
                  sizeof(head));
    netlink_put_u32(&w, FRA_PRIORITY, r->priority);
    netlink_put_u32(&w, FRA_FWMARK, r->mark);
    netlink_put_u32(&w, FRA_FWMASK, r->mask);
    netlink_put_u32(&w, FRA_TABLE, r->table);
    if (r->priority == MAIN_PRIORITY)
        netlink_put_u32(&w, FRA_SUPPRESS_PREFIXLEN, 0);
    if (r->to.len > 0)
        netlink_put_ip(&w, FRA_DST, r->to.addr);
    if (r->from_link[0] != '\0')
        netlink_put(&w, FRA_IIFNAME, r->from_link, strlen(r->from_link) + 1);
    if (type == RTM_NEWRULE)
        netlink_put(&w, FRA_PROTOCOL, &(uint8_t){PROTOCOL}, 1);
    return netlink_exchange(nl, &w, NULL, NULL);
}

static struct rule *add_rule(struct rule_list *l, uint32_t priority, uint32_t mark, uint32_t table)
{
    l->items[l->count] =
        (struct rule){priority, mark, mark | RETURN_MARKS, table, {.addr.family = l->family}, ""};
    return &l->items[l->count++];
}

/* The exceptions come first, so that no reply takes a wrong way while the rules are added. */
static void add_rules(struct rule_list *l, const struct return_way *way,
                      const struct return_link *link, size_t place)
{
    const uint32_t mark = return_packet_mark(place, way->is_gateway);
    const uint32_t table = RETURN_TABLE + (uint32_t)place;

    for (size_t i = 0; i < link->direct_count; i++)
        add_rule(l, SUBNET_PRIORITY, mark, RT_TABLE_MAIN)->to = link->direct[i];
    for (size_t i = 0; !way->is_gateway && i < link->subnet_count; i++)
        add_rule(l, SUBNET_PRIORITY, mark, table)->to = link->subnets[i];
    if (!way->is_gateway)
        add_rule(l, MAIN_PRIORITY, mark, RT_TABLE_MAIN);
    if (link->checks_marks) {
        const uint32_t from_link = return_packet_mark(place, false);

        memcpy(add_rule(l, WAY_PRIORITY, from_link, table)->from_link, link->name, IF_NAMESIZE);
        memcpy(add_rule(l, SUBNET_PRIORITY, mark, RT_TABLE_MAIN)->from_link, link->name,
               IF_NAMESIZE);
    }
    add_rule(l, WAY_PRIORITY, mark, table);
}

static bool is_ours(const struct rule *r)
{
    if (r->priority < SUBNET_PRIORITY || r->priority > WAY_PRIORITY ||
        r->mask != (r->mark | RETURN_MARKS))
        return false;
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        if (r->mark == return_packet_mark(i, false) || r->mark == return_packet_mark(i, true))
            return r->table == RT_TABLE_MAIN || r->table == RETURN_TABLE + i;
    }
    return false;
}

static int read_rule_attr(const struct nlattr *attr, void *arg)
{
    const uint16_t type = mnl_attr_get_type(attr);
    struct rule *r = arg;
    uint32_t *number = type == FRA_FWMARK     ? &r->mark
                       : type == FRA_FWMASK   ? &r->mask
                       : type == FRA_PRIORITY ? &r->priority
                       : type == FRA_TABLE    ? &r->table
                                              : NULL;

    if (type == FRA_DST)
        r->to.addr = netlink_ip(attr);
    if (type == FRA_IIFNAME && mnl_attr_get_payload_len(attr) <= IF_NAMESIZE)
        memcpy(r->from_link, mnl_attr_get_payload(attr), mnl_attr_get_payload_len(attr));
    if (number != NULL && mnl_attr_validate(attr, MNL_TYPE_U32) >= 0)
        *number = mnl_attr_get_u32(attr);
    return MNL_CB_OK;
}

static void read_rule(void *arg, const struct nlmsghdr *nlh)
{
    const struct fib_rule_hdr *head = mnl_nlmsg_get_payload(nlh);
    struct rule_list *l = arg;
    struct rule r = {.mask = UINT32_MAX, .to.addr.family = l->family};

    if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*head) ||
        head->family != netlink_family(l->family) || (head->flags & FIB_RULE_INVERT) != 0)
        return;
    r.to.len = head->dst_len;
    (void)mnl_attr_parse(nlh, sizeof(*head), read_rule_attr, &r); /* it never stops */
    if (!is_ours(&r))
        l->is_mark_used |= (r.mark & r.mask & RETURN_MARKS) != 0;
    else if (l->count < ARRAY_SIZE(l->items))
        l->items[l->count++] = r;
}

int return_rules_put(struct mnl_socket *nl, const struct return_way ways[RETURN_WAYS_MAX],
                     const struct return_link links[RETURN_WAYS_MAX], enum ip_family family,
                     bool *is_mark_used)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct fib_rule_hdr head = {.family = netlink_family(family)};
    struct rule_list wanted = {.family = family}, found = {.family = family};
    int r, removal = 0;

    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        if (ways[i].ifindex != 0)
            add_rules(&wanted, &ways[i], &links[i], i);
    }
    netlink_begin(&w, RTM_GETRULE, NLM_F_DUMP, &head, sizeof(head));
    r = netlink_exchange(nl, &w, read_rule, &found);
    *is_mark_used |= found.is_mark_used && wanted.count > 0;
    for (size_t i = 0; i < found.count; i++) {
        const int e =
            has_rule(&wanted, &found.items[i]) ? 0 : change_rule(nl, RTM_DELRULE, &found.items[i]);

        removal = e < 0 && e != -ENOENT ? e : removal;
    }
    for (size_t i = 0; i < wanted.count && (r == 0 || r == -EEXIST); i++) {
        if (!has_rule(&found, &wanted.items[i]))
            r = change_rule(nl, RTM_NEWRULE, &wanted.items[i]);
    }
    return r == 0 || r == -EEXIST ? removal : r;
}
