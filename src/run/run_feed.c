/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The feed of a folder: from a reading to what is announced.
 *
 * 1. A thread makes a plan of the objects (worker `decider`); the loop goes on meanwhile.
 * 2. The loop puts its Services into the announcing core, drops those that are gone, and logs the
 *    difference, in turns of 2 ms.
 * 3. The addresses that the plan gives are shared with the other nodes.
 */
#include "run/run_feed.h"

#include "announce/moves.h"
#include "base/log.h"
#include "base/text.h"
#include "model/service_parts.h"
#include "net/loop.h"
#include "run/pin.h"
#include "run/run_int.h"

#include <stdlib.h>
#include <string.h>

/* --- shared addresses --- */

/*
 * Nodes whose folders have no pins agree on addresses by gossip: each shares what it holds, and a
 * node that joins, or that holds others, takes over those that were held for longer.
 */

static int by_service(const void *x, const void *y)
{
    return strcmp(((const struct holding *)x)->service, ((const struct holding *)y)->service);
}

/* The addresses of the plan that the folder itself does not fix. */
static struct holdings holdings_of(const struct plan *p, struct arena *a)
{
    struct holding *items = arena_calloc(a, p->count, sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < p->count; i++) {
        const struct ipam_service *s = &p->allocations[i];
        const struct meta *m = &s->service->meta;
        struct holding *h = &items[count];

        if (s->verdict.state != IPAM_ASSIGNED || pins_hold(s))
            continue;
        h->service = arena_printf(a, "%s/%s", m->namespace, m->name);
        if (strlen(h->service) > HOLDING_NAME_MAX)
            continue; /* longer than the API server allows */
        h->count = s->verdict.addr_count;
        for (size_t k = 0; k < h->count; k++)
            h->addrs[k] = s->verdict.addrs[k];
        count++;
    }
    if (count > 1)
        qsort(items, count, sizeof(*items), by_service);
    return (struct holdings){.items = items, .count = count};
}

/* --- sending our addresses --- */

/* Called when a state has taken effect: shares its addresses if they changed. */
static void holdings_share(struct run *run)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct holdings own = run->agreed.own, told = {0};
    struct rd r = rd_from(run->agreed.shared, run->agreed.shared_len);
    struct membership *members = announcer_membership(run->announcer);
    struct wr w;

    if (members == NULL)
        return;
    if (membership_is_alive(members, run->options->node_name))
        run->agreed.has_counted = true;
    if (!mono_is_set(run->agreed.since))
        run->agreed.since = mono_now();
    if (run->agreed.shared != NULL && holdings_read(&told, &r, a) == 0 &&
        holdings_same(&own, &told) && run->agreed.since.ns == run->agreed.shared_since.ns)
        return;
    if (own.count > HOLDINGS_MAX || holdings_size(&own) > GOSSIP_SHARED_MAX) {
        log_warn("too many addresses without pins to agree on them with the other nodes: run one "
                 "node with --pin",
                 F_U("services", own.count));
        return;
    }
    own.age_ns = mono_sub(mono_now(), run->agreed.since);
    free(run->agreed.shared);
    run->agreed.shared = xmalloc(holdings_size(&own));
    w = wr_to(run->agreed.shared, holdings_size(&own));
    holdings_write(&w, &own);
    run->agreed.shared_len = w.len;
    run->agreed.shared_since = run->agreed.since;
    membership_share(members, w.start, w.len);
}

/* --- receiving the holdings of peers --- */

/* Holdings that came before the folder was read: the best ones are kept until then. */
static void keep_first(struct run *run, struct peer_holdings received_take)
{
    struct peer_holdings *first = &run->agreed.first;

    if (first->arena != NULL && !holdings_are_newer(&first->theirs, &received_take.theirs)) {
        arena_free(received_take.arena);
        return;
    }
    arena_free(first->arena);
    *first = received_take;
    run->agreed.since = received_take.since;
}

void holdings_heard(void *arg, const uint8_t *bytes, size_t len, int64_t age_ns)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct run *run = arg;
    struct rd r = rd_from(bytes, len);
    struct peer_holdings received;
    struct holdings own;

    if (run_is_ending(run) || holdings_read(&received.theirs, &r, a) < 0)
        return;
    received.theirs.age_ns += age_ns;
    received.since = mono_add(mono_now(), -received.theirs.age_ns);
    received.arena = a;
    if (run->state == NULL) {
        (void)TAKE(a);
        keep_first(run, received);
        return;
    }
    own = run->agreed.own;
    own.age_ns = mono_sub(mono_now(), run->agreed.since);
    if (holdings_are_newer(&own, &received.theirs)) {
        (void)TAKE(a);
        run_decide_with(run, received);
    }
}

