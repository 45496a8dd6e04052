/* SPDX-License-Identifier: Apache-2.0 */
/* The state machines of one address on three nodes, with a simulated clock and network. */
#include "announce/handover_fsm.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/* A node's number is also its index; 0 is not used. */
enum { OAK = 1, ELM, FIR, NODES, QUEUE = 64 };
#define BIT(node) (1u << (node))

struct message {
    uint32_t from, to;
    enum handover_stance stance;
    bool asks, is_frame; /* is_frame: gratuitous, to all */
};

struct node {
    struct handover_fsm fsm;
    struct handover_wish wish;
    uint32_t peers[NODES];
    struct handover_context c;
    uint64_t version; /* of its view */
    uint16_t partition_size;
    unsigned begins;
    bool was_overdue; /* when it last began */
};

struct net {
    struct node nodes[NODES];
    struct message queue[QUEUE];
    size_t queued;
    unsigned loss_percent; /* of statements */
    unsigned dead, cut;    /* sets of nodes; `cut` are on the other side of a partition */
    uint64_t random;
    uint32_t last_frame;
    int64_t ms_with[NODES]; /* by the number of nodes that announce */
};

static bool reaches(const struct net *n, uint32_t a, uint32_t b)
{
    return a != b && ((BIT(a) | BIT(b)) & n->dead) == 0 && (n->cut >> a & 1) == (n->cut >> b & 1);
}

static void post(struct net *n, struct message m)
{
    assert_true(n->queued < QUEUE);
    n->queue[n->queued++] = m;
}

static void state_to(struct net *n, uint32_t from, uint32_t to, bool asks)
{
    if (to != 0 && random_below(&n->random, 100) >= n->loss_percent)
        post(n,
             (struct message){from, to, handover_fsm_stance(&n->nodes[from].fsm, to), asks, false});
}

static void send_frame(struct net *n, uint32_t from)
{
    n->last_frame = from;
    if (n->nodes[from].fsm.is_exclusive)
        post(n, (struct message){.from = from, .is_frame = true});
}

static void perform(struct net *n, uint32_t i, struct handover_actions a)
{
    const struct node *me = &n->nodes[i];

    if (a.repeats)
        send_frame(n, i);
    if (a.concede != 0 && me->partition_size != 0)
        post(n, (struct message){i, a.concede, STANCE_ENDS, false, false});
    for (size_t k = 0; k < 2; k++) {
        state_to(n, i, a.ask[k], true);
        state_to(n, i, a.tell[k], false);
    }
    for (size_t k = 0; k < me->c.peer_count; k++) {
        if (a.tells_all || (a.asks_pending && handover_fsm_is_pending(&me->fsm, k)))
            state_to(n, i, me->peers[k], !a.tells_all);
    }
    assert_false(mono_is_due(handover_fsm_deadline(&me->fsm, &me->c), me->c.now));
    assert_false(me->fsm.wish.role == ROLE_BARRED && handover_fsm_announces(&me->fsm));
}

static void deliver(struct net *n, const struct message *m, uint32_t to)
{
    struct node *me = &n->nodes[to];
    const struct node *other = &n->nodes[m->from];
    const struct handover_view theirs = {{other->version}, {other->version}},
                               ours = {{me->version}, {me->version}};
    const struct handover_heard heard = {m->from, m->stance, handover_age_of(&theirs, &ours),
                                         other->partition_size, me->partition_size};

    if (m->is_frame) {
        perform(n, to, handover_fsm_on_rival(&me->fsm, &me->c));
        return;
    }
    perform(n, to, handover_fsm_on_heard(&me->fsm, &me->c, &heard));
    if (m->asks)
        state_to(n, to, m->from, false);
}

static unsigned owners(const struct net *n)
{
    unsigned set = 0;

    for (uint32_t i = OAK; i < NODES; i++)
        set |= handover_fsm_announces(&n->nodes[i].fsm) ? BIT(i) : 0;
    return set & ~n->dead;
}

static void tick(struct net *n, uint32_t i)
{
    struct node *me = &n->nodes[i];

    me->c.now.ns += NS_PER_MS;
    if (mono_is_due(handover_fsm_deadline(&me->fsm, &me->c), me->c.now))
        perform(n, i, handover_fsm_tick(&me->fsm, &me->c));
    if (me->fsm.state != HANDOVER_READY || (n->dead & BIT(i)) != 0)
        return;
    me->begins++;
    me->was_overdue = handover_fsm_is_overdue(&me->fsm);
    send_frame(n, i);
    perform(n, i, handover_fsm_begin(&me->fsm, &me->c));
}

