/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_verdict.h"

#include "base/text.h"
#include "model/problem_choice.h"

const char *service_state_name(enum service_state state)
{
    static const char *const names[] = {
        [SERVICE_UNTESTED] = "untested", [SERVICE_HEALTHY] = "healthy", [SERVICE_IDLE] = "idle",
        [SERVICE_DEGRADED] = "degraded", [SERVICE_BROKEN] = "broken",
    };

    return names[state];
}

/* From best to worst: accepted, only resolved, not tested, inconclusive, degraded, failed. */
static int rank_of(enum cause cause)
{
    switch (cause_outcome(cause)) {
    case OUTCOME_ANSWERS:
        return cause == CAUSE_ACCEPTED ? 0 : 1;
    case OUTCOME_UNTOLD:
        return cause == CAUSE_NOT_PROBED || cause == CAUSE_STARTING ? 2 : 3;
    case OUTCOME_FAILS:
        break;
    }
    return cause == CAUSE_DEGRADED ? 4 : 5;
}

static const struct witnessed *worst_result(const struct evidence *e)
{
    const struct witnessed *worst = NULL;

    for (size_t i = 0; i < e->result_count; i++) {
        if (worst == NULL || rank_of(e->results[i].finding.cause) > rank_of(worst->finding.cause))
            worst = &e->results[i];
    }
    return worst;
}

static const struct witnessed *result_with(const struct evidence *e, enum cause cause)
{
    for (size_t i = 0; i < e->result_count; i++) {
        if (e->results[i].finding.cause == cause)
            return &e->results[i];
    }
    return NULL;
}

static struct service_verdict stated(const struct evidence *e, enum service_state state,
                                     const char *symptom, const struct problem *problem,
                                     struct arena *a)
{
    return (struct service_verdict){.state = state,
                                    .summary = arena_printf(a, "%s%s", e->service, symptom),
                                    .problem = problem};
}

static struct service_verdict broken(const struct evidence *e, const char *symptom,
                                     const struct problem *problem, struct arena *a)
{
    return stated(e, SERVICE_BROKEN, symptom, problem, a);
}

/* --- a Service that is not announced --- */

static bool is_unreported(const struct evidence *e)
{
    return e->planned != NULL && str_eq(e->reported, "");
}

static bool is_announced(const struct evidence *e)
{
    if (e->obstacle != NULL || e->unassigned != NULL || e->unhealthy != NULL ||
        (e->no_session != NULL && e->needs_session))
        return false;
    if (e->lacks_endpoints || e->restarting != NULL) /* a report or a probe is then out of date */
        return false;
    if (is_unreported(e)) /* its speaker may not reach the API server */
        return result_with(e, CAUSE_ACCEPTED) != NULL;
    return e->planned != NULL || !str_empty(e->reported);
}

static struct service_verdict unannounced(const struct evidence *e, struct arena *a)
{
    const struct problem *no_endpoints = e->no_endpoints;

    if (e->unreadable != NULL)
        return (struct service_verdict){
            .is_in_doubt = true,
            .summary = arena_printf(a, "the state of %s is unknown", e->service),
            .problem = e->unreadable};
    if (e->foreign != NULL)
        return stated(e, SERVICE_UNTESTED, " has an address from another load balancer", e->foreign,
                      a);
    if (e->obstacle != NULL)
        return broken(e,
                      e->obstacle->code == PROBLEM_STATUS_CONFLICT ? " does not keep its address"
                                                                   : " is not announced",
                      e->obstacle, a);
    if (e->config_error != NULL && e->idle == NULL && no_endpoints == NULL)
        return broken(e, " is not announced", e->config_error, a);
    if (e->unassigned != NULL)
        return broken(e, " has no address yet", e->unassigned, a);
    if (e->unhealthy != NULL)
        return broken(e, " has no endpoint that passes its probe (" ANNOTATION_PROBE ")",
                      e->unhealthy, a);
    if (e->waiting != NULL)
        return broken(e, " is not announced yet", e->waiting, a);
    if (e->no_session != NULL && e->needs_session)
        return broken(e, " is not announced", e->no_session, a);
    if (e->restarting != NULL && e->loses_route)
        return broken(e, " is not announced", e->restarting, a);
    if (e->restarting != NULL)
        return stated(e, SERVICE_UNTESTED,
                      " is not announced for a moment, so clients reach it only through a cached "
                      "MAC address or a route that the router keeps",
                      e->restarting, a);
    if (is_unreported(e))
        return broken(e, " is not announced, though it should be",
                      e->why_silent != NULL ? e->why_silent : PROBLEM(a, NOT_REPORTED), a);
    if (e->idle != NULL)
        return stated(e, SERVICE_IDLE, " is idle", e->idle, a);
    if (e->lost != NULL && !e->has_node_ips)
        return broken(e, " is announced by no reachable node", e->lost, a);
    if (no_endpoints == NULL)
        no_endpoints = e->no_announcer != NULL && e->no_announcer->code != PROBLEM_NO_ENDPOINT
                           ? e->no_announcer
                           : PROBLEM(a, NO_READY_ENDPOINT);
    return broken(e, e->has_node_ips ? " does not answer" : ": no node announces it", no_endpoints,
                  a);
}

