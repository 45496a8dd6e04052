/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_reach.h"

#include "base/map.h"
#include "decide/decide_node.h"
#include "model/annotations.h"
#include "model/endpoint.h"
#include "model/proxy_labels.h"
#include "model/settings.h"

#include <stdlib.h>
#include <string.h>

/* --- one plan --- */

static bool is_withdrawn(const struct plan *p, size_t service, size_t node, struct arena *a)
{
    const struct drain_question q = {.world = &p->world,
                                     .service = &p->services[service],
                                     .verdict = &p->bgp[service],
                                     .node = node,
                                     .drain_delay_over = true};

    return p->world.nodes[node].drain != NODE_DRAIN_NO && drain_decide(&q, a) == DRAIN_WITHDRAW;
}

struct route_span reach_lasting_routes(const struct plan *p, size_t service, struct arena *a)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    size_t count = 0, kept = 0;
    struct bgp_route *routes =
        p->services[service].addr_count > 0 ? route_table_of(p->routes, service, a, &count) : NULL;

    for (size_t i = 0; i < count; i++) {
        if (!is_withdrawn(p, service, routes[i].node, scratch))
            routes[kept++] = routes[i];
    }
    return (struct route_span){.items = routes, .count = kept};
}

/* The owner of a dual-stack Service may be able to answer for only one family. */
static bool is_answered(const struct plan *p, size_t service, struct ip ip)
{
    const struct l2_verdict *v = &p->l2[service];
    const struct decide_node *owner;

    if (v->eligible_count == 0)
        return false;
    owner = &p->world.nodes[v->candidates[0].node];
    return !v->any_address || owner->report != REPORT_RECEIVED ||
           (ip.family == IP_V4 ? owner->answers_v4 : owner->answers_v6);
}

bool reach_is_announced(const struct plan *p, size_t service, struct ip ip)
{
    CLEANUP(arena_freep) struct arena *a = NULL;
    struct route_span routes;

    if (is_answered(p, service, ip))
        return true;
    a = arena_new();
    routes = reach_lasting_routes(p, service, a);
    for (size_t i = 0; i < routes.count; i++) {
        if (prefix_contains(routes.items[i].prefix, ip))
            return true;
    }
    return false;
}

/* --- the doubts --- */

/* Many Services may depend on one thing, such as a BGPPeer. */
struct doubt {
    const char *cause;
    const struct object *first; /* the Service; NULL: the cause says it all */
    const struct object *last;
    size_t more;
};

struct check {
    const struct plan *old, *new;
    const struct edits *edits;
    struct arena *arena;   /* for the doubts */
    struct arena *scratch; /* for one Service */
    struct node_reports reports;
    struct map interface_reports; /* node -> the text of ANNOTATION_INTERFACES */
    struct map new_settings;      /* the names of the BGPPeers whose sessions may behave anew */
    struct map by_cause;
    struct doubt **doubts;
    size_t count, cap;
};

static void check_done(struct check *c)
{
    arena_free(c->scratch);
    map_done(&c->interface_reports);
    map_done(&c->new_settings);
    map_done(&c->by_cause);
    free(c->doubts);
}

static void add_doubt(struct check *c, const char *cause, const struct object *service)
{
    struct doubt *d = map_find_str(&c->by_cause, cause);

    if (d != NULL) {
        d->more += d->last != service;
        d->last = service;
        return;
    }
    d = arena_alloc(c->arena, sizeof(*d));
    *d = (struct doubt){arena_strdup(c->arena, cause), service, service, 0};
    (void)map_put_str(&c->by_cause, d->cause, d); /* it is new */
    c->doubts = array_grow(c->doubts, &c->cap, c->count + 1, sizeof(struct doubt *));
    c->doubts[c->count++] = d;
}

