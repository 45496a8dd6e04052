/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the Services with spec.externalIPs. Each becomes a load balancer with those addresses, and
 * loses the field only when its status has them, so that the proxies forward them all the time.
 */
#include "migrate/move.h"

/* Maps the addresses of the nodes, as text, to their names. */
static json_t *node_addresses(struct move *m)
{
    const json_t *nodes = m->all_nodes;
    json_t *found = move_keep(m, json_object());

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i), *all = json_at(node, "status.addresses");
        struct ip ip;

        for (size_t k = 0; k < json_array_size(all); k++) {
            if (ip_parse(&ip, json_text_at(json_array_get(all, k), "address")))
                json_object_set(found, ip_format(ip).s, json_at(node, "metadata.name"));
        }
    }
    return found;
}

static bool has_our_address(const struct move *m, const json_t *service)
{
    const int i = plan_find(m->in->plan, json_text_at(service, "metadata.namespace"),
                            json_text_at(service, "metadata.name"));
    const struct ipam_service *s = i >= 0 ? &m->in->plan->allocations[i] : NULL;

    return s != NULL && s->verdict.pool != NULL &&
           service_status_has(&s->service->service, s->verdict.addrs[0]);
}

static bool can_move(struct move *m, const json_t *service)
{
    const char *namespace = json_text_at(service, "metadata.namespace");
    const char *name = json_text_at(service, "metadata.name");
    const char *cluster_ip = json_text_at(service, "spec.clusterIP");

    if (str_empty(cluster_ip) || str_eq(cluster_ip, "None")) {
        move_note(m,
                  "Service %s/%s has no cluster IP, so that proxies ignore its externalIPs; it is "
                  "left as it is",
                  namespace, name);
        return false;
    }
    if (json_array_size(json_at(service, "status.loadBalancer.ingress")) > 0 &&
        !has_our_address(m, service)) {
        move_lose(m,
                  "Service %s/%s also has an address from another load balancer, and keeps its "
                  "externalIPs: make a second Service for them",
                  namespace, name);
        return false;
    }
    return true;
}

static void read_service(struct move *m, json_t *service)
{
    struct move_service *s = can_move(m, service) ? move_add_service(m, service) : NULL;
    const struct service *spec = s != NULL ? &s->object->service : NULL;

    if (spec == NULL)
        return;
    s->is_requested = true;
    for (size_t i = 0; i < spec->external_ips.count; i++) {
        if (!move_add_ips(m, s, spec->external_ips.items[i]))
            move_lose(m, "Service %s: spec.externalIPs has %s, which is no usable address", s->name,
                      spec->external_ips.items[i]);
    }
    if (!str_eq(spec->type, "LoadBalancer"))
        move_patch(s, "spec", "type", json_string("LoadBalancer"));
    if (str_eq(spec->type, "ClusterIP"))
        move_patch(s, "spec", "allocateLoadBalancerNodePorts", json_false());
    if (spec->source_ranges.count > 0)
        move_lose(m,
                  "Service %s: loadBalancerSourceRanges does not apply to externalIPs, but would "
                  "then: remove it, or add the clients of those addresses",
                  s->name);
}

/* A node answers for its own addresses, and no other one may. */
static void add_node_pool(struct move *m)
{
    const json_t *of_nodes = node_addresses(m);
    struct move_pool *p = NULL;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        for (size_t i = 0; i < s->count; i++) {
            const char *node = json_string_value(json_object_get(of_nodes, ip_format(s->ips[i]).s));
            const struct snapshot *cfg = m->in->plan->cfg;

            if (node == NULL || (cfg != NULL && snapshot_pool_of(cfg, &s->ips[i], 1) != NULL))
                continue;
            if (p == NULL)
                p = move_add_pool(m, "-nodes", "the pool with the addresses of nodes");
            p->is_silent = true;
            move_add_span(p, (struct span){s->ips[i], s->ips[i]});
            move_note(
                m,
                "%s is the address of node %s: SteelLB does not announce it, and it stays "
                "with that node; `steellb check` will warn that it is in a pool, and that the pool is not announced: leave both as they are",
                ip_format(s->ips[i]).s, node);
        }
    }
}

void move_read_external_ips(struct move *m)
{
    m->changes_type = true;
    for (size_t i = 0; i < json_array_size(m->all_services); i++) {
        json_t *service = json_array_get(m->all_services, i);

        if (json_array_size(json_at(service, "spec.externalIPs")) > 0)
            read_service(m, service);
    }
    add_node_pool(m);
    (void)move_add_object(m, OBJ_L2_ADVERTISEMENT, ""); /* on all nodes and interfaces */
}

void move_end_external_ips(struct move *m)
{
    size_t count = 0;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;
        const struct meta *meta = &s->object->meta;

        if (s->is_lost)
            continue;
        if (count++ == 0)
            move_step(m, PHASE_END_ANNOUNCER,
                      "Remove externalIPs, also from the manifests, when the status has them.");
        for (size_t i = 0; i < s->count; i++)
            move_command(m, PHASE_END_ANNOUNCER,
                         "until kubectl get service -n %s %s -o jsonpath='{.status}' | grep -qF "
                         "'\"%s\"'; do sleep 1; done",
                         meta->namespace, meta->name, ip_format(s->ips[i]).s);
        move_command(m, PHASE_END_ANNOUNCER,
                     "kubectl patch service -n %s %s -p '{\"spec\": {\"externalIPs\": null}}'",
                     meta->namespace, meta->name);
    }
    if (count > 0 && json_object_size(m->objects) > 0)
        move_step(m, PHASE_FINISH,
                  "The cluster does not show how the traffic reaches the nodes today. If one of "
                  "these addresses was added to an interface, by hand or by keepalived, remove it "
                  "there once `kubectl steellb explain SERVICE` names a node that announces it. "
                  "Leave static routes and the nodes' own addresses as they are.");
}
