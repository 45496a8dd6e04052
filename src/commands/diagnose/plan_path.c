/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_path.h"
#include "diagnose/plan_peers.h"

#include "decide/decide_sharing.h"
#include "plan/plan_setup.h"
#include <stdlib.h>
#include <string.h>

/* A source, a node, the proxy of a balanced Service, or one port of an endpoint. */
struct member {
    const char *title, *detail;
    enum path_state worst; /* of its links */
    size_t box;

    const struct peer *peer; /* of a source; NULL: the client network */
    const char *node;        /* of an endpoint; of a node: the one whose proxy gets its traffic */
    unsigned percent;        /* of a proxy: its share */

    /* Of an endpoint: */
    bool is_ready, is_only_published;
    struct ip ip;
    uint16_t port;
    const char *unusable; /* why it gets no traffic, or NULL */
    const char *defect;   /* why it should fail, unless a test shows otherwise; or NULL */
    const char *untested; /* why it cannot be tested, or NULL */
};

struct members {
    struct member *items;
    size_t count, cap;
};

struct builder {
    const struct plan_steps *steps;
    const struct path_input *seen;
    const struct finding *finding;
    struct view view;
    struct arena *arena;
    struct members sources, nodes, endpoints;
    struct members proxies; /* only if the Service is balanced; else each node has one */
    bool is_local, is_unsteered, is_announced, has_usable_endpoint, has_defect;
    struct path_graph *graph;
};

/* --- links --- */

static struct path_link link_of(enum path_state state, const char *text)
{
    return (struct path_link){.state = state, .text = text};
}

static enum path_state worse(enum path_state a, enum path_state b)
{
    return a > b ? a : b;
}

/* A link that stands for several has passed only if all that carry traffic have. */
static void merge(struct path_link *into, struct path_link more)
{
    if (into->state <= PATH_UNUSED || more.state <= PATH_UNUSED) {
        if (more.state > into->state)
            *into = more;
        return;
    }
    into->tried += more.tried;
    into->passed += more.passed;
    if (into->state != more.state)
        into->state = worse(into->state, more.state) > PATH_PASSED ? PATH_DEGRADED : PATH_UNTESTED;
    if (!str_eq(into->text, more.text))
        into->text = NULL;
    if (into->state == PATH_UNTESTED && into->tried > 0)
        into->text = "partly tested";
}

/* Something is missing in the objects. That is an error only if the verdict says so. */
static struct path_link missing(const struct builder *b, const char *text)
{
    if (b->steps->is_in_doubt)
        return link_of(PATH_UNTESTED, NULL);
    if (plan_ip_evidence(b->steps, b->finding->ip)->defect != NULL)
        return link_of(PATH_BROKEN, text);
    return link_of(b->steps->state == SERVICE_BROKEN ? PATH_BROKEN : PATH_UNUSED, text);
}

static struct path_link link_of_edge(const struct builder *b, const struct path_edge *e)
{
    struct path_link link = {.state = PATH_PASSED, .tried = e->tried, .passed = e->passed};

    if (e->tried == 0)
        return link_of(PATH_UNTESTED, NULL);
    if (e->passed >= e->tried)
        return link;
    /* For example, a NetworkPolicy blocks the test but admits clients. */
    if (cause_outcome(b->finding->cause) != OUTCOME_FAILS)
        return link_of(PATH_UNTESTED, "inconclusive");
    link.state = e->passed > 0 ? PATH_DEGRADED : PATH_BROKEN;
    return link;
}

/* The result of the hop test for HOP_NETWORK or HOP_PROXY; PATH_ABSENT without one. */
static struct path_link tested(const struct builder *b, enum hop hop, const char *node)
{
    struct path_link own = {0}, common = {0};

    for (size_t i = 0; i < b->finding->edge_count; i++) {
        const struct path_edge *e = &b->finding->edges[i];

        if (e->hop == hop && (*e->node == '\0' || str_eq(e->node, node)))
            merge(*e->node == '\0' ? &common : &own, link_of_edge(b, e));
    }
    return own.state != PATH_ABSENT ? own : common;
}

