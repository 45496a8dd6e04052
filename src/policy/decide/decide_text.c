/* SPDX-License-Identifier: Apache-2.0 */
/* Texts of the verdicts. */
#include "decide/decide_int.h"

#include "model/problem.h"

#include <inttypes.h>

#define EXCLUDE_LABEL "node.kubernetes.io/exclude-from-external-load-balancers"

const char *l2_reason_name(enum l2_reason r)
{
    switch (r) {
    case L2_OK:
        return "ok";
    case L2_NO_SPEAKER:
        return "no-speaker";
    case L2_NETWORK_UNAVAILABLE:
        return "network-unavailable";
    case L2_EXCLUDED:
        return "excluded-from-load-balancers";
    case L2_INTERFACE_DOWN:
        return "link-down";
    case L2_NO_INTERFACE:
        return "no-interface";
    case L2_NO_SOURCE:
        return "no-source-address";
    case L2_NODE_ADDRESS:
        return "address-of-a-node";
    case L2_NOT_SELECTED:
    case L2_SHARED_SELECTORS: /* the message distinguishes these two */
        return "not-selected";
    case L2_NO_LOCAL_ENDPOINT:
        return "no-local-endpoint";
    case L2_NO_ENDPOINT:
        return "no-endpoint";
    case L2_UNREACHABLE:
        return "unreachable";
    case L2_NOT_ELECTED:
        return "not-elected";
    }
    return "";
}

const char *bgp_reason_name(enum bgp_reason r)
{
    switch (r) {
    case BGP_OK:
        return "";
    case BGP_NO_SPEAKER:
        return "noSpeaker";
    case BGP_NOT_OWNER:
        return "notOwner";
    case BGP_NO_MATCHING_ADVERTISEMENT:
        return "noMatchingAdvertisement";
    case BGP_CONFLICTING_ADVERTISEMENTS:
        return "conflictingAdvertisements";
    case BGP_NETWORK_UNAVAILABLE:
        return "nodeNetworkUnavailable";
    case BGP_EXCLUDED:
        return "nodeLabeledExcludeBalancers";
    case BGP_NO_LOCAL_ENDPOINTS:
        return "noLocalEndpoints";
    case BGP_NO_ENDPOINTS:
        return "noEndpoints";
    }
    return "";
}

static enum decide_step decide_l2_step(enum l2_reason r)
{
    switch (r) {
    case L2_OK:
        return STEP_OK;
    case L2_NO_SPEAKER:
        return STEP_NO_SPEAKER;
    case L2_NETWORK_UNAVAILABLE:
        return STEP_NETWORK_UNAVAILABLE;
    case L2_EXCLUDED:
        return STEP_EXCLUDED;
    case L2_INTERFACE_DOWN:
        return STEP_INTERFACE_DOWN;
    case L2_NO_INTERFACE:
        return STEP_NO_INTERFACE;
    case L2_NO_SOURCE:
        return STEP_NO_SOURCE;
    case L2_NODE_ADDRESS:
        return STEP_NODE_ADDRESS;
    case L2_NOT_SELECTED:
        return STEP_NOT_SELECTED;
    case L2_SHARED_SELECTORS:
        return STEP_SHARED;
    case L2_NO_LOCAL_ENDPOINT:
        return STEP_NO_LOCAL_ENDPOINT;
    case L2_NO_ENDPOINT:
        return STEP_NO_ENDPOINT;
    case L2_UNREACHABLE:
        return STEP_UNREACHABLE;
    case L2_NOT_ELECTED:
        return STEP_NOT_ELECTED;
    }
    return STEP_OK;
}

static enum decide_step decide_bgp_step(enum bgp_reason r)
{
    switch (r) {
    case BGP_OK:
        return STEP_OK;
    case BGP_NO_SPEAKER:
        return STEP_NO_SPEAKER;
    case BGP_NOT_OWNER:
    case BGP_NO_MATCHING_ADVERTISEMENT:
        return STEP_NOT_SELECTED;
    case BGP_CONFLICTING_ADVERTISEMENTS:
        return STEP_CONFLICT;
    case BGP_NETWORK_UNAVAILABLE:
        return STEP_NETWORK_UNAVAILABLE;
    case BGP_EXCLUDED:
        return STEP_EXCLUDED;
    case BGP_NO_LOCAL_ENDPOINTS:
        return STEP_NO_LOCAL_ENDPOINT;
    case BGP_NO_ENDPOINTS:
        return STEP_NO_ENDPOINT;
    }
    return STEP_OK;
}

/* --- parts of messages --- */

