/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_reports.h"

#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- the objects of MetalLB --- */

/* A new speaker takes over the ConfigurationState of its predecessor, if that is still there. */
static bool was_taken_over(const struct object *report, const struct object *pod)
{
    const struct configuration_state *s = &report->configuration_state;

    for (size_t i = 0; report->kind == OBJ_CONFIGURATION_STATE && i < s->owner_count; i++) {
        if (str_eq(s->owners[i].uid, pod->meta.uid))
            return true;
    }
    return false;
}

bool reported_now(struct store *s, const struct object *report, const char *node)
{
    struct object_list pods = store_list(s, OBJ_POD);
    bool has_speakers = false;

    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (!decide_pod_runs(o, report->meta.namespace, "speaker") || decide_pod_has_ended(&o->pod))
            continue;
        has_speakers = true;
        if (str_eq(o->pod.node, node) &&
            (o->meta.created_ns <= report->meta.created_ns || was_taken_over(report, o)))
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

/* A speaker that reports a loss itself is running, on one side of a split. */
static bool is_lost(const struct node_reports *all, const struct pod *pod)
{
    const struct speaker_report *own = node_reports_of(all, pod->node);
    size_t votes = 0;

    for (size_t i = 0; i < all->whole_count; i++)
        votes += string_list_has(&all->items[i].report.unreached, pod->ip);
    return 2 * votes > all->whole_count - (own != NULL) &&
           (own == NULL || own->unreached.count == 0);
}

static void find_lost(struct node_reports *all, struct store *s, struct arena *a)
{
    struct object_list pods = store_list(s, OBJ_POD);

    all->lost.items = arena_calloc(a, pods.count, sizeof(*all->lost.items));
    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (decide_pod_runs(o, o->meta.namespace, "speaker") && !decide_pod_has_ended(&o->pod) &&
            is_lost(all, &o->pod))
            all->lost.items[all->lost.count++] = o->pod.node;
    }
}

static void add_earlier(struct node_reports *all, struct store *s, const struct meta *state,
                        struct arena *a)
{
    const char *node = label_find(&state->labels, LABEL_STATE_NODE);
    const char *silent = label_find(&state->annotations, ANNOTATION_SILENT);

    if (node != NULL && node_reports_of(all, node) == NULL && silent != NULL && runs(s, node, ""))
        all->items[all->count++] =
            (struct node_report){.node = node, .report = speaker_report_of_silent(silent, a)};
}

static bool decode_report(struct speaker_report *ret, const struct object *state, struct arena *a)
{
    const struct configuration_state *s = &state->configuration_state;

    for (size_t i = 0; i < s->condition_count; i++) {
        if (str_eq(s->conditions[i].type, SPEAKER_REPORT_CONDITION))
            return speaker_report_decode(ret, s->conditions[i].message, a);
    }
    return false;
}

struct string_list reported_lacks(struct store *s, const char *namespace, struct arena *a)
{
    const struct object *state = store_find(s, OBJ_CONFIGURATION_STATE, namespace, "controller");
    struct object_list pods = store_list(s, OBJ_POD);
    struct speaker_report r;

    if (state == NULL || !decode_report(&r, state, a))
        return (struct string_list){0};
    for (size_t i = 0; i < pods.count; i++) {
        if (str_eq(pods.items[i]->meta.uid, r.pod_uid))
            return r.lacks;
    }
    return *r.pod_uid == '\0' ? r.lacks : (struct string_list){0};
}

const struct speaker_report *node_reports_of(const struct node_reports *r, const char *node)
{
    for (size_t i = 0; i < r->whole_count; i++) {
        if (str_eq(r->items[i].node, node))
            return &r->items[i].report;
    }
    return NULL;
}

bool node_reports_is_lost(const struct node_reports *r, const char *node)
{
    return string_list_has(&r->lost, node);
}

const struct session_down *node_reports_session_down(const struct node_reports *r, const char *node,
                                                     const char *peer)
{
    const struct speaker_report *report = node_reports_of(r, node);

    for (size_t i = 0; report != NULL && i < report->session_down_count; i++) {
        if (str_eq(report->sessions_down[i].peer, peer))
            return &report->sessions_down[i];
    }
    return NULL;
}

