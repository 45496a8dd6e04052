/* SPDX-License-Identifier: Apache-2.0 */
/* Which OPEN ends up in the session, with routers that refuse it for various reasons. */
#include "bgp/bgp_offer_fsm.h"

#include "base/macro.h"
#include "bgp_fsm_script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { CLOSES = -1 };

struct router {
    int refusal;       /* the subcode of its OPEN error, or CLOSES */
    bool is_strict;    /* it refuses a full OPEN */
    bool speaks_first; /* it sends its OPEN before it refuses ours */
    bool is_modern;    /* its OPEN has optional capabilities */
    int ready_s;       /* until then, it refuses every OPEN */
};

static void refuse(struct script *s, const struct router *r, bool is_ready)
{
    const uint8_t body[] = {BGP_ERR_OPEN, (uint8_t)r->refusal};

    if (r->speaks_first && is_ready)
        script_run(s, "out:open");
    if (r->refusal != CLOSES)
        bgp_fsm_message(s->fsm, s->now, BGP_SIDE_OUT, BGP_NOTIFICATION, body, sizeof(body));
    script_run(s, r->refusal == CLOSES ? "out:eof" : "tick");
}

/* Returns the seconds until the session is established, or `limit_s`. */
static int64_t converse(struct script *s, const struct router *r, int64_t limit_s)
{
    const struct mono start = s->now;
    int64_t elapsed_s = 0;

    if (!r->is_modern)
        s->peer.caps = (struct bgp_capabilities){0};
    while (elapsed_s < limit_s) {
        const bool is_ready = elapsed_s >= r->ready_s;

        script_run(s, "connected");
        if (!is_ready || (r->is_strict && s->sent_open.caps.refresh))
            refuse(s, r, is_ready);
        else
            script_run(s, "out:open out:keepalive");
        if (bgp_fsm_state(s->fsm) == BGP_STATE_ESTABLISHED)
            return elapsed_s;
        s->now = bgp_fsm_next_dial(s->fsm);
        script_run(s, "tick");
        elapsed_s = mono_sub(s->now, start) / NS_PER_SEC;
    }
    return limit_s;
}

static void begin(struct script *s, bool is_graceful)
{
    struct bgp_fsm_options o = script_options();

    o.graceful = is_graceful;
    script_begin(s, &o, false);
    script_run(s, "start");
}

static const int refusals[] = {0, 4, 7, CLOSES};

static void a_strict_router_gets_a_plain_open(void **state)
{
    (void)state;
    for (size_t i = 0; i < 4 * ARRAY_SIZE(refusals); i++) {
        const struct router r = {refusals[i / 4], true, (i & 1) != 0, (i & 2) != 0, 0};
        const struct bgp_capabilities *c;
        struct script s;

        begin(&s, false);
        assert_in_range(converse(&s, &r, 60), 0, 15);
        c = &s.sent_open.caps;
        assert_true(c->family[BGP_IPV4] && c->as4 && bgp_fsm_agreement(s.fsm)->is_plain);
        assert_false(c->refresh || c->graceful || c->v4_over_v6);
        script_end(&s);
    }
}

/* The router is configured later than the speaker, or still has the session of its predecessor. */
static void a_late_router_gets_what_it_supports(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(refusals); i++) {
        for (int ready_s = 1; ready_s < 400; ready_s += 1 + ready_s / 8) {
            const struct router r = {refusals[i / 2], (i & 1) != 0, false, true, ready_s};
            struct script s;

            begin(&s, false);
            assert_in_range(converse(&s, &r, 3600), ready_s, ready_s + 720);
            assert_int_equal(bgp_fsm_agreement(s.fsm)->is_plain, r.is_strict);
            script_end(&s);
        }
    }
}

static void other_errors_change_nothing(void **state)
{
    const struct router r = {.refusal = BGP_OPEN_BAD_AS, .is_strict = true};
    struct script s;

    (void)state;
    begin(&s, false);
    assert_int_equal(converse(&s, &r, 600), 600);
    script_end(&s);
}

static void graceful_restart_is_given_up_only_after_an_error(void **state)
{
    struct router r = {.refusal = CLOSES, .is_strict = true, .is_modern = true};
    struct script s;

    (void)state;
    begin(&s, true);
    assert_int_equal(converse(&s, &r, 600), 600);
    r.refusal = BGP_OPEN_NO_CAPABILITY;
    assert_in_range(converse(&s, &r, 600), 0, 599);
    assert_false(bgp_fsm_agreement(s.fsm)->keeps_routes);
    script_run(&s, "bfd-down");
    assert_int_equal(s.sent_error.subcode, BGP_CEASE_BFD_DOWN); /* no Hard Reset */
    script_end(&s);
}

/* The router may have been upgraded. */
static void the_next_session_begins_with_a_full_open(void **state)
{
    const struct router r = {.refusal = BGP_OPEN_NO_CAPABILITY, .is_strict = true};
    struct script s;

    (void)state;
    begin(&s, false);
    assert_in_range(converse(&s, &r, 60), 0, 1);
    script_run(&s, "out:eof wait=2 connected");
    assert_true(s.sent_open.caps.refresh);
    script_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_strict_router_gets_a_plain_open),
        cmocka_unit_test(a_late_router_gets_what_it_supports),
        cmocka_unit_test(other_errors_change_nothing),
        cmocka_unit_test(graceful_restart_is_given_up_only_after_an_error),
        cmocka_unit_test(the_next_session_begins_with_a_full_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
