/* SPDX-License-Identifier: Apache-2.0 */
#include "net/listener.h"

#include "base/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

enum { BATCH = 16 };
#define YIELD_NS NS_PER_MS

void listener_pause(struct listener *l, int64_t ns)
{
    event_del(&l->readable);
    timer_in(&l->resume, ns);
}

void listener_log_error(const char *what, int error)
{
    log_warn("cannot accept connections, trying again", F_S("listener", what),
             F_S("error", strerror(error)));
}

static void resume(void *arg)
{
    struct listener *l = arg;

    if (event_add(&l->readable, NULL) < 0)
        timer_in(&l->resume, LISTENER_RETRY_NS);
}

static bool is_full(const struct listener_options *o)
{
    return o->max > 0 && o->count(o->arg) >= o->max;
}

/* Returns whether there is room. No connection is closed unless another one is waiting. */
static bool make_room(const struct listener_options *o)
{
    struct pollfd waiting = {.fd = o->fd, .events = POLLIN};

    if (!is_full(o))
        return true;
    if (poll(&waiting, 1, 0) > 0)
        o->evict(o->arg);
    return !is_full(o);
}

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    struct listener *l = arg;
    const struct listener_options *o = &l->options;
    int r = 0;

    for (int i = 0; i < BATCH && (r == 0 || r == -ECONNABORTED) && make_room(o); i++)
        r = o->accept(o->arg, fd);
    if (r == 0 || r == -ECONNABORTED) {
        listener_pause(l, YIELD_NS);
    } else if (r != -EAGAIN) {
        listener_log_error(o->what, -r);
        listener_pause(l, LISTENER_RETRY_NS);
    }
}

void listener_start(struct listener *l, const struct listener_options *options)
{
    l->options = *options;
    event_assign(&l->readable, options->base, options->fd, EV_READ | EV_PERSIST, on_readable, l);
    event_priority_set(&l->readable, (int)options->priority);
    timer_init(&l->resume, options->base, LOOP_PRIORITY_USUAL, resume, l);
    resume(l);
}

void listener_stop(struct listener *l)
{
    if (l->options.base != NULL)
        event_del(&l->readable);
    timer_stop(&l->resume);
}
