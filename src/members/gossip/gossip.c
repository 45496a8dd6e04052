/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip on real sockets: TCP connections, each with a frame and a frame back; then the session,
 * which connects UDP, TCP and the timer with the state machine (gossip_fsm.h).
 */
#include "gossip/gossip.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/stall.h"
#include "base/timer.h"
#include "net/listener.h"
#include "net/tcp.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

DEFINE_CLEANUP(struct gossip_session, gossip_session_free);

/* --- connections --- */

enum { CHUNK = 4096, CHUNKS_MAX = 16 /* in one callback */ };

enum {
    GOSSIP_ACCEPTED_MAX = 128, /* connections that peers opened; as in memberlist */
};

/* A frame cannot be authenticated until it is complete. The incomplete frames of each origin share
 * an allowance, so that strangers cannot use up that of the peers. */
enum origin {
    ORIGIN_OWN,  /* this node opened the connection */
    ORIGIN_PEER, /* the IP of a member or a seed, which the Pods of that node may use, too */
    ORIGIN_STRANGER,
};
enum { ORIGINS = ORIGIN_STRANGER + 1 };
#define ALLOWANCE_MAX ((size_t)64 << 20)
#define ALLOWANCE_MIN ((size_t)256 << 10)
#define NODE_BYTES ((size_t)512) /* a generous size of a node in a compressed member list */
enum { FRAMES_AT_ONCE = 4 };

/* Events of connections, handled by the session. They must not free the connection. */
struct gossip_conn_ops {
    /* A frame on a connection that a peer opened. *ret_answer may stay empty. */
    void (*request)(void *arg, struct gossip_addr from, struct gossip_part frame,
                    struct gossip_blob *ret_answer);
    void (*bad_request)(void *arg, enum gossip_reading why, struct gossip_blob *ret_answer);
    /* On a connection of ours: it is open, and *request may be replaced; the reply, or the end
     * without one. */
    void (*connected)(void *arg, uint32_t stream, struct gossip_blob *request);
    void (*reply)(void *arg, uint32_t stream, struct gossip_part frame);
    void (*lost)(void *arg, uint32_t stream);
    size_t (*allowance)(void *arg, enum origin origin); /* in bytes */
};

struct gossip_conn {
    struct gossip_conns *all;
    struct gossip_conn *next, *prev;
    struct bufferevent *stream_events;
    struct timer timer; /* for the whole exchange */
    struct gossip_reader reader;
    struct gossip_blob request; /* to send when a connection of ours is open */
    struct gossip_addr from;    /* the other end */
    uint32_t stream;            /* of a connection of ours; 0: accepted */
    enum origin origin;
    bool answering; /* the answer is being sent; then it closes */
};

struct gossip_conns {
    struct event_base *base;
    int64_t timeout_ns;
    const struct gossip_conn_ops *ops;
    void *arg;
    struct gossip_conn *open, *closed; /* lists; `closed` is freed after the round of the loop */
    struct timer reap;
    size_t accepted;
    size_t buffered[ORIGINS];
    struct log_limit limit_bytes;
};

static void list_add(struct gossip_conn **list, struct gossip_conn *c)
{
    c->prev = NULL;
    c->next = *list;
    if (*list != NULL)
        (*list)->prev = c;
    *list = c;
}

static void list_del(struct gossip_conn **list, struct gossip_conn *c)
{
    if (c->prev != NULL)
        c->prev->next = c->next;
    else
        *list = c->next;
    if (c->next != NULL)
        c->next->prev = c->prev;
}

static void conn_free(struct gossip_conn *c)
{
    bufferevent_free(c->stream_events);
    gossip_reader_done(&c->reader);
    gossip_blob_done(&c->request);
    free(c);
}

static void reap(void *arg)
{
    struct gossip_conns *all = arg;

    while (all->closed != NULL) {
        struct gossip_conn *c = all->closed;

        list_del(&all->closed, c);
        conn_free(c);
    }
}

