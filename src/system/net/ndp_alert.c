/* SPDX-License-Identifier: Apache-2.0 */
#include "net/ndp_alert.h"

#include "base/fd.h"
#include "base/mem.h"

#include <netinet/icmp6.h> /* before the kernel's headers */
#include <netinet/ip6.h>

#include <linux/filter.h>
#include <linux/if_packet.h>
#include <stdlib.h>
#include <sys/socket.h>

enum { BATCH = 64 }; /* messages per callback */

struct ndp_alert {
    int fd;
    struct event event;
    timer_fn fn;
    void *arg;
};

static int open_socket(uint32_t ifindex)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_IFINDEX)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ifindex, 0, 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_LOOPBACK, 3, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS,
                 (uint32_t)SKF_NET_OFF + (uint32_t)offsetof(struct ip6_hdr, ip6_dst)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0xff, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog program = {ARRAY_SIZE(code), code};
    CLEANUP(fd_closep)
    int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6);
    struct icmp6_filter types;

    ICMP6_FILTER_SETBLOCKALL(&types);
    ICMP6_FILTER_SETPASS(ND_NEIGHBOR_SOLICIT, &types);
    ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &types);
    if (fd < 0 || setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &types, sizeof(types)) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0)
        return -1;
    return fd_hand_over(&fd);
}

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    const struct ndp_alert *a = arg;
    uint8_t byte;
    struct iovec v = {&byte, sizeof(byte)};
    struct mmsghdr m[BATCH];

    for (int i = 0; i < BATCH; i++)
        m[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &v, .msg_iovlen = 1}};
    (void)recvmmsg(fd, m, BATCH, 0, NULL); /* only empties the socket */
    a->fn(a->arg);
}

struct ndp_alert *ndp_alert_new(struct event_base *base, uint32_t ifindex, timer_fn fn, void *arg)
{
    const int fd = open_socket(ifindex);
    struct ndp_alert *a;

    if (fd < 0)
        return NULL;
    a = xmalloc(sizeof(*a));
    *a = (struct ndp_alert){.fd = fd, .fn = fn, .arg = arg};
    event_assign(&a->event, base, fd, EV_READ | EV_PERSIST, on_readable, a);
    event_priority_set(&a->event, LOOP_PRIORITY_URGENT);
    (void)event_add(&a->event, NULL); /* fails only without memory */
    return a;
}

struct ndp_alert *ndp_alert_free(struct ndp_alert *a)
{
    if (a == NULL)
        return NULL;
    event_del(&a->event);
    fd_closep(&a->fd);
    free(a);
    return NULL;
}
