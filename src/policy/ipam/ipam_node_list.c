/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the nodes whose IPs a Service of a node pool lists.
 *
 * Behind 1:1 NAT, clients connect to the ExternalIP, but their packets arrive for the InternalIP.
 * kube-proxy only matches listed IPs, so the Service lists both.
 */
#include "ipam/ipam_int.h"
#include "model/endpoint.h"
#include "model/node_drain.h"
#include "model/selector.h"
#include "model/source_ranges.h"

#include <stdlib.h>

/* Only the nodes of the best grade are listed. */
enum grade {
    GRADE_NONE,
    /* It is listed, and it or its Pods are not ready. After an outage of the API server, that can
     * be true of all nodes, although they still serve clients. The same goes for a node whose Pod
     * is gone, because kube-proxy moves UDP flows to the next Pod only at listed IPs. */
    GRADE_DOUBTFUL,
    GRADE_PUBLISHED, /* its Pods do not serve, while a terminating one still does */
    GRADE_LEAVING,   /* it is drained, or has only terminating endpoints */
    GRADE_READY,
};

struct candidate {
    const struct object *node;
    struct ip ips[NODE_IPS_MAX];
    size_t ip_count;
    enum grade grade;
    bool is_listed, is_chosen;
};

struct candidates {
    struct candidate *items; /* the selected nodes that have a usable IP, by name */
    size_t count;
    size_t selected;
    enum stack families; /* of their IPs */
    bool spares_probes;  /* a node is left out for them */
};

/* --- Pods with hostNetwork --- */

static bool has_service_port(const struct endpoint_slice *slice, const struct service *s)
{
    for (size_t k = 0; k < s->port_count; k++) {
        const struct service_port *p = &s->ports[k];

        for (size_t i = 0; i < slice->port_count && str_eq(p->protocol, "TCP"); i++) {
            if (slice->ports[i].port == p->port && str_eq(slice->ports[i].protocol, "TCP"))
                return true;
        }
    }
    return false;
}

enum host_pod { HOST_POD_NONE, HOST_POD_SERVED, HOST_POD_BLOCKED };

/* The kubelet probes such a Pod at the node's IP. If that is listed, kube-proxy treats the probe as
 * a client of the Service: it applies the source ranges, and passes it only to a ready Pod. */
static enum host_pod host_pod_on(const struct ipam *m, const struct object *service,
                                 const struct object *node)
{
    const struct object_list slices =
        store_slices(m->nodes.store, service->meta.namespace, service->meta.name);
    enum host_pod found = HOST_POD_NONE;
    struct ip own[NODE_IPS_MAX], ip;
    const size_t own_count = node_ips(own, &node->node);

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;
        const size_t count = has_service_port(slice, &service->service) ? slice->endpoint_count : 0;

        for (size_t k = 0; k < count; k++) {
            const struct endpoint *e = &slice->endpoints[k];

            if (!str_eq(e->node, node->meta.name) || !endpoint_ip(&ip, e) ||
                !ips_have(own, own_count, ip))
                continue;
            if ((!endpoint_is_ready(e) && !endpoint_is_terminating(e)) ||
                !source_ranges_admit(service->service.source_ranges, ip))
                return HOST_POD_BLOCKED;
            found = HOST_POD_SERVED;
        }
    }
    return found;
}

bool has_host_endpoint(const struct ipam *m, const struct object *service)
{
    const struct object_list nodes =
        m->nodes.store != NULL ? store_list(m->nodes.store, OBJ_NODE) : (struct object_list){0};

    for (size_t i = 0; i < nodes.count; i++) {
        if (host_pod_on(m, service, nodes.items[i]) != HOST_POD_NONE)
            return true;
    }
    return false;
}

/* --- the list --- */

static bool is_draining(const struct endpoint *e)
{
    return endpoint_is_terminating(e) && endpoint_is_serving(e);
}

/* With publishNotReadyAddresses, a Pod that still serves gives way only to one that serves too. */
static enum grade grade_of_endpoint(const struct endpoint *e, bool has_draining)
{
    if (endpoint_counts(e) && !endpoint_is_serving(e) && has_draining)
        return GRADE_PUBLISHED;
    if (endpoint_is_staying(e))
        return GRADE_READY;
    return endpoint_counts(e) ? GRADE_LEAVING : GRADE_DOUBTFUL;
}

static enum grade best_endpoint(struct object_list slices, const char *node, bool has_draining)
{
    enum grade best = GRADE_DOUBTFUL;

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count && best != GRADE_READY; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            enum grade grade;

            if (!str_eq(e->node, node))
                continue;
            grade = grade_of_endpoint(e, has_draining);
            best = grade > best ? grade : best;
        }
    }
    return best;
}

static enum grade grade_of(const struct ipam *m, const struct claim *c, const struct candidate *n,
                           struct object_list slices, bool has_draining)
{
    const struct node *node = &n->node->node;
    enum grade grade =
        node_drain_in(m->nodes.store, n->node) != NODE_DRAIN_NO ? GRADE_LEAVING : GRADE_READY;

