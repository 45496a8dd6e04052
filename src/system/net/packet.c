/* SPDX-License-Identifier: Apache-2.0 */
#include "net/packet.h"

#include "base/fd.h"
#include "base/mem.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/*
 * Linux hands a packet to its IP stack first, and to the sockets for that EtherType afterwards. The
 * stack must then clone each packet, and copy those that it routes, whatever the filter says. A tap
 * is done with the packet before the stack gets it.
 */
static bool needs_tap(uint32_t ifindex, uint16_t ethertype)
{
    return ifindex != 0 && (ethertype == ETH_P_IP || ethertype == ETH_P_IPV6);
}

static int bind_to(int fd, uint32_t ifindex, uint16_t ethertype, bool is_tap)
{
    const struct sockaddr_ll at = {
        .sll_family = AF_PACKET,
        .sll_protocol = htons(is_tap ? ETH_P_ALL : ethertype),
        .sll_ifindex = (int)ifindex,
    };
    const int on = 1;

    if (is_tap) /* saves a clone of every frame that is sent; since Linux 4.20 */
        (void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
    return bind(fd, (const struct sockaddr *)&at, sizeof(at)) < 0 ? -errno : 0;
}

int packet_listen(int fd, uint32_t ifindex, uint16_t ethertype)
{
    return bind_to(fd, ifindex, ethertype, needs_tap(ifindex, ethertype));
}

/* With protocol 0 the socket receives nothing before bind sets one. */
static int packet_socket(int type)
{
    int fd = socket(AF_PACKET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return fd < 0 ? -errno : fd;
}

/* A tap gets all EtherTypes, and also the frames of the VLANs above its interface. */
static int attach(int fd, uint16_t ethertype, bool is_tap, const struct sock_fprog *program)
{
    const struct sock_filter of_tap[] = {
        FILTER_DROP_VLANS,
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ethertype, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const size_t added = is_tap ? ARRAY_SIZE(of_tap) : 0;
    CLEANUP(xfreep) struct sock_filter *code = xcalloc(added + program->len, sizeof(*code));
    const struct sock_fprog whole = {(unsigned short)(added + program->len), code};

    memcpy(code, of_tap, added * sizeof(*code));
    memcpy(code + added, program->filter, program->len * sizeof(*code));
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &whole, sizeof(whole)) < 0 ? -errno : 0;
}

static int open_classic(int type, uint32_t ifindex, uint16_t ethertype, bool is_tap,
                        const struct sock_fprog *program)
{
    CLEANUP(fd_closep) int fd = packet_socket(type);
    int r;

    if (fd < 0)
        return fd;
    r = attach(fd, ethertype, is_tap, program);
    if (r >= 0)
        r = bind_to(fd, ifindex, ethertype, is_tap);
    if (r < 0)
        return r;
    return fd_hand_over(&fd);
}

int packet_open_classic(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    return open_classic(SOCK_RAW, ifindex, ethertype, needs_tap(ifindex, ethertype), program);
}

int packet_open_tap(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    return open_classic(SOCK_RAW, ifindex, ethertype, true, program);
}

int packet_open_ip(uint32_t ifindex, const struct sock_fprog *program)
{
    return open_classic(SOCK_DGRAM, ifindex, ETH_P_IP, needs_tap(ifindex, ETH_P_IP), program);
}

int packet_open_all(uint16_t ethertype, const struct sock_fprog *program)
{
    return open_classic(SOCK_DGRAM, 0, ethertype, false, program);
}

int packet_open(uint32_t ifindex, uint16_t ethertype, struct addr_filter *filter)
{
    int fd = packet_socket(SOCK_RAW);
    int r;

    if (fd < 0)
        return fd;
    r = filter != NULL ? addr_filter_attach(filter, fd) : 0;
    if (r >= 0)
        r = packet_listen(fd, ifindex, ethertype);
    if (r < 0) {
        packet_close(fd, filter);
        return r;
    }
    return fd;
}

void packet_close(int fd, struct addr_filter *filter)
{
    if (fd < 0)
        return;
    if (filter != NULL)
        addr_filter_detach(filter, fd);
    close(fd);
}

/* A frame of a VLAN or macvlan also reaches the sockets of the interface on which it came in. */
static bool is_of_other_interface(int fd, int ifindex)
{
    struct sockaddr_ll at = {0};
    socklen_t len = sizeof(at);

    return getsockname(fd, (struct sockaddr *)&at, &len) == 0 && at.sll_ifindex != 0 &&
           at.sll_ifindex != ifindex;
}

int packet_recv(int fd, uint8_t frame[PACKET_FRAME_MAX])
{
    struct sockaddr_ll from = {0};
    socklen_t from_len = sizeof(from);
    ssize_t n =
        recvfrom(fd, frame, PACKET_FRAME_MAX, MSG_TRUNC, (struct sockaddr *)&from, &from_len);

    if (n < 0)
        return -errno;
    if (n > PACKET_FRAME_MAX)
        return 0;
    if (from.sll_pkttype == PACKET_OTHERHOST || from.sll_pkttype == PACKET_OUTGOING)
        return 0;
    return is_of_other_interface(fd, from.sll_ifindex) ? 0 : (int)n;
}

int packet_send(int fd, const uint8_t *frame, size_t len)
{
    return send(fd, frame, len, 0) < 0 ? -errno : 0;
}
