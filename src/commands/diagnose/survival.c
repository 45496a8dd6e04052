/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/survival.h"

#include "base/text.h"
#include "decide/decide_rivals.h"

#define SUBJECT "open connections "

struct survival {
    bool is_certain;  /* that they would survive */
    const char *text; /* follows SUBJECT */
};

/* Why connections that enter through the node, or end at its Pods, would break; or NULL. */
static const char *obstacle_on(const struct speaker_report *r)
{
    if (r->proxy == PROXY_IPVS)
        return "kube-proxy uses IPVS";
    return !str_empty(r->protection_obstacle) ? r->protection_obstacle : NULL;
}

static struct survival survival_of(const struct plan *p, bool is_forwarding, struct arena *a)
{
    const char *earlier = NULL;

    for (size_t i = 0; i < p->reports.whole_count; i++) {
        const struct node_report *r = &p->reports.items[i];

        if (r->is_lost || (p->cfg != NULL && decide_stands_aside(&p->world, r->node)))
            continue;
        if (obstacle_on(&r->report) != NULL)
            return (struct survival){false, arena_printf(a, "would not survive: on %s, %s", r->node,
                                                         obstacle_on(&r->report))};
        if (r->report.protection_obstacle == NULL && r->report.forwarding_obstacle != NULL &&
            earlier == NULL)
            earlier = r->node;
    }
    if (p->reports.whole_count == 0)
        return (struct survival){false, "may not survive: no speaker reports it"};
    if (!is_forwarding)
        return (struct survival){false, "may not survive: forwarding is not active"};
    if (earlier != NULL)
        return (struct survival){
            false, arena_printf(a, "may not survive: %s runs an earlier release", earlier)};
    return (struct survival){true, "would survive, except those to that node's Pods"};
}

const char *survival_text(const struct plan *p, bool is_forwarding, struct arena *a)
{
    return arena_printf(a, SUBJECT "%s", survival_of(p, is_forwarding, a).text);
}

void survival_explain(struct plan_steps *h, const struct plan *p)
{
    const struct survival s = survival_of(p, true, h->arena);

    plan_step_add(h, "forwarding", s.is_certain ? MARK_OK : MARK_INFO,
                  "if a node dies, " SUBJECT "%s", s.text);
}

const char *survival_timeout_text(const struct node_reports *reports, struct arena *a)
{
    int64_t longest_ms = 0;

    for (size_t i = 0; i < reports->whole_count; i++) {
        if (!reports->items[i].is_lost && reports->items[i].report.slow_timeout_ms > longest_ms)
            longest_ms = reports->items[i].report.slow_timeout_ms;
    }
    return longest_ms > 0
               ? arena_printf(a, ", with a failure timeout of %g s", (double)longest_ms / 1000)
               : "";
}