/* For a number of nodes ("2 …"), for one ("node n1 …"), and the remedy. */
static const struct {
    const char *counted, *one, *advice;
} step_words[LINKS] = {
    [STEP_OK] = {"able to announce", "may announce", ""},
    [STEP_NO_SPEAKER] =
        {"without a live speaker", "has no live speaker",
         "start a speaker on the node; if one runs, see the node's network and the port of gossip"},
    [STEP_NETWORK_UNAVAILABLE] = {"with the condition NetworkUnavailable",
                                  "has the condition NetworkUnavailable",
                                  "see the node's network plugin"},
    [STEP_EXCLUDED] =
        {"with the label " EXCLUDE_LABEL, "carries the label " EXCLUDE_LABEL,
         "remove the label (on Talos, from machine.nodeLabels), or set the chart value speaker.ignoreExcludeLB: true, which is the flag --ignore-exclude-lb"},
    [STEP_INTERFACE_DOWN] = {"whose link towards the address has no carrier",
                             "has no carrier on its link towards the address",
                             "see the node's cable, switch port or bond"},
    [STEP_NO_INTERFACE] =
        {"without an interface that the L2Advertisement names",
         "has no interface that the L2Advertisement names",
         "correct spec.interfaces of the L2Advertisement " DECIDE_USABLE_INTERFACES},
    [STEP_NO_SOURCE] =
        {"without an interface that can answer for the address",
         "has no interface that can answer for the address",
         "it takes an Ethernet interface that is not excluded, and for IPv6 an IPv6 address on it"},
    [STEP_NODE_ADDRESS] = {"leaving the address to the node that has it",
                           "leaves the address to the node that has it",
                           "take the addresses of nodes out of the pool"},
    [STEP_NOT_SELECTED] = {"not selected by nodeSelectors", "is not selected by nodeSelectors",
                           "widen nodeSelectors or label the node"},
    [STEP_SHARED] = {"refused because of the allow-shared-ip annotation",
                     "is refused because of the allow-shared-ip annotation",
                     "remove the annotation or the serviceSelectors"},
    [STEP_CONFLICT] = {"with conflicting advertisements", "has conflicting advertisements",
                       "give both the same values, or keep their nodes, peers or aggregation "
                       "lengths apart"},
    [STEP_UNREACHABLE] = {"that other nodes do not reach", "does not answer other nodes",
                          "see `status`"},
    [STEP_NOT_ELECTED] =
        {"that `steellb run` does not elect", "is not elected by `steellb run`",
         "compare the L2Advertisement with the node's interfaces, and see `steellb status`"},
    [STEP_NO_LOCAL_ENDPOINT] =
        {"without a ready or serving endpoint (externalTrafficPolicy: Local)",
         "has no ready or serving endpoint (externalTrafficPolicy: Local)",
         "run a Pod of the Service on a node that may announce it, or set externalTrafficPolicy: "
         "Cluster"},
    [STEP_NO_ENDPOINT] = {"waiting for a ready or serving endpoint of the Service",
                          "waits for a ready or serving endpoint of the Service",
                          "see the Pods and their readiness"},
};

/* For a number of nodes: "2 without a live speaker". */
static const char *decide_step_counted(enum decide_step l)
{
    return step_words[l].counted;
}

static const char *decide_step_advice(enum decide_step l)
{
    return step_words[l].advice;
}

static void decide_add_l2_names(struct text *t, const struct l2_attachment *const *advs,
                                size_t count)
{
    const char *comma = "";

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < advs[i]->names.count; k++, comma = ", ")
            text_printf(t, "%s%s", comma, advs[i]->names.items[k]);
    }
}

static void decide_add_bgp_names(struct text *t, const struct bgp_adv *const *advs, size_t count)
{
    for (size_t i = 0; i < count; i++)
        text_printf(t, "%s%s", i > 0 ? ", " : "", advs[i]->name);
}

/* "app=web,tier=front" */
static void decide_add_labels(struct text *t, const struct label_set *labels)
{
    if (labels->count == 0)
        text_add(t, "it has none");
    for (size_t i = 0; i < labels->count; i++)
        text_printf(t, "%s%s=%s", i > 0 ? "," : "", labels->items[i].key, labels->items[i].value);
}

/* "advertisements 'a' and 'b' have conflicting local preferences (1 vs 2)" */
static void decide_add_conflict(struct text *t, const struct bgp_node_verdict *v)
{
    const struct bgp_adv *a = v->conflict_a, *b = v->conflict_b;

    switch (v->conflict) {
    case ADV_CONFLICT_NONE:
        return;
    case ADV_CONFLICT_LOCAL_PREF:
        text_printf(t,
                    "advertisements '%s' and '%s' have conflicting local preferences "
                    "(%" PRIu32 " vs %" PRIu32 ")",
                    a->name, b->name, a->local_pref, b->local_pref);
        return;
    case ADV_CONFLICT_AS_PATH_PREPEND: /* MetalLB's text */
        text_printf(t, "advertisements '%s' and '%s' have conflicting as-path prepend (%u vs %u)",
                    a->name, b->name, a->as_path_prepend, b->as_path_prepend);
        return;
    }
}

