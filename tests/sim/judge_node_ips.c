/* SPDX-License-Identifier: Apache-2.0 */
/* The rules A5 of bounds.h. */
#include "judge_int.h"

#include "base/text.h"
#include "cluster.h"
#include "verdict.h"

#include <string.h>

enum { LISTED_MAX = 16 };

static struct {
    int64_t reported_at;      /* the last change of a speaker's report */
    bool were_nodes_replaced; /* since the last rest: their labels, their IPs or the selector */
} state;

static const struct api_object *node_pool(void)
{
    return facts()->pools[NODE_POOL].object;
}

static bool has_condition(const struct api_object *node, size_t index, const char *status)
{
    return str_eq(
        json_text_at(json_array_get(json_at(node->json, "status.conditions"), index), "status"),
        status);
}

/* The selector of the steps is either empty or "!far". */
static unsigned ready_nodes(void)
{
    const bool is_selective = !str_empty(json_annotation(node_pool()->json, ANNOTATION_FROM_NODES));
    const struct api_object *o;
    unsigned nodes = 0;

    for (size_t i = 0; (o = api_at(OBJ_NODE, i)) != NULL; i++) {
        if ((!is_selective || json_at(o->json, "metadata.labels.far") == NULL) &&
            has_condition(o, 0, "True") && has_condition(o, 1, "False"))
            nodes |= NODE_BIT(index_of_name(o->name, NODES_MAX));
    }
    return nodes;
}

/* The nodes that have one of the IPs that the Service lists. */
static unsigned listed_nodes(const struct service_facts *s)
{
    const struct api_object *o;
    const json_t *address, *entry;
    unsigned nodes = 0;
    size_t k, n;

    for (size_t i = 0; s->node_ip_count > 0 && (o = api_at(OBJ_NODE, i)) != NULL; i++) {
        json_array_foreach(json_at(o->json, "status.addresses"), k, address)
        {
            json_array_foreach(json_at(s->object->json, "status.loadBalancer.ingress"), n, entry)
            {
                if (json_equal(json_at(address, "address"), json_at(entry, "ip")))
                    nodes |= NODE_BIT(index_of_name(o->name, NODES_MAX));
            }
        }
    }
    return nodes;
}

static bool have_a_port_in_common(const struct service_facts *a, const struct service_facts *b)
{
    return (a->ports & b->ports) != 0 && ((a->has_v4 && b->has_v4) || (a->has_v6 && b->has_v6));
}

static bool requests_nodes(const struct service_facts *s)
{
    return str_eq(json_annotation(s->object->json, "metallb.io/" ANNOTATION_POOL),
                  node_pool()->name) &&
           json_annotation(s->object->json, "metallb.io/" ANNOTATION_IPS) == NULL;
}

/* A younger Service may hold the port too: with its IPs, or while it waits for its first Pod. */
static bool lacks_port_conflict(int service)
{
    const struct service_facts *all = facts()->services, *s = &all[service];
    const char *created = json_text_at(s->object->json, "metadata.creationTimestamp");

    for (const struct service_facts *o = all; o < all + SERVICES; o++) {
        if (o != s && o->object != NULL && o->ip_count == 0 && have_a_port_in_common(o, s) &&
            (o->node_ip_count > 0 || o->is_local ||
             strcmp(json_text_at(o->object->json, "metadata.creationTimestamp"), created) <= 0))
            return false;
    }
    return true;
}

static bool have_all_speakers_reported(void)
{
    const struct api_object *o;
    size_t count = 0;

    for (size_t i = 0; (o = api_at(OBJ_CONFIGURATION_STATE, i)) != NULL; i++) {
        CLEANUP(xfreep) char *text = json_dumps(o->json, 0);
        const char *node = strchr(o->name, '-');

        if (node == NULL || api_find(OBJ_NODE, "", node + 1) == NULL)
            continue;
        if (strstr(text, "ipvs") == NULL)
            return false;
        count++;
    }
    return count > 0 && clock_now() > state.reported_at + REST_NS;
}

static void check_list(int service)
{
    const struct service_facts *s = &facts()->services[service];
    const unsigned listed = listed_nodes(s);
    const struct endpoint_facts *e = &facts()->endpoints[service];
    const unsigned able = ready_nodes() & (s->is_local ? e->ready : ~0U);
    const unsigned undrained = able & ~facts()->draining;
    /* If only terminating Pods serve, all of their nodes are leaving, whether drained or not. */
    const bool are_leaving = s->is_local && (e->ready & e->staying) == 0 && undrained != 0;
    const unsigned fit = are_leaving ? able : undrained;
    const size_t wanted = (size_t)__builtin_popcount(fit) * (s->has_v4 + s->has_v6);

    if (s->node_ip_count == 0 &&
        (!requests_nodes(s) || !lacks_port_conflict(service) || !have_all_speakers_reported()))
        return;
    if (fit != 0 &&
        ((listed & ~fit) != 0 || s->node_ip_count != (wanted < LISTED_MAX ? wanted : LISTED_MAX)))
        verdict_fail("A5-list", "s%d lists %zu IPs of %s, and %s can serve it", service,
                     s->node_ip_count, nodes_format(listed).s, nodes_format(fit).s);
}

/* A Service that is not marked may have its IPs from another load balancer. */
void node_ips_at_rest(void)
{
    const struct service_facts *all = facts()->services;

    state.were_nodes_replaced = false;
    for (int i = 0; node_pool() != NULL && i < SERVICES; i++) {
        if (all[i].object == NULL ||
            (all[i].node_ip_count > 0 &&
             json_annotation(all[i].object->json, "metallb.io/" ANNOTATION_FROM_POOL) == NULL))
            continue;
        check_list(i);
        for (int k = 0; k < SERVICES && all[i].node_ip_count > 0; k++) {
            if (k != i && all[k].node_ip_count > 0 && have_a_port_in_common(&all[i], &all[k]) &&
                requests_nodes(&all[k]))
                verdict_fail("A5-port", "s%d and s%d have the same port on the nodes", i, k);
        }
    }
}

static bool differs(const struct api_change *c, const char *path)
{
    const json_t *before = json_at(c->before->json, path), *after = json_at(c->after->json, path);

    return before != after && !json_equal(before, after);
}

void node_ips_on_change(const struct api_change *c)
{
    if (c->last->kind == OBJ_CONFIGURATION_STATE)
        state.reported_at = clock_now();
    if (c->last->kind == OBJ_NODE || c->last->kind == OBJ_IP_ADDRESS_POOL)
        state.were_nodes_replaced |=
            c->before == NULL || c->after == NULL || differs(c, "metadata.labels") ||
            differs(c, "status.addresses") ||
            (c->last->kind == OBJ_IP_ADDRESS_POOL && differs(c, "metadata.annotations"));
}

void node_ips_on_written(int service, const struct facts *rested)
{
    const struct service_facts *s = &facts()->services[service];

    if (node_pool() != NULL && rested->services[service].node_ip_count > 0 && s->object != NULL &&
        s->node_ip_count == 0 && !state.were_nodes_replaced && requests_nodes(s))
        verdict_fail("A5-emptied", "s%d has lost all node IPs", service);
}
