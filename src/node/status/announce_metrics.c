/* SPDX-License-Identifier: Apache-2.0 */
#include "status/announce_metrics.h"

#include "announce/moves.h"
#include "announce/path_mtu.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/service_parts.h"
#include "status/relay_status.h"

#include <stdio.h>

/* --- metallb_speaker_announced: each address of each Service, by protocol --- */

struct announced_walk {
    struct exposition *x;
    const char *node;
};

static void emit_announced(void *arg, const struct announced *s, const char *service)
{
    const struct announced_walk *w = arg;

    for (int p = 0; p < ANNOUNCE_PROTOCOLS; p++) {
        const char *protocol = announce_protocol_name((enum announce_protocol)p);

        for (size_t i = 0; announced_by(s, (enum announce_protocol)p) && i < s->ip_count; i++)
            exposition_uint(w->x, 1, {"service", service}, {"protocol", protocol},
                            {"node", w->node}, {"ip", ip_format(announced_ips(s)[i]).s});
    }
}

static void emit_all_announced(struct exposition *x, unsigned, const void *owner)
{
    const struct announcer_options *o = announcer_options(owner);
    struct announced_walk w = {x, o->node};

    o->feed->each(o->feed->arg, emit_announced, &w);
}

/* --- addresses by pool, and moves --- */

struct pool_walk {
    const struct snapshot *cfg;
    uint64_t *counts; /* for each pool, by protocol */
};

static void count_announced(void *arg, const struct announced *s, const char *)
{
    const struct pool_walk *w = arg;
    const struct pool *pool = snapshot_pool_of(w->cfg, announced_ips(s), s->ip_count);

    for (int p = 0; pool != NULL && p < ANNOUNCE_PROTOCOLS; p++) {
        if (announced_by(s, (enum announce_protocol)p))
            w->counts[(pool - w->cfg->pools) * ANNOUNCE_PROTOCOLS + p] += s->ip_count;
    }
}

static void emit_pools(struct exposition *x, unsigned, const void *owner)
{
    const struct announce_feed *feed = announcer_options(owner)->feed;
    struct pool_walk w = {.cfg = announcer_moves(owner)->cfg};
    CLEANUP(xfreep) uint64_t *counts = NULL;

    if (w.cfg == NULL)
        return;
    w.counts = counts = xcalloc(w.cfg->pool_count * ANNOUNCE_PROTOCOLS + 1, sizeof(*counts));
    feed->each(feed->arg, count_announced, &w);
    for (size_t i = 0; i < w.cfg->pool_count * ANNOUNCE_PROTOCOLS; i++)
        exposition_uint(
            x, counts[i], {"pool", w.cfg->pools[i / ANNOUNCE_PROTOCOLS].name},
            {"protocol", announce_protocol_name((enum announce_protocol)(i % ANNOUNCE_PROTOCOLS))});
}

static void emit_moves(struct exposition *x, unsigned, const void *owner)
{
    const struct moves *m = announcer_moves(owner);

    for (size_t i = 0; i < m->count_count; i++) {
        const struct move_count *c = &m->counts[i];

        exposition_uint(x, c->count, {"protocol", announce_protocol_name(c->protocol)},
                        {"change", c->is_end ? "end" : "begin"},
                        {"reason", str_empty(c->reason) ? "new" : c->reason});
    }
}

static const struct metric_family announced_families[] = {
    {"metallb_speaker_announced", METRIC_GAUGE,
     "1 for each Service, address and protocol that this node has taken on; clients and routers may not know it yet.",
     emit_all_announced, 0},
    {"steellb_pool_announced_addresses", METRIC_GAUGE,
     "IP addresses of the pool that this node announces.", emit_pools, 0},
    {"steellb_moves_total", METRIC_COUNTER,
     "How often this node began or ceased to announce a Service, by reason; the reasons are those "
     "of 'steellb explain --history'.",
     emit_moves, 0},
};

