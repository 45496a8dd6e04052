/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random operations in a small cluster: objects are created, changed and deleted, requests fail or
 * are delayed, watch events are delayed, the process is restarted. After every write: no Service
 * has got the address of another unless both want to share, or one that is reserved for another.
 * Whenever everything has settled: no two Services have the same address unless they share it;
 * every Service has the addresses that the allocator holds and that a plan gives it; no Service
 * waits for an address that is free; and a new process writes nothing. Between two such moments a
 * Service keeps its addresses, in their order, unless it or the pools have changed.
 */
#include "world.h"

#include "base/log.h"
#include "plan/plan.h"

#include <stdlib.h>
#include <string.h>

enum { NAMES = 6, ROUNDS = 300, STEPS = 12 };

struct life {
    struct world w;
    uint64_t seed;
    char *ips[NAMES]; /* addresses in the last settled state */
    bool touched[NAMES];
    bool pools_touched;
    bool shares[NAMES];   /* it has had a sharing key since the last settled state */
    char *written[NAMES]; /* addresses after the last write */
    bool reserves;        /* pool one reserves RESERVED for f */
};

static uint32_t draw(struct life *l, uint32_t below)
{
    l->seed ^= l->seed << 13;
    l->seed ^= l->seed >> 7;
    l->seed ^= l->seed << 17;
    return (uint32_t)(l->seed >> 32) % below;
}

static const char *const names[NAMES] = {"a", "b", "c", "d", "e", "f"};

/* --- user actions --- */

static const char *const specs[] = {
    "{}",
    "{\"ports\":[{\"port\":81}]}",
    "{\"type\":\"ClusterIP\"}",
    "{\"loadBalancerIP\":\"192.0.2.1\"}",
    "{\"loadBalancerIP\":\"rubbish\"}",
    "{}",
    "{\"clusterIP\":\"2001:db8:5e::1\",\"clusterIPs\":[\"2001:db8:5e::1\"]}",
    "{\"clusterIPs\":[\"198.18.0.1\",\"2001:db8:5e::1\"],\"ipFamilyPolicy\":\"PreferDualStack\"}",
    "{\"clusterIPs\":[\"198.18.0.1\",\"2001:db8:5e::1\"],\"ipFamilyPolicy\":\"RequireDualStack\"}",
};

#define WITH(members) "{\"annotations\":{" members "}}"
#define SHARES "\"metallb.io/allow-shared-ip\":\"k\""
#define COUNT(n) "\"steellb.io/addresses\":\"" #n "\""
#define REQUEST(ips) "\"metallb.io/loadBalancerIPs\":\"" ips "\""

static const char *const metas[] = {
    "{}",
    "{}",
    "{}",
    WITH(SHARES),
    WITH(SHARES),
    WITH("\"metallb.io/address-pool\":\"two\""),
    WITH(COUNT(2)),
    WITH(COUNT(3)),
    WITH(COUNT(2) "," REQUEST("192.0.2.1,192.0.2.0")),
    WITH(COUNT(3) "," REQUEST("192.0.2.2,198.51.100.1")),
    WITH(COUNT(2) "," REQUEST("2001:db8::1,192.0.2.0")),
    WITH(REQUEST("192.0.2.1,192.0.2.0")),
    WITH(REQUEST("::1:1")),
};

static const char *const second_pools[] = {"\"198.51.100.0/31\"",
                                           "\"198.51.100.1/32\",\"2001:db8:1::/128\"",
                                           "\"198.51.100.0/30\",\"::1:0-::1:2\""};

static const char *const pools[] = {"\"192.0.2.0/31\"", "\"192.0.2.1/32\",\"2001:db8::/127\"",
                                    "\"192.0.2.0/30\"", "\"192.0.2.0/29\",\"2001:db8::/126\"", ""};

#define KEEP "\"steellb.io/keep\":\"720h\""
#define RESERVED "192.0.2.1"
#define RESERVE "\"steellb.io/reserve\":\"" RESERVED "=default/f\""
#define FOLLOWS(prefix) "\"steellb.io/prefix-from\":\"eth0\",\"steellb.io/prefix\":\"" prefix "\""