static struct path_link link_of_probe(const struct finding *f)
{
    static const char *const texts[CAUSES] = {
        [CAUSE_NEVER_ANSWERED] = "no response, inconclusive",
        [CAUSE_STARTING] = "refused while a Pod starts",
        [CAUSE_ACCEPTED] = "the IP responds",
        [CAUSE_RESOLVED] = "no port was tested",
        [CAUSE_SILENT] = "timeout",
        [CAUSE_REFUSED] = "connection refused",
        [CAUSE_REJECTED] = "ICMP error",
        [CAUSE_DEGRADED] = "partial loss",
        [CAUSE_SECOND_NODE] = "two nodes reply",
        [CAUSE_GOSSIP] = "two nodes reply",
        [CAUSE_STRANGER] = "IP conflict",
        [CAUSE_HELD] = "IP conflict",
    };
    struct path_link link = {PATH_UNTESTED, texts[f->cause], f->tried, f->passed};

    if (f->cause == CAUSE_UNRESOLVED)
        link.text = f->ip.family == IP_V4 ? "no ARP reply" : "no NDP reply";
    if (f->cause == CAUSE_ACCEPTED)
        link.state = PATH_PASSED;
    else if (cause_outcome(f->cause) == OUTCOME_FAILS)
        link.state = f->cause == CAUSE_DEGRADED ? PATH_DEGRADED : PATH_BROKEN;
    else if (f->cause != CAUSE_NOT_PROBED && link.text == NULL)
        link.text = "inconclusive";
    return link;
}

/* A probe of the IP does not show which of several nodes has received it. */
static bool has_received_probe(const struct builder *b, const char *node)
{
    return b->nodes.count == 1 ||
           (b->seen->layer2.count == 1 && str_eq(b->seen->layer2.items[0], node));
}

static bool announces(const struct builder *b, const char *node)
{
    return string_list_has(&b->seen->layer2, node) || string_list_has(&b->seen->bgp, node);
}

static struct path_link layer2_link(const struct builder *b, const char *node)
{
    const struct path_link test = tested(b, HOP_NETWORK, node);
    enum cause cause = b->finding->cause;

    if (cause == CAUSE_UNRESOLVED || cause_is_conflict(cause))
        return b->graph->whole;
    if (b->seen->layer2.count == 0)
        return missing(b, "not announced");
    if (test.state != PATH_ABSENT)
        return test;
    if (has_received_probe(b, node) && (cause_outcome(cause) == OUTCOME_ANSWERS ||
                                        cause == CAUSE_REFUSED || cause == CAUSE_STARTING))
        return link_of(PATH_PASSED, "reachable");
    return link_of(PATH_UNTESTED, NULL);
}

static struct path_link bgp_link(const struct builder *b, const struct peer *peer, const char *node)
{
    const struct path_link test = tested(b, HOP_NETWORK, node);

    if (peer != NULL && b->seen->is_session_down(b->seen->arg, node, peer->name))
        return link_of(PATH_BROKEN, "BGP session down");
    if (!string_list_has(&b->seen->bgp, node))
        return b->is_announced ? link_of(PATH_UNUSED, "not announced")
                               : missing(b, "not announced");
    return test.state != PATH_ABSENT ? test : link_of(PATH_UNTESTED, NULL);
}

static bool is_for_ip(const struct builder *b, const struct bgp_route *r)
{
    return r->prefix.addr.family == b->finding->ip.family;
}