/* A message takes a millisecond. */
static void pass(struct net *n, int64_t ms)
{
    for (; ms > 0; ms--) {
        struct message arrived[QUEUE];
        size_t count = n->queued;

        memcpy(arrived, n->queue, count * sizeof(*arrived));
        n->queued = 0;
        for (uint32_t to = OAK; to < NODES; to++) {
            tick(n, to);
            for (size_t k = 0; k < count; k++) {
                if ((arrived[k].is_frame || arrived[k].to == to) && reaches(n, arrived[k].from, to))
                    deliver(n, &arrived[k], to);
            }
        }
        n->ms_with[__builtin_popcount(owners(n))]++;
    }
}

static void set_members(struct net *n, unsigned dead, unsigned cut)
{
    n->dead = dead;
    n->cut = cut;
    for (uint32_t i = OAK; i < NODES; i++) {
        struct node *me = &n->nodes[i];

        me->c.peer_count = 0;
        for (uint32_t k = OAK; k < NODES; k++) {
            if (reaches(n, i, k))
                me->peers[me->c.peer_count++] = k;
        }
        perform(n, i, handover_fsm_on_peers(&me->fsm, &me->c));
    }
}

/* The node's election: `first` wins, and if that is another node, this one has the role. */
static void elect_on(struct net *n, uint32_t i, uint32_t first, enum handover_role role)
{
    struct node *me = &n->nodes[i];
    uint32_t before = me->wish.role == ROLE_ELECTED ? i : me->wish.elected;

    me->wish.predecessor = before != first ? before : me->wish.predecessor;
    me->wish.was_announced = me->wish.predecessor != 0;
    me->wish.is_unwatched = before != first;
    me->wish.elected = first != i ? first : 0;
    me->wish.role = first != i ? role : ROLE_ELECTED;
    perform(n, i, handover_fsm_on_wish(&me->fsm, &me->c, &me->wish));
}

static void elect(struct net *n, uint32_t first, enum handover_role others)
{
    for (uint32_t i = OAK; i < NODES; i++)
        elect_on(n, i, first, others);
}

/* oak announces the address. */
static void begin(struct net *n, bool is_exclusive, bool is_steady)
{
    *n = (struct net){0};
    for (uint32_t i = OAK; i < NODES; i++) {
        struct node *me = &n->nodes[i];

        me->fsm = handover_fsm_new(is_exclusive, false);
        me->wish = (struct handover_wish){
            .is_steady = is_steady, .home = is_steady ? OAK : 0, .linger_ns = 11 * NS_PER_SEC};
        me->c = (struct handover_context){.now = {1},
                                          .self = i,
                                          .peers = me->peers,
                                          .has_messages = true,
                                          .proxy_wait_ns = 2 * NS_PER_SEC};
        me->version = 1;
    }
    set_members(n, 0, 0);
    elect(n, OAK, ROLE_ELIGIBLE);
    pass(n, 100);
    assert_int_equal(owners(n), BIT(OAK));
    memset(n->ms_with, 0, sizeof(n->ms_with));
}

static void set_homes(struct net *n, uint32_t home)
{
    for (uint32_t i = OAK; i < NODES; i++)
        n->nodes[i].wish.home = home;
}

/* --- the proxy --- */

static void the_old_node_ends_when_the_new_one_has_begun(void **state)
{
    (void)state;
    for (int is_exclusive = 0; is_exclusive < 2; is_exclusive++) {
        struct net n;

        begin(&n, is_exclusive, false);
        n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_REFUSES;
        n.nodes[ELM].wish.others = OTHERS_ENDING;
        elect(&n, ELM, ROLE_ABLE);
        pass(&n, 5000);
        assert_int_equal(owners(&n), BIT(OAK));
        n.nodes[ELM].wish.obstacle = OBSTACLE_NONE;
        elect(&n, ELM, ROLE_ABLE);
        pass(&n, 5);
        assert_int_equal(owners(&n), BIT(ELM));
        assert_int_equal(n.ms_with[0], 0);
    }
}

