/* SPDX-License-Identifier: Apache-2.0 */
/* Caches data derived from all nodes. decide_l2.c, decide_bgp.c and decide_asker.c use the
 * cache. */
#include "decide/decide_int.h"

#include <stdlib.h>

static int owner_cmp(const void *x, const void *y)
{
    const struct address_owner *a = x, *b = y;
    int c = ip_cmp(a->address, b->address);

    return c != 0 ? c : (a->node > b->node) - (a->node < b->node);
}

static int place_cmp(const void *x, const void *y)
{
    const struct node_place *a = x, *b = y;

    return a->at != b->at ? (a->at > b->at) - (a->at < b->at)
                          : (a->node > b->node) - (a->node < b->node);
}

static void add_owner(struct node_facts *f, struct ip address, size_t node)
{
    if (address.family != IP_NONE)
        f->owners[f->owner_count++] = (struct address_owner){address, (uint32_t)node};
}

/* Nodes share a few networks, so checking the last entries catches most duplicates. */
static void add_network(struct node_facts *f, struct prefix p)
{
    enum { LAST = 4 };

    for (size_t i = 1; i <= LAST && i <= f->network_count; i++) {
        if (prefix_eq(f->networks[f->network_count - i], p))
            return;
    }
    f->networks[f->network_count++] = p;
}

static void remember_addresses(struct node_facts *f, const struct decide_world *w, struct arena *a)
{
    size_t room = 0, unique = 0;

    for (size_t i = 0; i < w->cfg->nodes.count; i++)
        room += w->nodes[i].address_count;
    f->owners = arena_calloc(a, room + 2 * w->cfg->nodes.count, sizeof(*f->owners));
    f->networks = arena_calloc(a, room, sizeof(*f->networks));
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        const struct decide_node *n = &w->nodes[i];

        for (size_t k = 0; k < n->address_count; k++) {
            add_owner(f, n->addresses[k].ip, i);
            add_network(f, prefix_of(n->addresses[k].ip, n->addresses[k].len));
        }
        add_owner(f, n->internal_v4, i);
        add_owner(f, n->internal_v6, i);
        f->has_more = f->has_more || n->has_more;
    }
    if (f->owner_count > 1)
        qsort(f->owners, f->owner_count, sizeof(*f->owners), owner_cmp);
    if (f->network_count > 1)
        qsort(f->networks, f->network_count, sizeof(*f->networks), prefix_cmp_ptr);
    for (size_t i = 0; i < f->network_count; i++) {
        if (unique == 0 || !prefix_eq(f->networks[unique - 1], f->networks[i]))
            f->networks[unique++] = f->networks[i];
    }
    f->network_count = unique;
}

void decide_remember(struct decide_world *w, struct arena *a)
{
    struct node_facts *f = arena_calloc(a, 1, sizeof(*f));

    w->facts = NULL; /* makes the calls below scan all nodes */
    f->rules = decide_l2_rules(w);
    f->features = decide_features(w);
    f->any_weak_link = decide_any_weak_link(w);
    f->any_weight = decide_any_weight(w);
    f->any_unreachable = decide_any_unreachable(w);
    remember_addresses(f, w, a);
    f->ring = arena_calloc(a, w->cfg->nodes.count, sizeof(*f->ring));
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        if (w->nodes[i].liveness == NODE_ALIVE)
            f->ring[f->live_count++] = (struct node_place){decide_place(w, i), (uint32_t)i};
    }
    if (f->live_count > 1)
        qsort(f->ring, f->live_count, sizeof(*f->ring), place_cmp);
    w->facts = f;
}
