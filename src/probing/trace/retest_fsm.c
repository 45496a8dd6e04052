/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   verdict                      result                        next test
 *   a failure                    kept; counts the second time  after 5 s, then every interval
 *   probes are blocked, or lost  kept                          every interval while probes fail
 *   a starting Pod refuses       kept                          every interval
 *   inconclusive, up to 3 times  unchanged                     after 5 s
 *   anything else                none                          at the next doubt, with a backoff
 *
 * While a result does not change, the interval doubles. Each test sends dozens of SYNs, which a
 * rate limit would deduct from those of clients.
 */
#include "trace/retest_fsm.h"

#define CONFIRM_NS (5 * NS_PER_SEC)

enum { INCONCLUSIVE_MAX = 3 };
enum { REPEATS_MAX = 2 }; /* doublings: 4 intervals */
enum { BACKOFF_MAX = 6 }; /* doublings: 63 intervals */

void retest_hint(struct retest *r, enum retest_hint hint, struct mono now)
{
    if (hint == HINT_PASSED) {
        if (r->has_result && r->is_seen_by_probes)
            *r = (struct retest){0};
        return;
    }
    if (hint == HINT_STARTED) {
        if (r->cause == CAUSE_STARTING)
            *r = (struct retest){0};
        return;
    }
    /* The refusals of a starting Pod must not hide another failure. */
    if (hint == HINT_MOVED || (hint == HINT_FAILED && r->cause == CAUSE_STARTING)) {
        r->quiet_until = (struct mono){0};
        r->due = r->has_result ? now : (struct mono){0};
        return;
    }
    if (!r->has_result && !mono_is_set(r->due) &&
        (hint == HINT_FAILED || !mono_is_set(r->quiet_until) || mono_is_due(r->quiet_until, now)))
        r->due = now;
}

bool retest_is_passive(const struct retest *r)
{
    return r->has_result && r->cause == CAUSE_NEVER_ANSWERED;
}

static void back_off(struct retest *r, const struct retest_context *c)
{
    if (r->has_result) {
        *r = (struct retest){0};
    } else if (!c->is_requested) {
        r->due = (struct mono){0};
        r->quiet_until = mono_add(c->now, c->interval_ns * ((1 << r->false_alarms) - 1));
        r->false_alarms += r->false_alarms < BACKOFF_MAX;
    }
}

/* For example, the capture did not start. That does not show that a failure has ended. */
static bool is_inconclusive(const struct path_verdict *v)
{
    return v->finding.cause == CAUSE_NOT_PROBED ||
           (v->finding.cause == CAUSE_NEVER_ANSWERED && !v->is_seen_by_probes);
}

bool retest_end(struct retest *r, const struct path_verdict *v, const struct retest_context *c)
{
    int64_t interval_ns = c->interval_ns > CONFIRM_NS ? c->interval_ns : CONFIRM_NS;
    bool fails = cause_outcome(v->finding.cause) == OUTCOME_FAILS;
    const bool is_starting = v->finding.cause == CAUSE_STARTING;
    const bool is_kept = fails || (is_starting ? c->may_refuse : v->is_seen_by_probes);
    /* Refusals that are no longer excused count as the first of two failures. */
    const bool had_failed =
        cause_outcome(r->cause) == OUTCOME_FAILS || (r->cause == CAUSE_STARTING && !c->may_refuse);
    bool replaces = fails || !retest_is_passive(r), is_first = !r->has_result;
    const unsigned repeats = c->is_unchanged ? r->repeats + (r->repeats < REPEATS_MAX) : 0;

    if (is_inconclusive(v) && (had_failed || r->cause == CAUSE_STARTING) &&
        r->inconclusive++ < INCONCLUSIVE_MAX) {
        r->due = mono_add(c->now, CONFIRM_NS);
        return false;
    }
    if (replaces && !is_kept) {
        back_off(r, c);
        return false;
    }
    if (replaces)
        *r = (struct retest){.has_result = true,
                             .is_confirmed = !fails || had_failed,
                             .is_seen_by_probes = v->is_seen_by_probes,
                             .cause = v->finding.cause};
    r->repeats = repeats;
    r->due = (struct mono){0};
    if (fails || is_starting || c->do_probes_fail || is_first)
        r->due = mono_add(c->now, r->is_confirmed ? interval_ns << repeats : CONFIRM_NS);
    return replaces;
}

enum cause retest_cause(const struct retest *r, bool do_probes_fail)
{
    return r->is_confirmed || do_probes_fail ? r->cause : CAUSE_NOT_PROBED;
}
