/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/conntrack.h"

#include "net/sysctl.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

int conntrack_list(netlink_fn fn, void *arg)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    const struct nfgenmsg both_families = {0};

    if (nl == NULL)
        return -errno;
    netlink_begin(&w, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, NLM_F_DUMP, &both_families,
                  sizeof(both_families));
    return netlink_exchange(nl, &w, fn, arg);
}

bool conntrack_adopts_connections(void)
{
    return !sysctl_is_off("/proc/sys/net/netfilter/nf_conntrack_tcp_loose");
}
