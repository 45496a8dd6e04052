/* SPDX-License-Identifier: Apache-2.0 */
/* Passes decisions to the engines; then membership, configuration, startup and shutdown. */
#include "announce/announcer.h"

#include "announce/claims.h"
#include "announce/drain_clock.h"
#include "announce/moves.h"
#include "announce/path_mtu.h"
#include "announce/proxy_health.h"
#include "announce/reach.h"
#include "announce/shutdown.h"
#include "announce/yielding.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/held_addresses.h"

#include <stdlib.h>
#include <string.h>

#define RIVAL_NS                                                                                   \
    (1 * NS_PER_SEC) /* between checks of hosts that claim our addresses; bounds floods */

/* An address that a Service no longer has, and that is still answered for. */
struct replaced {
    struct replaced *next;
    struct announced *holder;
    struct ip ip;
};

struct announcer {
    struct announcer_options options;
    const struct announce_feed *feed;
    struct l2 *l2;
    struct peering *peering;
    struct membership *membership; /* NULL: off */
    struct answers *answers;       /* NULL: off; the same for the next two */
    struct stations *stations;
    struct claims *claims; /* conflict checks of new addresses */
    struct log_limit rivals_told;
    struct proxy_health *proxies; /* NULL: does not wait for them */
    struct yielding yielding;
    struct node node;     /* from our Node object; zeroed without one */
    struct snapshot *cfg; /* current; NULL before the first */
    struct map rules;     /* of the Services: l2_rule.h */
    struct replaced *replaced;
    struct drain_clock drain;
    struct shutdown shutdown;
    struct moves moves;
    struct path_mtu *path_mtu;          /* NULL: off */
    bool is_complete;                   /* every Service was evaluated once */
    struct ip held[HELD_ADDRESSES_MAX]; /* by other processes of this host */
    size_t held_count;
};

/* --- what is announced --- */

static void tell(const struct announcer *a, struct announced *s, enum announce_protocol protocol,
                 enum announce_change change)
{
    if (a->feed->changed != NULL)
        a->feed->changed(a->feed->arg, s, protocol, change);
}

/* --- addresses that were replaced --- */

static void replace(struct announcer *a, struct announced *s, struct ip ip)
{
    struct replaced *r = xcalloc(1, sizeof(*r));

    *r = (struct replaced){.next = a->replaced, .holder = s, .ip = ip};
    a->replaced = r;
    s->replaced++;
}

/* The Service has the address again. */
static void keep(struct announcer *a, struct announced *s, struct ip ip)
{
    struct replaced **at = &a->replaced;

    while (s->replaced > 0 && *at != NULL) {
        struct replaced *r = *at;

        if (r->holder == s && ip_eq(r->ip, ip)) {
            s->replaced--;
            *at = r->next;
            free(r);
        } else {
            at = &r->next;
        }
    }
}

static void drop_one(struct announcer *a, struct replaced **at)
{
    struct replaced *r = *at;

    l2_drop(a->l2, r->holder, r->ip);
    r->holder->replaced--;
    *at = r->next;
    free(r);
}

static void drop_replaced_of(struct announcer *a, const struct announced *s)
{
    struct replaced **at = &a->replaced;

    while (s->replaced > 0) {
        if ((*at)->holder == s)
            drop_one(a, at);
        else
            at = &(*at)->next;
    }
}

/* --- BGP --- */

static void log_conflict(const struct announcer *a, struct announced *s,
                         const struct announce_answer *answer)
{
    bool conflicts = answer->bgp.reason == BGP_CONFLICTING_ADVERTISEMENTS;
    bool told = s->conflict_logged;

    s->conflict_logged = conflicts;
    if (!conflicts || told)
        return;
    log_error("advertisements have conflicting values", F_S("event", "conflictingAdvertisements"),
              F_S("service", a->feed->name(s)), F_S("advertisement", answer->bgp.conflict_a->name),
              F_S("other", answer->bgp.conflict_b->name),
              F_S("field",
                  answer->bgp.conflict == ADV_CONFLICT_LOCAL_PREF ? "localPref" : "asPathPrepend"));
}

/* The peering detects unchanged routes itself. */
static void put_routes(struct announcer *a, struct announced *s,
                       const struct announce_answer *answer)
{
    peering_put(a->peering, s, answer->ads, answer->ad_count, answer->draining);
}

static void drop_routes(struct announcer *a, struct announced *s)
{
    peering_drop(a->peering, s);
}

