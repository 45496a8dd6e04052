/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: a script of events for one HTTP/2 connection: requests and cancellations of the client,
 * frames of the server, arbitrary bytes, elapsed time, and the end of the stream. The handlers and
 * the functions named check_ have the invariants.
 */
#include "kube/kube_h2.h"

#include "base/mem.h"
#include "base/timer.h"
#include "base/wire.h"
#include "fuzz.h"

#include <assert.h>
#include <event2/buffer.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS = 100, CALLS = 8, FRAME_HEAD = 9, PAYLOAD_MAX = 16384, BODY_MAX = 100000 };

#define PING_INTERVAL_NS (30 * NS_PER_SEC)
#define PING_TIMEOUT_NS (15 * NS_PER_SEC)

struct call {
    struct script *script;
    uint32_t id;
    size_t body_len;
    uint8_t cancels; /* the low bits choose a handler, the others the call that it cancels */

    /* The client's view. The exchange is freed at the end, so that a later use is reported. */
    struct kube_exchange *exchange;
    struct kube_h2_stream *stream;
    bool has_head, is_unseen;
    size_t received;

    /* The server's view. */
    bool is_seen, is_refused, is_finished;
    unsigned status;
    size_t body_received, sent;
};

struct script {
    struct rd in;
    struct event_base *base;
    struct kube_h2 *h2;
    struct bufferevent *client, *server;
    struct evbuffer *in_flight; /* to the client */
    struct call calls[CALLS];
    size_t call_count;
    uint32_t streams_max;
    uint32_t last_id; /* the server processes no later stream */
    uint64_t bytes_delivered;
    bool has_preface, is_paused, is_retired, is_closed;
    bool is_garbled; /* after arbitrary bytes, the server's view is unknown */
};

/* --- the clock and the timer of the PING, in place of the real ones --- */

static struct fake_time {
    struct mono now, due;
    struct timer *timer;
} fake;

struct mono __wrap_mono_now(void);
void __wrap_timer_in(struct timer *t, int64_t ns);

struct mono __wrap_mono_now(void)
{
    return fake.now;
}

void __wrap_timer_in(struct timer *t, int64_t ns)
{
    fake.timer = t;
    fake.due = mono_add(fake.now, ns > 0 ? ns : 0);
}

/* --- bodies --- */

/* Each is a part of this pattern, so that a lost, repeated or misdirected piece differs. */
enum { PERIOD = 251 };
static uint8_t pattern[BODY_MAX + PERIOD];

__attribute__((constructor)) static void fill_pattern(void)
{
    for (size_t i = 0; i < sizeof(pattern); i++)
        pattern[i] = (uint8_t)(i % PERIOD);
}

static const uint8_t *body_at(const struct call *c, size_t offset)
{
    return pattern + (c->id * 16 + offset) % PERIOD;
}

/* --- the client --- */

static void forget(struct call *c)
{
    free(TAKE(c->exchange));
    c->stream = NULL;
}

static void cancel(struct call *c)
{
    if (c->stream == NULL)
        return;
    kube_h2_cancel(c->stream);
    forget(c);
}

static void cancel_in_handler(const struct call *c, unsigned handler)
{
    if (c->cancels % 4 == handler)
        cancel(&c->script->calls[c->cancels / 4 % CALLS]);
}

static void on_head(void *arg, const struct kube_head *head)
{
    struct call *c = arg;

    assert(c->exchange != NULL && !c->has_head && !c->script->is_closed);
    assert(head->status / 100 != 1 && head->status <= 999);
    assert(c->script->is_garbled || head->status == c->status);
    c->has_head = true;
    cancel_in_handler(c, 1);
}

static void on_data(void *arg, const char *bytes, size_t len)
{
    struct call *c = arg;

    assert(c->exchange != NULL && c->has_head && !c->script->is_closed);
    assert(c->script->is_garbled || memcmp(bytes, body_at(c, c->received), len) == 0);
    c->received += len;
    cancel_in_handler(c, 2);
}

static void on_end(void *arg, int code, bool is_unseen, const char *text)
{
    struct call *c = arg;

    assert(c->exchange != NULL && !c->script->is_closed);
    assert(code == 0 ? c->has_head && !is_unseen : code < 0 && text[0] != '\0');
    assert(code != 0 || c->script->is_garbled || (c->is_finished && c->received == c->sent));
    assert(!is_unseen || !c->has_head);
    c->is_unseen = is_unseen;
    forget(c);
    cancel_in_handler(c, 3);
}

