/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_frr.h"

#include "base/map.h"

#include <string.h>

#define GENERATED_PREFIX "metallb-" /* followed by the node */
#define HOSTNAME_LABEL "kubernetes.io/hostname"

struct search {
    struct arena *arena;
    struct map peers; /* pointers to BGPPeers, by peer_key */
    const struct object *configuration;
    frr_loss_fn found;
    void *arg;
};

bool frr_configuration_is_generated(const struct object *o)
{
    const size_t len = strlen(GENERATED_PREFIX);

    return strncmp(o->meta.name, GENERATED_PREFIX, len) == 0 &&
           str_eq(o->meta.name + len, label_find(&o->frr.node_labels, HOSTNAME_LABEL));
}

bool frr_misses_node(const struct object *node)
{
    return node != NULL && !str_eq(label_find(&node->meta.labels, HOSTNAME_LABEL), node->meta.name);
}

const char *frr_neighbor_name(const char *address, const char *interface, struct arena *a)
{
    struct ip ip;

    if (ip_parse(&ip, address))
        return arena_strdup(a, ip_format(ip).s);
    return *address != '\0' ? address : interface;
}

static const char *peer_key(const char *vrf, const char *neighbor, struct arena *a)
{
    return arena_printf(a, "%s %s", str_eq(vrf, "default") ? "" : vrf, neighbor);
}

static const char *loss_text(const struct search *s, const char *field, const char *what)
{
    return arena_printf(s->arena, "%s: without frr-k8s, %s", field, what);
}

static void lose(const struct search *s, const char *field, const char *what, bool is_replaced)
{
    const char *text = loss_text(s, field, what);

    s->found(s->arg, &(struct frr_loss){s->configuration, text, is_replaced, NULL});
}

/* `peer`: the BGPPeer of the neighbor, or NULL. */
static void lose_received(const struct search *s, const char *field, const char *neighbor,
                          const struct object *peer)
{
    bool returns =
        peer != NULL && str_eq(label_find(&peer->meta.annotations, ANNOTATION_RETURN), "same-way");
    bool is_partial = returns && peer->peer.node_selectors.count > 0;
    CLEANUP(text_done) struct text t = {0};

    text_printf(&t, "nodes learn no routes from %s; ", neighbor);
    if (returns)
        text_printf(&t, "replies to clients go back to it by " ANNOTATION_RETURN " of BGPPeer %s",
                    peer->meta.name);
    else
        text_printf(&t, "for replies to clients, annotate %s%s with " ANNOTATION_RETURN "=same-way",
                    peer != NULL ? "BGPPeer " : "its BGPPeer", peer != NULL ? peer->meta.name : "");
    if (is_partial)
        text_add(&t, ", but only on the nodes that its nodeSelectors select");
    text_add(&t, "; other traffic needs static routes on the nodes");
    const char *text = loss_text(s, arena_printf(s->arena, "%s.toReceive", field), text_str(&t));

    s->found(s->arg, &(struct frr_loss){s->configuration, text, returns && !is_partial, peer});
}

