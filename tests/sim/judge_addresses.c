/* SPDX-License-Identifier: Apache-2.0 */
/* The rules A1 to A4 of bounds.h. */
#include "judge_int.h"

#include "api_client.h"
#include "base/text.h"
#include "cluster.h"
#include "model/followed_prefix.h"
#include "plan/plan.h"
#include "verdict.h"

#include <string.h>

static struct {
    /* The facts at the last rest, and after each change since. The controller may act on any. */
    struct facts *versions;
    size_t count, cap;
    unsigned edited_services, edited_pools, renumbered_pools; /* since then */
    unsigned mistyped_services; /* those of edited_services whose only edits were typing errors */
    unsigned reshaped_pools; /* those of edited_pools where more than the IPv6 range has changed */
    int64_t busy_at;         /* the last time that was no rest */
    int64_t retries_until;   /* of writes that have failed */
    unsigned writes[HOSTS];  /* since the last step */
    /* The controller that was watching when the Service lost ANNOTATION_FROM_POOL, or NULL. */
    const struct process *witnesses[SERVICES];
    /* What a Service had before the controller's last write, and at the last edit of it or of a
     * pool since the last rest. */
    struct service_facts overwritten[SERVICES], at_edit[SERVICES];
    int64_t written_at[SERVICES];
    int64_t failing_since[SERVICES]; /* of the writes of its status; 0: they do not fail */
    unsigned earlier[SERVICES];      /* the edited Services that were changed before it */
    const struct process *rested;    /* the controller at the last rest */
    const struct api_object *lease;  /* at the last look */
    int64_t renewed_at;
    const struct process *poolless; /* the last controller that found no older pool at its start */
    int64_t pools_awaited_until;
} state;

/* The holder of the Lease, if it runs and watches Services. */
static const struct process *acting_controller(void)
{
    const struct api_object *lease = api_at(KIND_LEASE, 0);

    for (int host = HOST_CONTROLLER; lease != NULL && host < HOSTS; host++) {
        const struct process *p = cluster_process(host);

        if (process_runs(p) && !p->is_leaving && api_client_watches(p, OBJ_SERVICE) &&
            strstr(json_text_at(lease->json, "spec.holderIdentity"), host_name(host)) != NULL)
            return p;
    }
    return NULL;
}

/* NULL also while it may still wait for its first lists. */
static const struct process *informed_controller(void)
{
    const struct process *p = acting_controller();

    return p != NULL && (p == state.rested || !api_client_is_behind(p)) ? p : NULL;
}

static bool is_marked(const struct api_object *service)
{
    return json_annotation(service->json, "metallb.io/" ANNOTATION_FROM_POOL) != NULL;
}

static void add_version(void)
{
    state.versions = array_grow(state.versions, &state.cap, state.count + 1, sizeof(*facts()));
    state.versions[state.count++] = *facts();
}

static const char *ips_text(struct text *t, const struct ip *ips, size_t count)
{
    text_add(t, "[");
    text_add_ips(t, ips, count);
    text_add(t, "]");
    return text_str(t);
}

/* --- writes of the controller --- */

static bool could_share(const struct service_facts *s, int other)
{
    for (size_t v = 0; v < state.count; v++) {
        const struct service_facts *then = &state.versions[v].services[other];

        if (then->object != NULL && services_may_share(s, then))
            return true;
    }
    return false;
}

static void check_sharing(int service, struct ip ip)
{
    for (int other = 0; other < SERVICES; other++) {
        if (other != service && service_has(&facts()->services[other], ip) &&
            !could_share(&facts()->services[service], other))
            verdict_fail("A1-given", "s%d gets %s, which s%d has", service, ip_format(ip).s, other);
    }
}

