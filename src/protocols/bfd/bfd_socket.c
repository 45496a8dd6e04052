/* SPDX-License-Identifier: Apache-2.0 */
#include "bfd/bfd_socket.h"

#include "base/fd.h"
#include "base/random.h"
#include "base/text.h"
#include "base/wire.h"
#include "bfd/bfd_wire.h"
#include "net/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/in6.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    PORT_FIRST = 49152, /* RFC 5881 section 4 */
    PORT_LAST = 65535,
    PORT_TRIES = 64,
};

struct option {
    int level, name, value;
};

static const struct option listen_v4[] = {
    {IPPROTO_IP, IP_RECVTTL, 1},
    {IPPROTO_IP, IP_PKTINFO, 1},
};
static const struct option listen_v6[] = {
    {IPPROTO_IPV6, IPV6_V6ONLY, 1},
    {IPPROTO_IPV6, IPV6_RECVHOPLIMIT, 1},
    {IPPROTO_IPV6, IPV6_RECVPKTINFO, 1},
};
/* Nothing is read from these sockets: the peer sends to the port of the protocol. */
static const struct option send_v4[] = {
    {IPPROTO_IP, IP_TTL, BFD_TTL},
    {IPPROTO_IP, IP_TOS, BFD_TOS},
    {SOL_SOCKET, SO_RCVBUF, 0},
};
static const struct option send_v6[] = {
    {IPPROTO_IPV6, IPV6_UNICAST_HOPS, BFD_TTL},
    {IPPROTO_IPV6, IPV6_TCLASS, BFD_TOS},
    {SOL_SOCKET, SO_RCVBUF, 0},
};

static int set_options(int fd, const struct option *options, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int)) < 0)
            return -errno;
    return 0;
}

static int open_udp(enum ip_family family)
{
    int fd =
        socket(family == IP_V4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    return fd < 0 ? -errno : fd;
}

static uint16_t port_of(bool multihop)
{
    return multihop ? BFD_MULTIHOP_PORT : BFD_PORT;
}

static struct ip any_address(enum ip_family family)
{
    return (struct ip){.family = family};
}

static int bind_to(int fd, struct ip ip, uint16_t port, uint32_t scope)
{
    socklen_t len;
    struct sockaddr_storage at =
        endpoint_to_scoped_sockaddr((struct endpoint){ip, port}, scope, &len);

    return bind(fd, (struct sockaddr *)&at, len) < 0 ? -errno : 0;
}

/* Two sockets may overlap if both have SO_REUSEADDR at the time of the bind. If it stayed on, a BFD
 * daemon that starts later could take our packets. If it cannot be set, the bind fails. */
static void set_reuse(int fd, const int *beside, size_t count, int on)
{
    if (count > 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    for (size_t i = 0; i < count; i++)
        (void)setsockopt(beside[i], SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
}

int bfd_socket_listen(enum ip_family family, bool multihop, const char *vrf, const int *beside,
                      size_t beside_count, struct err *err)
{
    CLEANUP(fd_closep) int fd = open_udp(family);
    int r = fd;

    if (r >= 0)
        r = family == IP_V4 ? set_options(fd, listen_v4, ARRAY_SIZE(listen_v4))
                            : set_options(fd, listen_v6, ARRAY_SIZE(listen_v6));
    if (r >= 0)
        r = endpoint_bind_device(fd, vrf);
    if (r < 0)
        return err_set(err, r, "BFD socket%s%s: %s", str_empty(vrf) ? "" : " in VRF ", vrf,
                       strerror(-r));
    set_reuse(fd, beside, beside_count, 1);
    r = bind_to(fd, any_address(family), port_of(multihop), 0);
    set_reuse(fd, beside, beside_count, 0);
    if (r < 0)
        return err_set(err, r, "BFD port %u: %s", port_of(multihop), strerror(-r));
    return fd_hand_over(&fd);
}

int bfd_socket_receive(int fd, struct bfd_inbox *inbox)
{
    int n;

    for (int i = 0; i < BFD_BATCH; i++) {
        inbox->parts[i] = (struct iovec){inbox->bytes[i], BFD_DATAGRAM_MAX};
        inbox->headers[i].msg_hdr = (struct msghdr){.msg_name = &inbox->from[i],
                                                    .msg_namelen = sizeof(inbox->from[i]),
                                                    .msg_iov = &inbox->parts[i],
                                                    .msg_iovlen = 1,
                                                    .msg_control = inbox->control[i],
                                                    .msg_controllen = sizeof(inbox->control[i])};
    }
    n = recvmmsg(fd, inbox->headers, BFD_BATCH, 0, NULL);
    return n < 0 ? -errno : n;
}

static struct ip from_in_addr(struct in_addr a)
{
    struct rd r = rd_from(&a, sizeof(a));

    return ip_v4(rd_u32(&r));
}

static void read_control(struct bfd_datagram *d, const struct cmsghdr *c)
{
    struct in_pktinfo v4;
    struct in6_pktinfo v6;

    if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_TTL) ||
        (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_HOPLIMIT)) {
        memcpy(&d->ttl, CMSG_DATA(c), sizeof(d->ttl));
    } else if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
        memcpy(&v4, CMSG_DATA(c), sizeof(v4));
        d->ifindex = (uint32_t)v4.ipi_ifindex;
        d->to = from_in_addr(v4.ipi_addr);
    } else if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
        memcpy(&v6, CMSG_DATA(c), sizeof(v6));
        d->ifindex = v6.ipi6_ifindex;
        d->to = ip_v6(v6.ipi6_addr.s6_addr);
    }
}