/* --- metallb_layer2_*: counters per address, and dropped or failed frames per interface --- */

struct l2_metrics_walk {
    struct exposition *x;
    unsigned which;
};

/* --- addresses --- */

enum address_fact { REQUESTS, RESPONSES, GRATUITOUS };

static uint64_t address_value(const struct l2_address_status *s, enum address_fact which)
{
    switch (which) {
    case REQUESTS:
        return s->requests_received;
    case RESPONSES:
        return s->responses_sent;
    case GRATUITOUS:
        return s->gratuitous_sent;
    }
    return 0;
}

static void emit_address(const struct l2_address_status *s, void *arg)
{
    const struct l2_metrics_walk *w = arg;

    exposition_uint(w->x, address_value(s, (enum address_fact)w->which),
                    {"ip", ip_format(s->ip).s});
}

static void emit_addresses(struct exposition *x, unsigned which, const void *owner)
{
    struct l2_metrics_walk w = {x, which};

    l2_each_address(owner, emit_address, &w);
}

/* --- interfaces --- */

enum interface_fact { DROPPED, FAILED };

static uint64_t interface_value(const struct l2_interface_status *s, enum interface_fact which)
{
    switch (which) {
    case DROPPED:
        return s->dropped;
    case FAILED:
        return s->failed;
    }
    return 0;
}

static void emit_interface(const struct l2_interface_status *s, void *arg)
{
    const struct l2_metrics_walk *w = arg;

    if ((!s->arp && !s->ndp) || s->is_transient)
        return; /* each new Pod would add series */
    exposition_uint(w->x, interface_value(s, (enum interface_fact)w->which),
                    {"interface", s->name});
}

static void emit_interfaces(struct exposition *x, unsigned which, const void *owner)
{
    struct l2_metrics_walk w = {x, which};

    l2_each_interface_status(owner, emit_interface, &w);
}

static const struct metric_family l2_metrics_families[] = {
    {"metallb_layer2_requests_received", METRIC_COUNTER,
     "ARP requests and Neighbor Solicitations that asked this node for the address.",
     emit_addresses, REQUESTS},
    {"metallb_layer2_responses_sent", METRIC_COUNTER,
     "ARP replies and Neighbor Advertisements with which this node answered for the address.",
     emit_addresses, RESPONSES},
    {"metallb_layer2_gratuitous_sent", METRIC_COUNTER,
     "Frames that told the network, unasked, that this node has the address.", emit_addresses,
     GRATUITOUS},
    {"steellb_layer2_frames_dropped_total", METRIC_COUNTER,
     "ARP and NDP frames that reached the process and were not answered.", emit_interfaces,
     DROPPED},
    {"steellb_layer2_gratuitous_failed_total", METRIC_COUNTER,
     "Gratuitous frames that could not be sent at their time.", emit_interfaces, FAILED},
};

static struct metric_group l2_metrics_group(const struct l2 *owner)
{
    return (struct metric_group){l2_metrics_families, ARRAY_SIZE(l2_metrics_families), owner};
}

enum { NUMBER_TEXT_MAX = 12 };

/* --- labels --- */

/*
 * `peer` is the address or the interface, without a port. If two sessions would get the same label,
 * the later one (by BGPPeer name) has its port appended and, if still ambiguous, its name.
 */
struct bgp_metrics_walk {
    struct exposition *x;
    unsigned which;
    struct arena *arena;
    struct map seen; /* "peer\nvrf", in the arena */
};

struct labels {
    const char *peer, *vrf;
};

static bool is_new(struct bgp_metrics_walk *w, const struct labels *l)
{
    const char *key = arena_printf(w->arena, "%s\n%s", l->peer, l->vrf);

    return map_put_str(&w->seen, key, w) == NULL;
}

static struct labels labels_of(struct bgp_metrics_walk *w, const struct bgp_peer_key *key)
{
    return (struct labels){
        .peer = key->address.family != IP_NONE ? arena_strdup(w->arena, ip_format(key->address).s)
                                               : key->interface,
        .vrf = str_empty(key->vrf) ? "default" : key->vrf,
    };
}