/* --- a Service that is announced --- */

static const char *announcement(const struct evidence *e, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    if (e->has_node_ips)
        return arena_printf(a, "%s uses the IPs of %s", e->service, e->planned);
    text_printf(&t, "%s is announced", e->service);
    if (e->reported == NULL)
        text_printf(&t, ": %s", e->planned);
    else
        text_printf(&t, " %s", *e->reported != '\0' ? e->reported : "without a report of its node");
    if (e->no_session != NULL)
        text_add(&t, " (no BGP session is established)");
    return arena_strdup(a, text_str(&t));
}

static bool fits(const struct suspect *s, const struct finding *f)
{
    if (s->when == IF_UNRESOLVED || f->cause == CAUSE_UNRESOLVED)
        return s->when == IF_UNRESOLVED && f->cause == CAUSE_UNRESOLVED;
    if (s->when == IF_REFUSED)
        return f->cause == CAUSE_REFUSED && (f->port == 0 || f->port == s->port);
    if (s->when == IF_REJECTED)
        return f->cause == CAUSE_REJECTED || f->problem->code == PROBLEM_ONLY_ICMP ||
               f->problem->code == PROBLEM_NODE_REJECTS ||
               f->problem->code == PROBLEM_PROXY_WITHOUT_RULES;
    return s->when == IF_PORT_FAILS || (f->cause != CAUSE_REFUSED && f->cause != CAUSE_DEGRADED);
}

/* The most specific cause of a failed probe. The other possible ones become evidence. */
static const struct problem *cause_of(const struct evidence *e, const struct finding *f,
                                      struct arena *a)
{
    const struct suspect *likely = e->suspects;
    const struct problem *p = f->problem;

    while (likely != NULL && !(fits(likely, f) && problem_is_narrowed_by(p, likely->problem)))
        likely = likely->next;
    if (e->partial_defect != NULL)
        p = e->partial_defect;
    else if (likely != NULL)
        p = likely->problem;
    else if (p->code == PROBLEM_PORT_REFUSES) /* the summary says that */
        p = PROBLEM(a, NOT_LISTENING, p->args[2]);
    if (!str_eq(f->text, p->text))
        p = problem_with(p, f->text, a);
    for (const struct suspect *s = e->suspects; s != NULL; s = s->next) {
        if (!str_eq(s->problem->text, p->text) && fits(s, f))
            p = problem_with(p, arena_printf(a, "Another possible cause: %s", s->problem->text), a);
    }
    return p;
}

static struct service_verdict failed_probe(const struct evidence *e, const struct finding *f,
                                           struct arena *a)
{
    if (cause_is_conflict(f->cause))
        return broken(e, " does not answer reliably",
                      f->cause == CAUSE_GOSSIP && e->split != NULL
                          ? problem_with(e->split, f->text, a)
                          : f->problem,
                      a);
    if (f->cause == CAUSE_DEGRADED)
        return stated(e, SERVICE_DEGRADED, " is degraded", cause_of(e, f, a), a);
    if (f->cause != CAUSE_REFUSED)
        return broken(e, " does not answer", cause_of(e, f, a), a);
    return broken(e,
                  f->port != 0 ? arena_printf(a, " refuses connections at %s:%u",
                                              ip_format_host(f->ip).s, f->port)
                               : arena_printf(a, " refuses connections at %s", ip_format(f->ip).s),
                  cause_of(e, f, a), a);
}

/* --- the machine that runs the command --- */

static const struct finding *unreached_finding(const struct evidence *e)
{
    for (size_t i = 0; e->not_from_here != NULL && i < e->result_count; i++) {
        if (ip_eq(e->results[i].finding.ip, e->unreached_ip))
            return &e->results[i].finding;
    }
    return NULL;
}

