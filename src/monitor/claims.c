/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   state  event                              next   done
 *   ASKED  0.3 s without a stranger's answer  FREE   call `changed`
 *   ASKED  a stranger answers                 TAKEN  call `changed`
 *   ASKED  a suspect answers (stations.h)     ASKED  wait until it is classified
 *   TAKEN  after 10 s                         TAKEN  probe again
 *   TAKEN  0.3 s without a stranger's answer  FREE   call `changed`
 */
#include "monitor/claims.h"

#include "base/mem.h"
#include "base/mono.h"
#include "net/loop.h"

#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>

#define AGAIN_NS (10 * NS_PER_SEC) /* RFC 5227 section 2.1.1, RATE_LIMIT_INTERVAL is 60 s */

struct claim {
    struct claim *next;
    struct claims *claims;
    const void *holder;
    struct ip ip;
    enum claim_state state;
    bool is_asking;
    bool awaits_station; /* the last answer came from a suspect */
    uint8_t mac[ETH_ALEN];
    struct mono again_at; /* next probe; unset while one is running */
};

struct claims {
    struct claims_options options;
    struct claim *first;
    struct event timer;
};

static void arm(struct claims *c)
{
    struct mono next = {0};
    struct timeval delay;

    for (const struct claim *i = c->first; i != NULL; i = i->next)
        next = mono_earlier(next, i->again_at);
    if (!mono_is_set(next)) {
        (void)event_del(&c->timer);
        return;
    }
    delay = delay_from_ns(mono_sub(next, mono_now()));
    (void)event_add(&c->timer, &delay); /* fails only without memory */
}

static void settle(struct claim *i, enum claim_state state)
{
    struct claims *c = i->claims;
    bool changes = state != i->state;

    i->state = state;
    i->awaits_station = false;
    i->again_at = state == CLAIM_TAKEN ? mono_add(mono_now(), AGAIN_NS) : (struct mono){0};
    arm(c);
    if (changes)
        c->options.changed(c->options.arg, i->holder, i->ip, state, i->mac);
}

/* Classifies the host with the address `mac`. Returns false if it is to be ignored. */
static bool is_taken(struct claim *i)
{
    enum station_kind kind =
        stations_look(i->claims->options.stations, i->mac, i->ip, SEEN_BY_CLAIM).kind;

    i->awaits_station = kind == STATION_SUSPECT;
    return kind == STATION_STRANGER || kind == STATION_SUSPECT;
}

static void on_end(void *arg, const struct probe_fsm *f)
{
    struct claim *i = arg;

    i->is_asking = false;
    for (unsigned k = 0; k < f->station_count; k++) {
        memcpy(i->mac, f->stations[k], ETH_ALEN);
        if (!is_taken(i))
            continue;
        if (!i->awaits_station)
            settle(i, CLAIM_TAKEN);
        return;
    }
    settle(i, CLAIM_FREE);
}

static bool ask(struct claim *i)
{
    const struct asking_tools *t = i->claims->options.tools;
    const struct probe_question q = {.ip = i->ip, .via = i->ip, .is_claim = true};
    struct probe_path path;

    i->again_at = (struct mono){0};
    i->is_asking = probe_path_find(&path, t->interfaces, t->routes, i->ip) &&
                   ip_eq(path.via, i->ip) && prober_ask(t->prober, &path, &q, on_end, i) >= 0;
    return i->is_asking;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct claims *c = arg;
    struct mono now = mono_now();

    (void)fd;
    (void)what;
    for (struct claim *i = c->first; i != NULL; i = i->next) {
        if (mono_is_due(i->again_at, now) && !ask(i))
            i->again_at = mono_add(now, AGAIN_NS);
    }
    arm(c);
}

enum claim_state claims_look(struct claims *c, const void *holder, struct ip ip)
{
    struct claim *i = c->first;

    while (i != NULL && (i->holder != holder || !ip_eq(i->ip, ip)))
        i = i->next;
    if (i != NULL)
        return i->state;
    i = xcalloc(1, sizeof(*i));
    *i = (struct claim){.next = c->first, .claims = c, .holder = holder, .ip = ip};
    c->first = i;
    i->state = stations_tell_apart(c->options.stations) && ask(i) ? CLAIM_ASKED : CLAIM_FREE;
    return i->state;
}

static void claim_free(struct claim *i)
{
    if (i->is_asking)
        prober_cancel(i->claims->options.tools->prober, i);
    free(i);
}

void claims_forget(struct claims *c, const void *holder)
{
    struct claim **at = &c->first;

    while (*at != NULL) {
        struct claim *i = *at;

        if (i->holder != holder) {
            at = &i->next;
            continue;
        }
        *at = i->next;
        claim_free(i);
    }
}

void claims_each_taken(const struct claims *c, claim_fn fn, void *arg)
{
    for (const struct claim *i = c->first; i != NULL; i = i->next) {
        if (i->state == CLAIM_TAKEN)
            fn(arg, i->holder, i->ip, i->mac);
    }
}

void claims_found_out(struct claims *c)
{
    for (struct claim *i = c->first; i != NULL; i = i->next) {
        if (!i->awaits_station)
            continue;
        if (!is_taken(i))
            settle(i, CLAIM_FREE);
        else if (!i->awaits_station) /* is_taken sets it again while the probe is pending */
            settle(i, CLAIM_TAKEN);
    }
}

struct claims *claims_new(const struct claims_options *options)
{
    struct claims *c = xcalloc(1, sizeof(*c));

    c->options = *options;
    (void)evtimer_assign(&c->timer, options->tools->base, on_timer,
                         c); /* fails only for bad arguments */
    (void)event_priority_set(&c->timer, LOOP_PRIORITY_WORK);
    return c;
}

struct claims *claims_free(struct claims *c)
{
    if (c == NULL)
        return NULL;
    (void)event_del(&c->timer);
    while (c->first != NULL) {
        struct claim *i = c->first;

        c->first = i->next;
        claim_free(i);
    }
    free(c);
    return NULL;
}
