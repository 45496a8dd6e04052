/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_backends.h"

#include "diagnose/plan_answers.h"
#include "diagnose/workloads.h"
#include "model/selector.h"

#define LABEL_PROXY_NAME "service.kubernetes.io/service-proxy-name"

enum { NODES_CHECKED = 16 }; /* of those that announce a Service by BGP */

static void add_suspect(struct plan_steps *h, const char *text)
{
    const char *before = h->evidence.suspects;

    h->evidence.suspects =
        arena_printf(h->arena, "%s%sPossible cause: %s", before != NULL ? before : "",
                     before != NULL ? ". " : "", text);
}

static bool has_ready(const struct endpoint_slice *slice)
{
    for (size_t i = 0; i < slice->endpoint_count; i++) {
        if (decide_endpoint(&slice->endpoints[i]).counts)
            return true;
    }
    return false;
}

bool plan_has_ready_endpoint(struct object_list slices)
{
    for (size_t i = 0; i < slices.count; i++) {
        if (has_ready(&slices.items[i]->slice))
            return true;
    }
    return false;
}

/* --- a Service without ready endpoints --- */

/* "Deployment web" for a workload whose Pods the Service selects, or NULL. */
static const char *find_workload(const struct view *v, bool has_replicas, struct arena *a)
{
    for (enum workload_list list = LIST_DEPLOYMENTS; list <= LIST_STATEFUL_SETS; list++) {
        const json_t *all = workloads_list(v->plan, list, v->service, a);

        for (size_t i = 0; i < json_array_size(all); i++) {
            const json_t *w = json_array_get(all, i);

            if ((json_integer_value(workload_at(w, "spec.replicas")) > 0) == has_replicas &&
                workload_has_labels(workload_at(w, "spec.template.metadata.labels"),
                                    &v->service->service.selector))
                return arena_printf(a, "%s %s",
                                    list == LIST_DEPLOYMENTS ? "Deployment" : "StatefulSet",
                                    workload_text(w, "metadata.name"));
        }
    }
    return NULL;
}

static bool has_ended(const json_t *pod)
{
    const char *phase = workload_text(pod, "status.phase");

    return workload_at(pod, "metadata.deletionTimestamp") != NULL || str_eq(phase, "Succeeded") ||
           str_eq(phase, "Failed");
}

static const char *pod_problem(const json_t *pod, struct arena *a)
{
    const char *name = workload_text(pod, "metadata.name"), *problem = workload_pod_problem(pod, a);
    CLEANUP(text_done) struct text line = {0};

    if (problem == NULL)
        return NULL;
    text_add_one_line(&line, problem);
    return arena_printf(a, "Pod %s %s. Run `kubectl describe pod -n %s %s`", name, text_str(&line),
                        workload_text(pod, "metadata.namespace"), name);
}

static const json_t *first_live(const json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        if (!has_ended(json_array_get(pods, i)))
            return json_array_get(pods, i);
    }
    return NULL;
}

static void explain_no_pods(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const char *active = find_workload(v, true, h->arena),
               *idle = find_workload(v, false, h->arena);
    const char *namespace = v->service->meta.namespace;
    CLEANUP(text_done) struct text labels = {0};

    selector_print_short(&labels, &(struct selector){.labels = v->service->service.selector});
    if (active == NULL && idle != NULL)
        h->evidence.idle = arena_printf(h->arena, "%s is scaled to zero", idle);
    else if (json_array_size(pods) > 0)
        h->evidence.no_endpoints = pod_problem(json_array_get(pods, 0), h->arena);
    else if (pods != NULL && active != NULL)
        h->evidence.no_endpoints = arena_printf(
            h->arena,
            "%s has not created any Pod. Run `kubectl get events -n %s` to see whether a quota or an admission rule prevents it",
            active, namespace);
    else if (pods != NULL)
        h->evidence.no_endpoints = arena_printf(
            h->arena,
            "no Pod has the labels %s. Compare the selector of the Service with `kubectl get pods -n %s --show-labels`",
            text_str(&labels), namespace);
}

static void explain_no_endpoints(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const json_t *pod = first_live(pods);
    const char *node = workload_text(pod, "spec.nodeName");

    if (pod == NULL)
        explain_no_pods(h, v, pods);
    else if (string_list_has(&v->plan->reports.silent, node))
        h->evidence.lost = node_reports_trouble(&v->plan->reports, node, h->arena);
    else
        h->evidence.no_endpoints = pod_problem(pod, h->arena);
    if (h->evidence.no_endpoints != NULL)
        plan_step_add(h, "endpoint", MARK_BROKEN, "%s", h->evidence.no_endpoints);
    for (size_t i = 0; h->evidence.idle != NULL && i < h->count; i++) {
        if (h->items[i].mark == MARK_BROKEN)
            h->items[i].mark = MARK_ATTENTION;
    }
}

/* --- ports --- */

enum port_listing { NO_PORTS, OTHER_PORTS, PORT_LISTED };

