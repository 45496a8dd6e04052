/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_wire.h"

#include "base/text.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void an_upload_has_at_most_4096_files(void **state)
{
    static const char file[] = {0, 0, 0, 1, 'a', 0, 0, 0, 0};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(text_done) struct text t = {0};
    struct web_upload upload;

    (void)state;
    for (int i = 0; i < 4097; i++)
        text_add_n(&t, file, sizeof(file));
    assert_int_equal(web_upload_read(&upload, rd_from(t.chars, t.len - sizeof(file)), a), 0);
    assert_int_equal(upload.count, 4096);
    assert_int_equal(web_upload_read(&upload, rd_from(t.chars, t.len), a), -E2BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_upload_has_at_most_4096_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
