/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/diagnosis.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void the_remedy_fits_the_gossip_fault(void **state)
{
    static const char *const remedies[] = {[GOSSIP_FAULT_UNKNOWN] = "open port 7946",
                                           [GOSSIP_FAULT_KEY] = "keys differ",
                                           [GOSSIP_FAULT_CARRIER] = "no carrier"};

    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(remedies); i++) {
        const struct station s = {.kind = i % 2 == 0 ? STATION_LOST_NODE : STATION_STRANGER,
                                  .node = "elm",
                                  .gossip_ip = ip_v4(0xc0000201),
                                  .gossip_port = 7946,
                                  .gossip_fault = (enum gossip_fault)(i / 2)};
        CLEANUP(text_done) struct text t = {0};

        station_add_remedy(&t, &s);
        for (size_t k = 0; k < ARRAY_SIZE(remedies); k++)
            assert_int_equal(strstr(text_str(&t), remedies[k]) != NULL, k == i / 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_remedy_fits_the_gossip_fault)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
