/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe_socket.h"

#include "base/fd.h"
#include "base/mem.h"
#include "base/timer.h"
#include "net/packet.h"
#include "net/tcp.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

enum { BATCH = 16 }; /* frames per callback */

enum { ARP_SOCKET, PACKET_SOCKET, SOCKETS };

struct probe_socket {
    struct event events[SOCKETS];
    int fds[SOCKETS]; /* -1: none */
    struct event_base *base;
    uint16_t mark;
    probe_socket_fn fn;
    void *arg;
};

/* --- filters --- */

/*
 * An answer repeats the mark in the upper half of its acknowledgement number, a SYN of ours that
 * comes back has it in the sequence number, and an ICMP error quotes the latter.
 */
enum { ACCEPT = 0x40000 };

#define LOAD8(at) BPF_STMT(BPF_LD | BPF_B | BPF_ABS, at)
#define LOAD16(at) BPF_STMT(BPF_LD | BPF_H | BPF_ABS, at)
#define LOAD16_X(at) BPF_STMT(BPF_LD | BPF_H | BPF_IND, at)
#define LOAD8_X(at) BPF_STMT(BPF_LD | BPF_B | BPF_IND, at)
#define IF_EQ(value, then, otherwise) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, then, otherwise)
#define IF_ANY(bits, then, otherwise) BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, bits, then, otherwise)
#define RETURN(value) BPF_STMT(BPF_RET | BPF_K, value)

enum { ETH = ETH_HLEN, TCP_SEQUENCE = 4, TCP_ACKNOWLEDGED = 8, ICMP = 8, IP4 = 20, IP6 = 40 };
enum { TCP_FLAGS = 13, SYN = 2, RST = 4 };

static int open_arp(uint32_t ifindex)
{
    struct sock_filter code[] = {
        LOAD16(ETH + 6), /* operation */
        IF_EQ(2, 0, 1),
        RETURN(ACCEPT),
        RETURN(0),
    };
    const struct sock_fprog program = {ARRAY_SIZE(code), code};

    return packet_open_classic(ifindex, ETH_P_ARP, &program);
}

static int open_ip4(uint32_t ifindex, uint16_t mark)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, ETH), /* X: length of the IP header */
        LOAD8(ETH + 9),
        IF_EQ(IPPROTO_TCP, 0, 6),
        LOAD8_X(ETH + TCP_FLAGS),
        IF_ANY(SYN | RST, 0, 10),
        LOAD16_X(ETH + TCP_ACKNOWLEDGED),
        IF_EQ(mark, 7, 0),
        LOAD16_X(ETH + TCP_SEQUENCE),
        IF_EQ(mark, 5, 6),
        IF_EQ(IPPROTO_ICMP, 0, 5),
        LOAD8_X(ETH),
        IF_EQ(3, 0, 3), /* destination unreachable */
        LOAD16_X(ETH + ICMP + IP4 + TCP_SEQUENCE),
        IF_EQ(mark, 0, 1),
        RETURN(ACCEPT),
        RETURN(0),
    };
    const struct sock_fprog program = {ARRAY_SIZE(code), code};

    return packet_open_classic(ifindex, ETH_P_IP, &program);
}

