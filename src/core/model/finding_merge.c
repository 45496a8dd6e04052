/* SPDX-License-Identifier: Apache-2.0 */
#include "model/finding_merge.h"

#include "model/problem_choice.h"

static bool is_about_port(enum cause cause)
{
    return cause == CAUSE_NEVER_ANSWERED || (cause >= CAUSE_SILENT && cause <= CAUSE_REJECTED);
}

/* The hop test knows where the packets are lost, and an ICMP error in reply to the probe says why.
 */
static const struct problem *joined(const struct problem *probe, const struct problem *hops,
                                    struct arena *a)
{
    const bool is_firewall = probe->code == PROBLEM_FIREWALL_REJECTS;
    const bool is_rejected =
        is_firewall || probe->code == PROBLEM_PORT_REJECTED || probe->code == PROBLEM_ONLY_ICMP;

    if (is_rejected && hops->code == PROBLEM_NODE_DROPS)
        return is_firewall ? PROBLEM(a, NODE_FIREWALL, hops->args[1])
                           : PROBLEM(a, NODE_REJECTS, hops->args[1]);
    if (is_firewall && hops->code == PROBLEM_POD_SILENT)
        return PROBLEM(a, FIREWALL_BEFORE_POD, hops->args[1], hops->args[2]);
    return problem_choose(hops, probe);
}

struct finding finding_merge(const struct finding *probe, const struct finding *hops,
                             struct arena *a)
{
    /* The hop test has found that no starting Pod is behind the refusal. */
    const enum cause cause =
        probe->cause == CAUSE_STARTING && hops->cause == CAUSE_REFUSED ? hops->cause : probe->cause;
    bool probe_fails = cause_outcome(cause) == OUTCOME_FAILS;
    bool is_other_port = hops->port != 0 && hops->port != probe->port;
    struct finding f = *hops;

    if (*hops->text == '\0' ||
        (cause_outcome(probe->cause) == OUTCOME_FAILS && (!is_about_port(cause) || is_other_port)))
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
        f.cause = cause;
        f.port = probe->port;
        if (probe->problem != NULL)
            f.text = arena_printf(a, "%s %s", probe->problem->cause, hops->text);
    }
    if (probe->problem != NULL && f.problem != NULL && !is_other_port)
        f.problem = joined(probe->problem, f.problem, a);
    return f;
}