static void check_reserved(int service, const struct service_facts *was, struct ip ip)
{
    bool is_denied = false;

    if (service_has(&state.at_edit[service], ip))
        return; /* the write that removed it may have been under way */
    for (size_t v = 0; v < state.count * POOLS; v++) {
        const struct pool_facts *p = &state.versions[v / POOLS].pools[v % POOLS];
        unsigned reserved = pool_reserved_for(p, ip);

        if (!pool_has(p, ip))
            continue;
        if (reserved == 0 || (reserved & 1U << service) != 0)
            return;
        for (size_t i = 0; i < was->ip_count; i++) {
            if (pool_is_same(p, was->ips[i], ip))
                return;
        }
        is_denied = true;
    }
    if (is_denied)
        verdict_fail("A3-reserved", "s%d gets %s, which is reserved for another Service", service,
                     ip_format(ip).s);
}

static bool is_open_to(int service, const struct facts *f, struct ip ip)
{
    for (int other = 0; other < SERVICES; other++) {
        if (ip_eq(f->outside[other].foreign, ip) ||
            (ip_eq(f->outside[other].external, ip) && !ip_eq(f->outside[service].external, ip)))
            return false;
    }
    return true;
}

static void check_outside(int service, struct ip ip)
{
    for (const struct facts *f = state.versions; f < state.versions + state.count; f++) {
        const struct service_facts *s = &f->services[service];

        if (is_open_to(service, f, ip) || (s->object != NULL && requests_addresses(s)) ||
            (service_has(s, ip) && f < state.versions + state.count - 1))
            return;
        for (int pool = 0; pool < POOLS; pool++) {
            if ((pool_reserved_for(&f->pools[pool], ip) & 1U << service) != 0)
                return;
        }
    }
    verdict_fail("A3-outside", "s%d gets %s, which another Service uses", service, ip_format(ip).s);
}

/* The pools in which the addresses were at any time since the last rest. */
static unsigned pools_of(const struct service_facts *s)
{
    unsigned pools = 0;

    for (size_t v = 0; v < state.count * POOLS; v++) {
        for (size_t i = 0; i < s->ip_count; i++)
            pools |= (unsigned)pool_has(&state.versions[v / POOLS].pools[v % POOLS], s->ips[i])
                     << v % POOLS;
    }
    return pools;
}

/* Those that are in a pool. A request may be a host part. */
static struct service_facts requested_ips(const struct service_facts *s)
{
    const char *list = json_annotation(s->object->json, "metallb.io/" ANNOTATION_IPS);
    CLEANUP(xfreep) char *copy = xstrdup(list != NULL ? list : "");
    struct service_facts asked = {0};

    for (char *rest = copy, *word; (word = strsep(&rest, ",")) != NULL;) {
        struct ip ip;

        if (!ip_parse(&ip, word) || !(ip.family == IP_V4 ? s->has_v4 : s->has_v6))
            continue;
        for (int pool = 0; pool < POOLS && asked.ip_count < SERVICE_IPS_MAX; pool++) {
            const struct pool_facts *p = &facts()->pools[pool];
            struct ip whole = ip;

            if (p->follows_prefix && p->range_count > 0 && ip.family == IP_V6 && ip.hi == 0)
                whole.hi = p->ranges[0].first.hi;
            if (pool_has(p, whole))
                asked.ips[asked.ip_count++] = whole;
        }
    }
    return asked;
}

/* A Service with several addresses belongs to the pool of one that it requests, even if it does not
 * get that one. */
static unsigned requested_pools(const struct service_facts *s)
{
    const struct service_facts asked = s->wanted > 1 ? requested_ips(s) : (struct service_facts){0};

    return pools_of(&asked);
}

/* Whether it has other addresses than it requests from the pool. */
static bool awaits_pool(const struct service_facts *s, int pool)
{
    const char *name = json_annotation(s->object->json, "metallb.io/" ANNOTATION_POOL);
    const struct service_facts asked = requested_ips(s);

    for (size_t i = 0; i < asked.ip_count; i++) {
        if (pool_of_address(asked.ips[i]) == pool && !service_has(s, asked.ips[i]))
            return true;
    }
    return name != NULL && index_of_name(name, POOLS) == pool && pool_of_address(s->ips[0]) != pool;
}

