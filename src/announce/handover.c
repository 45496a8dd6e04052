/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/handover.h"

#include "announce/history_wire.h"
#include "base/log.h"
#include "base/mem.h"

/* Counted from the leave message. The next owner needs milliseconds, unless its machine is busy. */
static const struct timeval longest = {.tv_sec = 1};

static void end_when_given(const struct handover *h)
{
    if (h->addresses_given && h->routes_given)
        event_base_loopbreak(h->base);
}

static void end_addresses(struct handover *h)
{
    h->addresses_given = true;
    end_when_given(h);
}

static void on_bound(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    end_addresses(arg);
}

static void on_left(void *arg)
{
    struct handover *h = arg;

    if (l2_count(h->l2) == 0)
        end_addresses(h);
    else
        (void)event_add(&h->bound, &longest); /* fails only without memory */
}

static void on_routes_given(void *arg)
{
    struct handover *h = arg;

    h->routes_given = true;
    end_when_given(h);
}

void handover_on_rival(struct handover *h, struct ip ip)
{
    if (!h->is_leaving)
        return;
    log_info("another node has taken over", F_S("op", "shutdown"), F_S("ip", ip_format(ip).s));
    l2_withdraw(h->l2, ip);
    if (l2_count(h->l2) == 0 && event_pending(&h->bound, EV_TIMEOUT, NULL))
        end_addresses(h);
}

static void hand_on(struct membership *members, const struct history *history)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(HISTORY_MESSAGE_MAX);
    struct wr w = wr_to(bytes, HISTORY_MESSAGE_MAX);

    if (history_write(&w, history) > 0)
        membership_hand_on(members, w.start, w.len);
}

void handover_begin(struct handover *h, struct event_base *base, const struct handover_parts *parts)
{
    if (h->is_leaving) {
        event_base_loopbreak(base);
        return;
    }
    h->is_leaving = true;
    h->base = base;
    h->l2 = parts->l2;
    (void)evtimer_assign(&h->bound, base, on_bound, h); /* cannot fail */
    peering_shutdown(parts->peering, parts->routes, "the speaker ends", on_routes_given, h);
    if (parts->membership == NULL) {
        end_addresses(h);
        return;
    }
    hand_on(parts->membership, parts->history);
    membership_leave(parts->membership, on_left, h);
}

void handover_done(struct handover *h)
{
    if (event_initialized(&h->bound))
        event_del(&h->bound);
}