struct bfd_datagram bfd_socket_datagram(const struct bfd_inbox *inbox, int i)
{
    const struct mmsghdr *h = &inbox->headers[i];
    struct msghdr message = h->msg_hdr; /* CMSG_NXTHDR needs one that is not const */
    struct bfd_datagram d = {.from = endpoint_from_sockaddr(&inbox->from[i]).ip,
                             .ttl = -1,
                             .bytes = inbox->bytes[i],
                             .len = h->msg_len};

    for (struct cmsghdr *c = CMSG_FIRSTHDR(&message); c != NULL; c = CMSG_NXTHDR(&message, c))
        read_control(&d, c);
    return d;
}

static int bind_source(int fd, const struct bfd_key *key, uint16_t *port, uint64_t *random)
{
    struct ip local = key->local.family == IP_NONE ? any_address(key->peer.family) : key->local;
    int r = *port != 0 ? bind_to(fd, local, *port, key->ifindex) : -EADDRINUSE;

    for (int i = 0; i < PORT_TRIES && r == -EADDRINUSE; i++) {
        uint16_t p = (uint16_t)(PORT_FIRST + random_below(random, PORT_LAST - PORT_FIRST + 1));

        r = bind_to(fd, local, p, key->ifindex);
        if (r >= 0)
            *port = p;
    }
    return r;
}

static int connect_to(int fd, const struct bfd_key *key, bool multihop)
{
    const struct endpoint to = {key->peer, port_of(multihop)};
    socklen_t len;
    struct sockaddr_storage at = endpoint_to_scoped_sockaddr(to, key->ifindex, &len);

    return connect(fd, (struct sockaddr *)&at, len) < 0 ? -errno : 0;
}

static int bind_interface(int fd, const struct bfd_key *key)
{
    return key->ifindex != 0 ? endpoint_bind_interface(fd, key->ifindex)
                             : endpoint_bind_device(fd, key->vrf);
}

int bfd_socket_dial(const struct bfd_key *key, bool multihop, uint16_t *port, uint64_t *random,
                    struct ip *ret_local, struct err *err)
{
    CLEANUP(fd_closep) int fd = open_udp(key->peer.family);
    const char *what = "socket";
    int r = fd;

    if (r >= 0)
        r = key->peer.family == IP_V4 ? set_options(fd, send_v4, ARRAY_SIZE(send_v4))
                                      : set_options(fd, send_v6, ARRAY_SIZE(send_v6));
    if (r >= 0) {
        what = "interface";
        r = bind_interface(fd, key);
    }
    if (r >= 0) {
        what = "source address";
        r = bind_source(fd, key, port, random);
    }
    if (r >= 0) {
        what = "route";
        r = connect_to(fd, key, multihop);
    }
    if (r < 0)
        return err_set(err, r, "%s: %s", what, strerror(-r));
    *ret_local = endpoint_local(fd).ip;
    return fd_hand_over(&fd);
}

bool bfd_socket_forwards(enum ip_family family, uint32_t ifindex)
{
    char path[96], name[IF_NAMESIZE] = "all", digit = '0';
    CLEANUP(fd_closep) int fd = -1;

    if (ifindex != 0 && if_indextoname(ifindex, name) == NULL)
        return false;
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv%d/conf/%s/forwarding",
                   family == IP_V4 ? 4 : 6, name); /* it fits */
    fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && read(fd, &digit, 1) == 1 && digit != '0';
}
