/* SPDX-License-Identifier: Apache-2.0 */
/* What the monitor remembers about nodes that are gone. The test stands in for the membership. */
#include "monitor/reminders.h"

#include "base/mem.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* The nodes are named by the numbers from `first` to `end` - 1. */
struct membership {
    unsigned first, end;
    bool alive;
    struct member_interfaces *report;
};

void membership_each(const struct membership *m, membership_peer_fn fn, void *arg)
{
    for (unsigned i = m->first; i < m->end; i++) {
        CLEANUP(xfreep) char *name = xasprintf("%u", i);

        fn(&(struct membership_peer){.node = name, .alive = m->alive}, arg);
    }
}

const struct member_interfaces *membership_interfaces(const struct membership *m, const char *node)
{
    (void)node;
    return m->report;
}

bool membership_is_returning(const struct membership *m, const char *node)
{
    (void)node;
    return m->alive;
}

size_t membership_peer_count(const struct membership *m)
{
    return m->end - m->first;
}

bool membership_loss(const struct membership *m, const char *node, bool *ret_has_left,
                     int64_t *ret_silent_ns)
{
    (void)node;
    *ret_has_left = false;
    *ret_silent_ns = 0;
    return !m->alive;
}

static void count_reminder(void *arg, const char *node, const struct unreachable *where)
{
    (void)node;
    (void)where;
    ++*(unsigned *)arg;
}

static void new_nodes_replace_those_that_never_returned(void **state)
{
    struct member_interfaces report = {.report.is_witness = true, .unreachable.count = 1};
    struct membership m = {.end = 300, .alive = true, .report = &report};
    struct reminders r = {0};
    unsigned reminded = 0;

    (void)state;
    assert_true(prefix_parse(&report.unreachable.items[0].prefix, "192.0.2.0/24"));
    reminders_update(&r, &m, "self", count_reminder, &reminded);
    m.first = 300;
    m.end = 600;
    reminders_update(&r, &m, "self", count_reminder, &reminded);
    assert_int_equal(r.by_node.count, 300 + 256);
    report.unreachable.count = 0;
    reminders_update(&r, &m, "self", count_reminder, &reminded);
    assert_int_equal(reminded, 300);
    reminders_done(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_nodes_replace_those_that_never_returned),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
