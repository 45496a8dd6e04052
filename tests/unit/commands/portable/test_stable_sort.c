/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

enum { COUNT_MAX = 70, KEYS = 5 };

struct item {
    unsigned char key, place, unused; /* a size that is no power of two */
};

static int by_key(const void *a, const void *b)
{
    return ((const struct item *)a)->key - ((const struct item *)b)->key;
}

static unsigned char key_of(size_t place)
{
    return (unsigned char)((place * place + place / 3 + 4) % KEYS);
}

static void equal_items_keep_their_order(void **state)
{
    (void)state;
    for (size_t count = 0; count <= COUNT_MAX; count++) {
        struct item items[COUNT_MAX], *next = items;

        for (size_t i = 0; i < count; i++)
            items[i] = (struct item){.key = key_of(i), .place = (unsigned char)i};
        qsort(items, count, sizeof(*items), by_key);
        for (unsigned key = 0; key < KEYS; key++) {
            for (size_t i = 0; i < count; i++) {
                if (key_of(i) == key)
                    assert_int_equal(next++->place, i);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(equal_items_keep_their_order)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