static void the_wait_for_the_proxy_is_bounded(void **state)
{
    static const struct {
        enum handover_obstacle obstacle;
        enum handover_role old;
        int64_t ms;
    } rows[] = {
        {OBSTACLE_PROXY_REFUSES, ROLE_ABLE, 10000},
        {OBSTACLE_PROXY_SILENT, ROLE_ABLE, 2000},
        {OBSTACLE_PROXY_REFUSES, ROLE_ENDING, 2000},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct net n;

        begin(&n, true, false);
        n.nodes[ELM].wish.obstacle = rows[i].obstacle;
        elect(&n, ELM, rows[i].old);
        pass(&n, rows[i].ms - 10);
        assert_int_equal(owners(&n), BIT(OAK));
        pass(&n, 20);
        assert_int_equal(owners(&n), BIT(ELM));
        assert_true(n.nodes[ELM].was_overdue);
    }
}

static void a_failover_waits_for_no_proxy(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_REFUSES;
    set_members(&n, BIT(OAK), 0);
    elect(&n, ELM, ROLE_ELIGIBLE);
    pass(&n, 5);
    assert_int_equal(owners(&n), BIT(ELM));
}

static void the_wait_ends_when_the_old_node_fails(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_REFUSES;
    elect(&n, ELM, ROLE_ABLE);
    pass(&n, 500);
    set_members(&n, BIT(OAK), 0);
    pass(&n, 5);
    assert_int_equal(owners(&n), BIT(ELM));
}

static void a_node_without_a_proxy_waits_only_while_another_serves(void **state)
{
    (void)state;
    for (int is_exclusive = 0; is_exclusive < 2; is_exclusive++) {
        struct net n;

        begin(&n, is_exclusive, false);
        n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_STARTS;
        n.nodes[ELM].wish.others = OTHERS_SERVE;
        elect(&n, ELM, ROLE_ABLE);
        pass(&n, 60000);
        assert_int_equal(owners(&n), BIT(OAK));
        set_members(&n, BIT(OAK), 0);
        pass(&n, 60);
        assert_int_equal(owners(&n), BIT(ELM));
    }
}

static void a_proxy_that_starts_late_gets_time_for_the_service(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_STARTS;
    elect(&n, ELM, ROLE_ABLE);
    pass(&n, 20000);
    n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_REFUSES;
    elect(&n, ELM, ROLE_ABLE);
    pass(&n, 9000);
    assert_int_equal(owners(&n), BIT(OAK));
}

/* --- different views --- */

static void an_old_view_takes_nothing(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    n.nodes[OAK].version = n.nodes[FIR].version = 2;
    n.nodes[ELM].wish.unfit = OAK;
    elect_on(&n, ELM, ELM, ROLE_ELECTED);
    pass(&n, 5000);
    assert_int_equal(n.nodes[ELM].begins, 0);
    assert_int_equal(owners(&n), BIT(OAK));
}

static void an_old_view_keeps_nothing_that_it_cannot_serve(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    n.nodes[ELM].version = 2;
    n.nodes[ELM].wish.unfit = OAK;
    elect_on(&n, ELM, ELM, ROLE_ELECTED);
    pass(&n, 5000);
    assert_int_equal(owners(&n), BIT(ELM));
    assert_int_equal(n.last_frame, ELM);
    assert_in_range(n.ms_with[2], 1, 5);
    assert_int_equal(n.nodes[OAK].begins, 1);
}

static void an_old_route_is_no_successor(void **state)
{
    struct net n;

    (void)state;
    begin(&n, false, false);
    elect_on(&n, ELM, ELM, ROLE_ELECTED);
    pass(&n, 100);
    n.nodes[OAK].version = 2;
    elect_on(&n, OAK, FIR, ROLE_ABLE);
    pass(&n, 3000);
    assert_int_equal(owners(&n), BIT(OAK) | BIT(ELM));
}

static void the_second_stands_in_for_a_node_that_does_not_begin(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, false);
    set_members(&n, BIT(OAK), 0);
    elect_on(&n, FIR, ELM, ROLE_RUNNER_UP);
    pass(&n, 2100);
    assert_int_equal(owners(&n), BIT(FIR));
    elect_on(&n, ELM, ELM, ROLE_ELECTED);
    pass(&n, 10);
    assert_int_equal(owners(&n), BIT(ELM));
}