/* A proxy may have added destination options to a SYN that it sends back. */
static int open_ip6(uint32_t ifindex, uint16_t mark)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LDX | BPF_IMM, 0), /* X: length of the destination options */
        LOAD8(ETH + 6),
        IF_EQ(IPPROTO_TCP, 5, 0),
        IF_EQ(IPPROTO_DSTOPTS, 0, 10),
        LOAD8(ETH + IP6 + 1),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_K, 1),
        BPF_STMT(BPF_ALU | BPF_MUL | BPF_K, 8),
        BPF_STMT(BPF_MISC | BPF_TAX, 0),
        LOAD8_X(ETH + IP6 + TCP_FLAGS),
        IF_ANY(SYN | RST, 0, 11),
        LOAD16_X(ETH + IP6 + TCP_ACKNOWLEDGED),
        IF_EQ(mark, 8, 0),
        LOAD16_X(ETH + IP6 + TCP_SEQUENCE),
        IF_EQ(mark, 6, 7),
        IF_EQ(IPPROTO_ICMPV6, 0, 6),
        LOAD8(ETH + IP6),
        IF_EQ(136, 3, 0), /* Neighbor Advertisement */
        IF_EQ(1, 0, 3),   /* destination unreachable */
        LOAD16(ETH + IP6 + ICMP + IP6 + TCP_SEQUENCE),
        IF_EQ(mark, 0, 1),
        RETURN(ACCEPT),
        RETURN(0),
    };
    const struct sock_fprog program = {ARRAY_SIZE(code), code};

    return packet_open_classic(ifindex, ETH_P_IPV6, &program);
}

/* --- the sockets --- */

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct probe_socket *sock = arg;
    uint8_t frame[PACKET_FRAME_MAX];
    struct probe_heard h;

    (void)what;
    for (int i = 0; i < BATCH; i++) {
        int n = packet_recv(fd, frame);

        if (n < 0)
            return; /* after -ENETDOWN, probes end without an answer */
        if (n > 0 && sock->fn != NULL && probe_read(&h, sock->mark, frame, (size_t)n) == 0)
            sock->fn(sock->arg, &h);
    }
}

static int add(struct probe_socket *sock, int which, int fd)
{
    if (fd < 0)
        return fd;
    if (event_assign(&sock->events[which], sock->base, fd, EV_READ | EV_PERSIST, on_readable,
                     sock) < 0) {
        close(fd);
        return -EINVAL;
    }
    sock->fds[which] = fd;
    (void)event_priority_set(&sock->events[which], LOOP_PRIORITY_USUAL);
    return event_add(&sock->events[which], NULL) < 0 ? -ENOMEM : 0;
}

int probe_socket_new(struct probe_socket **ret, struct event_base *base, uint32_t ifindex,
                     enum ip_family family, uint16_t mark)
{
    CLEANUP(probe_socket_freep) struct probe_socket *sock = xcalloc(1, sizeof(*sock));
    int r = 0;

    *sock = (struct probe_socket){.base = base, .mark = mark};
    for (int i = 0; i < SOCKETS; i++)
        sock->fds[i] = -1;
    if (family == IP_V4)
        r = add(sock, ARP_SOCKET, open_arp(ifindex));
    if (r >= 0)
        r = add(sock, PACKET_SOCKET,
                family == IP_V4 ? open_ip4(ifindex, mark) : open_ip6(ifindex, mark));
    if (r < 0)
        return r;
    *ret = TAKE(sock);
    return 0;
}

struct probe_socket *probe_socket_free(struct probe_socket *sock)
{
    for (int i = 0; sock != NULL && i < SOCKETS; i++) {
        if (sock->fds[i] < 0)
            continue;
        event_del(&sock->events[i]);
        close(sock->fds[i]);
    }
    free(sock);
    return NULL;
}

void probe_socket_listen(struct probe_socket *sock, probe_socket_fn fn, void *arg)
{
    sock->fn = fn;
    sock->arg = arg;
}

int probe_socket_send(const struct probe_socket *sock, const uint8_t *frame, size_t len)
{
    return packet_send(sock->fds[PACKET_SOCKET], frame, len);
}

/* A listener silently drops what arrives with less than its minimum TTL. */
int probe_socket_hold_port(struct ip source, uint16_t port)
{
    CLEANUP(fd_closep) int fd = endpoint_bind((struct endpoint){source, port}, SOCK_STREAM);
    int r = fd < 0 ? fd : tcp_set_ttl(fd, UINT8_MAX, UINT8_MAX);

    if (r < 0)
        return r;
    return listen(fd, 0) < 0 ? -errno : fd_hand_over(&fd);
}
