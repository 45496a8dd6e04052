/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_socket.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "heartbeat/news_filter.h"
#include "net/arrivals.h"
#include "net/tcp.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

enum {
    AT_ONCE = 16,                           /* datagrams of one system call */
    PACKET_BATCH = 4 * HEARTBEAT_NODES_MAX, /* in one callback: some intervals of all nodes */
    RECEIVE_BUFFER = 1024 * 1024, /* for heartbeats that arrive while our process is stalled */
};
#define CLOCK_STEP_NS NS_PER_MS
#define AWAKE_NS NS_PER_SEC /* after a datagram whose time of arrival is unknown */

enum { ROUTINE, NEWS, SOCKETS }; /* the results of the news filter */

struct heartbeat_socket {
    struct heartbeat_socket_options options;
    int fds[SOCKETS]; /* -1: none */
    struct event events[SOCKETS];
    struct arrivals *arrivals; /* NULL: it never dozes */
    struct mono dozes_until, awake_until;
    struct mono read_at;
    int64_t wall_ns; /* how far the wall clock was ahead of ours at `read_at` */
    uint8_t bytes[AT_ONCE][HEARTBEAT_PACKET_MAX + 1]; /* one more, to recognise longer datagrams */
};

static struct endpoint endpoint_of(struct heartbeat_addr a)
{
    return (struct endpoint){a.ip, a.port};
}

/* MSG_CONFIRM keeps the kernel from checking the peer by ARP or NDP. It would check all peers in
 * the same second, which exceeds the limit of a switch with Dynamic ARP Inspection. */
int heartbeat_socket_send(const struct heartbeat_socket *s, const struct heartbeat_datagram *d)
{
    socklen_t len;
    struct sockaddr_storage to = endpoint_to_sockaddr(endpoint_of(d->to), &len);
    const int flags = d->is_confirmed ? MSG_CONFIRM : 0;

    return sendto(s->fds[ROUTINE], d->bytes, d->len, flags, (struct sockaddr *)&to, len) < 0
               ? -errno
               : 0;
}

/* --- receiving --- */

static uint32_t interface_of(const struct msghdr *m)
{
    const struct cmsghdr *c = CMSG_FIRSTHDR(m);
    struct in6_pktinfo v6 = {0};
    struct in_pktinfo v4 = {0};

    if (c != NULL && c->cmsg_len == CMSG_LEN(sizeof(v4)))
        memcpy(&v4, CMSG_DATA(c), sizeof(v4));
    if (c != NULL && c->cmsg_len == CMSG_LEN(sizeof(v6)))
        memcpy(&v6, CMSG_DATA(c), sizeof(v6));
    return (uint32_t)v4.ipi_ifindex | v6.ipi6_ifindex;
}

/* The kernel's timestamp is of the wall clock. It is useless if that clock was set meanwhile. */
static struct mono arrival(struct heartbeat_socket *s, const struct mmsghdr *m, int64_t wall_ns,
                           struct mono now)
{
    const int64_t stamp_ns = arrivals_take(s->arrivals, interface_of(&m->msg_hdr),
                                           m->msg_hdr.msg_iov->iov_base, m->msg_len);
    const struct mono at = {stamp_ns - wall_ns};

    if (stamp_ns == 0)
        s->awake_until = mono_add(now, AWAKE_NS);
    if (stamp_ns == 0 || !mono_is_set(s->dozes_until) ||
        llabs(wall_ns - s->wall_ns) > CLOCK_STEP_NS)
        return now;
    return mono_before(at, mono_earlier(now, s->dozes_until)) ? at : now;
}

/* Returns the number of datagrams. */
static int read_some(struct heartbeat_socket *s, int fd, int64_t wall_ns)
{
    alignas(struct cmsghdr) uint8_t infos[AT_ONCE][CMSG_SPACE(sizeof(struct in6_pktinfo))];
    struct mmsghdr m[AT_ONCE];
    struct iovec v[AT_ONCE];
    int n;

    for (int i = 0; i < AT_ONCE; i++) {
        v[i] = (struct iovec){s->bytes[i], sizeof(s->bytes[i])};
        m[i].msg_hdr = (struct msghdr){.msg_iov = &v[i],
                                       .msg_iovlen = 1,
                                       .msg_control = infos[i],
                                       .msg_controllen = sizeof(infos[i])};
    }
    n = recvmmsg(fd, m, AT_ONCE, 0, NULL);
    for (int i = 0; i < n; i++) {
        CLEANUP(sanitizer_release)
        const uint8_t *packet = sanitizer_isolate(s->bytes[i], m[i].msg_len);
        const struct mono now = mono_now();
        const struct mono at =
            fd == s->fds[ROUTINE] && s->arrivals != NULL ? arrival(s, &m[i], wall_ns, now) : now;

        s->read_at = mono_before(s->read_at, at) ? at : s->read_at;
        s->options.received(s->options.arg, s->read_at, packet, m[i].msg_len);
    }
    return n < 0 ? 0 : n;
}

