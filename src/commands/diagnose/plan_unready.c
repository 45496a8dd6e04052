/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_unready.h"

#include "diagnose/workloads.h"

/* --- the Pods --- */

static bool is_overdue(const json_t *pod)
{
    return (workload_unready_s(pod) >= ENDPOINT_START_S || workload_was_ready(pod)) &&
           !workload_has_ended(pod);
}

static const struct problem *published(const json_t *pod, const char *why, struct arena *a)
{
    return problem_with(workload_blame(pod, why, a),
                        "It gets connections, and the IP stays announced, because the Service sets "
                        "publishNotReadyAddresses",
                        a);
}

/* `pod` is NULL if it is not known. */
static const struct problem *starting_problem(const struct endpoint *e, const json_t *pod,
                                              struct arena *a)
{
    const char *name = pod != NULL ? workload_text(pod, "metadata.name") : e->pod;
    const char *why = pod != NULL ? workload_pod_problem(pod, a) : NULL;

    if (pod != NULL && workload_has_ended(pod))
        return published(pod, why != NULL ? why : "is terminating", a);
    return problem_of_pod(PROBLEM(a, POD_STARTING,
                                  str_empty(name) ? "an endpoint" : arena_printf(a, "Pod %s", name),
                                  why != NULL ? why : "is not serving yet"),
                          name, a);
}

static const struct problem *overdue_problem(const json_t *pod, struct arena *a)
{
    CLEANUP(text_done) struct text why = {0};

    text_add(&why, "has been unready for ");
    text_add_age(&why, workload_unready_s(pod));
    text_printf(&why, ", since %s, and %s", workload_unready_since(pod),
                workload_pod_problem(pod, a));
    return published(pod, text_str(&why), a);
}

/* The problem of the first Pod that has been ready and no longer is, or NULL. */
static const struct problem *first_failed(const json_t *pods, struct arena *a)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);

        if (workload_was_ready(pod) && !workload_has_ended(pod))
            return overdue_problem(pod, a);
    }
    return NULL;
}

/* An unready Pod without an excuse, unless another one is starting. */
static const json_t *all_overdue(const json_t *pods)
{
    const json_t *found = NULL;

    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);

        if (workload_has_ended(pod) || workload_unready_s(pod) < 0 ||
            str_eq(workload_text(pod, "status.phase"), "Pending"))
            continue;
        if (!is_overdue(pod))
            return NULL;
        found = found != NULL ? found : pod;
    }
    return found;
}

/* What has happened to the node of an endpoint, if all endpoints are on lost nodes; or NULL. */
static const struct problem *stranded(const struct view *v, struct arena *a)
{
    const char *node = NULL;

    ENDPOINT_EACH (v->slices, e) {
        node = e->node;
        if (!node_reports_is_lost(&v->plan->reports, node))
            return NULL;
    }
    return node != NULL ? node_reports_trouble(&v->plan->reports, node, a) : NULL;
}

/* Whether all clients go to the Pods of the node that announces the IP by Layer 2. */
static bool has_one_node(const struct view *v)
{
    return v->owner != NULL && decide_is_local(v->decided) && v->route_count == 0 &&
           !v->decided->is_balanced && v->decided->sharing == NULL &&
           v->service->service.parts == NULL;
}

static bool has_stopped_serving(const struct endpoint *e)
{
    return endpoint_is_only_published(e) && !endpoint_is_serving(e);
}

/* No Pod is starting, but one that terminates gets connections. */
static void explain_terminating(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const struct endpoint *e = endpoint_find(v->slices, has_stopped_serving);
    const json_t *pod = e != NULL ? workload_named(pods, e->pod) : NULL;
    struct evidence *to = &h->evidence;

    if (pod == NULL)
        return;
    to->starting = published(pod, "is terminating", h->arena);
    to->lacks_serving = endpoint_find(v->slices, endpoint_is_serving) == NULL;
    if (to->lacks_serving) {
        to->stranded = stranded(v, h->arena);
        to->stranded = to->stranded != NULL ? to->stranded : to->starting;
    }
}

void plan_explain_unready(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const struct endpoint *e = endpoint_find(v->slices, endpoint_is_starting);
    const json_t *pod = e != NULL ? workload_worst_pod(pods, true, h->arena) : NULL;
    const json_t *overdue = e != NULL ? all_overdue(pods) : NULL;
    const struct problem *failed = e != NULL ? first_failed(pods, h->arena) : NULL;
    const struct endpoint *used =
        has_one_node(v) ? endpoint_find_on(v->slices, v->owner, IP_NONE, endpoint_is_starting)
                        : NULL;
    struct evidence *to = &h->evidence;

    if (!endpoint_publishes_unready(&v->service->service))
        return;
    to->avoids_unready = has_one_node(v) && endpoint_find_on(v->slices, v->owner, IP_NONE,
                                                             endpoint_is_only_published) == NULL;
    if (e == NULL) {
        explain_terminating(h, v, pods);
        return;
    }
    if (workload_pod_fails(pod))
        to->failing =
            plan_step_problem(h, "endpoint", MARK_BROKEN, workload_not_ready(pod, h->arena));
    if (overdue != NULL)
        to->overdue = overdue_problem(overdue, h->arena);
    to->starting = used != NULL && !str_empty(used->pod)
                       ? starting_problem(used, workload_named(pods, used->pod), h->arena)
                       : starting_problem(e, pod, h->arena);
    to->lacks_serving = endpoint_find(v->slices, endpoint_is_serving) == NULL;
    if (to->lacks_serving)
        to->stranded = stranded(v, h->arena);
    if (to->failing != NULL || to->stranded != NULL)
        return;
    if (to->lacks_serving)
        to->stranded = failed;
    else if (overdue == NULL) /* another Pod is starting, which must not hide this one */
        to->failing = failed;
}

