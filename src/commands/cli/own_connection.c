/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/own_connection.h"

#include "base/fd.h"
#include "base/system.h"
#include "model/finding.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

enum {
    PORTS_TRIED = 3,
    TIMEOUT_MS = 1500, /* allows one retransmission */
    STEP_MS = 10,
    /* Each failing connection stays open until it has retransmitted. */
    FAILING_OPEN = 8,
    FAILING_PAUSE_MS = 200,
    FAILING_ROUNDS = 50,
    /* A server may log each connection. */
    SERVED_PAUSE_MS = 400,
    SERVED_ROUNDS = 10,
};

/* One of the two options fits the socket. The connection also works without them. */
static void mark(int fd)
{
    const int ttl = FINDING_OWN_TTL;

    (void)setsockopt(fd, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl));
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &ttl, sizeof(ttl));
}

static struct ip source_of(int fd, enum ip_family family)
{
    struct sockaddr_in v4 = {0};
    struct sockaddr_in6 v6 = {0};
    socklen_t len = family == IP_V4 ? sizeof(v4) : sizeof(v6);

    /* After a failure, the address stays unspecified. */
    (void)getsockname(fd, family == IP_V4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6, &len);
    return family == IP_V4 ? ip_v4(ntohl(v4.sin_addr.s_addr)) : ip_v6(v6.sin6_addr.s6_addr);
}

/* Sends a FIN, which the server's kernel acknowledges whatever the application does. */
static bool does_server_hear(int fd)
{
    (void)shutdown(fd, SHUT_WR);
    for (int waited = 0; waited < TIMEOUT_MS && system_tcp_awaits_ack(fd); waited += STEP_MS)
        (void)poll(NULL, 0, STEP_MS);
    return !system_tcp_awaits_ack(fd);
}

static struct own_connection try_one(struct tcp_attempt a)
{
    CLEANUP(fd_closep) int fd = tcp_connect_begin(&a, mark);
    struct own_connection c = {.ip = a.ip, .port = a.port, .error = ""};
    struct pollfd p = {.fd = fd, .events = POLLOUT};
    socklen_t len = sizeof(a.error);

    if (fd < 0)
        return c;
    c.source = source_of(fd, a.ip.family);
    if (poll(&p, 1, TIMEOUT_MS) > 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &a.error, &len) < 0)
        a.error = errno;
    c.is_refused = a.error == ECONNREFUSED;
    c.result = a.error != 0 ? OWN_FAILED : does_server_hear(fd) ? OWN_SERVED : OWN_ONE_WAY;
    c.error = a.error != 0 ? strerror(a.error) : "no response after the handshake";
    return c;
}

struct own_connection own_connection_try(const struct tcp_attempt *targets, size_t count)
{
    const struct own_connection first = try_one(targets[0]);

    for (size_t i = 1; first.result == OWN_FAILED && i < count && i < PORTS_TRIED; i++) {
        const struct own_connection c = try_one(targets[i]);

        if (c.result == OWN_SERVED)
            return c;
    }
    return first;
}

void own_connection_repeat(const struct own_connection *c, int fd)
{
    const bool is_served = c->result == OWN_SERVED;
    struct tcp_attempt a = {.ip = c->ip, .port = c->port};
    struct pollfd done = {.fd = fd, .events = POLLIN};
    int open[FAILING_OPEN];

    memset(open, -1, sizeof(open));
    for (int i = 0; i < (is_served ? SERVED_ROUNDS : FAILING_ROUNDS); i++) {
        if (poll(&done, 1, is_served ? SERVED_PAUSE_MS : FAILING_PAUSE_MS) != 0)
            break;
        fd_closep(&open[i % FAILING_OPEN]);
        if (is_served)
            tcp_connect_all(&a, 1, mark);
        else
            open[i % FAILING_OPEN] = tcp_connect_begin(&a, mark);
    }
    for (size_t i = 0; i < FAILING_OPEN; i++)
        fd_closep(&open[i]);
}

const char *own_interface_to(struct ip ip, struct arena *a)
{
    uint8_t bytes[sizeof(struct in6_addr)];
    char name[SYSTEM_INTERFACE_SIZE];
    bool is_routed;

    if (ip.family == IP_V4)
        memcpy(bytes, &(uint32_t){htonl(ip_to_v4(ip))}, sizeof(uint32_t));
    else
        ip_to_v6(ip, bytes);
    is_routed = system_route_interface(name, ip.family == IP_V4 ? AF_INET : AF_INET6, bytes);
    return is_routed ? arena_strdup(a, name) : NULL;
}

/* No network has a route of its own to these reserved addresses (RFC 1112, RFC 9637). */
const char *own_default_interface(enum ip_family family, struct arena *a)
{
    struct ip far;

    return ip_parse(&far, family == IP_V4 ? "240.0.0.1" : "3fff::1") ? own_interface_to(far, a)
                                                                     : NULL;
}
