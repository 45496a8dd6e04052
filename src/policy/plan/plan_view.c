/* SPDX-License-Identifier: Apache-2.0 */
/* One Service of a plan with all its verdicts: struct view. */
#include "plan/plan.h"

#include <inttypes.h>
#include <stdlib.h>

/* Without a snapshot the pool is known only from the annotation that the controller writes. */
static const char *pool_name(const struct view *v)
{
    if (v->verdict->pool != NULL)
        return v->verdict->pool->name;
    if (v->plan->cfg != NULL || v->verdict->addr_count == 0)
        return NULL;
    return annotation_find(&v->service->meta, ANNOTATION_FROM_POOL);
}

static const char *full_pool(const struct ipam_reason *why)
{
    for (size_t i = 0; i < why->tried_count; i++) {
        if (why->tried[i].why == IPAM_TRY_FULL || why->tried[i].why == IPAM_TRY_NOT_SHAREABLE)
            return why->tried[i].pool;
    }
    return NULL;
}

static void add_pending(struct view *v, struct arena *a)
{
    CLEANUP(text_done) struct text message = {0};
    const struct ipam_event *last;

    if (v->verdict->event_count == 0) {
        v->pending = "ConfigurationInvalid";
        v->why_pending = "the configuration has faults, so nothing is allocated";
        return;
    }
    last = &v->verdict->events[v->verdict->event_count - 1];
    ipam_event_text(&message, last);
    v->pending = ipam_event_reason(last->kind);
    v->why_pending = arena_strdup(a, text_str(&message));
    v->full_pool = full_pool(&last->why);
}

struct view view_of(const struct plan *p, size_t i, struct arena *a)
{
    struct view v = {
        .plan = p,
        .service = p->allocations[i].service,
        .verdict = &p->allocations[i].verdict,
        .decided = &p->services[i],
        .slices = p->services[i].slices,
    };

    v.pool = pool_name(&v);
    if (v.verdict->addr_count == 0)
        add_pending(&v, a);
    if (p->cfg == NULL || v.verdict->addr_count == 0)
        return v;
    v.nodes = p->cfg->nodes.items;
    v.bgp = &p->bgp[i];
    if (p->l2[i].adv_count > 0)
        v.l2 = &p->l2[i];
    if (v.l2 != NULL && v.l2->eligible_count > 0)
        v.owner = v.nodes[v.l2->candidates[0].node];
    v.routes = route_table_of(p->routes, i, a, &v.route_count);
    v.is_announced = v.owner != NULL || v.route_count > 0 || v.verdict->nodes.count > 0;
    return v;
}

/* The routes are sorted by node. */
struct string_list view_bgp_nodes(const struct view *v, struct arena *a)
{
    struct string_list nodes = {.items = arena_calloc(a, v->route_count, sizeof(*nodes.items))};

    for (size_t i = 0; i < v->route_count; i++) {
        if (i == 0 || v->routes[i].node != v->routes[i - 1].node)
            nodes.items[nodes.count++] = v->nodes[v->routes[i].node];
    }
    return nodes;
}

static struct string_list all_l2_names(const struct l2_verdict *l2, struct arena *a)
{
    struct string_list names = {0};
    size_t total = 0;

    for (size_t i = 0; i < l2->adv_count; i++)
        total += l2->advs[i]->names.count;
    names.items = arena_calloc(a, total, sizeof(*names.items));
    for (size_t i = 0; i < l2->adv_count; i++) {
        const struct string_list *more = &l2->advs[i]->names;

        for (size_t k = 0; k < more->count; k++) {
            if (!string_list_has(&names, more->items[k]))
                names.items[names.count++] = more->items[k];
        }
    }
    qsort(names.items, names.count, sizeof(*names.items), str_cmp_ptr);
    return names;
}

struct string_list view_l2_names(const struct view *v, struct arena *a)
{
    if (v->l2->eligible_count == 0)
        return all_l2_names(v->l2, a);
    return decide_l2_adv_names(v->l2, v->l2->candidates[0].node, a);
}

struct string_list view_communities(const struct bgp_route *r, struct arena *a)
{
    struct string_list list = {.items = arena_calloc(a, r->community_count, sizeof(*list.items))};

    for (size_t i = 0; i < r->community_count; i++)
        list.items[list.count++] = arena_strdup(a, bgp_community_format(r->communities[i]).s);
    qsort(list.items, list.count, sizeof(*list.items), str_cmp_ptr);
    return list;
}

void view_route_text(struct text *t, const struct bgp_route *r)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct string_list communities = view_communities(r, scratch);

    text_add(t, prefix_format(r->prefix).s);
    if (r->local_pref != 0)
        text_printf(t, " localPref %" PRIu32, r->local_pref);
    if (r->as_path_prepend != 0)
        text_printf(t, " asPathPrepend %u", r->as_path_prepend);
    for (size_t i = 0; i < communities.count; i++)
        text_printf(t, "%s%s", i == 0 ? " communities " : ",", communities.items[i]);
    if (r->weight != 0)
        text_printf(t, " weight %u", r->weight);
}

bool view_same_attributes(const struct bgp_route *a, const struct bgp_route *b)
{
    if (a->local_pref != b->local_pref || a->as_path_prepend != b->as_path_prepend ||
        a->weight != b->weight || a->community_count != b->community_count)
        return false;
    for (size_t i = 0; i < a->community_count; i++) {
        if (bgp_community_cmp(a->communities[i], b->communities[i]) != 0)
            return false;
    }
    return true;
}
