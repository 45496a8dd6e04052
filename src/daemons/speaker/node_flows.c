/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frees the UDP flows to this node's IPs that kube-proxy leaves stranded. It deletes conntrack
 * entries only when endpoints change, and only for the IPs that the Service lists at that moment.
 * A node pool lists a node after its new Pod is ready, and may unlist it before the old one is
 * gone.
 */
#include "model/node_pool.h"
#include "rules/stale_flows.h"
#include "speaker/speaker_int.h"

#include <netinet/in.h>

struct node_ports {
    struct stale_flows *flows;
    const struct service *service;
    struct ip ips[NODE_IPS_MAX];
    size_t ip_count; /* 0: there is nothing to do */
};

static bool may_have_flows(const struct speaker *sp, const struct speaker_service *s)
{
    return s != NULL && s->record != NULL && s->record->has_datagrams &&
           s->record->is_load_balancer && sp->config.cfg != NULL &&
           sp->config.cfg->has_node_pools &&
           service_record_has_class(s->record, sp->options->lb_class);
}

static struct node_ports ports_of(const struct speaker *sp, const struct speaker_service *s,
                                  struct arena *a)
{
    const struct address_rules *rules = announcer_address_rules(sp->announcer);
    const struct object *node = store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node);
    struct node_ports p = {.flows = rules != NULL ? address_rules_stale_flows(rules) : NULL};
    struct ip first;

    if (p.flows == NULL || node == NULL)
        return p;
    p.service = &service_record_read_ports(s->record, a)->service;
    if (p.service->ingress_count == 0 || !ip_parse(&first, p.service->ingress[0].ip) ||
        snapshot_pool_of(sp->config.cfg, &first, 1) == NULL)
        p.ip_count = node_ips(p.ips, &node->node);
    return p;
}

static void set_paths(const struct node_ports *p, struct ip ip, struct ip endpoint, bool is_stale)
{
    for (size_t i = 0; ip.family == endpoint.family && i < p->service->port_count; i++) {
        const struct flow_path path = {ip, IPPROTO_UDP, p->service->ports[i].port, endpoint};

        if (!str_eq(p->service->ports[i].protocol, "UDP"))
            continue;
        if (is_stale)
            stale_flows_expect(p->flows, &path);
        else
            stale_flows_set(p->flows, &path, false);
    }
}

static void set_endpoints(const struct node_ports *p, struct object_list slices, bool is_stale)
{
    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            struct ip endpoint;

            if (!endpoint_counts(e) || !endpoint_ip(&endpoint, e))
                continue;
            for (size_t n = 0; n < p->ip_count; n++)
                set_paths(p, p->ips[n], endpoint, is_stale);
        }
    }
}

void node_flows_set_endpoints(struct speaker *sp, const struct speaker_service *s, bool is_stale)
{
    CLEANUP(arena_freep) struct arena *a = may_have_flows(sp, s) ? arena_new() : NULL;
    const struct node_ports p = a != NULL ? ports_of(sp, s, a) : (struct node_ports){0};

    if (p.ip_count > 0)
        set_endpoints(&p, service_slices(&sp->services, s, a), is_stale);
}

/* A flow that began while the IP was not listed goes to the host itself. */
void node_flows_on_service(struct speaker *sp, const struct speaker_service *s, struct arena *a)
{
    const struct node_ports p = may_have_flows(sp, s) ? ports_of(sp, s, a) : (struct node_ports){0};
    struct ip ip;

    for (size_t n = 0; n < p.ip_count; n++) {
        for (size_t i = 0; i < p.service->ingress_count; i++) {
            if (ip_parse(&ip, p.service->ingress[i].ip) && ip_eq(ip, p.ips[n]))
                set_paths(&p, ip, ip, true);
        }
    }
    node_flows_set_endpoints(sp, s, false); /* with hostNetwork, the host is an endpoint */
}
