/* SPDX-License-Identifier: Apache-2.0 */
#include "net/tcp.h"

#include "base/fd.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/util.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/tcp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* --- endpoints --- */

struct endpoint_text endpoint_format(struct endpoint e)
{
    struct endpoint_text t;

    (void)snprintf(t.s, sizeof(t.s), "%s:%u", ip_format_host(e.ip).s, e.port); /* it fits */
    return t;
}

struct sockaddr_storage endpoint_to_sockaddr(struct endpoint e, socklen_t *ret_len)
{
    struct sockaddr_storage storage = {0};
    struct sockaddr_in *v4 = (struct sockaddr_in *)(void *)&storage;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)(void *)&storage;

    if (e.ip.family == IP_V4) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(e.port);
        v4->sin_addr.s_addr = htonl(ip_to_v4(e.ip));
        *ret_len = sizeof(*v4);
    } else {
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons(e.port);
        ip_to_v6(e.ip, v6->sin6_addr.s6_addr);
        *ret_len = sizeof(*v6);
    }
    return storage;
}

struct sockaddr_storage endpoint_to_scoped_sockaddr(struct endpoint e, uint32_t scope,
                                                    socklen_t *ret_len)
{
    struct sockaddr_storage storage = endpoint_to_sockaddr(e, ret_len);

    if (ip_is_link_local(e.ip))
        ((struct sockaddr_in6 *)(void *)&storage)->sin6_scope_id = scope;
    return storage;
}

struct endpoint endpoint_from_sockaddr(const struct sockaddr_storage *a)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)a;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)a;

    if (a->ss_family == AF_INET)
        return (struct endpoint){ip_v4(ntohl(v4->sin_addr.s_addr)), ntohs(v4->sin_port)};
    return (struct endpoint){ip_v6(v6->sin6_addr.s6_addr), ntohs(v6->sin6_port)};
}

int endpoint_bind(struct endpoint e, int type)
{
    socklen_t len;
    struct sockaddr_storage at = endpoint_to_sockaddr(e, &len);
    CLEANUP(fd_closep) int fd = socket(at.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1;

    if (fd < 0)
        return -errno;
    if (type == SOCK_STREAM && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0)
        return -errno;
    if (bind(fd, (struct sockaddr *)&at, len) < 0)
        return -errno;
    return fd_hand_over(&fd);
}

int endpoint_bind_device(int fd, const char *device)
{
    if (str_empty(device))
        return 0;
    return setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, (socklen_t)strlen(device)) < 0
               ? -errno
               : 0;
}

int endpoint_bind_interface(int fd, uint32_t ifindex)
{
    char name[IF_NAMESIZE];
    int value = (int)ifindex;

    if (ifindex == 0)
        return 0;
    if (setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &value, sizeof(value)) >= 0)
        return 0;
    if (errno != ENOPROTOOPT) /* Linux before 5.1 */
        return -errno;
    return if_indextoname(ifindex, name) != NULL ? endpoint_bind_device(fd, name) : -errno;
}

struct endpoint endpoint_local(int fd)
{
    struct sockaddr_storage at = {0};
    socklen_t len = sizeof(at);

    if (getsockname(fd, (struct sockaddr *)&at, &len) < 0)
        return (struct endpoint){0};
    if (at.ss_family != AF_INET && at.ss_family != AF_INET6)
        return (struct endpoint){0};
    return endpoint_from_sockaddr(&at);
}

/* --- TCP for HTTP servers --- */

enum { LISTEN_BACKLOG = 256 };

/* -EAFNOSUPPORT when the kernel lacks the address family. */
NODISCARD static int listen_on(const char *address, uint16_t port)
{
    CLEANUP(fd_closep) int fd = -1;
    struct sockaddr_storage sa = {0};
    int len = sizeof(sa), on = 1, off = 0;
    char text[80];

    if (snprintf(text, sizeof(text), strchr(address, ':') == NULL ? "%s:%u" : "[%s]:%u", address,
                 port) >= (int)sizeof(text) ||
        evutil_parse_sockaddr_port(text, (struct sockaddr *)&sa, &len) < 0)
        return -EINVAL;
    fd = socket(sa.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0)
        return -errno;
    if (sa.ss_family == AF_INET6 &&
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) < 0)
        return -errno;
    if (bind(fd, (struct sockaddr *)&sa, (socklen_t)len) < 0 || listen(fd, LISTEN_BACKLOG) < 0)
        return -errno;
    return fd_hand_over(&fd);
}

