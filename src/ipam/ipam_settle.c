/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides about Services: ipam_converge about one, then ipam_settle about all.
 *
 * ipam_converge follows the steps of MetalLB's controller:
 *
 *   C1   not of type LoadBalancer: release what it holds, done
 *   C2   no pools: release, pending
 *   C3   no cluster IP: release, pending
 *   C5   RequireDualStack with fewer than two cluster IPs: release, pending
 *   C6   holds nothing: go on with C10
 *   C7   the held addresses have other families than the cluster IPs: release
 *   C7b  the cluster IPs have no valid family: keep the addresses, done
 *   C8a  the held addresses are not in a pool, or in conflict with another Service: release
 *   C8b  they are not in the requested pool: release
 *   C8c  the requested addresses are invalid: keep the held ones, done
 *   C8d  they differ from the requested addresses: release
 *   C9   PreferDualStack with one address: add one of the other family
 *   C10  holds nothing by now: allocate
 */
#include "ipam/ipam_int.h"

#include "base/text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* --- ipam_converge: one Service --- */

/* At most one each from C7, C8a, C8c, C9, C10 and for a Gateway, and those for a new prefix. */
enum { MAX_EVENTS = 6 + SERVICE_PARTS_MAX };

struct run {
    struct ipam *m;
    const struct object *service;
    struct arena *a;
    struct claim claim;
    struct ip ips[IPAM_MAX_ADDRS]; /* what it holds at this step */
    size_t count;
    struct ipam_event events[MAX_EVENTS];
    struct ipam_verdict verdict;
};

static struct ipam_event *emit(struct run *r, enum ipam_event_kind kind,
                               const struct ipam_reason *why)
{
    struct ipam_event *e = &r->events[r->verdict.event_count];

    assert(r->verdict.event_count < MAX_EVENTS);
    *e = (struct ipam_event){.kind = kind, .service = r->claim.key, .why = *why};
    r->verdict.event_count++;
    return e;
}

static void event_addrs(struct run *r, struct ipam_event *e, const struct ip *ips, size_t count)
{
    e->addrs = arena_memdup(r->a, ips, count * sizeof(*ips));
    e->addr_count = count;
}

static void clear(struct run *r)
{
    holder_release(r->m, r->claim.key);
    r->count = 0;
}

/* Sets the verdict from what the Service holds. */
static void conclude(struct run *r)
{
    const struct holder *h = holder_find(r->m, r->claim.key);
    struct ipam_verdict *v = &r->verdict;

    if (h == NULL) {
        v->state = IPAM_PENDING;
        return;
    }
    v->state = IPAM_ASSIGNED;
    v->pool = &r->m->cfg->pools[h->pool];
    v->addr_count = h->ip_count;
    memcpy(v->addrs, h->ips, sizeof(h->ips));
}

static void release_pending(struct run *r, enum ipam_event_kind kind, const struct ipam_reason *why)
{
    clear(r);
    emit(r, kind, why);
    r->verdict.state = IPAM_PENDING;
}

/* --- C7: families --- */

/*
 * C7b. The status is left unchanged, so speakers announce its addresses. A process that has just
 * started must reserve them, or another Service could get them.
 */
static void keep_held(struct run *r, struct ipam_held held, bool is_valid)
{
    bool holds = holder_find(r->m, r->claim.key) != NULL;
    struct ipam_reason why;

    if (!holds && is_valid)
        holds = claim_assign(r->m, &r->claim, held.addrs, held.count, r->a, &why) == IPAM_OK;
    r->verdict.keeps_old = true;
    r->verdict.state = IPAM_PENDING;
    if (holds)
        conclude(r);
}

