/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sockets: endpoints (address and port), and TCP with the options that BGP needs: MD5 signatures
 * (RFC 2385), TTL and minimum TTL (RFC 5082), source address and device. All sockets are
 * non-blocking and close-on-exec; those of BGP also have TCP_NODELAY and DSCP CS6.
 */
#pragma once

#include <stdint.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"

/* --- endpoints --- */

struct endpoint {
    struct ip ip; /* never IP_NONE */
    uint16_t port;
};

/* "198.18.0.1:7946", "[2001:db8::1]:7946" */
struct endpoint_text {
    char s[IP_TEXT_MAX + 9];
};
struct endpoint_text endpoint_format(struct endpoint e);

struct sockaddr_storage endpoint_to_sockaddr(struct endpoint e, socklen_t *ret_len);
/* `scope`: ifindex for a link-local address. */
struct sockaddr_storage endpoint_to_scoped_sockaddr(struct endpoint e, uint32_t scope,
                                                    socklen_t *ret_len);
struct endpoint endpoint_from_sockaddr(const struct sockaddr_storage *a); /* AF_INET or AF_INET6 */

/* Returns a bound socket of that type, or -errno. A listener can bind while connections of its
 * predecessor are still closing. */
NODISCARD int endpoint_bind(struct endpoint e, int type);
/* `device`: a VRF or an interface; "" or NULL: none. 0 or -errno. */
NODISCARD int endpoint_bind_device(int fd, const char *device);
NODISCARD int endpoint_bind_interface(int fd, uint32_t ifindex); /* 0: none */
struct endpoint endpoint_local(int fd); /* the socket's own address; IP_NONE: none */

/* --- TCP for BGP --- */

enum { TCP_MD5_KEY_MAX = 80 };

struct tcp_how {
    struct ip source;   /* an address of this host; IP_NONE: the kernel chooses */
    uint32_t scope;     /* ifindex for a link-local peer; 0: none */
    const char *device; /* VRF or interface to bind to; "" or NULL: none */
    const char *md5;    /* at most TCP_MD5_KEY_MAX bytes; "" or NULL: none */
    uint8_t ttl;        /* 1..255 */
    uint8_t min_ttl;    /* minimum TTL of received packets (GTSM); 0: any */
};

/* Starts to connect. When the socket becomes writable, tcp_dialled has the result. -errno; `err`
 * says what failed ("source address 192.0.2.9: no interface has it"). */
NODISCARD int tcp_dial(struct endpoint to, const struct tcp_how *how, struct err *err);
/* 0 when the connection is established, else -errno. */
NODISCARD int tcp_dialled(int fd);

/* Listens on one port for one address family; an IPv6 listener accepts no IPv4 connections. `at`
 * must have an address: the unspecified one stands for all. */
NODISCARD int tcp_listen(struct endpoint at, const char *device, struct err *err);
/* Sets the key of a peer; "" or NULL removes it. Must be set before the peer's SYN arrives. `scope`
 * as in tcp_how. 0 or -errno. */
NODISCARD int tcp_listen_md5(int fd, struct ip peer, uint32_t scope, const char *md5);
/* Returns the next connection, or -EAGAIN. Closes and skips unusable ones. */
NODISCARD int tcp_accept(int fd, struct endpoint *ret_from, uint32_t *ret_scope);

/* Changes an open connection. 0 or -errno. */
NODISCARD int tcp_set_ttl(int fd, uint8_t ttl, uint8_t min_ttl);

/* Whether the kernel was built with MD5 signatures. */
bool tcp_has_md5(void);

/* --- TCP for HTTP servers --- */

/* Returns a listening socket or -errno. `address` "": all addresses of both families. */
NODISCARD int listen_open(const char *address, uint16_t port);