/* Why no endpoint of the Service counts. */
static const struct problem *no_endpoint(const struct decide_world *w,
                                         const struct decide_service *s, enum endpoint_need need,
                                         struct arena *a)
{
    CLEANUP(text_done) struct text labels = {0};
    struct endpoint_sum sum;

    decide_endpoints(&sum, w, s, need, a);
    if (sum.total == 1)
        return PROBLEM(a, ENDPOINT_NOT_READY);
    if (sum.total > 0)
        return PROBLEM(a, ENDPOINTS_NOT_READY, arena_printf(a, "%zu", sum.total));
    if (s->slices.count == 0 || s->service->service.selector.count == 0)
        return PROBLEM(a, NO_ENDPOINT); /* speakers do not store the selector */
    decide_add_labels(&labels, &s->service->service.selector);
    return PROBLEM(a, NO_POD_ADDRESS, text_str(&labels), s->service->meta.namespace);
}

/* --- the reason of one node --- */

static const char *node_name(const struct decide_world *w, size_t node)
{
    return w->cfg->nodes.items[node];
}

/* "; what to do" */
static void add_advice(struct text *t, enum decide_step l)
{
    text_printf(t, "; %s", decide_step_advice(l));
}

/* Why the node yields although it has an endpoint that counts; NULL if it has none. */
static const char *why_yielded(const struct decide_world *w, const struct decide_service *s,
                               size_t node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct endpoint_sum sum;

    decide_endpoints(&sum, w, s, ENDPOINT_ANY, a);
    if (!bitset_has(&sum.nodes, node))
        return NULL;
    if (bitset_has(&sum.graded[PODS_HEALTHY], node))
        return "some of its endpoints terminate or do not serve, and another node has only serving ones";
    return bitset_has(&sum.ready, node) ||
                   !bitset_meets(decide_best_nodes(&sum, PODS_CLEAN), &sum.ready)
               ? "its endpoints terminate or do not serve yet, and other nodes have serving ones"
               : "its endpoints terminate, and other nodes have ready ones";
}

/* Reasons about the node or its endpoints have the same text for both protocols. */
static void add_node_sentence(struct text *t, const struct decide_world *w,
                              const struct decide_service *s, size_t node, enum decide_step l)
{
    const char *yield = l == STEP_NO_LOCAL_ENDPOINT ? why_yielded(w, s, node) : NULL;
    const struct decide_node *n = &w->nodes[node];

    if (l == STEP_NO_LOCAL_ENDPOINT && s->sharing != NULL) {
        text_printf(t, "node %s lacks endpoints of the Services that share the IP",
                    node_name(w, node));
        return;
    }
    if (yield != NULL) {
        text_printf(t, "node %s yields, because %s (annotation " ANNOTATION_YIELD ")",
                    node_name(w, node), yield);
        return;
    }

    text_printf(t, "node %s %s", node_name(w, node), step_words[l].one);
    if (l == STEP_NO_SPEAKER && n->liveness_detail != NULL)
        text_printf(t, ": %s", n->liveness_detail);
    add_advice(t, l);
}

static void add_l2_not_selected(struct text *t, const struct decide_world *w,
                                const struct decide_service *s, size_t node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct l2_attachment *const *advs;
    size_t count;

    advs = decide_l2_covering(s, a, &count);
    if (s->pool->l2_count == 0) {
        text_printf(t, "no L2Advertisement covers pool %s; list it in the ipAddressPools of one",
                    s->pool->name);
        return;
    }
    if (count == 0) {
        text_printf(t,
                    "no L2Advertisement of pool %s matches the labels of the Service "
                    "(serviceSelectors); label the Service or widen serviceSelectors",
                    s->pool->name);
        return;
    }
    text_printf(t, "node %s is not selected by L2Advertisement ", node_name(w, node));
    decide_add_l2_names(t, advs, count);
    text_add(t, " (nodeSelectors)");
    add_advice(t, STEP_NOT_SELECTED);
}

static const struct problem *l2_shared(const struct decide_service *s, struct arena *a)
{
    CLEANUP(text_done) struct text names = {0};
    const struct l2_attachment *const *advs;
    const struct l2_attachment *with_selectors = NULL;
    size_t count;

    advs = decide_l2_covering(s, a, &count);
    for (size_t i = 0; i < count && with_selectors == NULL; i++) {
        if (advs[i]->adv->service_selectors.count > 0)
            with_selectors = advs[i];
    }
    decide_add_l2_names(&names, &with_selectors, with_selectors != NULL);
    return PROBLEM(a, SHARED_WITH_SELECTORS, text_str(&names));
}