/* Frees it after the round of the loop, since this may be called from its own callback. */
static void conn_close(struct gossip_conn *c)
{
    struct gossip_conns *all = c->all;

    bufferevent_setcb(c->stream_events, NULL, NULL, NULL, NULL);
    (void)bufferevent_disable(c->stream_events, EV_READ | EV_WRITE); /* closed anyway */
    timer_stop(&c->timer);
    all->accepted -= c->stream == 0 ? 1 : 0;
    all->buffered[c->origin] -= c->reader.len;
    list_del(&all->open, c);
    list_add(&all->closed, c);
    timer_soon(&all->reap);
}

static void conn_fail(struct gossip_conn *c)
{
    struct gossip_conns *all = c->all;
    uint32_t stream = c->stream;

    conn_close(c);
    if (stream != 0)
        all->ops->lost(all->arg, stream);
}

/* Sends the answer, then closes the connection. The peer may have shut down its side already. */
static void conn_answer(struct gossip_conn *c, struct gossip_blob *answer)
{
    c->answering = true;
    c->all->buffered[c->origin] -= c->reader.len;
    gossip_reader_done(&c->reader);
    (void)bufferevent_disable(c->stream_events, EV_READ); /* ignore the end of its side */
    if (answer->len == 0 || bufferevent_write(c->stream_events, answer->bytes, answer->len) < 0)
        conn_close(c);
    gossip_blob_done(answer);
}

static void conn_whole(struct gossip_conn *c)
{
    const struct gossip_conns *all = c->all;
    struct gossip_part frame = {c->reader.bytes, c->reader.len};
    struct gossip_blob answer = {0};

    if (c->stream == 0) {
        all->ops->request(all->arg, c->from, frame, &answer);
        conn_answer(c, &answer);
        return;
    }
    conn_close(c); /* the frame is valid until the end of the round */
    all->ops->reply(all->arg, c->stream, frame);
}

static void conn_bad(struct gossip_conn *c, enum gossip_reading why)
{
    struct gossip_blob answer = {0};

    if (c->stream != 0) {
        conn_fail(c);
        return;
    }
    c->all->ops->bad_request(c->all->arg, why, &answer);
    conn_answer(c, &answer);
}

/* Beyond the allowance, refuses the largest frame of the same origin. Returns false if that is the
 * frame of `c`. */
static bool conn_make_room(struct gossip_conn *c)
{
    struct gossip_conns *all = c->all;
    const size_t allowance = all->ops->allowance(all->arg, c->origin);
    struct gossip_conn *largest = c;

    if (all->buffered[c->origin] <= allowance)
        return true;
    for (struct gossip_conn *k = all->open; k != NULL && c->origin != ORIGIN_OWN; k = k->next) {
        if (k->origin == c->origin && k->reader.len > largest->reader.len)
            largest = k;
    }
    if (log_limit_pass(&all->limit_bytes, mono_now().ns, 10 * NS_PER_SEC))
        log_warn("incomplete gossip messages have too many bytes together, refusing one",
                 F_S("peer", ip_format(largest->from.ip).s), F_U("limit", allowance));
    conn_bad(largest, GOSSIP_READ_TOO_LARGE);
    return largest != c;
}

static void conn_on_readable(struct bufferevent *b, void *arg)
{
    struct gossip_conn *c = arg;
    struct gossip_conns *all = c->all;
    uint8_t chunk[CHUNK];

    for (int i = 0; i < CHUNKS_MAX; i++) {
        size_t n = bufferevent_read(b, chunk, sizeof(chunk)), before = c->reader.len;
        enum gossip_reading reading;

        if (n == 0 || c->answering)
            return;
        reading = gossip_reader_feed(&c->reader, chunk, n);
        all->buffered[c->origin] += c->reader.len - before; /* the frame may end before n */
        if (reading == GOSSIP_READ_MORE && !conn_make_room(c))
            return;
        if (reading == GOSSIP_READ_MORE)
            continue;
        if (reading == GOSSIP_READ_WHOLE)
            conn_whole(c);
        else
            conn_bad(c, reading);
        return;
    }
    if (evbuffer_get_length(bufferevent_get_input(b)) > 0)
        bufferevent_trigger(b, EV_READ, BEV_OPT_DEFER_CALLBACKS);
}

static void conn_on_written(struct bufferevent *b, void *arg)
{
    struct gossip_conn *c = arg;

    if (c->answering && evbuffer_get_length(bufferevent_get_output(b)) == 0)
        conn_close(c);
}

