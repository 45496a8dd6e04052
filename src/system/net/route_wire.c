/* SPDX-License-Identifier: Apache-2.0 */
#include "net/route_wire.h"

#include "net/attribute_wire.h"

#include <linux/rtnetlink.h>

static void read_gateway(struct rd attributes, void (*fn)(void *arg, struct ip gateway), void *arg)
{
    struct rd value = attribute_find(attributes, RTA_GATEWAY);

    if (value.left == 4)
        fn(arg, ip_v4(rd_u32(&value)));
    else if (value.left == 16)
        fn(arg, ip_v6(value.pos));
}

void route_gateways_read(struct rd payload, void (*fn)(void *arg, struct ip gateway), void *arg)
{
    struct rtnexthop hop;
    struct rtmsg route;
    struct rd hops;

    rd_copy(&payload, &route, sizeof(route));
    if (payload.bad || route.rtm_dst_len != 0)
        return;
    read_gateway(payload, fn, arg);
    hops = attribute_find(payload, RTA_MULTIPATH);
    while (!hops.bad && hops.left >= sizeof(hop)) {
        rd_copy(&hops, &hop, sizeof(hop));
        if (hop.rtnh_len < sizeof(hop))
            return;
        read_gateway(rd_sub(&hops, hop.rtnh_len - sizeof(hop)), fn, arg);
    }
}