/* False: the run ends here. */
static bool check_families(struct run *r, struct ipam_held held)
{
    const struct service *s = &r->service->service;
    const struct claim *c = &r->claim;
    struct ipam_reason why = {0};
    enum stack stack = STACK_NONE;
    bool is_valid;

    held.addrs = arena_memdup(r->a, held.addrs, held.count * sizeof(*held.addrs));
    is_valid = stack_of_ips(&stack, held.addrs, held.count, &why) == IPAM_OK;
    if (!is_valid)
        event_addrs(r, emit(r, IPAM_EVENT_NO_LB_IPS_FAMILY, &why), held.addrs, held.count);
    if (c->no_families.code != IPAM_OK) {
        struct ipam_event *e = emit(r, IPAM_EVENT_NO_CLUSTER_IPS_FAMILY, &c->no_families);

        e->cluster_ips = ipam_copy_strings(r->a, s->cluster_ips.items, s->cluster_ips.count);
        e->cluster_ip = arena_strdup(r->a, s->cluster_ip);
        keep_held(r, held, is_valid);
        return false;
    }
    if (!is_valid ||
        (stack != c->families && !(c->families == STACK_DUAL && c->policy == POLICY_PREFER))) {
        clear(r);
        return true;
    }
    memcpy(r->ips, held.addrs, held.count * sizeof(*r->ips));
    r->count = held.count;
    return true;
}

/* --- C8: may it keep its addresses? --- */

static int text_cmp(const void *a, const void *b)
{
    return strcmp(ip_format(*(const struct ip *)a).s, ip_format(*(const struct ip *)b).s);
}

/* C8d. As in MetalLB, both lists are compared sorted by text, and the addresses keep that order. */
static void compare_with_request(struct run *r)
{
    const struct claim *c = &r->claim;
    struct ip want[IPAM_MAX_ADDRS] = {{0}};

    if (c->ip_count == 0 || r->count == 0)
        return;
    memcpy(want, c->ips, c->ip_count * sizeof(*want));
    qsort(want, c->ip_count, sizeof(*want), text_cmp);
    qsort(r->ips, r->count, sizeof(*r->ips), text_cmp);
    if (r->count != c->ip_count || !ip_eq(want[0], r->ips[0]) ||
        (r->count == 2 && !ip_eq(want[1], r->ips[1])))
        clear(r);
    else
        memcpy(holder_find(r->m, r->claim.key)->ips, r->ips, sizeof(r->ips));
}

/* False: the run ends here. */
static bool check_held(struct run *r)
{
    struct ipam_reason why;
    enum ipam_code code = claim_assign(r->m, &r->claim, r->ips, r->count, r->a, &why);

    if (code != IPAM_OK && code != IPAM_NOT_IN_REQUESTED_POOL) /* C8b has no Event */
        event_addrs(r, emit(r, IPAM_EVENT_CLEAR_ASSIGNMENT, &why), r->ips, r->count);
    if (code != IPAM_OK)
        clear(r);
    if (r->claim.bad_ips.code != IPAM_OK) {
        emit(r, IPAM_EVENT_LOAD_BALANCER_FAILED, &r->claim.bad_ips);
        r->verdict.keeps_old = r->count > 0;
        conclude(r);
        return false;
    }
    compare_with_request(r);
    return true;
}

/* --- C9: a second family for PreferDualStack --- */

/*
 * MetalLB also adds one when the Service has cluster IPs of one family or requests a single
 * address, and removes it in the next run. That is avoided here.
 */
static bool wants_second(const struct run *r)
{
    return r->count == 1 && r->claim.policy == POLICY_PREFER && r->claim.families == STACK_DUAL &&
           r->claim.ip_count == 0;
}

static void add_second(struct run *r)
{
    const struct ipam_reason none = {0};
    const struct holder *h;
    struct ipam_reason why;

    if (claim_second_family(r->m, &r->claim, r->ips[0], r->a, &why) != IPAM_OK) {
        emit(r, IPAM_EVENT_ADDITIONAL_FAILED, &why);
        return;
    }
    h = holder_find(r->m, r->claim.key);
    event_addrs(r, emit(r, IPAM_EVENT_ADDITIONAL_ALLOCATED, &none), &h->ips[1], 1);
}