static void conn_on_event(struct bufferevent *b, short what, void *arg)
{
    struct gossip_conn *c = arg;

    if ((what & (BEV_EVENT_EOF | BEV_EVENT_ERROR | BEV_EVENT_TIMEOUT)) != 0) {
        conn_fail(c);
    } else if ((what & BEV_EVENT_CONNECTED) != 0) {
        c->all->ops->connected(c->all->arg, c->stream, &c->request);
        (void)bufferevent_write(b, c->request.bytes, c->request.len); /* else it times out */
        gossip_blob_done(&c->request);
    }
}

static void conn_on_timeout(void *arg)
{
    conn_fail(arg);
}

/* fd_take -1: to be connected. NULL: failed. */
static struct gossip_conn *conn_new(struct gossip_conns *all, int fd_take)
{
    struct bufferevent *b = bufferevent_socket_new(all->base, fd_take, BEV_OPT_CLOSE_ON_FREE);
    struct gossip_conn *c;

    if (b == NULL) {
        if (fd_take >= 0)
            close(fd_take);
        return NULL;
    }
    c = xcalloc(1, sizeof(*c));
    c->all = all;
    c->stream_events = b;
    gossip_reader_init(&c->reader, GOSSIP_FRAME_MAX);
    bufferevent_setcb(b, conn_on_readable, conn_on_written, conn_on_event, c);
    bufferevent_setwatermark(b, EV_READ, 0, (size_t)CHUNK * CHUNKS_MAX);
    timer_init(&c->timer, all->base, LOOP_PRIORITY_USUAL, conn_on_timeout, c);
    timer_in(&c->timer, all->timeout_ns);
    list_add(&all->open, c);
    return c;
}

static struct gossip_conns *conns_new(struct event_base *base, int64_t timeout_ns,
                                      const struct gossip_conn_ops *ops, void *arg)
{
    struct gossip_conns *all = xcalloc(1, sizeof(*all));

    all->base = base;
    all->timeout_ns = timeout_ns;
    all->ops = ops;
    all->arg = arg;
    timer_init(&all->reap, base, LOOP_PRIORITY_USUAL, reap, all);
    return all;
}

/* Closes all connections, without calls of `ops`. */
static struct gossip_conns *conns_free(struct gossip_conns *all)
{
    if (all == NULL)
        return NULL;
    while (all->open != NULL)
        conn_close(all->open);
    timer_stop(&all->reap);
    reap(all);
    free(all);
    return NULL;
}

static void conns_accept(struct gossip_conns *all, int fd_take, struct gossip_addr from,
                         enum origin origin)
{
    struct gossip_conn *c = conn_new(all, fd_take);

    if (c == NULL)
        return;
    all->accepted++;
    c->from = from;
    c->origin = origin;
    (void)bufferevent_enable(c->stream_events, EV_READ | EV_WRITE); /* else it times out */
}

static int conn_worth(const struct gossip_conn *c)
{
    return c->answering ? 2 : c->origin == ORIGIN_PEER ? 1 : 0;
}

/* The oldest of the accepted connections that are worth least; NULL if there is none. */
static struct gossip_conn *conns_least_useful(const struct gossip_conns *all)
{
    struct gossip_conn *found = NULL;

    for (struct gossip_conn *c = all->open; c != NULL; c = c->next) {
        if (c->origin != ORIGIN_OWN && (found == NULL || conn_worth(c) <= conn_worth(found)))
            found = c;
    }
    return found;
}

/* Opens a connection and sends `bytes`. After a failure `lost` is called, but not from this
 * call. */
static void conns_open(struct gossip_conns *all, uint32_t stream, struct gossip_addr to,
                       struct gossip_part bytes)
{
    socklen_t len;
    struct sockaddr_storage at = endpoint_to_sockaddr((struct endpoint){to.ip, to.port}, &len);
    struct gossip_conn *c = conn_new(all, -1);

    if (c == NULL)
        return; /* the state machine has its own deadline */
    c->stream = stream;
    c->from = to;
    if (bufferevent_socket_connect(c->stream_events, (struct sockaddr *)&at, (int)len) < 0) {
        timer_soon(&c->timer);
        return;
    }
    c->request = gossip_blob_of(bytes);
    (void)bufferevent_enable(c->stream_events, EV_READ | EV_WRITE); /* else it times out */
}

