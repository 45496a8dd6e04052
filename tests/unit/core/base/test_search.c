/* SPDX-License-Identifier: Apache-2.0 */
#include "base/search.h"

#include "base/macro.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static int int_cmp(const void *key, const void *item)
{
    return *(const int *)key - *(const int *)item;
}

static void agrees_with_a_linear_search(void **state)
{
    static const int items[] = {1, 3, 3, 3, 4, 7, 7};

    (void)state;
    assert_int_equal(lower_bound(items, NULL, 0, sizeof(*items), int_cmp), 0);
    for (size_t count = 1; count <= ARRAY_SIZE(items); count++) {
        for (int key = 0; key <= 8; key++) {
            size_t want = 0;

            while (want < count && items[want] < key)
                want++;
            assert_int_equal(lower_bound(&key, items, count, sizeof(*items), int_cmp), want);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(agrees_with_a_linear_search)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
