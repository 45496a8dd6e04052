/* SPDX-License-Identifier: Apache-2.0 */
#include "net/log_repeats.h"

#include "base/log.h"
#include "base/text.h"
#include "fake_clock.h"
#include "net/log_output.h"
#include "net/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

struct seen {
    unsigned count;
    struct text last;
};

static void on_line(void *arg, enum log_level level, const char *line, size_t len)
{
    struct seen *s = arg;

    (void)level;
    s->count++;
    text_done(&s->last);
    text_add_n(&s->last, line, len);
}

static void only_repeated_lines_are_dropped(void **state)
{
    struct event_base *base = loop_new();
    struct log_output *output = log_output_new(base);
    struct seen s = {0};

    (void)state;
    log_set_output(on_line, &s);
    for (unsigned period = 0; period < 2; period++) {
        s.count = 0;
        for (unsigned i = 0; i < 2000; i++) {
            log_warn("failed", F_S("service", "web"));
            log_info("changed", F_S("service", "web"));
            log_warn("failed", F_U("service", i));
        }
        assert_int_equal(s.count, LOG_REPEATS_MAX + LOG_REPEATS_INFO_MAX + 2000);
        fake_clock.ns += LOG_REPEATS_PERIOD_NS;
        event_base_loop(base, EVLOOP_NONBLOCK);
        assert_non_null(strstr(text_str(&s.last), "lines dropped lines=3880 first=failed\n"));
    }
    log_output_free(output);
    event_base_free(base);
    text_done(&s.last);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_repeated_lines_are_dropped)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