void holdings_done(struct run *run)
{
    arena_free(run->agreed.first.arena);
    arena_free(run->received.arena);
    free(run->agreed.shared);
}

/*
 * Making a plan, in a thread. Plans are made one at a time, each applied before the next begins; of
 * several readings that wait, the newest is used.
 *
 * The thread reads the state in force, which does not change until the thread has ended. What
 * members report does change, so it is copied first.
 */

struct decision {
    struct run *run;
    struct plan_options how;
    bool is_again;                 /* evaluate the current objects again */
    struct manifest manifest;      /* otherwise */
    struct peer_holdings received; /* of other nodes; there may be none */
    struct holdings own;           /* addresses of the new plan; only with membership */
    struct arena *known;           /* owned: the nodes below */
    struct map nodes;              /* by name: struct decide_node, with the reports of members */
    struct folder_state *made;
};

void run_reading_done(struct run_reading *r)
{
    if (r->waits && r->failure == NULL)
        manifest_done(&r->manifest);
    free(r->failure);
    *r = (struct run_reading){0};
}

static struct peer_holdings received_take(struct peer_holdings *o)
{
    struct peer_holdings taken = *o;

    *o = (struct peer_holdings){0};
    return taken;
}

/* --- reports of members --- */

static void copy_known(struct decision *d, struct store *store)
{
    struct object_list nodes = store_list(store, OBJ_NODE);

    d->known = arena_new();
    for (size_t i = 0; i < nodes.count; i++) {
        struct decide_node *n = arena_alloc(d->known, sizeof(*n));
        const char *name = arena_strdup(d->known, nodes.items[i]->meta.name);

        *n = (struct decide_node){0};
        decide_node_set_object(n, &nodes.items[i]->node);
        announcer_know(d->run->announcer, name, n, d->known);
        run_endpoints_know(d->run->endpoints, name, n, d->known);
        (void)map_put_str(&d->nodes, name, n); /* names are unique */
    }
    run_host_keep_owners(&d->nodes, d->known);
}

static void on_node(void *arg, const char *name, struct decide_node *node, struct arena *a)
{
    const struct decision *d = arg;
    const struct decide_node *known = map_find_str(&d->nodes, name);

    (void)a;
    if (known != NULL)
        *node = *known;
}

static void free_arena(void *a)
{
    arena_free(a);
}

/* --- in the thread --- */

static struct folder_state *decide_again(const struct decision *d)
{
    struct folder_state *f = xcalloc(1, sizeof(*f));
    const struct folder_state *now = d->run->state;

    f->plan = plan_again(now->plan, now->store, &d->how);
    return f;
}

static void work(void *arg)
{
    struct decision *d = arg;

    d->made = d->is_again ? decide_again(d) : folder_state_new(&d->manifest, &d->how);
    if (d->known == NULL)
        return;
    d->own = holdings_of(d->made->plan, d->known);
    /* The plan's world points into it. */
    arena_defer(d->made->plan->arena, free_arena, TAKE(d->known));
}

/* --- after the thread has finished --- */

static void refuse(struct run *run, char *why_take)
{
    free(run->refused);
    run->refused = why_take;
    run->refusals++;
    log_error("the folder is not in force, the last good state stays", F_S("error", why_take));
}

static void refuse_faults(struct run *run, const struct plan *p)
{
    report_refusal(p);
    refuse(run,
           xasprintf("%zu faults, the first: %s", p->faults.count, p->faults.items[0].message));
}

/* The objects stay. */
static void adopt_evaluation(struct run *run, struct folder_state *made_take)
{
    struct plan *old = run->state->plan;

    run->state->plan = made_take->plan;
    made_take->plan = old;
    run_apply(run, made_take);
}

static void adopt_state(struct run *run, struct folder_state *made_take)
{
    struct folder_state *old = run->state;

    run->state = made_take;
    run->applied_at = time(NULL);
    run_endpoints_follow(run->endpoints, run->state->store);
    free(run->refused);
    run->refused = NULL;
    run_apply(run, old);
}

/*
 * Their holdings are taken as a whole or not at all: if our folder, with their addresses, leads to
 * other ones, one of the two nodes has not read the newest folder yet. A node that has not
 * announced anything yet always takes it.
 */
