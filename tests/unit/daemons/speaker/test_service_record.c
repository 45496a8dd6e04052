/* SPDX-License-Identifier: Apache-2.0 */
/* A speaker decides from records, and `plan` from whole objects. For generated Services, both must
 * come to the same result. If a decision starts to read another field, generate it here. */
#include "../../policy/decide/fixture.h"
#include "decide/decide_balance.h"
#include "decide/decide_node.h"
#include "decide/decide_sharing.h"
#include "model/annotations.h"
#include "model/service_parts.h"
#include "speaker/service_table.h"

#include "base/mem.h"
#include "base/random.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { CASES = 10000, SERVICES = 2 };

#define PICK(rng, ...)                                                                             \
    pick(rng, (const char *const[]){__VA_ARGS__},                                                  \
         sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *))

static const char *pick(uint64_t *rng, const char *const *choices, size_t count)
{
    return choices[random_below(rng, count)];
}

static bool one_in(uint64_t *rng, uint64_t n)
{
    return random_below(rng, n) == 0;
}

/* --- the generator --- */

static void make_cluster(struct fixture *f, uint64_t *rng)
{
    static const char *const all = "a b c";
    struct l2_adv *l2;

    fixture_init(f, all);
    l2 = fixture_l2(f, "lan", PICK(rng, all, all, "a b", "c"));
    l2->is_steady = one_in(rng, 3);
    l2->service_selectors = fixture_selectors(f, PICK(rng, "", "", "", "tier=web"));
    if (one_in(rng, 2)) {
        fixture_bgp(f, "routes", NULL)->service_selectors =
            fixture_selectors(f, PICK(rng, "", "", "tier=db"));
        (void)fixture_peer(f, "router", "192.0.2.1", NULL);
    }
    for (size_t i = 0; i < 3; i++) {
        f->nodes[i].capabilities =
            CAPABILITIES_ALL & ~(one_in(rng, 8) ? CAPABILITY(random_below(rng, FEATURES)) : 0);
        f->nodes[i].liveness = one_in(rng, 10) ? NODE_NO_SPEAKER : NODE_ALIVE;
        f->nodes[i].drain = one_in(rng, 10) ? NODE_DRAIN : NODE_DRAIN_NO;
        f->nodes[i].report = REPORT_RECEIVED;
        f->nodes[i].answers_v4 = f->nodes[i].answers_v6 = true;
    }
}

static struct label_set make_annotations(struct fixture *f, uint64_t *rng)
{
    static const char *const choices[][3] = {
        {"metallb.io/allow-shared-ip=k",
         "metallb.io/allow-shared-ip=", "metallb.io/address-pool=x"},
        {"metallb.io/ip-allocated-from-pool=lan", "", ""},
        {"metallb.universe.tf/allow-shared-ip=k", "", ""},
        {ANNOTATION_ADDRESSES "=2", ANNOTATION_ADDRESSES "=many", ""},
        {ANNOTATION_BALANCE "=" BALANCE_PODS, ANNOTATION_BALANCE "=yes", ""},
        {ANNOTATION_HOME "=b", ANNOTATION_HOME "=gone", ANNOTATION_HOME "="},
        {ANNOTATION_MONITOR "=" MONITOR_OFF, ANNOTATION_MONITOR "=" MONITOR_MOVE,
         ANNOTATION_MONITOR "=" MONITOR_ON},
        {ANNOTATION_SHARE "=" SHARE_ANY_BACKENDS, ANNOTATION_SHARE "=" SHARE_ANY_BACKENDS,
         ANNOTATION_SHARE "=all"},
        {ANNOTATION_YIELD "=early", ANNOTATION_YIELD "=late", ANNOTATION_YIELD "=Late"},
    };
    CLEANUP(text_done) struct text t = {0};

    for (size_t i = 0; i < ARRAY_SIZE(choices); i++) {
        const char *choice = one_in(rng, 2) ? pick(rng, choices[i], 3) : "";

        if (!str_empty(choice))
            text_printf(&t, "%s%s", t.len > 0 ? " " : "", choice);
    }
    return fixture_labels(f, text_str(&t));
}

static struct object *make_service(struct fixture *f, uint64_t *rng, const char *name)
{
    const struct string_list ips =
        fixture_words(f, PICK(rng, "10.20.30.1", "10.20.30.1", "10.20.30.1", "10.20.30.1",
                              "10.20.30.2", "10.20.30.1 10.20.30.2", "192.0.2.9", "no-ip", ""));
    struct object *o = arena_alloc(f->arena, sizeof(*o));
    struct service *s = &o->service;

