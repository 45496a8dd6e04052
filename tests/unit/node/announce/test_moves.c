/* SPDX-License-Identifier: Apache-2.0 */
/* The reason that the new node records when an address moves. Real elections, simulated clock. */
#include "announce/moves.h"

#include "../../policy/decide/fixture.h"
#include "../../system/net/fake_clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/loop.h"

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define ADDRESS "10.20.30.1"

struct world {
    struct fixture f;
    struct moves moves;
    struct decide_service service;
    const char *edited;
    struct node_verdict verdict;
    struct ip ip;
    uint32_t last_node;
    const char *first, *second; /* in the election; the second is our node */
};

static void decide(struct world *w)
{
    w->verdict = (struct node_verdict){
        .ips = &w->ip, .ip_count = 1, .world = &w->f.world, .service = w->service};
    decide_l2(&w->f.world, &w->service, w->f.arena, &w->verdict.l2);
    w->moves.verdict = &w->verdict;
}

static struct decide_node *node(const struct world *w, const char *name)
{
    return &w->f.nodes[fixture_node(&w->f, name)];
}

/* The first node has the address, and our node has been a member for a long time. */
static int set_up(void **state)
{
    struct world *w = xcalloc(1, sizeof(*w));
    const struct service_spec spec = {.policy = "Local", .endpoints = "elm/r fir/r oak/r"};

    fixture_init(&w->f, "elm fir oak");
    fixture_l2(&w->f, "lan", NULL);
    w->service = fixture_service(&w->f, &spec);
    w->ip = fixture_ip(ADDRESS);
    decide(w);
    assert(w->verdict.l2.candidates != NULL); /* the analyzer does not know cmocka's asserts */
    w->first = w->f.cfg.nodes.items[w->verdict.l2.candidates[0].node];
    w->second = w->f.cfg.nodes.items[w->verdict.l2.candidates[1].node];
    moves_init(&w->moves, w->second);
    moves_configure(&w->moves, fixture_snapshot(&w->f));
    decide(w);
    w->last_node = moves_next_node_id(&w->moves);
    fake_clock.ns += 10 * NS_PER_SEC;
    w->edited = "Node elm";
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;

    moves_done(&w->moves);
    fixture_done(&w->f);
    free(w);
    return 0;
}

static struct move the_service(const struct world *w)
{
    return (struct move){.service = "default/web",
                         .ips = &w->ip,
                         .ip_count = 1,
                         .edited = w->edited,
                         .last_node = w->last_node};
}

static struct history_change newest(const struct world *w)
{
    return history_at(w->moves.history, history_count(w->moves.history) - 1);
}

/* Records a move to our node. Returns "FROM: REASON", and the edited object if relevant. */
static const char *begin(struct world *w)
{
    const struct move v = the_service(w);
    struct history_change c;

    decide(w);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, NULL);
    c = newest(w);
    assert_string_equal(c.node, w->second);
    assert_string_equal(c.addresses, ADDRESS);
    return arena_printf(w->f.arena, "%s: %s%s%s", str_eq(c.other, w->first) ? "first" : c.other,
                        c.reason, *c.edited != '\0' ? ", " : "", c.edited);
}

static void the_state_of_the_old_node_is_the_reason(void **state)
{
    struct world *w = *state;
    struct decide_node *old = node(w, w->first), well = *old;

    old->network_unavailable = true;
    assert_string_equal(begin(w), "first: network-unavailable, Node elm");
    *old = well;
    old->liveness = NODE_NO_SPEAKER;
    assert_string_equal(begin(w), "first: no-speaker, Node elm"); /* without members */
    *old = well;
    assert_string_equal(begin(w), "first: elected, Node elm");
    w->last_node = 0;
    assert_string_equal(begin(w), ": , Node elm");
}

static void a_lost_endpoint_is_the_reason(void **state)
{
    struct world *w = *state;
    CLEANUP(xfreep) char *left = xasprintf("%s/r", w->second);
    const struct service_spec spec = {.policy = "Local", .endpoints = left};

    w->service = fixture_service(&w->f, &spec);
    assert_string_equal(begin(w), "first: no-local-endpoint");
}

static void a_new_member_is_the_reason(void **state)
{
    struct world *w = *state;

    w->moves.joined = mono_now();
    assert_string_equal(begin(w), "first: elected, Node elm");
    w->edited = "";
    assert_string_equal(begin(w), "first: joined");
    w->last_node = 0;
    assert_string_equal(begin(w), ": joined");
}