static struct path_link network_link(const struct builder *b, const struct member *source,
                                     const char *node)
{
    const struct view *v = &b->view;

    if (v->verdict->nodes.count > 0)
        return link_of(PATH_UNTESTED, "node IP");
    if (source->peer == NULL) {
        if (b->seen->layer2.count > 0 ? string_list_has(&b->seen->layer2, node)
                                      : str_eq(v->owner, node))
            return layer2_link(b, node);
        /* With an invalid configuration, the peers are not known. */
        return v->route_count == 0 ? bgp_link(b, NULL, node) : link_of(PATH_ABSENT, NULL);
    }
    for (size_t i = 0; i < v->route_count; i++) {
        const struct bgp_route *r = &v->routes[i];

        if (r->peer == source->peer && is_for_ip(b, r) && str_eq(v->nodes[r->node], node))
            return bgp_link(b, r->peer, node);
    }
    return link_of(PATH_ABSENT, NULL);
}

static struct member *find(const struct members *all, const char *title)
{
    for (size_t i = 0; i < all->count; i++) {
        if (str_eq(all->items[i].title, title))
            return &all->items[i];
    }
    return NULL;
}

static struct path_link proxy_link(const struct builder *b, const struct member *from)
{
    const char *node = from->title;
    struct path_link link = tested(b, HOP_PROXY, node);
    enum cause cause = b->finding->cause;

    if (link.state != PATH_ABSENT)
        return link;
    if (b->is_unsteered && !str_eq(from->node, node))
        return link_of(PATH_BROKEN, "cannot steer");
    if (!announces(b, node) || !has_received_probe(b, node))
        return link_of(PATH_UNTESTED, NULL);
    if (cause == CAUSE_ACCEPTED)
        return link_of(PATH_PASSED, "accepts connections");
    link = b->graph->whole;
    if (link.state <= PATH_PASSED || b->finding->edge_count > 0 || b->has_defect ||
        cause == CAUSE_UNRESOLVED || cause_is_conflict(cause))
        return link_of(PATH_UNTESTED, NULL);
    link.text = arena_printf(b->arena, "%s, exact hop unknown", link.text);
    return link;
}

static bool is_in_box(const struct builder *b, const char *node, size_t box)
{
    const struct member *m = find(&b->nodes, node);

    return m != NULL && m->box == box;
}

static bool has_proxy_in_box(const struct builder *b, const char *node, size_t box)
{
    const struct members *all = b->proxies.count > 0 ? &b->proxies : &b->nodes;

    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].box == box && str_eq(all->items[i].node, node))
            return true;
    }
    return false;
}

/* From all nodes of a box at once, so that the work does not grow with nodes times endpoints. */
static struct path_link endpoint_link(const struct builder *b, size_t box, const struct member *to)
{
    size_t senders = b->is_local ? 1 : b->graph->boxes[TIER_PROXY][box].members, results = 0;
    struct path_link link = {0}, common = link_of(PATH_UNTESTED, to->untested);

    if (b->is_local && b->nodes.count > 0 && !has_proxy_in_box(b, to->node, box))
        return link;
    if (to->unusable != NULL)
        return b->has_usable_endpoint ? link_of(PATH_UNUSED, to->unusable)
                                      : missing(b, to->unusable);
    if (to->defect != NULL)
        common = link_of(PATH_BROKEN, to->defect);
    for (size_t i = 0; i < b->finding->edge_count && to->untested == NULL; i++) {
        const struct path_edge *e = &b->finding->edges[i];

        if (e->hop != HOP_ENDPOINT || e->port != to->port || !ip_eq(e->endpoint, to->ip))
            continue;
        if (*e->node == '\0') {
            common = link_of_edge(b, e);
        } else if (b->proxies.count > 0 || is_in_box(b, e->node, box)) {
            merge(&link, link_of_edge(b, e));
            results++;
        }
    }
    if (results == 0 || results < senders)
        merge(&link, common);
    return link;
}

/* --- members --- */

static void add(struct members *all, struct member m)
{
    all->items = array_grow(all->items, &all->cap, all->count + 1, sizeof(m));
    all->items[all->count++] = m;
}

