/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_undo.h"

#include "adopt/adopt_plan.h"
#include "cli/print.h"
#include "model/service_parts.h"
#include "plan/plan_frr.h"

#include <string.h>

/* New speakers of MetalLB have no earlier configuration to keep. */
#define REJECTED "MetalLB would reject the whole configuration, and announce nothing"
#define NOT_NATIVE "needs FRR, which this MetalLB does not have: " REJECTED "; remove it"

enum { NATIVE_COMMUNITIES_MAX = 63 };

/* METALLB_BGP_TYPE */
enum bgp_type { TYPE_NATIVE, TYPE_FRR, TYPE_FRR_K8S };

/* --- Services --- */

static size_t count_pieces(const char *list)
{
    size_t n = list != NULL;

    for (; list != NULL && *list != '\0'; list++)
        n += *list == ',';
    return n;
}

static void find_in_service(const struct object *o, struct fault_list *obstacles)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct ipam_held held = ipam_held_from_status(&o->service, a);
    const size_t families = o->service.cluster_ips.count > 1 ? 2 : 1;
    const bool has_annotation = label_find(&o->meta.annotations, ANNOTATION_ADDRESSES) != NULL;

    if (service_shares_any_backends(&o->meta))
        fault_add(obstacles, o,
                  "MetalLB shares an IP only between Services with the same traffic policy and, "
                  "with Local, the same selector: set externalTrafficPolicy Cluster on all "
                  "Services of the IP, and then remove " ANNOTATION_SHARE);
    if (service_parts_in(held.addrs, held.count) > 1)
        fault_add(obstacles, o,
                  "it has several addresses of a family: MetalLB would take them all away, and "
                  "may give it the address of another Service; %s",
                  has_annotation ? "remove the annotation " ANNOTATION_ADDRESSES
                                 : "wait until the controller has released the further ones");
    else if (held.count > 0 && count_pieces(annotation_find(&o->meta, ANNOTATION_IPS)) > families &&
             has_annotation)
        fault_add(obstacles, o,
                  "it requests several addresses of a family, which MetalLB rejects: remove the "
                  "annotation " ANNOTATION_ADDRESSES ", and leave one of each in "
                  "metallb.io/" ANNOTATION_IPS);
}

/* --- configuration --- */

static void find_in_pool(const struct object *o, struct fault_list *obstacles)
{
    if (label_find(&o->meta.annotations, ANNOTATION_PREFIX_FROM) != NULL)
        fault_add(obstacles, o,
                  "MetalLB would take its host parts for addresses, and give them to its Services: "
                  "write whole addresses into spec.addresses, and remove " ANNOTATION_PREFIX_FROM);
    if (label_find(&o->meta.annotations, ANNOTATION_FROM_NODES) != NULL)
        fault_add(
            obstacles, o,
            "MetalLB rejects a pool without addresses, and does not know " ANNOTATION_FROM_NODES
            ": move its Services to another pool, and delete this one");
}

