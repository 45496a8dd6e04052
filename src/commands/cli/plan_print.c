/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/plan_print.h"

#include "base/map.h"
#include "diagnose/observed.h"
#include "diagnose/plan_peers.h"
#include "diagnose/plan_pending.h"
#include "diagnose/releases.h"
#include "model/gateway.h"
#include "plan/plan.h"
#include "plan/plan_nodes.h"
#include "repository/unrendered_plan.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

/* --- Services that were not rendered --- */

/* Adds the names that a Gateway has among the unrendered parts, if its Service is in the plan. The
 * file of the Gateway may leave out the namespace. */
static void add_seen_gateways(struct map *seen, const struct plan *p, struct arena *a)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct gateway_name g = gateway_of_service(&p->services[i].service->meta);

        if (g.name == NULL)
            continue;
        char *names[] = {arena_printf(a, "Gateway %s/%s", g.namespace, g.name),
                         arena_printf(a, "Gateway %s", g.name)};

        for (size_t k = 0; k < ARRAY_SIZE(names); k++)
            (void)map_put_str(seen, names[k], names[k]); /* a Gateway may have several Services */
    }
}

static struct string_list unseen_names(const struct plan *p, struct arena *a)
{
    size_t count = unrendered_of(p) != NULL ? unrendered_of(p)->count : 0;
    struct string_list names = {.items = arena_calloc(a, count, sizeof(*names.items))};
    CLEANUP(map_done) struct map seen = {0};

    add_seen_gateways(&seen, p, a);
    for (size_t i = 0; i < count; i++) {
        const struct unrendered *u = &unrendered_of(p)->items[i];

        if (!u->is_indirect && !u->is_unevaluated && map_find_str(&seen, u->name) == NULL)
            names.items[names.count++] = u->name;
    }
    return names;
}

void plan_print_unevaluated(const struct term *t, const struct string_list *messages)
{
    for (size_t i = 0; i < messages->count; i++) {
        term_print(t, TERM_NOTICE, "not evaluated:");
        term_print(t, TERM_PLAIN, " %s\n", messages->items[i]);
    }
}

void plan_print_unseen(const struct term *t, const struct plan *p)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct string_list names = unseen_names(p, scratch);
    struct string_list unevaluated = unrendered_unevaluated(p, p, true, scratch);

    plan_print_unevaluated(t, &unevaluated);
    report_unseen(t, &names, "the Services of", "only the addresses in values were checked");
}

void plan_print_unseen_json(FILE *out, const struct plan *p)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct string_list names = unseen_names(p, scratch);
    struct string_list unevaluated = unrendered_unevaluated(p, p, true, scratch);

    report_json_unless_empty(out, "notEvaluated", report_json_strings(&unevaluated));
    report_json_unless_empty(out, "unseen", report_json_strings(&names));
}

static void print_requests(const struct term *t, const struct unrendered_list *list)
{
    for (size_t i = 0; list != NULL && i < list->count; i++) {
        const struct unrendered *u = &list->items[i];

        for (size_t k = 0; k < u->request_count; k++) {
            term_print(t, TERM_BOLD, "%s", u->name);
            term_print(t, TERM_PLAIN, "  requests %s%s\n", u->requests[k].is_pool ? "pool " : "",
                       u->requests[k].text);
        }
    }
}

/* --- the plan as text --- */

enum { LABEL_WIDTH = 9 };

static void print_row(const struct term *t, enum term_style style, const char *label,
                      const char *content)
{
    term_print(t, TERM_DIM, "  %-*s", LABEL_WIDTH, label);
    term_print(t, style, " %s\n", content);
}

/* Reserved and kept addresses are among the free ones, as in the status of the pool. */
static void print_reserved(const struct term *t, const struct plan *plan, const struct pool *p)
{
    struct ipam_reserved held = ipam_pool_reserved(plan->ipam, p);

    if (held.listed + held.kept > 0)
        term_print(t, TERM_PLAIN, "    of the free ones, %zu reserved and %zu kept\n", held.listed,
                   held.kept);
    for (size_t i = 0; i < p->reserved_count; i++)
        term_print(t, TERM_PLAIN, "    %s is reserved for %s\n", ip_format(p->reserved[i].ip).s,
                   p->reserved[i].service);
}