/* The node itself, unless it steers the ports of a shared IP to another one. */
static const char *proxy_node(const struct builder *b, const char *name)
{
    const struct plan *p = b->view.plan;
    const int node = p->cfg != NULL ? snapshot_node_index(p->cfg, name) : -1;
    struct string_list to = {0};

    if (node >= 0 && b->view.decided->sharing != NULL && !p->is_standalone)
        to = decide_steering(&p->world, b->view.decided, (size_t)node, b->arena);
    for (size_t i = 0; i < to.count; i++) {
        if (p->world.nodes[snapshot_node_index(p->cfg, to.items[i])].liveness == NODE_ALIVE)
            return to.items[i];
    }
    return to.count > 0 ? to.items[0] : name;
}

static void add_node(struct builder *b, const char *name)
{
    const struct object *o = store_find(b->view.plan->store, OBJ_NODE, "", name);
    struct member m = {.title = name, .detail = ""};
    struct ip ip = {0};

    if (find(&b->nodes, name) != NULL)
        return;
    if (o != NULL)
        ip = b->finding->ip.family == IP_V6 ? o->node.internal_v6 : o->node.internal_v4;
    if (ip.family != IP_NONE)
        m.detail = arena_strdup(b->arena, ip_format(ip).s);
    m.node = proxy_node(b, name);
    add(&b->nodes, m);
}

static void add_peer(struct builder *b, const struct peer *peer)
{
    const char *where;

    if (find(&b->sources, peer->name) != NULL)
        return;
    if (peer->gateway != IP_NONE)
        where = "BGP peer at each node's gateway";
    else if (peer->address.family != IP_NONE)
        where = arena_printf(b->arena, "BGP peer %s", ip_format(peer->address).s);
    else
        where = arena_printf(b->arena, "BGP peer on %s", peer->interface);
    add(&b->sources, (struct member){.title = peer->name, .detail = where, .peer = peer});
}

/* The listed nodes that have the IP. */
static void collect_hosts(struct builder *b)
{
    const struct string_list *names = &b->view.verdict->nodes;
    struct ip ips[NODE_IPS_MAX];

    for (size_t i = 0; i < names->count; i++) {
        const struct object *o = store_find(b->view.plan->store, OBJ_NODE, "", names->items[i]);

        if (ips_have(ips, node_ips(ips, &o->node), b->finding->ip))
            add_node(b, names->items[i]);
    }
}

/* Includes the nodes that should announce the IP and do not. */
static void collect_announcers(struct builder *b)
{
    const struct view *v = &b->view;

    for (size_t i = 0; i < b->seen->layer2.count; i++)
        add_node(b, b->seen->layer2.items[i]);
    if (b->nodes.count == 0 && v->owner != NULL)
        add_node(b, v->owner);
    if (b->nodes.count > 0)
        add(&b->sources, (struct member){.title = "Client network", .detail = "Layer 2"});
    for (size_t i = 0; i < v->route_count; i++) {
        if (is_for_ip(b, &v->routes[i])) {
            add_peer(b, v->routes[i].peer);
            add_node(b, v->nodes[v->routes[i].node]);
        }
    }
    for (size_t i = 0; i < b->seen->bgp.count && v->route_count == 0; i++)
        add_node(b, b->seen->bgp.items[i]);
}

static const char *why_unready(const struct builder *b, const struct endpoint *e)
{
    const struct plan *p = b->view.plan;
    int node = p->cfg != NULL ? snapshot_node_index(p->cfg, e->node) : -1;

    if (!endpoint_counts(e))
        return endpoint_is_terminating(e) ? "terminating" : "not ready";
    if (node >= 0 && decide_is_unready(&p->world.nodes[node], b->view.service))
        return "health check fails";
    return NULL;
}

