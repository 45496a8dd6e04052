/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/mac_vendor.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static char path[32];

static void write_list(const char *text)
{
    int fd = memfd_create("vendors", 0); /* stays open until the end */

    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
}

static void check(uint8_t a, uint8_t b, uint8_t c, const char *want)
{
    const uint8_t mac[MAC_LEN] = {a, b, c, 1, 2, 3};
    char name[MAC_VENDOR_MAX] = "";

    assert_int_equal(mac_vendor(name, path, mac), want != NULL);
    assert_string_equal(name, want != NULL ? want : "");
}

static void finds_each_line(void **state)
{
    CLEANUP(text_done) struct text text = {0};

    (void)state;
    for (int i = 0; i < 100; i++) /* names of all lengths */
        text_printf(&text, "0000%02X %.*s\n", 2 * i, i % 40 + 1,
                    "A company with a name of forty characters");
    write_list(text_str(&text));
    for (int i = 0; i < 100; i++) {
        char want[64];

        (void)snprintf(want, sizeof(want), "%.*s", i % 40 + 1,
                       "A company with a name of forty characters");
        check(0, 0, (uint8_t)(2 * i), want);
        check(0, 0, (uint8_t)(2 * i + 1), NULL);
    }
    check(0x24, 0, 0, NULL);
    check(2, 0, 0, NULL); /* locally administered */
}

static void a_list_without_use(void **state)
{
    static const char *const texts[] = {"", "\n", "000000", "000000\n", "no list at all\n\n\n"};

    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        write_list(texts[i]);
        check(0, 0, 0, NULL);
    }
    (void)snprintf(path, sizeof(path), "/proc/self/none");
    check(0, 0, 0, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_each_line),
        cmocka_unit_test(a_list_without_use),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
