/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/gone_pods.h"

#include "../../members/membership/fake_kernel_probes.h"
#include "../../system/net/fake_clock.h"
#include "base/mono.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define POD ip_v4(0xc6336401)
#define OTHER ip_v4(0xc6336402)

enum { PORT = 8080, PAUSE_MS = 100 };

static struct gone_pods *gone;
static struct kernel {
    bool refuses, accepts; /* at an unused port, and at the application's */
    unsigned connections;
} pod;

static bool answers(struct ip ip, uint16_t port)
{
    if (!ip_eq(ip, POD))
        return false;
    pod.connections += port == PORT;
    return port == PORT ? pod.accepts : pod.refuses;
}

/* Returns the number of probes. */
static size_t watch(int ms)
{
    size_t count = 0;

    for (; ms > 0; ms -= 10) {
        gone_pods_probe(gone, POD, PORT);
        gone_pods_sweep(gone);
        count += fake_probes_end(answers);
        fake_clock.ns += 10 * NS_PER_MS;
    }
    return count;
}

static int set_up(void **state)
{
    (void)state;
    fake_clock.ns += 100 * NS_PER_SEC;
    pod = (struct kernel){0};
    gone = gone_pods_new(NULL, PAUSE_MS * NS_PER_MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gone = gone_pods_free(gone);
    return 0;
}

static void a_live_pod_gets_a_probe_per_second_that_its_application_does_not_see(void **state)
{
    (void)state;
    pod.refuses = pod.accepts = true;
    assert_int_equal(watch(10000), 10);
    assert_int_equal(pod.connections, 0);
    assert_int_equal(gone_pods_silence(gone, POD), 0);
}

static void either_port_suffices(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        pod.refuses = !(pod.accepts = i % 2 == 0);
        for (int ms = 0; ms < 3000; ms += 10) {
            (void)watch(10);
            assert_in_range(gone_pods_silence(gone, POD), 0, 1);
        }
    }
}

static void silence_counts_the_probes_until_an_answer(void **state)
{
    (void)state;
    assert_int_equal(watch(10 * PAUSE_MS), 10);
    assert_int_equal(gone_pods_silence(gone, POD), 10);
    assert_int_equal(gone_pods_silence(gone, OTHER), 0);
    gone_pods_probe(gone, OTHER, PORT);
    pod.refuses = pod.accepts = true;
    gone_pods_probe(gone, POD, PORT);
    assert_int_equal(fake_probes_end(answers), 2);
    assert_int_equal(gone_pods_silence(gone, POD), 0);
    assert_int_equal(gone_pods_silence(gone, OTHER), 1);
}

static void an_old_silence_is_forgotten(void **state)
{
    (void)state;
    (void)watch(1000);
    gone_pods_sweep(gone);
    assert_int_equal(gone_pods_silence(gone, POD), 0);
    (void)watch(1000);
    fake_clock.ns += 20 * NS_PER_SEC;
    (void)watch(10);
    assert_int_equal(gone_pods_silence(gone, POD), 11);
    fake_clock.ns += 40 * NS_PER_SEC;
    (void)watch(10);
    assert_int_equal(gone_pods_silence(gone, POD), 1);
}

static void pods_that_cannot_be_probed_count_as_alive(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 200; i++)
        gone_pods_probe(gone, ip_v4(0xc6120000 + i), PORT);
    assert_int_equal(fake_probes_end(answers), 128);
    assert_int_equal(gone_pods_silence(gone, ip_v4(0xc6120000 + 199)), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_live_pod_gets_a_probe_per_second_that_its_application_does_not_see),
        TEST(either_port_suffices),
        TEST(silence_counts_the_probes_until_an_answer),
        TEST(an_old_silence_is_forgotten),
        TEST(pods_that_cannot_be_probed_count_as_alive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
