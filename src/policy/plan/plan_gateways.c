/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_gateways.h"

#include <string.h>

static const struct problem *problem_of(const char *advertisement, const char *fault,
                                        struct arena *a)
{
    const char *end = strrchr(fault, ';');

    if (end == NULL || end[1] != ' ')
        return NULL;
    return PROBLEM(a, GATEWAY_UNUSABLE, advertisement,
                   arena_strndup(a, fault, (size_t)(end - fault)), end + 2);
}

static const struct problem *reported(const struct node_report *r, const char *advertisement,
                                      struct arena *a)
{
    const size_t len = strlen(advertisement);

    for (size_t i = 0; !r->is_lost && i < r->report.gateway_faults.count; i++) {
        const char *line = r->report.gateway_faults.items[i];

        if (strncmp(line, advertisement, len) == 0 && strncmp(line + len, ": ", 2) == 0)
            return problem_of(advertisement, line + len + 2, a);
    }
    return NULL;
}

const struct problem *plan_gateway_problem(const struct view *v, struct arena *a)
{
    const struct node_reports *all = &v->plan->reports;
    const struct pool *p =
        v->l2 != NULL ? snapshot_pool_of(v->plan->cfg, v->decided->addrs, 1) : NULL;
    const struct problem *found = NULL;

    for (size_t i = 0; p != NULL && i < p->l2_count; i++) {
        const char *name = p->l2[i].names.items[0];

        if (p->l2[i].adv->gateway_fault != NULL)
            return problem_of(name, p->l2[i].adv->gateway_fault, a);
        for (size_t k = 0; k < all->whole_count; k++) {
            const bool is_better = found == NULL || str_eq(all->items[k].node, v->owner);
            const struct problem *of_node = is_better ? reported(&all->items[k], name, a) : NULL;

            found = of_node != NULL ? of_node : found;
        }
    }
    return found;
}

static struct prefix subnet_of(const struct view *v, struct ip ip)
{
    return decide_subnet_at(&v->plan->world, prefix_of(ip, (uint8_t)ip_bits(ip.family)));
}

const struct problem *plan_gateway_advice(const struct view *v, struct ip ip, struct ip client,
                                          struct arena *a)
{
    const struct pool *p = v->owner != NULL ? snapshot_pool_of(v->plan->cfg, &ip, 1) : NULL;
    const struct prefix near = subnet_of(v, client);

    if (p == NULL || near.len == 0 || prefix_contains(near, ip) || subnet_of(v, ip).len == 0)
        return NULL;
    for (size_t i = 0; i < p->l2_count; i++) {
        if (p->l2[i].adv->gateways[ip.family == IP_V6].family != IP_NONE)
            return NULL;
    }
    return PROBLEM(a, REPLY_BYPASSES_ROUTER, v->owner, prefix_format(near).s);
}
