/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_ra_socket.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

struct fake_ra fake_ra = {.other_end = -1};

void fake_ra_reset(void)
{
    if (fake_ra.other_end >= 0)
        close(fake_ra.other_end);
    memset(&fake_ra, 0, sizeof(fake_ra));
    fake_ra.other_end = -1;
}

int ra_socket_open(void)
{
    int fds[2];

    if (fake_ra.open_error < 0)
        return fake_ra.open_error;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    fake_ra.other_end = fds[1];
    return fds[0];
}

int ra_socket_join(int fd, uint32_t ifindex)
{
    (void)fd;
    assert_false(fake_ra.joined[ifindex]);
    fake_ra.joined[ifindex] = true;
    return 0;
}

void ra_socket_leave(int fd, uint32_t ifindex)
{
    (void)fd;
    assert_true(fake_ra.joined[ifindex]);
    fake_ra.joined[ifindex] = false;
}

int ra_socket_send(int fd, const struct ra_packet *p, enum ra_kind kind)
{
    (void)fd;
    fake_ra.last = *p;
    if (kind == RA_ADVERTISEMENT)
        fake_ra.advertised[p->ifindex]++;
    else
        fake_ra.solicited[p->ifindex]++;
    return 0;
}

int ra_socket_recv(int fd, struct ra_packet *ret)
{
    return read(fd, ret, sizeof(*ret)) < 0 ? -errno : 1;
}

void fake_ra_hear(uint32_t ifindex, const char *from, uint8_t hop_limit)
{
    struct ra_packet p = {.ifindex = ifindex, .hop_limit = hop_limit};

    assert_true(ip_parse(&p.from, from));
    p.len = ra_write(p.bytes, RA_ADVERTISEMENT, NULL);
    assert_int_equal(write(fake_ra.other_end, &p, sizeof(p)), sizeof(p));
}