static void print_pools(const struct term *t, const struct plan *plan)
{
    int width = 0;

    if (plan->cfg == NULL || plan->cfg->pool_count == 0)
        return;
    for (size_t i = 0; i < plan->cfg->pool_count; i++) {
        int len = (int)strlen(plan->cfg->pools[i].name);

        width = len > width ? len : width;
    }
    term_print(t, TERM_BOLD, "pools\n");
    for (size_t i = 0; i < plan->cfg->pool_count; i++) {
        const struct pool *p = &plan->cfg->pools[i];
        struct ipam_counters c = ipam_pool_counters(plan->ipam, p);

        if (p->from_nodes != NULL) {
            CLEANUP(arena_freep) struct arena *a = arena_new();

            term_print(t, TERM_PLAIN, "  %-*s  %s\n", width, p->name, plan_node_pool_text(p, a));
            continue;
        }
        term_print(t, TERM_PLAIN,
                   "  %-*s  IPv4 %" PRId64 " assigned, %" PRId64 " free;  IPv6 %" PRId64
                   " assigned, %" PRId64 " free\n",
                   width, p->name, c.assigned_v4, c.available_v4, c.assigned_v6, c.available_v6);
        print_reserved(t, plan, p);
    }
    term_print(t, TERM_PLAIN, "\n");
}

static void print_address(const struct term *t, const struct view *v, struct ip address,
                          struct arena *a)
{
    CLEANUP(text_done) struct text line = {0};
    const char *owner = v->owner;
    struct string_list interfaces;
    bool all;

    text_add(&line, ip_format(address).s);
    if (owner == NULL) {
        text_add(&line, ": no node may announce it");
        print_row(t, TERM_NOTICE, "layer 2", text_str(&line));
        return;
    }
    interfaces = decide_l2_interfaces(v->l2, v->l2->candidates[0].node, a, &all);
    text_printf(&line, ": %s on ", owner);
    if (all)
        text_add(&line, "all interfaces");
    else
        text_add_names(&line, interfaces.items, interfaces.count);
    text_add(&line, ", ");
    text_add_count(&line, v->l2->eligible_count - 1, "standby", "standbys");
    print_row(t, TERM_PLAIN, "layer 2", text_str(&line));
}

static bool same_announcement(const struct bgp_route *a, const struct bgp_route *b)
{
    return a->peer == b->peer && prefix_eq(a->prefix, b->prefix) && view_same_attributes(a, b);
}

/* The AS from the annotation of the route's Node, or 0. */
static uint32_t node_asn_of(const struct view *v, const struct bgp_route *r)
{
    return r->peer->local_asn == 0 ? snapshot_node_asn(v->plan->cfg, r->node).asn : 0;
}

static const char *sender_of(const struct view *v, const struct bgp_route *r, struct arena *a)
{
    const uint32_t asn = node_asn_of(v, r);

    return asn != 0 ? arena_printf(a, "%s (AS %" PRIu32 ")", v->nodes[r->node], asn)
                    : v->nodes[r->node];
}

/* Prints one line for all nodes that send the same route. */
static void print_route_group(const struct term *t, const struct view *v, size_t first,
                              struct arena *a)
{
    CLEANUP(text_done) struct text line = {0};
    struct string_list nodes = {.items = arena_calloc(a, v->route_count, sizeof(*nodes.items))};

    for (size_t i = first; i < v->route_count; i++) {
        if (same_announcement(&v->routes[first], &v->routes[i]))
            nodes.items[nodes.count++] = sender_of(v, &v->routes[i], a);
    }
    text_printf(&line, "to %s", v->routes[first].peer->name);
    if (peer_is_resolved(v->routes[first].peer))
        text_printf(&line, " (%s)", plan_peer_rule(v->routes[first].peer, a));
    text_add(&line, ": ");
    view_route_text(&line, &v->routes[first]);
    text_add(&line, " from ");
    text_add_names(&line, nodes.items, nodes.count);
    print_row(t, TERM_PLAIN, "bgp", text_str(&line));
}

static void print_routes_text(const struct term *t, const struct view *v, struct arena *a)
{
    for (size_t i = 0; i < v->route_count; i++) {
        bool seen = false;

        for (size_t k = 0; k < i && !seen; k++)
            seen = same_announcement(&v->routes[k], &v->routes[i]);
        if (!seen)
            print_route_group(t, v, i, a);
    }
    for (size_t i = 0; v->route_count > 0 && i < v->plan->cfg->peer_count; i++) {
        const struct problem *down = plan_routes_down(v, &v->plan->cfg->peers[i], a);

        if (down != NULL)
            print_row(t, TERM_NOTICE, "not sent", down->clauses.cause);
    }
}