/* Without calls of `ops`. */
static void conns_close(struct gossip_conns *all, uint32_t stream)
{
    struct gossip_conn *c = all->open;

    while (c != NULL && (c->stream != stream || stream == 0))
        c = c->next;
    if (c != NULL)
        conn_close(c);
}

/* --- the session --- */

enum {
    PACKET_BATCH = 16, /* datagrams in one callback */
    /* While this process is stalled, its peers probe the kernel with empty connections. These stay
     * in the queue, and a kernel whose queue is full looks dead. net.core.somaxconn caps this. */
    BACKLOG = 4096,
    RECEIVE_BUFFER = 2 * 1024 * 1024, /* so that acks are not lost in a burst of gossip */
};
#define LOG_INTERVAL_NS (1 * NS_PER_SEC)
#define REFUSED_INTERVAL_NS (10 * NS_PER_SEC)
enum { BLOCKED_PROBES = 3 };

struct gossip_session {
    struct gossip_session_options options;
    struct gossip_keyring keys;
    struct gossip *fsm;
    struct gossip_conns *conns;
    int udp, listener;
    bool events_ready, is_admitted;
    bool is_acting; /* session_act is running */
    struct event udp_event;
    struct listener accepts;
    size_t shared_len; /* of the state that this node shares */
    struct timer timer;
    struct stall_watch stalls;
    uint8_t *packet; /* GOSSIP_PACKET_MAX bytes to receive into */
    struct log_limit limit_send, limit_peer, limit_drop, limit_refused, limit_conflict, limit_full;
    uint64_t dropped, refused; /* as logged last */
    struct mono refused_at;
    unsigned tcp_only; /* probes that only TCP has answered since the last datagram arrived */
};

static struct endpoint endpoint_of(struct gossip_addr a)
{
    return (struct endpoint){a.ip, a.port};
}

static struct endpoint_text addr_format(struct gossip_addr a)
{
    return endpoint_format(endpoint_of(a));
}

static struct gossip_addr addr_of(const struct sockaddr_storage *from)
{
    struct endpoint e = endpoint_from_sockaddr(from);

    return (struct gossip_addr){e.ip, e.port};
}

/* --- the session: actions of the state machine --- */

/* For nonces. getrandom does not return less than requested up to 256 bytes. */
static void session_random(void *, void *bytes, size_t len)
{
    if (getrandom(bytes, len, 0) != (ssize_t)len)
        abort();
}

static void session_send(struct gossip_session *s, const struct gossip_action *a)
{
    socklen_t len;
    struct sockaddr_storage to = endpoint_to_sockaddr(endpoint_of(a->addr), &len);

    if (sendto(s->udp, a->bytes.bytes, a->bytes.len, 0, (struct sockaddr *)&to, len) >= 0)
        return;
    if (log_limit_pass(&s->limit_send, mono_now().ns, LOG_INTERVAL_NS))
        log_debug("gossip datagram not sent", F_S("to", addr_format(a->addr).s),
                  F_S("cause", strerror(errno)));
}

/* Speakers do not start at the same moment, so a partial join is normal. It is repeated. */
static void log_join_done(const struct gossip_action *a)
{
    if (a->count == a->expected)
        log_info("memberlist join successfully", F_U("nodes", a->count));
    else
        log_info("partial join", F_U("joined", a->count), F_U("expected", a->expected));
}

static void log_peer(struct gossip_session *s, const struct gossip_action *a, const char *message)
{
    if (log_limit_pass(&s->limit_peer, mono_now().ns, LOG_INTERVAL_NS))
        log_warn(message, F_S("peer", addr_format(a->addr).s), F_S("cause", a->text));
}

static void log_conflict(struct gossip_session *s, const struct gossip_action *a)
{
    if (log_limit_pass(&s->limit_conflict, mono_now().ns, LOG_INTERVAL_NS))
        log_error("conflicting address for a node", F_S("node", a->name),
                  F_S("theirs", addr_format(a->addr).s));
}

/* Speakers that do not know the same nodes may choose different ones for an address. */
static void log_full(struct gossip_session *s, const struct gossip_action *a)
{
    if (log_limit_pass(&s->limit_full, mono_now().ns, LOG_INTERVAL_NS))
        log_error("more nodes than gossip can hold, ignoring one", F_S("node", a->name),
                  F_U("limit", GOSSIP_KNOWN_MAX), F_U("unlogged", s->limit_full.suppressed));
}

