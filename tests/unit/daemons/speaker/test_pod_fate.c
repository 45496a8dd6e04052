/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/pod_fate.h"

#include "requests/held_path.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const char *pod[] = {"198.51.100.1"}, *other[] = {"198.51.100.2"};

#define AT(ips, name, ...) {.addresses = {ips, 1}, .node = name, __VA_ARGS__}
#define SERVING(ips, name) AT(ips, name, .conditions.ready = TRI_TRUE)
#define UNREADY(ips, name) AT(ips, name, .conditions.ready = TRI_FALSE)
#define ENDING(ips, name)                                                                          \
    AT(ips, name, .conditions.ready = TRI_FALSE, .conditions.terminating = TRI_TRUE)

static void fates_on_oak(void **state)
{
    struct {
        struct endpoint endpoints[2];
        enum pod_fate if_local, if_anywhere;
    } cases[] = {
        {{SERVING(pod, "oak"), SERVING(other, "elm")}, POD_PRESENT, POD_PRESENT},
        {{SERVING(pod, ""), SERVING(other, "elm")}, POD_PRESENT, POD_PRESENT},
        {{SERVING(pod, "oak"), SERVING(pod, "elm")}, POD_PRESENT, POD_PRESENT},
        {{UNREADY(pod, "oak"), SERVING(pod, "elm")}, POD_MOVED, POD_PRESENT},
        {{UNREADY(pod, "oak"), SERVING(other, "elm")}, POD_LEFT_HERE, POD_PRESENT},
        {{UNREADY(pod, "oak"), SERVING(other, "oak")}, POD_PRESENT, POD_PRESENT},
        {{UNREADY(pod, "elm"), SERVING(other, "elm")}, POD_PRESENT, POD_PRESENT},
        {{ENDING(pod, "oak"), SERVING(other, "elm")}, POD_PRESENT, POD_PRESENT},
        {{UNREADY(other, "oak"), UNREADY(other, "elm")}, POD_PRESENT, POD_PRESENT},
        {{UNREADY(other, "oak"), SERVING(other, "elm")}, POD_REPLACED, POD_LEFT_ANYWHERE},
        {{SERVING(other, "oak"), SERVING(other, "elm")}, POD_LEFT_HERE, POD_LEFT_ANYWHERE},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct object slice = {
            .slice = {.endpoints = cases[i].endpoints, .endpoint_count = 2}};
        const struct object *slices[] = {&slice};
        struct pod_census c = pod_census_take((struct object_list){slices, 1}, "oak", true);
        struct held_path p = {.pod.ip = ip_v4(0xc6336401), .source = HELD_CLIENT};

        assert_int_equal(pod_fate_of(&c, &p), cases[i].if_local);
        c.is_local = false;
        assert_int_equal(pod_fate_of(&c, &p), cases[i].if_anywhere);
        p.source = HELD_THIS_NODE;
        assert_int_equal(pod_fate_of(&c, &p), cases[i].if_anywhere);
        p.source = HELD_ENTRY_NODE;
        assert_int_equal(pod_fate_of(&c, &p), cases[i].if_local);
        pod_census_done(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(fates_on_oak)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
