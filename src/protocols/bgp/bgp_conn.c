/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One TCP connection to a peer: reading whole messages, queues for writing, and closing so that the
 * peer can read our last NOTIFICATION (see bgp_int.h).
 */
#include "bgp/bgp_int.h"

#include "base/mem.h"
#include "net/tcp.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    LEN_AT = 16,            /* in the header of a message */
    URGENT_MAX = 16 * 1024, /* bytes; beyond, KEEPALIVEs are dropped */
};

/* --- lists --- */

static void list_add(struct bgp_conn **list, struct bgp_conn *c)
{
    c->prev = NULL;
    c->next = *list;
    if (*list != NULL)
        (*list)->prev = c;
    *list = c;
}

static void list_del(struct bgp_conn **list, struct bgp_conn *c)
{
    if (c->prev != NULL)
        c->prev->next = c->next;
    else
        *list = c->next;
    if (c->next != NULL)
        c->next->prev = c->prev;
}

static struct bgp_conn *list_last(struct bgp_conn *list)
{
    while (list->next != NULL)
        list = list->next;
    return list;
}

/* --- queues --- */

static size_t queue_waits(const struct bgp_queue *q)
{
    return q->len - q->sent;
}

/* The bytes of a queue with capacity 0 are borrowed. */
static void queue_clear(struct bgp_queue *q)
{
    if (q->cap > 0)
        free(q->bytes);
    *q = (struct bgp_queue){0};
}

static void queue_add(struct bgp_queue *q, const uint8_t *bytes, size_t len)
{
    q->bytes = array_grow(q->bytes, &q->cap, q->len + len, 1);
    memcpy(q->bytes + q->len, bytes, len);
    q->len += len;
}

static size_t message_len(const uint8_t *message)
{
    struct rd r = rd_from(message, BGP_HEADER_LEN);

    rd_skip(&r, LEN_AT);
    return rd_u16(&r);
}

static uint8_t message_type(const uint8_t *message)
{
    struct rd r = rd_from(message, BGP_HEADER_LEN);

    rd_skip(&r, LEN_AT + 2);
    return rd_u8(&r);
}

/* The unsent bytes of an UPDATE that was sent in part: they go before urgent messages. */
static size_t begun_waits(const struct bgp_conn *c)
{
    const struct bgp_queue *q = &c->updates;

    if (q->sent == c->message_at)
        return 0;
    return c->message_at + message_len(q->bytes + c->message_at) - q->sent;
}

static void updates_clear(struct bgp_conn *c)
{
    queue_clear(&c->updates);
    c->message_at = 0;
}

/* Drops updates that would follow a NOTIFICATION: the peer does not read them. */
static void updates_cut(struct bgp_conn *c)
{
    c->updates.len = c->updates.sent + begun_waits(c);
    if (queue_waits(&c->updates) == 0)
        updates_clear(c);
}

static void updates_sent(struct bgp_conn *c, size_t n)
{
    struct bgp_queue *q = &c->updates;

    q->sent += n;
    while (c->message_at < q->len &&
           c->message_at + message_len(q->bytes + c->message_at) <= q->sent)
        c->message_at += message_len(q->bytes + c->message_at);
    if (q->sent == q->len)
        updates_clear(c);
}

/* Copies the unsent part of borrowed bytes, from the beginning of a message. */
static void updates_own(struct bgp_conn *c)
{
    struct bgp_queue own = {0};

    if (c->updates.cap > 0 || queue_waits(&c->updates) == 0)
        return;
    queue_add(&own, c->updates.bytes + c->message_at, c->updates.len - c->message_at);
    own.sent = c->updates.sent - c->message_at;
    c->updates = own;
    c->message_at = 0;
}

/* --- the end of a connection --- */

static void on_reap(evutil_socket_t, short, void *arg)
{
    struct bgp *b = arg;

    while (b->dead != NULL) {
        struct bgp_conn *c = b->dead;

        list_del(&b->dead, c);
        free(c);
    }
}

