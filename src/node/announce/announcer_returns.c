/* SPDX-License-Identifier: Apache-2.0 */
/* Owns the return path, which the peering and connection forwarding use too. */
#include "announce/announcer_int.h"

#include <string.h>

static struct pool_gateways_question question_of(const struct announcer *a)
{
    return (struct pool_gateways_question){.cfg = a->cfg,
                                           .node = a->options.node,
                                           .interfaces = l2_interfaces(a->l2),
                                           .routes = a->pool_links.routes,
                                           .path = a->returns};
}

static void check_gateways(struct announcer *a)
{
    struct arena *old_arena = a->gateway_arena;
    const struct pool_gateways_question q = question_of(a);
    const struct gateway_faults old = a->gateway_faults;
    bool has_changed;

    a->gateway_arena = arena_new();
    a->gateway_faults = pool_gateways_check(&q, a->gateway_arena);
    has_changed = a->gateway_faults.count != old.count;
    for (size_t i = 0; i < a->gateway_faults.count; i++) {
        const struct gateway_warning *f = &a->gateway_faults.items[i];

        if (gateway_faults_have(&old, f))
            continue;
        has_changed = true;
        if (f->is_of_node) /* the others are logged with the configuration */
            log_warn("replies may not leave the way their requests came",
                     F_S("name", f->fault.advertisement), F_S("reason", f->text));
        if (a->feed->gateway_fault != NULL)
            a->feed->gateway_fault(a->feed->arg, f);
    }
    if (has_changed && a->feed->gateway_fault != NULL)
        a->feed->gateway_fault(a->feed->arg, NULL);
    arena_free(old_arena);
}

static void on_check_due(void *arg)
{
    struct announcer *a = arg;

    if (!a->shutdown.is_leaving)
        check_gateways(a);
}

static void on_checked(void *arg)
{
    struct announcer *a = arg;

    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        const struct return_way *way = return_path_to_probe(a->returns, i);

        if (way != NULL)
            l2_refresh_neighbor(a->l2, way->ifindex, way->routers[0]);
    }
    peering_on_returns(a->peering);
    timer_in(&a->gateways_due, 0);
}

void announcer_open_returns(struct announcer *a)
{
    CLEANUP(err_done) struct err err = {0};

    timer_init(&a->gateways_due, a->options.base, LOOP_PRIORITY_WORK, on_check_due, a);
    if ((a->options.return_path || a->options.uses_gateways) &&
        return_path_new(&a->returns, a->options.base, on_checked, a, &err) < 0 &&
        a->options.return_path)
        log_warn("--return-path has no effect", F_S("reason", err_text(&err)),
                 F_S("error", strerror(-err.code)));
}

void announcer_renew_returns(struct announcer *a)
{
    const struct pool_gateways_question q = question_of(a);

    if (a->cfg == NULL)
        return;
    pool_gateways_apply(&q);
    timer_in(&a->gateways_due, 0);
}

void announcer_close_returns(struct announcer *a)
{
    timer_stop(&a->gateways_due);
    a->returns = return_path_free(a->returns);
    a->gateway_faults = (struct gateway_faults){0};
    a->gateway_arena = arena_free(a->gateway_arena);
}

const struct gateway_faults *announcer_gateway_faults(const struct announcer *a)
{
    return &a->gateway_faults;
}