/* --- Layer 2 --- */

/* Returns whether the interfaces changed. */
static bool set_rule(struct announcer *a, struct announced *s, const struct announce_answer *answer)
{
    struct rule *rule = rule_ref(&a->rules, answer->all_interfaces, &answer->interfaces);
    bool changes = rule != s->rule;

    rule_unref(s->rule); /* not freed if it is the same rule */
    s->rule = rule;
    return changes;
}

static void put_addresses(struct announcer *a, struct announced *s,
                          const struct announce_answer *answer)
{
    if (!set_rule(a, s, answer))
        return;
    for (size_t i = 0; i < answer->ip_count; i++) {
        keep(a, s, answer->ips[i]);
        (void)yielding_take(&a->yielding, s, answer->ips[i]);
        if (!l2_put(a->l2, s, answer->ips[i], s->rule))
            a->feed->no_interface(a->feed->arg, s, answer->ips[i]);
    }
    tell(a, s, ANNOUNCE_LAYER2, ANNOUNCE_DIFFERS);
}

static void drop_addresses(struct announcer *a, struct announced *s)
{
    for (size_t i = 0; i < s->ip_count; i++)
        replace(a, s, announced_ips(s)[i]);
    s->rule = rule_unref(s->rule);
}

/* --- the history --- */

/* `ended`: why the announcement ends; NULL: it begins. */
static void note(struct announcer *a, const struct announced *s, enum announce_protocol protocol,
                 const char *ended)
{
    CLEANUP(text_done) struct text edited = {0};
    struct move v = {
        .service = a->feed->name(s),
        .ips = announced_ips(s),
        .ip_count = s->ip_count,
        .holder = s->holder,
        .is_lost = answers_are_lost(s->watched),
    };

    if (a->feed->edited != NULL)
        a->feed->edited(a->feed->arg, s, &edited);
    v.edited = text_str(&edited);
    moves_note(&a->moves, &v, protocol, ended);
}

/* --- each protocol --- */

static const struct {
    void (*put)(struct announcer *a, struct announced *s, const struct announce_answer *answer);
    void (*drop)(struct announcer *a, struct announced *s);
} protocols[ANNOUNCE_PROTOCOLS] = {
    [ANNOUNCE_BGP] = {put_routes, drop_routes},
    [ANNOUNCE_LAYER2] = {put_addresses, drop_addresses},
};

static void withdraw(struct announcer *a, struct announced *s, enum announce_protocol protocol,
                     const char *reason)
{
    CLEANUP(text_done) struct text ips = {0};

    if (!announced_by(s, protocol))
        return;
    text_add_ip_field(&ips, announced_ips(s), s->ip_count);
    note(a, s, protocol, reason);
    protocols[protocol].drop(a, s);
    s->protocols &= (uint8_t) ~(1u << protocol);
    if (s->protocols == 0)
        announced_set_ips(s, NULL, 0);
    log_info("withdrawing service announcement", F_S("event", "serviceWithdrawn"),
             F_S("service", a->feed->name(s)), F_S("protocol", announce_protocol_name(protocol)),
             F_S("ip", text_str(&ips)), F_S("ips", text_str(&ips)), F_S("reason", reason));
    tell(a, s, protocol, ANNOUNCE_ENDS);
}

/* Reordered addresses cause a new election, but do not change the announcement. */
static void announce(struct announcer *a, struct announced *s, enum announce_protocol protocol,
                     const struct announce_answer *answer)
{
    CLEANUP(text_done) struct text ips = {0};
    bool begins = !announced_by(s, protocol);

    if (s->protocols == 0)
        announced_set_ips(s, answer->ips, answer->ip_count);
    s->protocols |= (uint8_t)(1u << protocol);
    protocols[protocol].put(a, s, answer);
    if (!begins) {
        log_debug("service already announced from this node", F_S("event", "serviceAnnounced"),
                  F_S("service", a->feed->name(s)),
                  F_S("protocol", announce_protocol_name(protocol)));
        return;
    }
    text_add_ip_field(&ips, answer->ips, answer->ip_count);
    log_info("service has IP, announcing", F_S("event", "serviceAnnounced"),
             F_S("service", a->feed->name(s)), F_S("protocol", announce_protocol_name(protocol)),
             F_S("ip", text_str(&ips)), F_S("ips", text_str(&ips)),
             F_S("pool", answer->pool->name));
    note(a, s, protocol, NULL);
    tell(a, s, protocol, ANNOUNCE_BEGINS);
}

