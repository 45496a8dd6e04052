/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_link.h"

#include "net/netlink_socket.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

static uint8_t protocol_family(enum ip_family family)
{
    return family == IP_V4 ? AF_INET : AF_INET6;
}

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

struct neighbour {
    struct ip ip;
    const uint8_t *mac;
};

static int read_neighbour_attr(const struct nlattr *attr, void *arg)
{
    struct neighbour *n = arg;

    if (mnl_attr_get_type(attr) == NDA_DST)
        n->ip = netlink_ip(attr);
    if (mnl_attr_get_type(attr) == NDA_LLADDR && mnl_attr_get_payload_len(attr) == MAC_LEN)
        n->mac = mnl_attr_get_payload(attr);
    return MNL_CB_OK;
}

struct search {
    struct return_link *link;
    struct ip router;
};

static void read_neighbour(void *arg, const struct nlmsghdr *nlh)
{
    const struct ndmsg *head = mnl_nlmsg_get_payload(nlh);
    const struct search *s = arg;
    struct return_link *l = s->link;
    struct neighbour n = {0};

    if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(*head) && head->ndm_ifindex == (int)l->ifindex)
        (void)mnl_attr_parse(nlh, sizeof(*head), read_neighbour_attr, &n); /* it never stops */
    if (n.mac != NULL && ip_eq(n.ip, s->router) && l->mac_count < RETURN_MACS_MAX)
        memcpy(l->macs[l->mac_count++], n.mac, MAC_LEN);
}

/* A router that the kernel has not resolved has no session either. Linux before 5.0 cannot be asked
 * for a single neighbor. */
static void add_mac(struct return_link *l, struct mnl_socket *nl, struct ip router)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ndmsg head = {.ndm_family = protocol_family(router.family)};

    netlink_begin(&w, RTM_GETNEIGH, NLM_F_DUMP, &head, sizeof(head));
    netlink_put_u32(&w, NDA_IFINDEX, l->ifindex);
    (void)netlink_exchange(nl, &w, read_neighbour, &(struct search){l, router});
}

struct return_link return_link_read(struct mnl_socket *nl, const struct return_way *way,
                                    enum ip_family family)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ifaddrmsg head = {.ifa_family = protocol_family(family)};
    struct return_link l = {.ifindex = way->ifindex};

    if (way->ifindex == 0 || if_indextoname(way->ifindex, l.name) == NULL)
        return (struct return_link){0};
    netlink_begin(&w, RTM_GETADDR, NLM_F_DUMP, &head, sizeof(head));
    (void)netlink_exchange(nl, &w, read_address, &l);
    for (size_t i = 0; !way->is_gateway && i < way->used_count; i++)
        add_mac(&l, nl, way->routers[i]);
    return l;
}