static struct labels bgp_labels(struct bgp_metrics_walk *w, const struct bgp_peer_view *v)
{
    struct labels l = labels_of(w, &v->key);

    if (is_new(w, &l))
        return l;
    l.peer = arena_printf(w->arena, v->key.address.family == IP_V6 ? "[%s]:%u" : "%s:%u", l.peer,
                          v->key.port);
    if (!is_new(w, &l))
        l.peer = arena_printf(w->arena, "%s/%s", l.peer, v->name);
    return l;
}

/* --- BGP --- */

enum bgp_fact {
    BGP_UP,
    BGP_ANNOUNCED,
    BGP_PENDING,
    BGP_RECEIVED,
    BGP_UPDATES_SENT,
    BGP_UPDATES_RECEIVED,
    BGP_OPENS_SENT,
    BGP_OPENS_RECEIVED,
    BGP_NOTIFICATIONS_SENT,
    BGP_KEEPALIVES_SENT,
    BGP_KEEPALIVES_RECEIVED,
    BGP_REFRESHES_SENT,
    BGP_TOTAL_SENT,
    BGP_TOTAL_RECEIVED,
    BGP_TRANSITIONS,
    BGP_HOLD_EXPIRATIONS,
};

/* An End-of-RIB marker counts as an UPDATE. */
static uint64_t updates_sent(const struct bgp_peer_view *v)
{
    return v->updates_sent + v->end_of_rib_sent;
}

static uint64_t total_sent(const struct bgp_peer_view *v)
{
    const struct bgp_fsm_counts *c = v->counts;

    return c->opens_sent + c->notifications_sent + c->keepalives_sent + updates_sent(v);
}

static uint64_t total_received(const struct bgp_peer_view *v)
{
    const struct bgp_fsm_counts *c = v->counts;

    return c->opens_received + c->notifications_received + c->keepalives_received +
           c->updates_received + c->refreshes_received;
}

static uint64_t bgp_value(const struct bgp_peer_view *v, enum bgp_fact which)
{
    switch (which) {
    case BGP_UP:
        return v->state == BGP_STATE_ESTABLISHED;
    case BGP_ANNOUNCED:
        return v->routes.sent;
    case BGP_PENDING:
        return v->routes.wanted;
    case BGP_RECEIVED:
        return (uint64_t)v->counts->prefixes_received;
    case BGP_UPDATES_SENT:
        return updates_sent(v);
    case BGP_UPDATES_RECEIVED:
        return v->counts->updates_received;
    case BGP_OPENS_SENT:
        return v->counts->opens_sent;
    case BGP_OPENS_RECEIVED:
        return v->counts->opens_received;
    case BGP_NOTIFICATIONS_SENT:
        return v->counts->notifications_sent;
    case BGP_KEEPALIVES_SENT:
        return v->counts->keepalives_sent;
    case BGP_KEEPALIVES_RECEIVED:
        return v->counts->keepalives_received;
    case BGP_REFRESHES_SENT:
        return 0;
    case BGP_TOTAL_SENT:
        return total_sent(v);
    case BGP_TOTAL_RECEIVED:
        return total_received(v);
    case BGP_TRANSITIONS:
        return v->counts->transitions;
    case BGP_HOLD_EXPIRATIONS:
        return v->counts->hold_expirations;
    }
    return 0;
}

static void emit_bgp_peer(void *arg, const struct peering_peer_view *v)
{
    struct bgp_metrics_walk *w = arg;
    struct labels l = bgp_labels(w, &v->bgp);

    exposition_uint(w->x, bgp_value(&v->bgp, (enum bgp_fact)w->which), {"peer", l.peer},
                    {"vrf", l.vrf});
}

