/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe_socket.h"

#include "base/fd.h"
#include "base/mem.h"
#include "net/tap.h"
#include "net/tcp.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <netinet/in.h>
#include <stdlib.h>

struct probe_socket {
    struct tap *arp, *ip; /* `arp`: NULL for IPv6 */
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

static int open_arp(struct tap **ret, struct tap_options how)
{
    struct sock_filter code[] = {
        LOAD16(ETH + 6), /* operation */
        IF_EQ(2, 0, 1),
        RETURN(ACCEPT),
        RETURN(0),
    };

    how.all = NULL; /* a socket for ARP costs other frames nothing */
    how.ethertype = ETH_P_ARP;
    how.program = (struct sock_fprog){ARRAY_SIZE(code), code};
    return tap_new(ret, &how);
}

static int open_ip4(struct tap **ret, struct tap_options how, uint16_t mark)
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

    how.ethertype = ETH_P_IP;
    how.program = (struct sock_fprog){ARRAY_SIZE(code), code};
    return tap_new(ret, &how);
}

/* A proxy may have added destination options to a SYN that it sends back. */
static int open_ip6(struct tap **ret, struct tap_options how, uint16_t mark)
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

    how.ethertype = ETH_P_IPV6;
    how.program = (struct sock_fprog){ARRAY_SIZE(code), code};
    return tap_new(ret, &how);
}

/* --- the sockets --- */

static void on_frame(void *arg, const uint8_t *frame, size_t len)
{
    const struct probe_socket *sock = arg;
    struct probe_heard h;

    if (sock->fn != NULL && probe_read(&h, sock->mark, frame, len) == 0)
        sock->fn(sock->arg, &h);
}

int probe_socket_new(struct probe_socket **ret, const struct probe_socket_options *options)
{
    CLEANUP(probe_socket_freep) struct probe_socket *sock = xcalloc(1, sizeof(*sock));
    const struct tap_options how = {
        .base = options->base,
        .all = options->taps,
        .ifindex = options->ifindex,
        .priority = LOOP_PRIORITY_USUAL,
        .received = on_frame,
        .arg = sock,
    };
    int r = options->family == IP_V4 ? open_arp(&sock->arp, how) : 0;

    sock->mark = options->mark;
    if (r >= 0)
        r = options->family == IP_V4 ? open_ip4(&sock->ip, how, sock->mark)
                                     : open_ip6(&sock->ip, how, sock->mark);
    if (r < 0)
        return r;
    *ret = TAKE(sock);
    return 0;
}

struct probe_socket *probe_socket_free(struct probe_socket *sock)
{
    if (sock == NULL)
        return NULL;
    tap_free(sock->arp);
    tap_free(sock->ip);
    free(sock);
    return NULL;
}

void probe_socket_await(struct probe_socket *sock, bool is_awaited)
{
    tap_await(sock->ip, is_awaited);
}

void probe_socket_listen(struct probe_socket *sock, probe_socket_fn fn, void *arg)
{
    sock->fn = fn;
    sock->arg = arg;
}

int probe_socket_send(const struct probe_socket *sock, const uint8_t *frame, size_t len)
{
    return tap_send(sock->ip, frame, len);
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
