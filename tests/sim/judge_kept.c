/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules A3-kept and A3-forgotten of bounds.h. An address counts as kept only if its Service had
 * it, and its pool had the annotation, at the last rest before the deletion.
 */
#include "judge_int.h"

#include "base/text.h"
#include "ipam/kept_wire.h"
#include "verdict.h"

#include <string.h>

enum { KEPT_MAX = SERVICES * SERVICE_IPS_MAX };

struct kept {
    struct ip ip;
    int pool, service;
    const struct api_object *deleted;
    int64_t until;
    bool is_taken;      /* since the last rest, by a Service that did not ask for it */
    bool is_incomplete; /* another address of the Service was given away */
    struct service_facts was;
    unsigned sharers; /* other Services for which it was kept already */
};

static struct {
    struct kept all[KEPT_MAX];
    size_t count;
    struct ip used[ADDRESSES_MAX]; /* every address that was ever given; it may be kept */
    size_t used_count;
    unsigned edited_pools;    /* since the last rest */
    unsigned edits[SERVICES]; /* the same */
    unsigned listed;          /* the same: Services that have had a reservation */
    bool is_overtaken;        /* the same: a Service that existed was edited after another edit */
    bool is_off;              /* the ConfigMap may lack something, or an outsider may interfere */
} state;

bool requests_are_same(const struct api_object *a, const struct api_object *b)
{
    static const char *const keys[] = {
        "metallb.io/" ANNOTATION_IPS,
        "metallb.io/" ANNOTATION_POOL,
        "metallb.io/" ANNOTATION_SHARING,
        ANNOTATION_ADDRESSES,
        ANNOTATION_SHARE,
    };

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (!str_eq(json_annotation(a->json, keys[i]), json_annotation(b->json, keys[i])))
            return false;
    }
    return json_equal(json_at(a->json, "spec"), json_at(b->json, "spec")) &&
           json_equal(json_at(a->json, "metadata.labels"), json_at(b->json, "metadata.labels"));
}

/* Of a Service, of a pool, or -1. */
static void forget(int service, int pool)
{
    for (size_t i = state.count; i-- > 0;) {
        if (state.all[i].service == service || state.all[i].pool == pool)
            state.all[i] = state.all[--state.count];
    }
}

static const char *stored_lines(void)
{
    const struct api_object *o = api_find(OBJ_CONFIG_MAP, HOME_NAMESPACE, KEPT_CONFIG_MAP);

    return o != NULL ? json_text_at(o->json, "data." KEPT_KEY) : "";
}

/* The Services that have the address in their line of the ConfigMap. */
static unsigned stored_for(struct ip ip)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *text = stored_lines();
    struct kept_line line;
    unsigned services = 0;

    while (kept_wire_next(&line, &text, a)) {
        if (ips_have(line.ips, line.count, ip))
            services |= 1U << index_of_name(strchr(line.service, '/') + 1, SERVICES);
    }
    return services;
}

void kept_on_deleted(int service, const struct service_facts *was,
                     const struct service_facts *rested,
                     const struct pool_facts rested_pools[POOLS])
{
    forget(service, -1);
    if (state.is_off || was->object == NULL || was->object != rested->object)
        return;
    for (size_t i = 0; i < was->ip_count; i++) {
        int pool = pool_of_address(was->ips[i]);

        if (pool >= 0 && rested_pools[pool].keep > 0 && (state.edited_pools & 1U << pool) == 0 &&
            pool_reserved_for(&rested_pools[pool], was->ips[i]) == 0)
            state.all[state.count++] = (struct kept){
                .ip = was->ips[i],
                .pool = pool,
                .service = service,
                .deleted = was->object,
                .until = clock_now() + rested_pools[pool].keep - SECONDS(2),
                .was = *was,
                .sharers = stored_for(was->ips[i]),
            };
    }
}

void kept_on_gateway(int service)
{
    forget(service, -1);
}

void kept_turn_off(void)
{
    state.is_off = true;
    state.count = 0;
}

/* The Services that have the address, in the present prefix of the pool. */
static unsigned holders_of(int pool, struct ip ip)
{
    const struct pool_facts *p = &facts()->pools[pool];
    unsigned holders = 0;

    for (int s = 0; s < SERVICES; s++) {
        const struct service_facts *service = &facts()->services[s];

        for (size_t i = 0; i < service->ip_count; i++)
            holders |=
                (unsigned)(pool_has(p, service->ips[i]) && pool_is_same(p, service->ips[i], ip))
                << s;
    }
    return holders;
}

static bool was_used(const struct pool_facts *p, struct ip ip)
{
    for (size_t i = 0; i < state.used_count; i++) {
        if (pool_is_same(p, state.used[i], ip))
            return true;
    }
    return false;
}

static void note_used(struct ip ip)
{
    if (!was_used(&(struct pool_facts){0}, ip) && state.used_count < ADDRESSES_MAX)
        state.used[state.used_count++] = ip;
}