/* Whether `now` has the addresses of `was`, in their order. */
static bool keeps(const struct service_facts *was, const struct service_facts *now, bool by_host)
{
    size_t kept = 0;

    for (size_t i = 0; i < now->ip_count && kept < was->ip_count; i++)
        kept += by_host ? now->ips[i].lo == was->ips[kept].lo : ip_eq(now->ips[i], was->ips[kept]);
    return kept == was->ip_count;
}

/* A controller that has started since cannot know which of two Services has caused their conflict.
 */
static bool is_later_of_two(int service, const struct service_facts *was)
{
    for (int other = 0; other < SERVICES && acting_controller() != state.rested; other++) {
        for (size_t i = 0; i < was->ip_count && (state.earlier[service] & 1U << other) != 0; i++) {
            if (service_has(&state.versions[0].services[other], was->ips[i]) &&
                !services_may_share(was, &facts()->services[other]))
                return true;
        }
    }
    return false;
}

static struct ip ipv4_of(const struct service_facts *s)
{
    return s->ips[s->ips[0].family != IP_V4];
}

/* A change to the IPv6 range of a pool leaves its IPv4 addresses where they are. */
static void check_other_family(int service, const struct service_facts *was)
{
    const struct service_facts *now = &facts()->services[service];

    if (was->ip_count != 2 || now->ip_count != 2 || now->wanted != 1 || *now->sharing_key != '\0' ||
        pools_of(was) != pools_of(now) || (state.reshaped_pools & pools_of(now)) != 0)
        return;
    if (!ip_eq(ipv4_of(was), ipv4_of(now)))
        verdict_fail("A2-family",
                     "s%d goes from %s to %s, although only the IPv6 range has changed", service,
                     ip_format(ipv4_of(was)).s, ip_format(ipv4_of(now)).s);
}

/* Whether no pool has tied a Service to itself since the last rest. */
static bool are_pools_plain(void)
{
    for (size_t v = 0; v < state.count * POOLS; v++) {
        const struct pool_facts *p = &state.versions[v / POOLS].pools[v % POOLS];

        if (p->object != NULL && (p->keep != 0 || p->reservation_count > 0 ||
                                  json_at(p->object->json, "spec.serviceAllocation") != NULL))
            return false;
    }
    return true;
}

static bool has_unused_pair(int pool)
{
    const struct pool_facts *p = &facts()->pools[pool];
    unsigned used = state.edited_pools;

    for (size_t v = 0; v < state.count * SERVICES; v++) {
        const struct outside_facts *o = &state.versions[v / SERVICES].outside[v % SERVICES];

        used |= pools_of(&state.versions[v / SERVICES].services[v % SERVICES]);
        used |= pools_of(&(struct service_facts){.ips = {o->external, o->foreign}, .ip_count = 2});
    }
    return p->object != NULL && p->range_count == 2 && (used & 1U << pool) == 0 &&
           json_is_true(json_at(p->object->json, "spec.autoAssign"));
}

static bool gateway_requests(const struct service_facts *s, struct ip ip)
{
    const char *name = json_string_value(json_object_get(
        json_at(s->object->json, "metadata.labels"), "gateway.networking.k8s.io/gateway-name"));
    const struct api_object *gateway =
        name != NULL ? api_find(OBJ_GATEWAY, s->object->namespace, name) : NULL;

    return gateway != NULL &&
           str_eq(
               json_text_at(json_array_get(json_at(gateway->json, "spec.addresses"), 0), "value"),
               ip_format(ip).s);
}

/* A Service whose pool loses a family moves to a pool that has both. */
static void check_both_families(int service, const struct service_facts *was)
{
    const struct service_facts *now = &facts()->services[service];

    if (was->ip_count != 2 || now->ip_count != 1 || now->wanted != 1 || !are_pools_plain() ||
        json_annotation(now->object->json, "metallb.io/" ANNOTATION_POOL) != NULL ||
        gateway_requests(now, now->ips[0]))
        return;
    for (int pool = 0; pool < POOLS; pool++) {
        if (has_unused_pair(pool))
            verdict_fail("A2-split", "s%d has only %s, although p%d has both families", service,
                         ip_format(now->ips[0]).s, pool);
    }
}

