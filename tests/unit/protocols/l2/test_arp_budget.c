/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/arp_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define T0 (100 * NS_PER_SEC)

enum { RATE = 6, AT_ONCE = -1 };

static struct mono at_ms(int64_t ms)
{
    return (struct mono){T0 + ms * NS_PER_MS};
}

static int64_t ask(struct arp_budget *b, enum arp_use use, int64_t ms)
{
    const struct mono at = arp_budget_ask(b, use, RATE, at_ms(ms));

    return mono_is_set(at) ? (at.ns - T0) / NS_PER_MS : AT_ONCE;
}

static void uses_wait_in_order(void **state)
{
    static const unsigned full_at[ARP_USES] = {[ARP_USE_REPEAT] = 6,
                                               [ARP_USE_PROBE] = 7,
                                               [ARP_USE_CONFLICT] = 8,
                                               [ARP_USE_WITNESS] = 9,
                                               [ARP_USE_FAILOVER] = 9};

    (void)state;
    for (enum arp_use use = 0; (int)use < ARP_USES; use++) {
        struct arp_budget b = {0};

        arp_budget_count(&b, full_at[use] - 1, at_ms(0));
        assert_int_equal(ask(&b, use, 900), AT_ONCE);
        arp_budget_count(&b, 1, at_ms(900));
        assert_int_equal(ask(&b, use, 900), 1000);
        assert_int_equal(ask(&b, use, 1000), AT_ONCE);
    }
}

/* Clients ask 50 times a second for 20 s. Returns how many of five requests a second have left. */
static unsigned turns_beside_clients(enum arp_use use)
{
    struct arp_budget b = {0};
    unsigned turns = 0;
    int64_t due_ms = 200;

    for (int64_t ms = 0; ms < 20000; ms += 20) {
        arp_budget_count(&b, 1, at_ms(ms));
        if (ms < due_ms || ask(&b, use, ms) != AT_ONCE)
            continue;
        arp_budget_count(&b, 1, at_ms(ms));
        due_ms = ms + 200;
        turns++;
    }
    return turns;
}

static void clients_starve_nothing(void **state)
{
    (void)state;
    assert_int_equal(turns_beside_clients(ARP_USE_PROBE), 16);
    assert_int_equal(turns_beside_clients(ARP_USE_REPEAT), 16);
    assert_int_equal(turns_beside_clients(ARP_USE_CONFLICT), 94); /* these wait only once */
    assert_int_equal(turns_beside_clients(ARP_USE_WITNESS), 98);
    assert_int_equal(turns_beside_clients(ARP_USE_FAILOVER), 97);
}

static void cancelled_frame_leaves_no_turn(void **state)
{
    struct arp_budget b = {0};

    (void)state;
    for (int64_t ms = 0; ms <= 5000; ms += 5000) {
        arp_budget_count(&b, 10, at_ms(ms));
        assert_int_equal(ask(&b, ARP_USE_PROBE, ms), ms + 1000);
    }
}

static void high_rate_never_waits(void **state)
{
    struct arp_budget b = {0};

    (void)state;
    arp_budget_count(&b, 1000, at_ms(0));
    assert_false(mono_is_set(arp_budget_ask(&b, ARP_USE_PROBE, INT64_MAX, at_ms(0))));
    assert_false(mono_is_set(arp_budget_ask(&b, ARP_USE_PROBE, ARP_BUDGET_FRAMES, at_ms(0))));
    assert_true(mono_is_set(arp_budget_ask(&b, ARP_USE_REPEAT, ARP_BUDGET_FRAMES, at_ms(0))));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(uses_wait_in_order),
        cmocka_unit_test(clients_starve_nothing),
        cmocka_unit_test(cancelled_frame_leaves_no_turn),
        cmocka_unit_test(high_rate_never_waits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
