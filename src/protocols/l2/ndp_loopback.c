/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/ndp_loopback.h"

#include "base/fd.h"

#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip6.h>
#include <string.h>
#include <sys/socket.h>

enum { ICMP_AT = ETH_HLEN + sizeof(struct ip6_hdr) };

static int open_socket(void)
{
    const int type = SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK;
    const int hops = 255; /* RFC 4861 section 7.1.2 */
    CLEANUP(fd_closep) int fd = socket(AF_INET6, type, IPPROTO_ICMPV6);
    struct icmp6_filter nothing;

    ICMP6_FILTER_SETBLOCKALL(&nothing);
    if (fd < 0 || setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &nothing, sizeof(nothing)) < 0 ||
        setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops)) < 0)
        return -1;
    return fd_hand_over(&fd);
}

void ndp_loopback_send(int *fd, uint32_t ifindex, const struct ndp_advert *a)
{
    const struct sockaddr_in6 interface_local_all_nodes = {
        .sin6_family = AF_INET6,
        .sin6_addr.s6_addr = {0xff, 0x01, [15] = 1},
        .sin6_scope_id = ifindex,
    };
    uint8_t frame[NDP_ADVERT_LEN];

    if (*fd < 0)
        *fd = open_socket();
    if (*fd < 0)
        return;
    ndp_write(frame, a); /* the kernel replaces the checksum */
    (void)sendto(*fd, frame + ICMP_AT, sizeof(frame) - ICMP_AT, 0,
                 (const struct sockaddr *)&interface_local_all_nodes,
                 sizeof(interface_local_all_nodes));
}
