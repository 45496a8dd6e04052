/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_place.h"

#include "base/map.h"
#include "base/text.h"

static bool any_is_steady(const struct snapshot *cfg)
{
    for (size_t i = 0; i < cfg->pool_count; i++) {
        for (size_t k = 0; k < cfg->pools[i].l2_count; k++) {
            if (cfg->pools[i].l2[k].adv->is_steady)
                return true;
        }
    }
    return false;
}

/* "namespace/name" of a Service -> the node that announces it by Layer 2. */
static struct map announcers(const struct plan *p)
{
    struct object_list all = store_list(p->store, OBJ_SERVICE_L2_STATUS);
    struct map m = {0};

    for (size_t i = 0; i < all.count; i++) {
        const struct service_status *s = &all.items[i]->service_status;

        if (!str_empty(s->node))
            (void)map_put_str(&m, arena_printf(p->arena, "%s/%s", s->service_namespace, s->service),
                              arena_strdup(p->arena, s->node));
    }
    return m;
}

/* The current home node of the address, or NULL. */
static const char *home_now(const struct plan *p, const struct map *announcers,
                            const struct meta *service)
{
    const char *home = label_find(&service->annotations, ANNOTATION_HOME);
    CLEANUP(xfreep) char *key = NULL;

    if (home == NULL) {
        key = xasprintf("%s/%s", service->namespace, service->name);
        home = map_find_str(announcers, key);
    }
    return home != NULL && snapshot_node_index(p->cfg, home) >= 0 ? home : NULL;
}

struct placement plan_place(struct plan *plan)
{
    struct placement p = placement_new(&plan->world, plan->arena);
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    CLEANUP(map_done) struct map now = {0};

    if (!any_is_steady(plan->cfg))
        return p;
    now = announcers(plan);
    for (size_t i = 0; i < plan->count; i++) {
        struct decide_service *s = &plan->services[i];

        if (!placement_applies(&p, s, scratch))
            continue;
        s->home = home_now(plan, &now, &s->service->meta);
        if (s->home != NULL)
            placement_add(&p, s->home);
    }
    for (size_t i = 0; i < plan->count; i++) {
        struct decide_service *s = &plan->services[i];
        int node = s->home == NULL && placement_applies(&p, s, scratch)
                       ? placement_choose(&p, s, scratch)
                       : -1;

        if (node < 0)
            continue;
        s->home = plan->cfg->nodes.items[node];
        placement_add(&p, s->home);
    }
    return p;
}