static void add_endpoint(struct builder *b, const struct endpoint_slice *slice,
                         const struct endpoint *e, const struct service_port *port)
{
    const struct evidence *known = &b->steps->evidence;
    struct member m = {.node = e->node, .port = slice_find_port(slice, port)};
    CLEANUP(text_done) struct text detail = {0};

    if (!endpoint_ip(&m.ip, e) ||
        (b->finding->ip.family != IP_NONE && m.ip.family != b->finding->ip.family))
        return;
    m.unusable = why_unready(b, e);
    m.is_ready = m.unusable == NULL && endpoint_is_healthy(e);
    m.is_only_published = m.unusable == NULL && endpoint_is_starting(e);
    if (m.port == 0 && (known->defect != NULL || known->partial_defect != NULL))
        m.defect = "targetPort not found";
    else if (b->graph->whole.state > PATH_PASSED &&
             node_reports_is_lost(&b->view.plan->reports, e->node))
        m.defect = "its node is unreachable";
    if (!str_eq(port->protocol, "TCP"))
        m.untested = arena_printf(b->arena, "%s is not tested", port->protocol);
    m.title = *e->pod != '\0' ? e->pod : e->addresses.items[0];
    if (*e->pod != '\0')
        text_printf(&detail, " %s", e->addresses.items[0]);
    if (m.port != 0)
        text_printf(&detail, " port %u/%s", m.port, port->protocol);
    if (*e->node != '\0')
        text_printf(&detail, " on %s", e->node);
    m.detail = arena_strdup(b->arena, text_str(&detail) + strspn(text_str(&detail), " "));
    b->has_usable_endpoint |= m.unusable == NULL;
    b->has_defect |= m.unusable == NULL && m.defect != NULL;
    add(&b->endpoints, m);
}

static void collect_endpoints(struct builder *b, const struct endpoint_slice *slice)
{
    static const struct service_port unnamed = {.protocol = "TCP", .name = ""};
    const struct service *s = &b->view.service->service;

    if (slice->is_assumed) {
        b->has_usable_endpoint = true;
        return;
    }
    for (size_t i = 0; i < slice->endpoint_count; i++) {
        if (s->port_count == 0 || slice->port_count == 0)
            add_endpoint(b, slice, &slice->endpoints[i], &unnamed);
        for (size_t k = 0; k < s->port_count && slice->port_count > 0; k++)
            add_endpoint(b, slice, &slice->endpoints[i], &s->ports[k]);
    }
}

/* --- boxes --- */

static void place(struct builder *b, enum path_tier tier, struct members *all, size_t max,
                  const char *plural)
{
    struct path_box *boxes = b->graph->boxes[tier];
    size_t placed = 0;

    for (int state = PATH_BROKEN; state >= PATH_ABSENT; state--) {
        for (size_t i = 0; i < all->count; i++) {
            struct member *m = &all->items[i];

            /* If all fit, they keep their order, so that a new result moves no box. */
            if (state != (all->count > max ? (int)m->worst : PATH_ABSENT))
                continue;
            m->box = placed < max ? placed++ : max - 1;
            boxes[m->box].title = m->title;
            boxes[m->box].detail = m->detail;
            boxes[m->box].members++;
            boxes[m->box].ready += m->is_ready;
            boxes[m->box].published += m->is_only_published;
        }
    }
    if (all->count > max) {
        boxes[max - 1].title = arena_printf(b->arena, "%zu more %s", all->count - max + 1, plural);
        boxes[max - 1].detail = "";
    }
    b->graph->counts[tier] = placed > 0 ? placed : 1;
}

static void rank_announcers(struct builder *b)
{
    for (size_t i = 0; i < b->nodes.count; i++) {
        struct member *node = &b->nodes.items[i];

        node->worst = worse(proxy_link(b, node).state, tested(b, HOP_ENDPOINT, node->title).state);
        for (size_t k = 0; k < b->sources.count; k++) {
            struct member *source = &b->sources.items[k];
            enum path_state state = network_link(b, source, node->title).state;

            node->worst = worse(node->worst, state);
            source->worst = worse(source->worst, state);
        }
    }
}

static struct path_link why_no_node(const struct builder *b)
{
    const struct view *v = &b->view;