void decide_add_names(struct text *t, const struct string_list *names)
{
    for (size_t i = 0; i < names->count; i++)
        text_printf(t, "%s%s", i > 0 ? ", " : "", names->items[i]);
}

/* Adds "eno1, which L2Advertisement lan names", from the advertisements that select the node. */
static void decide_add_wanted_interfaces(struct text *t, const struct decide_service *s,
                                         size_t node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct l2_verdict v = {0};
    struct string_list names;
    bool all;

    v.advs = decide_l2_covering(s, a, &v.adv_count);
    names = decide_l2_interfaces(&v, node, a, &all);
    decide_add_names(t, &names);
    names = decide_l2_adv_names(&v, node, a);
    text_add(t, ", which L2Advertisement ");
    decide_add_names(t, &names);
    text_add(t, names.count > 1 ? " name" : " names");
}

static void add_lacked_interfaces(struct text *t, const struct decide_world *w,
                                  const struct decide_service *s, size_t node)
{
    const struct decide_node *n = &w->nodes[node];

    decide_add_wanted_interfaces(t, s, node);
    if (n->interfaces.count > 0) {
        text_add(t, "; it has ");
        decide_add_names(t, &n->interfaces);
    }
}

static void add_l2_node_address(struct text *t, const struct decide_world *w,
                                const struct decide_service *s, size_t node)
{
    struct ip address = decide_foreign_address(w, s, node);
    int owner = decide_address_owner(w, address);

    text_printf(t, "%s is the address of node %s itself", ip_format(address).s,
                owner >= 0 ? node_name(w, (size_t)owner) : "?");
    add_advice(t, STEP_NODE_ADDRESS);
}

static void add_l2_ok(struct text *t, const struct decide_world *w, const struct decide_service *s,
                      const struct l2_candidate *c)
{
    const char *node = node_name(w, c->node);
    uint8_t rank[32];

    decide_rank(rank, node, s->addrs[0]);
    text_printf(t, "node %s may announce: score %" PRId64 ", hash %02x%02x%02x%02x%s", node,
                c->score, rank[0], rank[1], rank[2], rank[3],
                c->is_drained ? "; it is drained, so it ranks last"
                : c->is_home  ? "; the address stays there (annotation " ANNOTATION_HOME ")"
                              : "");
}

void l2_candidate_text(struct text *t, const struct decide_world *w, const struct decide_service *s,
                       const struct l2_candidate *c)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    switch (c->reason) {
    case L2_OK:
        add_l2_ok(t, w, s, c);
        return;
    case L2_NOT_SELECTED:
        add_l2_not_selected(t, w, s, c->node);
        return;
    case L2_SHARED_SELECTORS:
        text_add(t, l2_shared(s, a)->text);
        return;
    case L2_NO_INTERFACE:
        text_printf(t, "node %s has no interface ", node_name(w, c->node));
        add_lacked_interfaces(t, w, s, c->node);
        add_advice(t, STEP_NO_INTERFACE);
        return;
    case L2_NODE_ADDRESS:
        add_l2_node_address(t, w, s, c->node);
        return;
    case L2_NO_ENDPOINT:
        text_add(t, no_endpoint(w, s, ENDPOINT_ANY, a)->text);
        return;
    case L2_UNREACHABLE:
        unreachable_add_text(t, node_name(w, c->node), decide_unreachable(&w->nodes[c->node], s));
        return;
    case L2_NO_SPEAKER:
    case L2_NETWORK_UNAVAILABLE:
    case L2_EXCLUDED:
    case L2_INTERFACE_DOWN:
    case L2_NO_SOURCE:
    case L2_NOT_ELECTED:
    case L2_NO_LOCAL_ENDPOINT:
        add_node_sentence(t, w, s, c->node, decide_l2_step(c->reason));
        return;
    }
}

static void add_bgp_not_owner(struct text *t, const struct decide_world *w,
                              const struct decide_service *s, size_t node)
{
    text_printf(t, "node %s is not selected by BGPAdvertisement ", node_name(w, node));
    decide_add_bgp_names(t, s->pool->bgp, s->pool->bgp_count);
    text_add(t, " (nodeSelectors)");
    add_advice(t, STEP_NOT_SELECTED);
}