static void log_skip(const struct announcer *a, const struct announced *s,
                     enum announce_protocol protocol, const char *reason)
{
    if (announced_by(s, protocol))
        log_debug("",
                  F_S("event", protocol == ANNOUNCE_BGP ? "skipping should announce bgp"
                                                        : "skipping should announce l2"),
                  F_S("service", a->feed->name(s)),
                  F_S("protocol", announce_protocol_name(protocol)), F_S("reason", reason));
}

/* --- address probes --- */

static void watch(struct announcer *a, struct announced *s, const struct announce_answer *answer)
{
    struct answers_wish wish = {0};

    if (answer != NULL && answer->asks)
        wish = (struct answers_wish){
            .ips = answer->ips,
            .ip_count = answer->ip_count,
            .port = answer->askers.port,
            .is_routed = answer->askers.is_routed,
            .announcer = answer->askers.announcer,
        };
    if (a->answers != NULL)
        answers_put(a->answers, &s->watched, s, &wish);
}

static void on_answer(void *arg, const void *holder, const struct answer_change *change)
{
    struct announced *s = (struct announced *)(uintptr_t)holder;
    struct announcer *a = arg;

    if (a->shutdown.is_leaving)
        return;
    moves_asked(&a->moves, a->feed->name(s), s->holder, change);
    a->feed->answers(a->feed->arg, s, change);
}

static const char *node_of_hash(const struct snapshot *cfg, uint32_t hash)
{
    for (size_t i = 0; cfg != NULL && i < cfg->nodes.count; i++) {
        if (decide_announcer_hash(cfg->nodes.items[i]) == hash)
            return cfg->nodes.items[i];
    }
    return NULL;
}

static bool name_hosts(void *arg, uint32_t announcer, const struct probe_fsm *f,
                       struct probe_hosts *ret)
{
    const struct announcer *a = arg;

    return stations_name(a->stations, node_of_hash(a->cfg, announcer), f, ret);
}

struct router_search {
    enum ip_family family;
    struct ip found;
};

static void find_router(void *arg, const struct peering_peer_view *v)
{
    struct router_search *s = arg;

    if (s->found.family == IP_NONE && v->bgp.state == BGP_STATE_ESTABLISHED &&
        v->bgp.key.address.family == s->family && !ip_is_link_local(v->bgp.key.address))
        s->found = v->bgp.key.address;
}

static struct ip router_of(void *arg, enum ip_family family)
{
    const struct announcer *a = arg;
    struct router_search s = {.family = family};

    peering_each_peer(a->peering, find_router, &s);
    return s.found;
}

/* --- address conflict detection --- */

static const struct pool *pool_of(void *arg, struct ip ip)
{
    const struct announcer *a = arg;

    return a->cfg != NULL ? snapshot_pool_of(a->cfg, &ip, 1) : NULL;
}

static void each_address(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg)
{
    const struct announcer *a = arg;

    a->feed->each_address(a->feed->arg, fn, fn_arg);
}

static void on_found_out(void *arg)
{
    const struct announcer *a = arg;

    claims_found_out(a->claims);
}

static void tell_stranger(struct announcer *a, const void *holder, struct ip ip,
                          const uint8_t mac[ETH_ALEN], int kind, const char *what, const char *end)
{
    CLEANUP(text_done) struct text t = {0};
    char vendor[MAC_VENDOR_MAX] = "";
    struct answer_change change = {.ip = ip};

    (void)mac_vendor(vendor, MAC_VENDORS, mac);
    probe_text_add_station(&t, "an unknown host", mac, vendor);
    text_printf(&t, " %s %s%s: give that host another address, or take this one out of the pool",
                what, ip_format(ip).s, end);
    change.kind = kind;
    change.text = text_str(&t);
    on_answer(a, holder, &change);
}

static void on_claim(void *arg, const void *holder, struct ip ip, enum claim_state state,
                     const uint8_t mac[ETH_ALEN])
{
    struct announcer *a = arg;
    const struct pool *p = pool_of(a, ip);

    if (a->shutdown.is_leaving)
        return;
    if (state == CLAIM_TAKEN)
        tell_stranger(a, holder, ip, mac, ANSWER_IN_USE, "has",
                      p != NULL && p->in_use == IN_USE_HOLD
                          ? ", which is therefore not announced (annotation " ANNOTATION_IN_USE ")"
                          : ", which is new here");
    a->feed->again_one(a->feed->arg, (struct announced *)(uintptr_t)holder);
}