    o->kind = OBJ_SERVICE;
    o->meta.namespace = "default";
    o->meta.name = name;
    o->meta.created_ns = (int64_t)random_below(rng, 3);
    o->meta.labels = fixture_labels(f, PICK(rng, "", "tier=web", "app=x tier=db"));
    o->meta.annotations = make_annotations(f, rng);
    s->type = one_in(rng, 20) ? "NodePort" : "LoadBalancer";
    s->load_balancer_class = one_in(rng, 10) ? PICK(rng, "", "other") : NULL;
    s->external_traffic_policy = PICK(rng, "Local", "Local", "Local", "Cluster", "");
    s->session_affinity = PICK(rng, "ClientIP", "None", "");
    s->source_ranges = fixture_words(f, PICK(rng, "", "", "", "198.51.100.0/24 192.0.2.0/24"));
    s->external_ips = fixture_words(f, PICK(rng, "", "10.20.30.2"));
    s->load_balancer_ip = PICK(rng, "", "10.20.30.2");
    s->ip_families = fixture_words(f, PICK(rng, "IPv4", "IPv4 IPv6"));
    s->publish_not_ready_addresses = one_in(rng, 2);
    s->health_check_node_port = (uint16_t)(30000 * random_below(rng, 2));
    s->port_count = one_in(rng, 30) ? DECIDE_PORTS_MAX + 2 : 1 + (size_t)random_below(rng, 2);
    s->ports = arena_calloc(f->arena, s->port_count, sizeof(*s->ports));
    for (size_t i = 0; i < s->port_count; i++) {
        const bool is_last = i + 1 == s->port_count;

        s->ports[i] =
            (struct service_port){is_last ? PICK(rng, "TCP", "TCP", "UDP", "SCTP") : "TCP",
                                  .name = "", .port = (uint16_t)(80 + i)};
    }
    s->ingress_count = ips.count;
    s->ingress = arena_calloc(f->arena, ips.count, sizeof(*s->ingress));
    for (size_t i = 0; i < ips.count; i++)
        s->ingress[i] = (struct ingress){ips.items[i], "", PICK(rng, "", "VIP", "Proxy")};
    return o;
}

static const struct object *make_slice(struct fixture *f, uint64_t *rng)
{
    struct object *o = arena_alloc(f->arena, sizeof(*o));
    const bool is_v6 = one_in(rng, 6);

    o->kind = OBJ_ENDPOINT_SLICE;
    o->meta.namespace = "default";
    o->meta.name = "slice";
    o->slice.address_type = is_v6 ? "IPv6" : "IPv4";
    o->slice.endpoint_count = (size_t)random_below(rng, 5);
    o->slice.endpoints = arena_calloc(f->arena, o->slice.endpoint_count, sizeof(struct endpoint));
    for (size_t i = 0; i < o->slice.endpoint_count; i++) {
        struct endpoint *e = &o->slice.endpoints[i];

        e->node = PICK(rng, "a", "a", "b", "b", "c", "gone", "");
        e->addresses = fixture_words(
            f, is_v6 ? PICK(rng, "2001:db8::1", "2001:db8::2")
                     : PICK(rng, "198.18.0.1", "198.18.0.2", "198.18.0.3 198.18.0.1", ""));
        e->conditions.ready = (enum tri)random_below(rng, 3);
        e->conditions.serving = (enum tri)random_below(rng, 3);
        e->conditions.terminating = (enum tri)random_below(rng, 3);
    }
    return o;
}

/* --- the two views --- */

struct view {
    const struct object *service;
    const struct object *steered; /* with all ports, for sharing and balancing; NULL: not steered */
    struct object_list slices;
    size_t parts;
};

static struct view make_whole(struct fixture *f, uint64_t *rng, const char *name)
{
    const struct object *o = make_service(f, rng, name);
    const struct object *slices[] = {make_slice(f, rng), make_slice(f, rng)};

    return (struct view){
        .service = o,
        .steered = o,
        .slices = {arena_memdup(f->arena, slices, sizeof(slices)), one_in(rng, 10) ? 0 : 2},
        .parts = service_parts_announced(o),
    };
}

static const struct object *named_like(struct object *o, const struct object *whole)
{
    o->meta.namespace = whole->meta.namespace;
    o->meta.name = whole->meta.name;
    return o;
}

/* Adds the records to `blocks`. */
static struct view through_records(const struct view *whole, void ***blocks, struct arena *a)
{
    struct service_record *r = service_record_new(whole->service, false);
    struct record_link *first = NULL;

    *(*blocks)++ = r;
    for (size_t i = whole->slices.count; i-- > 0;) {
        struct slice_record *slice = slice_record_new(whole->slices.items[i]);

        *(*blocks)++ = slice;
        slice->link.next = first;
        first = &slice->link;
    }
    return (struct view){
        .service = named_like(service_record_read(r, a), whole->service),
        .steered = service_record_is_steered(r)
                       ? named_like(service_record_read_ports(r, a), whole->service)
                       : NULL,
        .slices = slice_records_read(first, a),
        .parts = r->parts,
    };
}

/* --- the decisions, as text --- */

static const char *or_dash(const char *s)
{
    return s != NULL ? s : "-";
}

