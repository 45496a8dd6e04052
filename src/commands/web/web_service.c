/* SPDX-License-Identifier: Apache-2.0 */
/* One Service: its row in the first view, and its explanation. */
#include "cli/explain_print.h"
#include "cli/print.h"
#include "diagnose/observed.h"
#include "diagnose/plan_cluster.h"
#include "model/json_text.h"
#include "model/settings.h"
#include "plan/plan_setup.h"
#include "web/web_documents.h"

#include <string.h>

enum { STANDBYS_SHOWN = 5 };

/* The state of the verdict, with "unknown" and "pending" as two special cases. */
static const char *state_of(const struct web_source *source, const struct plan_steps *h)
{
    const struct plan *p = source->in.plan;

    if ((p->cfg == NULL && source->kind == WEB_FILES) || h->is_in_doubt)
        return "unknown";
    if (observed_ips(p, (size_t)h->service, h->arena).count == 0)
        return "pending";
    return service_state_name(h->state);
}

/* --- the row --- */

static json_t *addresses_of(const struct plan *p, size_t service, struct arena *a)
{
    const struct held_ips ips = observed_ips(p, service, a);

    return report_json_ips(ips.items, ips.count);
}

/* The pool of the IPs that it holds, or "". */
static const char *pool_of(const struct plan *p, size_t service, const char *planned,
                           struct arena *a)
{
    const struct held_ips ips = observed_ips(p, service, a);
    const struct pool *pool = p->allocations[service].verdict.pool;

    if (ips.count == 0)
        return "";
    if (p->cfg == NULL || (pool != NULL && pool->from_nodes != NULL))
        return planned != NULL ? planned : "";
    pool = snapshot_pool_of(p->cfg, ips.items, 1);
    return pool != NULL ? pool->name : "";
}

/* The election for the IPs that it holds, which the controller may have yet to change. */
static struct l2_verdict election_of(const struct plan *p, size_t service, struct arena *a)
{
    const struct held_ips ips = observed_ips(p, service, a);
    struct decide_service held = p->services[service];
    struct l2_verdict l2 = {0};

    if (p->cfg == NULL || ips.count == 0)
        return l2;
    if (observed_is_as_planned(p, service, a))
        return p->l2[service];
    held.addrs = ips.items;
    held.addr_count = ips.count;
    held.pool = snapshot_pool_of(p->cfg, ips.items, ips.count);
    if (held.pool != NULL)
        decide_l2(&p->world, &held, a, &l2);
    return l2;
}

static void put_standbys(json_t *row, const struct plan *p, struct l2_verdict l2,
                         const struct string_list *owners)
{
    size_t others = l2.eligible_count;
    json_t *names = json_array();

    for (size_t i = 0; i < l2.eligible_count && i < l2.candidate_count; i++) {
        const char *node = p->cfg->nodes.items[l2.candidates[i].node];

        if (l2.candidates[i].reason != L2_OK)
            break;
        if (string_list_has(owners, node))
            others--;
        else if (json_array_size(names) < STANDBYS_SHOWN)
            json_array_append_new(names, json_text(node));
    }
    json_object_set_new(row, "standbys", names);
    json_object_set_new(row, "standbyCount", json_integer((json_int_t)others));
}

static json_t *ports_of(const struct service *s, struct arena *a)
{
    json_t *all = json_array();

    for (size_t i = 0; i < s->port_count; i++)
        json_array_append_new(
            all, json_text(arena_printf(a, "%u/%s", s->ports[i].port, s->ports[i].protocol)));
    return all;
}

json_t *web_row(const struct web_source *s, size_t service)
{
    CLEANUP(plan_steps_done) struct plan_steps h = {0};
    const struct plan *p = s->in.plan;
    struct announcers by;
    const struct problem *root;
    struct string_list shares;
    const char *state;
    struct view v;
    json_t *row;

    plan_explain_verdict(&h, p, p->allocations[service].service);
    s->ops->complete(s, &h);
    v = view_of(p, service, h.arena);
    by = web_announcers(s, &h);
    state = state_of(s, &h);
    row =
        json_pack("{s:o, s:s, s:o, s:o, s:o, s:o}", "key", json_text(web_key(p, service, h.arena)),
                  "state", state, "addresses", addresses_of(p, service, h.arena), "pool",
                  json_text(pool_of(p, service, v.pool, h.arena)), "layer2",
                  report_json_strings(&by.layer2), "bgp", report_json_strings(&by.bgp));
    json_object_set_new(row, "ports", ports_of(&v.service->service, h.arena));
    report_json_put(row, "policy", decide_is_local(v.decided) ? "Local" : "Cluster");
    if (str_eq(state, "pending") || h.is_starting || h.is_awaited ||
        (plan_steps_fail(&h) && !str_eq(state, "unknown"))) {
        report_json_put(row, "verdict", h.verdict);
        json_object_set_new(row, "summary", report_json_verdict(h.summary, h.problem));
    }
    root = cluster_root_cause(p, &h);
    if (root != NULL) {
        report_json_put(row, "reason", root->text);
        json_object_set_new(row, "root", report_json_verdict(NULL, root));
    }
    if (v.verdict->nodes.count > 0)
        json_object_set_new(row, "hosts", report_json_strings(&v.verdict->nodes));
    shares = setup_shares(&v, h.arena).texts;
    if (shares.count > 0)
        json_object_set_new(row, "shares", report_json_strings(&shares));
    put_standbys(row, p, election_of(p, service, h.arena), &by.layer2);
    return row;
}

/* --- the fields that decided --- */

