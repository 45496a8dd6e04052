/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/shutdown.h"

#include "announce/history_wire.h"
#include "base/log.h"
#include "base/mem.h"
#include "relay/relay.h"

/* Counted from the leave message. The next owner needs milliseconds, unless its machine is busy. */
#define LONGEST_NS NS_PER_SEC

/* Time for the nodes that stand by, being drained or with terminating endpoints, to send routes. */
#define ROUTES_WAIT_NS (100 * NS_PER_MS)

static bool hands_off(const struct shutdown *s)
{
    return s->parts.relay != NULL && (s->departure.may_shut_down || s->departure.is_out_of_service);
}

static void on_handed_off(void *arg)
{
    const struct shutdown *s = arg;

    if (s->departure.may_shut_down)
        relay_tell_shutdown(s->parts.relay);
    event_base_loopbreak(s->base);
}

static void end_when_given(struct shutdown *s)
{
    if (!s->addresses_given || !s->routes_given || s->is_finishing ||
        (s->parts.relay != NULL && !s->has_departure))
        return;
    s->is_finishing = true;
    if (s->parts.relay != NULL)
        relay_finish_handoff(s->parts.relay, on_handed_off, s);
    else
        event_base_loopbreak(s->base);
}

static void end_addresses(struct shutdown *s)
{
    s->addresses_given = true;
    end_when_given(s);
}

/* The process may go on for its BGP sessions. */
static void on_bound(void *arg)
{
    struct shutdown *s = arg;

    l2_withdraw_all(s->parts.l2);
    end_addresses(s);
}

static void on_routes_given(void *arg)
{
    struct shutdown *s = arg;

    s->routes_given = true;
    end_when_given(s);
}

/* With graceful restart, the routes outlive this process, and could lead to a node that is off.
 * Sending the traffic elsewhere is safe even if the node stays up, as long as connections are
 * forwarded. */
static void end_routes(struct shutdown *s)
{
    const struct departure d = s->departure;

    if (s->are_routes_ending)
        return;
    s->are_routes_ending = true;
    if (d.may_shut_down && s->parts.relay != NULL && relay_obstacle(s->parts.relay) == NULL)
        peering_set_last_resort(s->parts.peering, true);
    peering_shutdown(s->parts.peering,
                     d.may_shut_down && d.is_out_of_service ? BGP_SHUTDOWN_CEASE : s->parts.routes,
                     "the speaker ends", on_routes_given, s);
}

struct sessions {
    bool has_any, keeps_routes;
};

static void note_session(void *arg, const struct peering_peer_view *v)
{
    struct sessions *found = arg;

    if (v->bgp.agreement == NULL)
        return;
    found->has_any = true;
    found->keeps_routes = found->keeps_routes || v->bgp.agreement->keeps_routes;
}

static struct sessions find_sessions(const struct shutdown *s)
{
    struct sessions found = {0};

    peering_each_peer(s->parts.peering, note_session, &found);
    return found;
}

/* The last message to a router cannot be corrected, so a guess is not enough for it. */
static void end_routes_when_known(void *arg)
{
    struct shutdown *s = arg;
    const bool is_known = s->has_departure ? !s->departure.is_guess : !s->expects_departure;

    if (timer_is_pending(&s->routes_due))
        return;
    if (is_known || s->parts.routes == BGP_SHUTDOWN_CEASE || !find_sessions(s).keeps_routes)
        end_routes(s);
}

void shutdown_set_departure(struct shutdown *s, struct departure d)
{
    s->departure = d;
    s->has_departure = true;
    relay_guess_shutdown(s->parts.relay, d.may_shut_down);
    relay_set_draining(s->parts.relay, hands_off(s));
    end_routes_when_known(s);
    end_when_given(s);
}

static void on_left(void *arg)
{
    struct shutdown *s = arg;

    if (l2_count(s->parts.l2) == 0)
        end_addresses(s);
    else
        timer_in(&s->bound, LONGEST_NS);
}

void shutdown_on_rival(struct shutdown *s, struct ip ip)
{
    if (!s->is_leaving)
        return;
    log_info("another node has taken over", F_S("op", "shutdown"), F_S("ip", ip_format(ip).s));
    l2_withdraw(s->parts.l2, ip);
    if (l2_count(s->parts.l2) == 0 && timer_is_pending(&s->bound))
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
    if (s->is_leaving) {
        /* Both the kubelet and systemd can send a signal during one shutdown. */
        if (s->parts.relay != NULL && (!s->has_departure || hands_off(s)))
            return;
        end_routes(s);
        event_base_loopbreak(base);
        return;
    }
    s->is_leaving = true;
    s->base = base;
    s->parts = *parts;
    s->expects_departure = mono_before(mono_now(), parts->deadline);
    timer_init(&s->bound, base, LOOP_PRIORITY_USUAL, on_bound, s);
    timer_init(&s->routes_due, base, LOOP_PRIORITY_USUAL, end_routes_when_known, s);
    relay_on_leave(parts->relay, parts->deadline);
    if (parts->membership != NULL && find_sessions(s).has_any)
        timer_in(&s->routes_due, ROUTES_WAIT_NS);
    end_routes_when_known(s);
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
    timer_stop(&s->bound);
    timer_stop(&s->routes_due);
}
