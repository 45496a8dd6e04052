/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "base/random.h"
#include "kube/kube_nodes_fsm.h"

#define CONDITION(type_)                                                                           \
    "{\"f:status\":{\"f:conditions\":{\"k:{\\\"type\\\":\\\"" type_ "\\\"}\":{\"f:status\":{}}}}}"
#define READY CONDITION("Ready")
#define NETWORK CONDITION("NetworkUnavailable")

struct entry {
    int seconds; /* 0: the end */
    const char *fields;
};

static struct value *mapping_of(struct arena *a, const char *key, struct value *v)
{
    struct value *mapping = value_new(a, VALUE_MAPPING);

    value_set(mapping, key, v);
    return mapping;
}

static struct kube_node_write last_write_of(const struct entry *entries)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct value *list = value_new(a, VALUE_LIST);

    for (const struct entry *e = entries; e->seconds != 0; e++) {
        struct value *time = value_new(a, VALUE_TIME), *entry = mapping_of(a, "time", time);

        time->integer = e->seconds * NS_PER_SEC;
        if (e->fields != NULL)
            value_set(entry, "fieldsV1", mapping_of(a, "Raw", value_new_constant(a, e->fields)));
        value_append(list, entry);
    }
    return kube_node_last_write(mapping_of(a, "metadata", mapping_of(a, "managedFields", list)));
}

/* The stored version was written in second 10. */
static void test_which_writes_keep_the_status(void **state)
{
    static const struct {
        const char *name;
        struct entry entries[3];
        bool keeps;
    } cases[] = {
        {"heartbeat", {{10, NETWORK}, {11, READY}}, true},
        {"heartbeat, listed first", {{11, READY}, {10, NETWORK}}, true},
        {"the condition", {{11, NETWORK}, {10, READY}}, false},
        {"the condition, in the second of a heartbeat", {{10, NETWORK}, {10, READY}}, false},
        {"the condition, by a server whose clock is behind", {{9, NETWORK}, {10, READY}}, false},
        {"two entries of one second", {{11, NETWORK}, {11, READY}}, false},
        {"addresses", {{11, "{\"f:status\":{\"f:addresses\":{}}}"}}, false},
        {"taints", {{11, "{\"f:spec\":{\"f:taints\":{}}}"}}, false},
        {"all conditions", {{11, "{\"f:status\":{\"f:conditions\":{}}}"}}, false},
        {"fields of an unknown type", {{11, NULL}}, false},
        {"no entries", {{0, NULL}}, false},
    };
    const struct node stored = {.written_ns = 10 * NS_PER_SEC};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (kube_node_keeps_status(&stored, last_write_of(cases[i].entries)) != cases[i].keeps)
            fail_msg("%s", cases[i].name);
    }
}

static void test_which_nodes_are_always_read_in_full(void **state)
{
    const struct kube_node_write heartbeat = {.time_ns = 11 * NS_PER_SEC};
    const struct node unavailable = {.written_ns = 10 * NS_PER_SEC, .network_unavailable = true};
    const struct node silent = {.written_ns = 10 * NS_PER_SEC, .is_silent = true};

    (void)state;
    assert_false(kube_node_keeps_status(NULL, heartbeat));
    assert_false(kube_node_keeps_status(&(struct node){0}, heartbeat));
    assert_false(kube_node_keeps_status(&unavailable, heartbeat));
    assert_false(kube_node_keeps_status(&silent, heartbeat));
}

static void test_a_list_without_managed_fields_is_followed_in_full(void **state)
{
    struct kube_nodes_fsm f = {0};
    const struct mono now = mono_add((struct mono){0}, NS_PER_SEC);

    (void)state;
    assert_false(f.metadata_suffices); /* after an empty list */
    kube_nodes_on_item(&f, now, (struct kube_node_write){NS_PER_SEC, true});
    assert_true(f.metadata_suffices);
    kube_nodes_on_item(&f, now, (struct kube_node_write){0});
    assert_false(f.metadata_suffices);
}

static void test_random_events(void **state)
{
    struct kube_nodes_fsm f = {.random = 1};
    struct mono now = mono_add((struct mono){0}, 2 * KUBE_NODES_FULL_NS), needed = {0};
    uint64_t random = 2;
    unsigned returns = 0;

    (void)state;
    for (int i = 0; i < 100000; i++) {
        bool keeps = random_below(&random, 10) != 0, was_full = !f.metadata_suffices;

        now = mono_add(now, (int64_t)random_below(&random, 10 * NS_PER_SEC));
        kube_nodes_on_event(&f, now, keeps);
        if (!keeps)
            needed = now;
        if (mono_sub(now, needed) < KUBE_NODES_FULL_NS)
            assert_false(f.metadata_suffices);
        if (mono_sub(now, needed) >= 2 * KUBE_NODES_FULL_NS || (keeps && !was_full))
            assert_true(f.metadata_suffices);
        returns += was_full && f.metadata_suffices;
    }
    assert_true(returns > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_writes_keep_the_status),
        cmocka_unit_test(test_which_nodes_are_always_read_in_full),
        cmocka_unit_test(test_a_list_without_managed_fields_is_followed_in_full),
        cmocka_unit_test(test_random_events),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