/*
 * An address that a Service has just been given is announced by Layer 2 when no other host has it,
 * or with a warning. One that comes from another node, or that this node announced before it was
 * restarted, is announced at once.
 */
static bool is_free(struct announcer *a, struct announced *s, const struct announce_answer *answer)
{
    bool waits = false;

    if (!s->is_given || a->claims == NULL || answer->pool->in_use == IN_USE_IGNORE)
        return true;
    for (size_t i = 0; i < answer->ip_count; i++) {
        enum claim_state state = claims_look(a->claims, s, answer->ips[i]);

        waits = waits || state == CLAIM_ASKED ||
                (state == CLAIM_TAKEN && answer->pool->in_use == IN_USE_HOLD);
    }
    return !waits;
}

static void on_proxy(void *arg, const void *holder, enum proxy_state state)
{
    const struct announcer *a = arg;
    struct announced *s = (struct announced *)(uintptr_t)holder;

    if (a->shutdown.is_leaving)
        return;
    if (state == PROXY_OVERDUE)
        log_warn("the node's proxy does not forward the service yet, announcing it all the same",
                 F_S("event", "proxyOverdue"), F_S("service", a->feed->name(s)));
    a->feed->again_one(a->feed->arg, s);
}

/* Another process of this host serves the address, such as that of the control plane. */
static bool is_held(const struct announcer *a, const struct announced *s,
                    const struct announce_answer *answer)
{
    for (size_t i = 0; i < answer->ip_count; i++) {
        for (size_t k = 0; k < a->held_count; k++) {
            if (!ip_eq(answer->ips[i], a->held[k]))
                continue;
            log_warn("another process of this host serves the address: take it out of the pool",
                     F_S("event", "addressHeld"), F_S("service", a->feed->name(s)),
                     F_S("ip", ip_format(a->held[k]).s));
            return true;
        }
    }
    return false;
}

/* Does not wait during the first pass: this process has restarted, but the proxy has not. */
static bool is_served(const struct announcer *a, const struct announced *s,
                      const struct announce_answer *answer)
{
    return a->proxies == NULL || answer->health_port == 0 || s->protocols != 0 || !a->is_complete ||
           proxy_health_look(a->proxies, s,
                             proxy_health_address(&a->node, answer->ips, answer->ip_count),
                             answer->health_port, answer->has_others) != PROXY_ASKED;
}

/*
 * Keeps answering for withdrawn addresses until the next owner announces them, since that node may
 * be waiting for its proxy.
 */
static void yield_addresses(struct announcer *a, struct announced *s)
{
    struct replaced **at = &a->replaced;

    while (s->replaced > 0) {
        struct replaced *r = *at;

        if (r->holder != s) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        s->replaced--;
        yielding_add(&a->yielding, s, r->ip);
        free(r);
    }
}

static void on_yield_ended(void *arg, const void *holder, struct ip ip)
{
    const struct announcer *a = arg;

    l2_drop(a->l2, holder, ip);
}

/* Ends conflict detection: the addresses no longer count as new. */
static void end_claims(struct announcer *a, struct announced *s)
{
    if (s->is_given && a->claims != NULL)
        claims_forget(a->claims, s);
    s->is_given = false;
}

/* --- a Service --- */

static void withdraw_all(struct announcer *a, struct announced *s, const char *reason)
{
    for (int i = 0; i < ANNOUNCE_PROTOCOLS; i++)
        withdraw(a, s, (enum announce_protocol)i, reason);
}