static void emit_error(struct bgp_metrics_walk *w, const struct labels *l, const char *direction,
                       const struct bgp_error *e)
{
    char code[NUMBER_TEXT_MAX], subcode[NUMBER_TEXT_MAX];

    if (e->code == 0)
        return;
    (void)snprintf(code, sizeof(code), "%u",
                   e->code); /* both fit: they come from a struct of that size */
    (void)snprintf(subcode, sizeof(subcode), "%u", e->subcode);
    exposition_uint(w->x, 1, {"peer", l->peer}, {"vrf", l->vrf}, {"direction", direction},
                    {"code", code}, {"subcode", subcode});
}

static void emit_errors(void *arg, const struct peering_peer_view *v)
{
    struct bgp_metrics_walk *w = arg;
    struct labels l = bgp_labels(w, &v->bgp);

    emit_error(w, &l, "sent", &v->bgp.last_sent);
    emit_error(w, &l, "received", &v->bgp.last_received);
}

static void emit_return(void *arg, const struct peering_peer_view *v)
{
    struct bgp_metrics_walk *w = arg;
    struct labels l = bgp_labels(w, &v->bgp);

    if (v->returns_same_way)
        exposition_uint(w->x, v->return_obstacle == NULL, {"peer", l.peer}, {"vrf", l.vrf});
}

/* --- BFD --- */

enum bfd_fact {
    BFD_FACT_UP,
    BFD_FACT_CONTROL_IN,
    BFD_FACT_CONTROL_OUT,
    BFD_FACT_ECHO_IN,
    BFD_FACT_ECHO_OUT,
    BFD_FACT_UPS,
    BFD_FACT_DOWNS,
    BFD_FACT_NOTIFICATIONS,
};

static uint64_t bfd_value(const struct bfd_view *v, enum bfd_fact which)
{
    switch (which) {
    case BFD_FACT_UP:
        return v->state == BFD_UP;
    case BFD_FACT_CONTROL_IN:
        return v->control_in;
    case BFD_FACT_CONTROL_OUT:
        return v->control_out;
    case BFD_FACT_ECHO_IN:
        return v->echo_in;
    case BFD_FACT_ECHO_OUT:
        return v->echo_out;
    case BFD_FACT_UPS:
        return v->ups;
    case BFD_FACT_DOWNS:
        return v->downs;
    case BFD_FACT_NOTIFICATIONS:
        return v->notifications;
    }
    return 0;
}

/* BGP sessions to one address share a BFD session: emit it once. */
static void emit_bfd_peer(void *arg, const struct peering_peer_view *v)
{
    struct bgp_metrics_walk *w = arg;
    struct labels l = labels_of(w, &v->bgp.key);

    if (v->has_bfd && is_new(w, &l))
        exposition_uint(w->x, bfd_value(&v->bfd, (enum bfd_fact)w->which), {"peer", l.peer},
                        {"vrf", l.vrf});
}

/* --- bgp_metrics_families --- */

static void walk_peers(struct exposition *x, unsigned which, const struct peering *peering,
                       peering_view_fn fn)
{
    CLEANUP(arena_freep) struct arena *arena = arena_new();
    struct bgp_metrics_walk w = {.x = x, .which = which, .arena = arena};

    peering_each_peer(peering, fn, &w);
    map_done(&w.seen);
}

static void emit_bgp(struct exposition *x, unsigned which, const void *owner)
{
    walk_peers(x, which, owner, emit_bgp_peer);
}

static void emit_last_errors(struct exposition *x, unsigned which, const void *owner)
{
    walk_peers(x, which, owner, emit_errors);
}

static void emit_returns(struct exposition *x, unsigned which, const void *owner)
{
    walk_peers(x, which, owner, emit_return);
}

static void emit_bfd(struct exposition *x, unsigned which, const void *owner)
{
    walk_peers(x, which, owner, emit_bfd_peer);
}

static void bgp_metrics_emit_drop(void *arg, const char *reason, uint64_t count)
{
    struct exposition *x = arg;

    exposition_uint(x, count, {"reason", reason});
}

