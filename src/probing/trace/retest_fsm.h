/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when the hops of one IP are tested, and which result is reported. Pure. */
#pragma once

#include "base/mono.h"
#include "trace/path_verdict.h"

/* What a background probe showed. */
enum retest_hint {
    HINT_PASSED,  /* at the first attempt */
    HINT_DOUBT,   /* a SYN was lost or refused */
    HINT_FAILED,  /* the same in two rounds in a row */
    HINT_MOVED,   /* another node announces the IP now, or a Pod's time to start has ended */
    HINT_STARTED, /* no Pod is starting any more */
};

/* Zeroed at first. */
struct retest {
    struct mono due;         /* of the next test; unset: none */
    struct mono quiet_until; /* doubts start no test before */
    unsigned false_alarms;
    unsigned repeats;      /* tests in a row that have not changed the result */
    unsigned inconclusive; /* tests in a row since the result */
    bool has_result, is_confirmed, is_seen_by_probes;
    enum cause cause; /* of the result */
};

void retest_hint(struct retest *r, enum retest_hint hint, struct mono now);

struct retest_context {
    int64_t interval_ns;
    bool do_probes_fail; /* the background probes count as failed */
    bool is_requested;   /* a user asked for this test */
    struct mono now;
    bool may_refuse;   /* a Pod is still starting */
    bool is_unchanged; /* the verdict is like the confirmed result */
};

/* True if the verdict replaces the previous result. */
bool retest_end(struct retest *r, const struct path_verdict *v, const struct retest_context *c);
/* The probes are known to be blocked, so the next test only observes clients. */
bool retest_is_passive(const struct retest *r);
/* The cause to report; CAUSE_NOT_PROBED for a failure that only one test has seen, and the
 * background probes have not. */
enum cause retest_cause(const struct retest *r, bool do_probes_fail);