void bgp_node_text(struct text *t, const struct decide_world *w, const struct decide_service *s,
                   const struct bgp_verdict *v, size_t node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct bgp_node_verdict *n = &v->nodes[node];

    switch (n->reason) {
    case BGP_OK:
        text_printf(t, "node %s announces to the peers that select it", node_name(w, node));
        return;
    case BGP_NOT_OWNER:
        add_bgp_not_owner(t, w, s, node);
        return;
    case BGP_NO_MATCHING_ADVERTISEMENT:
        text_printf(t,
                    "no BGPAdvertisement of pool %s that selects node %s matches the labels of the "
                    "Service (serviceSelectors); label the Service or widen serviceSelectors",
                    s->pool->name, node_name(w, node));
        return;
    case BGP_CONFLICTING_ADVERTISEMENTS:
        decide_add_conflict(t, n);
        add_advice(t, STEP_CONFLICT);
        return;
    case BGP_NO_ENDPOINTS:
        text_add(t, no_endpoint(w, s, ENDPOINT_WITH_ADDRESS, a)->text);
        return;
    case BGP_NO_SPEAKER:
    case BGP_NETWORK_UNAVAILABLE:
    case BGP_EXCLUDED:
    case BGP_NO_LOCAL_ENDPOINTS:
        add_node_sentence(t, w, s, node, decide_bgp_step(n->reason));
        return;
    }
}

/* --- why no node announces a Service --- */

/*
 * For both protocols an advertisement must cover the pool, match the Service and select nodes, one
 * of which may announce; for BGP a peer must accept the route. The first condition that fails is
 * reported.
 */

/* Number of nodes for each reason. */
struct step_counts {
    size_t of[LINKS];
};

static struct step_counts count_l2(const struct l2_verdict *v)
{
    struct step_counts n = {0};

    for (size_t i = 0; i < L2_REASONS; i++)
        n.of[decide_l2_step((enum l2_reason)i)] += v->counts[i];
    return n;
}

static struct step_counts count_bgp(const struct bgp_verdict *v, size_t nodes)
{
    struct step_counts n = {0};

    for (size_t i = 0; i < nodes; i++)
        n.of[decide_bgp_step(v->nodes[i].reason)]++;
    return n;
}

/* The last reason in the order of the tests: the nodes that have it need the smallest change. */
static enum decide_step furthest(const struct step_counts *n)
{
    for (enum decide_step l = STEP_NO_ENDPOINT; l > STEP_OK; l--) {
        if (n->of[l] > 0)
            return l;
    }
    return STEP_OK;
}

static const struct problem *not_eligible(const struct text *why, enum decide_step l,
                                          struct arena *a)
{
    struct problem *p = PROBLEM(a, NO_ELIGIBLE_NODE, text_str(why), decide_step_advice(l));

    p->text = arena_printf(a, "%s; %s", text_str(why), decide_step_advice(l));
    return p;
}

/* "2 nodes without a live speaker, 1 not selected by nodeSelectors; …" */
static const struct problem *counted(const struct step_counts *n, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    for (enum decide_step l = STEP_NO_SPEAKER; l <= STEP_NO_ENDPOINT; l++) {
        if (n->of[l] > 0)
            text_printf(&t, "%s%zu %s%s", t.len > 0 ? ", " : "", n->of[l],
                        t.len > 0       ? ""
                        : n->of[l] == 1 ? "node "
                                        : "nodes ",
                        decide_step_counted(l));
    }
    return not_eligible(&t, furthest(n), a);
}

enum { POD_NODES_NAMED = 3 };

/* With externalTrafficPolicy Local, only the nodes of the Pods matter. `steps` has each node's
 * reason, or STEP_OK if that is not known. `advs` names the advertisements. */
static const struct problem *ruled_out(const struct decide_world *w, const struct decide_service *s,
                                       const enum decide_step *steps, const char *advs,
                                       struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    enum decide_step first = STEP_OK;
    struct endpoint_sum sum;
    size_t count = 0;

    decide_endpoints(&sum, w, s, ENDPOINT_ANY, a);
    for (size_t i = 0; decide_is_local(s) && i < w->cfg->nodes.count; i++) {
        if (!bitset_has(&sum.nodes, i) || steps[i] == STEP_OK ||
            steps[i] >= STEP_NO_LOCAL_ENDPOINT || count++ >= POD_NODES_NAMED)
            continue;
        first = count == 1 ? steps[i] : first;
        text_printf(&t, "%s node %s, which %s",
                    count == 1 ? "it has externalTrafficPolicy Local, and a Pod runs on"
                               : ". Another runs on",
                    node_name(w, i), step_words[steps[i]].one);
        if (steps[i] == STEP_NOT_SELECTED)
            text_printf(&t, " of %s", advs);
        if (steps[i] == STEP_NO_SPEAKER && w->nodes[i].liveness_detail != NULL)
            text_printf(&t, " (%s)", w->nodes[i].liveness_detail);
    }
    if (count > POD_NODES_NAMED)
        text_printf(&t, ". The %zu other nodes of its Pods are ruled out, too",
                    count - POD_NODES_NAMED);
    return count > 0 ? not_eligible(&t, first, a) : NULL;
}

