/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/path_excuse.h"

static unsigned total_of(const struct capture_summary *s, enum fate fate)
{
    return (unsigned)s->probes[fate] + s->clients[fate];
}

/* Excuses up to `count` connections of that fate, divided between probes and clients. */
static void excuse(struct path_evidence *e, struct capture_summary *s, enum fate fate,
                   unsigned count)
{
    const unsigned total = total_of(s, fate);
    uint16_t probes = s->probes[fate], clients = s->clients[fate];

    if (count < total) {
        probes = (uint16_t)(probes * count / total);
        clients = (uint16_t)(count - probes);
    }
    s->probes[fate] = (uint16_t)(s->probes[fate] - probes);
    s->probes[FATE_UNKNOWN] = (uint16_t)(s->probes[FATE_UNKNOWN] + probes);
    s->clients[fate] = (uint16_t)(s->clients[fate] - clients);
    s->client_failures =
        (uint16_t)(s->client_failures > clients ? s->client_failures - clients : 0);
    e->excused += (unsigned)probes + clients;
}

/* A summary lists only some endpoints, and does not say in which way each one has failed. */
static void excuse_endpoints(struct path_evidence *e, struct capture_summary *s,
                             const struct grace *g, struct mono now)
{
    const unsigned refused = total_of(s, FATE_ENDPOINT_REFUSED);
    unsigned theirs = 0, others = 0;
    size_t kept = 0;

    for (const struct endpoint_tally *t = s->endpoints; t < s->endpoints + s->endpoint_count; t++)
        *(grace_has_endpoint(g, t->ip, now) ? &theirs : &others) += (unsigned)t->tried - t->passed;
    if (theirs == 0)
        return;
    excuse(e, s, FATE_ENDPOINT_REFUSED, others == 0 ? refused : theirs);
    if (theirs > refused || others == 0)
        return;
    /* Another endpoint fails too, and the finding must name that one. */
    for (size_t i = 0; i < s->endpoint_count; i++) {
        if (s->endpoints[i].passed > 0 || !grace_has_endpoint(g, s->endpoints[i].ip, now))
            s->endpoints[kept++] = s->endpoints[i];
    }
    s->endpoint_count = kept;
}

/* A Pod in the host network, or behind an eBPF proxy, looks like a refusal by its node. A firewall
 * would also refuse the connections to the other Pods. */
static void excuse_node(struct path_evidence *e, struct node_evidence *n, const struct grace *g,
                        struct mono now)
{
    const enum grace_share share = grace_on_node(g, n->name, now);
    struct capture_summary *s = &n->summary;

    if (share == GRACE_ALL ||
        (share == GRACE_SOME && (total_of(s, FATE_PASSED) > 0 || s->endpoints_seen > 0)))
        excuse(e, s, FATE_NODE_REFUSED, total_of(s, FATE_NODE_REFUSED));
}

/* The replies to balanced connections do not pass the announcing node. Only the prober sees whether
 * they are refusals. */
static void excuse_passed_on(struct path_evidence *e, const struct grace *g, struct mono now)
{
    struct capture_summary *s = &e->nodes[0].summary;
    const unsigned probes = s->probes[FATE_UNTRANSLATED];
    const unsigned seen = s->probes[FATE_UNKNOWN] + s->probes[FATE_ENDPOINT_REFUSED];
    bool may_refuse = e->has_more_targets && grace_is_running(g, now);

    for (size_t i = 0; i < e->target_count; i++)
        may_refuse |= grace_on_node(g, e->targets[i].name, now) != GRACE_NONE;
    if (may_refuse && probes > 0 && e->front.refused > seen)
        excuse(e, s, FATE_UNTRANSLATED,
               total_of(s, FATE_UNTRANSLATED) * (e->front.refused - seen) / probes);
}

static bool are_failing_overdue(const struct capture_summary *s, const struct grace *g,
                                struct mono now)
{
    size_t count = 0;

    for (const struct endpoint_tally *t = s->endpoints; t < s->endpoints + s->endpoint_count; t++) {
        if (t->passed < t->tried && !grace_has_expired(g, &t->ip, now))
            return false;
        count += t->passed < t->tried;
    }
    return count > 0;
}

void path_excuse(struct path_evidence *e, const struct grace *g, struct mono now)
{
    e->may_refuse = grace_is_running(g, now);
    for (size_t i = 0; i < e->node_count; i++) {
        excuse_endpoints(e, &e->nodes[i].summary, g, now);
        excuse_node(e, &e->nodes[i], g, now);
        e->nodes[i].has_overdue = are_failing_overdue(&e->nodes[i].summary, g, now);
    }
    if (path_is_balanced(e))
        excuse_passed_on(e, g, now);
}
