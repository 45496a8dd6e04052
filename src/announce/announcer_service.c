/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the decision about a Service to the engines. The entry point is announcer_put. */
#include "announce/announcer_int.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#include <stdlib.h>

void announcer_tell_feed(const struct announcer *a, struct announced *s,
                         enum announce_protocol protocol, enum announce_change change)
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
    announcer_tell_feed(a, s, ANNOUNCE_LAYER2, ANNOUNCE_DIFFERS);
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
    announcer_tell_feed(a, s, protocol, ANNOUNCE_ENDS);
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
    announcer_tell_feed(a, s, protocol, ANNOUNCE_BEGINS);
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

/* --- probes and obstacles --- */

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