void announcer_put(struct announcer *a, struct announced *s, const struct announce_answer *answer)
{
    bool yields;

    a->moves.answer = answer;
    if (s->protocols != 0 &&
        !announce_same_ips(announced_ips(s), s->ip_count, answer->ips, answer->ip_count))
        withdraw_all(a, s, "loadBalancerIPChanged");
    log_conflict(a, s, answer);
    for (int i = 0; i < ANNOUNCE_PROTOCOLS; i++) {
        enum announce_protocol protocol = (enum announce_protocol)i;

        if (answer->refusals[i] == NULL) {
            if (!is_held(a, s, answer) && is_served(a, s, answer) &&
                (protocol != ANNOUNCE_LAYER2 || is_free(a, s, answer)))
                announce(a, s, protocol, answer);
            continue;
        }
        yields = protocol == ANNOUNCE_LAYER2 && announced_by(s, protocol) && answer->is_elsewhere &&
                 answer->health_port != 0 && a->proxies != NULL;
        log_skip(a, s, protocol, answer->refusals[i]);
        withdraw(a, s, protocol, answer->refusals[i]);
        if (yields)
            yield_addresses(a, s);
    }
    if (a->proxies != NULL && (s->protocols != 0 || answer->is_elsewhere))
        proxy_health_forget(a->proxies, s);
    if (announced_by(s, ANNOUNCE_LAYER2) || answer->is_elsewhere)
        end_claims(a, s);
    watch(a, s, answer);
    s->holder = moves_next_holder(&a->moves);
    a->moves.answer = NULL;
}

/* Cancels all probes and waits of the Service. */
static void end_waiting(struct announcer *a, struct announced *s)
{
    watch(a, s, NULL);
    end_claims(a, s);
    yielding_forget(&a->yielding, s);
    if (a->proxies != NULL)
        proxy_health_forget(a->proxies, s);
}

void announcer_drop(struct announcer *a, struct announced *s, const char *reason)
{
    withdraw_all(a, s, reason);
    end_waiting(a, s);
    s->holder = 0;
}

void announcer_flush(struct announcer *a, bool settles)
{
    while (settles && a->replaced != NULL)
        drop_one(a, &a->replaced);
    l2_flush(a->l2);
}

void announcer_settle_one(struct announcer *a)
{
    drop_one(a, &a->replaced);
}

bool announcer_is_settled(const struct announcer *a)
{
    return a->replaced == NULL;
}

void announcer_forget(struct announcer *a, struct announced *s)
{
    drop_replaced_of(a, s);
    end_waiting(a, s);
    announced_done(s);
}

void announcer_complete(struct announcer *a)
{
    if (!a->is_complete)
        peering_complete(a->peering);
    a->is_complete = true;
}

/* --- configuration and members --- */

void announcer_know(const struct announcer *a, const char *node, struct decide_node *ret,
                    struct arena *to)
{
    ret->liveness = NODE_ALIVE;
    ret->liveness_detail = NULL;
    if (a->membership == NULL)
        return;
    if (!membership_is_alive(a->membership, node)) {
        ret->liveness = NODE_NO_SPEAKER;
        ret->liveness_detail = "no live speaker there";
    }
    reach_heard(ret, a->membership, node, to);
}

static void tell_members(struct announcer *a, bool interfaces_changed)
{
    if (a->options.yields_to_host)
        a->held_count = held_addresses_list(a->held);
    if (a->membership != NULL && !a->shutdown.is_leaving)
        reach_tell(a->membership, a->l2, a->cfg, a->held, a->held_count, interfaces_changed);
}

void announcer_configure(struct announcer *a, struct snapshot *cfg, const struct object *me)
{
    const struct node none = {0}, *node = me != NULL ? &me->node : &none;
    int index = snapshot_node_index(cfg, a->options.node);
    struct snapshot *old = a->cfg;

    a->cfg = snapshot_ref(cfg);
    a->node = *node;
    moves_configure(&a->moves, cfg);
    peering_set_config(a->peering, cfg, index, node->internal_v4, node->internal_v6);
    drain_clock_set(&a->drain, index >= 0 ? node->drain : NODE_DRAIN_NO, !a->is_complete);
    if (a->stations != NULL)
        stations_set_alone(a->stations, cfg->nodes.count < 2);
    if (old != cfg)
        tell_members(a, false);
    snapshot_unref(old);
}

static void decide_again(const struct announcer *a)
{
    if (!a->shutdown.is_leaving)
        a->feed->again(a->feed->arg);
}

static void on_members(void *arg)
{
    decide_again(arg);
}

static void on_yielded(void *arg)
{
    decide_again(arg);
}

static void on_returned(void *arg)
{
    const struct announcer *a = arg;

    if (!a->shutdown.is_leaving)
        l2_again(a->l2);
}

static void on_shared(void *arg, const uint8_t *bytes, size_t len, int64_t age_ns)
{
    const struct announcer *a = arg;

    a->feed->shared(a->feed->arg, bytes, len, age_ns);
}