static uint32_t running_calls(const struct script *s)
{
    uint32_t count = 0;

    for (size_t i = 0; i < s->call_count; i++)
        count += s->calls[i].exchange != NULL;
    return count;
}

static void on_goaway(void *arg, struct kube_h2 *h)
{
    struct script *s = arg;

    assert(!s->is_retired && !s->is_closed && !kube_h2_can_open(h));
    assert(s->last_id < UINT32_MAX || s->is_garbled);
    s->is_retired = true;
}

static void on_room(void *arg, struct kube_h2 *h)
{
    const struct script *s = arg;

    assert(h == s->h2 && !s->is_closed);
}

static void on_closed(void *arg, struct kube_h2 *h, int code, const char *text)
{
    struct script *s = arg;

    assert(!s->is_closed && running_calls(s) == 0 && !kube_h2_can_open(h));
    assert(code == 0 ? s->is_retired : code < 0 && text[0] != '\0');
    s->is_closed = true;
}

static void open_call(struct script *s, uint8_t kind)
{
    static const size_t body_lens[] = {0, 0, 100, BODY_MAX};
    static const struct kube_header accept = {"accept", "application/json"};
    struct call *c = &s->calls[s->call_count];

    if (s->call_count == CALLS || !kube_h2_can_open(s->h2))
        return;
    *c = (struct call){.script = s,
                       .id = (uint32_t)(2 * s->call_count++ + 1),
                       .body_len = body_lens[kind % ARRAY_SIZE(body_lens)],
                       .cancels = rd_u8(&s->in),
                       .exchange = xmalloc(sizeof(*c->exchange))};
    *c->exchange = (struct kube_exchange){.method = c->body_len > 0 ? "PUT" : "GET",
                                          .path = "/api",
                                          .scheme = "https",
                                          .authority = "192.0.2.1",
                                          .headers = &accept,
                                          .header_count = 1,
                                          .body = body_at(c, 0),
                                          .body_len = c->body_len,
                                          .head = on_head,
                                          .data = on_data,
                                          .end = on_end,
                                          .arg = c};
    c->stream = kube_h2_open(s->h2, c->exchange);
}

/* --- the server reads --- */

static void check_frame(struct script *s, uint8_t type, uint8_t flags, uint32_t id, struct rd body)
{
    struct call *c;

    if (type != NGHTTP2_HEADERS && type != NGHTTP2_DATA)
        return;
    assert(id % 2 == 1 && id / 2 < s->call_count);
    c = &s->calls[id / 2];
    assert(c->is_seen == (type == NGHTTP2_DATA));
    c->is_seen = true;
    if (type == NGHTTP2_DATA) {
        assert(memcmp(body.pos, body_at(c, c->body_received), body.left) == 0);
        c->body_received += body.left;
    }
    assert(((flags & NGHTTP2_FLAG_END_STREAM) != 0) == (c->body_received == c->body_len));
}

/* The client writes only whole frames. */
static void on_server_readable(struct bufferevent *stream, void *arg)
{
    struct script *s = arg;
    struct evbuffer *input = bufferevent_get_input(stream);
    struct rd r = rd_from(evbuffer_pullup(input, -1), evbuffer_get_length(input));

    rd_skip(&r, s->has_preface ? 0 : NGHTTP2_CLIENT_MAGIC_LEN);
    s->has_preface = true;
    while (r.left > 0) {
        const uint32_t len_and_type = rd_u32(&r);
        const uint8_t flags = rd_u8(&r);
        const uint32_t id = rd_u32(&r);
        const struct rd body = rd_sub(&r, len_and_type >> 8);

        assert(!r.bad);
        check_frame(s, (uint8_t)len_and_type, flags, id, body);
    }
    evbuffer_drain(input, evbuffer_get_length(input));
}

/* --- the server writes --- */

static void send_frame(struct script *s, uint8_t type, uint8_t flags, uint32_t id, struct rd body)
{
    uint8_t head[FRAME_HEAD];
    struct wr w = wr_to(head, sizeof(head));

    wr_u32(&w, (uint32_t)body.left << 8 | type);
    wr_u8(&w, flags);
    wr_u32(&w, id);
    evbuffer_add(s->in_flight, head, sizeof(head));
    evbuffer_add(s->in_flight, body.pos, body.left);
}

static void send_number(struct script *s, uint8_t type, uint32_t id, uint32_t number)
{
    uint8_t bytes[8] = {0};
    struct wr w = wr_to(bytes, sizeof(bytes));

    wr_u32(&w, number);
    send_frame(s, type, 0, id, rd_from(bytes, type == NGHTTP2_GOAWAY ? 8 : 4));
}

