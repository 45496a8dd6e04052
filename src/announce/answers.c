/* SPDX-License-Identifier: Apache-2.0 */
/* Kept small, since there may be thousands: the state of a running probe is in struct asking. */
#include "announce/answers.h"

#include "base/log.h"
#include "base/mem.h"
#include "net/loop.h"
#include "probe/schedule.h"

#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>

struct watched {
    struct scheduled scheduled; /* the first member */
    struct watched *next;       /* of the same holder */
    const void *holder;
    struct ip ip;
    uint32_t announcer;
    uint32_t took_us;
    uint16_t port;
    uint8_t owners;
    bool is_routed, is_kept;
};

struct asking {
    struct asking *next;
    struct answers *answers;
    struct watched *watched;
};

static const int64_t bounds_ns[] = {
    200 * NS_PER_US, 500 * NS_PER_US, 1 * NS_PER_MS,   2 * NS_PER_MS,  5 * NS_PER_MS,
    10 * NS_PER_MS,  50 * NS_PER_MS,  250 * NS_PER_MS, 1 * NS_PER_SEC,
};

struct answers {
    struct answers_options options;
    struct schedule schedule;
    struct event timer;
    struct asking_tools tools;
    struct asking *asking;
    uint64_t counts[ARRAY_SIZE(bounds_ns) + 1];
    int64_t sum_ns;
};

static void arm(struct answers *a, struct mono now)
{
    struct mono due = schedule_due(&a->schedule);
    struct timeval delay;

    if (!mono_is_set(due)) {
        (void)event_del(&a->timer);
        return;
    }
    delay = delay_from_ns(mono_sub(due, now));
    (void)event_add(&a->timer, &delay); /* fails only without memory */
}

/* --- probing --- */

static void count_time(struct answers *a, int64_t took_ns)
{
    size_t i = 0;

    while (i < ARRAY_SIZE(bounds_ns) && took_ns > bounds_ns[i])
        i++;
    a->counts[i]++;
    a->sum_ns += took_ns;
}

/* Cancels the running probe of the address, if any. */
static void stop_asking(struct answers *a, const struct watched *w)
{
    struct asking **at = &a->asking;
    struct asking *found;

    while (*at != NULL && (*at)->watched != w)
        at = &(*at)->next;
    found = *at;
    if (found == NULL)
        return;
    *at = found->next;
    prober_cancel(a->tools.prober, found);
    free(found);
}

static void on_end(void *arg, const struct probe_fsm *f)
{
    CLEANUP(text_done) struct text text = {0};
    const struct asking *asking = arg;
    struct answers *a = asking->answers;
    struct watched *w = asking->watched;
    struct mono now = mono_now();
    enum probe_result result = f->result;
    struct probe_hosts hosts = {0};
    enum schedule_change change;

    if (!w->is_routed && f->station_count > 0 &&
        a->options.hosts(a->options.arg, w->announcer, f, &hosts))
        result = PROBE_FOREIGN;
    change = schedule_end(&a->schedule, &w->scheduled, result, now);
    stop_asking(a, w);
    w->owners = w->is_routed ? 0 : (uint8_t)f->station_count;
    w->took_us = (uint32_t)(f->took_ns / NS_PER_US);
    if (result == PROBE_ANSWERS)
        count_time(a, f->took_ns);
    arm(a, now);
    if (change == SCHEDULE_SAME)
        return;
    probe_text_add(&text, f, result, &hosts);
    a->options.changed(a->options.arg, w->holder,
                       &(struct answer_change){
                           .ip = w->ip,
                           .kind = change == SCHEDULE_BACK   ? ANSWER_BACK
                                   : result == PROBE_FOREIGN ? ANSWER_CONTESTED
                                                             : ANSWER_LOST,
                           .text = text_str(&text),
                       });
}

/* Returns false without a path to the address or a socket: the probe is inconclusive. */
static bool ask(struct answers *a, struct watched *w)
{
    struct probe_question q = {.ip = w->ip, .port = w->port};
    struct ip to = w->ip;
    struct probe_path path;
    struct asking *asking;

    if (w->is_routed)
        to = a->options.router(a->options.arg, w->ip.family);
    if (to.family == IP_NONE || !probe_path_find(&path, a->tools.interfaces, a->tools.routes, to))
        return false;
    q.via = path.via;
    asking = xcalloc(1, sizeof(*asking));
    *asking = (struct asking){.next = a->asking, .answers = a, .watched = w};
    a->asking = asking;
    if (prober_ask(a->tools.prober, &path, &q, on_end, asking) >= 0)
        return true;
    stop_asking(a, w);
    return false;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct answers *a = arg;
    struct mono now = mono_now();
    struct scheduled *next = schedule_next(&a->schedule, now);

    (void)fd;
    (void)what;
    if (next != NULL && !ask(a, (struct watched *)next))
        (void)schedule_end(&a->schedule, next, PROBE_UNDECIDED, now);
    arm(a, now);
}

/* --- reporting --- */

const char *answer_event(const struct answer_change *c)
{
    switch (c->kind) {
    case ANSWER_LOST:
        return "addressSilent";
    case ANSWER_CONTESTED:
        return "addressConflict";
    case ANSWER_BACK:
        return "addressAnswers";
    case ANSWER_IN_USE:
        return "addressInUse";
    case ANSWER_NOT_ASKED:
        return NULL;
    }
    return NULL;
}

