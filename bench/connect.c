/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens new TCP connections at a steady rate, sends an HTTP request in each, and counts those that
 * fail or are late.
 *
 *     connect ADDRESS PORT RATE SOURCE [--each]        until SIGTERM
 *
 * SOURCE is an address of this host. Clients that run at the same time need one each: behind NAT,
 * the same port of the same host would be the same connection to a server with several addresses.
 *
 * Prints "begun N late N lost N gap N": a late one was answered, but its first SYN was lost, which
 * costs a second; the gap is the longest time in ms between two starts of connections that were
 * neither late nor lost. One is lost if it is refused, or has no answer after 3 s.
 *
 * With --each, it prints instead "START END good|late|lost" when a connection ends, with the times
 * in ns of CLOCK_MONOTONIC.
 */
#include "base/mem.h"
#include "base/mono.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define LIMIT_NS (3 * NS_PER_SEC)
enum { SLOTS = 8192, RATE_MAX = 2000, EVENTS = 64 };

struct connection {
    int fd; /* -1: ended */
    struct mono start;
    bool is_connected, is_late;
};

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct client {
    union address to, from;
    int poll;
    bool prints_each;
    struct connection *slots; /* a ring: begun in order, so they also time out in order */
    unsigned long begun, oldest, late, lost;
    struct mono last_good; /* start of a connection */
    int64_t gap_ns;
};

static volatile sig_atomic_t is_stopping; /* global: a signal handler has no argument */

static void stop(int signum)
{
    (void)signum;
    is_stopping = 1;
}

static void end(struct client *c, struct connection *i, bool is_good)
{
    (void)close(i->fd);
    i->fd = -1;
    if (c->prints_each)
        printf("%lld %lld %s\n", (long long)i->start.ns, (long long)mono_now().ns,
               !is_good     ? "lost"
               : i->is_late ? "late"
                            : "good");
    c->late += is_good && i->is_late;
    c->lost += !is_good;
    if (!is_good || i->is_late || mono_before(i->start, c->last_good))
        return;
    if (mono_is_set(c->last_good) && mono_sub(i->start, c->last_good) > c->gap_ns)
        c->gap_ns = mono_sub(i->start, c->last_good);
    c->last_good = i->start;
}

static void begin(struct client *c)
{
    static const int yes = 1;
    struct connection *i = &c->slots[c->begun++ % SLOTS];
    struct epoll_event event = {.events = EPOLLOUT, .data.ptr = i};

    *i = (struct connection){.fd = socket(c->to.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK, 0),
                             .start = mono_now()};
    if (i->fd < 0 ||
        setsockopt(i->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof(yes)) < 0 ||
        bind(i->fd, &c->from.any, sizeof(c->from)) < 0) {
        perror("connect: source address");
        exit(1);
    }
    if (connect(i->fd, &c->to.any, sizeof(c->to)) < 0 && errno != EINPROGRESS)
        end(c, i, false);
    else if (epoll_ctl(c->poll, EPOLL_CTL_ADD, i->fd, &event) < 0)
        abort();
}

static void send_request(struct client *c, struct connection *i)
{
    static const char request[] = "GET / HTTP/1.0\r\n\r\n";
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = i};
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);

    if (send(i->fd, request, sizeof(request) - 1, MSG_NOSIGNAL) < 0) {
        end(c, i, false);
        return;
    }
    i->is_connected = true;
    i->is_late =
        getsockopt(i->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 && info.tcpi_total_retrans > 0;
    if (epoll_ctl(c->poll, EPOLL_CTL_MOD, i->fd, &event) < 0)
        abort();
}

static void go_on(struct client *c, struct connection *i)
{
    char answer[512];

    if (!i->is_connected)
        send_request(c, i);
    else
        end(c, i, recv(i->fd, answer, sizeof(answer), 0) > 0);
}

static void end_overdue(struct client *c, struct mono now)
{
    for (; c->oldest < c->begun; c->oldest++) {
        struct connection *i = &c->slots[c->oldest % SLOTS];

        if (i->fd >= 0 && mono_sub(now, i->start) < LIMIT_NS)
            return;
        if (i->fd >= 0)
            end(c, i, false);
    }
}

static void run(struct client *c, int rate)
{
    struct mono next = mono_now();

    while (!is_stopping || c->oldest < c->begun) {
        int64_t wait_ns = is_stopping ? 20 * NS_PER_MS : mono_sub(next, mono_now());
        struct epoll_event events[EVENTS];
        int n =
            epoll_wait(c->poll, events, EVENTS, wait_ns > 0 ? (int)(wait_ns / NS_PER_MS) + 1 : 0);

        for (int i = 0; i < n; i++)
            go_on(c, events[i].data.ptr);
        end_overdue(c, mono_now());
        for (; !is_stopping && mono_is_due(next, mono_now());
             next = mono_add(next, NS_PER_SEC / rate))
            begin(c);
    }
}

static bool parse_address(union address *ret, const char *text, uint16_t port)
{
    if (strchr(text, ':') != NULL) {
        ret->v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(port)};
        return inet_pton(AF_INET6, text, &ret->v6.sin6_addr) == 1;
    }
    ret->v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
    return inet_pton(AF_INET, text, &ret->v4.sin_addr) == 1;
}

int main(int argc, char **argv)
{
    struct client c = {.prints_each = argc == 6 && strcmp(argv[5], "--each") == 0};
    int rate = argc == 5 || c.prints_each ? atoi(argv[3]) : 0;

    if (rate < 1 || rate > RATE_MAX || !parse_address(&c.to, argv[1], (uint16_t)atoi(argv[2])) ||
        !parse_address(&c.from, argv[4], 0)) {
        fputs("usage: connect ADDRESS PORT RATE SOURCE [--each]\n", stderr);
        return 2;
    }
    c.poll = epoll_create1(EPOLL_CLOEXEC);
    c.slots = xcalloc(SLOTS, sizeof(*c.slots));
    setlinebuf(stdout);
    signal(SIGTERM, stop);
    run(&c, rate);
    if (!c.prints_each)
        printf("begun %lu late %lu lost %lu gap %lld\n", c.begun, c.late, c.lost,
               (long long)(c.gap_ns / NS_PER_MS));
    free(c.slots);
    return 0;
}
