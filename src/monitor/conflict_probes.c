/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   state  event                              next   done
 *   ASKED  0.3 s without a stranger's answer  FREE   call `changed`
 *   ASKED  a stranger answers                 TAKEN  call `changed`
 *   ASKED  a suspect answers (mac_owners.h)     ASKED  wait until it is classified
 *   TAKEN  after 10 s                         TAKEN  probe again
 *   TAKEN  0.3 s without a stranger's answer  FREE   call `changed`
 */
#include "monitor/conflict_probes.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"

#include <stdlib.h>
#include <string.h>

#define AGAIN_NS (10 * NS_PER_SEC) /* RFC 5227 section 2.1.1, RATE_LIMIT_INTERVAL is 60 s */

struct conflict_probe {
    struct conflict_probe *next;
    struct conflict_probes *conflicts;
    const void *holder;
    struct ip ip;
    enum conflict_state state;
    bool is_asking;
    bool awaits_station; /* the last answer came from a suspect */
    uint8_t mac[ETH_ALEN];
    struct mono again_at; /* next probe; unset while one is running */
};

struct conflict_probes {
    struct conflict_probes_options options;
    struct conflict_probe *first;
    struct timer timer;
};

static void arm(struct conflict_probes *c)
{
    struct mono next = {0};

    for (const struct conflict_probe *i = c->first; i != NULL; i = i->next)
        next = mono_earlier(next, i->again_at);
    timer_at(&c->timer, next);
}

static void settle(struct conflict_probe *i, enum conflict_state state)
{
    struct conflict_probes *c = i->conflicts;
    bool changes = state != i->state;

    i->state = state;
    i->awaits_station = false;
    i->again_at = state == CONFLICT_FOUND ? mono_add(mono_now(), AGAIN_NS) : (struct mono){0};
    arm(c);
    if (changes)
        c->options.changed(c->options.arg, i->holder, i->ip, state, i->mac);
}

/* Classifies the host with the address `mac`. Returns false if it is to be ignored. */
static bool is_taken(struct conflict_probe *i)
{
    enum station_kind kind =
        mac_owners_look(i->conflicts->options.mac_owners, i->mac, i->ip, SEEN_BY_CONFLICT_PROBE)
            .kind;

    i->awaits_station = kind == STATION_SUSPECT;
    return kind == STATION_STRANGER || kind == STATION_SUSPECT;
}

static void on_end(void *arg, const struct probe_fsm *f)
{
    struct conflict_probe *i = arg;

    i->is_asking = false;
    for (unsigned k = 0; k < f->station_count; k++) {
        memcpy(i->mac, f->stations[k], ETH_ALEN);
        if (!is_taken(i))
            continue;
        if (!i->awaits_station)
            settle(i, CONFLICT_FOUND);
        return;
    }
    settle(i, CONFLICT_NONE);
}

static bool ask(struct conflict_probe *i)
{
    const struct asking_tools *t = i->conflicts->options.tools;
    const struct probe_question q = {.ip = i->ip, .via = i->ip, .is_conflict_probe = true};
    struct probe_path path;

    i->again_at = (struct mono){0};
    i->is_asking = probe_path_find(&path, t->interfaces, t->routes, i->ip) &&
                   ip_eq(path.via, i->ip) && prober_ask(t->prober, &path, &q, on_end, i) >= 0;
    return i->is_asking;
}

static void on_timer(void *arg)
{
    struct conflict_probes *c = arg;
    struct mono now = mono_now();

    for (struct conflict_probe *i = c->first; i != NULL; i = i->next) {
        if (mono_is_due(i->again_at, now) && !ask(i))
            i->again_at = mono_add(now, AGAIN_NS);
    }
    arm(c);
}

enum conflict_state conflict_probes_look(struct conflict_probes *c, const void *holder,
                                         struct ip ip)
{
    struct conflict_probe *i = c->first;

    while (i != NULL && (i->holder != holder || !ip_eq(i->ip, ip)))
        i = i->next;
    if (i != NULL)
        return i->state;
    i = xcalloc(1, sizeof(*i));
    *i = (struct conflict_probe){.next = c->first, .conflicts = c, .holder = holder, .ip = ip};
    c->first = i;
    i->state =
        mac_owners_tell_apart(c->options.mac_owners) && ask(i) ? CONFLICT_PROBING : CONFLICT_NONE;
    return i->state;
}

static void conflict_probe_free(struct conflict_probe *i)
{
    if (i->is_asking)
        prober_cancel(i->conflicts->options.tools->prober, i);
    free(i);
}

void conflict_probes_forget(struct conflict_probes *c, const void *holder)
{
    struct conflict_probe **at = &c->first;

    while (*at != NULL) {
        struct conflict_probe *i = *at;

        if (i->holder != holder) {
            at = &i->next;
            continue;
        }
        *at = i->next;
        conflict_probe_free(i);
    }
}

void conflict_probes_each_taken(const struct conflict_probes *c, conflict_fn fn, void *arg)
{
    for (const struct conflict_probe *i = c->first; i != NULL; i = i->next) {
        if (i->state == CONFLICT_FOUND)
            fn(arg, i->holder, i->ip, i->mac);
    }
}

void conflict_probes_found_out(struct conflict_probes *c)
{
    for (struct conflict_probe *i = c->first; i != NULL; i = i->next) {
        if (!i->awaits_station)
            continue;
        if (!is_taken(i))
            settle(i, CONFLICT_NONE);
        else if (!i->awaits_station) /* is_taken sets it again while the probe is pending */
            settle(i, CONFLICT_FOUND);
    }
}

struct conflict_probes *conflict_probes_new(const struct conflict_probes_options *options)
{
    struct conflict_probes *c = xcalloc(1, sizeof(*c));

    c->options = *options;
    timer_init(&c->timer, options->tools->base, LOOP_PRIORITY_WORK, on_timer, c);
    return c;
}

struct conflict_probes *conflict_probes_free(struct conflict_probes *c)
{
    if (c == NULL)
        return NULL;
    timer_stop(&c->timer);
    while (c->first != NULL) {
        struct conflict_probe *i = c->first;

        c->first = i->next;
        conflict_probe_free(i);
    }
    free(c);
    return NULL;
}