/* --- C10: allocation --- */

static enum ipam_code assign_requested(struct ipam *m, struct claim *c, struct arena *a,
                                       struct ipam_reason *why)
{
    if (c->ip_families != c->families)
        return ipam_refuse(why, (struct ipam_reason){.code = IPAM_FAMILY_MISMATCH,
                                                     .addrs = c->ips,
                                                     .addr_count = c->ip_count});
    return claim_assign(m, c, c->ips, c->ip_count, a, why);
}

/* --- the addresses of a Gateway --- */

/*
 * A Service generated for a Gateway gets the Gateway's spec.addresses, which most implementations
 * do not copy to the Service. For backward compatibility, such a Service keeps an address that it
 * already has, and gets any address if the requested ones are unavailable.
 */

/* The claim with a request for those of the Gateway's addresses that are of its families. */
static struct claim gateway_claim(const struct run *r)
{
    struct claim c = r->claim;
    struct ip *ips = arena_calloc(r->a, IPAM_MAX_ADDRS, sizeof(*ips));

    c.ips = ips;
    for (size_t i = 0; i < c.gateway->ip_count; i++) {
        enum stack stack = stack_of_family(c.gateway->ips[i].family);

        if ((stack & c.families) == 0)
            continue;
        ips[c.ip_count++] = c.gateway->ips[i];
        c.ip_families |= c.policy == POLICY_PREFER ? c.families : stack;
    }
    claim_complete_request(r->m, &c, r->a);
    return c;
}

static void emit_gateway(struct run *r, const struct ipam_reason *why)
{
    emit(r, IPAM_EVENT_GATEWAY, why)->gateway = r->claim.gateway;
}

/* Returns false on failure, with the reason in `why`. */
static bool assign_for_gateway(struct run *r, struct ipam_reason *why)
{
    struct claim asks = gateway_claim(r);

    return assign_requested(r->m, &asks, r->a, why) == IPAM_OK;
}

static void compare_with_gateway(struct run *r)
{
    struct ipam_reason why = {.code = IPAM_HAS_ANOTHER};
    const struct claim asks = gateway_claim(r);
    const struct holder *h = holder_find(r->m, r->claim.key);

    for (size_t i = 0; i < asks.ip_count; i++) {
        if (ips_have(h->ips, h->ip_count, asks.ips[i]))
            continue;
        why.addrs = arena_memdup(r->a, h->ips, h->ip_count * sizeof(*h->ips));
        why.addr_count = h->ip_count;
        emit_gateway(r, &why);
        return;
    }
}

static enum ipam_code choose(struct ipam *m, struct claim *c, struct arena *a,
                             struct ipam_reason *why)
{
    if (c->no_families.code != IPAM_OK)
        return ipam_refuse(why, c->no_families);
    if (c->bad_ips.code != IPAM_OK)
        return ipam_refuse(why, c->bad_ips);
    if (c->ip_count > 0)
        return assign_requested(m, c, a, why);
    if (claim_reserved(m, c, a))
        return IPAM_OK;
    if (!str_empty(c->pool))
        return claim_from_pool(m, c, a, why);
    return claim_from_any(m, c, a, why);
}

static void allocate(struct run *r)
{
    const struct ipam_reason none = {0};
    const struct holder *h;
    struct ipam_reason why;
    bool is_done = r->claim.gateway != NULL && r->claim.no_families.code == IPAM_OK;

    if (is_done && !assign_for_gateway(r, &why)) {
        emit_gateway(r, &why);
        is_done = false;
    }
    if (!is_done && choose(r->m, &r->claim, r->a, &why) != IPAM_OK) {
        emit(r, IPAM_EVENT_ALLOCATION_FAILED, &why);
        return;
    }
    h = holder_find(r->m, r->claim.key);
    event_addrs(r, emit(r, IPAM_EVENT_ALLOCATED, &none), h->ips, h->ip_count);
}

/* --- the steps in order --- */