static void describe_verdict(struct text *t, const struct node_verdict *v)
{
    uint16_t ports[DECIDE_PORTS_MAX];
    size_t port_count;

    text_printf(t, "\naction %d %s %s", v->action, or_dash(v->reason), or_dash(v->bad_address));
    if (v->action != ANNOUNCE)
        return;
    for (size_t i = 0; i < v->ip_count; i++)
        text_printf(t, " %s", ip_format(v->ips[i]).s);
    text_printf(t, "; bgp %s %d %d %d", or_dash(v->refusals[ANNOUNCE_BGP]), v->may_keep_routes,
                v->draining, v->bgp_others.any);
    for (size_t i = 0; i < v->ad_count; i++)
        text_printf(t, " %s*%u", ip_format(v->ads[i].prefix.addr).s, v->ads[i].weight);
    text_printf(t, "; l2 %s grade %d home %d %s", or_dash(v->refusals[ANNOUNCE_LAYER2]),
                v->l2.grade, v->l2.home, str_empty(v->home) ? "-" : v->home);
    for (size_t i = 0; i < v->l2.candidate_count; i++)
        text_printf(t, " %zu:%d:%x", v->l2.candidates[i].node, v->l2.candidates[i].reason,
                    (unsigned)(v->l2.candidates[i].fitness >> 60));
    text_printf(t, "; shared %d %d %x", v->is_shared, v->is_steady, (unsigned)v->endpoints_hash);
    text_printf(t, "; proxy %u %d %d %d %d", v->health_port, v->is_ready_here, v->has_v6_endpoints,
                v->service.is_balanced, v->service.service->service.publish_not_ready_addresses);
    text_printf(t, "; missing %s %d %d", or_dash(v->missing), v->is_reporter,
                v->lacks_only_endpoints);
    text_printf(t, "; probes %d %d %d %d", v->askers.nodes[0], v->askers.nodes[1],
                decide_moves_by_port(&v->service.service->meta, v->pool),
                service_has_affinity(&v->service.service->service));
    port_count = decide_asked_ports(ports, &v->service.service->service);
    for (size_t i = 0; i < port_count; i++)
        text_printf(t, " %u", ports[i]);
}

static void decide_steered(struct fixture *f, const struct view views[SERVICES],
                           struct decide_service ret[SERVICES])
{
    for (size_t i = 0; i < SERVICES; i++) {
        const struct object *o = views[i].steered != NULL ? views[i].steered : views[i].service;
        struct ip *ips = arena_calloc(f->arena, o->service.ingress_count, sizeof(*ips));

        ret[i] = (struct decide_service){o, views[i].slices, .pool = &f->pool, .addrs = ips};
        for (size_t k = 0; k < o->service.ingress_count; k++)
            ret[i].addr_count += ip_parse(&ips[ret[i].addr_count], o->service.ingress[k].ip);
    }
    decide_sharing(&f->world, ret, SERVICES, f->arena);
    decide_balancing(&f->world, ret, SERVICES, true, f->arena);
}

/* Returns the number of verdicts in which a node announces. */
static size_t describe(struct text *t, struct fixture *f, const struct view views[SERVICES])
{
    struct decide_service steered[SERVICES];
    size_t announced = 0;

    decide_steered(f, views, steered);
    for (size_t i = 0; i < 3 * (size_t)SERVICES; i++) {
        const struct view *view = &views[i / 3];
        struct object **parts =
            view->parts > 0 ? service_parts_split(view->service, view->parts, f->arena) : NULL;

        for (size_t part = 0; part == 0 || part < view->parts; part++) {
            const struct announce_question q = {
                .world = &f->world,
                .node = f->cfg.nodes.items[i % 3],
                .lb_class = "",
                .service = parts != NULL ? parts[part] : view->service,
                .slices = view->slices,
                .sharing = steered[i / 3].sharing,
                .is_balanced = steered[i / 3].is_balanced,
                .are_asked = true,
            };
            struct node_verdict v;

            announce_decide(&q, f->arena, &v);
            describe_verdict(t, &v);
            announced += v.action == ANNOUNCE && v.refusals[ANNOUNCE_LAYER2] == NULL;
        }
    }
    return announced;
}

static void records_give_the_same_decisions(void **state)
{
    size_t announced = 0;

    (void)state;
    for (uint64_t seed = 0; seed < CASES; seed++) {
        CLEANUP(fixture_done) struct fixture f;
        CLEANUP(text_done) struct text want = {0}, got = {0};
        struct view whole[SERVICES], stored[SERVICES];
        void *blocks[3 * SERVICES], **end = blocks;
        uint64_t rng = seed;

        make_cluster(&f, &rng);
        for (size_t i = 0; i < SERVICES; i++) {
            whole[i] = make_whole(&f, &rng, i == 0 ? "web" : "db");
            stored[i] = through_records(&whole[i], &end, f.arena);
        }
        announced += describe(&want, &f, whole);
        (void)describe(&got, &f, stored);
        while (end > blocks)
            free(*--end);
        if (!str_eq(text_str(&want), text_str(&got)))
            print_error("seed %u, from the objects:%s\n", (unsigned)seed, text_str(&want));
        assert_string_equal(text_str(&got), text_str(&want));
    }
    assert_true(announced > CASES / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(records_give_the_same_decisions)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
