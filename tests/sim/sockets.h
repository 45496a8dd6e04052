/* SPDX-License-Identifier: Apache-2.0 */
/* Sockets of the simulated hosts: UDP, TCP with retransmission, and queues of frames. */
#pragma once

#include "network.h"
#include "process.h"

#include <linux/filter.h>
#include <sys/queue.h>
#include <sys/types.h>

enum socket_type { SOCKET_DATAGRAM, SOCKET_STREAM, SOCKET_FRAMES };

enum stream_state { STREAM_NEW, STREAM_LISTENS, STREAM_CONNECTS, STREAM_OPEN };

struct place {
    struct ip ip;
    uint16_t port;
};

STAILQ_HEAD(segments, segment);

/* A stream stays allocated after it is closed, since its peer refers to it. */
struct socket {
    int fd;
    int host;
    struct process *owner; /* NULL: the router */
    enum socket_type type;
    enum ip_family family;
    struct place local, remote;
    struct segments received;
    bool is_closed;

    bool shares_port;          /* SO_REUSEPORT */
    struct sock_filter *share; /* owned; returns 1 for the datagrams that this second socket gets */
    int64_t arrived;           /* of the datagram that was read last */

    enum stream_state state;
    struct socket *peer;
    struct segments unsent;
    struct alarm transmit;
    unsigned tries;
    bool is_at_end, is_shut;
    int error;
    int backlog, waiting; /* of a listener: connections that its process has not accepted */

    /* Frames: lan.c */
    uint32_t ifindex;
    uint16_t ethertype;
    struct addr_filter *filter;

    /* Called when the socket may have become readable or writable; NULL: nobody waits. */
    void (*changed)(struct socket *s);
    void *reader, *writer; /* for `changed` */
};

/* Functions that return an int or ssize_t return -errno as the system call sets it. */
struct socket *socket_open(int host, enum socket_type type, enum ip_family family);
struct socket *socket_find(int fd); /* NULL: not a simulated descriptor */
struct socket *socket_next(int host, const struct socket *after); /* NULL: the first; the end */
void socket_close(struct socket *s);
void sockets_close_all(const struct process *owner);

int socket_bind(struct socket *s, struct place at);
void socket_connect(struct socket *s, struct place to);
struct socket *socket_accept(struct socket *s); /* NULL: none waits */
void socket_shut(struct socket *s);

void socket_send_to(struct socket *s, struct place to, const void *bytes, size_t len);
ssize_t socket_write(struct socket *s, const void *bytes, size_t len);
ssize_t socket_read(struct socket *s, void *bytes, size_t cap, struct place *ret_from);
void socket_put_frame(struct socket *s, const void *bytes, size_t len); /* as received */

bool socket_is_readable(const struct socket *s);
bool socket_is_writable(const struct socket *s);