static bool read_socket(struct heartbeat_socket *s, int fd, int64_t wall_ns)
{
    for (int i = 0; i < PACKET_BATCH / AT_ONCE; i++) {
        if (fd < 0 || read_some(s, fd, wall_ns) < AT_ONCE)
            return true;
    }
    return false;
}

bool heartbeat_socket_read(struct heartbeat_socket *s)
{
    struct timespec wall = {0};
    int64_t wall_ns;
    bool is_empty;

    (void)clock_gettime(CLOCK_REALTIME, &wall); /* cannot fail with this clock */
    wall_ns = wall.tv_sec * NS_PER_SEC + wall.tv_nsec - mono_now().ns;
    is_empty = read_socket(s, s->fds[ROUTINE], wall_ns);
    s->read_at = mono_now(); /* news take effect when they are read */
    is_empty = read_socket(s, s->fds[NEWS], wall_ns) && is_empty;
    s->wall_ns = wall_ns;
    return is_empty;
}

void heartbeat_socket_catch_up(struct heartbeat_socket *s)
{
    if (mono_is_set(s->dozes_until))
        (void)heartbeat_socket_read(s); /* the next round reads the rest */
}

void heartbeat_socket_doze(struct heartbeat_socket *s, struct mono until)
{
    if (s->fds[NEWS] < 0)
        return;
    if (mono_before(s->read_at, s->awake_until))
        until = (struct mono){0};
    if (mono_is_set(until) && !mono_is_set(s->dozes_until))
        (void)event_del(&s->events[ROUTINE]);
    if (!mono_is_set(until) && mono_is_set(s->dozes_until))
        (void)event_add(&s->events[ROUTINE], NULL); /* fails only without memory */
    s->dozes_until = until;
    arrivals_doze(s->arrivals, mono_is_set(until));
}

static void on_readable(evutil_socket_t, short, void *arg)
{
    const struct heartbeat_socket *s = arg;

    s->options.readable(s->options.arg);
}

/* --- opening and closing --- */

/* The first socket shares the port only after its bind, which still fails if the port is taken. */
NODISCARD static int open_news(int routine_fd, struct heartbeat_addr addr)
{
    struct sock_filter code[NEWS_FILTER_MAX];
    const struct sock_fprog program = {(unsigned short)news_filter_write(code), code};
    socklen_t len;
    struct sockaddr_storage at = endpoint_to_sockaddr(endpoint_of(addr), &len);
    CLEANUP(fd_closep) int fd = socket(at.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool is_v4 = at.ss_family == AF_INET;
    const int on = 1;

    if (fd < 0 ||
        setsockopt(routine_fd, is_v4 ? IPPROTO_IP : IPPROTO_IPV6,
                   is_v4 ? IP_PKTINFO : IPV6_RECVPKTINFO, &on, sizeof(on)) < 0 ||
        setsockopt(routine_fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) < 0 ||
        bind(fd, (struct sockaddr *)&at, len) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof(program)) < 0)
        return -errno;
    return fd_hand_over(&fd);
}

/* With the highest priority of the loop, so that heartbeats are not late. */
static bool watch(struct heartbeat_socket *s, int which, int fd_take)
{
    const int size = RECEIVE_BUFFER;

    /* The kernel may limit the size; a smaller buffer works, too. */
    (void)setsockopt(fd_take, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
    s->fds[which] = fd_take;
    event_assign(&s->events[which], s->options.base, fd_take, EV_READ | EV_PERSIST, on_readable, s);
    event_priority_set(&s->events[which], LOOP_PRIORITY_URGENT);
    return event_add(&s->events[which], NULL) == 0;
}

int heartbeat_socket_new(struct heartbeat_socket **ret,
                         const struct heartbeat_socket_options *options, struct err *err)
{
    CLEANUP(heartbeat_socket_freep) struct heartbeat_socket *s = xcalloc(1, sizeof(*s));
    const struct heartbeat_addr at = options->bind;
    int fd = endpoint_bind(endpoint_of(at), SOCK_DGRAM);

    s->options = *options;
    s->fds[ROUTINE] = s->fds[NEWS] = -1;
    if (fd < 0)
        return err_set(err, fd, "heartbeats on UDP %s port %u: %s", ip_format(at.ip).s, at.port,
                       strerror(-fd));
    if (!watch(s, ROUTINE, fd))
        return err_set(err, -EINVAL, "heartbeats: event loop");
    if (options->taps != NULL) {
        s->arrivals = arrivals_new(options->taps, at.ip.family, at.port);
        fd = s->arrivals != NULL ? open_news(fd, at) : -errno;
        if (fd < 0)
            log_debug("each heartbeat will wake this process", F_S("cause", strerror(-fd)));
        else if (!watch(s, NEWS, fd))
            return err_set(err, -EINVAL, "heartbeats: event loop");
    }
    *ret = TAKE(s);
    return 0;
}

struct heartbeat_socket *heartbeat_socket_free(struct heartbeat_socket *s)
{
    for (int i = 0; s != NULL && i < SOCKETS; i++) {
        if (s->fds[i] >= 0)
            event_del(&s->events[i]);
        fd_closep(&s->fds[i]);
    }
    if (s != NULL)
        arrivals_free(s->arrivals);
    free(s);
    return NULL;
}
