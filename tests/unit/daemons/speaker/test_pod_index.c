/* SPDX-License-Identifier: Apache-2.0 */
/* The index follows the Services, and reads only the Services that have changed. */
#include "speaker/pod_index.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SERVICES = 3 };

/* Each Service has at most one endpoint. Its key is its number. */
struct world {
    struct pod_index index;
    const char *pods[SERVICES], *nodes[SERVICES];
    size_t reads;
};

static int set_up(void **state)
{
    struct world *w = *state = xcalloc(1, sizeof(*w));

    return pod_index_begin(&w->index) && !pod_index_begin(&w->index) ? 0 : -1;
}

static int tear_down(void **state)
{
    struct world *w = *state;

    pod_index_done(&w->index);
    free(w);
    return 0;
}

static struct object_list read_slices(void *arg, const char *key, struct arena *a)
{
    struct world *w = arg;
    const int i = key[0] - '0';
    const struct endpoint e = {.node = w->nodes[i], .addresses = {&w->pods[i], 1}};
    const struct object o = {
        .slice = {.endpoints = arena_memdup(a, &e, sizeof(e)), .endpoint_count = 1}};
    const struct object *kept = arena_memdup(a, &o, sizeof(o));

    w->reads++;
    return (struct object_list){.items = arena_memdup(a, &kept, sizeof(void *)),
                                .count = w->pods[i] != NULL};
}

static void list(struct world *w, size_t service, const char *pod, const char *node)
{
    w->pods[service] = pod;
    w->nodes[service] = node;
    pod_index_on_change(&w->index, (char[]){(char)('0' + service), 0});
}

static const char *node_of(struct world *w, const char *pod)
{
    struct ip ip;
    const char *node;

    assert_true(ip_parse(&ip, pod));
    node = pod_index_node_of(&w->index, read_slices, w, ip);
    return node != NULL ? node : "unlisted";
}

static void follows_a_pod_that_moves_and_goes(void **state)
{
    struct world *w = *state;

    list(w, 0, "2001:db8::1", "oak");
    assert_string_equal(node_of(w, "2001:db8::1"), "oak");
    list(w, 0, "2001:db8::1", "elm");
    assert_string_equal(node_of(w, "2001:db8::1"), "elm");
    list(w, 0, "192.0.2.1", "");
    assert_string_equal(node_of(w, "2001:db8::1"), "unlisted");
    assert_string_equal(node_of(w, "192.0.2.1"), "");
    list(w, 0, NULL, "");
    assert_string_equal(node_of(w, "192.0.2.1"), "unlisted");
    assert_int_equal(w->index.services.count, 0);
}

static void keeps_a_pod_while_any_service_lists_it(void **state)
{
    struct world *w = *state;

    for (size_t first = 0; first < SERVICES; first++) {
        for (size_t i = 0; i < SERVICES; i++)
            list(w, i, "192.0.2.1", "oak");
        for (size_t i = 0; i < SERVICES; i++) {
            assert_string_equal(node_of(w, "192.0.2.1"), "oak");
            list(w, (first + i) % SERVICES, NULL, "");
        }
        assert_string_equal(node_of(w, "192.0.2.1"), "unlisted");
    }
}

static void reads_no_service_that_has_not_changed(void **state)
{
    struct world *w = *state;

    list(w, 0, "192.0.2.1", "oak");
    assert_string_equal(node_of(w, "192.0.2.1"), "oak");
    list(w, 1, "192.0.2.2", "elm");
    list(w, 1, "192.0.2.2", "fir");
    assert_string_equal(node_of(w, "192.0.2.2"), "fir");
    assert_string_equal(node_of(w, "192.0.2.1"), "oak");
    assert_int_equal(w->reads, 2);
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