static const char *const of_first[] = {"", KEEP, RESERVE, KEEP "," RESERVE};
static const char *const of_second[] = {"", FOLLOWS("2001:db8:2::/64"),
                                        KEEP "," FOLLOWS("2001:db8:3::/64")};

static void touch_pool(struct life *l)
{
    const char *annotations;

    l->pools_touched = true;
    switch (draw(l, 5)) {
    case 0:
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "two");
        return;
    case 1:
    case 2:
        annotations = of_second[draw(l, ARRAY_SIZE(of_second))];
        world_pool_with(&l->w, "two", second_pools[draw(l, ARRAY_SIZE(second_pools))], annotations);
        return;
    default:
        annotations = of_first[draw(l, ARRAY_SIZE(of_first))];
        l->reserves = strstr(annotations, RESERVED) != NULL;
        world_pool_with(&l->w, "one", pools[draw(l, ARRAY_SIZE(pools))], annotations);
        return;
    }
}

static void note_sharing(struct life *l, size_t i)
{
    l->shares[i] |= world_annotation(names[i], "metallb.io/allow-shared-ip") != NULL;
}

static void touch_service(struct life *l)
{
    size_t i = draw(l, NAMES);
    const char *meta = metas[draw(l, ARRAY_SIZE(metas))];

    l->touched[i] = true;
    l->w.replaces = draw(l, 4) == 0 && strstr(meta, "steellb.io") == NULL;
    if (draw(l, 5) == 0)
        world_delete(OBJ_SERVICE, "default", names[i]);
    else
        world_service_meta(&l->w, names[i], meta, specs[draw(l, ARRAY_SIZE(specs))]);
    note_sharing(l, i);
}

static void disturb(struct life *l)
{
    if (draw(l, 8) == 0) {
        world_restart(&l->w);
        world_synced(&l->w);
    } else {
        world_pass(&l->w, draw(l, 8) == 0 ? 1000 : 50);
    }
}

static void step(struct life *l)
{
    struct world *w = &l->w;

    switch (draw(l, 12)) {
    case 0:
    case 1:
    case 2:
        touch_service(l);
        return;
    case 3:
        if (draw(l, 4) == 0)
            touch_pool(l);
        return;
    case 4:
    case 5:
        server_tell();
        return;
    case 6:
        w->holds_replies = draw(l, 2) == 0;
        return;
    case 7:
        world_reply(w);
        return;
    case 8:
        world_loop(w);
        return;
    case 9:
        disturb(l);
        return;
    default:
        if (world_request(w, 0) != NULL)
            world_answer(w, draw(l, (uint32_t)world_request_count(w)), draw(l, 3) == 0);
        return;
    }
}

/* --- checks after each write --- */

/* `list`: addresses with blanks between, or NULL. */
static bool lists(const char *list, const char *ip)
{
    CLEANUP(xfreep) char *padded = xasprintf(" %s ", list != NULL ? list : "");
    CLEANUP(xfreep) char *word = xasprintf(" %s ", ip);

    return strstr(padded, word) != NULL;
}

static void check_new_address(const struct life *l, size_t i, const char *ip)
{
    for (size_t k = 0; k < NAMES; k++) {
        CLEANUP(xfreep) char *other = world_ips(names[k]);

        if (k != i && lists(other, ip) && !(l->shares[i] && l->shares[k]))
            fail_msg("%s gets %s of %s\n%s", names[i], ip, names[k], text_str(&fake_server.events));
    }
    if (l->reserves && !l->pools_touched && world_fault() == NULL && str_eq(ip, RESERVED) &&
        !str_eq(names[i], "f") && !lists(l->ips[i], ip))
        fail_msg("%s gets the reserved address\n%s", names[i], text_str(&fake_server.events));
}