    if (node->is_unready || node->network_unavailable)
        grade = GRADE_DOUBTFUL;
    if (str_eq(c->service->service.external_traffic_policy, "Local")) {
        const enum grade pods = best_endpoint(slices, n->node->meta.name, has_draining);

        grade = pods < grade ? pods : grade;
    }
    return grade == GRADE_DOUBTFUL && !n->is_listed ? GRADE_NONE : grade;
}

/* Several nodes behind one router may have the same ExternalIP. */
static bool identifies(const struct node *n, struct ip ip)
{
    const struct ip internal = ip.family == IP_V4 ? n->internal_v4 : n->internal_v6;

    return internal.family == IP_NONE || ip_eq(ip, internal);
}

/* An IP that is in another pool is left to that pool. So speakers, which ignore IPs outside of
 * pools, never announce or forward a listed IP. */
static void add_ips(struct candidate *n, const struct ipam *m, const struct claim *c)
{
    struct ip all[NODE_IPS_MAX];
    const size_t count = node_ips(all, &n->node->node);

    for (size_t i = 0; i < count; i++) {
        if ((stack_of_family(all[i].family) & c->families) == 0 ||
            snapshot_pool_of(m->cfg, &all[i], 1) != NULL)
            continue;
        n->ips[n->ip_count++] = all[i];
        n->is_listed |=
            identifies(&n->node->node, all[i]) && ips_have(c->had.addrs, c->had.count, all[i]);
    }
}

static void candidates_done(struct candidates *all)
{
    free(all->items);
}

static struct candidates candidates_of(const struct ipam *m, const struct claim *c,
                                       const struct pool *p)
{
    const struct object_list nodes = store_list(m->nodes.store, OBJ_NODE);
    const struct object_list slices =
        store_slices(m->nodes.store, c->service->meta.namespace, c->service->meta.name);
    const bool has_draining = endpoint_find(slices, is_draining) != NULL;
    struct candidates all = {.items = xcalloc(nodes.count + 1, sizeof(*all.items))};

    for (size_t i = 0; i < nodes.count; i++) {
        struct candidate n = {.node = nodes.items[i]};

        if (!selector_matches(&p->node_selector, &n.node->meta.labels))
            continue;
        all.selected++;
        add_ips(&n, m, c);
        if (n.ip_count == 0)
            continue;
        for (size_t k = 0; k < n.ip_count; k++)
            all.families |= stack_of_family(n.ips[k].family);
        if (host_pod_on(m, c->service, n.node) == HOST_POD_BLOCKED)
            all.spares_probes = true;
        else
            n.grade = grade_of(m, c, &n, slices, has_draining);
        all.items[all.count++] = n;
    }
    return all;
}

/* Nodes that are listed come first, so that a new node does not displace one from a full list. */
static void choose(struct candidates *all)
{
    enum grade best = GRADE_DOUBTFUL;
    size_t room = STATUS_MAX_ADDRS;

    for (size_t i = 0; i < all->count; i++)
        best = all->items[i].grade > best ? all->items[i].grade : best;
    for (int is_listed = 1; is_listed >= 0; is_listed--) {
        for (struct candidate *n = all->items; n < all->items + all->count; n++) {
            if (n->grade != best || n->is_listed != is_listed || n->ip_count > room)
                continue;
            n->is_chosen = true;
            room -= n->ip_count;
        }
    }
}

static enum ipam_code why_none(const struct claim *c, const struct candidates *all)
{
    if (all->selected == 0)
        return IPAM_NO_NODE_SELECTED;
    if (all->count == 0 || (c->policy == POLICY_REQUIRE && all->families != STACK_DUAL))
        return IPAM_NO_NODE_ADDRESS;
    if (all->spares_probes)
        return IPAM_BLOCKS_PROBES;
    return str_eq(c->service->service.external_traffic_policy, "Local") ? IPAM_NO_NODE_ENDPOINT
                                                                        : IPAM_NO_NODE_READY;
}

enum ipam_code claim_list_nodes(const struct ipam *m, const struct claim *c, const struct pool *p,
                                struct arena *a, struct ipam_verdict *v, struct ipam_reason *why)
{
    CLEANUP(candidates_done) struct candidates all = candidates_of(m, c, p);

    if (why_none(c, &all) != IPAM_NO_NODE_ADDRESS)
        choose(&all);
    v->nodes.items = arena_calloc(a, STATUS_MAX_ADDRS, sizeof(*v->nodes.items));
    for (const struct candidate *n = all.items; n < all.items + all.count; n++) {
        for (size_t i = 0; n->is_chosen && i < n->ip_count; i++) {
            if (!ips_have(v->addrs, v->addr_count, n->ips[i]))
                v->addrs[v->addr_count++] = n->ips[i];
        }
        if (n->is_chosen)
            v->nodes.items[v->nodes.count++] = arena_strdup(a, n->node->meta.name);
    }
    if (v->addr_count > 0)
        return IPAM_OK;
    return ipam_refuse(why, (struct ipam_reason){.code = why_none(c, &all), .pool = p->name});
}
