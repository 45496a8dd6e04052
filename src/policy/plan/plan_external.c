/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_external.h"

#include "base/map.h"
#include "ipam/ipam_outsiders.h"
#include "model/service_parts.h"

struct search {
    const struct plan *plan;
    struct arena *arena;
    struct map holders; /* by index_holders; empty until it is needed */
    external_fn found;
    void *arg;
};

static const char *pair_key(const struct object *service, struct ip ip, struct arena *a)
{
    return arena_printf(a, "%s/%s %s", service->meta.namespace, part_service(service),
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

static void on_outsider(void *arg, const struct outsider *o)
{
    struct search *s = arg;
    const struct pool *pool = snapshot_pool_of(s->plan->cfg, &o->ip, 1);
    const struct ipam_service *holder;
    CLEANUP(text_done) struct text t = {0};

    if (pool == NULL)
        return;
    if (s->holders.count == 0)
        index_holders(&s->holders, s->plan, s->arena);
    if (map_find_str(&s->holders, pair_key(o->service, o->ip, s->arena)) != NULL)
        return;
    holder = map_find_str(&s->holders, ip_format(o->ip).s);
    outsider_add_text(&t, o, pool->name,
                      holder != NULL
                          ? arena_printf(s->arena, "%s/%s", holder->service->meta.namespace,
                                         part_service(holder->service))
                          : NULL);
    s->found(s->arg, &(struct external){o->service, o->ip, text_str(&t)});
}

void external_each(const struct plan *p, external_fn fn, void *arg)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct object_list all = store_list(p->store, OBJ_SERVICE);
    struct search s = {.plan = p, .arena = scratch, .found = fn, .arg = arg};

    for (size_t i = 0; p->cfg != NULL && i < all.count; i++)
        outsider_each(all.items[i], p->lb_class, on_outsider, &s);
    map_done(&s.holders);
}
