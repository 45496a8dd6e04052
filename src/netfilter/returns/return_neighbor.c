/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_neighbor.h"

#include "net/attribute_wire.h"
#include "net/netlink_socket.h"

#include <linux/rtnetlink.h>

struct search {
    uint32_t ifindex;
    struct ip ip;
    struct return_neighbor found;
};

static void read_entry(void *arg, const struct nlmsghdr *nlh)
{
    struct rd payload = netlink_payload(nlh, 0), mac;
    struct search *s = arg;
    struct ndmsg head;

    rd_copy(&payload, &head, sizeof(head));
    if (payload.bad || head.ndm_ifindex != (int)s->ifindex ||
        !ip_eq(attribute_ip(attribute_find(payload, NDA_DST)), s->ip))
        return;
    mac = attribute_find(payload, NDA_LLADDR);
    s->found.has_mac = mac.left == MAC_LEN;
    s->found.is_confirmed = (head.ndm_state & (NUD_REACHABLE | NUD_PERMANENT | NUD_NOARP)) != 0;
    rd_copy(&mac, s->found.mac, MAC_LEN);
}

/* Linux before 5.0 cannot be asked for a single neighbor. */
struct return_neighbor return_neighbor_read(struct mnl_socket *nl, uint32_t ifindex, struct ip ip)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ndmsg head = {.ndm_family = netlink_family(ip.family)};
    struct search s = {.ifindex = ifindex, .ip = ip};

    netlink_begin(&w, RTM_GETNEIGH, NLM_F_DUMP, &head, sizeof(head));
    netlink_put_u32(&w, NDA_IFINDEX, ifindex);
    (void)netlink_exchange(nl, &w, read_entry, &s); /* then it counts as unresolved */
    return s.found;
}

int return_neighbor_resolve(struct mnl_socket *nl, uint32_t ifindex, struct ip ip)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ndmsg head = {
        .ndm_family = netlink_family(ip.family), .ndm_ifindex = (int)ifindex, .ndm_flags = NTF_USE};

    netlink_begin(&w, RTM_NEWNEIGH, NLM_F_CREATE, &head, sizeof(head));
    netlink_put_ip(&w, NDA_DST, ip);
    return netlink_exchange(nl, &w, NULL, NULL);
}