/* Reports the settings of a neighbor that differ from its BGPPeer. Unset ones are not compared. */
static void lose_settings(const struct search *s, const char *field, const struct frr_router *r,
                          const struct frr_neighbor *n, const struct object *peer)
{
    const struct bgp_peer *p = &peer->peer;
    const struct {
        bool differs;
        const char *name; /* in the BGPPeer */
    } settings[] = {
        {*n->bfd_profile != '\0' && !str_eq(n->bfd_profile, p->bfd_profile), "bfdProfile"},
        {n->graceful_restart && !p->graceful_restart, "enableGracefulRestart"},
        {n->port != 0 && n->port != p->port, "peerPort"},
        {n->asn != 0 && p->peer_asn != 0 && n->asn != p->peer_asn, "peerASN"},
        {n->local_asn != 0 && n->local_asn != p->local_asn, "localASN"},
        {r->asn != 0 && r->asn != p->my_asn, "myASN"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        if (settings[i].differs)
            lose(s, field,
                 arena_printf(s->arena,
                              "the session follows BGPPeer %s, whose %s differs; set it there",
                              peer->meta.name, settings[i].name),
                 false);
    }
}

static void search_neighbor(const struct search *s, const char *field, const struct frr_router *r,
                            const struct frr_neighbor *n)
{
    struct arena *a = s->arena;
    const char *name = frr_neighbor_name(n->address, n->interface, a);
    const struct object *const *slot = map_find_str(&s->peers, peer_key(r->vrf, name, a));
    const struct object *peer = slot != NULL ? *slot : NULL;

    if (peer == NULL)
        lose(s, field, arena_printf(a, "there is no session with %s; write a BGPPeer for it", name),
             false);
    else
        lose_settings(s, field, r, n, peer);
    for (size_t i = 0; i < n->families.count; i++) {
        if (!str_eq(n->families.items[i], "unicast"))
            lose(s, arena_printf(a, "%s.addressFamilies[%zu]", field, i),
                 "sessions carry only unicast routes; SteelLB has no replacement", false);
    }
    if (str_eq(n->receive_mode, "all") || n->received.count > 0)
        lose_received(s, field, name, peer);
    if (str_eq(n->advertise_mode, "all") || n->advertised.count > 0)
        lose(s, arena_printf(a, "%s.toAdvertise", field),
             arena_printf(a,
                          "%s gets only the addresses of Services; a BGPAdvertisement selects "
                          "them, and sets communities and localPref",
                          name),
             false);
}

static void search_router(const struct search *s, const char *field, const struct frr_router *r)
{
    struct arena *a = s->arena;
    CLEANUP(text_done) struct text t = {0};

    for (size_t i = 0; i < r->neighbor_count; i++)
        search_neighbor(s, arena_printf(a, "%s.neighbors[%zu]", field, i), r, &r->neighbors[i]);
    if (r->prefixes.count > 0) {
        text_add(&t, "nothing announces ");
        text_add_names(&t, r->prefixes.items, r->prefixes.count);
        text_add(&t, "; for the prefix of a pool, set aggregationLength in a BGPAdvertisement; "
                     "others need the network plugin, or static routes on the router");
        lose(s, arena_printf(a, "%s.prefixes", field), text_str(&t), false);
    }
    if (r->imports.count > 0)
        lose(s, arena_printf(a, "%s.imports", field),
             "no routes are imported from other VRFs; use static routes on the nodes", false);
    if (r->has_evpn)
        lose(s, arena_printf(a, "%s.evpn", field), "there is no EVPN; SteelLB has no replacement",
             false);
}

static void search_configuration(const struct search *s, const struct frr_configuration *c)
{
    for (size_t i = 0; i < c->router_count; i++)
        search_router(s, arena_printf(s->arena, "spec.bgp.routers[%zu]", i), &c->routers[i]);
    if (c->has_raw)
        lose(s, "spec.raw",
             "nothing reads it; express it in BGPPeers and BGPAdvertisements, or on the router",
             false);
}

void frr_each_loss(const struct plan *p, frr_loss_fn fn, void *arg)
{
    struct object_list all = store_list(p->store, OBJ_FRR_CONFIGURATION);
    struct object_list peers = store_list(p->store, OBJ_BGP_PEER);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct object **slots = arena_calloc(a, peers.count, sizeof(*slots));
    struct search s = {.arena = a, .found = fn, .arg = arg};

    for (size_t i = 0; all.count > 0 && i < peers.count; i++) {
        const struct bgp_peer *peer = &peers.items[i]->peer;
        const char *name = frr_neighbor_name(peer->address, peer->interface, a);

        slots[i] = peers.items[i];
        (void)map_put_str(&s.peers, peer_key(peer->vrf, name, a), &slots[i]); /* any of equals */
    }
    for (size_t i = 0; i < all.count; i++) {
        s.configuration = all.items[i];
        if (!frr_configuration_is_generated(s.configuration))
            search_configuration(&s, &s.configuration->frr);
    }
    map_done(&s.peers);
}