static void conn_detach(struct bgp_conn *c)
{
    struct bgp_session *s = c->session;

    if (s == NULL)
        return;
    if (s->conn[c->which] == c)
        s->conn[c->which] = NULL;
    c->session = NULL;
}

/* During a shutdown: no connection is left. */
static bool is_shutdown_complete(const struct bgp *b)
{
    return b->linger_count == 0 && b->shutdown_done != NULL;
}

void bgp_conn_drop(struct bgp_conn *c)
{
    struct bgp *b = c->engine;

    conn_detach(c);
    if (event_initialized(&c->expiry)) {
        event_del(&c->expiry);
        list_del(&b->lingering, c);
        b->linger_count--;
    }
    event_del(&c->readable);
    event_del(&c->writable);
    close(c->fd);
    free(c->partial);
    queue_clear(&c->urgent);
    updates_clear(c);
    list_add(&b->dead, c);
    event_active(&b->reap, EV_TIMEOUT, 0);
    if (is_shutdown_complete(b))
        event_active(&b->shutdown_event, EV_TIMEOUT, 0);
}

static void conn_lost(struct bgp_conn *c, int error)
{
    struct bgp_session *s = c->session;
    enum bgp_side which = c->which;

    bgp_conn_drop(c);
    if (s == NULL)
        return;
    bgp_fsm_lost(s->fsm, mono_now(), which, error);
    s->engine->owner->run(s);
}

/* --- writing --- */

/* `n` unsent bytes, after the first `skip`. */
static struct iovec queue_part(const struct bgp_queue *q, size_t skip, size_t n)
{
    if (n == 0)
        return (struct iovec){0};
    return (struct iovec){q->bytes + q->sent + skip, n};
}

/* Sends an UPDATE that has been begun, then urgent messages, then further updates. */
static ssize_t conn_push(struct bgp_conn *c)
{
    size_t begun = begun_waits(c);
    struct iovec parts[] = {
        queue_part(&c->updates, 0, begun),
        queue_part(&c->urgent, 0, queue_waits(&c->urgent)),
        queue_part(&c->updates, begun, queue_waits(&c->updates) - begun),
    };
    struct msghdr m = {.msg_iov = parts, .msg_iovlen = ARRAY_SIZE(parts)};

    return sendmsg(c->fd, &m, MSG_NOSIGNAL);
}

/* Removes `n` bytes that conn_push has sent from the queues. */
static void conn_pushed(struct bgp_conn *c, size_t n)
{
    size_t begun = begun_waits(c), urgent = queue_waits(&c->urgent);
    size_t first = n < begun ? n : begun, second = n - first < urgent ? n - first : urgent;

    updates_sent(c, n - second);
    c->urgent.sent += second;
    if (queue_waits(&c->urgent) == 0)
        queue_clear(&c->urgent);
}

static bool conn_waits(const struct bgp_conn *c)
{
    return queue_waits(&c->urgent) + queue_waits(&c->updates) > 0;
}

/* A write failed. Read the rest first: the peer may have sent a NOTIFICATION before it closed. */
static void conn_broken(struct bgp_conn *c, int error)
{
    c->error = error;
    queue_clear(&c->urgent);
    updates_clear(c);
    event_active(&c->readable, EV_READ, 0);
}

/* Tells the state machine about progress, for the send hold timer. Once the queues are empty, the
 * RIB may send more. */
static void conn_tell_sent(struct bgp_conn *c, bool took)
{
    bool waits = conn_waits(c);

    if (c->session != NULL && (took || waits != c->waits))
        bgp_fsm_sent(c->session->fsm, mono_now(), c->which, waits);
    if (waits && !c->waits) {
        event_add(&c->writable, NULL);
    } else if (!waits && c->waits) {
        event_del(&c->writable);
        c->engine->owner->sent(c->engine);
    }
    c->waits = waits;
}

