/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/status_nodes.h"

#include "base/text.h"
#include "model/json_text.h"
#include "model/readiness.h"

#include <stdlib.h>
#include <string.h>

static const json_t *find_member(const json_t *status, const char *node)
{
    const json_t *members = json_object_get(status, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        if (str_eq(json_member_text(json_array_get(members, i), "node"), node))
            return json_array_get(members, i);
    }
    return NULL;
}

enum tri status_sees(const json_t *status, const char *node)
{
    if (str_eq(json_member_text(status, "node"), node) ||
        json_is_true(json_object_get(find_member(status, node), "alive")))
        return TRI_TRUE;
    return json_object_get(status, "members") != NULL ? TRI_FALSE : TRI_ABSENT;
}

static void add_cut_off(struct decide_node *node, const json_t *networks, struct arena *a)
{
    struct prefix *all = arena_calloc(a, json_array_size(networks), sizeof(*all));

    node->cut_off = all;
    node->cut_off_count = 0;
    for (size_t i = 0; i < json_array_size(networks); i++) {
        const char *text = json_string_value(json_array_get(networks, i));

        node->cut_off_count += text != NULL && prefix_parse(&all[node->cut_off_count], text);
    }
}

static void add_unreachable(struct decide_node *node, const char *name, const json_t *entries,
                            struct arena *a)
{
    struct unreachable *all = arena_calloc(a, json_array_size(entries), sizeof(*all));

    node->unreachable = all;
    node->unreachable_count = 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        struct unreachable *u = &all[node->unreachable_count];

        u->port = (uint16_t)json_integer_value(json_object_get(entry, "port"));
        node->unreachable_count += str_eq(json_member_text(entry, "node"), name) &&
                                   prefix_parse(&u->prefix, json_member_text(entry, "network"));
    }
}

enum tri status_is_active(const json_t *status, enum feature feature)
{
    const json_t *features = json_object_get(status, "features");

    for (size_t i = 0; i < json_array_size(features); i++) {
        const json_t *f = json_array_get(features, i);

        if (str_eq(json_member_text(f, "name"), feature_name(feature)))
            return json_is_true(json_object_get(f, "active")) ? TRI_TRUE : TRI_FALSE;
    }
    return TRI_ABSENT;
}

struct string_list status_strings(const json_t *array, struct arena *a)
{
    struct string_list list = {.items = arena_calloc(a, json_array_size(array), sizeof(char *))};

    for (size_t i = 0; i < json_array_size(array); i++) {
        list.items[list.count] = json_string_value(json_array_get(array, i));
        list.count += list.items[list.count] != NULL;
    }
    return list;
}

/* The endpoint that failed last keeps the IP, so "notReadyOn" does not list it. */
struct string_list status_unready_nodes(const json_t *status, const json_t *entry, struct arena *a)
{
    const json_t *nodes = json_object_get(entry, "notReadyOn");
    const char *own = json_member_text(status, "node");

    if (nodes == NULL && json_is_false(json_object_get(entry, "endpointHereIsReady")))
        return (struct string_list){arena_memdup(a, &own, sizeof(own)), 1};
    return status_strings(nodes, a);
}

/* --- the input of the plan --- */

struct known {
    const json_t *status;
    const json_t **failing; /* the Services with an endpoint that fails its probe */
    size_t failing_count;
};

static void add_unready(struct decide_node *node, const char *name, const struct known *k,
                        struct arena *a)
{
    uint32_t *ids = arena_calloc(a, k->failing_count, sizeof(*ids));

    node->unready = ids;
    for (size_t i = 0; i < k->failing_count; i++) {
        const json_t *entry = k->failing[i];
        const struct string_list nodes = status_unready_nodes(k->status, entry, a);

        if (string_list_has(&nodes, name))
            ids[node->unready_count++] =
                readiness_id(json_member_text(entry, "namespace"), json_member_text(entry, "name"));
    }
}

static void know_node(void *arg, const char *name, struct decide_node *node, struct arena *a)
{
    const struct known *k = arg;
    const json_t *member = find_member(k->status, name);

    add_unready(node, name, k, a);
    add_cut_off(node, json_object_get(member, "noCarrier"), a);
    node->weak_cut_off = json_array_size(json_object_get(member, "lastResort"));
    add_unreachable(node, name, json_object_get(k->status, "unreachable"), a);
    if (status_sees(k->status, name) != TRI_FALSE)
        return;
    node->liveness = NODE_NO_SPEAKER;
    node->liveness_detail = "it is no live member";
}

struct holdings status_holdings(const json_t *status, struct arena *a)
{
    const json_t *services = json_object_get(status, "services");
    struct holding *items = arena_calloc(a, json_array_size(services), sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(services); i++) {
        const json_t *entry = json_array_get(services, i);
        const struct string_list texts = status_strings(json_object_get(entry, "addresses"), a);
        struct holding *h = &items[count];

        h->service = arena_printf(a, "%s/%s", json_member_text(entry, "namespace"),
                                  json_member_text(entry, "name"));
        for (size_t n = 0; n < texts.count && h->count < HOLDING_ADDRS_MAX; n++)
            h->count += ip_parse(&h->addrs[h->count], texts.items[n]);
        count += h->count > 0;
    }
    return holdings_sorted(items, count);
}

