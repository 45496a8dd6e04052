/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics about the whole cluster: Services that nobody announces, and speakers that are lost. */
#include "model/service_parts.h"
#include "speaker/speaker_int.h"

/* These bound the number of series, which would otherwise grow with the number of nodes. */
enum { REPORTERS = 3, LOST_MAX = 50 };

/* --- Services --- */

void speaker_metrics_put(const struct speaker *sp, struct speaker_service *s,
                         const struct node_verdict *verdict, struct arena *a)
{
    /* The IPs of a node pool's Services are in no pool, and need no announcement. */
    bool lacks_ip = str_eq(verdict->reason, "noIPAllocated") ||
                    (str_eq(verdict->reason, "ipNotAllowed") && !sp->config.cfg->has_node_pools);

    s->is_unannounced =
        (verdict->missing != NULL || lacks_ip) && part_index(s->key) == 0 &&
        endpoint_find(service_slices(&sp->services, s, a), endpoint_is_staying) != NULL;
}

/* The first live speakers by name report. MetalLB's speakers send no report, and are skipped. */
static bool reports_services(const struct speaker *sp)
{
    const struct membership *m = announcer_membership(sp->announcer);
    const struct snapshot *cfg = sp->config.cfg;
    unsigned ahead = 0;

    if (cfg == NULL || sp->config.is_partial ||
        (m != NULL && membership_self(m).state == SELF_ISOLATED))
        return false; /* this speaker cannot know what the others announce */
    for (size_t i = 0; i < cfg->nodes.count && !str_eq(cfg->nodes.items[i], sp->options->node); i++)
        ahead += sp->config.nodes[i].liveness == NODE_ALIVE &&
                 sp->config.nodes[i].report == REPORT_RECEIVED;
    return ahead < REPORTERS;
}

struct bgp_families {
    bool is_refused[BGP_FAMILIES], is_carried[BGP_FAMILIES]; /* by some session */
};

static void add_families(void *arg, const struct peering_peer_view *v)
{
    struct bgp_families *f = arg;

    f->is_refused[BGP_IPV4] |= peering_peer_refuses(v, IP_V4);
    f->is_refused[BGP_IPV6] |= peering_peer_refuses(v, IP_V6);
    for (size_t i = 0; i < BGP_FAMILIES; i++)
        f->is_carried[i] |= v->bgp.agreement != NULL && v->bgp.agreement->family[i];
}

/* Routers usually treat all nodes alike. A node that announces on Layer 2 overrules this. */
static bool is_refused(const struct bgp_families *f, const struct announced *s)
{
    for (size_t i = 0; announced_by(s, ANNOUNCE_BGP) && i < s->ip_count; i++) {
        const enum bgp_family family = bgp_family_of(announced_ips(s)[i].family);

        if (f->is_refused[family] && !f->is_carried[family])
            return true;
    }
    return false;
}

static void emit_unannounced(struct exposition *x, unsigned, const void *owner)
{
    const struct speaker *sp = owner;
    bool reports = reports_services(sp);
    struct bgp_families families = {0};

    peering_each_peer(announcer_peering(sp->announcer), add_families, &families);
    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;
        const struct sharer *sharer = map_find_str(&sp->sharers.by_key, s->key);

        if (sharer != NULL && sharer->is_unsteered)
            exposition_uint(x, 1, {"service", s->key});
        else if (announced_by(&s->announced, ANNOUNCE_LAYER2) && part_index(s->key) == 0 &&
                 !s->is_unannounced)
            exposition_uint(x, 0, {"service", s->key}); /* overrules a speaker that is cut off */
        else if (reports && (s->is_unannounced ||
                             (part_index(s->key) == 0 && is_refused(&families, &s->announced))))
            exposition_uint(x, 1, {"service", s->key});
    }
}

/* --- speakers --- */

struct lost_speakers {
    struct ip ips[LOST_MAX];
    size_t count;
};

static void add_lost(void *arg, struct gossip_addr addr, bool has_left)
{
    struct lost_speakers *lost = arg;

    if (!has_left && lost->count < LOST_MAX)
        lost->ips[lost->count++] = addr.ip;
}

/* A speaker Pod uses the network of its node. */
static bool is_among(const struct lost_speakers *lost, const struct node *n)
{
    for (size_t i = 0; i < lost->count; i++) {
        if (ip_eq(lost->ips[i], n->internal_v4) || ip_eq(lost->ips[i], n->internal_v6) ||
            ip_eq(lost->ips[i], n->external_v4) || ip_eq(lost->ips[i], n->external_v6))
            return true;
    }
    return false;
}

static void emit_lost(struct exposition *x, unsigned, const void *owner)
{
    const struct speaker *sp = owner;
    const struct membership *m = announcer_membership(sp->announcer);
    struct lost_speakers lost = {0};
    struct object_list nodes;

    if (m == NULL || !sp->passed)
        return;
    exposition_uint(x, 0, {"peer", sp->options->node}); /* lets the alert count the speakers */
    membership_each_missing(m, add_lost, &lost);
    nodes = store_list(sp->cluster.store, OBJ_NODE);
    for (size_t i = 0; i < nodes.count; i++) {
        const struct object *o = nodes.items[i];

        if (!o->node.is_cordoned && o->node.drain == NODE_DRAIN_NO && is_among(&lost, &o->node) &&
            !membership_is_alive(m, o->meta.name) && !str_eq(o->meta.name, sp->options->node))
            exposition_uint(x, 1, {"peer", o->meta.name});
    }
}

static const struct metric_family families[] = {
    {"steellb_service_unannounced", METRIC_GAUGE,
     "1 for each Service that has ready endpoints, but that no node announces; 0 if this node announces it in Layer 2 mode.",
     emit_unannounced, 0},
    {"steellb_speaker_lost", METRIC_GAUGE,
     "1 for each node whose speaker Pod this speaker cannot reach, unless the node is cordoned or "
     "drained; 0 for its own node.",
     emit_lost, 0},
};

struct metric_group speaker_metrics_group(const struct speaker *sp)
{
    return (struct metric_group){families, ARRAY_SIZE(families), sp};
}