int listen_open(const char *address, uint16_t port)
{
    int fd = listen_on(str_empty(address) ? "::" : address, port);

    return str_empty(address) && (fd == -EAFNOSUPPORT || fd == -EADDRNOTAVAIL)
               ? listen_on("0.0.0.0", port)
               : fd;
}

/* --- TCP for BGP --- */

enum {
    BACKLOG = 128,
    DSCP_CS6 = 0xc0, /* network control (RFC 4594); as the whole TOS byte */
    TTL_MAX = 255,
    /* Unsent data beyond this stays in the caller's queue, where urgent messages can overtake
     * it. */
    NOT_SENT_MAX = 128 * 1024,
};

static int set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value)) < 0 ? -errno : 0;
}

static int family_of(int fd)
{
    int domain = AF_UNSPEC;
    socklen_t len = sizeof(domain);

    (void)getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len); /* on failure AF_UNSPEC */
    return domain;
}

/* Options of every connection. */
static int set_common(int fd, int family)
{
    int r = set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);

    if (r >= 0)
        r = set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, NOT_SENT_MAX);
    if (r < 0)
        return r;
    if (family == AF_INET)
        return set_option(fd, IPPROTO_IP, IP_TOS, DSCP_CS6);
    return set_option(fd, IPPROTO_IPV6, IPV6_TCLASS, DSCP_CS6);
}

static int set_md5(int fd, struct ip peer, uint32_t scope, const char *key)
{
    struct tcp_md5sig sig = {0};
    size_t key_len = key != NULL ? strlen(key) : 0;
    struct sockaddr_storage addr;
    socklen_t len;

    if (key_len > TCP_MD5_KEY_MAX)
        return -EINVAL;
    addr = endpoint_to_scoped_sockaddr((struct endpoint){peer, 0}, scope, &len);
    memcpy(&sig.tcpm_addr, &addr, len);
    sig.tcpm_keylen = (uint16_t)key_len;
    if (key_len > 0)
        memcpy(sig.tcpm_key, key, key_len);
    return setsockopt(fd, IPPROTO_TCP, TCP_MD5SIG, &sig, sizeof(sig)) < 0 ? -errno : 0;
}

int tcp_set_ttl(int fd, uint8_t ttl, uint8_t min_ttl)
{
    bool v4 = family_of(fd) == AF_INET;
    int level = v4 ? IPPROTO_IP : IPPROTO_IPV6;
    int r = set_option(fd, level, v4 ? IP_TTL : IPV6_UNICAST_HOPS, ttl);

    if (r < 0)
        return r;
    return set_option(fd, level, v4 ? IP_MINTTL : IPV6_MINHOPCOUNT, min_ttl);
}

static int bind_source(int fd, const struct tcp_how *how, struct err *err)
{
    socklen_t len;
    struct sockaddr_storage from;

    if (how->source.family == IP_NONE)
        return 0;
    from = endpoint_to_scoped_sockaddr((struct endpoint){how->source, 0}, how->scope, &len);
    if (bind(fd, (struct sockaddr *)&from, len) >= 0)
        return 0;
    if (errno == EADDRNOTAVAIL)
        return err_set(err, -errno, "source address %s: no interface has it",
                       ip_format(how->source).s);
    return err_set(err, -errno, "source address %s: %s", ip_format(how->source).s, strerror(errno));
}

/* Sets all options that must be set before the first SYN. */
static int prepare(int fd, struct endpoint to, const struct tcp_how *how, struct err *err)
{
    int r = set_common(fd, family_of(fd));

    if (r < 0)
        return err_set(err, r, "socket options: %s", strerror(-r));
    r = tcp_set_ttl(fd, how->ttl, how->min_ttl);
    if (r < 0)
        return err_set(err, r, "TTL: %s", strerror(-r));
    r = endpoint_bind_device(fd, how->device);
    if (r < 0)
        return err_set(err, r, "device %s: %s", how->device, strerror(-r));
    if (how->md5 != NULL && how->md5[0] != '\0') {
        r = set_md5(fd, to.ip, how->scope, how->md5);
        if (r < 0)
            return err_set(err, r, "TCP MD5 signature: %s", strerror(-r));
    }
    return bind_source(fd, how, err);
}

