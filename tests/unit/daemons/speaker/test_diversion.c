/* SPDX-License-Identifier: Apache-2.0 */
/* Where connections go while the node "oak" is dead; the objects pass through their records. */
#include "speaker/diversion.h"
#include "speaker/service_table.h"

#include "base/mem.h"
#include "base/text.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ENDPOINTS_MAX = 40 };

struct fixture {
    struct arena *arena;
    struct service_port ports[2], targets[2];
    struct endpoint endpoints[ENDPOINTS_MAX];
    struct object service, slice;
};

static void add(struct fixture *f, const char *address, const char *node, enum tri ready)
{
    f->endpoints[f->slice.slice.endpoint_count++] = (struct endpoint){
        .addresses = {arena_memdup(f->arena, &address, sizeof(address)), 1},
        .node = node,
        .conditions.ready = ready,
    };
}

static int set_up(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));

    *f = (struct fixture){
        .arena = arena_new(),
        .ports = {{"TCP", "web", 80, 0}, {"UDP", "dns", 53, 0}},
        .targets = {{"UDP", "dns", 5353, 0}, {"TCP", "web", 8080, 0}},
        .service = {.kind = OBJ_SERVICE, .service = {.ports = f->ports, .port_count = 2}},
        .slice = {.kind = OBJ_ENDPOINT_SLICE,
                  .slice = {.endpoints = f->endpoints, .ports = f->targets, .port_count = 2}},
    };
    add(f, "198.51.100.1", "oak", TRI_TRUE);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    arena_free(f->arena);
    free(f);
    return 0;
}

static bool is_oak(const void *arg, const char *node)
{
    (void)arg;
    return str_eq(node, "oak");
}

static struct diversion_question question(struct fixture *f)
{
    struct service_record *service = service_record_new(&f->service, true);
    struct slice_record *slice = slice_record_new(&f->slice);

    arena_defer(f->arena, free, service);
    arena_defer(f->arena, free, slice);
    return (struct diversion_question){
        .service = service_record_read_ports(service, f->arena),
        .slices = slice_records_read(&slice->link, f->arena),
        .is_dead = is_oak,
    };
}

static bool is_needed(struct fixture *f)
{
    const struct diversion_question q = question(f);

    return diversion_is_needed(&q);
}

static struct address_port diverted(struct fixture *f, const char *address, size_t port)
{
    const struct diversion_question q = question(f);
    struct address_port p;
    struct ip ip;

    assert_true(ip_parse(&ip, address));
    p = diversion_port(ip, &q.service->service.ports[port]);
    diversion_fill(&q, &q.service->service.ports[port], f->arena, &p);
    return p;
}

static void is_needed_for_a_ready_endpoint_with_policy_cluster(void **state)
{
    struct fixture *f = *state;

    assert_true(is_needed(f));
    f->service.service.external_traffic_policy = "Local";
    assert_false(is_needed(f));
    f->service.service.external_traffic_policy = "Cluster";
    f->endpoints[0].conditions.ready = TRI_FALSE;
    add(f, "198.51.100.2", "elm", TRI_TRUE);
    assert_false(is_needed(f));
}

static void goes_to_each_ready_endpoint_of_the_family_once(void **state)
{
    struct fixture *f = *state;
    struct address_port p;

    add(f, "198.51.100.4", "", TRI_TRUE);
    add(f, "198.51.100.3", "elm", TRI_FALSE);
    add(f, "198.51.100.2", "elm", TRI_TRUE);
    add(f, "198.51.100.2", "elm", TRI_TRUE);
    add(f, "2001:db8::2", "elm", TRI_TRUE);
    add(f, "pod.example", "elm", TRI_TRUE);
    p = diverted(f, "192.0.2.1", 1);
    assert_int_equal(p.protocol, IPPROTO_UDP);
    assert_int_equal(p.port, 53);
    assert_int_equal(p.live_count, 2);
    assert_string_equal(ip_format(p.live[0].ip).s, "198.51.100.2");
    assert_string_equal(ip_format(p.live[1].ip).s, "198.51.100.4");
    assert_int_equal(p.live[0].port, 5353);
    assert_int_equal(p.dead[0].port, 5353);
    assert_int_equal(diverted(f, "2001:db8:1::1", 0).live_count, 1);
}

