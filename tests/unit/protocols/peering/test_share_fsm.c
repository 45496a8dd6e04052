/* SPDX-License-Identifier: Apache-2.0 */
#include "peering/share_fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define STEP_NS (250 * NS_PER_MS)

/* A lender, a session owner, and a router that accepts either when the other's session has
 * ended. */
struct node {
    struct share_fsm f;
    struct share_facts facts;
    int64_t owner_needs_ns; /* until it is accepted; INT64_MAX: never */
    int64_t yielded_ns;
};

static void step(struct node *n, struct mono now)
{
    share_fsm_step(&n->f, &n->facts, now);
    n->yielded_ns = share_fsm_defers(&n->f) ? n->yielded_ns + STEP_NS : 0;
    n->facts.has_session = !share_fsm_defers(&n->f);
    if (n->yielded_ns >= n->owner_needs_ns)
        n->facts.session_owner = SHARE_ESTABLISHED;
}

static bool has_route(const struct node *n)
{
    return n->facts.has_session || n->facts.session_owner == SHARE_ESTABLISHED;
}

/* All speakers start at once. Returns the share of an hour, in percent, without a first node. */
static unsigned run_three(struct node nodes[3], int64_t owner_needs_ns)
{
    const unsigned steps = 3600 * NS_PER_SEC / STEP_NS;
    unsigned without = 0;

    for (unsigned i = 0; i < 3; i++)
        nodes[i] = (struct node){.facts = {SHARE_DIALS, true, i}, .owner_needs_ns = owner_needs_ns};
    for (unsigned k = 1; k <= steps; k++) {
        for (unsigned i = 0; i < 3; i++)
            step(&nodes[i], (struct mono){k * STEP_NS});
        assert_true(has_route(&nodes[0]) || has_route(&nodes[1]) || has_route(&nodes[2]));
        without += !has_route(&nodes[0]);
    }
    return 100 * without / steps;
}

static void nodes_take_turns(void **state)
{
    static const int64_t needs_s[] = {1, 3, 10, 30};
    struct node nodes[3];

    (void)state;
    for (size_t k = 0; k < ARRAY_SIZE(needs_s); k++) {
        assert_in_range(run_three(nodes, needs_s[k] * NS_PER_SEC), 0, 1);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(nodes[i].f.state, SHARE_STATE_LENT);
    }
}

static void takes_the_session_back(void **state)
{
    struct node nodes[3];

    (void)state;
    assert_in_range(run_three(nodes, INT64_MAX), 1, 12);
}

static void a_restart_waits_for_no_turn(void **state)
{
    (void)state;
    for (int64_t away_s = 5; away_s <= 125; away_s += 120) {
        const struct mono back = {away_s * NS_PER_SEC};
        struct share_fsm f = {0};

        share_fsm_step(&f, &(struct share_facts){SHARE_ESTABLISHED, false, 2}, (struct mono){1});
        share_fsm_step(&f, &(struct share_facts){SHARE_ABSENT, false, 2}, (struct mono){2});
        share_fsm_step(&f, &(struct share_facts){SHARE_DIALS, true, 2}, back);
        share_fsm_step(&f, &(struct share_facts){SHARE_DIALS, true, 2}, mono_add(back, STEP_NS));
        assert_int_equal(share_fsm_defers(&f), away_s == 5);
    }
}

/* Whatever happens: it yields to a session, and otherwise only to a session owner that dials, for a
 * limited time. */
static void yields_only_for_a_reason(void **state)
{
    struct share_fsm f = {0};
    struct share_facts facts = {0};
    uint64_t random = 1;
    int64_t in_vain_ns = 0;

    (void)state;
    for (int64_t k = 1; k < 1000000; k++) {
        random = random * UINT64_C(6364136223846793005) + 1;
        if (random >> 54 == 0)
            facts.session_owner = (enum share_stance)((random >> 32) % (SHARE_OCCUPIES + 1));
        if ((random >> 40) % 64 == 0)
            facts.has_session = !facts.has_session;
        facts.has_session = facts.has_session && !share_fsm_defers(&f);
        share_fsm_step(&f, &facts, (struct mono){k * STEP_NS});
        if (facts.session_owner == SHARE_OCCUPIES)
            assert_int_equal(share_fsm_defers(&f), !facts.has_session);
        else if (facts.session_owner != SHARE_DIALS)
            assert_int_equal(share_fsm_defers(&f), facts.session_owner == SHARE_ESTABLISHED);
        in_vain_ns =
            share_fsm_defers(&f) && facts.session_owner == SHARE_DIALS ? in_vain_ns + STEP_NS : 0;
        assert_true(in_vain_ns <= SHARE_TRIAL_NS << SHARE_DOUBLINGS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_take_turns),
        cmocka_unit_test(takes_the_session_back),
        cmocka_unit_test(a_restart_waits_for_no_turn),
        cmocka_unit_test(yields_only_for_a_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