static const char *doubt_text(const struct doubt *d, struct arena *a)
{
    if (d->first == NULL)
        return d->cause;
    return arena_printf(a, "Service %s%s: %s", object_key_in(a, d->first),
                        d->more > 0 ? arena_printf(a, " and %zu more", d->more) : "", d->cause);
}

/* --- Layer 2 --- */

/* Where a plan has an IP answered. */
struct answer {
    const char *node;
    const struct decide_node *known;
    struct string_list interfaces; /* empty: all */
    bool is_near;                  /* one of them is reported to be in the IP's subnet */
};

static struct answer answer_of(const struct check *c, const struct plan *p, size_t service,
                               struct ip ip)
{
    const size_t node = p->l2[service].candidates[0].node;
    struct answer a = {.node = p->cfg->nodes.items[node], .known = &p->world.nodes[node]};
    const char *report = map_find_str(&c->interface_reports, a.node);
    bool is_all;

    a.interfaces = decide_l2_interfaces(&p->l2[service], node, c->scratch, &is_all);
    a.is_near = report != NULL && decide_reported_near(report, a.interfaces, ip);
    return a;
}

static size_t count_common(const struct string_list *x, const struct string_list *y)
{
    size_t count = 0;

    for (size_t i = 0; i < x->count; i++)
        count += string_list_has(y, x->items[i]);
    return count;
}

/* Another node that reports nothing is believed to have the interfaces of the previous one. */
static bool has_an_interface(const struct answer *after, const struct answer *before)
{
    if (after->interfaces.count == 0 ||
        count_common(&after->interfaces, &after->known->interfaces) > 0)
        return true;
    return before->interfaces.count > 0 &&
           count_common(&before->interfaces, &after->interfaces) == before->interfaces.count &&
           (str_eq(before->node, after->node) || after->known->report != REPORT_RECEIVED);
}

/* Returns NULL if the new owner is known to reach the clients of the IP. Outside the nodes'
 * subnets, an IP that had a route may have been reached only through that. */
static const char *doubt_about_owner(const struct check *c, size_t i, size_t k, struct ip ip,
                                     bool had_route)
{
    const struct answer after = answer_of(c, c->new, k, ip);
    struct answer before;

    if (after.is_near)
        return NULL;
    if (had_route)
        return "it would lose its routes, and no speaker has confirmed an interface in the subnet "
               "of the IP. Check that Layer 2 alone reaches the clients.";
    before = answer_of(c, c->old, i, ip);
    if (!has_an_interface(&after, &before))
        return arena_printf(c->scratch,
                            "%s would announce it, but no speaker has confirmed that this node has "
                            "one of the listed interfaces. Check spec.interfaces.",
                            after.node);
    if (before.is_near)
        return arena_printf(c->scratch,
                            "%s would announce it, but none of the interfaces that it may use is "
                            "known to be in the subnet of the IP. Check the L2Advertisement.",
                            after.node);
    return NULL;
}

static bool is_confirmed(const struct plan *p, const char *interface)
{
    for (size_t i = 0; i < p->cfg->nodes.count; i++) {
        if (string_list_has(&p->world.nodes[i].interfaces, interface))
            return true;
    }
    return false;
}

/* A wrong name is a doubt even if no Service depends on it yet. */
static void check_interface_names(struct check *c, const char *name)
{
    const char *namespace = c->new->namespace;
    const struct object *before = store_find(c->old->store, OBJ_L2_ADVERTISEMENT, namespace, name);
    const struct object *after = store_find(c->new->store, OBJ_L2_ADVERTISEMENT, namespace, name);

    for (size_t i = 0; after != NULL && i < after->l2_adv.interfaces.count; i++) {
        const char *interface = after->l2_adv.interfaces.items[i];

        if ((before == NULL || !string_list_has(&before->l2_adv.interfaces, interface)) &&
            !is_confirmed(c->new, interface))
            add_doubt(c,
                      arena_printf(c->scratch,
                                   "L2Advertisement %s: no speaker has confirmed the interface %s. "
                                   "Check its name with `ip link` on the nodes.",
                                   name, interface),
                      NULL);
    }
}