static void check_kept_by(int service, const struct service_facts *was)
{
    const struct service_facts *now = &facts()->services[service];
    CLEANUP(text_done) struct text old = {0};
    CLEANUP(text_done) struct text new = {0};
    unsigned from, to;

    if (keeps(was, now, false) ||
        (state.edited_services & ~state.mistyped_services & 1U << service) != 0 ||
        is_later_of_two(service, was))
        return;
    check_other_family(service, was);
    check_both_families(service, was);
    from = pools_of(was);
    to = pools_of(now);
    if (from == 0 || (state.edited_pools & (from | to | requested_pools(now))) != 0)
        return;
    if ((state.renumbered_pools & requested_pools(now) & ~from) != 0)
        return; /* that pool has just got the requested address */
    if ((state.renumbered_pools & from) == 0)
        verdict_fail("A2-changed", "s%d goes from %s to %s without an edit", service,
                     ips_text(&old, was->ips, was->ip_count),
                     ips_text(&new, now->ips, now->ip_count));
    else if (from != to || !keeps(was, now, true))
        verdict_fail("A2-renumbered", "s%d goes from %s to %s", service,
                     ips_text(&old, was->ips, was->ip_count),
                     ips_text(&new, now->ips, now->ip_count));
}

static void on_service_written(int service, const struct service_facts *was, const char *author)
{
    const struct service_facts *now = &facts()->services[service];
    CLEANUP(text_done) struct text t = {0};

    if (was->ip_count != now->ip_count || !keeps(was, now, false))
        TRACE(TRACE_EFFECTS, author, "s%d has %s", service, ips_text(&t, now->ips, now->ip_count));
    for (size_t i = 0; i < now->ip_count; i++) {
        if (service_has(was, now->ips[i]))
            continue;
        check_sharing(service, now->ips[i]);
        check_reserved(service, was, now->ips[i]);
        check_outside(service, now->ips[i]);
        kept_on_given(service, now->ips[i]);
    }
    if (now->object != NULL)
        check_kept_by(service, was);
    if (((state.edited_services & ~state.mistyped_services) >> service & 1) == 0 &&
        state.edited_pools == 0)
        node_ips_on_written(service, &state.versions[0]);
    state.overwritten[service] = *was;
    state.written_at[service] = clock_now();
    state.earlier[service] |= state.edited_services & ~(1U << service);
}

/* --- edits --- */

static bool differs_at(const struct api_change *c, const char *annotation)
{
    return !str_eq(json_annotation(c->before->json, annotation),
                   json_annotation(c->after->json, annotation));
}

/* The controller may not know yet that its last write has removed all addresses. */
static void note_addresses(int service)
{
    const struct service_facts *s = &facts()->services[service];
    bool is_unconfirmed =
        s->object != NULL && s->ip_count == 0 && clock_now() < state.written_at[service] + VIEW_NS;

    state.at_edit[service] = is_unconfirmed ? state.overwritten[service] : *s;
}

/* The second range of a pool with fixed addresses is IPv6. */
static bool changes_only_ipv6(const struct api_change *c)
{
    CLEANUP(json_decrefp) json_t *before = json_deep_copy(json_at(c->before->json, "spec"));
    CLEANUP(json_decrefp) json_t *after = json_deep_copy(json_at(c->after->json, "spec"));

    return json_array_remove(json_object_get(before, "addresses"), 1) == 0 &&
           json_array_remove(json_object_get(after, "addresses"), 1) == 0 &&
           json_equal(before, after);
}

/* A request that has failed takes effect once its pool can meet it. */
static void note_awaited(int pool)
{
    for (int service = 0; service < SERVICES; service++) {
        const struct service_facts *s = &facts()->services[service];

        if (s->ip_count + s->node_ip_count > 0 && awaits_pool(s, pool))
            state.edited_services |= 1U << service;
    }
}

