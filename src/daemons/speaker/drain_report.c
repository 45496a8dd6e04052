/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/drain_report.h"

#include "model/json_text.h"
#include "model/service_parts.h"
#include "speaker/drain_flows.h"
#include "speaker/speaker_int.h"
#include "status/relay_status.h"

/* How a Service depends on this node. */
enum dependency { ON_LAYER2, ON_ROUTE, ON_NODE_IP, ON_LAST_POD, ON_USED_POD, ON_IDLE_POD };
enum { DEPENDENCIES = ON_IDLE_POD + 1 };

#define STOP_PODS                                                                                  \
    "evict them, or exclude this node in the nodeSelector or affinity of their DaemonSet"

static const struct {
    const char *kind, *text, *remedy; /* the names of the Services follow the text */
} texts[DEPENDENCIES] = {
    [ON_LAYER2] = {"layer2", "this node still announces the Layer 2 IPs of",
                   "if that lasts, `steellb explain` shows why no other node can serve them"},
    [ON_ROUTE] =
        {"routes", "this node still advertises the routes of",
         "wait for the drain delay; if no other node has a route, let one serve it or use --force"},
    [ON_NODE_IP] =
        {"nodeIP", "the IP of this node is still listed by",
         "if that lasts, add a ready node to the node pool, with a Pod if the traffic policy is Local"},
    [ON_LAST_POD] = {"lastPods", "this node has the only ready Pods of",
                     "start a Pod on another node"},
    [ON_USED_POD] = {"usedPods", "other nodes still use this node's Pods of", STOP_PODS},
    [ON_IDLE_POD] = {"idlePods",
                     "other nodes can still send new connections to this node's Pods of",
                     "to prevent that, " STOP_PODS},
};

struct report_draft {
    const struct speaker *sp;
    const struct node *node;
    struct string_list services[DEPENDENCIES];
};

/* --- one Service --- */

struct pod_summary {
    bool is_here, is_elsewhere; /* a Pod that gets new connections */
    bool serves_here, serves_elsewhere;
    bool is_used; /* any Pod on this node */
};

/* The port matters for a Pod with the host's network. */
static bool is_used(const struct speaker *sp, const struct endpoint_slice *slice,
                    const struct endpoint *e)
{
    struct ip pod;

    if (!endpoint_ip(&pod, e))
        return false;
    for (size_t i = 0; i < slice->port_count; i++) {
        if (drain_flows_reach(sp->drain_flows, pod, slice->ports[i].port))
            return true;
    }
    return slice->port_count == 0 && drain_flows_reach(sp->drain_flows, pod, 0);
}

static void add_slice(struct pod_summary *pods, const struct speaker *sp,
                      const struct endpoint_slice *slice)
{
    for (size_t i = 0; i < slice->endpoint_count; i++) {
        const struct endpoint *e = &slice->endpoints[i];

        if (str_eq(e->node, sp->options->node)) {
            pods->is_here |= endpoint_counts(e);
            pods->serves_here |= endpoint_is_serving(e);
            pods->is_used |= is_used(sp, slice, e);
        } else {
            pods->is_elsewhere |= endpoint_is_ready(e);
            pods->serves_elsewhere |= endpoint_is_serving(e);
        }
    }
}

/* Several nodes may have the same ExternalIP, so it counts only without an InternalIP. */
static bool lists_node(const struct service *s, const struct node *n)
{
    const struct ip v4 = n->internal_v4.family != IP_NONE ? n->internal_v4 : n->external_v4;
    const struct ip v6 = n->internal_v6.family != IP_NONE ? n->internal_v6 : n->external_v6;
    struct ip ip;

    for (size_t i = 0; i < s->ingress_count; i++) {
        if (ip_parse(&ip, s->ingress[i].ip) && (ip_eq(ip, v4) || ip_eq(ip, v6)))
            return true;
    }
    return false;
}