static const struct problem *labels_differ(const char *kind, const struct text *names,
                                           const struct decide_service *s, struct arena *a)
{
    CLEANUP(text_done) struct text labels = {0};

    decide_add_labels(&labels, &s->service->meta.labels);
    return PROBLEM(a, SERVICE_NOT_SELECTED, kind, text_str(names), text_str(&labels));
}

/* --- why no node announces a Service: layer 2 --- */

static bool l2_selects_any_node(const struct l2_verdict *v)
{
    for (size_t i = 0; i < v->adv_count; i++) {
        if (!bitset_is_empty(&v->advs[i]->adv->nodes))
            return true;
    }
    return false;
}

/* The first node with this reason, or NULL. */
static const struct l2_candidate *find_reason(const struct l2_verdict *v, enum l2_reason reason)
{
    for (size_t i = 0; i < v->candidate_count; i++) {
        if (v->candidates[i].reason == reason)
            return &v->candidates[i];
    }
    return NULL;
}

/* Lists the interfaces of the nodes, if known. */
static void add_present_interfaces(struct text *t, const struct decide_world *w)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct string_list names = {0};
    size_t room = 0;

    for (size_t i = 0; i < w->cfg->nodes.count; i++)
        room += w->nodes[i].interfaces.count;
    names.items = arena_calloc(a, room, sizeof(*names.items));
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        for (size_t k = 0; k < w->nodes[i].interfaces.count; k++) {
            if (!string_list_has(&names, w->nodes[i].interfaces.items[k]))
                names.items[names.count++] = w->nodes[i].interfaces.items[k];
        }
    }
    if (names.count == 0)
        return;
    text_add(t, "; there are ");
    decide_add_names(t, &names);
}

/* Whether every node, eligible or not, reports that it lacks the interfaces that `node` needs. */
static bool all_lack_interfaces(const struct decide_world *w, const struct l2_verdict *v,
                                size_t node, struct arena *a)
{
    bool all;
    const struct string_list names = decide_l2_interfaces(v, node, a, &all);

    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        for (size_t k = 0; k < names.count; k++) {
            if (!string_list_has(&w->nodes[i].absent, names.items[k]))
                return false;
        }
    }
    return true;
}

static const struct problem *l2_step(const struct decide_world *w, const struct decide_service *s,
                                     const struct l2_verdict *v, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    struct step_counts n = count_l2(v);

    if (v->adv_count == 0) {
        for (size_t i = 0; i < s->pool->l2_count; i++) {
            text_add(&t, i > 0 ? ", " : "");
            decide_add_names(&t, &s->pool->l2[i].names);
        }
        return labels_differ("L2Advertisement", &t, s, a);
    }
    if (!l2_selects_any_node(v)) {
        decide_add_l2_names(&t, v->advs, v->adv_count);
        return PROBLEM(a, NODE_NOT_SELECTED, "L2Advertisement", text_str(&t));
    }
    if (find_reason(v, L2_SHARED_SELECTORS) != NULL)
        return l2_shared(s, a);
    if (!v->awaits_interface) {
        enum decide_step *steps = arena_calloc(a, w->cfg->nodes.count, sizeof(*steps));
        const struct problem *p;

        for (size_t i = 0; i < v->candidate_count; i++)
            steps[v->candidates[i].node] = decide_l2_step(v->candidates[i].reason);
        text_add(&t, "L2Advertisement ");
        decide_add_l2_names(&t, v->advs, v->adv_count);
        p = ruled_out(w, s, steps, text_str(&t), a);
        return p != NULL ? p : counted(&n, a);
    }
    if (!all_lack_interfaces(w, v, v->candidates[0].node, a)) {
        add_lacked_interfaces(&t, w, s, v->candidates[0].node);
        return PROBLEM(a, NODE_WITHOUT_INTERFACE, node_name(w, v->candidates[0].node), text_str(&t),
                       decide_step_advice(STEP_NO_INTERFACE));
    }
    decide_add_wanted_interfaces(&t, s, v->candidates[0].node);
    add_present_interfaces(&t, w);
    return PROBLEM(a, NO_INTERFACE, text_str(&t), decide_step_advice(STEP_NO_INTERFACE));
}

/* --- why no node announces a Service: BGP --- */

static bool bgp_selects_any_node(const struct bgp_adv *const *advs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!bitset_is_empty(&advs[i]->nodes))
            return true;
    }
    return false;
}