static void read_interface_reports(struct check *c)
{
    const struct object_list states = store_list(c->old->store, OBJ_CONFIGURATION_STATE);

    for (size_t i = 0; i < states.count; i++) {
        const char *node = label_find(&states.items[i]->meta.labels, LABEL_STATE_NODE);
        const char *text = label_find(&states.items[i]->meta.annotations, ANNOTATION_INTERFACES);

        if (node != NULL && text != NULL)
            (void)map_put_str(&c->interface_reports, node, arena_strdup(c->arena, text));
    }
}

/* --- BGP --- */

/* The router may refuse any other new setting, including a field that is added later. */
static bool changes_sessions(const struct object_edit *e)
{
    for (size_t i = 0; i < e->field_count; i++) {
        const char *field = e->fields[i].field;

        if (!str_eq(field, "spec.nodeSelectors") && !str_eq(field, "spec.connectTime") &&
            strncmp(field, SETTING_LABEL, strlen(SETTING_LABEL)) != 0)
            return true;
    }
    return false;
}

static void find_new_settings(struct check *c)
{
    for (size_t i = 0; i < c->edits->count; i++) {
        const struct object_edit *e = &c->edits->items[i];

        if (!changes_sessions(e))
            continue;
        if (e->kind == OBJ_BGP_PEER)
            (void)map_put_str(&c->new_settings, e->name, c); /* a set */
        for (size_t k = 0; e->kind == OBJ_BFD_PROFILE && k < c->new->cfg->peer_count; k++) {
            const struct peer *peer = &c->new->cfg->peers[k];

            if (peer->bfd != NULL && str_eq(peer->bfd->name, e->name))
                (void)map_put_str(&c->new_settings, peer->name, c); /* likewise */
        }
    }
}

/* Whether the route of the new plan goes over a session that exists now, with the same settings. */
static bool has_same_session(const struct check *c, const struct bgp_route *r)
{
    const struct snapshot *old = c->old->cfg, *new = c->new->cfg;
    const struct peer *peer = snapshot_peer_find(old, r->peer->name);
    const int node = snapshot_node_index(old, new->nodes.items[r->node]);
    const struct reported_session now =
        node_reports_session(&c->reports, new->nodes.items[r->node], r->peer);

    return peer != NULL && node >= 0 && bitset_has(&peer->nodes, (size_t)node) &&
           (now.state == SESSION_ESTABLISHED || now.is_untold) &&
           map_find_str(&c->new_settings, peer->name) == NULL &&
           str_eq(peer->password, r->peer->password) &&
           snapshot_node_asn(old, (size_t)node).asn == snapshot_node_asn(new, r->node).asn;
}

/* Returns whether a route to the IP is known to arrive. Otherwise *ret_peer is one that may get it,
 * or stays as it is. */
static bool has_working_route(const struct check *c, const struct plan *p, size_t service,
                              struct ip ip, const char **ret_peer)
{
    const struct route_span routes = reach_lasting_routes(p, service, c->scratch);

    for (size_t i = 0; i < routes.count; i++) {
        const struct bgp_route *r = &routes.items[i];

        if (!prefix_contains(r->prefix, ip))
            continue;
        if (node_reports_may_send(&c->reports, p->cfg->nodes.items[r->node], r->peer, ip.family) &&
            (p == c->old || has_same_session(c, r)))
            return true;
        *ret_peer = r->peer->name;
    }
    return false;
}

/* --- one Service: `i` is its index in the old plan, and `k` in the new one --- */