/* Reports requests that were refused although the Service has an address. */
static void print_notes(const struct term *t, const struct view *v)
{
    for (size_t i = 0; i < v->verdict->event_count; i++) {
        const struct ipam_event *e = &v->verdict->events[i];
        CLEANUP(text_done) struct text line = {0}, one_line = {0};

        if (e->why.code == IPAM_OK)
            continue;
        text_printf(&line, "%s: ", ipam_event_reason(e->kind));
        ipam_event_text(&line, e);
        text_add_one_line(&one_line, text_str(&line));
        print_row(t, TERM_NOTICE, "note", text_str(&one_line));
    }
}

/* One node announces it by Layer 2 on all interfaces, and that is all. */
static bool is_plain(const struct view *v, struct arena *a)
{
    bool all = false;

    if (v->owner != NULL && v->route_count == 0)
        (void)decide_l2_interfaces(v->l2, v->l2->candidates[0].node, a, &all);
    return all;
}

/* What the Service has in a cluster, if that is not what the plan gives it. Otherwise NULL. */
static const char *present_state(const struct plan *p, size_t service, struct arena *a)
{
    const char *held = observed_ips_text(p, service, a);

    if (observed_is_as_planned(p, service, a))
        return NULL;
    return held != NULL ? arena_printf(a, "has %s", held) : "is pending";
}

static void print_state(const struct term *t, const struct view *v, const char *present,
                        bool with_owner, struct arena *a)
{
    CLEANUP(text_done) struct text line = {0};

    term_print(t, TERM_BOLD, "%s/%s", v->service->meta.namespace, v->service->meta.name);
    if (present != NULL)
        term_print(t, TERM_NOTICE, "  %s, but would %s", present,
                   v->pending != NULL ? "be" : "get");
    if (v->pending != NULL) {
        term_print(t, TERM_BAD, "%spending\n", present != NULL ? " " : "  ");
        text_printf(&line, "%s: ", v->pending);
        text_add_one_line(&line, plan_pending_text(v, a));
        if (v->full_pool != NULL)
            text_printf(&line, "; add addresses to IPAddressPool %s", v->full_pool);
        print_row(t, TERM_PLAIN, "why", text_str(&line));
        return;
    }
    text_add_ips(&line, v->verdict->addrs, v->verdict->addr_count);
    term_print(t, TERM_GOOD, "%s%s", present != NULL ? " " : "  ", text_str(&line));
    if (v->pool != NULL)
        term_print(t, TERM_PLAIN, "  pool %s", v->pool);
    if (with_owner)
        term_print(t, TERM_PLAIN, "  layer 2 from %s, %zu standby%s", v->owner,
                   v->l2->eligible_count - 1, v->l2->eligible_count == 2 ? "" : "s");
    term_print(t, TERM_PLAIN, "\n");
    print_notes(t, v);
}

static void print_service_text(const struct term *t, const struct input *in, size_t i)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct view v = view_of(in->plan, i, scratch);
    CLEANUP(text_done) struct text releases = {0};
    bool is_one_line = is_plain(&v, scratch);

    print_state(t, &v, present_state(in->plan, i, scratch), is_one_line, scratch);
    if (v.verdict->nodes.count > 0) {
        print_row(t, TERM_PLAIN, "nodes", plan_listed_nodes(&v, scratch));
        return;
    }
    for (size_t k = 0; v.l2 != NULL && !is_one_line && k < v.decided->addr_count; k++)
        print_address(t, &v, v.decided->addrs[k], scratch);
    print_routes_text(t, &v, scratch);
    if (v.bgp != NULL && v.l2 == NULL && v.route_count == 0)
        print_row(t, TERM_BAD, "announced", "by no node");
    releases_text(&releases, &v.service->service, v.slices, v.is_announced);
    if (releases.len > 0)
        print_row(t, TERM_NOTICE, "releases", text_str(&releases));
}