/* Why a peer gets no route from nodes that may announce, in the order of the tests. */
enum peer_step { PEER_NOT_ALLOWED, PEER_SELECTS_NO_NODE, PEER_LACKS_FAMILY, PEER_OK };

static enum peer_step peer_step_on(const struct peer *peer, size_t node,
                                   const struct decide_service *s)
{
    if (!bitset_has(&peer->nodes, node))
        return PEER_SELECTS_NO_NODE;
    for (size_t i = 0; i < s->addr_count; i++) {
        if (peer_carries(peer, s->addrs[i].family))
            return PEER_OK;
    }
    return PEER_LACKS_FAMILY;
}

/* The last test that any node passes for this peer and advertisement. */
static enum peer_step peer_step_of(const struct peer *peer, const struct bgp_adv *adv,
                                   const struct decide_service *s, const struct bgp_verdict *v)
{
    enum peer_step best = PEER_NOT_ALLOWED;

    if (!decide_adv_allows_peer(adv, peer))
        return best;
    for (size_t n = 0; n < adv->nodes.size; n++) {
        enum peer_step l;

        if (v->nodes[n].reason != BGP_OK || !bitset_has(&adv->nodes, n))
            continue;
        l = peer_step_on(peer, n, s);
        best = l > best ? l : best;
    }
    return best;
}

static enum peer_step best_peer_step(const struct decide_world *w, const struct decide_service *s,
                                     const struct bgp_verdict *v)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    enum peer_step best = PEER_NOT_ALLOWED;
    const struct bgp_adv *const *advs;
    size_t count;

    advs = decide_bgp_covering(s, a, &count);
    for (size_t i = 0; i < count; i++) {
        for (size_t p = 0; p < w->cfg->peer_count; p++) {
            enum peer_step l = peer_step_of(&w->cfg->peers[p], advs[i], s, v);

            best = l > best ? l : best;
        }
    }
    return best;
}

static const struct problem *peer_step(const struct decide_world *w, const struct decide_service *s,
                                       const struct bgp_verdict *v, struct arena *a)
{
    const enum peer_step step = best_peer_step(w, s, v);

    if (step == PEER_NOT_ALLOWED)
        return w->cfg->peer_count == 0 ? PROBLEM(a, NO_PEER) : PROBLEM(a, UNKNOWN_PEER);
    if (step == PEER_SELECTS_NO_NODE)
        return PROBLEM(a, PEER_WITHOUT_NODE);
    /* No route exists, so all IPs in question have the same family. */
    return PROBLEM(a, PEER_WITHOUT_FAMILY, s->addrs[0].family == IP_V4 ? "IPv4" : "IPv6");
}

static const struct bgp_node_verdict *first_conflict(const struct bgp_verdict *v, size_t nodes)
{
    for (size_t i = 0; i < nodes; i++) {
        if (v->nodes[i].reason == BGP_CONFLICTING_ADVERTISEMENTS)
            return &v->nodes[i];
    }
    return NULL;
}

static const struct problem *bgp_step(const struct decide_world *w, const struct decide_service *s,
                                      const struct bgp_verdict *v, struct arena *a)
{
    const struct step_counts n = count_bgp(v, w->cfg->nodes.count);
    const struct bgp_node_verdict *conflict = first_conflict(v, w->cfg->nodes.count);
    CLEANUP(text_done) struct text t = {0};
    size_t count;
    const struct bgp_adv *const *advs = decide_bgp_covering(s, a, &count);

    if (count == 0) {
        decide_add_bgp_names(&t, s->pool->bgp, s->pool->bgp_count);
        return labels_differ("BGPAdvertisement", &t, s, a);
    }
    if (!bgp_selects_any_node(advs, count)) {
        decide_add_bgp_names(&t, advs, count);
        return PROBLEM(a, NODE_NOT_SELECTED, "BGPAdvertisement", text_str(&t));
    }
    if (n.of[STEP_OK] > 0)
        return peer_step(w, s, v, a);
    if (conflict == NULL) {
        enum decide_step *steps = arena_calloc(a, w->cfg->nodes.count, sizeof(*steps));
        const struct problem *p;

        for (size_t i = 0; i < w->cfg->nodes.count; i++)
            steps[i] = decide_bgp_step(v->nodes[i].reason);
        text_add(&t, "BGPAdvertisement ");
        decide_add_bgp_names(&t, advs, count);
        p = ruled_out(w, s, steps, text_str(&t), a);
        return p != NULL ? p : counted(&n, a);
    }
    decide_add_conflict(&t, conflict);
    return PROBLEM(a, CONFLICTING_ADVERTISEMENTS, text_str(&t), decide_step_advice(STEP_CONFLICT));
}

/* --- why no node announces a Service: both protocols --- */

