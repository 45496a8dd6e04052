/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_external.h"

#include "base/map.h"
#include "model/several.h"

static const char *pair_key(const struct object *service, struct ip ip, struct arena *a)
{
    return arena_printf(a, "%s/%s %s", service->meta.namespace, several_service(service),
                        ip_format(ip).s);
}

/* Maps each address as text, and each pair_key, to the first struct ipam_service that has it. */
static void index_holders(struct map *ret, const struct plan *p, struct arena *a)
{
    for (size_t i = p->count; i-- > 0;) {
        struct ipam_service *s = &p->allocations[i];

        for (size_t k = 0; k < s->verdict.addr_count; k++) {
            (void)map_put_str(ret, arena_strdup(a, ip_format(s->verdict.addrs[k]).s), s);
            (void)map_put_str(ret, pair_key(s->service, s->verdict.addrs[k], a), s);
        }
    }
}

static void warn_address(struct plan *p, const struct map *holders, const struct object *service,
                         struct ip ip)
{
    const struct ipam_service *holder = map_find_str(holders, ip_format(ip).s);
    const struct pool *pool = snapshot_pool_of(p->cfg, &ip, 1);
    CLEANUP(text_done) struct text t = {0};

    if (pool == NULL)
        return;
    text_printf(&t, "spec.externalIPs has %s, which IPAddressPool %s ", ip_format(ip).s,
                pool->name);
    if (holder != NULL)
        text_printf(&t, "gives to Service %s/%s; on a port that both have, only one is reached",
                    holder->service->meta.namespace, several_service(holder->service));
    else
        text_add(&t, "may give to another Service");
    fault_add(&p->warnings, service, "%s: %s", text_str(&t),
              str_eq(service->service.type, "LoadBalancer")
                  ? "request it with the annotation metallb.io/" ANNOTATION_IPS " instead"
                  : "take it out of the pool");
}

void external_warn(struct plan *p)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct object_list all = store_list(p->store, OBJ_SERVICE);
    struct map holders = {0};
    struct ip ip;

    for (size_t i = 0; i < all.count; i++) {
        const struct string_list *ips = &all.items[i]->service.external_ips;

        if (ips->count > 0 && holders.count == 0)
            index_holders(&holders, p, scratch);
        for (size_t k = 0; k < ips->count; k++) {
            if (ip_parse(&ip, ips->items[k]) &&
                map_find_str(&holders, pair_key(all.items[i], ip, scratch)) == NULL)
                warn_address(p, &holders, all.items[i], ip);
        }
    }
    map_done(&holders);
}
