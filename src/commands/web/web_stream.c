/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_stream.h"

#include "base/timer.h"
#include "web/web_documents.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <stdlib.h>

#define GATHER_NS (30 * NS_PER_MS) /* changes come in groups */
#define POLL_NS (400 * NS_PER_MS)  /* of sources that do not report changes */
#define PING_NS (2 * NS_PER_SEC)   /* a closed connection shows only when it is written to */
enum { PAGES_MAX = 32, BACKLOG_MAX = 16 << 20 };

struct web_stream {
    struct web_source *source;
    struct evhttp_request *pages[PAGES_MAX];
    size_t count;
    struct web_told told; /* the same for all pages */
    struct timer update, ping;
    struct mono rested; /* the earliest time of the next update */
};

static struct evhttp_request *take_page(struct web_stream *s, size_t i)
{
    struct evhttp_request *request = s->pages[i];

    for (s->count--; i < s->count; i++) /* the oldest stays first */
        s->pages[i] = s->pages[i + 1];
    return request;
}

/* evhttp has detached the request by now, and leaves it to us. */
static void on_closed(struct evhttp_connection *, void *arg)
{
    struct web_stream *s = arg;

    for (size_t i = s->count; i-- > 0;) {
        if (evhttp_request_get_connection(s->pages[i]) == NULL)
            evhttp_send_reply_end(take_page(s, i));
    }
}

/* Frees its request, too. The page connects again, and gets everything. */
static void disconnect(struct web_stream *s, size_t i)
{
    struct evhttp_connection *connection = evhttp_request_get_connection(take_page(s, i));

    evhttp_connection_set_closecb(connection, NULL, NULL);
    evhttp_connection_free(connection);
}

static size_t backlog_of(struct evhttp_request *request)
{
    return evbuffer_get_length(bufferevent_get_output(
        evhttp_connection_get_bufferevent(evhttp_request_get_connection(request))));
}

static void send_all(struct web_stream *s, const struct text *events)
{
    struct evbuffer *chunk = evbuffer_new();

    for (size_t i = s->count; i-- > 0;) {
        if (chunk == NULL || backlog_of(s->pages[i]) > BACKLOG_MAX ||
            evbuffer_add(chunk, events->chars, events->len) < 0)
            disconnect(s, i);
        else
            evhttp_send_reply_chunk(s->pages[i], chunk);
    }
    if (chunk != NULL)
        evbuffer_free(chunk);
}

static void on_ping(void *arg)
{
    struct web_stream *s = arg;
    CLEANUP(text_done) struct text event = {0};

    text_add(&event, "event: ping\ndata: {}\n\n");
    send_all(s, &event);
    if (s->count > 0)
        timer_in(&s->ping, PING_NS);
}

/* An update is followed by a pause of its own length, so that the watches and requests get time;
 * polling takes at most a tenth of a processor, unless the source has failed. */
static void on_update(void *arg)
{
    struct web_stream *s = arg;
    CLEANUP(text_done) struct text events = {0};
    struct mono start = mono_now();
    int64_t took_ns;

    if (s->count == 0) {
        web_told_done(&s->told);
        return;
    }
    s->source->ops->update(s->source);
    web_events_add(&events, &s->told, s->source);
    send_all(s, &events);
    took_ns = mono_sub(mono_now(), start);
    s->rested = mono_add(start, 2 * took_ns);
    if (s->source->kind != WEB_CLUSTER)
        timer_in(&s->update,
                 s->source->old == NULL && 9 * took_ns > POLL_NS ? 9 * took_ns : POLL_NS);
}

static void on_changed(void *arg)
{
    struct web_stream *s = arg;
    struct mono soon = mono_add(mono_now(), GATHER_NS);

    if (!timer_is_pending(&s->update))
        timer_at(&s->update, mono_before(soon, s->rested) ? s->rested : soon);
}

/* A new page gets everything, and so do the others: that spares a state for each. */
void web_stream_add(struct web_stream *s, struct evhttp_request *request)
{
    if (s->count == PAGES_MAX)
        disconnect(s, 0);
    s->pages[s->count++] = request;
    evhttp_connection_set_closecb(evhttp_request_get_connection(request), on_closed, s);
    evhttp_send_reply_start(request, HTTP_OK, "OK");
    web_told_done(&s->told);
    timer_in(&s->update, 0);
    timer_in(&s->ping, PING_NS);
}

struct web_stream *web_stream_new(struct event_base *base, struct web_source *source)
{
    struct web_stream *s = xcalloc(1, sizeof(*s));

    s->source = source;
    source->changed = on_changed;
    source->arg = s;
    timer_init(&s->update, base, LOOP_PRIORITY_USUAL, on_update, s);
    timer_init(&s->ping, base, LOOP_PRIORITY_USUAL, on_ping, s);
    return s;
}

struct web_stream *web_stream_free(struct web_stream *s)
{
    if (s == NULL)
        return NULL;
    while (s->count > 0)
        disconnect(s, 0);
    s->source->changed = NULL;
    timer_stop(&s->update);
    timer_stop(&s->ping);
    web_told_done(&s->told);
    free(s);
    return NULL;
}
