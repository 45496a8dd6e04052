/* SPDX-License-Identifier: Apache-2.0 */
/* When the conntrack table is swept. The rules process is replaced, so nothing reaches the kernel.
 */
#include "rules/stale_flows.h"

#include "../../system/net/fake_clock.h"
#include "base/timer.h"
#include "rules/rules_process.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int sweeps;

struct rules_channel *rules_process_channel(enum rules_job job)
{
    (void)job;
    return NULL;
}

void rules_channel_end(struct rules_channel *c)
{
    (void)c;
}

bool rules_channel_is_busy(const struct rules_channel *c)
{
    return c != NULL;
}

void rules_channel_ask(struct rules_channel *c, const struct wr *request, rules_reply_fn fn,
                       void *arg)
{
    (void)c;
    (void)request;
    sweeps++;
    fn(arg, 0, rd_from(NULL, 0));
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
    s = stale_flows_new(base);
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

    stale_flows_expect(s, &udp);
    assert_int_equal(sweeps_within(base, 5000), 2);
    assert_int_equal(sweeps_within(base, 65000), 4);
    assert_int_equal(sweeps_within(base, 70000), 0);
    stale_flows_free(s);
    event_base_free(base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(udp_flows_outlast_a_short_silence)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