static void on_pool_changed(const struct api_change *c, int pool)
{
    if (c->author == NULL || differs_at(c, ANNOTATION_PREFIX))
        note_awaited(pool);
    if (c->before == NULL || c->after == NULL ||
        !json_equal(json_at(c->before->json, "spec"), json_at(c->after->json, "spec")) ||
        (c->author == NULL && differs_at(c, ANNOTATION_PREFIX))) {
        unsigned requesters = 0;

        state.edited_pools |= 1U << pool;
        if (c->before == NULL || c->after == NULL || !changes_only_ipv6(c))
            state.reshaped_pools |= 1U << pool;
        for (int service = 0; service < SERVICES; service++) {
            note_addresses(service);
            requesters |= (requested_pools(&facts()->services[service]) >> pool & 1) << service;
        }
        kept_on_pool(pool, requesters);
    } else if (differs_at(c, ANNOTATION_PREFIX)) {
        state.renumbered_pools |= 1U << pool;
    } else if (differs_at(c, ANNOTATION_KEEP) || differs_at(c, ANNOTATION_RESERVE)) {
        kept_on_pool(pool, 0);
    }
}

/* No step creates a pool with that name or address. */
static const char *const typos[][2] = {{"metallb.io/" ANNOTATION_POOL, "x"},
                                       {"metallb.io/" ANNOTATION_IPS, "x"},
                                       {"metallb.io/" ANNOTATION_IPS, "192.0.2.1"}};

const char *mistyped_request(const struct service_facts *s)
{
    for (size_t i = 0; i < ARRAY_SIZE(typos) && s->object != NULL; i++) {
        if (str_eq(json_annotation(s->object->json, typos[i][0]), typos[i][1]))
            return typos[i][1];
    }
    return NULL;
}

static bool is_typing_error(const struct api_change *c)
{
    for (size_t i = 0; i < ARRAY_SIZE(typos) && c->before != NULL && c->after != NULL; i++) {
        CLEANUP(json_decrefp) json_t *mistyped = NULL;

        if (!str_eq(json_annotation(c->after->json, typos[i][0]), typos[i][1]))
            continue;
        mistyped = json_deep_copy(c->before->json);
        if (json_at(mistyped, "metadata.annotations") == NULL)
            json_object_set_new(json_at(mistyped, "metadata"), "annotations", json_object());
        json_object_set_new(json_at(mistyped, "metadata.annotations"), typos[i][0],
                            json_string(typos[i][1]));
        if (requests_are_same(&(struct api_object){.json = mistyped}, c->after))
            return true;
    }
    return false;
}

static void on_service_edited(const struct api_change *c, int service, const struct facts *before)
{
    const struct outside_facts *outside = &facts()->outside[service];

    if (outside->external.family != IP_NONE || outside->foreign.family != IP_NONE)
        kept_turn_off();
    if (c->before == NULL || c->after == NULL || !requests_are_same(c->before, c->after)) {
        if (!is_typing_error(c))
            state.mistyped_services &= ~(1U << service);
        else if ((state.edited_services & 1U << service) == 0)
            state.mistyped_services |= 1U << service;
        state.edited_services |= 1U << service;
        note_addresses(service);
        kept_on_edit(service, &before->services[service]);
    }
    for (int other = 0; other < SERVICES; other++)
        state.earlier[other] &= ~(1U << service);
    state.earlier[service] = state.edited_services & ~(1U << service);
    if (c->before != NULL && c->after != NULL && is_marked(c->before) && !is_marked(c->after))
        state.witnesses[service] = informed_controller();
    if (c->after == NULL && state.count > 0 && (state.edited_pools | state.renumbered_pools) == 0)
        kept_on_deleted(service, &before->services[service], &state.versions[0].services[service],
                        state.versions[0].pools);
}