static bool do_probes_fail(const struct finding *f)
{
    return f->cause == CAUSE_NEVER_ANSWERED || f->cause == CAUSE_ONLY_ROUTER;
}

/* This machine need not be a client, so its failure counts only beside other evidence. */
static bool is_unreachable(const struct evidence *e, const struct finding *f)
{
    return f != NULL && e->source_ranges == NULL && f->clients_served == 0 &&
           cause_outcome(f->cause) != OUTCOME_FAILS &&
           (do_probes_fail(f) || e->is_near || e->not_from_here == e->stale_route ||
            (e->outside != NULL && f->cause != CAUSE_ACCEPTED));
}

static struct service_verdict unreachable(const struct evidence *e, const struct finding *f,
                                          struct arena *a)
{
    const struct problem *cause = e->own_cause != NULL ? e->own_cause
                                  : e->outside != NULL ? e->outside
                                  : do_probes_fail(f)  ? cause_of(e, f, a)
                                                       : e->not_from_here;

    return stated(
        e, f->clients_served > 0 ? SERVICE_DEGRADED : SERVICE_BROKEN,
        arena_printf(a, " is not reachable at %s%s", ip_format(f->ip).s,
                     do_probes_fail(f) && e->own_cause == NULL ? "" : " from this machine"),
        cause, a);
}

/* --- Pods that are starting --- */

/* Unless no other Pod serves, a single success says nothing about the failing one. */
static bool does_failing_pod_answer(const struct evidence *e, const struct witnessed *worst)
{
    const struct finding *f = worst != NULL ? &worst->finding : NULL;

    return e->lacks_serving ||
           (f != NULL && f->cause == CAUSE_ACCEPTED && f->tried > 0 && f->passed == f->tried);
}

/* Whether nothing but an unready Pod may stand between clients and the Service. The refusals of
 * probes were judged by diagnose/plan_unready.h. */
static bool is_starting(const struct evidence *e, const struct witnessed *worst)
{
    const enum cause cause = worst != NULL ? worst->finding.cause : CAUSE_NOT_PROBED;

    if (e->starting == NULL || e->partial_defect != NULL || e->own_cause != NULL ||
        cause_outcome(cause) == OUTCOME_FAILS || cause == CAUSE_NEVER_ANSWERED)
        return false;
    if (e->not_from_here != NULL)
        return e->is_refused_here && (e->overdue == NULL || cause == CAUSE_STARTING);
    if (cause != CAUSE_STARTING && e->avoids_unready && e->reported == NULL)
        return false;
    if (cause == CAUSE_STARTING ||
        (e->failing != NULL && e->doubt == NULL && !does_failing_pod_answer(e, worst)))
        return true;
    return cause != CAUSE_ACCEPTED && !e->is_reached_from_here && e->doubt == NULL;
}

/* --- a Service without a known failure --- */

struct ending {
    const char *end; /* of the summary */
    const struct problem *problem;
    bool is_healthy;
};

static struct ending ending_of(const struct evidence *e, const struct witnessed *worst,
                               struct arena *a)
{
    const struct finding *f = &worst->finding;
    const bool is_reached = e->is_reached_from_here && e->not_from_here == NULL;
    /* Without a second live node, no probe can show whether the router still uses a dead one. */
    const struct problem *doubt =
        e->stale_route != NULL && f->cause != CAUSE_ACCEPTED ? e->stale_route : e->doubt;
    const bool is_isolated = f->problem != NULL && f->problem->code == PROBLEM_PORTS_ISOLATED &&
                             e->not_from_here == NULL && e->doubt == NULL &&
                             e->no_announcer == NULL;

