/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_verdict.h"

#include "base/text.h"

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
        return cause == CAUSE_NOT_PROBED ? 2 : 3;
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

static struct service_verdict failure(const struct evidence *e, enum service_state state,
                                      const char *symptom, const char *reason, struct arena *a)
{
    return (struct service_verdict){
        .state = state,
        .summary = arena_printf(a, "%s%s", e->service, symptom),
        .detail = reason,
        .reason = reason,
    };
}

static struct service_verdict broken(const struct evidence *e, const char *symptom,
                                     const char *reason, struct arena *a)
{
    return failure(e, SERVICE_BROKEN, symptom, reason, a);
}

/* --- a Service that is not announced --- */

static bool is_unreported(const struct evidence *e)
{
    return e->planned != NULL && str_eq(e->reported, "");
}

static bool is_announced(const struct evidence *e)
{
    if (e->is_unassigned || e->unhealthy != NULL || (e->no_session != NULL && e->needs_session))
        return false;
    if (e->lacks_endpoints) /* a report is then out of date */
        return false;
    if (is_unreported(e)) /* its speaker may not reach the API server */
        return result_with(e, CAUSE_ACCEPTED) != NULL;
    return e->planned != NULL || !str_empty(e->reported);
}

static struct service_verdict unannounced(const struct evidence *e, struct arena *a)
{
    if (e->unreadable != NULL)
        return (struct service_verdict){
            .is_in_doubt = true,
            .summary = arena_printf(a, "the state of %s is unknown", e->service),
            .detail = arena_printf(
                a,
                "this account may not list %s objects. Bind the ClusterRole steellb-viewer to it",
                e->unreadable)};
    if (e->obstacle != NULL)
        return broken(e, " is not announced", e->obstacle, a);
    if (e->config_error != NULL && e->idle == NULL && e->no_endpoints == NULL)
        return broken(e, " is not announced",
                      arena_printf(a, "the configuration is invalid: %s", e->config_error), a);
    if (e->is_unassigned)
        return broken(e, " has no address yet", "check that the controller is running and ready",
                      a);
    if (e->unhealthy != NULL)
        return broken(e, " has no endpoint that passes its probe (" ANNOTATION_PROBE ")",
                      arena_printf(a, "check the servers on %s", e->unhealthy), a);
    if (e->waiting != NULL)
        return broken(
            e, " is not announced yet",
            arena_printf(a, "it will be announced when the proxy of %s forwards it", e->waiting),
            a);
    if (e->no_session != NULL && e->needs_session)
        return broken(e, " is not announced", e->no_session, a);
    if (is_unreported(e))
        return broken(e, " is not announced, though it should be",
                      e->why_silent != NULL
                          ? e->why_silent
                          : "no speaker reports it. Check that the speakers are running and ready",
                      a);
    if (e->idle != NULL)
        return (struct service_verdict){
            .state = SERVICE_IDLE,
            .summary = arena_printf(a, "%s is idle", e->service),
            .detail = e->has_node_ips ? e->idle
                                      : arena_printf(a, "%s, so no node announces it", e->idle)};
    if (e->has_node_ips)
        return broken(e, " does not answer",
                      e->no_endpoints != NULL ? e->no_endpoints : "it has no ready endpoint", a);
    if (e->lost != NULL)
        return broken(e, " is announced by no reachable node", e->lost, a);
    if (e->no_endpoints != NULL)
        return broken(e, ": no node announces it", e->no_endpoints, a);
    return broken(e, ": no node announces it",
                  e->no_announcer != NULL ? e->no_announcer : "no node is eligible", a);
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

static const char *with_suspects(const struct evidence *e, const struct finding *f, struct arena *a)
{
    if (e->partial_defect != NULL)
        return e->partial_defect;
    if (e->suspects != NULL && f->cause != CAUSE_UNRESOLVED)
        return arena_printf(a, "%s. %s", f->text, e->suspects);
    if (e->if_unresolved != NULL && f->cause == CAUSE_UNRESOLVED)
        return arena_printf(a, "%s. Possible cause: %s", f->text, e->if_unresolved);
    if (e->if_refused != NULL && f->cause == CAUSE_REFUSED)
        return arena_printf(a, "%s (%s)", f->text, e->if_refused);
    return f->text;
}

static struct service_verdict failed_probe(const struct evidence *e, const struct finding *f,
                                           struct arena *a)
{
    if (f->cause == CAUSE_GOSSIP && e->split != NULL)
        return broken(
            e, " does not answer reliably",
            arena_printf(a, "several nodes announce %s. %s", ip_format(f->ip).s, e->split), a);
    if (cause_is_conflict(f->cause))
        return broken(e, " does not answer reliably", f->text, a);
    if (f->cause != CAUSE_DEGRADED)
        return broken(e, " does not answer", with_suspects(e, f, a), a);
    return failure(e, SERVICE_DEGRADED, " is degraded", with_suspects(e, f, a), a);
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
           (do_probes_fail(f) || e->is_near || (e->outside != NULL && f->cause != CAUSE_ACCEPTED));
}

static struct service_verdict unreachable(const struct evidence *e, const struct finding *f,
                                          struct arena *a)
{
    const char *cause = e->own_cause != NULL ? e->own_cause
                        : e->outside != NULL ? e->outside
                        : do_probes_fail(f)  ? with_suspects(e, f, a)
                                             : e->not_from_here;