void addresses_on_change(const struct api_change *c, const struct facts *before)
{
    int kind = c->last->kind, index = index_of_name(c->last->name, SERVICES);

    if (kind == OBJ_ENDPOINT_SLICE && facts()->pools[NODE_POOL].object == NULL)
        return;
    state.busy_at = clock_now();
    if (kind == OBJ_SERVICE && c->author == NULL)
        on_service_edited(c, index, before);
    add_version();
    if (kind == OBJ_SERVICE && c->author != NULL)
        on_service_written(index, &before->services[index], c->author->options.name);
    else if (kind == OBJ_IP_ADDRESS_POOL)
        on_pool_changed(c, index);
    else if (kind == OBJ_GATEWAY)
        kept_on_gateway(index);
}

void addresses_on_step(void)
{
    memset(state.writes, 0, sizeof(state.writes));
}

void addresses_on_move(int node)
{
    state.writes[node] = 0;
}

/* The pause also doubles if a retry meets a later fault. */
static void note_retry(const struct process *author, const char *path)
{
    const char *at = strstr(path, "/services/");
    int service = at != NULL ? index_of_name(at + strlen("/services/"), SERVICES) : -1;
    int64_t *since = service >= 0 ? &state.failing_since[service] : NULL, now = clock_now();

    if (since == NULL)
        return;
    if (api_client_can_write(author))
        *since = 0;
    else if (*since == 0)
        *since = now;
    else
        state.retries_until = later_of(state.retries_until, now + (now - *since));
}

void addresses_on_write(const struct process *author, const char *path)
{
    int host = author->options.host;

    if (strstr(path, "/events") != NULL)
        return;
    if (host >= HOST_CONTROLLER)
        state.busy_at = clock_now();
    note_retry(author, path);
    if (clock_now() > state.retries_until && api_client_can_write(author) &&
        ++state.writes[host] > WRITES_MAX)
        verdict_fail(host >= HOST_CONTROLLER ? "A4-restless" : "A4-speaker",
                     "%s has written %d times since the last step, last to %s",
                     author->options.name, WRITES_MAX, path);
}

/* The pause before a retry doubles, so it is at most as long as the failures have lasted. */
void addresses_on_write_fault(int64_t duration, bool is_forbidden)
{
    int64_t until = later_of(state.retries_until, clock_now()) + 2 * duration + SECONDS(1);

    state.retries_until =
        later_of(state.retries_until, earlier_of(until, clock_now() + duration + RETRIES_NS));
    if (is_forbidden)
        kept_turn_off();
}

/* --- at rest --- */

static void check_all_sharing(void)
{
    const struct service_facts *all = facts()->services;

    for (int pair = 0; pair < SERVICES * SERVICES; pair++) {
        int a = pair / SERVICES, b = pair % SERVICES;

        for (size_t i = 0; a < b && i < all[a].ip_count; i++) {
            if (service_has(&all[b], all[a].ips[i]) && !services_may_share(&all[a], &all[b]))
                verdict_fail("A1-stays", "s%d and s%d both have %s", a, b,
                             ip_format(all[a].ips[i]).s);
        }
    }
}

static bool has_pools(void)
{
    return api_at(OBJ_IP_ADDRESS_POOL, 0) != NULL;
}

/* The addresses are in no pool. They look like those of another load balancer, or the controller
 * waits for the pools after a reinstallation. */
static bool is_left_alone(int service, size_t planned)
{
    const struct service_facts *s = &facts()->services[service];

    for (size_t i = 0; i < s->ip_count; i++) {
        if (pool_of_address(s->ips[i]) >= 0)
            return false;
    }
    if (s->ip_count > 0 && is_marked(s->object))
        return state.poolless == acting_controller() &&
               (!has_pools() || clock_now() < state.pools_awaited_until);
    return planned == 0 && s->ip_count > 0 && state.witnesses[service] != acting_controller();
}