static void adopt_received(struct run *run, const struct decision *d)
{
    if (!holdings_same(&d->own, &d->received.theirs) && run->agreed.has_counted) {
        run_free_state(run, d->made);
        return;
    }
    log_info("taking over the addresses that the other nodes hold",
             F_U("services", d->received.theirs.count));
    run->agreed.since = d->received.since;
    run->agreed.own = d->own;
    adopt_evaluation(run, d->made);
}

/* They were received before there was a state, and stay until there is one. */
static void adopt_reading(struct run *run, struct decision *d)
{
    struct peer_holdings *first = &run->agreed.first;

    if (d->made->plan->cfg == NULL) {
        refuse_faults(run, d->made->plan);
        run_free_state(run, d->made);
        if (first->arena == NULL)
            *first = received_take(&d->received);
        return;
    }
    run->agreed.own = d->own;
    adopt_state(run, d->made);
    if (first->arena != NULL) /* it arrived meanwhile */
        run_decide_with(run, received_take(first));
}

static void on_decided(void *arg)
{
    struct decision *d = arg;
    struct run *run = d->run;

    run->decision = NULL;
    if (run_is_ending(run)) /* the process is ending */
        folder_state_free(d->made);
    else if (!d->is_again)
        adopt_reading(run, d);
    else if (d->received.arena != NULL)
        adopt_received(run, d);
    else {
        run->agreed.own = d->own;
        adopt_evaluation(run, d->made);
    }
    if (!d->is_again)
        manifest_done(&d->manifest);
    arena_free(d->received.arena);
    map_done(&d->nodes);
    free(d);
    run_go_on(run);
}

/* --- starting the next plan --- */

/* If `m` is NULL, the current objects are reused, and `received` takes precedence over their
 * addresses. `store` belongs to `m` or to the current state. */
static void begin(struct run *run, struct manifest *m, struct store *store,
                  struct peer_holdings received)
{
    struct decision *d = xcalloc(1, sizeof(*d));

    d->run = run;
    d->is_again = m == NULL;
    d->how = run_evaluation_options(run->options);
    if (m != NULL)
        d->manifest = *m;
    d->received = received;
    if (d->received.arena != NULL)
        d->how.agreed = &d->received.theirs;
    else if (run->state != NULL)
        d->how.held_from = run->state->plan;
    if (announcer_membership(run->announcer) != NULL || run_endpoints_any(run->endpoints)) {
        copy_known(d, store);
        d->how.node_known = on_node;
        d->how.arg = d;
    }
    run->decision = d;
    worker_do(run->decider, work, on_decided, d);
}

static void begin_next(struct run *run)
{
    struct run_reading read = run->read;
    bool again = run->decides_again;

    run->read = (struct run_reading){0};
    run->decides_again = false;
    if (read.failure != NULL)
        refuse(run, read.failure);
    if (read.waits && read.failure == NULL)
        begin(run, &read.manifest, read.manifest.store, received_take(&run->agreed.first));
    else if (run->state == NULL)
        return; /* no folder was read yet */
    else if (again)
        begin(run, NULL, run->state->store, (struct peer_holdings){0});
    else if (run->received.arena != NULL)
        begin(run, NULL, run->state->store, received_take(&run->received));
}

void run_go_on(struct run *run)
{
    if (run->decision == NULL && run->applying == NULL && !run_is_ending(run))
        begin_next(run);
    control_hold(run->control, run->is_reading || run->decision != NULL || run->applying != NULL ||
                                   worker_is_busy(run->chores));
}

void run_decide_again(struct run *run)
{
    run->decides_again = true;
    run_go_on(run);
}

void run_decide_with(struct run *run, struct peer_holdings received_take)
{
    arena_free(run->received.arena);
    run->received = received_take;
    run_go_on(run);
}

void run_decide(struct run *run, struct manifest *m, const char *why)
{
    run_reading_done(&run->read);
    run->read.waits = true;
    if (m != NULL) {
        run->read.manifest = *m;
        manifest_init(m, run->options->namespace);
    } else {
        run->read.failure = xstrdup(why);
    }
    run_go_on(run);
}

/*
 * Applying a plan: its Services are put into the announcing core, Services that are gone are
 * dropped, then the log says what has changed. With thousands of Services that takes a while, so it
 * is done one at a time, in turns of the loop.
 */

enum { BATCH = 8 }; /* items between clock checks */