/* A member sent a path MTU report, or its history before shutting down. */
static void on_message(void *arg, const uint8_t *bytes, size_t len)
{
    struct announcer *a = arg;

    if (path_mtu_heard(a->path_mtu, bytes, len))
        return;
    moves_heard(&a->moves, bytes, len);
}

/* --- the engines --- */

/* Sessions and next hops depend on interfaces; members are told of unreachable networks. */
static void on_interfaces(void *arg)
{
    struct announcer *a = arg;

    peering_on_interfaces(a->peering);
    tell_members(a, true);
    if (a->feed->interfaces != NULL)
        a->feed->interfaces(a->feed->arg);
}

/* Two nodes announce one address: they may not know of each other. */
static void on_rival(void *arg, const void *holder, struct ip ip, const uint8_t mac[ETH_ALEN])
{
    struct announcer *a = arg;
    const char *node;

    shutdown_on_rival(&a->shutdown, ip);
    yielding_on_rival(&a->yielding, ip);
    if (a->shutdown.is_leaving)
        return;
    if (a->membership != NULL)
        membership_seek(a->membership);
    if (a->stations != NULL && log_limit_pass(&a->rivals_told, mono_now().ns, RIVAL_NS) &&
        stations_look(a->stations, mac, ip, &node) == STATION_STRANGER)
        tell_stranger(a, holder, ip, mac, ANSWER_CONTESTED, "announces",
                      ", which this node announces");
}

static void on_peer(void *arg, enum bgp_event event, const char *peer, const char *text)
{
    const struct announcer *a = arg;

    if (a->feed->peer != NULL && !a->shutdown.is_leaving)
        a->feed->peer(a->feed->arg, event, peer, text);
}

static void on_holder_changed(void *arg, void *holder)
{
    tell(arg, holder, ANNOUNCE_BGP, ANNOUNCE_DIFFERS);
}

/* --- start and end --- */

NODISCARD static int open_membership(struct announcer *a, struct err *err)
{
    struct membership_options how;
    int r;

    if (a->options.membership == NULL)
        return 0;
    how = *a->options.membership;
    how.base = a->options.base;
    how.node = a->options.node;
    how.changed = on_members;
    how.returned = on_returned;
    how.shared = a->feed->shared != NULL ? on_shared : NULL;
    how.message = on_message;
    how.arg = a;
    r = membership_new(&a->membership, &how, err);
    a->moves.membership = a->membership;
    return r < 0 ? err_wrap(err, "failed to create memberlist") : 0;
}

NODISCARD static int open_l2(struct announcer *a, struct err *err)
{
    const struct l2_options how = {
        .base = a->options.base,
        .exclude = a->options.exclude,
        .gratuitous_interval_ns = a->options.gratuitous_interval_ns,
        .interfaces_changed = on_interfaces,
        .rival = on_rival,
        .arg = a,
    };

    return l2_new(&a->l2, &how, err);
}

NODISCARD static int open_peering(struct announcer *a, struct err *err)
{
    const struct peering_options how = {
        .base = a->options.base,
        .node = a->options.node,
        .interfaces = l2_interfaces(a->l2),
        .defaults = a->options.bgp,
        .listen_port = a->options.bgp_listen_port,
        .return_path = a->options.return_path,
        .event = on_peer,
        .holder_changed = on_holder_changed,
        .arg = a,
    };

    return peering_new(&a->peering, &how, err);
}

NODISCARD static int open_answers(struct announcer *a, struct err *err)
{
    const struct answers_options how = {
        .base = a->options.base,
        .interfaces = l2_interfaces(a->l2),
        .interval_ns = a->options.probe_interval_ns,
        .router = router_of,
        .hosts = name_hosts,
        .changed = on_answer,
        .arg = a,
    };
    struct stations_options stations = {
        .node = a->options.node,
        .membership = a->membership,
        .pool_of = pool_of,
        .each_address = each_address,
        .found_out = on_found_out,
        .arg = a,
    };
    struct claims_options claims = {.changed = on_claim, .arg = a};
    int r;

    if (how.interval_ns == 0)
        return 0;
    r = answers_new(&a->answers, &how, err);
    if (r < 0)
        return r;
    stations.tools = claims.tools = answers_tools(a->answers);
    claims.stations = a->stations = stations_new(&stations);
    a->claims = claims_new(&claims);
    return 0;
}

