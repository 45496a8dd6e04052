/* SPDX-License-Identifier: Apache-2.0 */
#include "net/uplinks.h"

#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The upper ones first, as they can be in the kernel's list. */
enum { VLAN = 1, BRIDGE, BOND, PORT_A, PORT_B, GUEST, LINKS };

struct host {
    struct uplink_state s[LINKS];
    struct map all;
};

static struct link_message *add(struct host *h, uint32_t ifindex, enum interface_kind kind,
                                uint32_t master)
{
    struct uplink_state *s = &h->s[ifindex];

    uplink_state_set(s, &(struct link_message){
                            .ifindex = ifindex, .kind = kind, .master = master, .carrier = true});
    map_put(&h->all, &s->link.ifindex, sizeof(ifindex), s);
    return &s->link;
}

/* A VLAN on a bridge with a tap. */
static int set_up(void **state)
{
    struct host *h = xcalloc(1, sizeof(*h));

    add(h, VLAN, INTERFACE_VLAN, 0)->parent = BRIDGE;
    add(h, BRIDGE, INTERFACE_BRIDGE, 0);
    add(h, GUEST, INTERFACE_LOCAL, BRIDGE);
    *state = h;
    return 0;
}

static int tear_down(void **state)
{
    struct host *h = *state;

    map_done(&h->all);
    free(h);
    return 0;
}

static void add_bond(struct host *h, bool is_monitored)
{
    struct link_message *bond = add(h, BOND, INTERFACE_BOND, BRIDGE);

    bond->is_monitored = is_monitored;
    bond->active_port = PORT_A;
    add(h, PORT_A, INTERFACE_OTHER, BOND);
    add(h, PORT_B, INTERFACE_OTHER, BOND);
    uplinks_update(&h->all);
}

static bool works(struct host *h)
{
    uplinks_update(&h->all);
    return h->s[VLAN].works;
}

static bool has_new_path(struct host *h)
{
    uint32_t before = h->s[VLAN].path_changes;

    uplinks_update(&h->all);
    return h->s[VLAN].path_changes != before;
}

static void guests_are_no_uplinks(void **state)
{
    struct host *h = *state;
    struct link_message *veth = add(h, PORT_A, INTERFACE_VETH, BRIDGE);

    snprintf(veth->name, sizeof(veth->name), "veth12ab");
    veth->carrier = false;
    assert_true(works(h));
    assert_false(has_new_path(h));
    snprintf(veth->name, sizeof(veth->name), "eth0");
    assert_false(works(h));
    veth->carrier = true;
    assert_true(works(h));
    veth->master = 0;
    assert_false(works(h));
}

static void one_forwarding_uplink_is_enough(void **state)
{
    struct host *h = *state;
    struct link_message news = {.ifindex = PORT_B, .is_of_bridge = true, .is_blocked = true};

    add(h, PORT_A, INTERFACE_OTHER, BRIDGE);
    add(h, PORT_B, INTERFACE_OTHER, BRIDGE);
    uplink_state_set(&h->s[PORT_B], &news);
    assert_true(works(h));
    h->s[PORT_A].link.carrier = false;
    assert_false(works(h));
    news.is_blocked = false;
    uplink_state_set(&h->s[PORT_B], &news);
    assert_true(has_new_path(h));
    assert_true(works(h));
}

static void a_monitored_bond_gets_time_to_change_its_port(void **state)
{
    struct host *h = *state;

    add_bond(h, true);
    h->s[PORT_A].link.carrier = false;
    assert_true(works(h));
    h->s[BOND].link.active_port = PORT_B;
    assert_true(has_new_path(h));
    h->s[PORT_A].link.carrier = true;
    assert_false(has_new_path(h));
    h->s[PORT_A].link.carrier = h->s[PORT_B].link.carrier = false;
    assert_false(works(h));
}

static void another_bond_keeps_its_port(void **state)
{
    struct host *h = *state;

    add_bond(h, false);
    assert_true(works(h));
    h->s[PORT_A].link.carrier = false;
    assert_false(works(h));
}

static void notify(struct host *h, uint32_t ifindex)
{
    struct link_message m = h->s[ifindex].link;

    m.notifies_peers = true;
    uplink_state_set(&h->s[ifindex], &m);
    m.notifies_peers = false; /* the next message of the same batch */
    uplink_state_set(&h->s[ifindex], &m);
}

static void a_migration_reaches_the_top(void **state)
{
    struct host *h = *state;

    add_bond(h, true);
    notify(h, PORT_B);
    notify(h, GUEST);
    assert_false(has_new_path(h));
    notify(h, PORT_A);
    assert_true(has_new_path(h));
    assert_false(has_new_path(h));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(guests_are_no_uplinks),
        TEST(one_forwarding_uplink_is_enough),
        TEST(a_monitored_bond_gets_time_to_change_its_port),
        TEST(another_bond_keeps_its_port),
        TEST(a_migration_reaches_the_top),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
