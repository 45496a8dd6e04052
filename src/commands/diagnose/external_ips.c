/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/external_ips.h"

#include "model/node_pool.h"
#include "model/problem.h"

static bool is_of_node(const struct plan *p, struct ip ip)
{
    const struct object_list nodes = store_list(p->store, OBJ_NODE);
    struct ip ips[NODE_IPS_MAX];

    for (size_t i = 0; i < nodes.count; i++) {
        if (ips_have(ips, node_ips(ips, &nodes.items[i]->node), ip))
            return true;
    }
    return decide_address_owner(&p->world, ip) >= 0;
}

/* Another load balancer may announce the IP, too. */
static bool is_of_service(const struct plan *p, struct ip ip)
{
    const struct object_list all = store_list(p->store, OBJ_SERVICE);

    for (size_t i = 0; i < p->count; i++) {
        if (ips_have(p->allocations[i].verdict.addrs, p->allocations[i].verdict.addr_count, ip))
            return true;
    }
    for (size_t i = 0; i < all.count; i++) {
        if (service_status_has(&all.items[i]->service, ip))
            return true;
    }
    return false;
}

/* The allocator refuses an incomplete request, and the Service then loses the IP that it has. */
static const char *how_to_request(const struct service *s, bool needs_pool, struct arena *a)
{
    return arena_printf(a, "%s%srequest it%s with the annotation metallb.io/" ANNOTATION_IPS,
                        needs_pool ? "add it to an IPAddressPool, and then " : "",
                        str_empty(s->load_balancer_ip) ? "" : "remove spec.loadBalancerIP and ",
                        s->cluster_ips.count > 1 ? ", together with an IP of the other family,"
                                                 : "");
}

const char *external_ips_note(const struct plan *p, const struct object *service,
                              enum external_scope scope, struct arena *a)
{
    const struct string_list *listed = &service->service.external_ips;
    const char **names;
    size_t count = 0;
    bool needs_pool = false;
    struct ip ip;

    if (listed->count == 0 || p->cfg == NULL || p->is_refused[OBJ_NODE])
        return NULL;
    names = arena_calloc(a, listed->count, sizeof(*names));
    for (size_t i = 0; i < listed->count; i++) {
        bool has_pool;

        if (!ip_parse(&ip, listed->items[i]) || is_of_node(p, ip) || is_of_service(p, ip))
            continue;
        has_pool = snapshot_pool_of(p->cfg, &ip, 1) != NULL;
        if (scope == EXTERNAL_ALL || !has_pool)
            names[count++] = listed->items[i];
        needs_pool = needs_pool || !has_pool;
    }
    if (count == 0)
        return NULL;
    return arena_printf(
        a,
        "SteelLB does not announce %s in spec.externalIPs. Unless your network routes such an IP to the nodes, "
        "%s. It then replaces the Service's present IP",
        problem_names(names, count, a), how_to_request(&service->service, needs_pool, a));
}
