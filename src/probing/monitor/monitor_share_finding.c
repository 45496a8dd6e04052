/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the nodes of a balanced Service, and describes a share that this node drops. */
#include "base/text.h"
#include "model/problem.h"
#include "monitor/monitor_int.h"

static void keep_first(void *arg, const char *node)
{
    const char **first = arg;

    *first = *first != NULL ? *first : node;
}

const char *own_share_announcer(const struct monitor *m, const struct watched *w)
{
    const char *node = NULL;

    m->options.each_announcer(m->options.arg, w->holder, w->last_hop, keep_first, &node);
    return node;
}

struct node_search {
    const char *node;
    bool found;
    unsigned count;
};

static void find_node(void *arg, const char *node)
{
    struct node_search *s = arg;

    s->found = s->found || str_eq(node, s->node);
    s->count++;
}

static struct node_search search_targets(const struct monitor *m, const struct watched *w)
{
    struct node_search s = {.node = m->options.node};

    if (m->options.each_target != NULL && m->options.membership != NULL && w->port_count > 0)
        m->options.each_target(m->options.arg, w->ip, w->ports[0], find_node, &s);
    return s;
}

bool own_share_exists(const struct monitor *m, const struct watched *w)
{
    return search_targets(m, w).found;
}

void own_share_add_finding(const struct monitor *m, const struct watched *w, struct finding *f,
                           struct arena *a)
{
    const char *announcer;

    if (w->own_share.failures < SCHEDULE_FAILURES || cause_outcome(f->cause) == OUTCOME_FAILS)
        return;
    announcer = own_share_announcer(m, w);
    if (announcer == NULL)
        return;
    *f = (struct finding){.ip = w->ip,
                          .port = w->ports[w->own_share.port],
                          .cause = CAUSE_DEGRADED,
                          .problem = PROBLEM(a, PASSED_ON, announcer, m->options.node),
                          .since_s = f->since_s};
    f->tried = search_targets(m, w).count; /* as if each target had got one connection */
    f->passed = f->tried > 0 ? f->tried - 1 : 0;
    f->text = arena_printf(a, "Some connections to %s port %u fail: %s", ip_format(f->ip).s,
                           f->port, f->problem->text);
}