static void tell_missed(const struct gossip_session *s)
{
    if (s->options.missed != NULL)
        s->options.missed(s->options.arg);
}

/* Callbacks may call the session, which invalidates `a`: so they are called last.
 * long: it is a flat switch with one case for each kind of action. */
static void session_perform(struct gossip_session *s, const struct gossip_action *a)
{
    switch (a->kind) {
    case GOSSIP_DO_SEND:
        session_send(s, a);
        return;
    case GOSSIP_DO_CONNECT:
        conns_open(s->conns, a->stream, a->addr, a->bytes);
        return;
    case GOSSIP_DO_CLOSE:
        conns_close(s->conns, a->stream);
        return;
    case GOSSIP_TELL_JOIN:
    case GOSSIP_TELL_LEAVE:
    case GOSSIP_TELL_UPDATE:
        if (a->kind == GOSSIP_TELL_LEAVE) /* no peer may be left that could send a datagram */
            s->tcp_only = 0;
        s->options.changed(s->options.arg, a->kind, a->name, a->addr);
        return;
    case GOSSIP_TELL_JOIN_DONE:
        log_join_done(a);
        if (s->options.joined != NULL)
            s->options.joined(s->options.arg, a->count, a->expected);
        return;
    case GOSSIP_TELL_LEFT:
        if (s->options.left != NULL)
            s->options.left(s->options.arg);
        return;
    case GOSSIP_TELL_SUSPECT:
        log_info("suspect node has failed, no acks received", F_S("node", a->name));
        return;
    case GOSSIP_TELL_FAILED:
        log_info("marking node as failed, suspect timeout reached", F_S("node", a->name),
                 F_U("confirmations", a->count));
        return;
    case GOSSIP_TELL_REFUTE:
        log_warn("refuting a report about this node", F_S("from", a->name));
        tell_missed(s);
        return;
    case GOSSIP_TELL_MISSED:
        tell_missed(s);
        return;
    case GOSSIP_TELL_CONFLICT:
        log_conflict(s, a);
        return;
    case GOSSIP_TELL_TCP_ONLY:
        log_warn("node answers over TCP, but UDP probes failed; the network may be misconfigured",
                 F_S("node", a->name));
        s->tcp_only++;
        return;
    case GOSSIP_TELL_PEER_ERROR:
        log_peer(s, a, "peer refused to exchange member lists");
        return;
    case GOSSIP_TELL_PEER_FAILED:
        log_peer(s, a, "exchange of member lists failed");
        return;
    case GOSSIP_TELL_ANSWER:
        if (s->options.answered != NULL)
            s->options.answered(s->options.arg);
        return;
    case GOSSIP_TELL_STATE:
        if (s->options.shared != NULL)
            s->options.shared(s->options.arg, a->bytes, a->age_ns);
        return;
    case GOSSIP_TELL_MESSAGE:
        if (s->options.message != NULL)
            s->options.message(s->options.arg, a->bytes);
        return;
    case GOSSIP_TELL_PARTING:
        if (s->options.parting != NULL)
            s->options.parting(s->options.arg, a->bytes);
        return;
    case GOSSIP_TELL_FULL:
        log_full(s, a);
        return;
    case GOSSIP_TELL_UDP_ONLY:
        log_warn("node answers over UDP, but not over TCP; let both pass between the nodes",
                 F_S("peer", addr_format(a->addr).s), F_U("port", a->addr.port));
        return;
    }
}

static void log_drops(struct gossip_session *s)
{
    uint64_t sum = 0;

    for (int i = 0; i < GOSSIP_DROPS; i++)
        sum += gossip_dropped(s->fsm, (enum gossip_drop)i);
    if (sum == s->dropped || !log_limit_pass(&s->limit_drop, mono_now().ns, LOG_INTERVAL_NS))
        return;
    s->dropped = sum;
    log_debug("gossip messages dropped so far", F_U("count", sum),
              F_U("key", gossip_dropped(s->fsm, GOSSIP_DROP_KEY)));
}

