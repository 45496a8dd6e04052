/* SPDX-License-Identifier: Apache-2.0 */
#include "net/netlink_socket.h"

#include "base/mem.h"
#include "net/attribute_wire.h"

#include <errno.h>
#include <limits.h>
#include <sys/socket.h>

enum { DATAGRAM_MAX = 32768 }; /* the kernel never makes a part of a dump larger */

struct mnl_socket *netlink_socket_new(int bus)
{
    return mnl_socket_open2(bus, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

struct mnl_socket *netlink_socket_free(struct mnl_socket *nl)
{
    if (nl != NULL)
        mnl_socket_close(nl);
    return NULL;
}

void netlink_socket_filter_dumps(struct mnl_socket *nl)
{
    (void)mnl_socket_setsockopt(nl, NETLINK_GET_STRICT_CHK, &(int){1}, sizeof(int));
}

struct rd netlink_payload(const struct nlmsghdr *message, size_t head_len)
{
    struct rd r = rd_from(mnl_nlmsg_get_payload(message), mnl_nlmsg_get_payload_len(message));

    rd_skip(&r, head_len);
    return r;
}

/* Returns the first error. An acknowledgment and the end of a dump both start with 0 or -errno. */
static int read_datagram(const struct nlmsghdr *message, int left, netlink_fn fn, void *arg)
{
    int result = 0;

    for (; mnl_nlmsg_ok(message, left); message = mnl_nlmsg_next(message, &left)) {
        struct rd payload = netlink_payload(message, 0);
        int code = 0;

        if (message->nlmsg_type == NLMSG_ERROR || message->nlmsg_type == NLMSG_DONE)
            rd_copy(&payload, &code, sizeof(code));
        else if (fn != NULL && message->nlmsg_type >= NLMSG_MIN_TYPE)
            fn(arg, message);
        if (result == 0 && code < 0)
            result = code;
    }
    return result;
}

/* The kernel queues the next part of a dump while the previous one is read, so an empty socket
 * means the end. After an overflow, the first errors are still queued and say more than ENOBUFS. */
int netlink_receive(struct mnl_socket *nl, size_t max, netlink_fn fn, void *arg)
{
    CLEANUP(xfreep) struct nlmsghdr *bytes = xmalloc(DATAGRAM_MAX);
    int result = 0, lost = 0;

    for (size_t i = 0; i < max; i++) {
        const ssize_t n = mnl_socket_recvfrom(nl, bytes, DATAGRAM_MAX);
        const int r = n < 0 ? -errno : read_datagram(bytes, (int)n, fn, arg);

        if (n >= 0)
            result = result < 0 ? result : r;
        else if (r == -ENOBUFS || r == -ENOSPC) /* libmnl's error for a truncated datagram */
            lost = -ENOBUFS;
        else if (r == -EAGAIN)
            break;
        else if (r != -EINTR)
            return r;
    }
    return result < 0 ? result : lost;
}

/* A request must fit into the socket's buffer. Only NET_ADMIN outside of a user namespace can
 * exceed net.core.wmem_max. */
static void make_room(const struct mnl_socket *nl, size_t len)
{
    const int fd = mnl_socket_get_fd(nl), size = len < INT_MAX ? (int)len : INT_MAX;

    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size)) < 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size)); /* sending tells */
}

int netlink_exchange(struct mnl_socket *nl, const struct netlink_writer *request, netlink_fn fn,
                     void *arg)
{
    const struct wr *out = &request->out;
    ssize_t sent;

    if (out->bad)
        return -EMSGSIZE;
    sent = mnl_socket_sendto(nl, out->start, out->len);
    if (sent < 0 && errno == EMSGSIZE) {
        make_room(nl, out->len);
        sent = mnl_socket_sendto(nl, out->start, out->len);
    }
    return sent < 0 ? -errno : netlink_receive(nl, SIZE_MAX, fn, arg);
}

struct ip netlink_ip(const struct nlattr *attr)
{
    return attribute_ip(rd_from(mnl_attr_get_payload(attr), mnl_attr_get_payload_len(attr)));
}

uint8_t netlink_family(enum ip_family family)
{
    return family == IP_V4 ? AF_INET : AF_INET6;
}