static void on_written(struct world *w)
{
    struct life *l = container_of(w, struct life, w);

    for (size_t i = 0; i < NAMES; i++) {
        CLEANUP(xfreep) char *words = world_ips(names[i]);
        char *rest = words;

        if (str_eq(words, l->written[i]))
            continue;
        for (const char *ip; (ip = strsep(&rest, " ")) != NULL;) {
            if (*ip != '\0' && !lists(l->written[i], ip))
                check_new_address(l, i, ip);
        }
        free(l->written[i]);
        l->written[i] = world_ips(names[i]);
    }
}

/* --- checks of the settled state --- */

static const struct object *find(const struct life *l, size_t i)
{
    return store_find(l->w.cluster.store, OBJ_SERVICE, "default", names[i]);
}

static bool may_share(const struct object *a, const struct object *b)
{
    const char *x = annotation_find(&a->meta, "allow-shared-ip");
    const char *y = annotation_find(&b->meta, "allow-shared-ip");

    return x != NULL && y != NULL && strcmp(x, y) == 0 &&
           a->service.ports[0].port != b->service.ports[0].port;
}

static bool have_common_ip(const struct service *a, const struct service *b)
{
    for (size_t i = 0; i < a->ingress_count; i++) {
        for (size_t k = 0; k < b->ingress_count; k++) {
            if (strcmp(a->ingress[i].ip, b->ingress[k].ip) == 0)
                return true;
        }
    }
    return false;
}

/* Addresses that are neither marked nor in a pool may be those of another load balancer. */
static bool is_foreign(const struct life *l, const struct object *o)
{
    struct ip ip;

    for (size_t i = 0; i < o->service.ingress_count; i++) {
        if (ip_parse(&ip, o->service.ingress[i].ip) &&
            ipam_manages(reconciler_ipam(l->w.reconciler), ip))
            return false;
    }
    return annotation_find(&o->meta, ANNOTATION_FROM_POOL) == NULL;
}

static void check_pairs(const struct life *l)
{
    for (size_t i = 0; i < NAMES; i++) {
        for (size_t k = 0; k < i; k++) {
            const struct object *a = find(l, i), *b = find(l, k);

            if (a != NULL && b != NULL && have_common_ip(&a->service, &b->service) &&
                !is_foreign(l, a) && !may_share(a, b))
                fail_msg("%s and %s have the same address\n%s", names[i], names[k],
                         text_str(&fake_server.events));
        }
    }
}

static void add_ips(struct text *t, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < count; i++)
        text_printf(t, "%s%s", t->len > 0 ? " " : "", ip_format(ips[i]).s);
}

static void check_held(const struct life *l, const struct object *o, const char *ips)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct ipam_held held = ipam_held_by(reconciler_ipam(l->w.reconciler), &o->meta, a);
    CLEANUP(text_done) struct text t = {0};

    add_ips(&t, held.addrs, held.count);
    if (strcmp(text_str(&t), ips) != 0)
        fail_msg("%s has \"%s\" and holds \"%s\"", o->meta.name, ips, text_str(&t));
}

static void check_plan(struct life *l)
{
    const struct plan_options options = {.namespace = "metallb-system", .lb_class = ""};
    struct fault_list faults = {0}, warnings = {0};
    struct plan *p = plan_new(l->w.cluster.store, &options, &faults, &warnings);

    for (size_t i = 0; i < NAMES && p->cfg != NULL; i++) {
        CLEANUP(text_done) struct text t = {0};

        for (const struct ipam_service *s = p->allocations; s < p->allocations + p->count; s++) {
            if (str_eq(part_service(s->service), names[i]))
                add_ips(&t, s->verdict.addrs, s->verdict.addr_count);
        }
        if (!str_eq(text_str(&t), l->ips[i]))
            fail_msg("%s has \"%s\", and in a plan \"%s\"", names[i], l->ips[i], text_str(&t));
    }
    plan_free(p);
}