/* The first field of the peer that MetalLB rejects without FRR, or NULL. */
static const char *frr_field(const struct bgp_peer *p)
{
    const struct {
        bool is_set;
        const char *name;
    } fields[] = {
        {!str_empty(p->bfd_profile), "bfdProfile"},
        {p->keepalive_time.set && p->keepalive_time.ns != 0, "keepaliveTime"},
        {!str_empty(p->vrf), "vrf"},
        {p->connect_time.set, "connectTime"},
        {p->graceful_restart, "enableGracefulRestart"},
        {p->disable_mp, "disableMP"},
        {p->dual_stack_address_family, "dualStackAddressFamily"},
        {!str_empty(p->dynamic_asn), "dynamicASN"},
        {!str_empty(p->interface), "interface"},
        {p->local_asn != 0, "localASN"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        if (fields[i].is_set)
            return fields[i].name;
    }
    return NULL;
}

static void forget_if_received(void *arg, const struct frr_loss *loss)
{
    const struct object **peer = arg;

    if (loss->receives_from == *peer)
        *peer = NULL;
}

/* Does an FRRConfiguration give the nodes the routes of this peer? */
static bool is_received_from(const struct plan *p, const struct object *peer)
{
    frr_each_loss(p, forget_if_received, &peer);
    return peer == NULL;
}

static void find_in_peer(const struct plan *p, const struct object *o, enum bgp_type type,
                         struct fault_list *obstacles)
{
    if (type == TYPE_NATIVE && frr_field(&o->peer) != NULL)
        fault_add(obstacles, o, "spec.%s " NOT_NATIVE, frr_field(&o->peer));
    if (label_find(&o->meta.annotations, ANNOTATION_PEER_FROM) != NULL)
        fault_add(
            obstacles, o,
            "MetalLB ignores " ANNOTATION_PEER_FROM
            ", and rejects a BGPPeer without an address: create one for each router, with spec.peerAddress and spec.nodeSelectors");
    if (label_find(&o->meta.annotations, ANNOTATION_SOURCE_FROM) != NULL)
        fault_add(
            obstacles, o,
            "MetalLB ignores " ANNOTATION_SOURCE_FROM
            ", so routers could refuse its sessions: create a BGPPeer for each node, with spec.sourceAddress and spec.nodeSelectors");
    if (o->peer.ttl_security_hops != 0)
        fault_add(obstacles, o,
                  "MetalLB ignores spec.ttlSecurityHops, so that a router that checks the TTL "
                  "would refuse its sessions: remove it, here and on the router");
    if (str_eq(label_find(&o->meta.annotations, ANNOTATION_RETURN), "same-way") &&
        !(type == TYPE_FRR_K8S && is_received_from(p, o)))
        fault_add(obstacles, o,
                  "MetalLB ignores " ANNOTATION_RETURN ", so that replies would take the default "
                  "route: give the nodes routes for them, and remove the annotation");
}

static void find_in_node(const struct plan *p, const struct object *o, struct fault_list *obstacles)
{
    if (label_find(&o->meta.annotations, ANNOTATION_ASN) != NULL &&
        store_list(p->store, OBJ_BGP_PEER).count > 0)
        fault_add(
            obstacles, o,
            "MetalLB ignores " ANNOTATION_ASN
            ", so routers could refuse its sessions: create a BGPPeer with that spec.myASN for the node, and remove the annotation");
}

static void find_in_community(const struct object *o, const char *text, bool is_native,
                              struct fault_list *obstacles)
{
    static const char *const extended[] = {"rt:", "soo:", "ext:"};

    for (size_t i = 0; i < ARRAY_SIZE(extended); i++) {
        if (strncmp(text, extended[i], strlen(extended[i])) == 0)
            fault_add(obstacles, o, "%s is an extended community: " REJECTED "; remove it", text);
    }
    if (is_native && strncmp(text, "large:", strlen("large:")) == 0)
        fault_add(obstacles, o, "the community %s " NOT_NATIVE, text);
}

static void find_in_advertisement(const struct object *o, enum bgp_type type,
                                  struct fault_list *obstacles)
{
    const struct string_list *communities = &o->bgp_adv.communities;

    for (size_t i = 0; i < communities->count; i++)
        find_in_community(o, communities->items[i], type == TYPE_NATIVE, obstacles);
    if (type == TYPE_NATIVE && communities->count > NATIVE_COMMUNITIES_MAX)
        fault_add(
            obstacles, o,
            "it has more than %d communities, which MetalLB does not send without FRR; remove some",
            NATIVE_COMMUNITIES_MAX);
    if (type != TYPE_FRR_K8S && o->bgp_adv.as_path_prepend != 0)
        fault_add(obstacles, o,
                  "spec.asPathPrepend needs frr-k8s, which this MetalLB does not have: " REJECTED
                  "; remove it");
}

/* What one FRR cannot have for two peers, or NULL. */
static const char *frr_conflict(const struct peer *a, const struct peer *b)
{
    if (!ip_eq(a->router_id, b->router_id))
        return "another routerID than";
    if (!str_eq(a->vrf, b->vrf))
        return NULL;
    if (ip_eq(a->address, b->address) && str_eq(a->interface, b->interface) &&
        a->gateway == b->gateway)
        return "the same address as";
    return a->my_asn != b->my_asn ? "another myASN than" : NULL;
}

static bool share_a_node(const struct snapshot *cfg, const struct peer *a, const struct peer *b)
{
    for (size_t i = bitset_next(&a->nodes, 0); i < cfg->nodes.count;
         i = bitset_next(&a->nodes, i + 1)) {
        if (bitset_has(&b->nodes, i))
            return true;
    }
    return false;
}

static void find_frr_conflicts(const struct plan *p, struct fault_list *obstacles)
{
    for (size_t i = 0; p->cfg != NULL && i < p->cfg->peer_count; i++) {
        for (size_t k = 0; k < i; k++) {
            const struct peer *a = &p->cfg->peers[i], *b = &p->cfg->peers[k];

            if (frr_conflict(a, b) != NULL && share_a_node(p->cfg, a, b))
                fault_add_named(obstacles, object_kind_name(OBJ_BGP_PEER), p->namespace, a->name,
                                "it has %s %s on the same node: " REJECTED "; change one of them",
                                frr_conflict(a, b), b->name);
        }
    }
}

static void find_ipv6_by_bgp(const struct plan *plan, struct fault_list *obstacles)
{
    for (size_t i = 0; plan->cfg != NULL && i < plan->cfg->pool_count; i++) {
        const struct pool *p = &plan->cfg->pools[i];
        bool has_v6 = false;

        for (size_t k = 0; k < p->prefix_count; k++)
            has_v6 |= p->prefixes[k].addr.family == IP_V6;
        if (has_v6 && p->bgp_count > 0)
            fault_add_named(obstacles, object_kind_name(OBJ_IP_ADDRESS_POOL), plan->namespace,
                            p->name, "IPv6 in a pool with a BGPAdvertisement " NOT_NATIVE);
    }
}

/* --- what only loses its effect --- */

static const struct {
    enum object_kind kind;
    const char *key, *then;
} ignored[] = {
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_RESERVE, "any Service may get a listed address that is free"},
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_KEEP, "any Service may get the address of a deleted one"},
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_IN_USE, "addresses that other hosts use are announced"},
    {OBJ_L2_ADVERTISEMENT, ANNOTATION_PLACEMENT, "a hash selects the node of each address"},
    {OBJ_L2_ADVERTISEMENT, ANNOTATION_GATEWAY, "replies follow the default route"},
    {OBJ_BGP_ADVERTISEMENT, ANNOTATION_WEIGHT, "routers share the traffic evenly"},
    {OBJ_BGP_PEER, ANNOTATION_FAILOVER, "routers use a dead node until the hold time ends"},
    {OBJ_NODE, ANNOTATION_WEIGHT, "routers share the traffic evenly"},
    {OBJ_NODE, ANNOTATION_DRAIN, "the node announces its IPs and routes"},
};

