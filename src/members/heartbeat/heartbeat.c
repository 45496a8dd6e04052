/* SPDX-License-Identifier: Apache-2.0 */
/* The socket and the timer of heartbeats, and the log. */
#include "heartbeat/heartbeat.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/stall.h"
#include "base/timer.h"
#include "net/tcp.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    PACKET_BATCH = 4 * HEARTBEAT_NODES_MAX, /* in one callback: some intervals of all nodes */
    RECEIVE_BUFFER = 1024 * 1024, /* for heartbeats that arrive while our process is stalled */
    RESTART_REPEATS = 3,
};
#define LOG_INTERVAL_NS (10 * NS_PER_SEC)

struct heartbeat_session {
    struct heartbeat_session_options options;
    struct detector *fsm;
    int fd;
    bool events_ready;
    struct event readable;
    struct timer timer;
    struct stall_watch stalls;
    struct log_limit limit_send, limit_drop;
    uint64_t version, dropped; /* at the last call of `changed`; at the last log */
};

static struct endpoint endpoint_of(struct heartbeat_addr a)
{
    return (struct endpoint){a.ip, a.port};
}

static void session_send(struct heartbeat_session *s, const struct heartbeat_datagram *d)
{
    socklen_t len;
    struct sockaddr_storage to = endpoint_to_sockaddr(endpoint_of(d->to), &len);

    if (sendto(s->fd, d->bytes, d->len, 0, (struct sockaddr *)&to, len) >= 0)
        return;
    if (log_limit_pass(&s->limit_send, mono_now().ns, LOG_INTERVAL_NS))
        log_debug("heartbeat not sent", F_S("to", ip_format(d->to.ip).s),
                  F_S("cause", strerror(errno)));
}

static void log_drops(struct heartbeat_session *s)
{
    uint64_t sum = 0;

    for (int i = 0; i < HEARTBEAT_DROPS; i++)
        sum += detector_dropped(s->fsm, (enum heartbeat_drop)i);
    if (sum == s->dropped || !log_limit_pass(&s->limit_drop, mono_now().ns, LOG_INTERVAL_NS))
        return;
    s->dropped = sum;
    log_debug("heartbeats dropped so far", F_U("count", sum),
              F_U("tag", detector_dropped(s->fsm, HEARTBEAT_DROP_TAG)),
              F_U("old", detector_dropped(s->fsm, HEARTBEAT_DROP_OLD)));
}

static void session_arm(struct heartbeat_session *s)
{
    timer_at(&s->timer, stall_expect(&s->stalls, detector_deadline(s->fsm), mono_now()));
}

/* Call it after every event of the state machine. Sends heartbeats before it calls `changed`. */
static void session_act(struct heartbeat_session *s)
{
    struct heartbeat_datagram d;

    while (detector_next(s->fsm, &d)) {
        if (d.through_gossip == 0) {
            session_send(s, &d);
            continue;
        }
        s->options.note(s->options.arg, d.through_gossip, d.bytes, d.len);
        if (d.probes_kernel)
            s->options.probe_kernel(s->options.arg, d.through_gossip);
    }
    log_drops(s);
    session_arm(s);
    if (s->version == detector_version(s->fsm))
        return;
    s->version = detector_version(s->fsm);
    s->options.changed(s->options.arg);
}

/* False if there may be more. */
static bool session_read(struct heartbeat_session *s)
{
    uint8_t bytes[HEARTBEAT_PACKET_MAX + 1]; /* one more, to recognise longer datagrams */

    for (int i = 0; i < PACKET_BATCH; i++) {
        ssize_t n = recv(s->fd, bytes, sizeof(bytes), 0);

        if (n < 0 && errno == EAGAIN)
            return true;
        if (n >= 0) /* else an ICMP error for a heartbeat that we sent; reading cleared it */
            detector_on_packet(s->fsm, mono_now(), bytes, (size_t)n);
    }
    return false;
}

static void session_on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct heartbeat_session *s = arg;

    (void)fd;
    (void)what;
    (void)session_read(s); /* the loop calls again */
    session_act(s);
}

/* Reads all heartbeats that have arrived before a node can be missed. */
static void session_on_timer(void *arg)
{
    struct heartbeat_session *s = arg;

    if (session_read(s))
        detector_tick(s->fsm, mono_now());
    else
        detector_beat(s->fsm, mono_now());
    session_act(s);
}

