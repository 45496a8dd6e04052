/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/path_text.h"

enum { ENDPOINTS_NAMED = 3 };

static void add_network(struct text *t, const struct path_evidence *e, const struct broken_hop *hop)
{
    const struct ip_text ip = ip_format(e->target.ip);

    text_add(t, "Packets are lost before they reach ");
    text_add(t, hop->other_count == 0 ? "the nodes" : hop->other_count == 1 ? "node " : "nodes ");
    text_add_names(t, hop->others, hop->other_count);
    if (e->router.family != IP_NONE)
        text_printf(t,
                    ". On the router %s, check the route to %s, its next hops, %sand the firewall",
                    ip_format(e->router).s, ip.s, e->is_bgp ? "the BGP import policy, " : "");
    else
        text_printf(
            t,
            ". Check the cable and the switch port, and filters for %s in the switch or hypervisor",
            ip.s);
}

static void add_dropped(struct text *t, const struct path_evidence *e, const struct broken_hop *hop)
{
    const struct capture_summary *s = &hop->node->summary;

    text_printf(t, "Node %s receives the packets, but does not forward them to a Pod",
                hop->node->name);
    if (s->cannot_forward && !(hop->is_of_clients && s->probes[FATE_PASSED] > 0))
        text_printf(
            t,
            ". The sysctl %s is 0 there. Set that sysctl to 1, or check the firewall if the server uses the host network",
            e->target.ip.family == IP_V4 ? "net.ipv4.ip_forward" : "net.ipv6.conf.all.forwarding");
    else if (hop->is_of_clients && s->lacks_route)
        text_add(t, ". It has no route back to that client. Add one");
    else if (hop->is_of_clients)
        text_printf(
            t,
            ". Check whether %sa firewall rule, a NetworkPolicy or rp_filter on that node excludes that client",
            e->is_restricted ? "loadBalancerSourceRanges, " : "");
    else if (s->probes[FATE_PASSED] > 0)
        text_add(
            t,
            ". Check that node's routes to the Pods (`ip route get POD_IP`), its firewall and rate limits (`nft list ruleset`) and its conntrack table (`conntrack -S`)");
    else
        text_printf(
            t,
            ". Check that the firewall of that node allows forwarded traffic%s, and check NetworkPolicies and the routes to the Pods. If `(iptables-save; nft list ruleset; ipvsadm -Ln) | grep %s` shows no rule there, check kube-proxy",
            e->target.ip.family == IP_V6 ? " and incoming ICMPv6 (Neighbor Discovery)" : "",
            ip_format(e->target.ip).s);
}

/* diagnose/plan_hops.c looks for "endpoint IP:PORT", and adds the name of the Pod. */
static void add_failing_endpoints(struct text *t, const struct capture_summary *s)
{
    size_t count = 0;

    while (count < s->endpoint_count && s->endpoints[count].passed < s->endpoints[count].tried)
        count++;
    for (size_t i = 0; i < count && i < ENDPOINTS_NAMED; i++)
        text_printf(t, "%sendpoint %s:%u",
                    i == 0           ? ""
                    : i + 1 == count ? " and "
                                     : ", ",
                    ip_format_host(s->endpoints[i].ip).s, s->endpoints[i].port);
    if (count == 0 || count > ENDPOINTS_NAMED)
        text_add(t, count == 0 ? "a Pod on that node" : " and others");
}

