/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/decide_co_announcers.h"

static bool has_bgp_peer(const struct snapshot *cfg, const struct bgp_adv *adv, size_t node)
{
    for (size_t i = 0; i < cfg->peer_count; i++) {
        if (bitset_has(&cfg->peers[i].nodes, node) && decide_adv_allows_peer(adv, &cfg->peers[i]))
            return true;
    }
    return false;
}

static bool may_announce(const struct decide_world *w, const struct pool *p, size_t node)
{
    if (w->nodes[node].exclude_from_lb && !w->ignore_exclude_lb)
        return false;
    for (size_t i = 0; i < p->l2_count; i++) {
        if (bitset_has(&p->l2[i].adv->nodes, node))
            return true;
    }
    for (size_t i = 0; i < p->bgp_count; i++) {
        if (bitset_has(&p->bgp[i]->nodes, node) && has_bgp_peer(w->cfg, p->bgp[i], node))
            return true;
    }
    return false;
}

static bool has_a_pool(const struct decide_world *w, size_t node)
{
    for (size_t i = 0; i < w->cfg->pool_count; i++) {
        if (may_announce(w, &w->cfg->pools[i], node))
            return true;
    }
    return false;
}

bool decide_is_co_announcer(const struct decide_world *w, const char *ours, const char *other,
                            const struct ip_list *ips)
{
    const int a = snapshot_node_index(w->cfg, ours), b = snapshot_node_index(w->cfg, other);
    const struct pool *p = NULL;

    if (a < 0 || b < 0)
        return true;
    for (size_t i = 0; i < (ips != NULL ? ips->count : w->cfg->pool_count); i++) {
        if (ips != NULL && p != NULL && pool_contains(p, ips->items[i]))
            continue;
        p = ips != NULL ? snapshot_pool_of(w->cfg, &ips->items[i], 1) : &w->cfg->pools[i];
        if (p != NULL && may_announce(w, p, (size_t)a) && may_announce(w, p, (size_t)b))
            return true;
    }
    return !has_a_pool(w, (size_t)a);
}

bool decide_stands_aside(const struct decide_world *w, const char *node)
{
    const int index = snapshot_node_index(w->cfg, node);

    if (index < 0 || has_a_pool(w, (size_t)index))
        return false;
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        if (has_a_pool(w, i))
            return true;
    }
    return false;
}
