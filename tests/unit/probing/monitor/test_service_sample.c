/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/service_sample.h"

#include "monitor/link_hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/* Services have the first 32 IPs of 192.0.2.0/24, and the subnet has the first 16. This node
 * announces the odd ones, and another node has 192.0.2.2 on its interface. */
#define FIRST UINT32_C(0xc0000200)

bool link_hosts_is_node(const struct membership *m, struct ip ip)
{
    (void)m;
    return ip_to_v4(ip) == FIRST + 2;
}

static bool announces(void *arg, struct ip ip)
{
    (void)arg;
    return ip_to_v4(ip) % 2 == 1;
}

static void each_address(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg)
{
    (void)arg;
    for (uint32_t i = 0; i < 32; i++)
        fn(fn_arg, ip_v4(FIRST + i * 7 % 32));
}

static void samples_the_service_ips_of_the_subnet(void **state)
{
    const struct reachability_options o = {.announces = announces, .each_address = each_address};
    uint32_t seen = 0;

    (void)state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct service_sample s = service_sample_take(&o, prefix_of(ip_v4(FIRST), 28), seed);

        assert_int_equal(ip_to_v4(s.lowest), FIRST + 1);
        assert_int_equal(ip_to_v4(s.highest), FIRST + 15);
        for (size_t i = 0; i < ARRAY_SIZE(s.others); i++)
            seen |= UINT32_C(1) << (ip_to_v4(s.others[i]) - FIRST);
    }
    assert_int_equal(seen, 0x5551);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(samples_the_service_ips_of_the_subnet)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