static void conn_write(struct bgp_conn *c)
{
    bool took = false;

    while (conn_waits(c)) {
        size_t want = queue_waits(&c->urgent) + queue_waits(&c->updates);
        ssize_t n = conn_push(c);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno != EAGAIN)
            conn_broken(c, errno);
        if (n < 0)
            break;
        took = true;
        conn_pushed(c, (size_t)n);
        if ((size_t)n < want)
            break;
    }
    conn_tell_sent(c, took);
}

void bgp_conn_send(struct bgp_conn *c, const uint8_t *bytes, size_t len)
{
    uint8_t type = message_type(bytes);

    if (c->error != 0 || (type == BGP_KEEPALIVE && queue_waits(&c->urgent) > URGENT_MAX))
        return;
    if (type == BGP_NOTIFICATION)
        updates_cut(c);
    queue_add(&c->urgent, bytes, len);
    conn_write(c);
}

bool bgp_conn_is_full(const struct bgp_conn *c)
{
    return c->error != 0 || queue_waits(&c->updates) > 0;
}

void bgp_conn_send_updates(struct bgp_conn *c, const uint8_t *bytes, size_t len)
{
    /* Borrowed for the time of the call; a queue never writes. */
    c->updates = (struct bgp_queue){.bytes = (uint8_t *)(uintptr_t)bytes, .len = len};
    c->message_at = 0;
    conn_write(c);
    updates_own(c);
}

/* --- reading --- */

/* Passes whole messages to the state machine. Returns their length. */
static size_t conn_take_messages(struct bgp_conn *c, const uint8_t *bytes, size_t len)
{
    struct bgp_session *s = c->session;
    size_t at = 0;

    while (c->session != NULL && len - at >= BGP_HEADER_LEN) {
        struct bgp_header h;
        struct bgp_error e;

        if (!bgp_header_read(&h, bytes + at, &e)) {
            bgp_fsm_bad_header(s->fsm, mono_now(), c->which, &e);
            s->engine->owner->run(s);
            return len;
        }
        if (h.len > len - at)
            break;
        bgp_fsm_message(s->fsm, mono_now(), c->which, h.type, bytes + at + BGP_HEADER_LEN,
                        (size_t)h.len - BGP_HEADER_LEN);
        s->engine->owner->run(s);
        at += h.len;
    }
    return at;
}

static void conn_keep(struct bgp_conn *c, const uint8_t *bytes, size_t len)
{
    free(c->partial);
    c->partial = NULL;
    c->partial_len = len;
    if (len == 0)
        return;
    c->partial = xmalloc(len);
    memcpy(c->partial, bytes, len);
}

void bgp_conn_read(struct bgp_conn *c)
{
    uint8_t *chunk = c->engine->in + BGP_MESSAGE_MAX, *bytes = chunk - c->partial_len;
    ssize_t n = recv(c->fd, chunk, READ_CHUNK, 0);
    size_t len, used;

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n <= 0) {
        conn_lost(c, c->error != 0 || n == 0 ? c->error : errno);
        return;
    }
    if (c->session == NULL) /* it lingers: discard */
        return;
    if (c->partial_len > 0)
        memcpy(bytes, c->partial, c->partial_len);
    len = (size_t)(chunk + n - bytes);
    used = conn_take_messages(c, bytes, len);
    if (c->session != NULL)
        conn_keep(c, bytes + used, len - used);
}

static void on_readable(evutil_socket_t, short, void *arg)
{
    struct bgp_conn *c = arg;
    struct bgp_session *s = c->session;

    bgp_conn_read(c);
    if (s != NULL)
        s->engine->owner->act(s);
}

/* --- dialling, and closing --- */

static void conn_dialled(struct bgp_conn *c)
{
    struct bgp_session *s = c->session;
    int r = tcp_dialled(c->fd);

    if (r < 0) {
        s->engine->owner->dial_failed(s, strerror(-r));
        conn_lost(c, -r);
        return;
    }
    free(TAKE(s->dial_error));
    c->dialling = false;
    event_del(&c->writable);
    event_add(&c->readable, NULL);
    bgp_fsm_connected(s->fsm, mono_now());
}