static void find_missed_nodes(const struct plan *p, struct fault_list *notes)
{
    struct object_list nodes = store_list(p->store, OBJ_NODE);

    for (size_t i = 0; p->cfg != NULL && p->cfg->peer_count > 0 && i < nodes.count; i++) {
        if (frr_misses_node(nodes.items[i]))
            fault_add(notes, nodes.items[i], FRR_MISSES_NODE);
    }
}

static void add_notes(const struct object *o, struct fault_list *notes)
{
    for (size_t i = 0; i < ARRAY_SIZE(ignored); i++) {
        if (ignored[i].kind == o->kind && label_find(&o->meta.annotations, ignored[i].key) != NULL)
            fault_add(notes, o, "MetalLB ignores %s: %s", ignored[i].key, ignored[i].then);
    }
    if (o->kind == OBJ_BGP_ADVERTISEMENT && o->bgp_adv.med != 0)
        fault_add(notes, o, "MetalLB ignores spec.med: routers may prefer other routes");
}

/* --- all objects --- */

static void find_in(const struct plan *p, const struct object *o, enum bgp_type type,
                    struct fault_list *obstacles)
{
    const bool is_native = type == TYPE_NATIVE;

    if (o->kind == OBJ_SERVICE && ipam_class_is_ours(&o->service, p->lb_class))
        find_in_service(o, obstacles);
    if (o->kind == OBJ_IP_ADDRESS_POOL)
        find_in_pool(o, obstacles);
    if (o->kind == OBJ_BGP_PEER)
        find_in_peer(p, o, type, obstacles);
    if (o->kind == OBJ_NODE)
        find_in_node(p, o, obstacles);
    if (o->kind == OBJ_BGP_ADVERTISEMENT)
        find_in_advertisement(o, type, obstacles);
    if (o->kind == OBJ_BFD_PROFILE && is_native)
        fault_add(obstacles, o, "BFD " NOT_NATIVE);
    for (size_t i = 0; o->kind == OBJ_COMMUNITY && i < o->community.alias_count; i++)
        find_in_community(o, o->community.aliases[i].value, is_native, obstacles);
}

static void find_all(const struct plan *p, enum bgp_type type, struct fault_list *obstacles,
                     struct fault_list *notes)
{
    for (int kind = 0; kind < OBJECT_KINDS; kind++) {
        const struct object_list all = store_list(p->store, (enum object_kind)kind);

        for (size_t i = 0; i < all.count; i++) {
            const struct object *o = all.items[i];

            if (object_kind_is_config(o->kind) && !str_eq(o->meta.namespace, p->namespace))
                continue;
            find_in(p, o, type, obstacles);
            add_notes(o, notes);
        }
    }
    if (type == TYPE_NATIVE)
        find_ipv6_by_bgp(p, obstacles);
    else
        find_frr_conflicts(p, obstacles);
    for (size_t i = 0; p->cfg == NULL && i < p->faults.count; i++) {
        const struct fault *f = &p->faults.items[i];

        fault_add_named(obstacles, f->kind, f->namespace, f->name, "%s; " REJECTED, f->message);
    }
}

static enum bgp_type restored_type(const json_t *speaker)
{
    CLEANUP(xfreep) char *mode = workload_bgp_type(speaker);

    return str_eq(mode, "frr") ? TYPE_FRR : str_eq(mode, "frr-k8s") ? TYPE_FRR_K8S : TYPE_NATIVE;
}

bool adopt_undo_may_begin(const struct plan *p, const json_t *speaker, bool is_forced)
{
    CLEANUP(fault_list_done) struct fault_list obstacles = {0}, notes = {0};
    const struct term t = term_for(stderr);
    enum bgp_type type = restored_type(speaker);

    find_all(p, type, &obstacles, &notes);
    if (type == TYPE_FRR_K8S)
        find_missed_nodes(p, &notes);
    report_warnings(&t, &notes);
    report_faults(&t, &obstacles);
    if (obstacles.count == 0 || is_forced)
        return true;
    fputs("steellb adopt: nothing is changed; --force changes it nevertheless\n", stderr);
    return false;
}