static void add_endpoints(struct text *t, const struct broken_hop *hop)
{
    const struct capture_summary *s = &hop->node->summary;

    if (s->endpoints_passing > 0 && s->endpoints_passing < s->endpoints_seen)
        text_printf(t, "%u of %u tested endpoints respond. ", s->endpoints_passing,
                    s->endpoints_seen);
    text_printf(t, "Node %s forwards the connections, but %s ", hop->node->name,
                hop->fate == FATE_ENDPOINT_SILENT    ? "gets no reply from"
                : hop->fate == FATE_ENDPOINT_REFUSED ? "they are refused by"
                                                     : "requests get no response from");
    add_failing_endpoints(t, s);
    if (hop->fate == FATE_ENDPOINT_SILENT)
        text_add(
            t,
            ". Check the Pod, the Pod network and NetworkPolicies, and that the EndpointSlices and kube-proxy are up to date");
    else if (hop->fate == FATE_ENDPOINT_REFUSED)
        text_add(t, ". Check the targetPort, and that the application listens on the Pod IP");
    else
        text_add(
            t,
            ". The TCP handshake succeeds, so check the application and the MTU of the Pod network");
}

static void add_reply(struct text *t, const struct path_evidence *e, const struct broken_hop *hop)
{
    const char *node = hop->node->name;

    if (hop->fate == FATE_REPLY_LOST && !hop->is_of_clients && e->router.family == IP_NONE)
        text_printf(
            t,
            "The replies leave node %s, but do not even reach a node in the same subnet. Check its cable and switch port, and source IP filters in the switch or hypervisor",
            node);
    else if (hop->fate == FATE_REPLY_LOST && e->is_bgp && hop->is_of_clients)
        text_printf(
            t,
            "The replies leave node %s, but the client does not acknowledge them. Check the return route of that node, and whether a stateful firewall sees only one direction (asymmetric routing)",
            node);
    else if (hop->fate == FATE_REPLY_LOST)
        text_printf(
            t,
            "The replies leave node %s, but do not reach the client. Check the return route of that node, and the routers and firewalls on the way back",
            node);
    else if (hop->node->summary.lacks_route)
        text_printf(t, "The Pods reply, but node %s has no route back to the client. Add one",
                    node);
    else
        text_printf(
            t,
            "The Pods reply, but node %s does not send the replies on from the Service IP. Check its route to the client (`ip route get CLIENT_IP`), its firewall and its conntrack rules",
            node);
}

static void add_fate(struct text *t, const struct path_evidence *e, const struct broken_hop *hop)
{
    const char *node = hop->node->name;

    switch (hop->fate) {
    case FATE_UNKNOWN:
    case FATE_PASSED:
        break;
    case FATE_DROPPED:
        add_dropped(t, e, hop);
        break;
    case FATE_UNTRANSLATED:
        text_printf(
            t,
            "Node %s routes the packets away instead of sending them to a Pod. Check that kube-proxy, or its replacement, runs there and has rules for this IP",
            node);
        break;
    case FATE_NODE_REFUSED:
        text_printf(
            t,
            "Node %s itself refuses them. Check its firewall and kube-proxy, and the targetPort if a Pod runs there",
            node);
        break;
    case FATE_ENDPOINT_SILENT:
    case FATE_ENDPOINT_REFUSED:
    case FATE_NO_RESPONSE:
        add_endpoints(t, hop);
        break;
    case FATE_REPLY_DROPPED:
    case FATE_REPLY_LOST:
        add_reply(t, e, hop);
        break;
    case FATE_STALLED:
        text_printf(
            t,
            "Connections through node %s open, but their data is lost. Check the MTU along the path, and firewalls that drop ICMP or established connections",
            node);
        break;
    }
}

void path_text_add(struct text *t, const struct path_evidence *e, const struct broken_hop *hop)
{
    if (hop->node == NULL && hop->is_unplaced) {
        text_add(t, "The captures are incomplete, so check both the network and ");
        text_add(t, hop->other_count > 0 ? "these nodes: " : "the announcing nodes");
        text_add_names(t, hop->others, hop->other_count);
        return;
    }
    if (hop->node == NULL) {
        add_network(t, e, hop);
        return;
    }
    add_fate(t, e, hop);
    if (hop->other_count > 0)
        text_add(t, ". The same happens on ");
    text_add_names(t, hop->others, hop->other_count);
}