/* A Service can be deleted between the decision and the write of its status. */
void kept_on_config_map(void)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *text = stored_lines();
    struct kept_line line;

    while (kept_wire_next(&line, &text, a)) {
        for (size_t i = 0; i < line.count; i++)
            note_used(line.ips[i]);
    }
}

static int count_unused(const struct pool_facts *p, enum ip_family family)
{
    int count = 0;

    for (size_t i = 0; i < p->range_count; i++) {
        struct ip ip = p->ranges[i].first;

        for (; ip.family == family && ip_cmp(ip, p->ranges[i].last) <= 0; ip.lo++)
            count += !was_used(p, ip) && pool_reserved_for(p, ip) == 0;
    }
    return count;
}

static bool has_unused(const struct pool_facts *p, enum ip_family family)
{
    return count_unused(p, family) > 0;
}

bool requests_addresses(const struct service_facts *s)
{
    return json_annotation(s->object->json, "metallb.io/" ANNOTATION_IPS) != NULL ||
           json_object_size(json_at(s->object->json, "metadata.labels")) > 0;
}

/* A Service that is back may rightly want other addresses, and then has no claim to the old. */
static bool wants_back(const struct kept *k)
{
    const struct service_facts *s = &facts()->services[k->service];
    const char *pool;

    if (s->object == NULL)
        return true;
    pool = json_annotation(s->object->json, "metallb.io/" ANNOTATION_POOL);
    return requests_are_same(s->object, k->deleted) && !requests_addresses(s) &&
           (pool == NULL || index_of_name(pool, POOLS) == k->pool) &&
           (state.listed & 1U << k->service) == 0;
}

/* It may have joined the Service before the controller saw the deletion. */
static bool has_key_of(int service, const struct kept *k)
{
    return str_eq(facts()->services[service].sharing_key,
                  json_annotation(k->deleted->json, "metallb.io/" ANNOTATION_SHARING));
}

static void give_up(struct kept *k)
{
    k->until = 0;
    for (size_t other = 0; other < state.count; other++)
        state.all[other].is_incomplete |= state.all[other].service == k->service;
}

void kept_on_given(int service, struct ip ip)
{
    for (size_t i = 0; i < state.count; i++) {
        struct kept *k = &state.all[i];
        const struct pool_facts *p = &facts()->pools[k->pool];
        bool is_alone;

        if (!wants_back(k))
            k->until = 0;
        if (k->service == service || !pool_has(p, ip) || !pool_is_same(p, k->ip, ip))
            continue;
        is_alone = holders_of(k->pool, ip) == 1U << service;
        if (!is_alone && (k->sharers & 1U << service) != 0)
            continue;
        if (is_alone && clock_now() < k->until &&
            !requests_addresses(&facts()->services[service]) && !has_key_of(service, k) &&
            (k->sharers & 1U << service) == 0)
            k->is_taken = true;
        give_up(k);
    }
    note_used(ip);
}

static bool is_open(int pool)
{
    const json_t *spec = json_at(facts()->pools[pool].object->json, "spec");

    return json_is_true(json_at(spec, "autoAssign")) && json_at(spec, "serviceAllocation") == NULL;
}

/* It may have lost the addresses of an edited pool. */
static bool lacks_address(const struct service_facts *s, enum ip_family family)
{
    int count = 0;

    for (size_t i = 0; i < s->ip_count; i++) {
        int pool = pool_of_address(s->ips[i]);

        count += s->ips[i].family == family && pool >= 0 && (state.edited_pools & 1U << pool) == 0;
    }
    return (family == IP_V4 ? s->has_v4 : s->has_v6) && count < s->wanted;
}

/* By its annotation, which may have a host part, or through a Gateway. */
static bool may_request(const struct service_facts *s, const struct kept *k)
{
    const char *list = json_annotation(s->object->json, "metallb.io/" ANNOTATION_IPS);
    struct ip ip = k->ip;

    if (facts()->pools[k->pool].follows_prefix)
        ip.hi = 0;
    return list != NULL ? strstr(list, ip_format(ip).s) != NULL : requests_addresses(s);
}

/* Could the controller rightly have chosen the address for this version of the Service? */
static bool may_take(int service, const struct service_facts *s, const struct kept *k)
{
    if (s->object == NULL || (!lacks_address(s, k->ip.family) && state.edits[service] == 0))
        return false;
    if ((k->sharers & 1U << service) != 0 && !services_may_share(s, &k->was))
        return true; /* it is kept for both, and this one is back first */
    return may_request(s, k) || count_unused(&facts()->pools[k->pool], k->ip.family) < s->wanted;
}