/* A node has another secret, or the sender does not belong to the cluster. */
static void log_refused(struct gossip_session *s)
{
    uint64_t count = gossip_dropped(s->fsm, GOSSIP_DROP_KEY);

    if (count == s->refused ||
        !log_limit_pass(&s->limit_refused, mono_now().ns, REFUSED_INTERVAL_NS))
        return;
    s->refused = count;
    s->refused_at = mono_now();
    log_warn("gossip messages refused: they are not made with our secret", F_U("count", count));
}

static void session_arm(struct gossip_session *s)
{
    const struct mono now = mono_now();

    if (s->options.resumed != NULL && mono_is_set(s->stalls.due) &&
        mono_sub(now, s->stalls.due) >= NS_PER_SEC)
        s->options.resumed(s->options.arg);
    timer_at(&s->timer, stall_expect(&s->stalls, gossip_deadline(s->fsm), now));
}

/* Call it after every event of the state machine. A callback may cause another event; its actions
 * are left to the outer call, since taking the next action frees the bytes that the callback has.
 */
static void session_act(struct gossip_session *s)
{
    struct gossip_action a;

    if (s->is_acting)
        return;
    s->is_acting = true;
    while (gossip_next_action(s->fsm, &a))
        session_perform(s, &a);
    s->is_acting = false;
    log_drops(s);
    log_refused(s);
    session_arm(s);
}

/* --- the session: events --- */

static void session_on_timer(void *arg)
{
    struct gossip_session *s = arg;
    const struct mono next = mono_add(mono_now(), s->options.profile.probe_interval_ns);

    if (s->options.watched != NULL)
        gossip_set_watched(s->fsm, s->options.watched(s->options.arg, next));
    gossip_tick(s->fsm, mono_now());
    session_act(s);
}

static void session_on_packet(evutil_socket_t fd, short, void *arg)
{
    struct gossip_session *s = arg;

    for (int i = 0; i < PACKET_BATCH; i++) {
        struct sockaddr_storage from = {0};
        socklen_t from_len = sizeof(from);
        ssize_t n =
            recvfrom(fd, s->packet, GOSSIP_PACKET_MAX, 0, (struct sockaddr *)&from, &from_len);

        if (n < 0 && errno == EAGAIN)
            break;
        if (n < 0)
            continue; /* an ICMP error for a datagram that we sent; reading cleared it */
        s->tcp_only = 0;
        gossip_on_packet(s->fsm, mono_now(), addr_of(&from),
                         (struct gossip_part){s->packet, (size_t)n});
    }
    session_act(s);
}

static int session_accept(void *arg, int listener)
{
    struct gossip_session *s = arg;
    struct sockaddr_storage from = {0};
    socklen_t from_len = sizeof(from);
    int fd = accept4(listener, (struct sockaddr *)&from, &from_len, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0)
        return -errno;
    conns_accept(s->conns, fd, addr_of(&from),
                 gossip_knows_ip(s->fsm, addr_of(&from).ip) ? ORIGIN_PEER : ORIGIN_STRANGER);
    return 0;
}

static size_t session_accepted(void *arg)
{
    const struct gossip_session *s = arg;

    return s->conns->accepted;
}

static void session_evict(void *arg)
{
    struct gossip_session *s = arg;
    struct gossip_conn *c = conns_least_useful(s->conns);

    if (c == NULL)
        return;
    if (log_limit_pass(&s->limit_peer, mono_now().ns, LOG_INTERVAL_NS))
        log_warn("too many gossip connections", F_S("peer", addr_format(c->from).s));
    conn_close(c);
}

/* A stranger may be a peer that uses another source IP, so there is room for one frame like ours.
 * A node that knows much less than its peers gets their state on the connections that it opens. */
static size_t session_allowance(void *arg, enum origin origin)
{
    const struct gossip_session *s = arg;
    const size_t frame = gossip_member_count(s->fsm) * NODE_BYTES + 2 * s->shared_len;

    switch (origin) {
    case ORIGIN_STRANGER:
        return ALLOWANCE_MIN + frame;
    case ORIGIN_PEER:
        return ALLOWANCE_MIN + FRAMES_AT_ONCE * frame;
    case ORIGIN_OWN:
        break;
    }
    return ALLOWANCE_MAX;
}