void status_take_input(struct plan_options *how, const json_t *status, struct arena *a)
{
    const json_t *services = json_object_get(status, "services");
    const json_t *told = json_object_get(status, "evaluation");
    const struct holdings held = status_holdings(status, a);
    struct known k = {status, arena_calloc(a, json_array_size(services), sizeof(json_t *)), 0};

    for (size_t i = 0; i < json_array_size(services); i++) {
        const json_t *entry = json_array_get(services, i);

        if (status_unready_nodes(status, entry, a).count > 0)
            k.failing[k.failing_count++] = entry;
    }
    how->agreed = arena_memdup(a, &held, sizeof(held));
    how->forward = json_is_true(json_object_get(told, "forwardsAll"))     ? FORWARD_ALL
                   : json_is_true(json_object_get(told, "forwardsLocal")) ? FORWARD_LOCAL
                                                                          : FORWARD_NO;
    how->node_known = know_node;
    how->arg = arena_memdup(a, &k, sizeof(k));
}

/* --- the owners --- */

static void elect_nobody(struct l2_verdict *v)
{
    for (size_t i = 0; i < v->candidate_count && v->candidates[i].reason == L2_OK; i++)
        v->candidates[i].reason = L2_NOT_ELECTED;
    v->counts[L2_NOT_ELECTED] = v->counts[L2_OK];
    v->eligible_count = v->counts[L2_OK] = 0;
}

/* A short verdict may not list the node. */
static void elect(struct plan *p, size_t service, size_t node)
{
    struct l2_verdict *v = &p->l2[service];
    struct l2_candidate *all = arena_calloc(p->arena, v->candidate_count + 1, sizeof(*all));
    const enum l2_reason predicted = decide_l2_reason(&p->world, &p->services[service], v, node);
    size_t count = 1;

    all[0].node = node;
    for (size_t i = 0; i < v->candidate_count; i++)
        all[v->candidates[i].node == node ? 0 : count++] = v->candidates[i];
    all[0].reason = L2_OK;
    v->counts[predicted]--;
    v->eligible_count = ++v->counts[L2_OK];
    v->candidates = all;
    v->candidate_count = count;
}

/* --- the sessions, and who announces --- */

bool status_session_is_down(const json_t *peer)
{
    return !str_eq(json_member_text(peer, "state"), "Established") &&
           !json_is_true(json_object_get(peer, "lent"));
}

/* The files may differ from those that the process has applied. */
static void add_established(struct named_numbers *all, const struct snapshot *cfg,
                            const json_t *session)
{
    const struct peer *peer =
        cfg != NULL ? snapshot_peer_find(cfg, json_member_text(session, "name")) : NULL;

    if (peer != NULL && str_eq(json_member_text(session, "state"), "Established") &&
        (peer->address.family == IP_NONE ||
         str_eq(json_member_text(session, "address"), ip_format(peer->address).s)))
        all->items[all->count++] = (struct named_number){peer->name, speaker_report_peer_id(peer)};
}

static struct node_reports reports_of(const json_t *status, const struct snapshot *cfg,
                                      struct arena *a)
{
    const json_t *peers = json_object_get(json_object_get(status, "bgp"), "peers"), *peer;
    struct session_down *down = arena_calloc(a, json_array_size(peers), sizeof(*down));
    struct node_report own = {.node = arena_strdup(a, json_member_text(status, "node")),
                              .report.sessions_down = down};
    size_t i;

    own.report.established.items =
        arena_calloc(a, json_array_size(peers), sizeof(struct named_number));
    json_array_foreach(peers, i, peer)
    {
        add_established(&own.report.established, cfg, peer);
        if (status_session_is_down(peer))
            down[own.report.session_down_count++] =
                (struct session_down){arena_strdup(a, json_member_text(peer, "name")),
                                      arena_strdup(a, json_member_text(peer, "lastError")),
                                      session_end_decode(json_object_get(peer, "lastEnd"))};
    }
    return node_reports_of_one(&own, a);
}

/* The plan may outlive the status. */
static struct announcers announcers_of(const json_t *entry, struct arena *a)
{
    const char *owner = arena_strdup(a, json_member_text(entry, "node"));
    struct string_list bgp = status_strings(json_object_get(entry, "bgpNodes"), a);

    for (size_t i = 0; i < bgp.count; i++)
        bgp.items[i] = arena_strdup(a, bgp.items[i]);
    return (struct announcers){{arena_memdup(a, &owner, sizeof(owner)), *owner != '\0'}, bgp};
}

static void take_reports(struct plan *p, const json_t *status)
{
    const json_t *services = json_object_get(status, "services"), *entry;
    struct announcers *all = arena_calloc(p->arena, p->count, sizeof(*all));
    size_t k;

    json_array_foreach(services, k, entry)
    {
        const int i =
            plan_find(p, json_member_text(entry, "namespace"), json_member_text(entry, "name"));

        if (i >= 0)
            all[i] = announcers_of(entry, p->arena);
    }
    p->reports = reports_of(status, p->cfg, p->arena);
    p->reports.of_run = services != NULL ? all : NULL;
}

void status_take_owners(struct plan *p, const json_t *status)
{
    const json_t *services = json_object_get(status, "services");

    if (status != NULL)
        take_reports(p, status);
    for (size_t k = 0; p->cfg != NULL && k < json_array_size(services); k++) {
        const json_t *entry = json_array_get(services, k);
        const int node = snapshot_node_index(p->cfg, json_member_text(entry, "node"));
        const int i =
            plan_find(p, json_member_text(entry, "namespace"), json_member_text(entry, "name"));

        if (i < 0 || p->l2[i].adv_count == 0 ||
            json_array_size(json_object_get(entry, "addresses")) == 0)
            continue; /* the files differ from those of the process */
        if (node < 0)
            elect_nobody(&p->l2[i]);
        else if (!str_eq(plan_owner(p, (size_t)i), p->cfg->nodes.items[node]))
            elect(p, (size_t)i, (size_t)node);
    }
}