static void add_field(json_t *fields, const char *name, const char *value)
{
    json_array_append_new(
        fields, json_pack("{s:o, s:o}", "name", json_text(name), "value", json_text(value)));
}

static bool begins_with(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

static void add_object(json_t *all, const struct object *o, struct arena *a)
{
    const struct label_set settings = settings_of(o, a), *notes = &o->meta.annotations;
    json_t *fields = json_array();

    for (size_t i = 0; i < settings.count; i++) {
        const struct label *l = &settings.items[i];

        if (!begins_with(l->key, "status.") && !begins_with(l->key, "spec.clusterIP"))
            add_field(fields, l->key, str_eq(l->key, SETTING_PASSWORD) ? "(set)" : l->value);
    }
    for (size_t i = 0; i < notes->count; i++) {
        const struct label *l = &notes->items[i];

        if (begins_with(l->key, "metallb.io/") || begins_with(l->key, "metallb.universe.tf/"))
            add_field(fields, arena_printf(a, "annotation %s", l->key), l->value);
    }
    json_array_append_new(
        all, json_pack("{s:s, s:o, s:o, s:o}", "kind", object_kind_name(o->kind), "name",
                       json_text(o->meta.name), "origin",
                       json_text(*o->origin.file != '\0'
                                     ? arena_printf(a, "%s:%u", o->origin.file, o->origin.line)
                                     : ""),
                       "fields", fields));
}

static void add_named(json_t *all, const struct plan *p, enum object_kind kind, const char *name,
                      struct arena *a)
{
    const struct object *o = store_find(p->store, kind, p->namespace, name);

    if (o != NULL)
        add_object(all, o, a);
}

static void add_gateway(json_t *all, const struct plan *p, const struct object *service,
                        struct arena *a)
{
    const struct gateway_request *g =
        p->cfg != NULL ? snapshot_gateway_of(p->cfg, &service->meta) : NULL;
    const struct object *o =
        g != NULL ? store_find(p->store, OBJ_GATEWAY, g->namespace, g->name) : NULL;

    if (o != NULL)
        add_object(all, o, a);
}

static bool has_route_to(const struct view *v, const struct peer *peer)
{
    for (size_t i = 0; i < v->route_count; i++) {
        if (v->routes[i].peer == peer)
            return true;
    }
    return false;
}

static json_t *objects_of(const struct view *v, struct arena *a)
{
    const struct plan *p = v->plan;
    const struct pool *pool = v->verdict->pool;
    const char *pool_name = v->pool != NULL ? v->pool : v->full_pool;
    const struct object *whole =
        store_find(p->store, OBJ_SERVICE, v->service->meta.namespace, part_service(v->service));
    json_t *all = json_array();

    add_object(all, whole, a);
    add_gateway(all, p, whole, a);
    if (pool_name != NULL)
        add_named(all, p, OBJ_IP_ADDRESS_POOL, pool_name, a);
    if (pool == NULL)
        return all;
    for (size_t i = 0; i < pool->l2_count; i++) {
        for (size_t k = 0; k < pool->l2[i].names.count; k++)
            add_named(all, p, OBJ_L2_ADVERTISEMENT, pool->l2[i].names.items[k], a);
    }
    for (size_t i = 0; i < pool->bgp_count; i++)
        add_named(all, p, OBJ_BGP_ADVERTISEMENT, pool->bgp[i]->name, a);
    for (size_t i = 0; i < p->cfg->peer_count; i++) {
        if (has_route_to(v, &p->cfg->peers[i]))
            add_named(all, p, OBJ_BGP_PEER, p->cfg->peers[i].name, a);
    }
    return all;
}

/* --- the explanation --- */

/* The rules for ping and for dead nodes matter to a user only if they have failed. */
static bool is_detail(const struct plan_step *step)
{
    return step->shown == STEP_DETAIL ||
           (str_eq(step->link, "rules") && (step->mark == MARK_OK || step->mark == MARK_INFO));
}

static json_t *steps_of(const struct plan_steps *h)
{
    json_t *all = json_array();

    for (size_t i = 0; i < h->count; i++) {
        const struct plan_step *step = &h->items[i];

        if (step->shown != STEP_IMPLIED)
            json_array_append_new(
                all, json_pack("{s:s, s:s, s:s, s:o, s:b}", "link", explain_label(step), "mark",
                               explain_mark(step), "basis",
                               step->mark == MARK_UNKNOWN ? "-" : explain_basis(step), "text",
                               json_text(step->text), "isDetail", is_detail(step)));
    }
    return all;
}

json_t *web_service(const struct web_source *s, const char *key)
{
    CLEANUP(xfreep) char *namespace = xstrndup(key, strcspn(key, "/"));
    CLEANUP(plan_steps_done) struct plan_steps h = {0};
    const struct plan *p = s->in.plan;
    const char *slash = strchr(key, '/');
    int service = p != NULL && slash != NULL ? plan_find(p, namespace, slash + 1) : -1;
    struct view v;
    json_t *history;

    if (service < 0)
        return NULL;
    history = s->ops->history(s, key);
    plan_explain(&h, p, p->allocations[service].service);
    s->ops->complete(s, &h);
    v = view_of(p, (size_t)service, h.arena);
    return json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "key",
                     json_text(key), "state", state_of(s, &h), "verdict", json_text(h.verdict),
                     "summary", report_json_verdict(h.summary, h.problem), "notes",
                     report_json_strings(&h.notes), "releases", json_text(h.releases), "paths",
                     web_paths(s, &h), "steps", steps_of(&h), "history", history, "lanes",
                     web_timeline(history, web_announcers(s, &h)), "objects",
                     objects_of(&v, h.arena));
}
