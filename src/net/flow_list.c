/* SPDX-License-Identifier: Apache-2.0 */
#include "net/flow_list.h"

#include "base/mem.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

enum { DUMP_ROOM = 32768 };

/* The kernel queues each part of the list while the previous one is read. */
static int list_entries(struct mnl_socket *nl, mnl_cb_t fn, void *arg)
{
    CLEANUP(xfreep) void *bytes = xcalloc(1, DUMP_ROOM);
    struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
    int r = MNL_CB_OK;

    request->nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET;
    request->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
    mnl_nlmsg_put_extra_header(request, sizeof(struct nfgenmsg)); /* zeroed: both families */
    if (mnl_socket_sendto(nl, request, request->nlmsg_len) < 0)
        return -errno;
    while (r == MNL_CB_OK) {
        const ssize_t n = mnl_socket_recvfrom(nl, bytes, DUMP_ROOM);

        r = n < 0 ? MNL_CB_ERROR : mnl_cb_run(bytes, (size_t)n, 0, 0, fn, arg);
    }
    return r == MNL_CB_ERROR ? -errno : 0;
}

int flow_list(mnl_cb_t fn, void *arg)
{
    struct mnl_socket *nl = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int r;

    if (nl == NULL)
        return -errno;
    r = list_entries(nl, fn, arg);
    mnl_socket_close(nl);
    return r;
}