    return failure(
        e, f->clients_served > 0 ? SERVICE_DEGRADED : SERVICE_BROKEN,
        arena_printf(a, " is not reachable at %s%s", ip_format(f->ip).s,
                     do_probes_fail(f) && e->own_cause == NULL ? "" : " from this machine"),
        cause, a);
}

/* --- Pods that are starting --- */

/* A Pod on the announcing node itself looks like a refusal by that node. */
static bool may_be_the_pods(const struct finding *f)
{
    for (size_t i = 0; i < f->edge_count && f->cause != CAUSE_REFUSED; i++) {
        if (f->edges[i].hop == HOP_NETWORK && f->edges[i].passed < f->edges[i].tried)
            return false;
    }
    return f->cause != CAUSE_UNRESOLVED && !cause_is_conflict(f->cause);
}

static bool is_starting(const struct evidence *e, const struct witnessed *worst)
{
    if (e->starting == NULL || e->defect != NULL || e->partial_defect != NULL ||
        e->own_cause != NULL)
        return false;
    return worst == NULL ||
           (worst->finding.cause != CAUSE_ACCEPTED && may_be_the_pods(&worst->finding));
}

/* --- a Service without a known failure --- */

struct ending {
    const char *end; /* of the summary */
    const char *detail;
    bool is_healthy;
};

static struct ending ending_of(const struct evidence *e, const struct witnessed *worst,
                               struct arena *a)
{
    const struct finding *f = &worst->finding;
    const bool is_reached = e->is_reached_from_here && e->not_from_here == NULL;

    if (f->cause == CAUSE_NEVER_ANSWERED && !is_reached && f->clients_served > 0 &&
        worst->interval_ms == 0) /* seen just now */
        return (struct ending){.end = ", and answers clients", .detail = f->text};
    if (f->cause == CAUSE_NEVER_ANSWERED && !is_reached)
        return (struct ending){
            .end = arena_printf(
                a, ", but it does not respond to probes from node %s, so test it from a client",
                worst->node),
            .detail = e->outside != NULL ? e->outside : with_suspects(e, f, a)};
    if (e->not_from_here != NULL && !(e->source_ranges != NULL && f->clients_served > 0))
        return (struct ending){.end = f->cause == CAUSE_ACCEPTED
                                          ? "; it responds to nodes, but not to this machine"
                                          : "; it does not respond to this machine",
                               .detail = e->not_from_here};
    if (e->doubt != NULL)
        return (struct ending){.end = ", but clients may be affected", .detail = e->doubt};
    if (e->no_announcer != NULL)
        return (struct ending){.end = ", but that report may be out of date",
                               .detail = e->no_announcer};
    if (is_reached)
        return (struct ending){.end = e->unused_ports != NULL
                                          ? ", and answers this machine, but not on every port"
                                          : ", and answers this machine",
                               .is_healthy = true};
    if (f->cause == CAUSE_RESOLVED)
        return (struct ending){
            .end = arena_printf(a, "; it responds to %s, but its ports were not tested",
                                f->ip.family == IP_V4 ? "ARP" : "NDP")};
    if (f->cause != CAUSE_ACCEPTED)
        return (struct ending){.end = f->cause == CAUSE_NOT_PROBED ? "; it was not tested"
                                                                   : "; the test was inconclusive"};
    if (e->no_clients != NULL)
        return (struct ending){.end = ", and answers probes from nodes"};
    return (struct ending){.end = ", and answers", .is_healthy = true};
}

static struct service_verdict unharmed(const struct evidence *e, struct ending r, struct arena *a)
{
    return (struct service_verdict){
        .state = r.is_healthy ? SERVICE_HEALTHY : SERVICE_UNTESTED,
        .summary = arena_printf(
            a, "%s%s%s", announcement(e, a), r.end,
            r.is_healthy && e->other_protocol != NULL
                ? arena_printf(a, " on TCP; its %s ports were not tested", e->other_protocol)
                : ""),
        .detail = r.detail,
    };
}

static struct service_verdict announced(const struct evidence *e, const struct witnessed *worst,
                                        struct arena *a)
{
    const struct finding *unreached = unreached_finding(e);
    struct service_verdict v;

