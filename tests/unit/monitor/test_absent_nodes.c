/* SPDX-License-Identifier: Apache-2.0 */
/* What the monitor remembers about nodes that are gone. The test stands in for the membership. */
#include "monitor/mac_owners.h"
#include "monitor/reminders.h"

#include "base/text.h"
#include "membership/member_features.h"
#include "net/loop.h"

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

        m->report->report.macs[0][0] = (uint8_t)i;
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

void membership_each_missing(const struct membership *m, membership_missing_fn fn, void *arg)
{
    (void)m;
    (void)fn;
    (void)arg;
}

bool membership_lacks_carrier(const struct membership *m)
{
    return !m->alive;
}

bool membership_hears_other_key(const struct membership *m)
{
    (void)m;
    return false;
}

struct features member_features(const struct membership *m)
{
    (void)m;
    return (struct features){.inactive = CAPABILITY(FEATURE_CONFLICTS)};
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

static bool is_lost(struct mac_owners *owners, uint8_t node)
{
    const uint8_t mac[ETH_ALEN] = {node};

    return mac_owners_look(owners, mac, ip_v4(0xc0000201), SEEN_BY_PROBE).kind == STATION_LOST_NODE;
}

static void all_nodes_of_a_lost_rack_are_recognized(void **state)
{
    struct member_interfaces report = {.report.mac_count = 1};
    struct membership m = {.end = 40, .report = &report};
    struct asking_tools tools = {.base = loop_new()};
    struct mac_owners *owners = mac_owners_new(
        &(struct mac_owners_options){.tools = &tools, .node = "self", .membership = &m});
    struct interfaces *interfaces;
    struct err err = {0};

    (void)state;
    assert_int_equal(interfaces_new(&interfaces, tools.base, NULL, NULL, &err), 0);
    tools.interfaces = interfaces;
    tools.prober = prober_new(tools.base);
    mac_owners_on_members(owners);
    for (uint8_t i = 0; i < 40; i++)
        assert_true(is_lost(owners, i));
    m.end = 0; /* gossip has forgotten them */
    mac_owners_on_members(owners);
    for (uint8_t i = 0; i < 40; i++)
        assert_int_equal(is_lost(owners, i), i >= 40 - 16);
    mac_owners_free(owners);
    prober_free(tools.prober);
    interfaces_free(interfaces);
    event_base_free(tools.base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_nodes_replace_those_that_never_returned),
        cmocka_unit_test(all_nodes_of_a_lost_rack_are_recognized),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
