/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/tcp_connect.h"

#include "base/mono.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define TIMEOUT_NS (1500 * NS_PER_MS) /* allows one retransmission */

static int connect_to(int fd, const struct tcp_attempt *a)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(a->port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(a->port)};

    if (a->ip.family == IP_V6) {
        ip_to_v6(a->ip, v6.sin6_addr.s6_addr);
        return connect(fd, (const struct sockaddr *)&v6, sizeof(v6));
    }
    v4.sin_addr.s_addr = htonl(ip_to_v4(a->ip));
    return connect(fd, (const struct sockaddr *)&v4, sizeof(v4));
}

int tcp_connect_begin(struct tcp_attempt *a, void (*prepare)(int fd))
{
    const struct linger reset = {.l_onoff = 1};
    int fd = socket(a->ip.family == IP_V4 ? AF_INET : AF_INET6, SOCK_STREAM, 0);

    if (fd >= 0 && prepare != NULL)
        prepare(fd);
    a->was_sent = fd >= 0 && fcntl(fd, F_SETFL, O_NONBLOCK) == 0 &&
                  setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0 &&
                  (connect_to(fd, a) == 0 || errno == EINPROGRESS);
    a->error = a->was_sent ? ETIMEDOUT : errno;
    if (fd >= 0 && !a->was_sent)
        close(fd);
    return a->was_sent ? fd : -1;
}

static void end(struct tcp_attempt *a, struct pollfd *p)
{
    socklen_t len = sizeof(a->error);

    if (p->revents != 0 && getsockopt(p->fd, SOL_SOCKET, SO_ERROR, &a->error, &len) < 0)
        a->error = errno;
    close(p->fd);
    p->fd = -1;
}

void tcp_connect_all(struct tcp_attempt *attempts, size_t count, void (*prepare)(int fd))
{
    struct mono deadline = mono_add(mono_now(), TIMEOUT_NS);
    struct pollfd polls[TCP_CONNECT_MAX];
    size_t open = 0;

    for (size_t i = 0; i < count; i++) {
        polls[i] =
            (struct pollfd){.fd = tcp_connect_begin(&attempts[i], prepare), .events = POLLOUT};
        open += polls[i].fd >= 0;
    }
    while (open > 0) {
        int64_t left_ms = mono_sub(deadline, mono_now()) / NS_PER_MS;
        bool is_over = poll(polls, (nfds_t)count, left_ms > 0 ? (int)left_ms : 0) <= 0;

        for (size_t i = 0; i < count; i++) {
            if (polls[i].fd >= 0 && (is_over || polls[i].revents != 0)) {
                end(&attempts[i], &polls[i]);
                open--;
            }
        }
    }
}