/* --- steady placement --- */

static void only_an_edit_of_the_home_moves_it(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, true);
    set_homes(&n, 0);
    elect(&n, ELM, ROLE_ELIGIBLE); /* by the hash */
    pass(&n, 5000);
    assert_int_equal(n.nodes[ELM].begins, 0);
    set_homes(&n, ELM);
    elect(&n, ELM, ROLE_ELIGIBLE);
    pass(&n, 10);
    assert_int_equal(owners(&n), BIT(ELM));
    assert_int_equal(n.ms_with[0], 0);
}

static void addresses_spread_over_nodes_that_start_together(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, true);
    set_homes(&n, 0);
    n.nodes[OAK].wish.is_start = true;
    elect(&n, ELM, ROLE_ELIGIBLE);
    pass(&n, 10);
    assert_int_equal(owners(&n), BIT(ELM));
    assert_int_equal(n.ms_with[0], 0);
}

static void the_home_gets_nothing_back_after_a_partition(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, true);
    set_members(&n, 0, BIT(OAK));
    elect_on(&n, ELM, ELM, ROLE_ELECTED);
    pass(&n, 5000);
    n.nodes[OAK].partition_size = 1;
    n.nodes[ELM].partition_size = 2;
    set_members(&n, 0, 0);
    elect(&n, OAK, ROLE_ELIGIBLE);
    send_frame(&n, OAK);
    pass(&n, 100);
    assert_int_equal(owners(&n), BIT(ELM));
    pass(&n, 20000);
    assert_int_equal(owners(&n), BIT(ELM));
    assert_int_equal(n.last_frame, ELM);
    assert_int_equal(n.nodes[OAK].begins, 1);
}

/* The home joins a moment after the first speaker, or long after. */
static void speakers_that_start_together_respect_the_home(void **state)
{
    (void)state;
    for (int64_t ms = 500; ms <= 5000; ms *= 10) {
        struct net n;

        begin(&n, true, true);
        set_members(&n, BIT(OAK), 0);
        n.nodes[OAK].fsm = handover_fsm_new(true, false);
        n.nodes[ELM].wish.is_start = true;
        elect_on(&n, ELM, ELM, ROLE_ELECTED);
        pass(&n, ms);
        assert_int_equal(owners(&n), BIT(ELM));
        n.nodes[ELM].wish.is_start = ms == 500;
        set_members(&n, 0, 0);
        elect(&n, OAK, ROLE_ELIGIBLE);
        pass(&n, 3000);
        assert_int_equal(owners(&n), ms == 500 ? BIT(OAK) : BIT(ELM));
    }
}

static void without_statements_the_elected_node_remains(void **state)
{
    struct net n;

    (void)state;
    begin(&n, true, true);
    n.loss_percent = 100;
    set_homes(&n, 0);
    elect(&n, ELM, ROLE_ELIGIBLE);
    pass(&n, 2000);
    assert_int_equal(owners(&n), BIT(ELM));
    assert_in_range(n.ms_with[2], 1, 1000);
}

/* --- invariants --- */

static void disturb(struct net *n)
{
    uint32_t i = OAK + (uint32_t)random_below(&n->random, 3);
    uint32_t first = OAK + (uint32_t)random_below(&n->random, 3);
    struct node *me = &n->nodes[i];

    if (random_below(&n->random, 6) == 0) {
        set_members(n, 0, (unsigned)random_below(&n->random, 2) << i);
        return;
    }
    me->version = 1 + random_below(&n->random, 2);
    me->partition_size = (uint16_t)random_below(&n->random, 3);
    me->wish.obstacle = (enum handover_obstacle)random_below(&n->random, OBSTACLE_IN_USE + 1);
    me->wish.unfit = (uint32_t)random_below(&n->random, NODES);
    me->wish.home = me->wish.is_steady ? (uint32_t)random_below(&n->random, NODES) : 0;
    elect_on(n, i, first, (enum handover_role)random_below(&n->random, ROLE_RUNNER_UP + 1));
}