    if (b->steps->evidence.lost != NULL)
        return missing(b, "node unreachable");
    if (v->plan->cfg == NULL)
        return missing(b, "invalid configuration");
    if (b->finding->ip.family == IP_NONE || v->verdict->pool == NULL)
        return missing(b, "no IP assigned");
    if (v->l2 == NULL && v->verdict->pool->bgp_count == 0)
        return missing(b, "no advertisement");
    if (!b->has_usable_endpoint && !b->steps->is_in_doubt)
        return link_of(PATH_UNUSED, "needs a ready endpoint");
    return missing(b, v->l2 == NULL ? "no route to advertise" : "no eligible node");
}

static void draw_announcers(struct builder *b)
{
    struct path_box *nodes = b->graph->boxes[TIER_NODE];

    if (b->sources.count == 0)
        add(&b->sources, (struct member){.title = "Clients", .detail = ""});
    rank_announcers(b);
    place(b, TIER_SOURCE, &b->sources, TIER_SOURCES_MAX, "peers");
    place(b, TIER_NODE, &b->nodes, TIER_NODES_MAX, "nodes");
    if (b->nodes.count == 0)
        nodes[0] = (struct path_box){.title = "No node", .detail = "", .in = {why_no_node(b)}};
    for (size_t i = 0; i < b->nodes.count; i++) {
        const struct member *node = &b->nodes.items[i];

        for (size_t k = 0; k < b->sources.count; k++)
            merge(&nodes[node->box].in[b->sources.items[k].box],
                  network_link(b, &b->sources.items[k], node->title));
    }
}

static void draw_proxies(struct builder *b)
{
    struct path_box *nodes = b->graph->boxes[TIER_NODE], *proxies = b->graph->boxes[TIER_PROXY];

    b->graph->counts[TIER_PROXY] = b->graph->counts[TIER_NODE];
    if (b->nodes.count == 0)
        proxies[0] =
            (struct path_box){.title = "Proxy", .detail = "", .in = {link_of(PATH_UNTESTED, NULL)}};
    for (size_t i = 0; i < b->nodes.count; i++) {
        const struct member *node = &b->nodes.items[i];
        struct path_box *proxy = &proxies[node->box];

        merge(&proxy->in[node->box], proxy_link(b, node));
        proxy->detail = b->is_local ? "to local endpoints" : "to all endpoints";
        if (proxy->members++ > 0)
            continue;
        proxy->title =
            arena_printf(b->arena, "Proxy on %s",
                         nodes[node->box].members > 1 ? nodes[node->box].title : node->node);
        if (!str_eq(node->node, node->title))
            proxy->detail = arena_printf(b->arena, "steered from %s", node->title);
    }
}

/* --- balanced Services --- */

static void add_proxy(struct builder *b, const char *node, unsigned percent)
{
    const char *title = arena_printf(b->arena, "Proxy on %s", node);

    if (find(&b->proxies, title) == NULL)
        add(&b->proxies,
            (struct member){.title = title,
                            .detail = b->is_local ? "to local endpoints" : "to all endpoints",
                            .node = node,
                            .percent = percent});
}

static void collect_shares(struct builder *b)
{
    const struct node_shares shares = setup_shares(&b->view, b->arena);

    for (size_t i = 0; i < shares.nodes.count && b->nodes.count > 0; i++)
        add_proxy(b, shares.nodes.items[i], shares.percents[i]);
    for (size_t i = 0; i < b->seen->bgp.count && b->proxies.count > 0; i++)
        add_proxy(b, b->seen->bgp.items[i], 0);
}

/* Only the Layer 2 node balances. A probe of the IP does not show which proxy has accepted it. */
static struct path_link share_link(const struct builder *b, const struct member *from,
                                   const struct member *to)
{
    const bool balances = b->seen->layer2.count > 0 ? string_list_has(&b->seen->layer2, from->title)
                                                    : str_eq(b->view.owner, from->title);
    struct path_link link = tested(b, HOP_PROXY, to->node);

    if (!str_eq(from->title, to->node) && (!balances || to->percent == 0))
        return link_of(PATH_ABSENT, NULL);
    if (link.state != PATH_ABSENT)
        return link;
    link = proxy_link(b, from);
    return link.state > PATH_PASSED || b->proxies.count == 1 ? link : link_of(PATH_UNTESTED, NULL);
}