/* The proxy pairs the ports of a Service and its EndpointSlices by name and protocol. */
static enum port_listing listing_of(struct object_list slices, const struct service_port *port)
{
    enum port_listing found = NO_PORTS;

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;
        size_t count = has_ready(slice) ? slice->port_count : 0;

        for (size_t k = 0; k < count; k++) {
            if (str_eq(slice->ports[k].name, port->name) &&
                str_eq(slice->ports[k].protocol, port->protocol))
                return PORT_LISTED;
            found = OTHER_PORTS;
        }
    }
    return found;
}

struct declared {
    const char *text; /* "8080/TCP (http), 53/UDP" */
    bool has_protocol, has_port;
};

static struct declared declared_by(const json_t *pod, const char *protocol, unsigned target,
                                   struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    struct declared d = {0};

    for (size_t i = 0; workload_pod_container(pod, i) != NULL; i++) {
        const json_t *ports = workload_at(workload_pod_container(pod, i), "ports");

        for (size_t k = 0; k < json_array_size(ports); k++) {
            const json_t *port = json_array_get(ports, k);
            unsigned number = (unsigned)json_integer_value(workload_at(port, "containerPort"));
            const char *its = workload_text(port, "protocol"), *name = workload_text(port, "name");

            text_printf(&t, "%s%u/%s", t.len > 0 ? ", " : "", number, its);
            if (*name != '\0')
                text_printf(&t, " (%s)", name);
            d.has_protocol |= str_eq(its, protocol);
            d.has_port |= str_eq(its, protocol) && number == target;
        }
    }
    d.text = arena_strdup(a, text_str(&t));
    return d;
}

static bool has_tcp_port(const struct service *s)
{
    for (size_t i = 0; i < s->port_count; i++) {
        if (str_eq(s->ports[i].protocol, "TCP"))
            return true;
    }
    return false;
}

/* A container may listen on a port that it does not declare, so a mismatch proves nothing. */
static void check_target(struct plan_steps *h, const struct service *s,
                         const struct service_port *port, const json_t *pod)
{
    const struct declared d = declared_by(pod, port->protocol, port->target, h->arena);
    bool is_tcp = str_eq(port->protocol, "TCP");
    const char *text;

    if (pod == NULL || port->target == 0 || d.has_port)
        return;
    text =
        arena_printf(h->arena, "port %u has targetPort %u/%s, but Pod %s declares %s%s", port->port,
                     port->target, port->protocol, workload_text(pod, "metadata.name"),
                     *d.text != '\0' ? "only " : "no ports", d.text);
    if (*d.text == '\0') {
        h->evidence.if_refused =
            h->evidence.if_refused != NULL
                ? "check that the Pods listen on the targetPort of each port"
                : arena_printf(h->arena, "check that the Pods listen on targetPort %u",
                               port->target);
        return;
    }
    add_suspect(h, text);
    if (is_tcp ? s->source_ranges.count == 0 : !d.has_protocol && has_tcp_port(s))
        return; /* probes decide, or the Pod declares only its TCP ports */
    h->evidence.doubt =
        arena_printf(h->arena, "%s; set targetPort to the port on which the Pods listen", text);
    plan_step_add(h, "port", MARK_ATTENTION, "%s", text);
}

/* Why port `i` of the Service leads nowhere, or NULL. */
static const char *port_defect(const struct view *v, size_t i, const json_t *pod, struct arena *a)
{
    const struct service_port *port = &v->service->service.ports[i];
    const enum port_listing listing = listing_of(v->slices, port);
    const char *name, *declared;
    const json_t *service;

    if (listing == PORT_LISTED)
        return NULL;
    service = json_array_get(workloads_list(v->plan, LIST_SERVICE, v->service, a), 0);
    name = workload_text(json_array_get(workload_at(service, "spec.ports"), i), "targetPort");
    declared = declared_by(pod, port->protocol, 0, a).text;
    if (*name != '\0')
        return arena_printf(
            a, "port %u has targetPort \"%s\", but no ready Pod has a %s port with that name%s%s",
            port->port, name, port->protocol, *declared != '\0' ? ". The Pods declare " : "",
            declared);
    if (listing == OTHER_PORTS)
        return arena_printf(
            a,
            "port %u has no endpoints, because no EndpointSlice lists a %s port with the name \"%s\"",
            port->port, port->protocol, port->name);
    return NULL;
}

static void explain_ports(struct plan_steps *h, const struct view *v, const json_t *pod)
{
    const struct service *s = &v->service->service;
    const char *defect = NULL;
    size_t defects = 0;

    for (size_t i = 0; i < s->port_count; i++) {
        const char *text = port_defect(v, i, pod, h->arena);

        if (text == NULL) {
            check_target(h, s, &s->ports[i], pod);
            continue;
        }
        plan_step_add(h, "port", MARK_BROKEN, "%s", text);
        defect = text;
        defects++;
    }
    if (defect != NULL && defects == s->port_count)
        h->evidence.defect = defect;
    else if (defect != NULL)
        h->evidence.partial_defect = defect;
}

