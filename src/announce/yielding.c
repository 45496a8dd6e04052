/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/yielding.h"

#include "announce/proxy_health.h"
#include "base/mem.h"
#include "base/mono.h"

#include <event2/event.h>
#include <stdlib.h>

#define YIELD_MAX_NS (PROXY_WAIT_MAX_NS + 1 * NS_PER_SEC)

struct yielded {
    struct yielded *next;
    const void *holder;
    struct ip ip;
    struct mono until;
};

/* Selects entries by holder, address and deadline. */
struct choice {
    const void *holder; /* NULL: any */
    struct ip ip;       /* IP_NONE: any */
    struct mono now;    /* set: those that are due */
};

static bool is_chosen(const struct yielded *i, const struct choice *c)
{
    return (c->holder == NULL || c->holder == i->holder) &&
           (c->ip.family == IP_NONE || ip_eq(c->ip, i->ip)) &&
           (!mono_is_set(c->now) || mono_is_due(i->until, c->now));
}

/* Takes one out of the list; NULL: there is none. */
static struct yielded *take(struct yielding *y, const struct choice *c)
{
    struct yielded **at = &y->first;
    struct yielded *found;

    while (*at != NULL && !is_chosen(*at, c))
        at = &(*at)->next;
    found = *at;
    if (found != NULL)
        *at = found->next;
    return found;
}

static void end_all(struct yielding *y, const struct choice *c)
{
    struct yielded *i;

    while ((i = take(y, c)) != NULL) {
        y->ended(y->arg, i->holder, i->ip);
        free(i);
    }
}

static void arm(struct yielding *y)
{
    struct mono next = {0};
    struct timeval delay;

    for (const struct yielded *i = y->first; i != NULL; i = i->next)
        next = mono_earlier(next, i->until);
    if (!mono_is_set(next)) {
        (void)event_del(&y->timer);
        return;
    }
    delay = delay_from_ns(mono_sub(next, mono_now()));
    (void)event_add(&y->timer, &delay); /* fails only without memory */
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct yielding *y = arg;

    (void)fd;
    (void)what;
    end_all(y, &(struct choice){.now = mono_now()});
    arm(y);
}

void yielding_init(struct yielding *y, struct event_base *base,
                   void (*ended)(void *arg, const void *holder, struct ip ip), void *arg)
{
    *y = (struct yielding){.ended = ended, .arg = arg};
    (void)evtimer_assign(&y->timer, base, on_timer, y); /* fails only for bad arguments */
}

void yielding_done(struct yielding *y)
{
    if (event_initialized(&y->timer))
        (void)event_del(&y->timer);
    while (y->first != NULL) {
        struct yielded *i = y->first;

        y->first = i->next;
        free(i);
    }
}

void yielding_add(struct yielding *y, const void *holder, struct ip ip)
{
    struct yielded *i = xcalloc(1, sizeof(*i));

    *i = (struct yielded){
        .next = y->first, .holder = holder, .ip = ip, .until = mono_add(mono_now(), YIELD_MAX_NS)};
    y->first = i;
    arm(y);
}

bool yielding_take(struct yielding *y, const void *holder, struct ip ip)
{
    struct yielded *i = take(y, &(struct choice){.holder = holder, .ip = ip});

    free(i);
    return i != NULL;
}

void yielding_forget(struct yielding *y, const void *holder)
{
    end_all(y, &(struct choice){.holder = holder});
    arm(y);
}

void yielding_on_rival(struct yielding *y, struct ip ip)
{
    end_all(y, &(struct choice){.ip = ip});
    arm(y);
}
