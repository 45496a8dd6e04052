/* SPDX-License-Identifier: Apache-2.0 */
/* Which fields of objects the table stores, and the objects that it rebuilds from them. */
#include "l2/l2_rule.h"
#include "speaker/service_table.h"

#include "base/mem.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void keeps_what_decides_on_a_service(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct label labels[] = {{"app", "web"}, {"tier", ""}},
                 shared = {"metallb.io/allow-shared-ip", "k"};
    struct ingress ingress[] = {{.ip = "192.0.2.1"}, {.ip = "2001:db8::1"}};
    const struct object from = {
        .kind = OBJ_SERVICE,
        .meta = {.uid = "u",
                 .resource_version = "7",
                 .labels = {labels, 2},
                 .annotations = {&shared, 1}},
        .service = {.type = "LoadBalancer",
                    .external_traffic_policy = "Local",
                    .load_balancer_class = "",
                    .publish_not_ready_addresses = true,
                    .ingress = ingress,
                    .ingress_count = 2},
    };
    CLEANUP(xfreep) struct service_record *r = service_record_new(&from, false);
    const struct object *o = service_record_read(r, a);

    (void)state;
    assert_string_equal(o->meta.uid, "u");
    assert_string_equal(o->meta.resource_version, "7");
    assert_int_equal(o->meta.labels.count, 2);
    assert_string_equal(label_find(&o->meta.labels, "app"), "web");
    assert_string_equal(label_find(&o->meta.labels, "tier"), "");
    assert_non_null(annotation_find(&o->meta, "allow-shared-ip"));
    assert_string_equal(o->service.type, "LoadBalancer");
    assert_string_equal(o->service.external_traffic_policy, "Local");
    assert_string_equal(o->service.load_balancer_class, ""); /* empty, not absent */
    assert_true(o->service.publish_not_ready_addresses);
    assert_int_equal(o->service.ingress_count, 2);
    assert_string_equal(o->service.ingress[1].ip, "2001:db8::1");
}

static void keeps_absence(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct object from = {.kind = OBJ_SERVICE,
                                .service = {.type = "ClusterIP", .external_traffic_policy = ""}};
    CLEANUP(xfreep) struct service_record *r = service_record_new(&from, false);
    const struct object *o = service_record_read(r, a);

    (void)state;
    assert_null(o->service.load_balancer_class);
    assert_false(o->service.publish_not_ready_addresses);
    assert_null(annotation_find(&o->meta, "allow-shared-ip"));
    assert_int_equal(o->meta.labels.count, 0);
    assert_int_equal(o->service.ingress_count, 0);
    assert_string_not_equal(o->service.type, "LoadBalancer");
}

static void keeps_each_condition_of_an_endpoint(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 27; i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        const char *address = "192.0.2.9";
        struct endpoint e[] = {
            {.node = "oak",
             .conditions.ready = i % 3,
             .conditions.serving = i / 3 % 3,
             .conditions.terminating = i / 9,
             .addresses = {&address, i % 2}},
            {.node = "elm", .conditions.ready = TRI_TRUE},
        };
        const struct object from = {
            .kind = OBJ_ENDPOINT_SLICE,
            .meta = {.namespace = "default", .name = "web-1"},
            .slice = {.address_type = i % 2 ? "IPv6" : "IPv4", .endpoints = e, .endpoint_count = 2},
        };
        CLEANUP(xfreep) struct slice_record *r = slice_record_new(&from);
        struct object_list all = slice_records_read(&r->link, a);
        const struct endpoint *is = all.items[0]->slice.endpoints;

        assert_int_equal(all.count, 1);
        assert_string_equal(all.items[0]->meta.name, "web-1");
        assert_string_equal(all.items[0]->slice.address_type, from.slice.address_type);
        assert_int_equal(is[0].conditions.ready, e[0].conditions.ready);
        assert_int_equal(is[0].conditions.serving, e[0].conditions.serving);
        assert_int_equal(is[0].conditions.terminating, e[0].conditions.terminating);
        assert_int_equal(is[0].addresses.count, e[0].addresses.count);
        assert_string_equal(is[0].node, "oak");
        assert_string_equal(is[1].node, "elm");
    }
}

static void keeps_each_combination_of_annotations(void **state)
{
    static const struct label all[] = {
        {"metallb.io/allow-shared-ip", "a key"},
        {"steellb.io/balance", "pods"},
        {"steellb.io/home", "oak"},
        {"steellb.io/monitor", "move"},
        {"steellb.io/share", "any-backends"},
        {"steellb.io/yield", "late"},
    };

    (void)state;
    for (unsigned chosen = 1; chosen < 1U << ARRAY_SIZE(all); chosen += 2) { /* always with a key */
        CLEANUP(arena_freep) struct arena *a = arena_new();
        CLEANUP(xfreep) struct service_record *r = NULL;
        struct label items[ARRAY_SIZE(all)];
        struct object o = {.kind = OBJ_SERVICE,
                           .meta.annotations.items = items,
                           .service = {.type = "LoadBalancer", .external_traffic_policy = "Local"}};
        const struct object *read;

        for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
            if ((chosen >> i & 1) != 0)
                items[o.meta.annotations.count++] = all[i];
        }
        r = service_record_new(&o, false);
        read = service_record_read(r, a);
        for (size_t i = 0; i < o.meta.annotations.count; i++) {
            if (!str_eq(label_find(&read->meta.annotations, items[i].key), items[i].value))
                fail_msg("combination %u has lost %s", chosen, items[i].key);
        }
    }
}