int tcp_dial(struct endpoint to, const struct tcp_how *how, struct err *err)
{
    socklen_t len;
    struct sockaddr_storage at = endpoint_to_scoped_sockaddr(to, how->scope, &len);
    CLEANUP(fd_closep)
    int fd = socket(at.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int r;

    if (fd < 0)
        return err_set(err, -errno, "socket: %s", strerror(errno));
    if (how->source.family != IP_NONE && how->source.family != to.ip.family)
        return err_set(err, -EAFNOSUPPORT, "source address %s: not of the peer's address family",
                       ip_format(how->source).s);
    r = prepare(fd, to, how, err);
    if (r < 0)
        return r;
    if (connect(fd, (struct sockaddr *)&at, len) < 0 && errno != EINPROGRESS)
        return err_set(err, -errno, "connect: %s", strerror(errno));
    return fd_hand_over(&fd);
}

int tcp_dialled(int fd)
{
    int error = 0;
    socklen_t len = sizeof(error);

    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
        return -errno;
    return -error;
}

/* TTL 255, since a peer may require it of the SYN-ACK (RFC 5082). */
static int prepare_listener(int fd, struct endpoint at, const char *device)
{
    int r = set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);

    if (r >= 0 && at.ip.family == IP_V6)
        r = set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (r >= 0)
        r = tcp_set_ttl(fd, TTL_MAX, 0);
    if (r >= 0)
        r = set_common(fd, family_of(fd));
    if (r >= 0)
        r = endpoint_bind_device(fd, device);
    return r;
}

int tcp_listen(struct endpoint at, const char *device, struct err *err)
{
    socklen_t len;
    struct sockaddr_storage address = endpoint_to_sockaddr(at, &len);
    CLEANUP(fd_closep)
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int r;

    if (fd < 0)
        return err_set(err, -errno, "socket: %s", strerror(errno));
    r = prepare_listener(fd, at, device);
    if (r < 0)
        return err_set(err, r, "socket options: %s", strerror(-r));
    if (bind(fd, (struct sockaddr *)&address, len) < 0 || listen(fd, BACKLOG) < 0)
        return err_set(err, -errno, "listen on %s: %s", endpoint_format(at).s, strerror(errno));
    return fd_hand_over(&fd);
}

int tcp_listen_md5(int fd, struct ip peer, uint32_t scope, const char *md5)
{
    int r = set_md5(fd, peer, scope, md5);

    return r == -ENOENT ? 0 : r; /* there was no key to remove */
}

/* True for errors of a single connection, not of the listener. */
static bool is_lost_connection(int error)
{
    switch (error) {
    case EINTR:
    case ECONNABORTED:
    case EPROTO:
    case ENETDOWN:
    case ENETUNREACH:
    case EHOSTDOWN:
    case EHOSTUNREACH:
    case ENONET:
        return true;
    default:
        return false;
    }
}

int tcp_accept(int fd, struct endpoint *ret_from, uint32_t *ret_scope)
{
    for (;;) {
        struct sockaddr_storage from = {0};
        socklen_t len = sizeof(from);
        int conn = accept4(fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (conn < 0 && is_lost_connection(errno))
            continue;
        if (conn < 0)
            return -errno;
        if (set_common(conn, from.ss_family) < 0) {
            close(conn);
            continue;
        }
        *ret_from = endpoint_from_sockaddr(&from);
        *ret_scope = 0;
        if (from.ss_family == AF_INET6)
            *ret_scope = ((const struct sockaddr_in6 *)(const void *)&from)->sin6_scope_id;
        return conn;
    }
}

bool tcp_has_md5(void)
{
    CLEANUP(fd_closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    return fd >= 0 && set_md5(fd, ip_v4(0x7f000001), 0, "probe") == 0;
}