static void session_request(void *arg, struct gossip_addr from, struct gossip_part frame,
                            struct gossip_blob *ret_answer)
{
    struct gossip_session *s = arg;

    gossip_on_request(s->fsm, mono_now(), from, frame, ret_answer);
    session_act(s);
}

static void session_bad_request(void *arg, enum gossip_reading why, struct gossip_blob *ret_answer)
{
    struct gossip_session *s = arg;

    gossip_on_bad_request(s->fsm, why, ret_answer);
    session_act(s);
}

static void session_reply(void *arg, uint32_t stream, struct gossip_part frame)
{
    struct gossip_session *s = arg;

    gossip_on_reply(s->fsm, mono_now(), stream, frame);
    session_act(s);
}

static void session_lost(void *arg, uint32_t stream)
{
    struct gossip_session *s = arg;

    gossip_on_stream_lost(s->fsm, mono_now(), stream);
    session_act(s);
}

static void session_connected(void *arg, uint32_t stream, struct gossip_blob *request)
{
    const struct gossip_session *s = arg;

    gossip_on_connected(s->fsm, mono_now(), stream, request);
}

static const struct gossip_conn_ops conn_ops = {
    .request = session_request,
    .bad_request = session_bad_request,
    .connected = session_connected,
    .reply = session_reply,
    .lost = session_lost,
    .allowance = session_allowance,
};

/* --- the session: creation --- */

static struct ip own_ip(const struct gossip_session_options *o)
{
    return o->advertise.family != IP_NONE ? o->advertise : o->bind.ip;
}

static bool is_any(struct ip a)
{
    return a.hi == 0 && a.lo == 0;
}