static void send_setting(struct script *s, uint16_t name, uint32_t value)
{
    uint8_t bytes[6];
    struct wr w = wr_to(bytes, sizeof(bytes));

    wr_u16(&w, name);
    wr_u32(&w, value);
    send_frame(s, NGHTTP2_SETTINGS, 0, 0, rd_from(bytes, w.len));
    if (name == NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS)
        s->streams_max = value;
}

static struct rd some_bytes(struct script *s)
{
    const size_t len = rd_u8(&s->in) % 64;

    return rd_sub(&s->in, len < s->in.left ? len : s->in.left);
}

/* RFC 7541 section 6.2.2: a literal field that is not indexed. */
static void write_field(struct wr *w, const char *name, struct rd value)
{
    wr_u8(w, 0);
    wr_u8(w, (uint8_t)strlen(name));
    wr_bytes(w, name, strlen(name));
    wr_u8(w, (uint8_t)value.left);
    wr_bytes(w, value.pos, value.left);
}

static void send_headers(struct script *s, struct call *c, uint8_t kind)
{
    static const unsigned statuses[] = {200, 100, 429, 0}; /* 0: trailers */
    static const char *const names[] = {NULL, "warning", "retry-after", "content-encoding",
                                        "content-length"};
    const unsigned status = statuses[kind / 2 % ARRAY_SIZE(statuses)];
    const char *name = names[rd_u8(&s->in) % ARRAY_SIZE(names)];
    uint8_t block[128];
    struct wr w = wr_to(block, sizeof(block));
    char digits[4];

    snprintf(digits, sizeof(digits), "%03u", status % 1000);
    if (status != 0)
        write_field(&w, ":status", rd_from(digits, 3));
    if (name != NULL)
        write_field(&w, name, some_bytes(s));
    if (c->status == 0 && status >= 200)
        c->status = status;
    c->is_finished |= kind % 2 == 1;
    send_frame(s, NGHTTP2_HEADERS, (uint8_t)(NGHTTP2_FLAG_END_HEADERS | kind % 2), c->id,
               rd_from(block, w.len));
}

static void send_data(struct script *s, struct call *c, uint8_t kind)
{
    static const size_t lens[] = {0, 1, 300, PAYLOAD_MAX};
    const size_t len = lens[kind / 2 % ARRAY_SIZE(lens)];

    if (c->is_finished)
        return;
    send_frame(s, NGHTTP2_DATA, kind % 2, c->id, rd_from(body_at(c, c->sent), len));
    c->sent += len;
    c->is_finished = kind % 2 == 1;
}

static void send_goaway(struct script *s, uint32_t last_id)
{
    s->last_id = last_id < s->last_id ? last_id : s->last_id;
    send_number(s, NGHTTP2_GOAWAY, 0, last_id);
}

static void send_anything(struct script *s, uint8_t kind)
{
    const uint8_t type = rd_u8(&s->in), flags = rd_u8(&s->in), id = rd_u8(&s->in);
    const struct rd bytes = some_bytes(s);

    s->is_garbled = true;
    if (kind == 0)
        evbuffer_add(s->in_flight, bytes.pos, bytes.left);
    else
        send_frame(s, type, flags, id, bytes);
}

/* --- events --- */

static void run_loop(const struct script *s)
{
    assert(event_base_loop(s->base, EVLOOP_NONBLOCK) >= 0);
}

static void deliver(struct script *s, size_t max)
{
    const int len = evbuffer_remove_buffer(s->in_flight, bufferevent_get_output(s->server), max);

    s->bytes_delivered += (uint64_t)len;
    run_loop(s);
}

static void pass_time(struct script *s, int64_t ns)
{
    const struct mono end = mono_add(fake.now, ns);

    while (!s->is_closed && !mono_before(end, fake.due)) {
        fake.now = fake.due;
        fake.timer->fn(fake.timer->arg);
        assert(s->is_closed || mono_before(fake.now, fake.due));
        run_loop(s);
    }
    fake.now = end;
}

static void on_call_event(struct script *s, uint8_t op, uint8_t kind)
{
    struct call *c = &s->calls[rd_u8(&s->in) % CALLS];

    if (op == 0)
        cancel(c);
    if (!c->is_seen)
        return;
    if (op == 1) {
        send_headers(s, c, kind);
    } else if (op == 2) {
        send_data(s, c, kind);
    } else if (op == 3) {
        c->is_refused |= kind == NGHTTP2_REFUSED_STREAM;
        send_number(s, NGHTTP2_RST_STREAM, c->id, kind);
    } else if (op == 4) {
        send_number(s, NGHTTP2_WINDOW_UPDATE, kind % 2 == 0 ? c->id : 0, BODY_MAX);
    }
}