void plan_print_text(const struct term *t, const struct input *in)
{
    const struct plan *p = in->plan;

    report_faults(t, &p->faults);
    if (p->faults.count > 0)
        term_print(
            t, TERM_PLAIN,
            "A configuration with faults replaces nothing: addresses that are assigned stay as they are.\n");
    report_warnings(t, &p->warnings);
    report_assumed(t, &in->manifest.assumed);
    if (p->faults.count + p->warnings.count + in->manifest.assumed.count > 0)
        term_print(t, TERM_PLAIN, "\n");
    if (p->is_cluster)
        term_print(
            t, TERM_DIM,
            "The cluster's objects would have this result. `kubectl steellb status` shows what is announced now.\n\n");
    print_pools(t, p);
    if (p->count == 0)
        term_print(t, TERM_PLAIN, "no Service of type LoadBalancer\n");
    for (size_t i = 0; i < p->count; i++)
        print_service_text(t, in, i);
    print_requests(t, unrendered_of(p));
    plan_print_unseen(t, p);
}

/* --- the plan as JSON: one Service a line, so that thousands never exist as one value --- */

static json_t *family_counts(int64_t v4, int64_t v6)
{
    json_t *o = json_object();

    json_object_set_new_nocheck(o, "ipv4", json_integer(v4));
    json_object_set_new_nocheck(o, "ipv6", json_integer(v6));
    return o;
}

static json_t *pools_json(const struct plan *p)
{
    json_t *array = json_array();

    for (size_t i = 0; p->cfg != NULL && i < p->cfg->pool_count; i++) {
        struct ipam_counters c = ipam_pool_counters(p->ipam, &p->cfg->pools[i]);
        json_t *o = json_object();

        report_json_put(o, "name", p->cfg->pools[i].name);
        json_object_set_new_nocheck(o, "assigned", family_counts(c.assigned_v4, c.assigned_v6));
        json_object_set_new_nocheck(o, "available", family_counts(c.available_v4, c.available_v6));
        json_array_append_new(array, o);
    }
    return array;
}

static json_t *endpoint_json(const struct endpoint *e)
{
    json_t *o = json_object(), *earlier = json_object();

    /* The addresses of an endpoint are interchangeable, and consumers use the first (EndpointSlice
     * API). */
    report_json_put(o, "address", e->addresses.count > 0 ? e->addresses.items[0] : "");
    if (*e->node != '\0')
        report_json_put(o, "node", e->node);
    json_object_set_new_nocheck(o, "counts", json_boolean(endpoint_counts(e)));
    report_json_put(o, "rule", endpoint_rule_name(endpoint_rule_of(e)));
    json_object_set_new_nocheck(earlier, "0.13.12", json_boolean(endpoint_is_ready(e)));
    json_object_set_new_nocheck(earlier, "0.14.3", json_boolean(endpoint_is_serving(e)));
    json_object_set_new_nocheck(o, "earlier", earlier);
    return o;
}

static json_t *endpoints_json(const struct view *v)
{
    json_t *array = json_array();

    for (size_t i = 0; i < v->slices.count; i++) {
        const struct endpoint_slice *slice = &v->slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count && !slice->is_assumed; k++)
            json_array_append_new(array, endpoint_json(&slice->endpoints[k]));
    }
    return array;
}

static json_t *candidate_json(const struct view *v, size_t i)
{
    const struct l2_candidate *c = &v->l2->candidates[i];
    CLEANUP(text_done) struct text sentence = {0};
    json_t *o = json_object();

    report_json_put(o, "node", v->nodes[c->node]);
    if (c->reason == L2_OK) {
        report_json_put(o, "verdict", i == 0 ? "owner" : "standby");
        return o;
    }
    l2_candidate_text(&sentence, &v->plan->world, v->decided, c);
    report_json_put(o, "verdict", "no");
    report_json_put(o, "reason", l2_reason_name(c->reason));
    report_json_put(o, "message", text_str(&sentence));
    return o;
}

/* How many nodes have each reason. */
static json_t *node_counts_json(const struct l2_verdict *v)
{
    json_t *counts = json_object();

    for (size_t i = 0; i < L2_REASONS; i++) {
        if (v->counts[i] > 0)
            json_object_set_new_nocheck(counts, l2_reason_name((enum l2_reason)i),
                                        json_integer(v->counts[i]));
    }
    return counts;
}