/* Does `now` have all addresses of `before`, in that order? */
static bool continues(const char *now, const char *before)
{
    CLEANUP(xfreep) char *words = xstrdup(before), *padded = xasprintf(" %s ", now);
    const char *at = padded;
    char *rest = words;

    for (const char *ip; at != NULL && (ip = strsep(&rest, " ")) != NULL;) {
        CLEANUP(xfreep) char *word = xasprintf(" %s ", ip);

        at = strstr(at, word);
    }
    return at != NULL;
}

static void check_service(struct life *l, size_t i)
{
    CLEANUP(xfreep) char *ips = world_ips(names[i]);
    const struct object *o = find(l, i);

    if (o != NULL && is_foreign(l, o))
        ips[0] = '\0';
    if (o != NULL)
        check_held(l, o, ips);
    if (!l->touched[i] && !l->pools_touched && l->ips[i] != NULL && l->ips[i][0] != '\0' &&
        !continues(ips, l->ips[i]))
        fail_msg("%s moved from \"%s\" to \"%s\"", names[i], l->ips[i], ips);
    free(l->ips[i]);
    l->ips[i] = TAKE(ips);
    l->touched[i] = l->shares[i] = false;
    note_sharing(l, i);
}

/* A new Service without special requirements gets an address if one is free. */
static void check_nobody_waits(struct life *l)
{
    size_t waiting = 0;

    for (size_t i = 0; i < NAMES; i++) {
        const struct object *o = find(l, i);

        if (o != NULL && l->ips[i][0] == '\0' && o->service.cluster_ips.count == 1 &&
            strcmp(o->service.type, "LoadBalancer") == 0 &&
            strchr(o->service.cluster_ip, ':') == NULL &&
            annotation_find(&o->meta, "loadBalancerIPs") == NULL &&
            strcmp(o->service.load_balancer_ip, "") == 0 &&
            annotation_find(&o->meta, "address-pool") == NULL &&
            annotation_find(&o->meta, "allow-shared-ip") == NULL)
            waiting++;
    }
    if (waiting == 0)
        return;
    for (size_t i = 0; i < reconciler_pools(l->w.reconciler)->pool_count; i++) {
        const struct pool *p = &reconciler_pools(l->w.reconciler)->pools[i];
        struct ipam_counters c = ipam_pool_counters(reconciler_ipam(l->w.reconciler), p);

        if (c.available_v4 >
            (int64_t)ipam_pool_reserved(reconciler_ipam(l->w.reconciler), p).listed)
            fail_msg("%zu wait, though pool %s has %lld\n%s", waiting,
                     reconciler_pools(l->w.reconciler)->pools[i].name, (long long)c.available_v4,
                     text_str(&fake_server.events));
    }
}

static void check_restart(struct life *l)
{
    if (world_fault() != NULL)
        return; /* a new process would change nothing */
    world_restart(&l->w);
    world_synced(&l->w);
    world_settle(&l->w);
    if (l->w.service_puts > 0)
        fail_msg("a new process writes %zu\n%s", l->w.service_puts, text_str(&fake_server.events));
}

static void rest(struct life *l)
{
    l->w.holds_replies = false;
    world_settle(&l->w);
    if (reconciler_pools(l->w.reconciler) == NULL)
        return; /* it has started with an invalid configuration, and decides nothing */
    check_pairs(l);
    for (size_t i = 0; i < NAMES; i++)
        check_service(l, i);
    check_nobody_waits(l);
    check_plan(l);
    if (draw(l, 3) == 0)
        check_restart(l);
    l->pools_touched = false;
    text_done(&fake_server.events);
}

static void live(uint64_t seed)
{
    struct life l = {.seed = seed};

    world_init(&l.w, "");
    l.w.written = on_written;
    world_pool(&l.w, "one", pools[0]);
    world_synced(&l.w);
    for (int i = 0; i < ROUNDS; i++) {
        for (int k = 0; k < STEPS; k++)
            step(&l);
        rest(&l);
    }
    for (size_t i = 0; i < NAMES; i++) {
        free(l.ips[i]);
        free(l.written[i]);
    }
    world_done(&l.w);
}

static void test_life(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++)
        live(seed * UINT64_C(0x9e3779b97f4a7c15));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_life)};

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
