/* SPDX-License-Identifier: Apache-2.0 */
/* When the conntrack table is swept. The worker is replaced, so nothing reaches the kernel. */
#include "netfilter/stale_flows.h"

#include "../net/fake_clock.h"
#include "base/timer.h"
#include "net/worker.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int sweeps;

int worker_new(struct worker **ret, struct event_base *base, struct err *err)
{
    (void)base;
    (void)err;
    *ret = NULL;
    return 0;
}

struct worker *worker_free(struct worker *w)
{
    return w;
}

bool worker_is_busy(const struct worker *w)
{
    return w != NULL;
}

void worker_do(struct worker *w, worker_fn work, worker_fn ended, void *arg)
{
    (void)w;
    (void)work;
    sweeps++;
    ended(arg);
}

static int sweeps_within(struct event_base *base, int ms)
{
    sweeps = 0;
    for (int i = 0; i < ms; i += 10) {
        fake_clock.ns += 10 * NS_PER_MS;
        event_base_loop(base, EVLOOP_NONBLOCK);
    }
    return sweeps;
}

static void udp_flows_outlast_a_short_silence(void **state)
{
    const struct flow_path udp = {ip_v4(0xc0000201), IPPROTO_UDP, 53, ip_v4(0xc6336401)};
    const struct flow_path tcp = {udp.ip, IPPROTO_TCP, 53, udp.endpoint};
    struct event_base *base = event_base_new();
    struct stale_flows *s = NULL;

    (void)state;
    event_base_priority_init(base, LOOP_PRIORITIES);
    assert_int_equal(stale_flows_new(&s, base, NULL), 0);
    stale_flows_set(s, &udp, true);
    assert_int_equal(sweeps_within(base, 1900), 0);
    stale_flows_set(s, &udp, false);
    assert_int_equal(sweeps_within(base, 5000), 0);

    stale_flows_set(s, &udp, true);
    stale_flows_set(s, &tcp, true);
    assert_int_equal(sweeps_within(base, 300), 1);
    assert_int_equal(sweeps_within(base, 1600), 0);
    assert_int_equal(sweeps_within(base, 400), 1);
    assert_int_equal(sweeps_within(base, 5000), 0);
    stale_flows_free(s);
    event_base_free(base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(udp_flows_outlast_a_short_silence)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
