/* SPDX-License-Identifier: Apache-2.0 */
/* The index follows the table of Services, and reads only the Services that have changed. */
#include "speaker/pod_index.h"
#include "speaker/speaker_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

struct world {
    struct service_table table;
    struct pod_index index;
};

static int set_up(void **state)
{
    *state = xcalloc(1, sizeof(struct world));
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;

    pod_index_done(&w->index);
    service_table_done(&w->table);
    free(w);
    return 0;
}

static void put_service(struct world *w, const char *name, const char *lb_class)
{
    const struct object o = {.service = {.type = "LoadBalancer", .load_balancer_class = lb_class}};
    struct speaker_service *s = service_table_get(&w->table, "ns", name);

    free(s->record);
    s->record = service_record_new(&o, false);
    pod_index_on_change(&w->index, s->key);
}

/* Returns the key of the Service. The index does not learn of the change. */
static const char *put_slice(struct world *w, const char *name, const char *pod, const char *node)
{
    struct endpoint e = {.node = node, .addresses = {&pod, 1}};
    const struct object o = {
        .kind = OBJ_ENDPOINT_SLICE,
        .meta = {.namespace = "ns", .name = name},
        .slice = {.service = name, .endpoints = &e, .endpoint_count = pod != NULL}};
    struct speaker_service *before;

    return service_table_change_slice(&w->table, &(struct kube_change){.after = &o}, &before)->key;
}

static void list(struct world *w, const char *name, const char *pod, const char *node)
{
    pod_index_on_change(&w->index, put_slice(w, name, pod, node));
}

static const char *node_of(struct world *w, const char *pod)
{
    struct ip ip;
    const char *node;

    assert_true(ip_parse(&ip, pod));
    node = pod_index_node_of(&w->index, &w->table, "", ip);
    return node != NULL ? node : "unlisted";
}

static void follows_a_pod_that_moves_and_goes(void **state)
{
    struct world *w = *state;

    put_service(w, "web", NULL);
    list(w, "web", "2001:db8::1", "oak");
    assert_string_equal(node_of(w, "2001:db8::1"), "oak");
    list(w, "web", "2001:db8::1", "elm");
    assert_string_equal(node_of(w, "2001:db8::1"), "elm");
    list(w, "web", "192.0.2.1", "");
    assert_string_equal(node_of(w, "2001:db8::1"), "unlisted");
    assert_string_equal(node_of(w, "192.0.2.1"), "");
    put_service(w, "web", "another class");
    assert_string_equal(node_of(w, "192.0.2.1"), "unlisted");
    assert_int_equal(w->index.services.count, 0);
}

static void keeps_a_pod_while_any_service_lists_it(void **state)
{
    static const char *const names[] = {"a", "b", "c"};
    struct world *w = *state;

    for (size_t first = 0; first < ARRAY_SIZE(names); first++) {
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
            put_service(w, names[i], NULL);
            list(w, names[i], "192.0.2.1", "oak");
        }
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
            assert_string_equal(node_of(w, "192.0.2.1"), "oak");
            list(w, names[(first + i) % ARRAY_SIZE(names)], NULL, "");
        }
        assert_string_equal(node_of(w, "192.0.2.1"), "unlisted");
    }
}

static void reads_no_service_that_has_not_changed(void **state)
{
    struct world *w = *state;

    put_service(w, "quiet", NULL);
    put_service(w, "busy", NULL);
    list(w, "quiet", "192.0.2.1", "oak");
    assert_string_equal(node_of(w, "192.0.2.1"), "oak");
    (void)put_slice(w, "quiet", "192.0.2.1", "elm");
    list(w, "busy", "192.0.2.2", "fir");
    assert_string_equal(node_of(w, "192.0.2.2"), "fir");
    assert_string_equal(node_of(w, "192.0.2.1"), "oak");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(follows_a_pod_that_moves_and_goes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keeps_a_pod_while_any_service_lists_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(reads_no_service_that_has_not_changed, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