    if (f->cause == CAUSE_NEVER_ANSWERED && !is_reached && f->clients_served > 0 &&
        worst->interval_ms == 0) /* seen just now */
        return (struct ending){.end = ", and answers clients", .problem = f->problem};
    if ((f->cause == CAUSE_NEVER_ANSWERED || is_isolated) && !is_reached)
        return (struct ending){
            .end = arena_printf(
                a, ", but it does not respond to probes from node %s, so test it from a client",
                worst->node),
            .problem = e->outside != NULL ? e->outside : cause_of(e, f, a)};
    if (e->not_from_here != NULL && !(e->source_ranges != NULL && f->clients_served > 0))
        return (struct ending){.end = f->cause == CAUSE_ACCEPTED
                                          ? "; it responds to nodes, but not to this machine"
                                          : "; it does not respond to this machine",
                               .problem = e->not_from_here};
    if (doubt != NULL)
        return (struct ending){.end = ", but clients may be affected", .problem = doubt};
    if (e->no_announcer != NULL)
        return (struct ending){.end = ", but that report may be out of date",
                               .problem = e->no_announcer};
    if (is_reached)
        return (struct ending){.end = e->unused_ports != NULL
                                          ? ", and answers this machine, but not on every port"
                                          : ", and answers this machine",
                               .is_healthy = true};
    if (f->cause == CAUSE_RESOLVED)
        return (struct ending){
            .end = arena_printf(a, "; it responds to %s, but its ports were not tested",
                                f->ip.family == IP_V4 ? "ARP" : "NDP"),
            .problem = e->source_ranges != NULL ? PROBLEM(a, SOURCE_RANGES, e->source_ranges)
                                                : PROBLEM(a, NO_TCP_PORT, e->other_protocol)};
    if (f->cause != CAUSE_ACCEPTED && f->cause != CAUSE_NOT_PROBED && e->outside != NULL)
        return (struct ending){.end = "; the test was inconclusive", .problem = e->outside};
    if (f->cause != CAUSE_ACCEPTED)
        return (struct ending){.end = f->cause == CAUSE_NOT_PROBED ? "; it was not tested"
                                                                   : "; the test was inconclusive",
                               .problem = f->problem};
    if (e->no_clients != NULL)
        return (struct ending){.end = ", and answers probes from nodes", .problem = e->no_clients};
    return (struct ending){.end = ", and answers", .is_healthy = true};
}

static struct ending unready_ending(const struct evidence *e, const struct witnessed *worst)
{
    const struct problem *p = worst != NULL ? worst->finding.problem : NULL;

    if (p == NULL || (p->code != PROBLEM_POD_STARTING && p->code != PROBLEM_POD_NOT_READY))
        p = e->starting; /* no test has shown which Pod refuses */
    if (e->failing != NULL)
        return (struct ending){.end = ", but one of its Pods is failing", .problem = e->failing};
    if (p->code == PROBLEM_POD_NOT_READY)
        return (struct ending){.end = ", but one of its Pods is terminating", .problem = p};
    if (e->overdue != NULL)
        return (struct ending){.end = ", but a Pod stays unready", .problem = e->overdue};
    return (struct ending){.end = ", and its Pods are starting", .problem = p};
}

static struct service_verdict unharmed(const struct evidence *e, struct ending r, struct arena *a)
{
    return (struct service_verdict){
        .state = r.is_healthy ? SERVICE_HEALTHY : SERVICE_UNTESTED,
        .summary = arena_printf(
            a, "%s%s%s%s", announcement(e, a), r.end,
            r.is_healthy && e->other_protocol != NULL
                ? arena_printf(a, " on TCP; its %s ports were not tested", e->other_protocol)
                : "",
            !r.is_healthy || e->starting == NULL ? ""
            : e->lacks_serving                   ? ", but its Pods are not ready"
                                                 : ", but not all of its Pods are ready"),
        .problem = r.problem,
    };
}

/* No connection is known to have succeeded. */
static bool is_unserved(const struct evidence *e, const struct witnessed *worst)
{
    const struct finding *f = worst != NULL ? &worst->finding : &(struct finding){0};
    const bool is_partial = f->cause == CAUSE_STARTING || f->cause == CAUSE_DEGRADED;

    return !e->is_reached_from_here && f->cause != CAUSE_ACCEPTED && f->clients_served == 0 &&
           !(is_partial && f->passed > 0);
}

static struct service_verdict announced(const struct evidence *e, const struct witnessed *worst,
                                        struct arena *a)
{
    const struct finding *unreached = unreached_finding(e);
    struct service_verdict v;