struct applying {
    struct run *run;
    struct folder_state *old;          /* owned; NULL: there was none */
    struct arena *arena;               /* for all turns */
    struct arena *scratch;             /* for one turn */
    struct announce_question question; /* about each Service */
    struct decide_world alive;         /* the same, with our node alive, for BGP */
    bool has_node;                     /* the folder has our Node */
    struct report report;
    struct timer work;
    size_t step, at;
};

/* --- one Service --- */

static struct run_service *service_get(struct run *run, const char *key)
{
    struct run_service *s = map_find_str(&run->services, key);
    size_t size = strlen(key) + 1;

    if (s != NULL)
        return s;
    s = xcalloc(1, sizeof(*s) + size);
    memcpy(s->key, key, size);
    (void)map_put_str(&run->services, s->key, s); /* it is new */
    return s;
}

static void service_end(struct run *run, struct run_service *s)
{
    announcer_forget(run->announcer, &s->announced);
    (void)map_del_str(&run->services, s->key); /* which is s */
    free(s);
}

void run_services_done(struct run *run)
{
    MAP_EACH (&run->services, e) {
        struct run_service *s = e->value;

        announced_done(&s->announced);
        free(s);
    }
    map_done(&run->services);
}

void run_on_no_interface(void *arg, struct announced *announced, struct ip ip)
{
    const struct run_service *s = (const void *)announced; /* its first member */
    const char *name = strchr(s->key, '/') + 1;
    CLEANUP(text_done) struct text namespace = {0};

    (void)arg;
    text_add_n(&namespace, s->key, (size_t)(name - s->key) - 1);
    log_warn(
        "announceFailed: none of the interfaces that the advertisement names is here; the address "
        "is announced when one appears",
        F_S("service", name), F_S("namespace", text_str(&namespace)), F_S("ip", ip_format(ip).s));
}

void run_on_monitor_change(void *arg, struct announced *announced,
                           const struct monitor_change *change)
{
    (void)arg;
    monitor_log(run_service_name(announced), change);
}

void run_each_address(const void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg)
{
    const struct run *run = arg;
    const struct plan *p = run->state != NULL ? run->state->plan : NULL;

    for (size_t i = 0; p != NULL && i < p->count; i++) {
        for (size_t k = 0; k < p->services[i].addr_count; k++)
            fn(fn_arg, p->services[i].addrs[k]);
    }
}

const char *run_service_name(const struct announced *announced)
{
    const struct run_service *s = (const void *)announced; /* its first member */

    return s->key;
}

/* Reports no edit if only the membership changed: the new plan then has the same objects. */
void run_on_edited(void *arg, const struct announced *announced, struct text *to)
{
    const struct run *run = arg;
    const struct applying *a = run->applying;

    (void)announced;
    if (a != NULL && a->old != NULL && a->old->store != NULL)
        text_add(to, "the folder");
}

/* In the order of the plan, by namespace and name. */
void run_each_announced(const void *arg, announced_fn fn, void *fn_arg)
{
    const struct run *run = arg;
    const struct plan *p = run->state != NULL ? run->state->plan : NULL;
    CLEANUP(text_done) struct text name = {0};

    for (size_t i = 0; p != NULL && i < p->count; i++) {
        const struct meta *m = &p->services[i].service->meta;
        const struct run_service *s;

        name.len = 0; /* not printf, as there may be 10,000 */
        text_add(&name, m->namespace);
        text_add(&name, "/");
        text_add(&name, m->name);
        s = map_find_str(&run->services, name.chars);
        if (s == NULL || s->announced.protocols == 0)
            continue;
        text_end_at(&name, name.chars + part_service_len(name.chars));
        fn(fn_arg, &s->announced, name.chars);
    }
}

void run_each_bgp_node(const void *arg, const struct announced *s,
                       void (*fn)(void *fn_arg, const char *node), void *fn_arg)
{
    const struct run *run = arg;
    const struct plan *p = run->state != NULL ? run->state->plan : NULL;
    const char *key = run_service_name(s), *slash = strchr(key, '/');
    CLEANUP(xfreep) char *namespace = xstrndup(key, (size_t)(slash - key));
    int service = p != NULL ? plan_find(p, namespace, slash + 1) : -1;

    for (size_t i = 0; service >= 0 && p->bgp[service].nodes != NULL && i < p->cfg->nodes.count;
         i++) {
        if (p->bgp[service].nodes[i].reason == BGP_OK)
            fn(fn_arg, p->cfg->nodes.items[i]);
    }
}

static const char *key_of(const struct object *service, struct arena *a)
{
    return arena_printf(a, "%s/%s", service->meta.namespace, service->meta.name);
}