/* Once all is sent, closes our side; the peer then closes its own. */
static void conn_shut(struct bgp_conn *c)
{
    if (conn_waits(c) || c->shut)
        return;
    c->shut = true;
    if (shutdown(c->fd, SHUT_WR) < 0)
        bgp_conn_drop(c);
}

static void on_writable(evutil_socket_t, short, void *arg)
{
    struct bgp_conn *c = arg;
    struct bgp_session *s = c->session;

    if (c->dialling) {
        conn_dialled(c);
    } else {
        conn_write(c);
        if (s == NULL)
            conn_shut(c);
    }
    if (s != NULL)
        s->engine->owner->act(s);
}

static void on_expiry(evutil_socket_t, short, void *arg)
{
    bgp_conn_drop(arg);
}

/* The lingering connection to drop for `c`: the oldest of the same peer, or of all; NULL: there is
 * room. */
static struct bgp_conn *conn_to_give_way(const struct bgp_conn *c)
{
    const struct bgp *b = c->engine;
    struct bgp_conn *oldest = NULL;
    size_t count = 0;

    for (struct bgp_conn *other = b->lingering; other != NULL; other = other->next) {
        if (other->peer != c->peer)
            continue;
        oldest = other; /* the list begins with the newest */
        count++;
    }
    if (count >= LINGER_PEER_MAX)
        return oldest;
    return b->linger_count >= LINGER_MAX ? list_last(b->lingering) : NULL;
}

void bgp_conn_close(struct bgp_conn *c)
{
    struct bgp *b = c->engine;
    const struct timeval limit = {.tv_sec = b->stopped ? SHUTDOWN_S : LINGER_S};
    struct bgp_conn *give_way;

    conn_detach(c);
    if (c->dialling || c->error != 0) {
        bgp_conn_drop(c);
        return;
    }
    give_way = conn_to_give_way(c);
    if (give_way != NULL)
        bgp_conn_drop(give_way);
    list_add(&b->lingering, c);
    b->linger_count++;
    evtimer_assign(&c->expiry, b->options.base, on_expiry, c);
    event_add(&c->expiry, &limit);
    event_add(&c->readable, NULL); /* a refused connection was not attached, so did not read */
    conn_write(c);
    conn_shut(c);
}

struct bgp_conn *bgp_conn_new(const struct bgp_session *s, int fd_take, enum bgp_side which)
{
    struct bgp_conn *c = xcalloc(1, sizeof(*c));
    struct event_base *base = s->engine->options.base;

    c->engine = s->engine;
    c->peer = s->id;
    c->fd = fd_take;
    c->which = which;
    event_assign(&c->readable, base, fd_take, EV_READ | EV_PERSIST, on_readable, c);
    event_assign(&c->writable, base, fd_take, EV_WRITE | EV_PERSIST, on_writable, c);
    event_priority_set(&c->readable, PRIORITY_WORK);
    event_priority_set(&c->writable, PRIORITY_WORK);
    return c;
}

void bgp_conn_attach(struct bgp_session *s, struct bgp_conn *c)
{
    c->session = s;
    s->conn[c->which] = c;
    if (!c->dialling)
        event_add(&c->readable, NULL);
    else
        event_add(&c->writable, NULL);
}

void bgp_conn_dial(struct bgp_session *s, int fd_take)
{
    struct bgp_conn *c = bgp_conn_new(s, fd_take, BGP_SIDE_OUT);

    c->dialling = true;
    bgp_conn_attach(s, c);
}

void bgp_conn_init(struct bgp *b, const struct bgp_conn_owner *owner)
{
    b->owner = owner;
    event_assign(&b->reap, b->options.base, -1, 0, on_reap, b);
    event_priority_set(&b->reap, PRIORITY_WORK);
}

void bgp_conn_done(struct bgp *b)
{
    while (b->lingering != NULL)
        bgp_conn_drop(b->lingering);
    event_del(&b->reap);
    on_reap(-1, 0, b);
}