/* Whatever came before: when the nodes agree again, one announces, and the hosts know which. */
static void chaos_ends_with_one_owner(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct net n;

        begin(&n, true, seed % 2 == 0);
        n.random = seed;
        n.loss_percent = 30;
        for (int step = 0; step < 30; step++) {
            disturb(&n);
            pass(&n, (int64_t)random_below(&n.random, step % 5 == 0 ? 300 : 5));
        }
        n.loss_percent = 0;
        set_members(&n, 0, 0);
        for (uint32_t i = OAK; i < NODES; i++) {
            n.nodes[i].version = 2;
            n.nodes[i].wish.obstacle = OBSTACLE_NONE;
            n.nodes[i].wish.unfit = n.nodes[i].wish.home = 0;
        }
        elect(&n, FIR, ROLE_ELIGIBLE);
        pass(&n, 600);
        for (uint32_t i = OAK; i < NODES; i++) {
            if ((owners(&n) & BIT(i)) != 0)
                send_frame(&n, i); /* the next round of its burst */
        }
        pass(&n, 1500);
        if (owners(&n) != BIT(n.last_frame) || (seed % 2 == 1 && owners(&n) != BIT(FIR)))
            fail_msg("seed %u: owners %#x, last frame of %u", (unsigned)seed, owners(&n),
                     n.last_frame);
    }
}

/* --- large clusters --- */

static void among_many_only_the_previous_node_is_asked(void **state)
{
    enum { PREVIOUS = 77 };
    uint32_t peers[HANDOVER_ASK_ALL_MAX + 1];
    struct handover_context c = {.now = {1},
                                 .self = 1000,
                                 .peers = peers,
                                 .peer_count = ARRAY_SIZE(peers),
                                 .has_messages = true};
    const struct handover_wish wish = {
        .role = ROLE_ELECTED, .predecessor = PREVIOUS, .was_announced = true};
    const struct handover_heard offer = {PREVIOUS, STANCE_OFFERS, VIEW_SAME, 0, 0};
    struct handover_fsm f = handover_fsm_new(true, false);
    struct handover_actions a;

    (void)state;
    for (uint32_t i = 0; i < ARRAY_SIZE(peers); i++)
        peers[i] = i + 1;
    a = handover_fsm_on_wish(&f, &c, &wish);
    assert_int_equal(f.state, HANDOVER_ASKING);
    assert_true(a.ask[0] == PREVIOUS || a.ask[1] == PREVIOUS);
    for (size_t i = 0; i < HANDOVER_ASK_ALL_MAX; i++)
        assert_false(handover_fsm_is_pending(&f, i));
    (void)handover_fsm_on_heard(&f, &c, &offer);
    assert_int_equal(f.state, HANDOVER_READY);
}

/* A new address of a Service whose others are announced waits for nothing, by BGP. */
static void a_route_follows_only_on_an_elected_node(void **state)
{
    struct net n;

    (void)state;
    begin(&n, false, false);
    assert_false(handover_fsm_may_follow(&n.nodes[ELM].fsm));
    n.nodes[ELM].wish.obstacle = OBSTACLE_PROXY_REFUSES;
    elect(&n, ELM, ROLE_ABLE);
    assert_true(handover_fsm_may_follow(&n.nodes[ELM].fsm));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_old_node_ends_when_the_new_one_has_begun),
        cmocka_unit_test(the_wait_for_the_proxy_is_bounded),
        cmocka_unit_test(a_failover_waits_for_no_proxy),
        cmocka_unit_test(the_wait_ends_when_the_old_node_fails),
        cmocka_unit_test(a_node_without_a_proxy_waits_only_while_another_serves),
        cmocka_unit_test(a_proxy_that_starts_late_gets_time_for_the_service),
        cmocka_unit_test(an_old_view_takes_nothing),
        cmocka_unit_test(an_old_view_keeps_nothing_that_it_cannot_serve),
        cmocka_unit_test(an_old_route_is_no_successor),
        cmocka_unit_test(the_second_stands_in_for_a_node_that_does_not_begin),
        cmocka_unit_test(only_an_edit_of_the_home_moves_it),
        cmocka_unit_test(addresses_spread_over_nodes_that_start_together),
        cmocka_unit_test(the_home_gets_nothing_back_after_a_partition),
        cmocka_unit_test(speakers_that_start_together_respect_the_home),
        cmocka_unit_test(without_statements_the_elected_node_remains),
        cmocka_unit_test(chaos_ends_with_one_owner),
        cmocka_unit_test(among_many_only_the_previous_node_is_asked),
        cmocka_unit_test(a_route_follows_only_on_an_elected_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