static void on_connection_event(struct script *s, uint8_t kind)
{
    switch (kind) {
    case 0:
        s->is_retired = true;
        kube_h2_retire(s->h2);
        return;
    case 1:
        s->is_paused = !s->is_paused;
        (s->is_paused ? bufferevent_disable : bufferevent_enable)(s->server, EV_READ);
        return;
    case 2:
        bufferevent_trigger_event(s->client, BEV_EVENT_READING | BEV_EVENT_EOF, 0);
        run_loop(s);
        assert(s->is_closed);
        return;
    case 3:
        send_goaway(s, rd_u8(&s->in) % (2 * CALLS));
        return;
    case 4:
        send_setting(s, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, rd_u8(&s->in) % CALLS);
        return;
    case 5:
        send_setting(s, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, rd_u8(&s->in) * 1000u);
        return;
    default:
        send_frame(s, NGHTTP2_PING, kind % 2, 0, rd_from("12345678", 8));
        return;
    }
}

/* With the highest bit of an event, the next one follows before the client's loop runs. */
static void step(struct script *s)
{
    const uint8_t event = rd_u8(&s->in), op = event % 16, kind = event / 16 % 8;

    if (op <= 4)
        on_call_event(s, op, kind);
    else if (op == 5)
        on_connection_event(s, kind);
    else if (op == 6)
        pass_time(s, kind * 5 * NS_PER_SEC);
    else if (op == 7)
        deliver(s, rd_u8(&s->in));
    else if (op == 8)
        send_anything(s, kind);
    else
        open_call(s, kind);
    if (event < 0x80)
        deliver(s, evbuffer_get_length(s->in_flight));
}

/* Once both sides have heard each other, no place for a stream is lost or used twice. */
static void check_room(struct script *s)
{
    bufferevent_enable(s->server, EV_READ);
    deliver(s, evbuffer_get_length(s->in_flight));
    if (s->is_closed || s->is_garbled)
        return;
    assert(kube_h2_counts(s->h2).bytes_in == s->bytes_delivered);
    assert(!s->is_retired || running_calls(s) > 0);
    assert(kube_h2_can_open(s->h2) == (running_calls(s) < s->streams_max && !s->is_retired));
}

/* A request that the server may have processed must not be sent again. */
static void check_unseen(const struct script *s)
{
    for (const struct call *c = s->calls; c < s->calls + s->call_count && !s->is_garbled; c++)
        assert(!c->is_unseen || !c->is_seen || c->is_refused || c->id > s->last_id);
}

static void connect_both(struct script *s)
{
    struct bufferevent *pair[2];

    s->base = event_base_new();
    s->in_flight = evbuffer_new();
    assert(bufferevent_pair_new(s->base, 0, pair) == 0);
    s->client = pair[0];
    s->server = pair[1];
    bufferevent_setcb(s->server, on_server_readable, NULL, NULL, s);
    bufferevent_enable(s->server, EV_READ | EV_WRITE);
    s->h2 = kube_h2_new(&(struct kube_h2_options){.base = s->base,
                                                  .stream_take = s->client,
                                                  .ping_interval_ns = PING_INTERVAL_NS,
                                                  .ping_timeout_ns = PING_TIMEOUT_NS,
                                                  .goaway = on_goaway,
                                                  .has_room = on_room,
                                                  .closed = on_closed,
                                                  .arg = s});
    send_setting(s, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, CALLS);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct script s = {.in = rd_from(bytes, len), .last_id = UINT32_MAX};

    fake = (struct fake_time){.now = {NS_PER_SEC}};
    connect_both(&s);
    for (int i = 0; i < STEPS && s.in.left > 0 && !s.is_closed; i++)
        step(&s);
    check_room(&s);
    check_unseen(&s);
    if (len % 2 == 0) { /* otherwise, the connection is freed while it is in use */
        pass_time(&s, PING_INTERVAL_NS + PING_TIMEOUT_NS);
        assert(s.is_closed);
    }
    kube_h2_free(s.h2);
    for (size_t i = 0; i < s.call_count; i++)
        forget(&s.calls[i]);
    bufferevent_free(s.server);
    evbuffer_free(s.in_flight);
    event_base_free(s.base);
    return 0;
}
