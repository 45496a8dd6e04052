/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/shutdown.h"

#include "announce/history_wire.h"
#include "base/log.h"
#include "base/mem.h"

/* Counted from the leave message. The next owner needs milliseconds, unless its machine is busy. */
static const struct timeval longest = {.tv_sec = 1};

/* Time for the nodes that stand by, being drained or with terminating endpoints, to send routes. */
static const struct timeval routes_wait = {.tv_usec = 100000};

static void end_when_given(const struct shutdown *s)
{
    if (s->addresses_given && s->routes_given)
        event_base_loopbreak(s->base);
}

static void end_addresses(struct shutdown *s)
{
    s->addresses_given = true;
    end_when_given(s);
}

static void on_bound(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    end_addresses(arg);
}

static void on_routes_given(void *arg)
{
    struct shutdown *s = arg;

    s->routes_given = true;
    end_when_given(s);
}

static void end_routes(struct shutdown *s)
{
    peering_shutdown(s->parts.peering, s->parts.routes, "the speaker ends", on_routes_given, s);
}

static void on_routes_due(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    end_routes(arg);
}

static void on_left(void *arg)
{
    struct shutdown *s = arg;

    if (l2_count(s->parts.l2) == 0)
        end_addresses(s);
    else
        (void)event_add(&s->bound, &longest); /* fails only without memory */
}

static void find_session(void *arg, const struct peering_peer_view *v)
{
    bool *has_session = arg;

    *has_session = *has_session || v->bgp.state == BGP_STATE_ESTABLISHED;
}

void shutdown_on_rival(struct shutdown *s, struct ip ip)
{
    if (!s->is_leaving)
        return;
    log_info("another node has taken over", F_S("op", "shutdown"), F_S("ip", ip_format(ip).s));
    l2_withdraw(s->parts.l2, ip);
    if (l2_count(s->parts.l2) == 0 && event_pending(&s->bound, EV_TIMEOUT, NULL))
        end_addresses(s);
}

static void hand_on(struct membership *members, const struct history *history)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(HISTORY_MESSAGE_MAX);
    struct wr w = wr_to(bytes, HISTORY_MESSAGE_MAX);

    if (history_write(&w, history) > 0)
        membership_hand_on(members, w.start, w.len);
}

void shutdown_begin(struct shutdown *s, struct event_base *base, const struct shutdown_parts *parts)
{
    bool has_session = false;

    if (s->is_leaving) {
        if (event_pending(&s->routes_due, EV_TIMEOUT, NULL) && event_del(&s->routes_due) == 0)
            end_routes(s);
        event_base_loopbreak(base);
        return;
    }
    s->is_leaving = true;
    s->base = base;
    s->parts = *parts;
    (void)evtimer_assign(&s->bound, base, on_bound, s); /* cannot fail */
    (void)evtimer_assign(&s->routes_due, base, on_routes_due, s);
    peering_each_peer(parts->peering, find_session, &has_session);
    if (has_session && parts->membership != NULL)
        (void)event_add(&s->routes_due, &routes_wait); /* fails only without memory */
    else
        end_routes(s);
    if (parts->membership == NULL) {
        end_addresses(s);
        return;
    }
    l2_quiet(parts->l2);
    hand_on(parts->membership, parts->history);
    membership_leave(parts->membership, on_left, s);
}

void shutdown_done(struct shutdown *s)
{
    if (!s->is_leaving)
        return;
    event_del(&s->bound);
    event_del(&s->routes_due);
}