static void bgp_metrics_emit_drops(struct exposition *x, unsigned, const void *owner)
{
    peering_each_bfd_drop(owner, bgp_metrics_emit_drop, x);
}

static void emit_weight(void *arg, struct prefix p, uint16_t weight)
{
    struct exposition *x = arg;

    exposition_uint(x, weight, {"prefix", prefix_format(p).s});
}

static void emit_weights(struct exposition *x, unsigned, const void *owner)
{
    peering_each_weight(owner, emit_weight, x);
}

static const struct metric_family bgp_metrics_families[] = {
    {"metallb_bgp_session_up", METRIC_GAUGE,
     "1 while the session with the peer is Established, else 0.", emit_bgp, BGP_UP},
    {"metallb_bgp_announced_prefixes_total", METRIC_GAUGE,
     "Routes that the peer has from this node.", emit_bgp, BGP_ANNOUNCED},
    {"metallb_bgp_pending_prefixes_total", METRIC_GAUGE,
     "Routes that are meant for the peer, whether or not it has them yet.", emit_bgp, BGP_PENDING},
    {"metallb_bgp_received_prefixes_total", METRIC_GAUGE,
     "Routes that the peer offers to this node, which does not use them.", emit_bgp, BGP_RECEIVED},
    {"metallb_bgp_updates_total", METRIC_COUNTER, "UPDATE messages to the peer.", emit_bgp,
     BGP_UPDATES_SENT},
    {"metallb_bgp_updates_total_received", METRIC_COUNTER, "UPDATE messages from the peer.",
     emit_bgp, BGP_UPDATES_RECEIVED},
    {"metallb_bgp_opens_sent", METRIC_COUNTER, "OPEN messages to the peer.", emit_bgp,
     BGP_OPENS_SENT},
    {"metallb_bgp_opens_received", METRIC_COUNTER, "OPEN messages from the peer.", emit_bgp,
     BGP_OPENS_RECEIVED},
    {"metallb_bgp_notifications_sent", METRIC_COUNTER,
     "NOTIFICATION messages to the peer; each ends a connection.", emit_bgp,
     BGP_NOTIFICATIONS_SENT},
    {"metallb_bgp_keepalives_sent", METRIC_COUNTER, "KEEPALIVE messages to the peer.", emit_bgp,
     BGP_KEEPALIVES_SENT},
    {"metallb_bgp_keepalives_received", METRIC_COUNTER, "KEEPALIVE messages from the peer.",
     emit_bgp, BGP_KEEPALIVES_RECEIVED},
    {"metallb_bgp_route_refresh_sent", METRIC_COUNTER,
     "ROUTE-REFRESH messages to the peer. SteelLB sends none.", emit_bgp, BGP_REFRESHES_SENT},
    {"metallb_bgp_total_sent", METRIC_COUNTER, "Messages of all types to the peer.", emit_bgp,
     BGP_TOTAL_SENT},
    {"metallb_bgp_total_received", METRIC_COUNTER, "Messages of all types from the peer.", emit_bgp,
     BGP_TOTAL_RECEIVED},
    {"metallb_bgp_session_transitions_total", METRIC_COUNTER,
     "Number of changes of the state of the BGP session", emit_bgp, BGP_TRANSITIONS},
    {"metallb_bgp_hold_timer_expirations_total", METRIC_COUNTER,
     "Number of BGP sessions that ended since the peer was silent for the hold time", emit_bgp,
     BGP_HOLD_EXPIRATIONS},
    {"metallb_bgp_last_notification", METRIC_GAUGE,
     "1, with what the last BGP notification message in each direction said", emit_last_errors, 0},
    {"steellb_bgp_route_weight", METRIC_GAUGE,
     "Weight of the route, by which routers share traffic among the nodes that announce it.",
     emit_weights, 0},
    {"steellb_bgp_return_path_up", METRIC_GAUGE,
     "1 if replies can leave through the interface of their requests (steellb.io/return), else 0",
     emit_returns, 0},
    {"metallb_bfd_session_up", METRIC_GAUGE,
     "1 while BFD with the peer is in the state Up, else 0.", emit_bfd, BFD_FACT_UP},
    {"metallb_bfd_control_packet_input", METRIC_COUNTER, "Control packets from the peer.", emit_bfd,
     BFD_FACT_CONTROL_IN},
    {"metallb_bfd_control_packet_output", METRIC_COUNTER, "Control packets to the peer.", emit_bfd,
     BFD_FACT_CONTROL_OUT},
    {"metallb_bfd_echo_packet_input", METRIC_COUNTER, "Echo packets that the peer sent back.",
     emit_bfd, BFD_FACT_ECHO_IN},
    {"metallb_bfd_echo_packet_output", METRIC_COUNTER, "Echo packets to the peer.", emit_bfd,
     BFD_FACT_ECHO_OUT},
    {"metallb_bfd_session_up_events", METRIC_COUNTER,
     "How often BFD with the peer reached the state Up.", emit_bfd, BFD_FACT_UPS},
    {"metallb_bfd_session_down_events", METRIC_COUNTER, "How often BFD with the peer went down.",
     emit_bfd, BFD_FACT_DOWNS},
    {"metallb_bfd_zebra_notifications", METRIC_COUNTER,
     "Changes of BFD's state that were reported to BGP.", emit_bfd, BFD_FACT_NOTIFICATIONS},
    {"steellb_bfd_packets_dropped_total", METRIC_COUNTER,
     "Number of BFD packets that were not taken", bgp_metrics_emit_drops, 0},
};