static void add_service(struct report_draft *d, const struct speaker_service *s)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct service_table *table = &d->sp->services;
    const struct object_list slices = service_slices(table, s, a);
    struct pod_summary pods = {0};
    bool depends[DEPENDENCIES];

    for (size_t i = 0; i < slices.count; i++)
        add_slice(&pods, d->sp, &slices.items[i]->slice);
    depends[ON_LAYER2] = service_announced_by(table, s, ANNOUNCE_LAYER2) != NULL;
    depends[ON_ROUTE] = service_announced_by(table, s, ANNOUNCE_BGP) != NULL;
    depends[ON_NODE_IP] = lists_node(&service_record_read(s->record, a)->service, d->node);
    depends[ON_LAST_POD] =
        (pods.is_here && !pods.is_elsewhere) ||
        (depends[ON_LAYER2] && s->record->is_local && pods.serves_here && !pods.serves_elsewhere);
    depends[ON_USED_POD] = pods.is_used || drain_flows_reach_former(d->sp->drain_flows, s);
    depends[ON_IDLE_POD] =
        pods.is_here && pods.is_elsewhere && !pods.is_used && !s->record->is_local;
    for (int i = 0; i < DEPENDENCIES; i++) {
        if (depends[i])
            d->services[i].items[d->services[i].count++] = s->key;
    }
}

/* --- the report --- */

static json_t *entry_of(enum dependency on, const struct string_list *services)
{
    CLEANUP(text_done) struct text t = {0};
    json_t *names = json_array();

    text_printf(&t, "%s ", texts[on].text);
    text_add_names(&t, services->items, services->count);
    for (size_t i = 0; i < services->count; i++)
        json_array_append_new(names, json_text(services->items[i]));
    return json_pack("{s:s, s:o, s:o, s:s}", "kind", texts[on].kind, "services", names, "text",
                     json_text(text_str(&t)), "remedy", texts[on].remedy);
}

/* With a forced drain, the user has accepted the loss of Services that only this node can serve. */
static bool is_warning(enum dependency on, const struct node *n)
{
    return on == ON_IDLE_POD || (on == ON_LAST_POD && n->drain == NODE_DRAIN_FORCE);
}

static json_t *report_of(const struct speaker *sp, const struct node *node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *dependents = json_array(), *warnings = json_array();
    struct report_draft d = {.sp = sp, .node = node};

    for (int i = 0; i < DEPENDENCIES; i++)
        d.services[i].items = arena_calloc(a, sp->services.by_key.count, sizeof(char *));
    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;

        if (part_index(s->key) == 0 && service_record_has_class(s->record, sp->options->lb_class) &&
            s->record->ingress_count > 0)
            add_service(&d, s);
    }
    if (drain_flows_entered(sp->drain_flows) > 0)
        json_array_append_new(
            dependents,
            json_pack("{s:s, s:s, s:s}", "kind", "connections", "text",
                      "the open connections can break", "remedy",
                      "wait until they are handed off or closed, or restart their Pods"));
    for (enum dependency on = 0; (int)on < DEPENDENCIES; on++) {
        if (d.services[on].count > 0)
            json_array_append_new(is_warning(on, node) ? warnings : dependents,
                                  entry_of(on, &d.services[on]));
    }
    return json_pack("{s:o, s:o}", "dependents", dependents, "warnings", warnings);
}

void drain_report_add(json_t *status, const struct speaker *sp)
{
    const struct object *me = store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node);
    const json_int_t connections = (json_int_t)drain_flows_entered(sp->drain_flows);
    const char *obstacle = drain_flows_obstacle(sp->drain_flows);
    json_t *forwarding = json_object_get(status, "connectionForwarding");

    if (obstacle != NULL || me == NULL) {
        json_object_set_new(status, "drain", json_pack("{s:s*}", "error", obstacle));
        return;
    }
    json_object_set_new(status, "drain", report_of(sp, &me->node));
    json_object_set_new(forwarding, "connections", json_integer(connections));
    json_object_set_new(forwarding, "handOff",
                        relay_handoff_status(announcer_relay(sp->announcer), connections));
}
