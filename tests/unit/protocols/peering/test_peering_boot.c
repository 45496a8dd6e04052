/* SPDX-License-Identifier: Apache-2.0 */
/* The F bit of graceful restart depends on the time since the boot. */
#include "../../policy/decide/fixture.h"
#include "base/log.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct {
    const char *name;
    int64_t up_s;
    bool no_boots; /* there is no such clock */
    bool forwarding;
} starts[] = {
    {"with the node", 20, false, false},
    {"just before two minutes", 119, false, false},
    {"two minutes after the boot", 120, false, true},
    {"days after", 1000000, false, true},
    {"without such a clock", 0, true, true},
};

static void says_so_in_first_sessions(void **state)
{
    const struct peering_options options = {.node = "A"};
    struct fixture f;

    (void)state;
    fixture_init(&f, "A");
    fixture_peer(&f, "tor", "198.18.0.2", NULL)->graceful_restart = true;
    for (size_t i = 0; i < ARRAY_SIZE(starts); i++) {
        struct bench *b = xcalloc(1, sizeof(*b));

        fake_clock.up_s = starts[i].up_s;
        fake_clock.no_boots = starts[i].no_boots;
        bench_begin(b, &options);
        peering_set_config(b->peering, fixture_snapshot(&f), 0, (struct ip){0}, (struct ip){0});
        if (bench_view(b, "tor").bgp.options->forwarding != starts[i].forwarding)
            fail_msg("%s", starts[i].name);
        bench_end(b);
        free(b);
    }
    fixture_done(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(says_so_in_first_sessions),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