static void an_ip_that_a_live_pod_has_taken_over_is_not_dead(void **state)
{
    struct fixture *f = *state;
    struct address_port p;

    add(f, "198.51.100.2", "oak", TRI_FALSE);
    add(f, "198.51.100.2", "elm", TRI_TRUE);
    p = diverted(f, "192.0.2.1", 0);
    assert_int_equal(p.live_count, 1);
    assert_int_equal(p.dead_count, 1);
    assert_string_equal(ip_format(p.dead[0].ip).s, "198.51.100.1");
}

static void none_without_another_endpoint_for_the_port(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(diverted(f, "192.0.2.1", 0).live_count, 0);
    add(f, "198.51.100.2", "elm", TRI_TRUE);
    f->slice.slice.port_count = 1;
    assert_int_equal(diverted(f, "192.0.2.1", 0).live_count, 0);
    assert_int_equal(diverted(f, "192.0.2.1", 1).live_count, 1);
}

static void session_affinity_is_kept(void **state)
{
    struct fixture *f = *state;

    add(f, "198.51.100.2", "elm", TRI_TRUE);
    assert_false(diverted(f, "192.0.2.1", 0).is_sticky);
    f->service.service.session_affinity = "ClientIP";
    assert_true(diverted(f, "192.0.2.1", 0).is_sticky);
}

static void only_some_of_many_endpoints_are_used(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < ADDRESS_SLOTS_MAX; i++)
        add(f, arena_printf(f->arena, "198.51.100.%d", 2 + i), "elm", TRI_TRUE);
    assert_int_equal(diverted(f, "192.0.2.1", 0).live_count, ADDRESS_SLOTS_MAX);
    add(f, "198.51.100.99", "elm", TRI_TRUE);
    assert_int_equal(diverted(f, "192.0.2.1", 0).live_count, ADDRESS_SLOTS_MAX);
    assert_int_equal(diverted(f, "192.0.2.1", 0).dead_count, 1);
}

static void a_new_address_of_an_endpoint_is_a_change(void **state)
{
    struct fixture *f = *state;
    CLEANUP(xfreep) struct slice_record *before = slice_record_new(&f->slice);
    CLEANUP(xfreep) struct slice_record *after = NULL;

    f->endpoints[0].addresses.items[0] = "198.51.100.9";
    after = slice_record_new(&f->slice);
    assert_false(slice_record_eq(before, after));
}

/* Whether the node counts as alive after these signs have lasted that long. */
static bool is_alive_after(struct suspect *s, struct mono *now, int seconds,
                           struct life_signs signs)
{
    for (int i = 0; i < seconds; i++) {
        const bool before = s->is_alive;
        bool changes;

        *now = mono_add(*now, NS_PER_SEC);
        changes = suspect_update(s, *now, signs);
        assert_int_equal(changes, s->is_alive != before);
    }
    return s->is_alive;
}

static void a_node_that_answers_or_stays_ready_is_alive(void **state)
{
    const struct life_signs ready = {.is_watched = true}, unwatched = {0};
    const struct life_signs silent = {.is_watched = true, .is_silent = true};
    struct mono now = {NS_PER_SEC};
    struct suspect s = {.since = now};

    (void)state;
    assert_false(is_alive_after(&s, &now, 89, ready));
    assert_true(is_alive_after(&s, &now, 1, ready));
    assert_true(is_alive_after(&s, &now, 300, unwatched));
    assert_false(is_alive_after(&s, &now, 1, silent));
    assert_false(is_alive_after(&s, &now, 300, silent));

    /* The control plane is down, and needs time to notice the death when it is back. */
    assert_false(is_alive_after(&s, &now, 300, unwatched));
    assert_false(is_alive_after(&s, &now, 89, ready));

    /* A node with blocked gossip can still die. */
    assert_true(is_alive_after(&s, &now, 1, (struct life_signs){.is_answering = true}));
    assert_true(is_alive_after(&s, &now, 300,
                               (struct life_signs){.is_answering = true, .is_watched = true}));
    assert_false(is_alive_after(&s, &now, 1, ready));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(is_needed_for_a_ready_endpoint_with_policy_cluster),
        TEST(goes_to_each_ready_endpoint_of_the_family_once),
        TEST(an_ip_that_a_live_pod_has_taken_over_is_not_dead),
        TEST(none_without_another_endpoint_for_the_port),
        TEST(session_affinity_is_kept),
        TEST(only_some_of_many_endpoints_are_used),
        TEST(a_node_that_answers_or_stays_ready_is_alive),
        TEST(a_new_address_of_an_endpoint_is_a_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