static struct metric_group bgp_metrics_group(const struct peering *owner)
{
    return (struct metric_group){bgp_metrics_families, ARRAY_SIZE(bgp_metrics_families), owner};
}

struct tally {
    unsigned alive, fast;
};

static void count(const struct membership_peer *p, void *arg)
{
    struct tally *t = arg;

    t->alive += p->alive;
    t->fast += p->fast;
}

static void emit_members(struct exposition *x, unsigned, const void *owner)
{
    struct tally t = {0};

    membership_each(owner, count, &t);
    exposition_uint(x, t.alive, {"detection", "gossip"});
    exposition_uint(x, t.fast, {"detection", "fast"});
}

static void member_metrics_emit_drop(void *arg, const char *protocol, const char *reason,
                                     uint64_t n)
{
    struct exposition *x = arg;

    exposition_uint(x, n, {"protocol", protocol}, {"reason", reason});
}

static void member_metrics_emit_drops(struct exposition *x, unsigned, const void *owner)
{
    membership_each_drop(owner, member_metrics_emit_drop, x);
}

static const struct metric_family member_metrics_families[] = {
    {"steellb_members", METRIC_GAUGE,
     "Speakers that are alive, this one too; and those with which heartbeats are exchanged.",
     emit_members, 0},
    {"steellb_members_packets_dropped_total", METRIC_COUNTER,
     "Packets of the membership that were not taken.", member_metrics_emit_drops, 0},
};

static struct metric_group member_metrics_group(const struct membership *owner)
{
    return (struct metric_group){member_metrics_families, ARRAY_SIZE(member_metrics_families),
                                 owner};
}

/* --- probes of addresses that other nodes announce --- */

enum answer_fact { ANSWERS, SUCCESS_RATIO, OWNERS };

struct answers_walk {
    struct exposition *x;
    const struct announce_feed *feed;
    enum answer_fact which;
};

/* In billionths, which exposition_seconds prints as a fraction. The ratio of a degraded IP is never
 * 0 or 1, even if its last sample was uniform: the alert relies on that. */
static int64_t success_ratio(const struct finding *f)
{
    int64_t percent = f->tried > 0 ? INT64_C(100) * f->passed / f->tried : 0;

    if (f->cause != CAUSE_DEGRADED)
        return cause_outcome(f->cause) == OUTCOME_ANSWERS ? NS_PER_SEC : 0;
    return (percent < 1 ? 1 : percent > 99 ? 99 : percent) * (NS_PER_SEC / 100);
}