static json_t *layer2_entry(const struct view *v, struct ip address, struct arena *a)
{
    struct string_list names = view_l2_names(v, a), interfaces = {0};
    const char *owner = v->owner;
    json_t *o = json_object(), *nodes = json_array();
    bool all = true;

    if (owner != NULL)
        interfaces = decide_l2_interfaces(v->l2, v->l2->candidates[0].node, a, &all);
    if (all)
        interfaces.count = 0;
    report_json_put(o, "address", ip_format(address).s);
    if (owner != NULL)
        report_json_put(o, "node", owner);
    json_object_set_new_nocheck(o, "advertisements", report_json_strings(&names));
    json_object_set_new_nocheck(o, "interfaces", report_json_strings(&interfaces));
    for (size_t i = 0; i < v->l2->candidate_count; i++)
        json_array_append_new(nodes, candidate_json(v, i));
    json_object_set_new_nocheck(o, "nodes", nodes);
    if (v->l2->is_short)
        json_object_set_new_nocheck(o, "nodeCounts", node_counts_json(v->l2));
    return o;
}

static json_t *layer2_json(const struct view *v, struct arena *a)
{
    json_t *array = json_array();

    for (size_t i = 0; v->l2 != NULL && i < v->decided->addr_count; i++)
        json_array_append_new(array, layer2_entry(v, v->decided->addrs[i], a));
    return array;
}

static json_t *bgp_json(const struct view *v, struct arena *a)
{
    json_t *array = json_array();

    for (size_t i = 0; i < v->route_count; i++) {
        const struct bgp_route *r = &v->routes[i];
        json_t *o = json_object();

        report_json_put(o, "node", v->nodes[r->node]);
        report_json_put(o, "peer", r->peer->name);
        if (r->peer->gateway != IP_NONE)
            report_json_put(o, "peerFrom", peer_from(r->peer));
        if (r->peer->source_from != NULL)
            report_json_put(o, "sourceFrom", r->peer->source_from);
        if (node_asn_of(v, r) != 0)
            json_object_set_new(o, "localASN", json_integer(node_asn_of(v, r)));
        report_json_put(o, "prefix", prefix_format(r->prefix).s);
        if (plan_route_session(v, r).state == SESSION_DOWN)
            json_object_set_new_nocheck(o, "sessionDown", json_true());
        report_json_route(o, r, a);
        json_array_append_new(array, o);
    }
    return array;
}

static json_t *service_json(const struct view *v, struct arena *a)
{
    json_t *o = json_object();

    report_json_put(o, "namespace", v->service->meta.namespace);
    report_json_put(o, "name", v->service->meta.name);
    if (v->pending != NULL) {
        json_t *pending = json_object();

        report_json_put(pending, "reason", v->pending);
        report_json_put(pending, "message", v->why_pending);
        json_object_set_new_nocheck(o, "pending", pending);
    } else {
        if (v->pool != NULL)
            report_json_put(o, "pool", v->pool);
        json_object_set_new_nocheck(o, "addresses",
                                    report_json_ips(v->verdict->addrs, v->verdict->addr_count));
        if (v->verdict->nodes.count > 0)
            json_object_set_new_nocheck(o, "nodes", report_json_strings(&v->verdict->nodes));
    }
    json_object_set_new_nocheck(o, "endpoints", endpoints_json(v));
    json_object_set_new_nocheck(o, "layer2", layer2_json(v, a));
    json_object_set_new_nocheck(o, "bgp", bgp_json(v, a));
    return o;
}

static void print_service_json(FILE *out, const struct input *in, size_t i)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct view v = view_of(in->plan, i, scratch);
    const struct held_ips held = observed_ips(in->plan, i, scratch);
    json_t *o = service_json(&v, scratch);

    if (!observed_is_as_planned(in->plan, i, scratch))
        json_object_set_new_nocheck(o, "currentAddresses", report_json_ips(held.items, held.count));
    report_json_dump_take(out, o);
}

void plan_print_json(FILE *out, const struct input *in)
{
    const struct plan *p = in->plan;

    fputs("{\"kind\": \"Plan\", \"version\": 1,\n\"faults\": ", out);
    report_json_dump_take(out, report_json_faults(&p->faults));
    fputs(",\n\"warnings\": ", out);
    report_json_dump_take(out, report_json_faults(&p->warnings));
    report_json_assumed(out, &in->manifest.assumed);
    plan_print_unseen_json(out, p);
    fputs(",\n\"pools\": ", out);
    report_json_dump_take(out, pools_json(p));
    fputs(",\n\"services\": [", out);
    for (size_t i = 0; i < p->count; i++) {
        fputs(i > 0 ? ",\n" : "\n", out);
        print_service_json(out, in, i);
    }
    fputs("]}\n", out);
}
