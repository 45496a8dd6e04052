/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_packet.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { SOCKETS_MAX = 16 };

struct fake_socket {
    uint32_t ifindex;
    uint16_t ethertype;
    int fd; /* the link's end */
};

/* Global, since the functions get no argument from the test. */
static struct fake_socket sockets[SOCKETS_MAX];
static size_t socket_count;

/* --- the node's side --- */

int packet_open(uint32_t ifindex, uint16_t ethertype, struct addr_filter *filter)
{
    (void)ifindex;
    (void)ethertype;
    (void)filter;
    return -EPERM;
}

int packet_listen(int fd, uint32_t ifindex, uint16_t ethertype)
{
    (void)fd;
    (void)ifindex;
    (void)ethertype;
    return -EBADF;
}

void packet_close(int fd, struct addr_filter *filter)
{
    (void)filter;
    if (fd >= 0)
        close(fd);
}

int packet_open_classic(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    int fds[2];

    assert_true(socket_count < SOCKETS_MAX);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    assert_int_equal(setsockopt(fds[0], SOL_SOCKET, SO_ATTACH_FILTER, program, sizeof(*program)),
                     0);
    sockets[socket_count++] =
        (struct fake_socket){.ifindex = ifindex, .ethertype = ethertype, .fd = fds[1]};
    return fds[0];
}

int packet_open_ip(uint32_t ifindex, const struct sock_fprog *program)
{
    (void)ifindex;
    (void)program;
    return -EAFNOSUPPORT;
}

int packet_open_all(uint16_t ethertype, const struct sock_fprog *program)
{
    return ethertype == ETH_P_ALL ? -EOPNOTSUPP : packet_open_classic(0, ethertype, program);
}

int packet_open_tap(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    return packet_open_classic(ifindex, ethertype, program);
}

int packet_recv(int fd, uint8_t frame[PACKET_FRAME_MAX])
{
    ssize_t n = recv(fd, frame, PACKET_FRAME_MAX, 0);

    return n < 0 ? -errno : (int)n;
}

int packet_send(int fd, const uint8_t *frame, size_t len)
{
    return send(fd, frame, len, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

/* --- the link's side --- */

bool fake_packet_take(struct fake_frame *ret)
{
    for (size_t i = 0; i < socket_count; i++) {
        ssize_t n = recv(sockets[i].fd, ret->bytes, sizeof(ret->bytes), 0);

        if (n <= 0)
            continue;
        ret->ifindex = sockets[i].ifindex;
        ret->len = (size_t)n;
        return true;
    }
    return false;
}

void fake_packet_put(const struct fake_frame *f)
{
    uint16_t ethertype = (uint16_t)(f->bytes[2 * ETH_ALEN] << 8 | f->bytes[2 * ETH_ALEN + 1]);

    for (size_t i = 0; i < socket_count; i++) {
        if (sockets[i].ifindex == f->ifindex && sockets[i].ethertype == ethertype)
            (void)send(sockets[i].fd, f->bytes, f->len, MSG_NOSIGNAL); /* may be closed by now */
    }
}

void fake_packet_reset(void)
{
    while (socket_count > 0)
        close(sockets[--socket_count].fd);
}