/* --- possible causes of a failed probe --- */

static bool restricts_any(const json_t *policy, const json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        if (workload_is_restricted(json_array_get(pods, i), policy))
            return true;
    }
    return false;
}

static void suspect_policies(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const json_t *all = workloads_list(v->plan, LIST_POLICIES, v->service, h->arena);
    const char **names = arena_calloc(h->arena, json_array_size(all), sizeof(*names));
    CLEANUP(text_done) struct text t = {0};
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (restricts_any(json_array_get(all, i), pods))
            names[count++] = workload_text(json_array_get(all, i), "metadata.name");
    }
    text_add_names(&t, names, count);
    if (count > 0)
        add_suspect(
            h,
            arena_printf(
                h->arena,
                "the Pods are selected by NetworkPolicy %s. Run `kubectl describe networkpolicy -n %s`",
                text_str(&t), v->service->meta.namespace));
}

/* With publishNotReadyAddresses, Pods that are not ready get connections. */
static void explain_starting(struct plan_steps *h, const struct view *v, const json_t *pods)
{
    const struct endpoint *e = decide_starting_endpoint(v->slices);
    const char *problem = NULL;

    for (size_t i = 0; e != NULL && problem == NULL && i < json_array_size(pods); i++) {
        if (!has_ended(json_array_get(pods, i)))
            problem = pod_problem(json_array_get(pods, i), h->arena);
    }
    if (problem != NULL)
        h->evidence.starting =
            arena_printf(h->arena, "publishNotReadyAddresses is set, and %s", problem);
    else if (e != NULL)
        h->evidence.starting = arena_printf(
            h->arena,
            "publishNotReadyAddresses is set, and %s%s is not serving yet; wait until it is ready",
            str_empty(e->pod) ? "an endpoint" : "Pod ", str_empty(e->pod) ? "" : e->pod);
}

static void suspect_nodes(struct plan_steps *h, const struct view *v)
{
    for (size_t i = 0; i < v->slices.count; i++) {
        const struct endpoint_slice *slice = &v->slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            const char *trouble = decide_endpoint(e).counts
                                      ? node_reports_trouble(&v->plan->reports, e->node, h->arena)
                                      : NULL;

            if (trouble == NULL)
                continue;
            plan_step_add(h, "endpoint", MARK_ATTENTION,
                          "an endpoint on %s counts as ready, but %s", e->node, trouble);
            add_suspect(h, trouble);
            h->evidence.shared = trouble;
            return;
        }
    }
}

/* NULL if kube-proxy is ready on the node, or if the cluster has no such Pods. */
static const char *proxy_problem(const struct plan *p, const char *node, struct arena *a)
{
    const json_t *pods = workloads_list(p, LIST_PROXIES, NULL, a);
    const char *problem =
        "the node has no kube-proxy Pod. Run `kubectl get pods -n kube-system -l k8s-app=kube-proxy -o wide`";

    for (size_t i = 0; problem != NULL && i < json_array_size(pods); i++) {
        if (str_eq(workload_text(json_array_get(pods, i), "spec.nodeName"), node))
            problem = pod_problem(json_array_get(pods, i), a);
    }
    if (problem == NULL || json_array_size(pods) == 0 || string_list_has(&p->reports.silent, node))
        return NULL;
    return arena_printf(a, "kube-proxy is not ready on %s: %s", node, problem);
}

/* The rules of a proxy stay in the kernel, so traffic may go on without it. */
static bool suspect_proxies(struct plan_steps *h, const struct plan *p, enum object_kind kind)
{
    const struct string_list nodes = plan_reporters(p, (size_t)h->service, kind, h->arena);

    for (size_t i = 0; i < nodes.count && i < NODES_CHECKED; i++) {
        const char *problem = proxy_problem(p, nodes.items[i], h->arena);

        if (problem == NULL)
            continue;
        plan_step_add(h, "proxy", MARK_ATTENTION, "%s", problem);
        add_suspect(h, problem);
        h->evidence.shared = problem;
        return true;
    }
    return false;
}

void plan_explain_backends(struct plan_steps *h, const struct view *v)
{
    const json_t *pods = workloads_list(v->plan, LIST_PODS, v->service, h->arena);

    if (!plan_has_ready_endpoint(v->slices)) {
        h->evidence.lacks_endpoints = true;
        if (v->service->service.selector.count > 0)
            explain_no_endpoints(h, v, pods);
        return;
    }
    explain_ports(h, v, first_live(pods));
    if (label_find(&v->service->meta.labels, LABEL_PROXY_NAME) != NULL)
        add_suspect(h, "the Service has the label " LABEL_PROXY_NAME ", so kube-proxy ignores it");
    suspect_nodes(h, v);
    if (!suspect_proxies(h, v->plan, OBJ_SERVICE_L2_STATUS))
        (void)suspect_proxies(h, v->plan, OBJ_SERVICE_BGP_STATUS);
    explain_starting(h, v, pods);
    suspect_policies(h, v, pods);
}