NODISCARD static int open_path_mtu(struct announcer *a, struct err *err)
{
    const struct path_mtu_options how = {
        .base = a->options.base,
        .node = a->options.node,
        .feed = a->feed,
        .membership = a->membership,
    };

    return a->options.shares_path_mtu && a->membership != NULL
               ? path_mtu_new(&a->path_mtu, &how, err)
               : 0;
}

int announcer_new(struct announcer **ret, const struct announcer_options *options, struct err *err)
{
    struct announcer *a = xcalloc(1, sizeof(*a));
    int r;

    a->options = *options;
    a->feed = options->feed;
    moves_init(&a->moves, options->node, options->probe_interval_ns);
    drain_clock_init(&a->drain, options->base, options->drain_delay_ns, on_yielded, a);
    yielding_init(&a->yielding, options->base, on_yield_ended, a);
    if (options->proxy_wait_ns > 0)
        a->proxies = proxy_health_new(&(struct proxy_health_options){
            .base = options->base, .wait_ns = options->proxy_wait_ns, .ended = on_proxy, .arg = a});
    r = open_membership(a, err);
    if (r == 0)
        r = open_l2(a, err);
    if (r == 0)
        r = open_peering(a, err);
    if (r == 0)
        r = open_answers(a, err);
    if (r == 0)
        r = open_path_mtu(a, err);
    a->options.membership = NULL; /* owned by the caller */
    a->options.exclude = (struct string_list){0};
    if (r < 0) {
        announcer_free(a);
        return r;
    }
    peering_on_interfaces(a->peering);
    tell_members(a, true); /* an interface may be down from the start */
    *ret = a;
    return 0;
}

void announcer_stop(struct announcer *a)
{
    a->path_mtu = path_mtu_free(a->path_mtu);
    yielding_done(&a->yielding);
    a->proxies = proxy_health_free(a->proxies);
    a->claims = claims_free(a->claims);
    a->stations = stations_free(a->stations);
    a->answers = answers_free(a->answers);
    a->peering = peering_free(a->peering);
    a->l2 = l2_free(a->l2);
    while (a->replaced != NULL) {
        struct replaced *r = a->replaced;

        a->replaced = r->next;
        free(r);
    }
}

struct announcer *announcer_free(struct announcer *a)
{
    if (a == NULL)
        return NULL;
    announcer_stop(a);
    membership_free(a->membership);
    drain_clock_done(&a->drain);
    shutdown_done(&a->shutdown);
    moves_done(&a->moves);
    snapshot_unref(a->cfg);
    map_done(&a->rules);
    free(a);
    return NULL;
}

static void leave(struct announcer *a, struct membership *members)
{
    shutdown_begin(&a->shutdown, a->options.base,
                   &(struct shutdown_parts){
                       .l2 = a->l2,
                       .membership = members,
                       .peering = a->peering,
                       .history = a->moves.history,
                       /* Routers must not keep the routes of a drained node. */
                       .routes = a->drain.is_draining ? BGP_SHUTDOWN_CEASE : BGP_SHUTDOWN_RESTART,
                   });
}

void announcer_leave(struct announcer *a)
{
    leave(a, a->membership);
}

void announcer_leave_routes(struct announcer *a)
{
    leave(a, NULL);
}

/* --- queries --- */

bool announcer_is_leaving(const struct announcer *a)
{
    return a != NULL && a->shutdown.is_leaving;
}

bool announcer_has_yielded(const struct announcer *a)
{
    return a->drain.has_yielded;
}

bool announcer_is_draining(const struct announcer *a)
{
    return a->drain.is_draining;
}

const struct l2 *announcer_l2(const struct announcer *a)
{
    return a->l2;
}

const struct peering *announcer_peering(const struct announcer *a)
{
    return a->peering;
}

struct membership *announcer_membership(const struct announcer *a)
{
    return a->membership;
}

const struct answers *announcer_answers(const struct announcer *a)
{
    return a->answers;
}

const struct path_mtu *announcer_path_mtu(const struct announcer *a)
{
    return a->path_mtu;
}

void announcer_each_waiting(const struct announcer *a, void (*fn)(void *arg, const void *holder),
                            void *arg)
{
    if (a->proxies != NULL)
        proxy_health_each(a->proxies, fn, arg);
}

const struct moves *announcer_moves(const struct announcer *a)
{
    return &a->moves;
}

const struct history *announcer_history(const struct announcer *a)
{
    return a->moves.history;
}

const struct announcer_options *announcer_options(const struct announcer *a)
{
    return &a->options;
}