/* Only the name of a deleted Node is still known. */
static void a_deleted_node_is_the_reason(void **state)
{
    struct world *w = *state;
    struct snapshot *without = fixture_snapshot(&w->f);
    const char *others[] = {w->second};

    without->nodes = (struct string_list){.items = others, .count = 1};
    moves_configure(&w->moves, without);
    w->verdict.l2 = (struct l2_verdict){0};
    moves_note(&w->moves,
               &(struct move){.service = "default/web",
                              .ips = &w->ip,
                              .ip_count = 1,
                              .edited = "",
                              .last_node = w->last_node},
               ANNOUNCE_LAYER2, NULL);
    assert_string_equal(newest(w).other, w->first);
    assert_string_equal(newest(w).reason, "node-deleted");
}

static void another_address_did_not_move(void **state)
{
    struct world *w = *state;
    struct move v = the_service(w);
    const struct ip other = fixture_ip("10.20.30.2");

    v.ips = &other;
    decide(w);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, NULL);
    assert_string_equal(newest(w).other, "");
}

static void an_end_names_the_next_node(void **state)
{
    struct world *w = *state;
    struct move v = the_service(w);

    decide(w);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "notOwner");
    assert_int_equal(newest(w).kind, HISTORY_ENDED);
    assert_string_equal(newest(w).other, w->first);
    assert_string_equal(newest(w).reason, "notOwner");
    node(w, w->second)->exclude_from_lb = true;
    decide(w);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "notOwner");
    assert_string_equal(newest(w).reason, "excluded-from-load-balancers");
    moves_note(&w->moves, &v, ANNOUNCE_BGP, "draining");
    assert_string_equal(newest(w).other, "");
    assert_int_equal(w->moves.counts[w->moves.count_count - 1].protocol, ANNOUNCE_BGP);
    w->moves.verdict = NULL;
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "serviceDeleted");
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "serviceDeleted");
    assert_string_equal(w->moves.counts[w->moves.count_count - 1].reason, "serviceDeleted");
    assert_int_equal(w->moves.counts[w->moves.count_count - 1].count, 2);
    assert_string_equal(newest(w).other, "");
    assert_string_equal(newest(w).edited, "");
}

static void ignore(void *arg)
{
    (void)arg;
}

/* A node that returns from being cut off does not count as alive until it has heard the others. */
static void an_end_after_being_cut_off_is_marked(void **state)
{
    struct world *w = *state;
    const struct move v = the_service(w);
    const struct membership_options o = {
        .base = event_base_new(),
        .node = w->second,
        .bind = {ip_v4(0x7f800000 | (uint32_t)getpid()), 17946}, /* on loopback, for this process */
        .profile = gossip_profile_lan(),
        .changed = ignore,
    };
    struct membership *members = NULL;
    struct err err = {0};

    assert_int_equal(event_base_priority_init(o.base, LOOP_PRIORITIES), 0);
    assert_int_equal(membership_new(&members, &o, &err), 0);
    w->moves.membership = members;
    node(w, w->second)->liveness = NODE_NO_SPEAKER;
    decide(w);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "notOwner");
    assert_string_equal(newest(w).other, w->first);
    assert_string_equal(newest(w).reason, "cut-off");
    membership_leave(members, ignore, NULL);
    moves_note(&w->moves, &v, ANNOUNCE_LAYER2, "notOwner");
    assert_string_equal(newest(w).reason, "no-speaker");
    membership_free(members);
    event_base_free(o.base);
}

/* Probes are too rare to tell how long clients had no answer. */
static void probes_give_no_duration(void **state)
{
    struct world *w = *state;
    struct monitor_change change = {.ip = w->ip, .kind = MONITOR_LOST, .text = ""};
    struct move v = the_service(w);

    moves_asked(&w->moves, v.service, w->last_node, &change);
    assert_string_equal(newest(w).other, w->first);
    assert_true(newest(w).silent_ms == -1);
    fake_clock.ns += 2 * NS_PER_SEC;
    change.kind = MONITOR_BACK;
    moves_asked(&w->moves, v.service, w->last_node, &change);
    assert_string_equal(newest(w).reason, "addressAnswers");
    assert_true(newest(w).silent_ms == -1);
    begin(w);
    change.kind = MONITOR_DIFFERS;
    moves_asked(&w->moves, v.service, w->last_node, &change);
    assert_int_equal(newest(w).kind, HISTORY_BEGAN);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_state_of_the_old_node_is_the_reason),
        TEST(a_lost_endpoint_is_the_reason),
        TEST(a_new_member_is_the_reason),
        TEST(a_deleted_node_is_the_reason),
        TEST(another_address_did_not_move),
        TEST(an_end_names_the_next_node),
        TEST(an_end_after_being_cut_off_is_marked),
        TEST(probes_give_no_duration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
