/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applying a plan: its Services are put into the announcing core, Services that are gone are
 * dropped, then the log says what has changed. With thousands of Services that takes a while, so it
 * is done one at a time, in turns of the loop.
 */
#include "announce/moves.h"
#include "base/log.h"
#include "base/text.h"
#include "model/service_parts.h"
#include "net/loop.h"
#include "run/run_int.h"

#include <stdlib.h>
#include <string.h>

enum { BATCH = 8 }; /* items between clock checks */

struct applying {
    struct run *run;
    struct folder_state *old;          /* owned; NULL: there was none */
    struct arena *arena;               /* for all turns */
    struct arena *scratch;             /* for one turn */
    struct announce_question question; /* about each Service */
    struct decide_world alive;         /* the same, with our node alive, for BGP */
    bool has_node;                     /* the folder has our Node */
    bool awaits_rules;
    size_t *due; /* NULL for a new plan; otherwise the indexes of the only Services to put */
    size_t due_count;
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

static void put_rules(const struct applying *a, struct run_service *s)
{
    struct address_rules *rules = announcer_address_rules(a->run->announcer);
    struct address_wish wish = {0};

    if (rules == NULL)
        return;
    wish.ips =
        announced_ips_for_rules(&s->announced, a->question.world, a->scratch, &wish.ip_count);
    address_rules_put(rules, &s->rules, &wish);
}

static void service_end(struct run *run, struct run_service *s)
{
    announcer_forget(run->announcer, &s->announced);
    (void)map_del_str(&run->services, s->key); /* which is s */
    (void)map_del_str(&run->due, s->key);
    free(s);
}

void run_services_done(struct run *run)
{
    MAP_EACH (&run->services, e) {
        struct run_service *s = e->value;

        announced_done(&s->announced);
        free(s->rules);
        free(s);
    }
    map_done(&run->services);
    map_done(&run->due);
}

void run_on_again_one(void *arg, struct announced *announced)
{
    struct run_service *s = (void *)announced; /* its first member */
    struct run *run = arg;

    (void)map_put_str(&run->due, s->key, s); /* it may be there already */
    run_go_on(run);
}

/* The index of the Service in the plan, or -1. */
static int find_key(const struct plan *p, const char *key)
{
    const char *slash = strchr(key, '/');
    CLEANUP(xfreep) char *namespace = xstrndup(key, (size_t)(slash - key));

    return plan_find(p, namespace, slash + 1);
}

void run_on_no_interface(void *, struct announced *announced, struct ip ip)
{
    const struct run_service *s = (const void *)announced; /* its first member */
    const char *name = strchr(s->key, '/') + 1;
    CLEANUP(text_done) struct text namespace = {0};

    text_add_n(&namespace, s->key, (size_t)(name - s->key) - 1);
    log_warn(
        "announceFailed: none of the interfaces that the advertisement names is here; the address "
        "is announced when one appears",
        F_S("service", name), F_S("namespace", text_str(&namespace)), F_S("ip", ip_format(ip).s));
}

void run_on_monitor_change(void *arg, struct announced *announced,
                           const struct monitor_change *change)
{
    if (change->kind == MONITOR_IN_USE)
        run_memory_hold(((const struct run *)arg)->memory, change->ip);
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
void run_on_edited(void *arg, const struct announced *, struct text *to)
{
    const struct run *run = arg;
    const struct applying *a = run->applying;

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
    const int service = p != NULL ? find_key(p, run_service_name(s)) : -1;

    for (size_t i = 0; service >= 0 && p->bgp[service].nodes != NULL && i < p->cfg->nodes.count;
         i++) {
        if (p->bgp[service].nodes[i].reason == BGP_OK)
            fn(fn_arg, p->cfg->nodes.items[i]);
    }
}

static bool is_idle(const struct announced *s)
{
    return s->protocols == 0 && s->watched == NULL && s->parties == NULL && !s->is_given &&
           s->new_ips == NULL && !s->is_runner_up && !s->has_failed_port && !s->probes_gateway &&
           s->share.announcer == 0;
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

/* A migration needs the VIP of the control plane while the old software still answers for it. */
static void put_new_ips(const struct run *run, struct run_service *s,
                        const struct decide_service *of)
{
    CLEANUP(ip_list_done) struct ip_list new_ips = {0};

    for (size_t i = 0; i < of->addr_count; i++) {
        if (str_eq(s->key, CONTROL_PLANE_NAMESPACE "/" CONTROL_PLANE_NAME))
            run_memory_establish(run->memory, of->addrs[i]);
        if (!run_memory_is_new(run->memory, of->addrs[i]))
            continue;
        ip_list_add(&new_ips, of->addrs[i]);
        announcer_add_new(run->announcer, &s->announced, of->addrs[i]);
        if (run_memory_was_held(run->memory, of->addrs[i]))
            announcer_resume_hold(&s->announced, of->addrs[i]);
    }
    ip_list_sort(&new_ips);
    announcer_limit_new(run->announcer, &s->announced, &new_ips);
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
    struct run_service *s = service_get(a->run, object_key_in(a->scratch, v.service->service));
    struct node_verdict verdict;

    if (s->round == 0)
        s->announced.last_node = node_id_before(a, v.service->service);
    s->round = a->run->round;
    if (has_new_address(a, v.service))
        s->announced.is_given = true;
    put_new_ips(a->run, s, v.service);
    announce_decided(&a->question, &v, a->scratch, &verdict);
    if (verdict.action == ANNOUNCE)
        announcer_put(a->run->announcer, &s->announced, &verdict);
    else
        announcer_drop(a->run->announcer, &s->announced, verdict.reason);
    put_rules(a, s);
    if (is_idle(&s->announced) && s->announced.replaced == 0)
        service_end(a->run, s);
}

/* Runs after all Services of the new plan were put, so that an address that moves from one Service
 * to another is answered for all the time. */
static void drop_old_service(struct applying *a, size_t i)
{
    const char *key = object_key_in(a->scratch, a->report.old->services[i].service);
    struct run_service *s = map_find_str(&a->run->services, key);

    if (s == NULL)
        return;
    if (s->round != a->run->round) {
        announcer_drop(a->run->announcer, &s->announced, "serviceDeleted");
        announcer_limit_new(a->run->announcer, &s->announced, &(struct ip_list){0});
    }
    put_rules(a, s);
    if (is_idle(&s->announced))
        service_end(a->run, s);
}

/* --- the end --- */

struct pinning {
    struct run *run;
    struct folder_state state; /* borrowed; freed by the same thread, so later */
    struct arena *arena;       /* owned: `unmet` */
    struct unmet_pins unmet;
    int result;
    struct err err;
};

static void write_pins(void *arg)
{
    struct pinning *p = arg;

    p->result = pins_write(p->run->options->folder, &p->state, &p->err);
    p->arena = arena_new();
    if (p->result >= 0)
        p->unmet = pins_unmet(&p->state, p->arena);
}

static void on_pinned(void *arg)
{
    struct pinning *p = arg;

    if (p->result < 0)
        log_error("addresses are not pinned", F_S("error", err_text(&p->err)));
    for (size_t i = 0; i < p->unmet.count; i++) {
        const struct unmet_pin *pin = &p->unmet.items[i];

        if (pin->replacement != NULL)
            log_warn("a pin was replaced, because the Service cannot keep all of its pinned IPs",
                     F_S("service", pin->service), F_S("old", pin->ips),
                     F_S("new", pin->replacement));
    }
    arena_free(p->arena);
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
    if (!a->run->options->pin || !pins_are_outdated(a->run->state))
        return;
    p = xcalloc(1, sizeof(*p));
    p->run = a->run;
    p->state = *a->run->state;
    worker_do(a->run->chores, write_pins, on_pinned, p);
}

/* --- turns --- */

static size_t one(const struct applying *)
{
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

static void settle(struct applying *a, size_t)
{
    announcer_settle_one(a->run->announcer);
}

static void end_announcing(struct applying *a, size_t)
{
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

static size_t due_services(const struct applying *a)
{
    return a->due_count;
}

static void put_due_service(struct applying *a, size_t i)
{
    put_service(a, a->due[i]);
}

static const struct step {
    size_t (*count)(const struct applying *a);
    void (*take)(struct applying *a, size_t i);
} plan_steps[] = {
    {services, put_service},          {replaced, settle},
    {old_services, drop_old_service}, {one, end_announcing},
    {old_warnings, tell_old_warning}, {warnings, tell_warning},
    {services, tell_service},         {},
};
static const struct step due_steps[] = {{due_services, put_due_service}, {replaced, settle}, {}};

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
    const struct step *steps = a->due != NULL ? due_steps : plan_steps;

    while (steps[a->step].count != NULL && a->at == steps[a->step].count(a)) {
        a->step++;
        a->at = 0;
    }
    if (steps[a->step].count == NULL)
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
    const bool is_new_plan = run->is_applying_plan;

    a->awaits_rules = false;
    if (!run_is_ending(run)) { /* else the process is ending */
        if (take_turn(a)) {
            plan_turn(a);
            return;
        }
        if (is_new_plan && (a->old == NULL || a->old->store != NULL))
            end_reading(a);
    }
    applying_free(a);
    run->applying = NULL;
    run->is_applying_plan = false;
    if (is_new_plan)
        holdings_share(run);
    run_go_on(run);
}

/* --- start and end --- */

static struct applying *applying_new(struct run *run, const struct plan *old)
{
    struct applying *a = xcalloc(1, sizeof(*a));

    a->run = run;
    a->arena = arena_new();
    a->report = (struct report){.run = run, .old = old, .new = run->state->plan, .keys = a->arena};
    timer_init(&a->work, run->base, LOOP_PRIORITY_USUAL, on_work, a);
    return a;
}

static void prepare_question(struct applying *a)
{
    const struct plan *p = a->report.new;
    const char *node = a->run->options->node_name;
    int me = snapshot_node_index(p->cfg, node);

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
    struct applying *a = applying_new(run, old_take != NULL ? old_take->plan : NULL);

    a->old = old_take;
    run->round++;
    run->applying = a;
    run->is_applying_plan = true;
    map_done(&run->due);
    run_connections_follow(run, a->report.old);
    announcer_configure(run->announcer, run->state->plan->cfg,
                        store_find(run->state->store, OBJ_NODE, "", run->options->node_name));
    prepare_question(a);
    a->awaits_rules = true;
    run_apply_on_rules(run);
}

void run_apply_due(struct run *run)
{
    struct applying *a;

    if (run->due.count == 0)
        return;
    run->applying = a = applying_new(run, run->state->plan);
    a->due = arena_calloc(a->arena, run->due.count, sizeof(*a->due));
    MAP_EACH (&run->due, e) {
        const int i = find_key(run->state->plan, ((const struct run_service *)e->value)->key);

        if (i >= 0)
            a->due[a->due_count++] = (size_t)i;
    }
    map_done(&run->due);
    prepare_question(a);
    timer_soon(&a->work);
}

void run_apply_on_rules(struct run *run)
{
    struct mono until = {0};

    if (run->applying == NULL || !run->applying->awaits_rules)
        return;
    if (run->forward != NULL)
        until = dnat_rules_awaited_until(run->forward);
    if (mono_is_set(until))
        timer_at(&run->applying->work, until);
    else
        timer_soon(&run->applying->work);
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
