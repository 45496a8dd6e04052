/* SPDX-License-Identifier: Apache-2.0 */
/* libevent's bufferevents on simulated sockets, as far as gossip uses them. Evbuffers are real. */
#include "base/mem.h"
#include "net/tcp.h"
#include "sockets.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdlib.h>
#include <unistd.h>

enum { CHUNK = 4096 };

struct bufferevent {
    struct event_base *base;
    int fd;
    struct evbuffer *input, *output;
    struct event readable, writable, triggered;
    bool is_connecting;
    bufferevent_data_cb on_read, on_written;
    bufferevent_event_cb on_event;
    void *arg;
};

static void tell_event(struct bufferevent *b, short what)
{
    if (b->on_event != NULL)
        b->on_event(b, what, b->arg);
}

static void on_triggered(evutil_socket_t fd, short what, void *arg)
{
    struct bufferevent *b = arg;

    (void)fd;
    (void)what;
    if (b->on_read != NULL)
        b->on_read(b, b->arg);
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct bufferevent *b = arg;
    uint8_t chunk[CHUNK];
    ssize_t n = socket_read(socket_find(fd), chunk, sizeof(chunk), NULL);

    if (n > 0) {
        (void)evbuffer_add(b->input, chunk, (size_t)n); /* fails only without memory */
        on_triggered(fd, what, b);
    } else if (n != -EAGAIN) {
        (void)event_del(&b->readable);
        tell_event(b, BEV_EVENT_READING | (n == 0 ? BEV_EVENT_EOF : BEV_EVENT_ERROR));
    }
}

static void on_writable(evutil_socket_t fd, short what, void *arg)
{
    struct bufferevent *b = arg;
    struct socket *s = socket_find(fd);
    size_t len = evbuffer_get_length(b->output);

    (void)what;
    if (b->is_connecting && s->error == 0) {
        b->is_connecting = false;
        (void)event_add(&b->writable, NULL);
        tell_event(b, BEV_EVENT_CONNECTED);
    } else if (s->error != 0 ||
               (len > 0 && socket_write(s, evbuffer_pullup(b->output, -1), len) < 0)) {
        tell_event(b, BEV_EVENT_WRITING | BEV_EVENT_ERROR);
    } else if (len > 0) {
        (void)evbuffer_drain(b->output, len);
        if (b->on_written != NULL)
            b->on_written(b, b->arg);
    }
}

static void set_fd(struct bufferevent *b, int fd)
{
    b->fd = fd;
    (void)event_assign(&b->readable, b->base, fd, EV_READ | EV_PERSIST, on_readable, b);
    (void)event_assign(&b->writable, b->base, fd, EV_WRITE, on_writable, b);
}

struct bufferevent *bufferevent_socket_new(struct event_base *base, evutil_socket_t fd, int options)
{
    struct bufferevent *b = xcalloc(1, sizeof(*b));

    (void)options;
    b->base = base;
    b->input = evbuffer_new();
    b->output = evbuffer_new();
    (void)evtimer_assign(&b->triggered, base, on_triggered, b);
    set_fd(b, fd);
    return b;
}

void bufferevent_free(struct bufferevent *b)
{
    (void)bufferevent_disable(b, EV_READ | EV_WRITE);
    (void)event_del(&b->triggered);
    if (b->fd >= 0)
        close(b->fd);
    evbuffer_free(b->input);
    evbuffer_free(b->output);
    free(b);
}

int bufferevent_socket_connect(struct bufferevent *b, const struct sockaddr *to, int len)
{
    set_fd(b, socket(to->sa_family, SOCK_STREAM, 0));
    if (b->fd < 0 || (connect(b->fd, to, (socklen_t)len) < 0 && errno != EINPROGRESS))
        return -1;
    b->is_connecting = true;
    return event_add(&b->writable, NULL);
}

void bufferevent_setcb(struct bufferevent *b, bufferevent_data_cb on_read,
                       bufferevent_data_cb on_written, bufferevent_event_cb on_event, void *arg)
{
    b->on_read = on_read;
    b->on_written = on_written;
    b->on_event = on_event;
    b->arg = arg;
}

/* Input arrives in chunks below any limit that is in use. */
void bufferevent_setwatermark(struct bufferevent *b, short what, size_t low, size_t high)
{
    (void)b, (void)what, (void)low, (void)high;
}

int bufferevent_enable(struct bufferevent *b, short what)
{
    if ((what & EV_READ) != 0)
        (void)event_add(&b->readable, NULL);
    if ((what & EV_WRITE) != 0)
        (void)event_add(&b->writable, NULL);
    return 0;
}

int bufferevent_disable(struct bufferevent *b, short what)
{
    if ((what & EV_READ) != 0)
        (void)event_del(&b->readable);
    if ((what & EV_WRITE) != 0)
        (void)event_del(&b->writable);
    return 0;
}

void bufferevent_trigger(struct bufferevent *b, short what, int options)
{
    (void)options;
    if ((what & EV_READ) != 0)
        event_active(&b->triggered, EV_READ, 0);
}

size_t bufferevent_read(struct bufferevent *b, void *bytes, size_t cap)
{
    return (size_t)evbuffer_remove(b->input, bytes, cap);
}

int bufferevent_write(struct bufferevent *b, const void *bytes, size_t len)
{
    return evbuffer_add(b->output, bytes, len) < 0 ? -1 : event_add(&b->writable, NULL);
}

struct evbuffer *bufferevent_get_input(struct bufferevent *b)
{
    return b->input;
}

struct evbuffer *bufferevent_get_output(struct bufferevent *b)
{
    return b->output;
}
