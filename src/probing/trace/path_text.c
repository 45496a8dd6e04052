/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/path_text.h"

#include "base/text.h"

enum { ENDPOINTS_NAMED = 3 };

static const struct problem *before_nodes(const struct path_evidence *e,
                                          const struct broken_hop *hop, struct arena *a)
{
    const char *nodes = hop->other_count == 0
                            ? "the nodes"
                            : arena_printf(a, "node%s %s", hop->other_count > 1 ? "s" : "",
                                           problem_names(hop->others, hop->other_count, a));

    if (hop->is_unplaced)
        return PROBLEM(a, LOST_SOMEWHERE, nodes);
    if (e->router.family == IP_NONE)
        return PROBLEM(a, LOST_AT_SWITCH, nodes, ip_format(e->target.ip).s);
    return PROBLEM(a, LOST_AT_ROUTER, nodes, ip_format(e->router).s, ip_format(e->target.ip).s,
                   e->is_bgp ? "the BGP import policy, " : "");
}

/* In Layer 2 mode, the packets come in on a second interface of the subnet, or on the pool's link.
 */
static const struct problem *reverse_path(const struct path_evidence *e,
                                          const struct broken_hop *hop, struct arena *a)
{
    const char *both = e->is_bgp ? "" : ". If two interfaces are in that subnet, set it for both";
    const char *gateway = e->is_bgp || !hop->is_of_clients
                              ? ""
                              : ". If the L2Advertisement lacks steellb.io/gateway, add it";

    return PROBLEM(a, REVERSE_PATH, hop->node->name, ip_format(hop->node->summary.client).s,
                   arena_printf(a, "%s%s", both, gateway));
}

static const struct problem *dropped(const struct path_evidence *e, const struct broken_hop *hop,
                                     struct arena *a)
{
    const struct capture_summary *s = &hop->node->summary;
    const bool is_v4 = e->target.ip.family == IP_V4;
    const char *node = hop->node->name;

    if (s->cannot_forward && !(hop->is_of_clients && s->probes[FATE_PASSED] > 0))
        return PROBLEM(a, FORWARDING_OFF, node,
                       is_v4 ? "net.ipv4.ip_forward" : "net.ipv6.conf.all.forwarding");
    if (hop->is_of_clients && s->lacks_route)
        return PROBLEM(a, NO_ROUTE_BACK, node);
    if (s->is_filtered &&
        (hop->is_of_clients || (s->clients[FATE_DROPPED] > 0 && s->probes[FATE_PASSED] == 0)))
        return reverse_path(e, hop, a);
    if (hop->is_of_clients)
        return PROBLEM(a, CLIENT_DROPPED, node, ip_format(s->client).s,
                       e->is_restricted ? "loadBalancerSourceRanges, " : "");
    if (s->probes[FATE_PASSED] > 0)
        return PROBLEM(a, NODE_DROPS_SOME, node);
    /* Clients may come in on another interface, and fail for another reason. */
    if (s->filters_probes)
        return PROBLEM(a, PROBES_FILTERED, node);
    return PROBLEM(a, NODE_DROPS, node, ip_format(e->target.ip).s,
                   is_v4 ? "" : " and incoming ICMPv6 (Neighbor Discovery)",
                   e->target.keeps_source
                       ? ". It also drops them if its healthCheckNodePort reports no local endpoint"
                       : "");
}

/* diagnose/plan_hops.c replaces this argument with the name of a Pod. */
static const char *failing_endpoints(const struct capture_summary *s, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    size_t count = 0;

    while (count < s->endpoint_count && s->endpoints[count].passed < s->endpoints[count].tried)
        count++;
    for (size_t i = 0; i < count && i < ENDPOINTS_NAMED; i++)
        text_printf(&t, "%sendpoint %s:%u",
                    i == 0           ? ""
                    : i + 1 == count ? " and "
                                     : ", ",
                    ip_format_host(s->endpoints[i].ip).s, s->endpoints[i].port);
    if (count == 0 || count > ENDPOINTS_NAMED)
        text_add(&t, count == 0 ? "a Pod on that node" : " and others");
    return arena_strdup(a, text_str(&t));
}

/* Names the nodes that fail all direct probes, or else some. Otherwise, it may be any node. */
static const char *failing_targets(const struct path_evidence *e, struct arena *a)
{
    const char *names[PATH_TARGETS_MAX];
    CLEANUP(text_done) struct text t = {0};
    size_t count = 0;

    for (int doubt = 0; doubt < 3 && count == 0; doubt++) {
        if (doubt == 2 && e->has_more_targets)
            return "one of the other nodes";
        for (size_t i = 0; i < e->target_count; i++) {
            const struct probe_tally *d = &e->targets[i].direct;

            if (doubt == 2 || e->targets[i].is_known_to_fail ||
                (d->failed > 0 && (doubt == 1 || d->passed == 0)))
                names[count++] = e->targets[i].name;
        }
    }
    text_add_names(&t, names, count);
    return arena_strdup(a, text_str(&t));
}

const struct problem *path_problem(const struct path_evidence *e, const struct broken_hop *hop,
                                   struct arena *a)
{
    const struct node_evidence *n = hop->node;

    switch (n != NULL ? hop->fate : FATE_UNKNOWN) {
    case FATE_UNKNOWN:
    case FATE_PASSED:
        break;
    case FATE_DROPPED:
        return dropped(e, hop, a);
    case FATE_UNTRANSLATED:
        return path_is_balanced(e) ? PROBLEM(a, PASSED_ON, n->name, failing_targets(e, a))
                                   : PROBLEM(a, NODE_WITHOUT_RULES, n->name);
    case FATE_NODE_REFUSED:
        return PROBLEM(a, NODE_REFUSES, n->name);
    case FATE_ENDPOINT_SILENT:
        return PROBLEM(a, POD_SILENT, n->name, failing_endpoints(&n->summary, a));
    case FATE_ENDPOINT_REFUSED:
        return PROBLEM(a, POD_REFUSES, n->name, failing_endpoints(&n->summary, a));
    case FATE_NO_RESPONSE:
        return PROBLEM(a, POD_HANGS, n->name, failing_endpoints(&n->summary, a));
    case FATE_REPLY_DROPPED:
        return n->summary.lacks_route ? PROBLEM(a, NO_ROUTE_BACK, n->name)
                                      : PROBLEM(a, REPLY_DROPPED, n->name);
    case FATE_REPLY_LOST:
        if (!hop->is_of_clients && e->router.family == IP_NONE)
            return PROBLEM(a, REPLY_FILTERED, n->name);
        if (hop->is_of_clients && !e->is_bgp && n->summary.is_asymmetric)
            return PROBLEM(a, REPLY_ON_OTHER_LINK, n->name, ip_format(n->summary.client).s);
        return e->is_bgp && hop->is_of_clients ? PROBLEM(a, REPLY_UNACKNOWLEDGED, n->name)
                                               : PROBLEM(a, REPLY_LOST, n->name);
    case FATE_STALLED:
        return PROBLEM(a, DATA_LOST, n->name);
    }
    return before_nodes(e, hop, a);
}