static void knows_a_version_again(void **state)
{
    struct object o = {
        .kind = OBJ_SERVICE,
        .meta = {.uid = "u", .resource_version = "7"},
        .service = {.type = "LoadBalancer", .external_traffic_policy = ""},
    };
    CLEANUP(xfreep) struct service_record *r = service_record_new(&o, false);

    (void)state;
    assert_true(service_record_is_of(r, &o));
    assert_false(service_record_is_of(NULL, &o));
    o.meta.resource_version = "8";
    assert_false(service_record_is_of(r, &o));
    o.meta.resource_version = "7";
    o.meta.uid = "v";
    assert_false(service_record_is_of(r, &o));
}

static void knows_an_equal_slice(void **state)
{
    const char *address = "192.0.2.9";
    struct endpoint e[] = {{.node = "oak", .addresses = {&address, 1}},
                           {.node = "", .conditions.ready = TRI_TRUE},
                           {.node = "elm", .conditions.ready = TRI_TRUE}};
    struct object o = {
        .kind = OBJ_ENDPOINT_SLICE,
        .meta = {.namespace = "default", .name = "web-1", .resource_version = "7"},
        .slice = {.address_type = "IPv4", .endpoints = e, .endpoint_count = 3},
    };
    CLEANUP(xfreep) struct slice_record *r = slice_record_new(&o);
    const struct endpoint kept = e[2], others[] = {{.node = "fir", .conditions.ready = TRI_TRUE},
                                                   {.node = "elms", .conditions.ready = TRI_TRUE},
                                                   {.node = "elm", .conditions.ready = TRI_FALSE}};

    (void)state;
    o.meta.resource_version = "8"; /* as when only an annotation has changed */
    for (size_t i = 0; i <= ARRAY_SIZE(others); i++) {
        CLEANUP(xfreep) struct slice_record *other = NULL;

        e[2] = i < ARRAY_SIZE(others) ? others[i] : kept;
        other = slice_record_new(&o);
        assert_int_equal(slice_record_eq(r, other), i == ARRAY_SIZE(others));
        o.slice.endpoint_count = 2;
        xfreep(&other);
        other = slice_record_new(&o);
        assert_false(slice_record_eq(r, other));
        o.slice.endpoint_count = 3;
    }
}

static void equal_rules_are_one(void **state)
{
    const char *names[] = {"eth0", "eth1"}, *one[] = {"eth0eth1"};
    struct map set = {0};
    struct rule *r = rule_ref(&set, false, &(struct string_list){names, 2}),
                *same = rule_ref(&set, false, &(struct string_list){names, 2}),
                *other = rule_ref(&set, false, &(struct string_list){one, 1}),
                *all = rule_ref(&set, true, &(struct string_list){0});

    (void)state;
    assert_ptr_equal(r, same);
    assert_ptr_not_equal(r, other);
    assert_true(all->all_interfaces && !r->all_interfaces);
    assert_string_equal(r->interfaces.items[1], "eth1");
    rule_unref(r);
    assert_int_equal(set.count, 3);
    rule_unref(same);
    rule_unref(other);
    rule_unref(all);
    assert_int_equal(set.count, 0);
    map_done(&set);
}

static void ignores_a_status_with_more_than_16_entries(void **state)
{
    struct ingress ingress[17];
    struct object from = {.kind = OBJ_SERVICE,
                          .meta = {.namespace = "n", .name = "a"},
                          .service = {.type = "LoadBalancer", .ingress = ingress}};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(ingress); i++) {
        CLEANUP(xfreep) struct service_record *r = NULL;

        ingress[from.service.ingress_count++] = (struct ingress){.ip = "192.0.2.1"};
        r = service_record_new(&from, false);
        assert_int_equal(r->ingress_count, i < 16 ? i + 1 : 0);
    }
}

static void keeps_the_first_64_ports_for_probes(void **state)
{
    struct service_port ports[65];
    struct object from = {.kind = OBJ_SERVICE, .service = {.type = "LoadBalancer", .ports = ports}};

    (void)state;
    for (uint16_t port = 1; port <= 65; port++) {
        CLEANUP(xfreep) struct service_record *r = NULL;

        ports[from.service.port_count++] = (struct service_port){.protocol = "TCP", .port = port};
        r = service_record_new(&from, false);
        assert_int_equal(r->port_count, port < 64 ? port : 64);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_what_decides_on_a_service),
        cmocka_unit_test(keeps_absence),
        cmocka_unit_test(keeps_each_condition_of_an_endpoint),
        cmocka_unit_test(keeps_each_combination_of_annotations),
        cmocka_unit_test(knows_a_version_again),
        cmocka_unit_test(knows_an_equal_slice),
        cmocka_unit_test(equal_rules_are_one),
        cmocka_unit_test(ignores_a_status_with_more_than_16_entries),
        cmocka_unit_test(keeps_the_first_64_ports_for_probes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