/* The Service that comes back meanwhile cannot have the address, and gets another. */
static bool stops_sharing(int service, const struct service_facts *was, const struct kept *k)
{
    const struct service_facts *now = &facts()->services[service];

    return was->object != NULL && now->object != NULL && ips_have(was->ips, was->ip_count, k->ip) &&
           !services_may_share(now, &k->was);
}

/* An edit can overtake the write of a decision that has changed what is kept. */
void kept_on_edit(int service, const struct service_facts *was)
{
    for (size_t i = 0; i < state.count; i++) {
        struct kept *k = &state.all[i];

        if (k->service == service ? !wants_back(k)
                                  : may_take(service, was, k) || stops_sharing(service, was, k))
            give_up(k);
    }
    for (int s = 0; s < SERVICES && was->object != NULL; s++)
        state.is_overtaken |= state.edits[s] > 0 || state.edited_pools != 0;
    state.edits[service]++;
}

static unsigned listed_services(void)
{
    unsigned services = 0;

    for (int pool = 0; pool < POOLS; pool++) {
        const struct pool_facts *p = &facts()->pools[pool];

        for (size_t i = 0; i < p->reservation_count; i++)
            services |= 1U << p->reservations[i].service;
    }
    return services;
}

/* So can a pool that gets an address which a Service with several addresses requests. */
void kept_on_pool(int pool, unsigned requesters)
{
    state.listed |= listed_services();
    state.edited_pools |= 1U << pool;
    forget(-1, pool);
    for (size_t i = 0; i < state.count * SERVICES; i++) {
        int service = (int)(i % SERVICES);
        const struct service_facts *s = &facts()->services[service];
        struct kept *k = &state.all[i / SERVICES];

        if (k->service == service)
            continue;
        if ((requesters & 1U << service) != 0 && may_take(service, s, k))
            give_up(k);
        /* The controller may see this edit before that of a Service, which then loses its pool. */
        if (state.edits[service] > 0 && !has_unused(&facts()->pools[k->pool], k->ip.family))
            give_up(k);
    }
}

static bool is_denied(const struct kept *k, struct ip ip)
{
    const struct service_facts *all = facts()->services;

    for (int s = 0; s < SERVICES; s++) {
        if (s != k->service && (holders_of(k->pool, ip) & 1U << s) != 0 &&
            !services_may_share(&all[s], &all[k->service]))
            return true;
    }
    return pool_reserved_for(&facts()->pools[k->pool], ip) != 0;
}

/* An address that looks free may have been on its way to a Service, because of an edit of any
 * Service or pool. That leaves no trace if the Service is edited before the write. */
static bool may_have_been_full(const struct kept *k, enum ip_family family)
{
    if (state.is_overtaken)
        return true;
    for (int s = 0; s < SERVICES; s++) {
        if (state.edits[s] >= 2 && s != k->service)
            return true;
    }
    return !has_unused(&facts()->pools[k->pool], family);
}

static bool lacks_other_family(const struct kept *k)
{
    if (!str_eq(json_text_at(k->deleted->json, "spec.ipFamilyPolicy"), "RequireDualStack"))
        return false;
    for (size_t i = 0; i < k->was.ip_count; i++) {
        struct ip ip = k->was.ips[i];

        if (ip.family != k->ip.family && is_denied(k, ip))
            return may_have_been_full(k, ip.family);
    }
    return false;
}

/* It is back with less, or in another pool, since another of its addresses is denied to it. Only
 * what it has now is kept for it. */
static bool is_back_without(const struct kept *k)
{
    const struct service_facts *s = &facts()->services[k->service];

    if (s->object == NULL || s->ip_count == 0)
        return false;
    for (size_t i = 0; i < k->was.ip_count; i++) {
        if (!ip_eq(k->was.ips[i], k->ip) && is_denied(k, k->was.ips[i]))
            return true;
    }
    return false;
}

/* Judged at rest, since an address that looks free may be on its way to a Service. */
static void check_taken(struct kept *k)
{
    if (k->is_taken && !is_back_without(k) && !may_have_been_full(k, k->ip.family))
        verdict_fail("A3-kept", "%s is kept for s%d, and given away while another one is free",
                     ip_format(k->ip).s, k->service);
    k->is_taken = false;
}

void kept_at_rest(void)
{
    for (size_t i = 0; i < state.count; i++)
        check_taken(&state.all[i]);
    state.edited_pools = 0;
    for (size_t i = state.count; i-- > 0;) {
        const struct kept k = state.all[i];

        if (facts()->services[k.service].object == NULL)
            continue;
        if (clock_now() < k.until && !k.is_incomplete && wants_back(&k) && is_open(k.pool) &&
            holders_of(k.pool, k.ip) == 0 && !lacks_other_family(&k))
            verdict_fail("A3-forgotten", "s%d does not get back %s", k.service, ip_format(k.ip).s);
        state.all[i] = state.all[--state.count];
    }
    memset(state.edits, 0, sizeof(state.edits));
    state.is_overtaken = false;
    state.listed = listed_services();
}