static void add_group(struct text *t, const char *const *nodes, size_t count, const char *why)
{
    text_add_names(t, nodes, count);
    if (*why == '\0')
        return;
    text_add(t, " (");
    text_add_one_line(t, why);
    text_add(t, ")");
}

void session_down_add_text(struct text *t, const struct session_down *s, struct string_list nodes)
{
    enum { ERRORS_SHOWN = 3 };
    CLEANUP(xfreep) const char **group = xcalloc(nodes.count, sizeof(*group));
    CLEANUP(xfreep) bool *is_named = xcalloc(nodes.count, sizeof(*is_named));

    text_printf(t, "the BGP session with peer %s is not established on ", s->peer);
    for (size_t i = 0, groups = 0; i < nodes.count; i++) {
        bool is_rest = groups == ERRORS_SHOWN;
        size_t count = 0;

        if (is_named[i])
            continue;
        for (size_t k = i; k < nodes.count; k++) {
            if (is_named[k] || !(is_rest || str_eq(s[k].why, s[i].why)))
                continue;
            is_named[k] = true;
            group[count++] = nodes.items[k];
        }
        text_add(t, groups++ > 0 ? ", nor on " : "");
        add_group(t, group, count, is_rest ? "other reasons" : s[i].why);
    }
    text_add(t, "; see that BGPPeer and the router");
}

const char *reported_node_with(struct store *s, const char *mac)
{
    struct object_list states = store_list(s, OBJ_CONFIGURATION_STATE);

    for (size_t i = 0; i < states.count; i++) {
        const struct meta *m = &states.items[i]->meta;
        const char *interfaces = label_find(&m->annotations, ANNOTATION_INTERFACES);

        if (interfaces != NULL && strstr(interfaces, mac) != NULL)
            return label_find(&m->labels, LABEL_STATE_NODE);
    }
    return NULL;
}

bool node_reports_know_proxy(const struct node_reports *r, const char *mac)
{
    for (size_t i = 0; i < r->whole_count; i++) {
        if (string_list_has(&r->items[i].report.proxies, mac))
            return true;
    }
    return false;
}

void reported_add_links(struct decide_node *n, const struct speaker_report *r, struct arena *a)
{
    struct prefix *networks = arena_calloc(a, r->no_carrier.count, sizeof(*networks));

    n->cut_off = networks;
    n->cut_off_count = 0;
    n->no_carrier =
        (struct string_list){.items = arena_calloc(a, r->no_carrier.count, sizeof(char *))};
    for (size_t i = 0; i < r->no_carrier.count; i++) {
        const char *name = r->no_carrier.items[i];

        if (strchr(name, '/') == NULL) /* no name of an interface has one */
            n->no_carrier.items[n->no_carrier.count++] = name;
        else
            n->cut_off_count += prefix_parse(&networks[n->cut_off_count], name);
    }
}

struct node_reports node_reports_read(struct store *s, struct arena *a)
{
    struct object_list states = store_list(s, OBJ_CONFIGURATION_STATE);
    struct node_reports all = {.items = arena_calloc(a, states.count, sizeof(*all.items))};

    for (size_t i = 0; i < states.count; i++) {
        struct node_report *r = &all.items[all.count];

        r->node = label_find(&states.items[i]->meta.labels, LABEL_STATE_NODE);
        all.count += r->node != NULL && decode_report(&r->report, states.items[i], a) &&
                     runs(s, r->node, r->report.pod_uid);
    }
    all.whole_count = all.count;
    find_lost(&all, s, a);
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

    for (size_t k = 0; k < r->count; k++) {
        const struct node_report *n = &r->items[k];

        if (node_reports_is_lost(r, n->node))
            continue;
        for (size_t i = 0; i < n->report.finding_count; i++) {
            const struct finding *f = &n->report.findings[i];

            if (ip_eq(f->ip, ip) && str_eq(f->service, service) &&
                says_more(f->cause, found.finding.cause))
                found = (struct witnessed){*f, n->node, n->report.probe_interval_ms, 0};
        }
    }
    return found;
}
