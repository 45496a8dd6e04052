/* SPDX-License-Identifier: Apache-2.0 */
#include "net/route_wire.h"

#include "net/attribute_wire.h"

#include <linux/rtnetlink.h>

/* Takes the next hop out of the value of RTA_MULTIPATH. */
static bool next_hop(struct rd *hops, uint32_t *ret_ifindex, struct rd *ret_attributes)
{
    struct rtnexthop hop;

    rd_copy(hops, &hop, sizeof(hop));
    if (hops->bad || hop.rtnh_len < sizeof(hop))
        return false;
    *ret_ifindex = (uint32_t)hop.rtnh_ifindex;
    *ret_attributes = rd_sub(hops, hop.rtnh_len - sizeof(hop));
    return !hops->bad;
}

void route_gateways_read(struct rd payload, void (*fn)(void *arg, struct ip gateway), void *arg)
{
    struct rtmsg route;
    struct rd hops;
    uint32_t ifindex;

    rd_copy(&payload, &route, sizeof(route));
    if (payload.bad || route.rtm_dst_len != 0)
        return;
    hops = attribute_find(payload, RTA_MULTIPATH);
    do {
        const struct ip gateway = attribute_ip(attribute_find(payload, RTA_GATEWAY));

        if (gateway.family != IP_NONE)
            fn(arg, gateway);
    } while (next_hop(&hops, &ifindex, &payload));
}

static uint32_t find_number(struct rd attributes, uint16_t type)
{
    struct rd value = attribute_find(attributes, type);
    uint32_t number = 0;

    rd_copy(&value, &number, sizeof(number));
    return number;
}

void route_entries_read(struct rd payload, route_entry_fn fn, void *arg)
{
    struct route_entry e;
    struct rtmsg route;
    struct rd hops;

    rd_copy(&payload, &route, sizeof(route));
    if (payload.bad || route.rtm_type != RTN_UNICAST || route.rtm_src_len != 0 ||
        (route.rtm_flags & RTM_F_CLONED) != 0)
        return;
    e.to = (struct prefix){attribute_ip(attribute_find(payload, RTA_DST)), route.rtm_dst_len};
    e.table = find_number(payload, RTA_TABLE);
    e.ifindex = find_number(payload, RTA_OIF);
    e.mtu = find_number(attribute_find(payload, RTA_METRICS), RTAX_MTU);
    hops = attribute_find(payload, RTA_MULTIPATH);
    do {
        struct rd via = attribute_find(payload, RTA_VIA);

        rd_skip(&via, sizeof(struct rtvia));
        e.router = attribute_ip(via.bad ? attribute_find(payload, RTA_GATEWAY) : via);
        if (e.ifindex != 0)
            fn(arg, &e);
    } while (next_hop(&hops, &e.ifindex, &payload));
}