/* All addresses of a Service come from one pool: speakers announce nothing else. */
static void read_claim(struct run *r)
{
    const struct holder *first;

    claim_init(&r->claim, r->m->cfg, r->service, r->a);
    first = r->service->service.part > 0 ? holder_find(r->m, r->claim.owner) : NULL;
    if (first != NULL)
        r->claim.pool = r->m->cfg->pools[first->pool].name;
}

/* C1 to C5. False: the run ends here. */
static bool check_service(struct run *r)
{
    const struct service *s = &r->service->service;
    struct ipam_reason why = {0};

    if (!str_eq(s->type, "LoadBalancer")) { /* C1 */
        clear(r);
        r->verdict.state = IPAM_NOT_A_LOAD_BALANCER;
        return false;
    }
    if (r->m->cfg->pool_count == 0) { /* C2 */
        why.code = IPAM_NO_POOLS;
        release_pending(r, IPAM_EVENT_NO_POOLS, &why);
        return false;
    }
    if (s->cluster_ips.count == 0 && str_empty(s->cluster_ip)) { /* C3 */
        why.code = IPAM_NO_CLUSTER_IP;
        release_pending(r, IPAM_EVENT_NO_CLUSTER_IP, &why);
        return false;
    }
    if (r->claim.policy == POLICY_REQUIRE && s->cluster_ips.count < 2) { /* C5 */
        why.code = IPAM_NOT_ENOUGH_CLUSTER_IPS;
        why.names = ipam_copy_strings(r->a, s->cluster_ips.items, s->cluster_ips.count);
        release_pending(r, IPAM_EVENT_NOT_ENOUGH_CLUSTER_IPS, &why);
        return false;
    }
    return true;
}

/* Where a pool follows a prefix, the Service keeps the host part of its address. */
static struct ipam_held renumber(struct run *r, struct ipam_held held)
{
    claim_set_had(r->m, &r->claim, held, r->a);
    claim_complete_request(r->m, &r->claim, r->a);
    for (size_t i = 0; i < held.count && r->verdict.event_count < SERVICE_PARTS_MAX; i++) {
        const struct ip pair[2] = {held.addrs[i], r->claim.had.addrs[i]};

        if (!ip_eq(pair[0], pair[1]))
            event_addrs(r, emit(r, IPAM_EVENT_RENUMBERED, &(struct ipam_reason){0}), pair, 2);
    }
    return r->claim.had;
}

static void decide(struct run *r, struct ipam_held held)
{
    held = renumber(r, held);
    if (!check_service(r))
        return;
    if (held.count == 0) /* C6 */
        clear(r);
    else if (!check_families(r, held)) /* C7 */
        return;
    if (r->count > 0 && !check_held(r)) /* C8 */
        return;
    if (wants_second(r)) /* C9 */
        add_second(r);
    if (r->count == 0) /* C10 */
        allocate(r);
    else if (r->claim.gateway != NULL)
        compare_with_gateway(r);
    conclude(r);
}

/* Reserves the addresses that a Service holds and may keep. Does nothing when it already holds
 * addresses in `m`. Returns false, and does nothing either, for a Service whose cluster IPs
 * determine no family, unless `any_family`. */
static bool adopt_held(struct ipam *m, const struct object *service, struct ipam_held held,
                       bool any_family, struct arena *a)
{
    struct run r = {.m = m, .service = service, .a = a};

    if (held.count == 0)
        return true;
    read_claim(&r);
    if (r.claim.no_families.code != IPAM_OK && !any_family)
        return false;
    held = renumber(&r, held);
    if (holder_find(m, r.claim.key) == NULL && check_service(&r) && check_families(&r, held) &&
        r.count > 0)
        check_held(&r); /* releases what the Service may not keep */
    return true;
}

/* --- released resources, which other Services may need --- */

struct before {
    struct ip ips[IPAM_MAX_ADDRS];
    size_t count;
    struct string_list ports;
    const char *group;
    size_t group_len;
};