static bool is_idle(const struct announced *s)
{
    return s->protocols == 0 && s->watched == NULL && s->parties == NULL && !s->is_given &&
           !s->is_runner_up;
}

/* Always false for the first plan after the process has started. */
static bool has_new_address(const struct applying *a, const struct decide_service *s)
{
    const struct plan *old = a->report.old;
    int i;

    if (old == NULL || s->addr_count == 0)
        return false;
    i = plan_find(old, s->service->meta.namespace, s->service->meta.name);
    return i < 0 || !announce_same_ips(old->services[i].addrs, old->services[i].addr_count,
                                       s->addrs, s->addr_count);
}

/* Looks up the previous owner in the old plan, since records of idle Services are not kept. */
static uint32_t node_id_before(const struct applying *a, const struct object *service)
{
    const struct plan *old = a->report.old;
    int i = old != NULL ? plan_find(old, service->meta.namespace, service->meta.name) : -1;
    const char *owner = i >= 0 ? plan_owner(old, (size_t)i) : NULL;

    return owner != NULL ? moves_node_id(owner, old->services[i].addrs[0]) : 0;
}

static void put_service(struct applying *a, size_t i)
{
    const struct plan *p = a->report.new;
    const struct announce_verdicts v = {
        .service = &p->services[i],
        .l2 = &p->l2[i],
        .bgp = &p->bgp[i],
        .alive = &a->alive,
    };
    struct run_service *s = service_get(a->run, key_of(v.service->service, a->scratch));
    struct node_verdict verdict;

    if (s->round == 0)
        s->announced.last_node = node_id_before(a, v.service->service);
    s->round = a->run->round;
    if (has_new_address(a, v.service))
        s->announced.is_given = true;
    announce_decided(&a->question, &v, a->scratch, &verdict);
    if (verdict.action == ANNOUNCE)
        announcer_put(a->run->announcer, &s->announced, &verdict);
    else
        announcer_drop(a->run->announcer, &s->announced, verdict.reason);
    if (is_idle(&s->announced) && s->announced.replaced == 0)
        service_end(a->run, s);
}

/* Runs after all Services of the new plan were put, so that an address that moves from one Service
 * to another is answered for all the time. */
static void drop_old_service(struct applying *a, size_t i)
{
    const char *key = key_of(a->report.old->services[i].service, a->scratch);
    struct run_service *s = map_find_str(&a->run->services, key);

    if (s == NULL)
        return;
    if (s->round != a->run->round)
        announcer_drop(a->run->announcer, &s->announced, "serviceDeleted");
    if (is_idle(&s->announced))
        service_end(a->run, s);
}

/* --- the end --- */

struct pinning {
    struct run *run;
    const struct plan *plan; /* freed by the same thread, so later */
    int result;
    struct err err;
};

static void write_pins(void *arg)
{
    struct pinning *p = arg;

    p->result = pins_write(p->run->options->folder, p->plan, &p->err);
}

static void on_pinned(void *arg)
{
    struct pinning *p = arg;

    if (p->result < 0)
        log_error("addresses are not pinned", F_S("error", err_text(&p->err)));
    err_done(&p->err);
    run_go_on(p->run);
    free(p);
}

struct freeing {
    struct run *run;
    struct folder_state *state;
};

static void free_state(void *arg)
{
    struct freeing *f = arg;

    folder_state_free(f->state);
}

static void on_freed(void *arg)
{
    struct freeing *f = arg;

    run_go_on(f->run);
    free(f);
}

void run_free_state(struct run *run, struct folder_state *state_take)
{
    struct freeing *f = xcalloc(1, sizeof(*f));

    *f = (struct freeing){.run = run, .state = state_take};
    worker_do(run->chores, free_state, on_freed, f);
}

static void end_reading(struct applying *a)
{
    struct pinning *p;

    if (!a->has_node)
        log_warn("the folder has no Node of this name: this node announces nothing",
                 F_S("node", a->run->options->node_name));
    if (!a->run->options->pin)
        return;
    p = xcalloc(1, sizeof(*p));
    p->run = a->run;
    p->plan = a->report.new;
    worker_do(a->run->chores, write_pins, on_pinned, p);
}

/* --- turns --- */

static size_t one(const struct applying *a)
{
    (void)a;
    return 1;
}

static size_t services(const struct applying *a)
{
    return a->report.new->count;
}

static size_t old_services(const struct applying *a)
{
    return a->report.old != NULL ? a->report.old->count : 0;
}

static size_t warnings(const struct applying *a)
{
    return a->report.new->warnings.count;
}

