/* SPDX-License-Identifier: Apache-2.0 */
#include "model/finding_merge.h"

#include "model/problem.h"

static bool is_about_port(enum cause cause)
{
    return cause == CAUSE_NEVER_ANSWERED || (cause >= CAUSE_SILENT && cause <= CAUSE_REJECTED);
}

struct finding finding_merge(const struct finding *probe, const struct finding *hops,
                             struct arena *a)
{
    bool probe_fails = cause_outcome(probe->cause) == OUTCOME_FAILS;
    bool is_other_port = hops->port != 0 && hops->port != probe->port;
    struct finding f = *hops;

    if (*hops->text == '\0' || (probe_fails && (!is_about_port(probe->cause) || is_other_port)))
        return *probe;
    if (hops->cause == CAUSE_NOT_PROBED && (!is_about_port(probe->cause) || is_other_port))
        return *probe;
    f.service = probe->service;
    f.since_s = probe->since_s;
    if (hops->cause == CAUSE_ACCEPTED && probe->cause == CAUSE_ACCEPTED) {
        f.text = probe->text;
        f.problem = NULL;
    } else if (hops->cause == CAUSE_NOT_PROBED ||
               (probe_fails && (hops->cause == CAUSE_SILENT || hops->cause == CAUSE_REFUSED))) {
        f.cause = probe->cause;
        f.port = probe->port;
        if (probe->problem == NULL)
            return f;
        f.text = arena_printf(a, "%s %s", probe->problem->cause, hops->text);
        /* The hop test knows where packets are lost, but the router has said why. */
        if (probe->problem->code == PROBLEM_ROUTER_WITHOUT_ROUTE)
            f.problem = probe->problem;
    }
    return f;
}