static void draw_shares(struct builder *b)
{
    struct path_box *boxes = b->graph->boxes[TIER_PROXY];
    struct member *all = b->proxies.items;
    unsigned percents[TIER_BOXES_MAX] = {0};

    for (size_t i = 0; i < b->proxies.count; i++)
        all[i].worst = tested(b, HOP_PROXY, all[i].node).state;
    place(b, TIER_PROXY, &b->proxies, TIER_BOXES_MAX, "nodes");
    for (size_t i = 0; i < b->proxies.count; i++) {
        percents[all[i].box] += all[i].percent;
        for (size_t k = 0; k < b->nodes.count; k++)
            merge(&boxes[all[i].box].in[b->nodes.items[k].box],
                  share_link(b, &b->nodes.items[k], &all[i]));
    }
    for (size_t i = 0; i < TIER_BOXES_MAX; i++)
        boxes[i].share = percents[i] > 0 ? arena_printf(b->arena, "%u%%", percents[i]) : NULL;
}

/* --- the graph --- */

static void draw_endpoints(struct builder *b)
{
    struct path_box *boxes = b->graph->boxes[TIER_ENDPOINT];
    size_t proxies = b->graph->counts[TIER_PROXY];
    struct member *all = b->endpoints.items;

    for (size_t i = 0; i < b->endpoints.count; i++) {
        for (size_t k = 0; k < proxies; k++)
            all[i].worst = worse(all[i].worst, endpoint_link(b, k, &all[i]).state);
    }
    place(b, TIER_ENDPOINT, &b->endpoints, TIER_BOXES_MAX,
          b->view.service->service.port_count > 1 ? "endpoint ports" : "endpoints");
    for (size_t i = 0; i < b->endpoints.count; i++) {
        for (size_t k = 0; k < proxies; k++)
            merge(&boxes[all[i].box].in[k], endpoint_link(b, k, &all[i]));
    }
    if (b->endpoints.count > 0)
        return;
    boxes[0].title = "Endpoints";
    boxes[0].detail = b->has_usable_endpoint ? "assumed to be ready" : "";
    for (size_t k = 0; k < proxies; k++)
        boxes[0].in[k] =
            b->has_usable_endpoint ? link_of(PATH_UNTESTED, NULL) : missing(b, "no endpoints");
}

const struct path_graph *plan_path(const struct plan *p, const struct plan_steps *h,
                                   const struct path_input *seen)
{
    struct builder b = {
        .steps = h,
        .seen = seen,
        .finding = &seen->finding,
        .view = view_of(p, (size_t)h->service, h->arena),
        .arena = h->arena,
        .is_local = decide_is_local(&p->services[h->service]),
        .is_announced = seen->layer2.count + seen->bgp.count > 0,
        .graph = arena_calloc(h->arena, 1, sizeof(struct path_graph)),
    };

    b.is_unsteered = setup_unsteered(&b.view, h->arena) != NULL;
    b.graph->whole = link_of_probe(b.finding);
    if (b.finding->ip.family != IP_NONE)
        collect_announcers(&b);
    collect_hosts(&b);
    for (size_t i = 0; i < b.view.slices.count; i++)
        collect_endpoints(&b, &b.view.slices.items[i]->slice);
    collect_shares(&b);
    draw_announcers(&b);
    if (b.proxies.count > 0)
        draw_shares(&b);
    else
        draw_proxies(&b);
    draw_endpoints(&b);
    free(b.sources.items);
    free(b.nodes.items);
    free(b.proxies.items);
    free(b.endpoints.items);
    return b.graph;
}