static size_t old_warnings(const struct applying *a)
{
    return a->report.old != NULL ? a->report.old->warnings.count : 0;
}

/* Item count of the settling step: stays one ahead of `at` until the announcer is settled. */
static size_t replaced(const struct applying *a)
{
    return a->at + (announcer_is_settled(a->run->announcer) ? 0 : 1);
}

static void settle(struct applying *a, size_t i)
{
    (void)i;
    announcer_settle_one(a->run->announcer);
}

static void end_announcing(struct applying *a, size_t i)
{
    (void)i;
    announcer_complete(a->run->announcer);
}

static void tell_old_warning(struct applying *a, size_t i)
{
    report_old_warning(&a->report, i);
}

static void tell_warning(struct applying *a, size_t i)
{
    report_new_warning(&a->report, i);
}

static void tell_service(struct applying *a, size_t i)
{
    report_service(&a->report, i);
}

static const struct {
    size_t (*count)(const struct applying *a);
    void (*take)(struct applying *a, size_t i);
} steps[] = {
    {services, put_service},          {replaced, settle},
    {old_services, drop_old_service}, {one, end_announcing},
    {old_warnings, tell_old_warning}, {warnings, tell_warning},
    {services, tell_service},
};

enum { SETTLING_STEP = 1, ANNOUNCING_STEPS = 4 };

static void on_work(void *arg);

/* BGP sends UPDATEs at the priority of work and packs what is there into each. So all routes are
 * put first, at a higher priority. */
static void plan_turn(struct applying *a)
{
    timer_init(&a->work, a->run->base,
               a->step < ANNOUNCING_STEPS ? LOOP_PRIORITY_USUAL : LOOP_PRIORITY_WORK, on_work, a);
    timer_soon(&a->work);
}

/* False at the end. */
static bool go_on(struct applying *a)
{
    while (a->step < ARRAY_SIZE(steps) && a->at == steps[a->step].count(a)) {
        a->step++;
        a->at = 0;
    }
    if (a->step == ARRAY_SIZE(steps))
        return false;
    steps[a->step].take(a, a->at++);
    return true;
}

static bool take_turn(struct applying *a)
{
    struct mono begin = mono_now();
    bool more = true;

    a->scratch = arena_new();
    while (more && mono_sub(mono_now(), begin) < LOOP_SLICE_NS / 2) {
        for (int i = 0; i < BATCH && more; i++)
            more = go_on(a);
    }
    a->scratch = arena_free(a->scratch);
    announcer_flush(a->run->announcer, a->step > SETTLING_STEP);
    return more;
}

static void on_work(void *arg)
{
    struct applying *a = arg;
    struct run *run = a->run;

    if (!run_is_ending(run)) { /* else the process is ending */
        if (take_turn(a)) {
            plan_turn(a);
            return;
        }
        if (a->old == NULL || a->old->store != NULL)
            end_reading(a);
        holdings_share(run);
    }
    applying_free(a);
    run->applying = NULL;
    run_go_on(run);
}

/* --- start and end --- */

static void begin_announcing(struct applying *a)
{
    const struct plan *p = a->report.new;
    const char *node = a->run->options->node_name;
    int me = snapshot_node_index(p->cfg, node);

    announcer_configure(a->run->announcer, p->cfg,
                        store_find(a->run->state->store, OBJ_NODE, "", node));
    a->has_node = me >= 0;
    a->alive = me >= 0 ? decide_world_alive(&p->world, (size_t)me, a->arena) : p->world;
    a->question = (struct announce_question){
        .world = &p->world,
        .node = node,
        .drain_delay_over = announcer_drain_delay_over(a->run->announcer),
        .are_asked = a->run->options->probe_interval_ns > 0,
    };
}

void run_apply(struct run *run, struct folder_state *old_take)
{
    struct applying *a = xcalloc(1, sizeof(*a));

    a->run = run;
    a->old = old_take;
    a->arena = arena_new();
    a->report = (struct report){
        .run = run,
        .old = old_take != NULL ? old_take->plan : NULL,
        .new = run->state->plan,
        .keys = a->arena,
    };
    run->round++;
    run->applying = a;
    run_connections_follow(run, a->report.old);
    begin_announcing(a);
    plan_turn(a);
}

void applying_free(struct applying *a)
{
    if (a == NULL)
        return;
    timer_stop(&a->work);
    map_done(&a->report.told);
    arena_free(a->arena);
    if (a->old != NULL)
        run_free_state(a->run, a->old);
    free(a);
}
