/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_reports.h"

#include "base/text.h"
#include "decide/decide.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- the objects of MetalLB --- */

bool reported_now(struct store *s, const struct object *report, const char *node)
{
    struct object_list pods = store_list(s, OBJ_POD);
    bool has_speakers = false;

    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (!decide_pod_runs(o, report->meta.namespace, "speaker") || decide_pod_has_ended(&o->pod))
            continue;
        has_speakers = true;
        if (str_eq(o->pod.node, node) && o->meta.created_ns <= report->meta.created_ns)
            return true;
    }
    return !has_speakers;
}

bool reported_has_state(const char *image)
{
    static const char name[] = "metallb/speaker:v0.";
    const char *version = strstr(image, name);
    unsigned minor = 0, patch = 0;

    if (version == NULL || sscanf(version + strlen(name), "%u.%u", &minor, &patch) != 2)
        return true;
    return minor > 15 || (minor == 15 && patch >= 3);
}

struct string_list reported_nodes(struct store *s, enum object_kind kind,
                                  const struct meta *service, struct arena *a)
{
    struct object_list all = store_list(s, kind);
    struct string_list nodes = {.items = arena_calloc(a, all.count, sizeof(*nodes.items))};

    for (size_t i = 0; i < all.count; i++) {
        const struct service_status *status = &all.items[i]->service_status;

        if (str_eq(status->service, service->name) &&
            str_eq(status->service_namespace, service->namespace) &&
            !string_list_has(&nodes, status->node) && reported_now(s, all.items[i], status->node))
            nodes.items[nodes.count++] = status->node;
    }
    qsort(nodes.items, nodes.count, sizeof(*nodes.items), str_cmp_ptr);
    return nodes;
}

/* --- the condition of SteelLB --- */

/* The object may have outlived the Pod that wrote the report. True if the store has no Pods. */
static bool runs(struct store *s, const char *node, const char *uid)
{
    struct object_list pods = store_list(s, OBJ_POD);

    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (str_eq(o->pod.node, node) && decide_pod_runs(o, o->meta.namespace, "speaker") &&
            (*uid == '\0' || str_eq(o->meta.uid, uid)))
            return !decide_pod_has_ended(&o->pod) && o->pod.ready != TRI_FALSE;
    }
    return pods.count == 0;
}

static void add_earlier(struct node_reports *all, struct store *s, const struct meta *state,
                        struct arena *a)
{
    const char *node = label_find(&state->labels, "metallb.io/node-name");
    const char *silent = label_find(&state->annotations, DECIDE_SILENT_ANNOTATION);

    for (size_t i = 0; i < all->whole_count; i++) {
        if (str_eq(all->items[i].node, node))
            return;
    }
    if (node != NULL && silent != NULL && runs(s, node, ""))
        all->items[all->count++] = (struct node_report){node, speaker_report_of_silent(silent, a)};
}

struct node_reports node_reports_read(struct store *s, struct arena *a)
{
    struct object_list states = store_list(s, OBJ_CONFIGURATION_STATE);
    struct node_reports all = {.items = arena_calloc(a, states.count, sizeof(*all.items))};

    for (size_t i = 0; i < states.count; i++) {
        const struct configuration_state *state = &states.items[i]->configuration_state;
        struct node_report *r = &all.items[all.count];
        size_t k = 0;

        while (k < state->condition_count &&
               !str_eq(state->conditions[k].type, SPEAKER_REPORT_CONDITION))
            k++;
        r->node = label_find(&states.items[i]->meta.labels, "metallb.io/node-name");
        all.count += r->node != NULL && k < state->condition_count &&
                     speaker_report_decode(&r->report, state->conditions[k].message, a) &&
                     runs(s, r->node, r->report.pod_uid);
    }
    all.whole_count = all.count;
    for (size_t i = 0; i < states.count; i++)
        add_earlier(&all, s, &states.items[i]->meta, a);
    return all;
}

/* Two nodes probe an address that is routed. One that cannot tell adds nothing to the other. */
static bool says_more(enum cause a, enum cause b)
{
    if (cause_outcome(a) != cause_outcome(b))
        return cause_outcome(a) > cause_outcome(b);
    return a > b;
}

struct witnessed node_reports_find(const struct node_reports *r, const char *service, struct ip ip)
{
    struct witnessed found = {.finding = {.service = service, .ip = ip, .text = ""}};

    for (const struct node_report *n = r->items; n < r->items + r->count; n++) {
        for (size_t i = 0; i < n->report.finding_count; i++) {
            const struct finding *f = &n->report.findings[i];

            if (ip_eq(f->ip, ip) && str_eq(f->service, service) &&
                says_more(f->cause, found.finding.cause))
                found = (struct witnessed){*f, n->node, n->report.probe_interval_ms, 0};
        }
    }
    return found;
}