static void emit_answer(void *arg, const struct monitor_view *v)
{
    const struct answers_walk *w = arg;
    enum outcome outcome = cause_outcome(v->finding.cause);
    const struct ip_text ip = ip_format(v->finding.ip);
    int64_t ratio = success_ratio(&v->finding);
    const char *name = w->feed->name(v->holder);
    CLEANUP(xfreep) char *service = NULL;

    if (w->which != OWNERS ? outcome == OUTCOME_UNTOLD
                           : v->is_routed || (outcome == OUTCOME_UNTOLD && v->owners == 0))
        return;
    service = xstrndup(name, part_service_len(name));
    if (w->which == SUCCESS_RATIO)
        exposition_seconds(w->x, ratio, {"service", service}, {"ip", ip.s});
    else
        exposition_uint(w->x, w->which == OWNERS ? v->owners : (unsigned)(ratio > 0),
                        {"service", service}, {"ip", ip.s});
}

static void emit_answers(struct exposition *x, unsigned which, const void *owner)
{
    struct answers_walk w = {x, announcer_options(owner)->feed, (enum answer_fact)which};

    monitor_each(announcer_monitor(owner), emit_answer, &w);
}

static void emit_answer_times(struct exposition *x, unsigned which, const void *owner)
{
    monitor_emit_times(x, which, announcer_monitor(owner));
}

static const struct metric_family answers_families[] = {
    {"steellb_address_answers", METRIC_GAUGE,
     "1: the address of a Service answers this node, which does not announce it; 0: it failed "
     "three times in a row.",
     emit_answers, ANSWERS},
    {"steellb_address_success_ratio", METRIC_GAUGE,
     "Share of the test connections to the IP that succeed; between 0 and 1, it is degraded.",
     emit_answers, SUCCESS_RATIO},
    {"steellb_address_owners", METRIC_GAUGE,
     "Hosts that claimed the address when this node last asked; more than 1 is a conflict.",
     emit_answers, OWNERS},
    {"steellb_address_answer_seconds", METRIC_HISTOGRAM,
     "Time from the SYN to the answer of an address.", emit_answer_times, 0},
};

/* --- path MTU --- */

static void emit_path_mtu(struct exposition *x, unsigned, const void *owner)
{
    struct path_mtu_counts counts = path_mtu_counts(owner);

    exposition_uint(x, counts.passed, {"direction", "sent"});
    exposition_uint(x, counts.taken, {"direction", "received"});
}

static const struct metric_family path_mtu_families[] = {
    {"steellb_path_mtu_reports_total", METRIC_COUNTER,
     "ICMP errors about packets that are too big: forwarded to other nodes, or received "
     "from them.",
     emit_path_mtu, 0},
};

/* --- all --- */

size_t announcer_metrics(const struct announcer *a, struct metric_group ret[ANNOUNCER_METRICS_MAX])
{
    const struct membership *m = announcer_membership(a);
    size_t n = 0;

    ret[n++] = (struct metric_group){announced_families, ARRAY_SIZE(announced_families), a};
    ret[n++] = l2_metrics_group(announcer_l2(a));
    ret[n++] = bgp_metrics_group(announcer_peering(a));
    if (m != NULL)
        ret[n++] = member_metrics_group(m);
    if (announcer_monitor(a) != NULL)
        ret[n++] = (struct metric_group){answers_families, ARRAY_SIZE(answers_families), a};
    if (announcer_path_mtu(a) != NULL)
        ret[n++] = (struct metric_group){path_mtu_families, ARRAY_SIZE(path_mtu_families),
                                         announcer_path_mtu(a)};
    if (announcer_relay(a) != NULL)
        ret[n++] = relay_metrics_group(announcer_relay(a));
    return n;
}