static int session_open(struct heartbeat_session *s, struct err *err)
{
    const struct heartbeat_addr at = s->options.bind;
    int size = RECEIVE_BUFFER;

    s->fd = endpoint_bind(endpoint_of(at), SOCK_DGRAM);
    if (s->fd < 0)
        return err_set(err, s->fd, "heartbeats on UDP %s port %u: %s", ip_format(at.ip).s, at.port,
                       strerror(-s->fd));
    /* The kernel may limit the size; a smaller buffer works, too. */
    (void)setsockopt(s->fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
    return 0;
}

/* With the highest priority of the loop, so that heartbeats are not late. */
static int session_watch(struct heartbeat_session *s, struct err *err)
{
    struct event_base *base = s->options.base;

    event_assign(&s->readable, base, s->fd, EV_READ | EV_PERSIST, session_on_readable, s);
    timer_init(&s->timer, base, LOOP_PRIORITY_URGENT, session_on_timer, s);
    event_priority_set(&s->readable, LOOP_PRIORITY_URGENT);
    s->events_ready = true;
    if (event_add(&s->readable, NULL) < 0)
        return err_set(err, -EINVAL, "heartbeats: event loop");
    return 0;
}

static uint64_t random_boot(void)
{
    uint64_t boot = 0;

    while (boot == 0) {
        if (getrandom(&boot, sizeof(boot), 0) != (ssize_t)sizeof(boot))
            abort();
    }
    return boot;
}

static uint64_t wall_clock_us(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now); /* cannot fail with this clock */
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)(now.tv_nsec / NS_PER_US);
}

static void session_start(struct heartbeat_session *s)
{
    const struct heartbeat_session_options *o = &s->options;
    struct heartbeat_options options = {
        .name = o->name,
        .interval_ns = o->interval_ns,
        .count = o->count,
        .is_auto = o->is_auto,
        .is_timeout_fixed = o->is_timeout_fixed,
        .boot = random_boot(),
        .clock_us = wall_clock_us(),
        .key = heartbeat_key_from_secret(o->secret, o->secret_len),
    };

    if (!options.key.secret)
        log_warn("no memberlist secret: heartbeats are not authenticated");
    s->fsm = detector_new(&options, mono_now());
    OPENSSL_cleanse(&options.key, sizeof(options.key)); /* the state machine has a copy */
    /* They belong to the caller. */
    s->options.secret = NULL;
    s->options.name = NULL;
}

int heartbeat_session_new(struct heartbeat_session **ret,
                          const struct heartbeat_session_options *options, struct err *err)
{
    CLEANUP(heartbeat_session_freep) struct heartbeat_session *s = xcalloc(1, sizeof(*s));
    int r;

    s->options = *options;
    s->fd = -1;
    r = session_open(s, err);
    if (r < 0)
        return r;
    r = session_watch(s, err);
    if (r < 0)
        return r;
    session_start(s);
    session_arm(s);
    *ret = TAKE(s);
    return 0;
}

struct heartbeat_session *heartbeat_session_free(struct heartbeat_session *s)
{
    if (s == NULL)
        return NULL;
    if (s->events_ready) {
        event_del(&s->readable);
        timer_stop(&s->timer);
    }
    detector_free(s->fsm);
    fd_closep(&s->fd);
    free(s);
    return NULL;
}

const char *heartbeat_session_set_peers(struct heartbeat_session *s,
                                        const struct heartbeat_peer *peers, size_t count)
{
    const char *obstacle = detector_set_peers(s->fsm, mono_now(), peers, count);

    session_act(s);
    return obstacle;
}

bool heartbeat_session_take_note(struct heartbeat_session *s, const uint8_t *bytes, size_t len)
{
    if (!heartbeat_is(HEARTBEAT_QUESTION, bytes, len))
        return false;
    detector_on_question(s->fsm, mono_now(), bytes, len);
    session_act(s);
    return true;
}

void heartbeat_session_on_kernel(struct heartbeat_session *s, uint64_t id)
{
    detector_on_kernel(s->fsm, mono_now(), id);
    session_act(s);
}

void heartbeat_session_set_ignored(struct heartbeat_session *s, bool is_ignored)
{
    detector_set_ignored(s->fsm, is_ignored);
}

void heartbeat_session_set_no_carrier(struct heartbeat_session *s, bool no_carrier)
{
    detector_set_no_carrier(s->fsm, no_carrier);
}

/* The next heartbeat carries the request. */
void heartbeat_session_request_timeout(struct heartbeat_session *s, int64_t timeout_ns)
{
    detector_request_timeout(s->fsm, timeout_ns);
}

/* The process may end before the next interval, so the heartbeats are repeated against loss. */
void heartbeat_session_announce_restart(struct heartbeat_session *s)
{
    for (int i = 0; i < RESTART_REPEATS; i++) {
        detector_announce_restart(s->fsm);
        session_act(s);
    }
}

const struct detector *heartbeat_session_state(const struct heartbeat_session *s)
{
    return s->fsm;
}

struct mono heartbeat_session_stall_ended(const struct heartbeat_session *s, struct mono now)
{
    return stall_ended(&s->stalls, now);
}
