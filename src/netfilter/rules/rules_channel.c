/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/rules_channel.h"

#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

struct rules_call {
    struct rules_call *next;
    rules_reply_fn fn; /* NULL: the reply is dropped */
    void *arg;
};

/* rules_process.c notices and reports the death of the process. */
static void shut(struct rules_channel *c)
{
    if (!c->is_open)
        return;
    c->is_open = false;
    event_del(&c->readable);
    event_del(&c->writable);
    close(c->to_child);
    close(c->from_child);
}

/* --- requests --- */

static void send_more(struct rules_channel *c)
{
    while (c->is_open && c->sent < c->out.len) {
        const ssize_t n = write(c->to_child, c->out.start + c->sent, c->out.len - c->sent);

        if (n >= 0) {
            c->sent += (size_t)n;
        } else if (errno == EAGAIN) {
            (void)event_add(&c->writable, NULL); /* fails only without memory */
            return;
        } else if (errno != EINTR) {
            shut(c);
        }
    }
    wr_done(&c->out);
    c->sent = 0;
}

void rules_channel_ask(struct rules_channel *c, const struct wr *request, rules_reply_fn fn,
                       void *arg)
{
    struct rules_call *call = xmalloc(sizeof(*call));

    *call = (struct rules_call){.fn = fn, .arg = arg};
    *(c->first == NULL ? &c->first : &c->last->next) = call;
    c->last = call;
    if (!c->is_open)
        return;
    wr_u32(&c->out, (uint32_t)request->len);
    if (request->len > 0)
        wr_bytes(&c->out, request->start, request->len);
    send_more(c);
}

void rules_channel_end(struct rules_channel *c)
{
    for (struct rules_call *call = c->first; call != NULL; call = call->next)
        call->fn = NULL;
    if (c->is_open && !c->has_ended)
        rules_channel_ask(c, &(struct wr){0}, NULL, NULL);
    c->has_ended = true;
}

/* --- replies --- */

static void deliver(struct rules_channel *c)
{
    CLEANUP(wr_done) struct wr reply = c->in;
    const struct rules_call call = *c->first;
    struct rd r = rd_from(reply.start, reply.len);
    int result;

    c->in = wr_growing();
    free(c->first);
    c->first = call.next;
    c->replies++;
    rd_skip(&r, sizeof(uint32_t));
    result = (int32_t)rd_u32(&r);
    if (call.fn != NULL)
        call.fn(call.arg, result, r);
}

/* The bytes that the current reply lacks, as far as that is known. */
static size_t missing(const struct rules_channel *c)
{
    struct rd r = rd_from(c->in.start, c->in.len);
    const uint32_t len = rd_u32(&r);

    return r.bad ? 2 * sizeof(len) - c->in.len : len > r.left ? len - r.left : 0;
}

/* Delivers at most one reply. */
static void receive_more(struct rules_channel *c)
{
    while (c->is_open && missing(c) > 0) {
        uint8_t bytes[4096];
        const size_t len = missing(c) < sizeof(bytes) ? missing(c) : sizeof(bytes);
        const ssize_t n = read(c->from_child, bytes, len);

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (n > 0 && c->first != NULL)
            wr_bytes(&c->in, bytes, (size_t)n);
        else
            shut(c);
    }
    if (c->is_open)
        deliver(c);
}

static void on_ready(evutil_socket_t, short what, void *arg)
{
    if ((what & EV_WRITE) != 0)
        send_more(arg);
    else
        receive_more(arg);
}

bool rules_channel_is_busy(const struct rules_channel *c)
{
    return c->first != NULL;
}

bool rules_channel_wait_one(struct rules_channel *c, struct mono end)
{
    const uint64_t before = c->replies;

    while (c->is_open && c->replies == before) {
        const int64_t ns = mono_sub(end, mono_now());
        const struct timespec patience = {(time_t)(ns / NS_PER_SEC), (long)(ns % NS_PER_SEC)};
        struct pollfd p[] = {{.fd = c->from_child, .events = POLLIN},
                             {.fd = c->to_child, .events = POLLOUT}};

        if (ns <= 0 || ppoll(p, c->out.len > 0 ? 2 : 1, &patience, NULL) == 0)
            break;
        send_more(c);
        receive_more(c);
    }
    return c->replies != before;
}

bool rules_channel_wait(struct rules_channel *c, struct mono end)
{
    while (rules_channel_is_busy(c)) {
        if (!rules_channel_wait_one(c, end))
            return false;
    }
    return true;
}

/* --- start and end --- */

void rules_channel_init(struct rules_channel *c, struct event_base *base, int to_child_take,
                        int from_child_take)
{
    *c = (struct rules_channel){.is_open = true,
                                .to_child = to_child_take,
                                .from_child = from_child_take,
                                .out = wr_growing(),
                                .in = wr_growing()};
    (void)fcntl(c->to_child, F_SETFL, O_NONBLOCK); /* neither fails on a pipe */
    (void)fcntl(c->from_child, F_SETFL, O_NONBLOCK);
    (void)event_assign(&c->readable, base, c->from_child, EV_READ | EV_PERSIST, on_ready, c);
    (void)event_assign(&c->writable, base, c->to_child, EV_WRITE, on_ready, c);
    (void)event_add(&c->readable, NULL); /* fails only without memory */
}

void rules_channel_done(struct rules_channel *c)
{
    shut(c);
    while (c->first != NULL) {
        struct rules_call *call = c->first;

        c->first = call->next;
        free(call);
    }
    wr_done(&c->out);
    wr_done(&c->in);
    *c = (struct rules_channel){0};
}
