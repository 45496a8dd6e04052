/* SPDX-License-Identifier: Apache-2.0 */
#include "net/reverse_path.h"

#include "net/netlink_socket.h"
#include "net/sysctl.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>

static char rp_filter(const char *interface)
{
    char path[96];

    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", interface);
    return sysctl_digit(path);
}

static void clear_if_found(void *arg, const struct nlmsghdr *nlh)
{
    const struct ifaddrmsg *head = mnl_nlmsg_get_payload(nlh);
    uint32_t *ifindex = arg;

    if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(*head) && head->ifa_index == *ifindex)
        *ifindex = 0;
}

static bool lacks_address(uint32_t ifindex)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_ROUTE);
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct ifaddrmsg head = {.ifa_family = AF_INET, .ifa_index = ifindex};

    if (nl == NULL)
        return false;
    netlink_socket_filter_dumps(nl);
    netlink_begin(&w, RTM_GETADDR, NLM_F_DUMP, &head, sizeof(head));
    return netlink_exchange(nl, &w, clear_if_found, &ifindex) == 0 && ifindex != 0;
}

/* The kernel takes the larger value of "all" and the interface: 1 is strict, 2 is loose. */
enum reverse_path reverse_path_of(uint32_t ifindex)
{
    char name[IF_NAMESIZE], all = rp_filter("all"), own;

    if (if_indextoname(ifindex, name) == NULL)
        return REVERSE_PATH_OFF;
    own = rp_filter(name);
    if (all < '1' && own < '1')
        return REVERSE_PATH_OFF;
    if (lacks_address(ifindex))
        return REVERSE_PATH_NO_ADDRESS;
    return all > '1' || own > '1' ? REVERSE_PATH_LOOSE : REVERSE_PATH_STRICT;
}

/* The interfaces of Pods inherit "default". */
bool reverse_path_uses_marks(void)
{
    return sysctl_digit("/proc/sys/net/ipv4/conf/all/src_valid_mark") == '1' ||
           sysctl_digit("/proc/sys/net/ipv4/conf/default/src_valid_mark") == '1';
}
