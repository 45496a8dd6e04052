/* SPDX-License-Identifier: Apache-2.0 */
/*
 * With BGP every node announces each Service, and writes a ServiceBGPStatus and an Event for it. So
 * etcd and the API server hold nodes times Services of both: a gigabyte for a thousand Services on
 * a thousand nodes.
 *
 * The API server keeps an Event for an hour. Events beyond CLUSTER_MAX per hour are dropped; the
 * log has the same information. Programs use the statuses to find the announcing nodes, so all are
 * written, and the speaker only logs a warning.
 */
#include "base/log.h"
#include "speaker/speaker_int.h"

enum { CLUSTER_MAX = 100000 }; /* objects of all nodes: some 100 MB in etcd */
#define EVENT_LIFE_NS (3600 * NS_PER_SEC)

static size_t node_count(const struct speaker *sp)
{
    return sp->config.cfg != NULL ? sp->config.cfg->nodes.count : 0;
}

void budget_note_statuses(struct speaker *sp, size_t ours)
{
    struct report_budget *b = &sp->budget;

    if (b->has_warned || node_count(sp) * ours < CLUSTER_MAX)
        return;
    b->has_warned = true;
    log_warn(
        "each node writes a status for each Service, which is a heavy load for etcd and the API "
        "server",
        F_S("kind", object_kind_name(OBJ_SERVICE_BGP_STATUS)), F_U("nodes", node_count(sp)),
        F_U("services", ours),
        F_S("remedy", "speakers without the right to list servicebgpstatuses write none"));
}

bool budget_takes_event(struct speaker *sp)
{
    struct report_budget *b = &sp->budget;
    struct mono now = mono_now();

    if (!mono_is_set(b->since) || mono_sub(now, b->since) > EVENT_LIFE_NS) {
        b->since = now;
        b->events = 0;
    }
    if (node_count(sp) * ++b->events <= CLUSTER_MAX)
        return true;
    if (node_count(sp) * (b->events - 1) <= CLUSTER_MAX)
        log_info(
            "no more Events about Services announced by BGP in this hour: each node sends them",
            F_U("nodes", node_count(sp)), F_U("sent", b->events - 1));
    return false;
}
