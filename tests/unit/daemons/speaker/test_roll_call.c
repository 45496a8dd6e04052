/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/roll_call.h"

#include "../../members/membership/fake_kernel_probes.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { NODES = 1000, FIRST = 0x6000, PORT = 7946 };

static struct mono now = {NS_PER_SEC};
static struct ip deaf;

static struct ip ip_of(uint32_t node)
{
    return ip_v4(0xc6120000 + FIRST + node);
}

static bool answers(struct ip ip, uint16_t port)
{
    assert_int_equal(ip.family, IP_V4);
    return port == PORT && !ip_eq(ip, deaf);
}

static struct roll_call *call(uint32_t count)
{
    struct roll_call *r = roll_call_new(NULL);

    for (uint32_t i = 0; i < count; i++) {
        CLEANUP(xfreep) char *name = xasprintf("n%u", i);

        roll_call_add(r, name, ip_of(i), PORT);
    }
    return r;
}

static enum roll_call_state step(struct roll_call *r)
{
    now = mono_add(now, 250 * NS_PER_MS);
    return roll_call_step(r, now);
}

static void a_large_cluster_is_asked_once_and_in_portions(void **state)
{
    (void)state;
    for (int has_deaf = 0; has_deaf < 2; has_deaf++) {
        struct roll_call *r = call(NODES);
        enum roll_call_state result;
        size_t probes = 0;

        deaf = ip_of(has_deaf ? 617 : NODES);
        for (int steps = 0; (result = step(r)) == ROLL_CALL_OPEN; steps++) {
            const size_t portion = fake_probes_end(answers);

            assert_in_range(4 * portion, 0, 128); /* those of one second can be under way */
            assert_in_range(steps, 0, 40);
            probes += portion;
        }
        assert_int_equal(probes, NODES);
        assert_int_equal(result, has_deaf ? ROLL_CALL_FAILED : ROLL_CALL_COMPLETE);
        if (has_deaf)
            assert_string_equal(roll_call_absentee(r), "n617");
        roll_call_free(r);
    }
}

static void a_slow_answer_counts(void **state)
{
    struct roll_call *r = call(2);

    (void)state;
    for (int i = 0; i < 4; i++)
        assert_int_equal(step(r), ROLL_CALL_OPEN);
    assert_int_equal(fake_probes_end(answers), 2);
    assert_int_equal(step(r), ROLL_CALL_COMPLETE);
    roll_call_free(r);
}

static void a_node_without_an_ip_is_absent(void **state)
{
    struct roll_call *r = call(0);

    (void)state;
    roll_call_add(r, "new", (struct ip){0}, PORT);
    for (int i = 0; i < 4; i++)
        assert_int_equal(step(r), ROLL_CALL_OPEN);
    assert_int_equal(fake_probes_end(answers), 0);
    assert_int_equal(step(r), ROLL_CALL_FAILED);
    roll_call_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_cluster_is_asked_once_and_in_portions),
        cmocka_unit_test(a_slow_answer_counts),
        cmocka_unit_test(a_node_without_an_ip_is_absent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