    if (e->defect != NULL)
        return broken(e, " does not answer", e->defect, a);
    if (is_starting(e, worst)) {
        v = unharmed(
            e, (struct ending){.end = ", and its Pods are starting", .detail = e->starting}, a);
        v.is_starting = true;
        return v;
    }
    if (unreached != NULL && e->own_cause != NULL)
        return unreachable(e, unreached, a);
    if (worst != NULL && cause_outcome(worst->finding.cause) == OUTCOME_FAILS)
        return failed_probe(e, &worst->finding, a);
    if (e->partial_defect != NULL)
        return failure(e, SERVICE_DEGRADED, " is degraded", e->partial_defect, a);
    if (is_unreachable(e, unreached))
        return unreachable(e, unreached, a);
    return unharmed(e, worst != NULL ? ending_of(e, worst, a) : (struct ending){.end = ""}, a);
}

/* --- the whole verdict --- */

static void add_note(struct service_verdict *v, const char *text)
{
    if (text != NULL && v->note_count < VERDICT_NOTES_MAX)
        v->notes[v->note_count++] = text;
}

static void add_notes(struct service_verdict *v, const struct evidence *e, struct arena *a)
{
    if (v->state == SERVICE_UNTESTED && v->cause == CAUSE_ACCEPTED && e->not_from_here == NULL)
        add_note(v, e->no_clients);
    if (v->state == SERVICE_UNTESTED && v->cause == CAUSE_NEVER_ANSWERED && !v->is_starting)
        add_note(v, "A policy or tunnel that concerns only nodes looks the same");
    if (v->is_starting && e->not_from_here != NULL)
        add_note(v, "This machine cannot connect yet");
    add_note(v, e->unused_ports);
    if (v->announced && e->source_ranges != NULL)
        add_note(v, arena_printf(a, "Only clients in %s may connect (loadBalancerSourceRanges)",
                                 e->source_ranges));
    if (v->cause != CAUSE_GOSSIP && v->state != SERVICE_IDLE)
        add_note(v, e->split);
    if (v->announced && e->config_error != NULL)
        add_note(v, arena_printf(a, "The current configuration is invalid: %s", e->config_error));
    if (e->ignored != NULL)
        add_note(v, arena_printf(a, "Warning: %s", e->ignored));
}

static const char *one_line(const struct service_verdict *v, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    text_printf(&t, "%s%s%s", v->summary, *v->detail != '\0' ? ": " : "", v->detail);
    for (size_t i = 0; i < v->note_count; i++)
        text_printf(&t, ". %s", v->notes[i]);
    return arena_strdup(a, text_str(&t));
}

struct service_verdict verdict_of(const struct evidence *e, struct arena *a)
{
    const struct witnessed *held = result_with(e, CAUSE_HELD), *worst = worst_result(e);
    struct service_verdict v;

    if (held != NULL) {
        v = broken(e, " is not announced", held->finding.text, a);
        v.cause = CAUSE_HELD;
    } else if (is_announced(e)) {
        v = announced(e, worst, a);
        v.announced = true;
        v.cause = worst != NULL ? worst->finding.cause : CAUSE_NOT_PROBED;
    } else {
        v = unannounced(e, a);
    }
    v.is_unreported = is_unreported(e);
    v.detail = v.detail != NULL ? v.detail : "";
    add_notes(&v, e, a);
    v.text = one_line(&v, a);
    return v;
}