static int session_open(struct gossip_session *s, struct err *err)
{
    const struct gossip_addr at = s->options.bind;
    int size = RECEIVE_BUFFER;

    if (at.port == 0 || at.ip.family == IP_NONE || at.ip.family != own_ip(&s->options).family ||
        is_any(own_ip(&s->options)))
        return err_set(err, -EINVAL, "gossip on %s: the other nodes need an address of this node",
                       addr_format(at).s);
    s->udp = endpoint_bind(endpoint_of(at), SOCK_DGRAM);
    if (s->udp < 0)
        return err_set(err, s->udp, "gossip on UDP %s: %s", addr_format(at).s, strerror(-s->udp));
    /* The kernel may limit the size; a smaller buffer works, too. */
    (void)setsockopt(s->udp, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
    s->listener = endpoint_bind(endpoint_of(at), SOCK_STREAM);
    if (s->listener < 0)
        return err_set(err, s->listener, "gossip on TCP %s: %s", addr_format(at).s,
                       strerror(-s->listener));
    return 0;
}

static void session_watch(struct gossip_session *s)
{
    struct event_base *base = s->options.base;

    event_assign(&s->udp_event, base, s->udp, EV_READ | EV_PERSIST, session_on_packet, s);
    timer_init(&s->timer, base, LOOP_PRIORITY_USUAL, session_on_timer, s);
    s->events_ready = true;
}

int gossip_session_admit(struct gossip_session *s, struct err *err)
{
    if (s->is_admitted)
        return 0;
    if (listen(s->listener, BACKLOG) < 0)
        return err_set(err, -errno, "gossip on TCP %s: %s", addr_format(s->options.bind).s,
                       strerror(errno));
    if (event_add(&s->udp_event, NULL) < 0)
        return err_set(err, -EINVAL, "gossip: event loop");
    listener_start(&s->accepts, &(struct listener_options){
                                    .base = s->options.base,
                                    .priority = LOOP_PRIORITY_USUAL,
                                    .fd = s->listener,
                                    .what = "gossip",
                                    .accept = session_accept,
                                    .max = GOSSIP_ACCEPTED_MAX,
                                    .count = session_accepted,
                                    .evict = session_evict,
                                    .arg = s,
                                });
    s->is_admitted = true;
    return 0;
}

static int session_start(struct gossip_session *s, struct err *err)
{
    const struct gossip_session_options *o = &s->options;
    struct gossip_options options = {
        .profile = o->profile,
        .name = o->name,
        .addr = {own_ip(o), o->bind.port},
        .keys = &s->keys,
        .random = session_random,
    };

    if (gossip_keyring_from_secret(&s->keys, o->secret, o->secret_len) < 0)
        return err_set(err, -EIO, "gossip: no SHA-256 or AES-GCM");
    if (s->keys.count == 0)
        log_warn("no memberlist secret: gossip is not encrypted");
    session_random(NULL, &options.seed, sizeof(options.seed));
    s->fsm = gossip_new(&options, mono_now());
    /* They belong to the caller. */
    s->options.secret = NULL;
    s->options.name = NULL;
    return 0;
}

int gossip_session_new(struct gossip_session **ret, const struct gossip_session_options *options,
                       struct err *err)
{
    CLEANUP(gossip_session_freep) struct gossip_session *s = xcalloc(1, sizeof(*s));
    int r;

    s->options = *options;
    s->udp = s->listener = -1;
    if (strlen(options->name) > GOSSIP_NAME_MAX)
        return err_set(err, -ENAMETOOLONG, "gossip: the node name is longer than %d bytes",
                       GOSSIP_NAME_MAX);
    s->packet = xmalloc(GOSSIP_PACKET_MAX);
    s->conns = conns_new(options->base, options->profile.tcp_timeout_ns, &conn_ops, s);
    r = session_open(s, err);
    if (r < 0)
        return r;
    session_watch(s);
    r = options->is_held ? 0 : gossip_session_admit(s, err);
    if (r < 0)
        return r;
    r = session_start(s, err);
    if (r < 0)
        return r;
    session_act(s);
    *ret = TAKE(s);
    return 0;
}

struct gossip_session *gossip_session_free(struct gossip_session *s)
{
    if (s == NULL)
        return NULL;
    if (s->events_ready) {
        event_del(&s->udp_event);
        listener_stop(&s->accepts);
        timer_stop(&s->timer);
    }
    conns_free(s->conns);
    gossip_free(s->fsm);
    gossip_keyring_done(&s->keys);
    fd_closep(&s->udp);
    fd_closep(&s->listener);
    free(s->packet);
    free(s);
    return NULL;
}

/* --- the session: calls of the owner --- */

bool gossip_session_join(struct gossip_session *s, const struct gossip_addr *addrs, size_t count)
{
    bool begun = gossip_join(s->fsm, mono_now(), addrs, count);

    session_act(s);
    return begun;
}

void gossip_session_set_seeds(struct gossip_session *s, const struct gossip_addr *addrs,
                              size_t count)
{
    gossip_set_seeds(s->fsm, mono_now(), addrs, count);
    session_act(s);
}

void gossip_session_seek(struct gossip_session *s)
{
    gossip_seek(s->fsm, mono_now());
    session_act(s);
}

void gossip_session_set_shared(struct gossip_session *s, struct gossip_part bytes)
{
    s->shared_len = bytes.len;
    gossip_set_shared(s->fsm, mono_now(), bytes);
}

void gossip_session_share(struct gossip_session *s)
{
    gossip_share(s->fsm, mono_now());
    session_act(s);
}

void gossip_session_hand_on(struct gossip_session *s, struct gossip_part bytes)
{
    gossip_hand_on(s->fsm, mono_now(), bytes);
    session_act(s);
}

void gossip_session_note(struct gossip_session *s, const char *name, struct gossip_part bytes)
{
    gossip_note(s->fsm, mono_now(), name, bytes);
    session_act(s);
}

void gossip_session_leave(struct gossip_session *s)
{
    gossip_leave(s->fsm, mono_now());
    session_act(s);
}

void gossip_session_set_meta(struct gossip_session *s, struct gossip_part meta)
{
    gossip_set_meta(s->fsm, mono_now(), meta);
    session_act(s);
}

const struct gossip *gossip_session_state(const struct gossip_session *s)
{
    return s->fsm;
}

bool gossip_session_hears_other_key(const struct gossip_session *s)
{
    return mono_is_set(s->refused_at) &&
           mono_sub(mono_now(), s->refused_at) < 3 * REFUSED_INTERVAL_NS;
}

bool gossip_session_is_blocked(const struct gossip_session *s)
{
    return s->tcp_only >= BLOCKED_PROBES;
}

struct mono gossip_session_stall_ended(const struct gossip_session *s, struct mono now)
{
    return stall_ended(&s->stalls, now);
}