static void compare_with_plan(int service, const struct plan *p, struct arena *a)
{
    const struct service_facts *s = &facts()->services[service];
    CLEANUP(text_done) struct text status = {0};
    CLEANUP(text_done) struct text planned = {0};
    struct ip ips[SERVICE_IPS_MAX];
    size_t count = 0, found = 0;

    for (size_t i = 0; i < p->count; i++) {
        struct view v = view_of(p, i, a);

        if (index_of_name(v.service->meta.name, SERVICES) != service)
            continue;
        for (size_t k = 0; k < v.verdict->addr_count && count < SERVICE_IPS_MAX; k++) {
            if (s->node_ip_count > 0 && v.verdict->nodes.count > 0 &&
                service_status_has(&v.service->service, v.verdict->addrs[k]))
                continue;
            ips[count++] = v.verdict->addrs[k];
            found += service_has(s, v.verdict->addrs[k]);
        }
    }
    if ((count != s->ip_count || found != count) && !is_left_alone(service, count))
        verdict_fail("A4-plan", "s%d has %s, and by `plan` %s", service,
                     ips_text(&status, s->ips, s->ip_count), ips_text(&planned, ips, count));
}

static void check_plan(void)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct fault_list faults = {0}, warnings = {0};
    bool is_listed[OBJECT_KINDS];
    const struct plan_options options = {
        .namespace = HOME_NAMESPACE, .lb_class = "", .is_listed = is_listed};
    struct plan *p;

    memset(is_listed, true, sizeof(is_listed));
    p = plan_new(facts_store(), &options, &faults, &warnings);
    for (int service = 0; service < SERVICES; service++)
        compare_with_plan(service, p, a);
    plan_free(p);
}

static bool has_able_controller(void)
{
    const struct process *p = acting_controller();

    if (state.lease != api_at(KIND_LEASE, 0))
        state.renewed_at = clock_now();
    state.lease = api_at(KIND_LEASE, 0);
    for (int host = HOST_CONTROLLER; p == NULL && host < HOSTS; host++) {
        if (cluster_process(host) != NULL && !process_runs(cluster_process(host)))
            state.renewed_at = LONG_AGO; /* it may be paused before the response to a renewal */
    }
    return p != NULL && clock_now() < state.renewed_at + LEASE_NS && !api_client_is_behind(p) &&
           api_client_can_write(p);
}

static const char *created(const struct api_object *o)
{
    return json_string_value(json_at(o->json, "metadata.creationTimestamp"));
}

static bool has_service_older_than_pools(void)
{
    const struct api_object *service, *pool;

    for (size_t i = 0; (service = api_at(OBJ_SERVICE, i)) != NULL; i++) {
        size_t k = 0;

        while ((pool = api_at(OBJ_IP_ADDRESS_POOL, k)) != NULL &&
               strcmp(created(service), created(pool)) < 0)
            k++;
        if (pool == NULL)
            return true;
    }
    return false;
}

bool addresses_look(void)
{
    if (acting_controller() != NULL && acting_controller() != state.rested &&
        has_service_older_than_pools())
        state.poolless = acting_controller();
    if (state.edited_pools != 0)
        state.pools_awaited_until = clock_now() + NEXT_POOL_NS + SECONDS(1); /* timestamps */
    if (!has_able_controller() || !facts()->is_valid || clock_now() < state.retries_until ||
        api_at(OBJ_COMMUNITY, 0) != NULL) /* the notice of a Helm upgrade */
        state.busy_at = clock_now();
    if (clock_now() < state.busy_at + REST_NS)
        return false;
    if (state.count == 1)
        return true;
    verdict_get()->rests++;
    check_all_sharing();
    kept_at_rest();
    node_ips_at_rest();
    if (verdict_counts("A4-plan"))
        check_plan();
    state.edited_services = state.edited_pools = state.renumbered_pools = state.reshaped_pools = 0;
    state.mistyped_services = 0;
    memset(state.at_edit, 0, sizeof(state.at_edit));
    memset(state.earlier, 0, sizeof(state.earlier));
    memset(state.failing_since, 0, sizeof(state.failing_since));
    state.rested = acting_controller();
    state.count = 0;
    add_version();
    return true;
}
