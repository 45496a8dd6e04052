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
    HEALTH_REPLY_MAX = 2048,
    HEALTH_READS = 4,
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

/* With HTTP/1.0, the body is not chunked, and ends with the connection. */
json_t *own_health_check(struct ip node, uint16_t port)
{
    static const char request[] = "GET /healthz HTTP/1.0\r\n\r\n";
    CLEANUP(fd_closep)
    int fd = tcp_connect_begin(&(struct tcp_attempt){.ip = node, .port = port}, NULL);
    struct pollfd p = {.fd = fd, .events = POLLOUT};
    char reply[HEALTH_REPLY_MAX + 1] = "";
    const char *body;
    ssize_t n = 1;

    if (fd < 0 || poll(&p, 1, TIMEOUT_MS) <= 0 || p.revents != POLLOUT ||
        send(fd, request, strlen(request), 0) < 0)
        return NULL;
    p.events = POLLIN;
    for (size_t i = 0, len = 0; i < HEALTH_READS && n > 0 && poll(&p, 1, TIMEOUT_MS) > 0; i++) {
        n = recv(fd, reply + len, HEALTH_REPLY_MAX - len, 0);
        len += n > 0 ? (size_t)n : 0;
    }
    body = strstr(reply, "\r\n\r\n");
    return body != NULL ? json_loads(body, 0, NULL) : NULL;
}

/* Returns the family. */
static int to_bytes(uint8_t ret[sizeof(struct in6_addr)], struct ip ip)
{
    if (ip.family == IP_V4)
        memcpy(ret, &(uint32_t){htonl(ip_to_v4(ip))}, sizeof(uint32_t));
    else
        ip_to_v6(ip, ret);
    return ip.family == IP_V4 ? AF_INET : AF_INET6;
}

struct ip own_gateway_to(struct ip ip, bool is_configured)
{
    uint8_t bytes[sizeof(struct in6_addr)];
    union {
        struct in_addr v4;
        struct in6_addr v6;
    } via;

    if (!system_route_gateway(&via, to_bytes(bytes, ip), bytes, is_configured))
        return (struct ip){0};
    return ip.family == IP_V4 ? ip_v4(ntohl(via.v4.s_addr)) : ip_v6(via.v6.s6_addr);
}

const char *own_interface_to(struct ip ip, struct arena *a)
{
    uint8_t bytes[sizeof(struct in6_addr)];
    char name[SYSTEM_INTERFACE_SIZE];

    return system_route_interface(name, to_bytes(bytes, ip), bytes) ? arena_strdup(a, name) : NULL;
}

/* No network has a route of its own to these reserved addresses (RFC 1112, RFC 9637). */
const char *own_default_interface(enum ip_family family, struct arena *a)
{
    struct ip far;

    return ip_parse(&far, family == IP_V4 ? "240.0.0.1" : "3fff::1") ? own_interface_to(far, a)
                                                                     : NULL;
}