void answer_log(const char *service, const struct answer_change *c)
{
    const struct ip_text address = ip_format(c->ip);

    if (answer_event(c) == NULL)
        return;
    if (c->kind == ANSWER_BACK)
        log_info("address answers again", F_S("event", answer_event(c)), F_S("service", service),
                 F_S("ip", address.s));
    else
        log_warn(c->kind == ANSWER_LOST ? "address does not answer"
                                        : "another host has the address",
                 F_S("event", answer_event(c)), F_S("service", service), F_S("ip", address.s),
                 F_S("reason", c->text));
}

/* --- watched addresses --- */

static void forget(struct answers *a, struct watched *w)
{
    const struct answer_change change = {.ip = w->ip, .kind = ANSWER_NOT_ASKED, .text = ""};

    schedule_remove(&a->schedule, &w->scheduled);
    stop_asking(a, w);
    if (w->scheduled.is_lost)
        a->options.changed(a->options.arg, w->holder, &change);
    free(w);
}

static struct watched *find(struct watched *first, struct ip ip)
{
    while (first != NULL && !ip_eq(first->ip, ip))
        first = first->next;
    return first;
}

static void update(struct answers *a, struct watched *w, const struct answers_wish *wish,
                   struct mono now)
{
    bool has_moved =
        w->announcer != wish->announcer || w->port != wish->port || w->is_routed != wish->is_routed;

    w->is_kept = true;
    if (!has_moved)
        return;
    w->announcer = wish->announcer;
    w->port = wish->port;
    w->is_routed = wish->is_routed;
    stop_asking(a, w);
    schedule_add(&a->schedule, &w->scheduled, now);
}

static struct watched *watched_new(const void *holder, struct ip ip)
{
    struct watched *w = xcalloc(1, sizeof(*w));

    w->holder = holder;
    w->ip = ip;
    return w;
}

void answers_put(struct answers *a, struct watched **of, const void *holder,
                 const struct answers_wish *wish)
{
    struct mono now;

    if (*of == NULL && wish->ip_count == 0)
        return;
    now = mono_now();
    for (size_t i = 0; i < wish->ip_count; i++) {
        struct watched *w = find(*of, wish->ips[i]);

        if (w == NULL) {
            w = watched_new(holder, wish->ips[i]);
            w->next = *of;
            *of = w;
            schedule_add(&a->schedule, &w->scheduled, now);
        }
        update(a, w, wish, now);
    }
    while (*of != NULL) {
        struct watched *w = *of;

        if (w->is_kept) {
            w->is_kept = false;
            of = &w->next;
            continue;
        }
        *of = w->next;
        forget(a, w);
    }
    arm(a, now);
}

bool answers_are_lost(const struct watched *of)
{
    while (of != NULL && !of->scheduled.is_lost)
        of = of->next;
    return of != NULL;
}

struct watched *watched_free(struct watched *first)
{
    while (first != NULL) {
        struct watched *w = first;

        first = w->next;
        free(w);
    }
    return NULL;
}

/* --- queries --- */

const struct asking_tools *answers_tools(const struct answers *a)
{
    return &a->tools;
}

static void view(const struct scheduled *scheduled, answer_view_fn fn, void *arg)
{
    const struct watched *w = (const struct watched *)scheduled;
    const struct answer_view v = {
        .holder = w->holder,
        .ip = w->ip,
        .port = w->port,
        .result = (enum probe_result)scheduled->result,
        .is_lost = scheduled->is_lost,
        .is_routed = w->is_routed,
        .owners = w->owners,
        .took_ns = w->took_us * NS_PER_US,
    };

    fn(arg, &v);
}

void answers_each(const struct answers *a, answer_view_fn fn, void *arg)
{
    const struct scheduled *const queues[] = {a->schedule.fresh.first, a->schedule.failed.first,
                                              a->schedule.regular.first};

    for (size_t i = 0; i < ARRAY_SIZE(queues); i++) {
        for (const struct scheduled *s = queues[i]; s != NULL; s = s->next)
            view(s, fn, arg);
    }
    for (const struct asking *at = a->asking; at != NULL; at = at->next)
        view(&at->watched->scheduled, fn, arg);
}

void answers_emit_times(struct exposition *x, unsigned which, const void *answers)
{
    const struct answers *a = answers;

    (void)which;
    exposition_durations(x, bounds_ns, a->counts, ARRAY_SIZE(bounds_ns), a->sum_ns);
}

/* --- lifecycle --- */

int answers_new(struct answers **ret, const struct answers_options *options, struct err *err)
{
    struct answers *a = xcalloc(1, sizeof(*a));
    int r = routes_new(&a->tools.routes, options->base, NULL, NULL, err);

    if (r < 0) {
        free(a);
        return r;
    }
    a->options = *options;
    a->tools.base = options->base;
    a->tools.interfaces = options->interfaces;
    a->tools.prober = prober_new(options->base);
    schedule_init(&a->schedule, options->interval_ns);
    (void)evtimer_assign(&a->timer, options->base, on_timer, a); /* fails only for bad arguments */
    (void)event_priority_set(&a->timer, LOOP_PRIORITY_WORK);
    *ret = a;
    return 0;
}

struct answers *answers_free(struct answers *a)
{
    if (a == NULL)
        return NULL;
    (void)event_del(&a->timer);
    prober_free(a->tools.prober);
    routes_free(a->tools.routes);
    while (a->asking != NULL) {
        struct asking *at = a->asking;

        a->asking = at->next;
        free(at);
    }
    free(a);
    return NULL;
}