/* What BGP would decide for a Service without endpoints if it had one on every node. */
static struct bgp_verdict with_endpoints(const struct bgp_verdict *bgp, size_t nodes,
                                         struct arena *a)
{
    struct bgp_verdict v = *bgp;

    if (v.nodes != NULL)
        v.nodes = arena_memdup(a, v.nodes, nodes * sizeof(*v.nodes));
    for (size_t i = 0; v.nodes != NULL && i < nodes; i++) {
        if (v.nodes[i].reason == BGP_NO_ENDPOINTS || v.nodes[i].reason == BGP_NO_LOCAL_ENDPOINTS)
            v.nodes[i].reason = BGP_OK;
    }
    return v;
}

bool decide_lacks_only_endpoints(const struct decide_world *w, const struct decide_service *s,
                                 const struct l2_verdict *l2, const struct bgp_verdict *bgp)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct bgp_verdict later = with_endpoints(bgp, w->cfg->nodes.count, a);

    return l2->no_endpoint && (count_l2(l2).of[STEP_NO_ENDPOINT] > 0 ||
                               (later.nodes != NULL && best_peer_step(w, s, &later) == PEER_OK));
}

/* The cause is that of Layer 2, unless no L2Advertisement is meant for the Service. */
static const struct problem *of_both(const struct problem *l2, const struct problem *bgp,
                                     struct arena *a)
{
    const char *text = str_eq(l2->text, bgp->text)
                           ? arena_printf(a, "Layer 2 and BGP: %s", l2->text)
                           : arena_printf(a, "Layer 2: %s; BGP: %s", l2->text, bgp->text);
    struct problem *p = problem_with(l2->code != PROBLEM_SERVICE_NOT_SELECTED ? l2 : bgp, text, a);

    p->text = text;
    return p;
}

const struct problem *decide_missing_problem(const struct decide_world *w,
                                             const struct decide_service *s,
                                             const struct l2_verdict *l2,
                                             const struct bgp_verdict *bgp, size_t route_count,
                                             struct arena *a)
{
    const struct pool *p = s->pool;
    struct bgp_verdict later;

    if (!decide_has_address(s) || l2->eligible_count > 0 || route_count > 0)
        return NULL;
    if (p->l2_count == 0 && p->bgp_count == 0)
        return PROBLEM(a, NO_ADVERTISEMENT, p->name);
    if (w->cfg->nodes.count == 0)
        return PROBLEM(a, NO_NODE);
    if (decide_lacks_only_endpoints(w, s, l2, bgp))
        return no_endpoint(w, s, ENDPOINT_ANY, a);
    if (p->bgp_count == 0)
        return l2_step(w, s, l2, a);
    later = l2->no_endpoint ? with_endpoints(bgp, w->cfg->nodes.count, a) : *bgp;
    return p->l2_count == 0 ? bgp_step(w, s, &later, a)
                            : of_both(l2_step(w, s, l2, a), bgp_step(w, s, &later, a), a);
}

const char *decide_missing_step(const struct decide_world *w, const struct decide_service *s,
                                const struct l2_verdict *l2, const struct bgp_verdict *bgp,
                                size_t route_count, struct arena *a)
{
    return problem_text(decide_missing_problem(w, s, l2, bgp, route_count, a));
}

static bool is_routed(struct ip ip, struct route_span routes)
{
    for (size_t i = 0; i < routes.count; i++) {
        if (prefix_contains(routes.items[i].prefix, ip))
            return true;
    }
    return false;
}

const struct problem *decide_missing_ip(struct ip *ret_ip, const struct decide_world *w,
                                        const struct decide_service *s, const struct l2_verdict *l2,
                                        const struct bgp_verdict *bgp, struct route_span routes,
                                        struct arena *a)
{
    const bool has_owner = l2->eligible_count > 0;
    const struct decide_node *owner = has_owner ? &w->nodes[l2->candidates[0].node] : NULL;

    for (size_t i = 0; i < s->addr_count && (has_owner ? l2->any_address : routes.count > 0); i++) {
        struct decide_service one = *s;

        if (is_routed(s->addrs[i], routes) ||
            (has_owner && (owner->report != REPORT_RECEIVED ||
                           (s->addrs[i].family == IP_V4 ? owner->answers_v4 : owner->answers_v6))))
            continue;
        *ret_ip = s->addrs[i];
        if (has_owner)
            return PROBLEM(a, NO_SOURCE, node_name(w, l2->candidates[0].node),
                           decide_step_advice(STEP_NO_SOURCE));
        one.addrs = &s->addrs[i];
        one.addr_count = 1;
        return decide_missing_problem(w, &one, l2, bgp, 0, a);
    }
    return NULL;
}