static const char *doubt_about_ip(const struct check *c, size_t i, size_t k, struct ip ip)
{
    const char *about_owner = NULL, *old_peer = NULL, *peer = NULL;
    const bool had_route = has_working_route(c, c->old, i, ip, &old_peer);

    if (!is_answered(c->old, i, ip) && !had_route)
        return NULL;
    if (is_answered(c->new, k, ip)) {
        about_owner = doubt_about_owner(c, i, k, ip, had_route);
        if (about_owner == NULL)
            return NULL;
    }
    if (has_working_route(c, c->new, k, ip, &peer))
        return NULL;
    if (peer == NULL)
        return about_owner; /* NULL: it is certain that no node announces the IP */
    return arena_printf(
        c->scratch,
        "it would depend on a session with BGPPeer %s that is new, has new settings "
        "or is down. Check that the router accepts it.",
        peer);
}

/* With endpoints on every node, these are the nodes that can announce a Local Service. */
static size_t count_able_nodes(const struct plan *p, size_t service, struct arena *a)
{
    const struct view v = view_of(p, service, a);
    const size_t by_bgp = view_bgp_nodes(&v, a).count, by_l2 = p->l2[service].eligible_count;

    return by_bgp > by_l2 ? by_bgp : by_l2;
}

static bool lacks_only_endpoints(const struct plan *p, size_t i)
{
    return decide_lacks_only_endpoints(&p->world, &p->services[i], &p->l2[i], &p->bgp[i]);
}

/* Files may not show where the Pods are, or whether they are ready. */
static const char *doubt_about_endpoints(const struct check *c, size_t i, size_t k)
{
    const struct decide_service *before = &c->old->services[i], *after = &c->new->services[k];

    if (c->old->is_cluster || c->old->is_standalone)
        return NULL;
    if (before->slices.count + after->slices.count == 0 && lacks_only_endpoints(c->old, i) &&
        (!lacks_only_endpoints(c->new, k) || (decide_is_local(after) && !decide_is_local(before))))
        return "its endpoints are not known, and it may no longer be announced. Export the "
               "EndpointSlices, too, or run `kubectl steellb plan -f`.";
    if (after->slices.count > 0 && after->slices.items[0]->slice.is_assumed &&
        decide_is_local(after) && count_able_nodes(c->new, k, c->scratch) > 0 &&
        count_able_nodes(c->new, k, c->scratch) < (decide_is_local(before)
                                                       ? count_able_nodes(c->old, i, c->scratch)
                                                       : c->new->cfg->nodes.count))
        return "with the policy Local, its Pods must run on a node that may announce it, and the "
               "files do not show them. Run `kubectl steellb plan -f`.";
    return NULL;
}

/* The speakers of a cluster with errors still use its last valid configuration. */
static const char *doubt_after_errors(const struct check *c, size_t k)
{
    const struct view v = view_of(c->new, k, c->scratch);
    const struct meta *m = &v.service->meta;

    if (v.is_announced ||
        reported_nodes(&c->reports, OBJ_SERVICE_L2_STATUS, m, c->scratch).count +
                reported_nodes(&c->reports, OBJ_SERVICE_BGP_STATUS, m, c->scratch).count ==
            0)
        return NULL;
    return "the speakers announce it with an earlier configuration, but would not with this one.";
}

/* The controller sees one edit at a time. It takes the IP from a Service that no longer fits the
 * others on it, even if they are about to follow. */
static const char *doubt_about_order(const struct check *c, const struct decide_service *before,
                                     const struct decide_service *after)
{
    struct ipam_reason why = {0};
    enum ipam_code code;

    if (c->old->cfg == NULL || c->old->is_standalone || before->service == after->service ||
        after->service->service.parts != NULL ||
        annotation_find(&before->service->meta, ANNOTATION_SHARING) == NULL)
        return NULL;
    code = ipam_may_have(c->old->ipam, after->service, before->addrs, before->addr_count,
                         c->scratch, &why);
    if (code != IPAM_SHARING_KEY_IN_USE && code != IPAM_PORT_IN_USE)
        return NULL;
    return "it cannot share its IP until other Services have changed, too. Objects are applied one "
           "at a time, so it may lose the IP meanwhile.";
}