    if (e->defect != NULL)
        return broken(e, " does not answer", e->defect, a);
    if (e->needs_ports && is_unserved(e, worst))
        return broken(e, " does not answer", e->portless, a);
    if (e->stranded != NULL && is_unserved(e, worst))
        return broken(e, " is announced, but none of its Pods serves", e->stranded, a);
    if (e->failing != NULL && e->lacks_serving && is_unserved(e, worst))
        return broken(e, " is announced, but none of its Pods serves", e->failing, a);
    if (is_starting(e, worst)) {
        v = unharmed(e, unready_ending(e, worst), a);
        v.is_starting = true;
        return v;
    }
    if (unreached != NULL && e->own_cause != NULL)
        return unreachable(e, unreached, a);
    if (worst != NULL && cause_outcome(worst->finding.cause) == OUTCOME_FAILS)
        return failed_probe(e, &worst->finding, a);
    if (e->partial_defect != NULL)
        return stated(e, SERVICE_DEGRADED, " is degraded", e->partial_defect, a);
    if (e->stale_route != NULL && result_with(e, CAUSE_NEVER_ANSWERED) != NULL)
        return stated(e, SERVICE_DEGRADED, " is degraded", e->stale_route, a);
    if (is_unreachable(e, unreached))
        return unreachable(e, unreached, a);
    if (e->gateway != NULL)
        return stated(e, SERVICE_DEGRADED, " is degraded", e->gateway, a);
    return unharmed(
        e,
        worst != NULL
            ? ending_of(e, worst, a)
            : (struct ending){.end = "", .problem = e->doubt != NULL ? e->doubt : e->untestable},
        a);
}

/* --- the whole verdict --- */

static void add_note(struct service_verdict *v, const char *text)
{
    if (text != NULL && v->note_count < VERDICT_NOTES_MAX)
        v->notes[v->note_count++] = text;
}

static void add_notes(struct service_verdict *v, const struct evidence *e, struct arena *a)
{
    if (v->is_starting && e->not_from_here != NULL)
        add_note(v, "This machine cannot connect yet");
    if (e->scaled_down != NULL && v->state != SERVICE_HEALTHY)
        add_note(v, arena_printf(a, "%s is scaled to zero", e->scaled_down));
    if (e->next_hop != NULL)
        add_note(v, arena_printf(a, "Possibly related: %s", e->next_hop->text));
    if (e->failing != NULL &&
        (v->state == SERVICE_HEALTHY ||
         (v->state == SERVICE_UNTESTED && e->avoids_unready && !v->is_starting)))
        add_note(v, e->failing->brief);
    if (e->may_await_own_ip && v->problem == e->no_endpoints)
        add_note(v, "If these Pods need the Service's IP to become ready, set "
                    "publishNotReadyAddresses: true on the Service");
    if (v->state != SERVICE_DEGRADED) /* the one probe of a port may have been unlucky */
        add_note(v, e->unused_ports);
    if (v->announced && v->state != SERVICE_HEALTHY && e->source_ranges != NULL &&
        (v->problem == NULL || v->problem->code != PROBLEM_SOURCE_RANGES))
        add_note(v, arena_printf(a, "Only clients in %s may connect (loadBalancerSourceRanges)",
                                 e->source_ranges));
    if (v->cause != CAUSE_GOSSIP && v->state != SERVICE_IDLE && e->split != NULL)
        add_note(v, arena_printf(a, "Warning: %s", e->split->brief));
    if (v->announced && e->config_error != NULL)
        add_note(v, arena_printf(a, "Warning: %s", e->config_error->brief));
    if (e->ignored != NULL)
        add_note(v, arena_printf(a, "Warning: %s", e->ignored));
}

static const char *one_line(const struct service_verdict *v, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    text_add(&t, v->summary);
    if (v->problem != NULL)
        text_printf(&t, ": %s", v->problem->brief);
    for (size_t i = 0; i < v->note_count; i++)
        text_printf(&t, ". %s", v->notes[i]);
    return arena_strdup(a, text_str(&t));
}

struct service_verdict verdict_of(const struct evidence *e, struct arena *a)
{
    const struct witnessed *held = result_with(e, CAUSE_HELD), *worst = worst_result(e);
    struct service_verdict v;

    if (held != NULL) {
        v = broken(e, " is not announced", held->finding.problem, a);
        v.cause = CAUSE_HELD;
    } else if (is_announced(e)) {
        v = announced(e, worst, a);
        if (v.state < SERVICE_DEGRADED && e->absent_part != NULL)
            v = stated(e, SERVICE_DEGRADED,
                       arena_printf(a, " is announced, but %s is not", e->absent_part),
                       e->why_absent, a);
        v.announced = true;
        v.cause = worst != NULL ? worst->finding.cause : CAUSE_NOT_PROBED;
    } else {
        v = unannounced(e, a);
    }
    v.is_unreported = is_unreported(e);
    add_notes(&v, e, a);
    v.text = one_line(&v, a);
    return v;
}