/* --- their refusals --- */

/* The unready endpoint at which the connections of that edge have ended, or NULL. A Pod on the
 * announcing node itself may look like a refusal by that node. */
static const struct endpoint *unready_at(const struct path_edge *edge, struct object_list slices)
{
    struct ip ip;

    ENDPOINT_EACH (slices, e) {
        if (edge->hop != HOP_NETWORK && endpoint_is_only_published(e) &&
            (edge->hop == HOP_PROXY ? str_eq(e->node, edge->node)
                                    : endpoint_ip(&ip, e) && ip_eq(ip, edge->endpoint)))
            return e;
    }
    return NULL;
}

struct blame {
    bool is_theirs;                /* unready Pods may have caused all failures */
    const struct problem *culprit; /* the first of them that has refused, if that is known */
    const struct problem *overdue; /* one of those Pods is unready for too long */
};

static struct blame blame_by_edges(const struct finding *f, struct object_list slices,
                                   const json_t *pods, const struct plan_steps *h)
{
    struct blame b = {.is_theirs = true};

    for (const struct path_edge *edge = f->edges; edge < f->edges + f->edge_count; edge++) {
        const struct endpoint *e = edge->passed < edge->tried ? unready_at(edge, slices) : NULL;
        const json_t *pod = e != NULL ? workload_named(pods, e->pod) : NULL;

        if (edge->passed < edge->tried && f->cause != CAUSE_STARTING &&
            (e == NULL ||
             (edge->hop == HOP_PROXY && edge->passed == 0 && !h->evidence.lacks_serving)))
            return (struct blame){0};
        if (pod != NULL && b.culprit == NULL)
            b.culprit = starting_problem(e, pod, h->arena);
        if (is_overdue(pod) && b.overdue == NULL)
            b.overdue = overdue_problem(pod, h->arena);
    }
    if (b.culprit == NULL)
        b.overdue = h->evidence.overdue;
    return b;
}

static struct blame blame_of(const struct witnessed *w, const struct plan_steps *h,
                             const struct plan *p, size_t part)
{
    const struct decide_service *s = &p->services[part];
    const struct finding *f = &w->finding;
    const bool is_one_probe = w->interval_ms == 0 && f->tried == 0;

    if (f->cause != CAUSE_STARTING && f->cause != CAUSE_REFUSED && f->cause != CAUSE_DEGRADED)
        return (struct blame){0};
    if (f->edge_count == 0)
        return f->cause == CAUSE_STARTING || h->evidence.lacks_serving || is_one_probe
                   ? (struct blame){.is_theirs = true, .overdue = h->evidence.overdue}
                   : (struct blame){0};
    if (f->cause == CAUSE_DEGRADED && f->problem != NULL &&
        f->problem->code != PROBLEM_POD_REFUSES && f->problem->code != PROBLEM_NODE_REFUSES)
        return (struct blame){0};
    return blame_by_edges(f, s->slices, workloads_list(p, LIST_PODS, s->service, h->arena), h);
}

static enum cause failure_of(const struct finding *f, bool may_be_partial)
{
    if (f->cause != CAUSE_STARTING)
        return f->cause;
    return (f->tried > 0 ? f->passed > 0 : may_be_partial) ? CAUSE_DEGRADED : CAUSE_REFUSED;
}

void plan_judge_refusal(struct witnessed *w, const struct finding *reported,
                        const struct plan_steps *h, const struct plan *p, size_t part)
{
    /* The speakers excuse such Pods themselves, and also see how long none has served. */
    const bool is_judged =
        (reported->cause == CAUSE_REFUSED || reported->cause == CAUSE_DEGRADED) &&
        reported->problem != NULL;
    struct finding *f = &w->finding;
    struct blame b;

    if (h->evidence.starting == NULL) {
        if (w->interval_ms != 0) /* a report may be older than the endpoints */
            return;
        /* A terminating Pod may refuse connections before its probe fails. */
        b = f->cause == CAUSE_STARTING ? blame_of(w, h, p, part) : (struct blame){0};
        f->cause = failure_of(f, false);
        f->problem = b.culprit != NULL ? b.culprit : f->problem;
        return;
    }
    b = blame_of(w, h, p, part);
    if (b.overdue != NULL) {
        f->cause = failure_of(f, !h->evidence.lacks_serving);
        f->problem = b.overdue;
    } else if (b.is_theirs && !is_judged) {
        f->cause = CAUSE_STARTING;
        f->problem = b.culprit != NULL ? b.culprit : h->evidence.starting;
    } else if (b.culprit != NULL && b.culprit->code == PROBLEM_POD_NOT_READY) {
        f->problem = b.culprit; /* it has been terminating for too long */
    }
}
