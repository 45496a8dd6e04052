/* SPDX-License-Identifier: Apache-2.0 */
/* The annotation ANNOTATION_FAILOVER of a BGPPeer, and the setups in which it cannot help. */
#include "config/config_int.h"

#define NO_EFFECT "annotation " ANNOTATION_FAILOVER " has no effect"

static bool is_annotated(const struct peer_draft *d)
{
    return str_eq(label_find(&d->o->meta.annotations, ANNOTATION_FAILOVER), FAILOVER_BY_MED);
}

/* A gateway can be any router of its family, but not one that a node has a second BGPPeer for. */
static bool may_be_gateway_of(const struct peer *p, const struct peer *q)
{
    return p->gateway != IP_NONE && p->gateway == peer_family(q) &&
           !bitset_meets(&p->nodes, &q->nodes);
}

/* Whether one router may get the routes of some nodes over `p`, and those of others over `q`. */
static bool compete(const struct peer *p, const struct peer *q)
{
    const bool is_same_router = (p->address.family != IP_NONE && ip_eq(p->address, q->address)) ||
                                (p->peer_asn != 0 && p->peer_asn == q->peer_asn) ||
                                may_be_gateway_of(p, q) || may_be_gateway_of(q, p);

    return p != q && is_same_router && str_eq(p->vrf, q->vrf) && !bitset_eq(&p->nodes, &q->nodes);
}

static uint32_t asn_of(const struct peer *p)
{
    return p->local_asn != 0 ? p->local_asn : p->my_asn;
}

/* Nodes without it would have the better MED, and get all traffic. */
static bool check_other_peers(struct subject *s, const struct peer *p)
{
    const struct peer_draft *end = s->b->peers + s->b->peer_count;

    for (const struct peer_draft *d = s->b->peers; d < end; d++) {
        if (compete(p, d->peer) && !d->peer->fails_over_by_med) {
            subject_warn(
                s,
                NO_EFFECT
                ", because the BGPPeer %s connects other nodes to the same router or AS; annotate that one too",
                d->peer->name);
            return false;
        }
    }
    return true;
}

static void check_asns(struct subject *s, const struct peer *p)
{
    const struct peer_draft *end = s->b->peers + s->b->peer_count;

    for (const struct peer_draft *d = s->b->peers; d < end; d++) {
        if (compete(p, d->peer) && asn_of(p) != asn_of(d->peer)) {
            subject_warn(
                s,
                NO_EFFECT
                " on most routers, because the BGPPeer %s has another myASN; give all nodes the same one, or set always-compare-med on the router",
                d->peer->name);
            return;
        }
    }
}

/* Only a warning: the annotation of one Node must not turn the feature off for the others. */
static void check_node_asns(struct subject *s, const struct peer *p)
{
    const struct snapshot *c = s->b->snap;
    const size_t first = bitset_next(&p->nodes, 0);

    for (size_t i = first; c->node_asns != NULL && i < c->nodes.count;
         i = bitset_next(&p->nodes, i + 1)) {
        const struct peer a = peer_on_node(c, p, first), b = peer_on_node(c, p, i);

        if (asn_of(&a) != asn_of(&b)) {
            subject_warn(
                s,
                NO_EFFECT
                " on most routers between the nodes %s and %s, because " ANNOTATION_ASN
                " gives them different AS numbers; give the nodes of one router the same one, or set always-compare-med on the router",
                c->nodes.items[first], c->nodes.items[i]);
            return;
        }
    }
}

static void check_advertisements(struct subject *s, const struct peer *p)
{
    const struct object_list *all = &s->b->in.bgp_advs;

    for (size_t i = 0; i < all->count; i++) {
        const struct object *o = all->items[i];

        if (o->bgp_adv.med != 0 &&
            (o->bgp_adv.peers.count == 0 || string_list_has(&o->bgp_adv.peers, p->name)))
            subject_warn(
                s,
                NO_EFFECT
                " on the routes of the BGPAdvertisement %s, because it sets spec.med; remove that field, or use BFD",
                o->meta.name);
    }
}

void config_add_failover(struct builder *b)
{
    const struct peer_draft *end = b->peers + b->peer_count;

    for (const struct peer_draft *d = b->peers; d < end; d++) {
        struct subject s = {.b = b, .o = d->o, .wrapper = ""};
        const char *value = subject_annotation(&s, ANNOTATION_FAILOVER);

        if (value != NULL && !is_annotated(d))
            subject_warn(&s,
                         "annotation " ANNOTATION_FAILOVER
                         " is \"%s\", which has no effect; use " FAILOVER_BY_MED,
                         value);
        d->peer->fails_over_by_med = is_annotated(d);
    }
    /* A peer that is turned off can affect those before it. */
    for (size_t i = 0; i < b->peer_count;) {
        struct subject s = {.b = b, .o = b->peers[i].o, .wrapper = ""};
        struct peer *p = b->peers[i++].peer;

        if (p->fails_over_by_med && !check_other_peers(&s, p)) {
            p->fails_over_by_med = false;
            i = 0;
        }
    }
    for (const struct peer_draft *d = b->peers; d < end; d++) {
        struct subject s = {.b = b, .o = d->o, .wrapper = ""};

        if (d->peer->fails_over_by_med) {
            check_asns(&s, d->peer);
            check_node_asns(&s, d->peer);
            check_advertisements(&s, d->peer);
        }
    }
}