static bool has_live_endpoint(const struct check *c, const struct decide_service *s)
{
    ENDPOINT_EACH (s->slices, e) {
        if (endpoint_counts(e) && !node_reports_is_lost(&c->reports, e->node))
            return true;
    }
    return false;
}

/* The IP stays announced, but the connections may get no further than the node. */
static const char *doubt_about_delivery(const struct check *c, const struct decide_service *before,
                                        const struct decide_service *after)
{
    const char *label = proxy_label_of(after->service, before->service);

    if (c->old->is_standalone)
        return NULL;
    if (label != NULL)
        return arena_printf(c->scratch, "%s.", proxy_label_warning(label, c->scratch));
    if (has_live_endpoint(c, before) && !has_live_endpoint(c, after) &&
        endpoint_find(after->slices, endpoint_counts) != NULL)
        return "all its endpoints would be on nodes that the speakers have lost. "
               "`kubectl steellb status` names those nodes.";
    return NULL;
}

static bool holds(const struct decide_service *s, struct ip ip)
{
    for (size_t n = 0; n < s->addr_count; n++) {
        if (ip_eq(s->addrs[n], ip))
            return true;
    }
    return false;
}

static void check_service(struct check *c, size_t i, size_t k)
{
    const struct decide_service *before = &c->old->services[i], *after = &c->new->services[k];
    const char *cause = c->old->cfg == NULL ? doubt_after_errors(c, k) : NULL;

    if (c->old->is_cluster && before->service->service.ingress_count == 0)
        return;
    for (size_t n = 0; n < after->addr_count && cause == NULL; n++) {
        if (!holds(before, after->addrs[n]))
            continue;
        cause = doubt_about_ip(c, i, k, after->addrs[n]);
        if (cause == NULL && n == 0)
            cause = doubt_about_endpoints(c, i, k);
        if (cause == NULL && n == 0)
            cause = doubt_about_order(c, before, after);
        if (cause == NULL && n == 0)
            cause = doubt_about_delivery(c, before, after);
    }
    if (cause != NULL)
        add_doubt(c, cause, after->service);
}

/* --- all --- */

static void check_refusals(struct check *c)
{
    for (enum object_kind k = 0; (int)k < OBJECT_KINDS; k++) {
        if (c->old->is_refused[k] && (object_kind_is_config(k) || k == OBJ_SERVICE ||
                                      k == OBJ_ENDPOINT_SLICE || k == OBJ_NODE))
            add_doubt(c,
                      arena_printf(c->scratch,
                                   "the objects of kind %s cannot be read. The ClusterRole "
                                   "steellb-viewer has the permissions that are needed.",
                                   object_kind_name(k)),
                      NULL);
    }
}

struct string_list reach_doubts(const struct plan *old, const struct plan *new,
                                const struct edits *edits, struct arena *a)
{
    CLEANUP(check_done)
    struct check c = {.old = old, .new = new, .edits = edits, .arena = a, .scratch = arena_new()};
    struct string_list texts = {0};

    c.reports = old->is_cluster ? old->reports : node_reports_read(old->store, a);
    read_interface_reports(&c);
    find_new_settings(&c);
    check_refusals(&c);
    for (size_t i = 0; old->is_cluster && i < edits->count; i++) {
        if (edits->items[i].kind == OBJ_L2_ADVERTISEMENT)
            check_interface_names(&c, edits->items[i].name);
    }
    for (size_t k = 0; k < new->count; k++) {
        const struct meta *m = &new->services[k].service->meta;
        const int i = plan_find(old, m->namespace, m->name);

        if (i >= 0)
            check_service(&c, (size_t)i, k);
        arena_reset(c.scratch);
    }
    texts.items = arena_calloc(a, c.count, sizeof(*texts.items));
    for (; texts.count < c.count; texts.count++)
        texts.items[texts.count] = doubt_text(c.doubts[texts.count], a);
    return texts;
}
