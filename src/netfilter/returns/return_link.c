/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_link.h"

#include "net/netlink_socket.h"
#include "net/reverse_path.h"
#include "returns/return_neighbor.h"

#include <linux/rtnetlink.h>
#include <string.h>

static bool has_subnet(const struct return_link *l, struct prefix subnet)
{
    for (size_t i = 0; i < l->subnet_count; i++) {
        if (prefix_eq(l->subnets[i], subnet))
            return true;
    }
    return false;
}

static int read_address_attr(const struct nlattr *attr, void *arg)
{
    struct ip *ip = arg;

    if (mnl_attr_get_type(attr) == IFA_ADDRESS)
        *ip = netlink_ip(attr);
    return MNL_CB_OK;
}

static void read_address(void *arg, const struct nlmsghdr *nlh)
{
    const struct ifaddrmsg *head = mnl_nlmsg_get_payload(nlh);
    struct return_link *l = arg;
    struct ip ip = {0};

    if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*head) || head->ifa_index != l->ifindex ||
        head->ifa_scope >= RT_SCOPE_LINK)
        return;
    (void)mnl_attr_parse(nlh, sizeof(*head), read_address_attr, &ip); /* it never stops */
    if (ip.family != IP_NONE && head->ifa_prefixlen < ip_bits(ip.family) &&
        l->subnet_count < RETURN_SUBNETS_MAX && !has_subnet(l, prefix_of(ip, head->ifa_prefixlen)))
        l->subnets[l->subnet_count++] = prefix_of(ip, head->ifa_prefixlen);
}

struct return_link return_link_read(struct mnl_socket *nl, const struct return_way *way,
                                    enum ip_family family)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ifaddrmsg head = {.ifa_family = netlink_family(family), .ifa_index = way->ifindex};
    struct return_link l = {.ifindex = way->ifindex};

    if (way->ifindex == 0 || if_indextoname(way->ifindex, l.name) == NULL)
        return (struct return_link){0};
    netlink_begin(&w, RTM_GETADDR, NLM_F_DUMP, &head, sizeof(head));
    (void)netlink_exchange(nl, &w, read_address, &l);
    for (size_t i = 0; !way->is_gateway && i < way->used_count; i++) {
        const struct return_neighbor n = return_neighbor_read(nl, l.ifindex, way->routers[i]);

        if (n.has_mac && l.mac_count < RETURN_MACS_MAX) /* without one, it has no session */
            memcpy(l.macs[l.mac_count++], n.mac, MAC_LEN);
    }
    l.is_near = family == IP_V6 && ip_is_link_local(way->routers[0]);
    for (size_t i = 0; i < l.subnet_count; i++)
        l.is_near |= prefix_contains(l.subnets[i], way->routers[0]);
    l.checks_marks = way->is_gateway && family == IP_V4 && reverse_path_uses_marks();
    return l;
}