static struct before remember(const struct ipam *m, const char *key, struct arena *a)
{
    const struct holder *h = holder_find(m, key);
    struct before b = {.count = 0};

    if (h == NULL)
        return b;
    memcpy(b.ips, h->ips, sizeof(b.ips));
    b.count = h->ip_count;
    b.ports.items = arena_calloc(a, h->port_count, sizeof(*b.ports.items));
    for (; b.ports.count < h->port_count; b.ports.count++)
        b.ports.items[b.ports.count] = arena_strdup(a, h->ports[b.ports.count]->key);
    if (h->group != NULL) {
        b.group = arena_memdup(a, h->group->key, h->group->key_len);
        b.group_len = h->group->key_len;
    }
    return b;
}

static bool has_all_ports(const struct holder *h, const struct string_list *keys)
{
    CLEANUP(map_done) struct map ports = {0}; /* needed only after a change of the ports */

    for (size_t i = 0; i < keys->count; i++) {
        if (i < h->port_count && str_eq(h->ports[i]->key, keys->items[i]))
            continue;
        for (size_t k = ports.count; k < h->port_count; k++)
            (void)map_put_str(&ports, h->ports[k]->key, h->ports[k]);
        if (map_find_str(&ports, keys->items[i]) == NULL)
            return false;
    }
    return true;
}

static bool same_group(const struct before *b, const struct group *g)
{
    if (b->group == NULL || g == NULL)
        return b->group == NULL && g == NULL;
    return b->group_len == g->key_len && memcmp(b->group, g->key, g->key_len) == 0;
}

static bool has_released(const struct before *b, const struct holder *h)
{
    if (b->count == 0)
        return false;
    if (h == NULL || !same_group(b, h->group))
        return true;
    for (size_t i = 0; i < b->count; i++) {
        if (!ips_have(h->ips, h->ip_count, b->ips[i]))
            return true;
    }
    return !has_all_ports(h, &b->ports);
}

void ipam_converge(struct ipam *m, const struct object *service, struct ipam_held held,
                   struct arena *a, struct ipam_verdict *ret)
{
    struct run r = {.m = m, .service = service, .a = a};
    struct before before;

    assert(m->cfg != NULL);
    read_claim(&r);
    before = remember(m, r.claim.key, a);
    decide(&r, held);
    r.verdict.released = has_released(&before, holder_find(m, r.claim.key));
    if (r.verdict.event_count > 0)
        r.verdict.events =
            arena_memdup(a, r.events, r.verdict.event_count * sizeof(*r.verdict.events));
    *ret = r.verdict;
}

/* --- ipam_settle: all Services --- */

/*
 * After a restart, MetalLB may give a Service a new address before all others have claimed theirs,
 * so that one of those loses its address. Here every Service that may keep its addresses gets them
 * first, so a restart moves no address.
 */

/* Usually two: one allocates, one finds nothing to do. */
enum { MAX_PASSES = 16 };

struct turn {
    struct ipam_service *service;
    size_t rank;  /* number of addresses held; higher comes first */
    bool is_late; /* its cluster IPs determine no family */
};

static int turn_cmp(const void *a, const void *b)
{
    const struct turn *x = a, *y = b;
    const struct meta *m = &x->service->service->meta, *n = &y->service->service->meta;
    int c;

    if (x->service->goes_first != y->service->goes_first)
        return x->service->goes_first ? -1 : 1;
    if (x->rank != y->rank)
        return x->rank > y->rank ? -1 : 1;
    if (m->created_ns != n->created_ns)
        return m->created_ns < n->created_ns ? -1 : 1;
    c = strcmp(m->namespace, n->namespace);
    return c != 0 ? c : strcmp(m->name, n->name);
}

static bool same_verdict(const struct ipam_verdict *x, const struct ipam_verdict *y)
{
    if (x->state != y->state || x->pool != y->pool || x->addr_count != y->addr_count ||
        x->keeps_old != y->keeps_old)
        return false;
    for (size_t i = 0; i < x->addr_count; i++) {
        if (!ip_eq(x->addrs[i], y->addrs[i]))
            return false;
    }
    return true;
}

/*
 * For a pending Service, replaces the last event by that of the latest pass: the obstacle of the
 * first pass may have gone, and another one taken its place.
 */
static void refresh_reason(struct ipam_service *s, const struct ipam_verdict *v, struct arena *a)
{
    struct ipam_verdict *old = &s->verdict;
    struct ipam_event *events;

    if (v->state != IPAM_PENDING || v->event_count == 0 || old->event_count == 0)
        return;
    events = arena_memdup(a, old->events, old->event_count * sizeof(*events));
    events[old->event_count - 1] = v->events[v->event_count - 1];
    old->events = events;
}

/* Returns whether anything changed. */
static bool settle_one(struct ipam *m, struct ipam_service *s, bool is_first, struct arena *a)
{
    struct ipam_verdict v;

    ipam_converge(m, s->service, s->held, a, &v);
    if (!is_first && same_verdict(&v, &s->verdict)) {
        s->verdict.released |= v.released;
        refresh_reason(s, &v, a);
        return v.released;
    }
    v.released |= !is_first && s->verdict.released;
    s->verdict = v;
    if (!v.keeps_old || v.addr_count > 0) {
        s->held.addrs = arena_memdup(a, v.addrs, v.addr_count * sizeof(*v.addrs));
        s->held.count = v.addr_count;
        s->held.pool = v.pool != NULL ? v.pool->name : NULL;
    }
    return true;
}

/* Like MetalLB, counts ingress entries including those with only a hostname. */
static size_t first_rank(const struct ipam_service *s)
{
    size_t entries = s->service->service.ingress_count;

    return entries > s->held.count ? entries : s->held.count;
}

/* Reserves held addresses. */
static void adopt_all(struct ipam *m, struct turn *turns, size_t count)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();

    for (size_t i = 0; i < count; i++) {
        const struct ipam_service *s = turns[i].service;

        turns[i].is_late = !adopt_held(m, s->service, s->held, false, scratch);
        arena_reset(scratch);
    }
    for (size_t i = 0; i < count; i++) {
        const struct ipam_service *s = turns[i].service;

        if (turns[i].is_late)
            (void)adopt_held(m, s->service, s->held, true, scratch);
        arena_reset(scratch);
    }
}

/* Returns whether anything changed. *ret_kept: does a verdict refer to `a`? */
static bool run_pass(struct ipam *m, struct turn *turns, size_t count, bool is_first,
                     struct arena *a, bool *ret_kept)
{
    bool changed = false, waits = false;

    for (size_t i = 0; i < count; i++) {
        changed |= settle_one(m, turns[i].service, is_first, a);
        waits |= turns[i].service->verdict.state == IPAM_PENDING; /* has a new event */
    }
    *ret_kept = changed || waits;
    return changed;
}

static void free_arena(void *arena)
{
    arena_free(arena);
}

void ipam_settle(struct ipam *m, struct ipam_service *services, size_t count, struct arena *a)
{
    CLEANUP(xfreep) struct turn *turns = xcalloc(count, sizeof(*turns));
    bool changed = true;

    for (int pass = 0; pass < MAX_PASSES && changed; pass++) {
        CLEANUP(arena_freep) struct arena *own = arena_new();
        bool kept;

        for (size_t i = 0; i < count; i++) {
            struct ipam_service *s = &services[i];

            turns[i] =
                (struct turn){.service = s, .rank = pass == 0 ? first_rank(s) : s->held.count};
        }
        qsort(turns, count, sizeof(*turns), turn_cmp);
        if (pass == 0)
            adopt_all(m, turns, count);
        changed = run_pass(m, turns, count, pass == 0, own, &kept);
        if (kept)
            arena_defer(a, free_arena, TAKE(own));
    }
}
