/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/handover.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/timer.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <stdlib.h>

#define TICK_NS (5 * NS_PER_MS) /* least time between two passes over all records */
/* How long to wait before a peer that has returned is told our addresses. The election needs that
 * time after a change of members. */
#define REGAINED_WAIT_NS (100 * NS_PER_MS)

enum {
    TICK_BATCH = 1024, /* the most due records that one callback handles */
    /* After the table has had room for this many records, its memory is returned to the kernel. */
    TRIM_FROM = 256,
    /* The most addresses that a returned peer is told. With more, only gratuitous frames reveal a
     * second owner. */
    REGAINED_MAX = 4096,
};

struct record_key {
    struct ip_key ip;
    uint8_t protocol;
};

/* The state of the handover for one address and one protocol. */
struct record {
    struct record_key key;
    struct ip ip;
    uint8_t route_len;
    struct handover_fsm fsm;
    bool has_asked;        /* by handover_ask */
    struct party *parties; /* the Services that use the address; owned */
};

/* Links a Service to the record of one of its addresses. */
struct party {
    struct party *next, *next_of_service;
    struct announced *service;
    struct record *record;
    struct handover_wish wish;
    /* The first address of the Service, by which its nodes are ranked. */
    struct ip first;
    uint64_t endpoints_hash;
    enum pod_grade follows_probes;
    bool has_siblings; /* the Service has further addresses */
    /* The record must stay, because the address is shared or is not announced like the Service's
     * other addresses. */
    bool is_lasting;
    bool is_announced; /* as of the last put */
};

struct handover {
    struct handover_options options;
    struct handover_peers *peers;
    struct map records; /* struct record_key -> struct record, owned */
    struct timer timer, regained;
    struct mono armed; /* when `timer` fires; unset: it is stopped */
    bool is_frozen;
};

static struct handover_context context_of(const struct handover *h)
{
    struct handover_context c = {.now = mono_now(), .proxy_wait_ns = h->options.proxy_wait_ns};

    handover_peers_describe(h->peers, &c);
    return c;
}

/* --- records and parties --- */

static struct record_key key_of(struct ip ip, enum announce_protocol protocol)
{
    return (struct record_key){ip_key(ip), (uint8_t)protocol};
}

static struct record *record_find(const struct handover *h, struct ip ip,
                                  enum announce_protocol protocol)
{
    const struct record_key key = key_of(ip, protocol);

    return map_find(&h->records, &key, sizeof(key));
}

static struct party *party_get(struct record *r, struct announced *s)
{
    struct party *p = s->parties;

    while (p != NULL && p->record != r)
        p = p->next_of_service;
    if (p != NULL)
        return p;
    p = xcalloc(1, sizeof(*p));
    *p = (struct party){
        .next = r->parties, .next_of_service = s->parties, .service = s, .record = r};
    r->parties = s->parties = p;
    return p;
}

static void party_free(struct party *p)
{
    struct party **at = &p->record->parties;

    while (*at != p)
        at = &(*at)->next;
    *at = p->next;
    for (at = &p->service->parties; *at != p;)
        at = &(*at)->next_of_service;
    *at = p->next_of_service;
    free(p);
}

/* Adds a party for a Service that already announces the address of a new record. The Service was at
 * rest until now, which means that this node is elected for it. */
static void adopt(void *arg, const void *holder)
{
    struct announced *s = (struct announced *)(uintptr_t)holder;
    struct record *r = arg;
    struct party *p;

    if (!announced_by(s, r->key.protocol) || !announced_has(s, r->ip))
        return;
    p = party_get(r, s);
    p->wish.role = ROLE_ELECTED;
    p->first = announced_ips(s)[0];
    p->has_siblings = s->ip_count > 1;
    p->is_announced = true;
}

static struct record *record_new(struct handover *h, struct ip ip, enum announce_protocol protocol,
                                 bool is_announced)
{
    struct record *r = xcalloc(1, sizeof(*r));

    r->key = key_of(ip, protocol);
    r->ip = ip;
    r->fsm = handover_fsm_new(protocol == ANNOUNCE_LAYER2, is_announced);
    (void)map_put(&h->records, &r->key, sizeof(r->key), r); /* the key is new */
    if (protocol == ANNOUNCE_LAYER2 && is_announced)
        l2_each_holder(h->options.l2, ip, adopt, r);
    return r;
}

static void record_free(struct handover *h, struct record *r)
{
    (void)map_del(&h->records, &r->key, sizeof(r->key)); /* it returns r */
    while (r->parties != NULL)
        party_free(r->parties);
    free(r);
}

/* Returns the Layer 2 record of the address, or NULL. It creates one if a Service announces the
 * address here. */
static struct record *record_wake(struct handover *h, struct ip ip)
{
    struct record *r = record_find(h, ip, ANNOUNCE_LAYER2);

    if (r != NULL || !l2_has(h->options.l2, ip))
        return r;
    r = record_new(h, ip, ANNOUNCE_LAYER2, true);
    if (r->parties != NULL)
        return r;
    /* The Service has lost the address, and the next flush withdraws it. */
    record_free(h, r);
    return NULL;
}

static bool is_needed(const struct record *r)
{
    for (const struct party *p = r->parties; p != NULL; p = p->next) {
        if (p->is_lasting || p->is_announced != handover_fsm_announces(&r->fsm))
            return true;
        if (p->is_announced && p->wish.role != ROLE_ELECTED)
            return true; /* without a record, this Service would count as elected */
        /* This Service's election will count as soon as the other Services leave. */
        if (!p->is_announced && p->wish.role == ROLE_ELECTED)
            return true;
    }
    return r->parties != NULL && !handover_fsm_is_at_rest(&r->fsm);
}

static void arm(struct handover *h, struct mono deadline)
{
    if (mono_is_set(h->armed) && !mono_before(deadline, h->armed))
        return;
    h->armed = deadline;
    timer_at(&h->timer, deadline);
}

/* Frees the record if it is no longer needed, or else sets the timer for it. Call it after the last
 * event of a callback. */
static void record_rest(struct handover *h, const struct handover_context *c, struct record *r)
{
    struct mono deadline = handover_fsm_deadline(&r->fsm, c), soonest = mono_add(c->now, TICK_NS);

    if (!is_needed(r))
        record_free(h, r);
    else if (mono_is_set(deadline))
        arm(h, mono_before(deadline, soonest) ? soonest : deadline);
}

/* --- actions --- */

static void find_sent(void *arg, const struct peering_route_view *v)
{
    bool *is_sent = arg;

    *is_sent = *is_sent || v->state == BGP_ROUTE_SENT;
}

bool handover_has_sent(const struct handover *h, struct prefix route)
{
    bool is_sent = false;

    peering_each_route(h->options.peering, route, find_sent, &is_sent);
    return is_sent;
}

static void find_usable(void *arg, const struct peering_route_view *v)
{
    if (!v->lacks_carrier)
        find_sent(arg, v);
}

/* Other nodes may rely only on a route that brings traffic. */
static bool has_usable_route(const struct handover *h, struct prefix route)
{
    bool is_usable = false;

    peering_each_route(h->options.peering, route, find_usable, &is_usable);
    return is_usable;
}

static bool is_starting(const struct handover *h)
{
    const struct membership *m = h->options.peers.membership;

    return !*h->options.is_complete || (m != NULL && membership_is_unsure(m));
}

/* Adds our stance to the statement, and sends it. `r` is NULL if the address has no record. */
static void state_to(struct handover *h, uint32_t node, const struct record *r,
                     struct handover_statement s)
{
    s.stance = r != NULL ? handover_fsm_stance(&r->fsm, node) : STANCE_NONE;
    s.is_held = s.stance == STANCE_WANTS && r->fsm.wish.is_taken;
    /* A starting speaker says WANTS, so that no backup steps in. It may be about to resume the
     * address. */
    if (s.stance == STANCE_NONE && !s.is_bgp && is_starting(h))
        s.stance = STANCE_WANTS;
    if (s.is_bgp && (r == NULL || s.stance >= STANCE_ENDS)) {
        if (!has_usable_route(h, prefix_of(s.ip, s.route_len)))
            s.stance = STANCE_NONE;
        else if (r == NULL)
            s.stance = STANCE_OWNS;
    }
    handover_peers_send(h->peers, node, &s);
}

static void send_to(struct handover *h, uint32_t node, const struct record *r, bool asks)
{
    const struct handover_statement s = {
        .ip = r->ip, .asks = asks, .is_bgp = !r->fsm.is_exclusive, .route_len = r->route_len};

    if (node != 0)
        state_to(h, node, r, s);
}

/* The part of a record's state that its Services depend on. It is compared before and after an
 * event. */
struct standing {
    enum handover_state state;
    uint32_t peer;
    bool is_peer_stale;
};

static struct standing standing_of(const struct record *r)
{
    return (struct standing){r->fsm.state, r->fsm.peer, handover_fsm_is_kept_by_stale(&r->fsm)};
}

static bool concerns_services(struct standing before, const struct handover_fsm *f)
{
    bool announced = before.state == HANDOVER_ACTIVE || before.state == HANDOVER_OFFERING;

    if (announced != handover_fsm_announces(f))
        return true;
    if (f->state == HANDOVER_STANDBY)
        return before.state != HANDOVER_STANDBY || before.peer != f->peer ||
               before.is_peer_stale != handover_fsm_is_kept_by_stale(f);
    if (f->state == HANDOVER_WAITING)
        return f->wish.obstacle >= OBSTACLE_PROXY_STARTS && before.peer != f->peer;
    return f->state == HANDOVER_READY && (before.state != HANDOVER_READY || before.peer != f->peer);
}

static void log_change(const struct handover *h, const struct record *r, struct standing before)
{
    const char *peer = handover_peers_name(h->peers, r->fsm.peer);

    if (r->fsm.state == HANDOVER_STANDBY && peer != NULL && r->fsm.wish.role >= ROLE_RUNNER_UP)
        log_info("this node is elected, but another one keeps the address",
                 F_S("event", "addressKept"), F_S("ip", ip_format(r->ip).s), F_S("node", peer));
    else
        log_debug("handover", F_S("ip", ip_format(r->ip).s),
                  F_S("protocol", announce_protocol_name(r->key.protocol)),
                  F_S("state", handover_state_name(r->fsm.state)),
                  F_S("from", handover_state_name(before.state)));
}

/* What is needed to handle one event of a record. */
struct event_scope {
    struct handover *h;
    struct handover_context c;
    const struct announced *putting; /* the Service that is being put, or NULL */
};

static void perform(const struct event_scope *e, struct record *r, struct standing before,
                    struct handover_actions actions)
{
    struct handover *h = e->h;

    if (before.state != r->fsm.state)
        log_change(h, r, before);
    if (r->fsm.is_exclusive && before.state >= HANDOVER_ACTIVE && !handover_fsm_announces(&r->fsm))
        l2_withdraw(h->options.l2, r->ip);
    if (actions.repeats)
        l2_repeat(h->options.l2, r->ip);
    if (actions.concede != 0)
        handover_peers_send(h->peers, actions.concede,
                            &(struct handover_statement){.ip = r->ip,
                                                         .stance = STANCE_ENDS,
                                                         .is_bgp = !r->fsm.is_exclusive,
                                                         .route_len = r->route_len});
    for (size_t i = 0; i < ARRAY_SIZE(actions.ask); i++) {
        send_to(h, actions.ask[i], r, true);
        send_to(h, actions.tell[i], r, false);
    }
    for (size_t i = 0; (actions.asks_pending || actions.tells_all) && i < e->c.peer_count; i++) {
        if (actions.tells_all || handover_fsm_is_pending(&r->fsm, i))
            send_to(h, e->c.peers[i], r, !actions.tells_all);
    }
    if (!concerns_services(before, &r->fsm))
        return;
    for (const struct party *p = r->parties; p != NULL; p = p->next) {
        if (p->service != e->putting)
            h->options.again(h->options.arg, p->service);
    }
}

typedef struct handover_actions event_fn(struct handover_fsm *f, const struct handover_context *c);

static void run(const struct event_scope *e, struct record *r, event_fn *event)
{
    struct standing before = standing_of(r);

    perform(e, r, before, event(&r->fsm, &e->c));
}

/* --- Services --- */

static bool elects(const struct party *p)
{
    return p->wish.role == ROLE_ELECTED || p->wish.elected != 0;
}

static bool have_same_endpoints(const struct record *r)
{
    const struct party *first = NULL;

    for (const struct party *p = r->parties; p != NULL; p = p->next) {
        if (!elects(p))
            continue;
        first = first != NULL ? first : p;
        if (p->endpoints_hash != first->endpoints_hash)
            return false;
    }
    return true;
}

/*
 * Compares the elections of two Services on one address, and returns less than 0 if that of `a`
 * counts. Such Services can elect different nodes. The rules are, in this order:
 *
 * - A Service that elects a node comes first.
 * - The election that asks the least of the Pods comes first. That keeps UDP flows with a Pod that
 *   still serves, for example.
 * - A dual-stack Service comes first, so that its addresses stay together.
 * - The Service with the lowest first address comes first.
 */
static int election_cmp(const struct party *a, const struct party *b)
{
    if (elects(a) != elects(b))
        return elects(a) ? -1 : 1;
    if (a->follows_probes != b->follows_probes)
        return a->follows_probes > b->follows_probes ? 1 : -1;
    if (a->has_siblings != b->has_siblings)
        return a->has_siblings ? -1 : 1;
    return ip_cmp(a->first, b->first);
}

/*
 * Returns the Service whose wish counts for the address. Usually election_cmp decides. In three
 * cases, the Service with the best role for this node counts instead:
 *
 * - The protocol is BGP, which allows several owners.
 * - Speakers exchange no statements, so the others act on every election.
 * - The Services have their endpoints on different nodes, so the node that one elects may not serve
 *   another.
 */
static const struct party *leader_of(const struct event_scope *e, const struct record *r)
{
    const struct party *leader = r->parties;
    bool one_counts = e->c.has_messages && r->fsm.is_exclusive && have_same_endpoints(r);

    assert(leader != NULL); /* a record without parties gets no wish */
    for (const struct party *p = r->parties; one_counts && p != NULL; p = p->next) {
        if (election_cmp(p, leader) < 0)
            leader = p;
    }
    for (const struct party *p = r->parties; p != NULL; p = p->next) {
        bool is_same = elects(p) == elects(leader) && ip_eq(p->first, leader->first) &&
                       p->follows_probes == leader->follows_probes;

        if ((is_same || !one_counts) && p->wish.role > leader->wish.role)
            leader = p;
    }
    return leader;
}

/* Whether a new address waits for its conflict probe, or is held. */
static bool is_probed(const struct handover_wish *w)
{
    return w->obstacle == OBSTACLE_IN_USE && w->is_unannounced;
}

/* Returns the wish for the address: that of the leading Service, with the worst obstacle of all its
 * Services. An address that is new for only some of them does not wait for a conflict probe. */
static struct handover_wish wish_of(const struct event_scope *e, const struct record *r)
{
    struct handover_wish wish = leader_of(e, r)->wish;
    bool is_known = false;

    wish.obstacle = OBSTACLE_NONE;
    for (const struct party *p = r->parties; p != NULL; p = p->next)
        is_known = is_known || (!p->wish.is_unannounced && p->wish.role >= ROLE_ABLE);
    for (const struct party *p = r->parties; p != NULL; p = p->next) {
        if (p->wish.obstacle > wish.obstacle && !(is_probed(&p->wish) && is_known))
            wish.obstacle = p->wish.obstacle;
        wish.is_taken = wish.is_taken || p->wish.is_taken;
        /* That node can serve this Service. If it cannot serve all of them, it says so itself. */
        if (p->wish.elected == wish.unfit)
            wish.unfit = 0;
        if (wish.role == ROLE_ELECTED && p->wish.role == ROLE_ENDING)
            wish.role = ROLE_ELECTED_PARTLY;
        if (wish.role < ROLE_ABLE && p->wish.role >= ROLE_ABLE)
            wish.role = ROLE_ABLE;
    }
    return wish;
}

static void run_wish(const struct event_scope *e, struct record *r)
{
    const struct handover_wish wish = wish_of(e, r);
    struct standing before = standing_of(r);

    perform(e, r, before, handover_fsm_on_wish(&r->fsm, &e->c, &wish));
}

/* Removes a Service from an address. If it was the last one, the caller withdraws the address,
 * which may go to another Service. */
static void leave(const struct event_scope *e, struct party *p)
{
    struct record *r = p->record;

    party_free(p);
    if (r->parties != NULL)
        run_wish(e, r);
    for (p = r->parties; p != NULL; p = p->next) {
        if (!p->is_announced && handover_fsm_announces(&r->fsm))
            e->h->options.again(e->h->options.arg, p->service);
    }
    record_rest(e->h, &e->c, r);
}

static bool has_address(const struct handover_service *s, struct ip ip)
{
    for (size_t i = 0; i < s->count; i++) {
        if (ip_eq(s->addresses[i].ip, ip))
            return true;
    }
    return false;
}

static void leave_former(const struct event_scope *e, const struct handover_service *s)
{
    for (struct party *p = s->announced->parties, *next; p != NULL; p = next) {
        next = p->next_of_service;
        if (p->record->key.protocol == s->protocol && !has_address(s, p->record->ip))
            leave(e, p);
    }
}

static void join(struct handover *h, const struct handover_service *s,
                 const struct handover_address *a)
{
    struct record *r = record_find(h, a->ip, s->protocol);
    struct party *p;

    if (r == NULL)
        r = record_new(h, a->ip, s->protocol,
                       s->protocol == ANNOUNCE_LAYER2 ? l2_has(h->options.l2, a->ip)
                                                      : s->is_routed);
    r->route_len = a->route_len;
    p = party_get(r, s->announced);
    p->wish = a->wish;
    p->first = s->addresses[0].ip;
    p->has_siblings = s->count > 1;
    p->endpoints_hash = s->endpoints_hash;
    p->follows_probes = s->follows_probes;
}

static struct party *party_of(const struct event_scope *e, const struct handover_service *s,
                              size_t address)
{
    return party_get(record_find(e->h, s->addresses[address].ip, s->protocol), s->announced);
}

/* A summary of the states of a Service's addresses. */
struct sum {
    bool any_announced, any_active;
    bool any_waits;   /* one waits for replies or for the proxy */
    bool any_probed;  /* one waits for the first result of its conflict probe */
    bool any_standby; /* another node keeps one */
    bool any_current; /* that node has a current view, so it will announce the others too */
};

static void add_to_sum(struct sum *sum, const struct handover_fsm *f)
{
    const bool waits = f->state == HANDOVER_ASKING || f->state == HANDOVER_WAITING;

    sum->any_announced = sum->any_announced || handover_fsm_announces(f);
    sum->any_active = sum->any_active || f->state == HANDOVER_ACTIVE;
    sum->any_waits = sum->any_waits || (waits && !is_probed(&f->wish));
    sum->any_probed = sum->any_probed || (waits && is_probed(&f->wish) && !f->wish.is_taken);
    sum->any_standby = sum->any_standby || f->state == HANDOVER_STANDBY;
    sum->any_current =
        sum->any_current || (f->state == HANDOVER_STANDBY && !handover_fsm_is_kept_by_stale(f));
}

/*
 * Whether this node starts to announce the party's address now. The addresses of a Service begin
 * together, unless one has lost its node or has waited too long. One that has been announced before
 * does not wait for the conflict probe of another, and none waits for one that is held. A new
 * address goes to the node that has the others, whether that node is elected or only keeps them.
 * That does not hold with a sharing key, because other Services may tie each address to another
 * node.
 */
static bool begins(const struct handover_service *s, const struct party *p, const struct sum *sum)
{
    const struct handover_fsm *f = &p->record->fsm;

    if (handover_fsm_announces(f) || p->wish.role < ROLE_ABLE)
        return false;
    /* Leave the start to the Service for which this node is elected, because that one asks the
     * proxy. */
    if (p->wish.role != ROLE_ELECTED && f->wish.role >= ROLE_ELECTED_PARTLY)
        return false;
    if (f->state != HANDOVER_READY)
        return !s->is_shared && sum->any_active && handover_fsm_may_follow(f);
    if (sum->any_announced)
        return true;
    if (!s->is_shared && (f->others == OTHERS_NONE ? sum->any_current : sum->any_standby))
        return false;
    if (sum->any_probed && p->wish.is_unannounced)
        return false;
    return !sum->any_waits || handover_fsm_is_overdue(f) || handover_fsm_is_orphan(f);
}

/*
 * Whether the Service counts as announced here on the party's address. If speakers exchange
 * statements, a Service is announced wherever its addresses are. Otherwise the node that is elected
 * for it announces it too, whatever this one does.
 */
static bool is_announced(const struct event_scope *e, const struct handover_service *s,
                         const struct party *p)
{
    const struct handover_fsm *f = &p->record->fsm;
    bool was = s->is_routed || announced_by(s->announced, s->protocol);

    if (!handover_fsm_announces(f) || p->wish.role == ROLE_BARRED)
        return false;
    if (p->wish.role == ROLE_ELECTED)
        return true;
    if (f->state == HANDOVER_OFFERING)
        return was || e->c.has_messages;
    return e->c.has_messages && p->wish.role >= ROLE_ABLE && (was || f->is_exclusive);
}

/* Whether this node has only some addresses of the Service, and will not get the others. */
static bool is_split(const struct event_scope *e, const struct handover_service *s)
{
    bool any_here = false, any_away = false;

    for (size_t i = 0; i < s->count; i++) {
        const struct party *p = party_of(e, s, i);
        const struct handover_fsm *f = &p->record->fsm;

        any_here = any_here || handover_fsm_announces(f);
        any_away = any_away || (!handover_fsm_announces(f) && (f->has_lost || !p->wish.is_new));
    }
    return any_here && any_away;
}

/* Turns steady placement off for a Service whose addresses are split over nodes, so that all of
 * them go to the elected node. */
static void reunite(const struct event_scope *e, const struct handover_service *s)
{
    const struct handover_wish *wish = &s->addresses[0].wish;

    if (!wish->is_steady || wish->role == ROLE_ELECTED || !is_split(e, s))
        return;
    for (size_t i = 0; i < s->count; i++)
        party_of(e, s, i)->wish.is_steady = false;
}

static bool is_vacant(const struct handover *h, const struct handover_service *s,
                      const struct record *r)
{
    return !r->fsm.is_exclusive || r->fsm.peer != 0 ||
           h->options.may_begin(h->options.arg, s->verdict, r->ip);
}

bool handover_put(struct handover *h, struct handover_service *s)
{
    const struct event_scope e = {h, context_of(h), s->announced};
    struct sum sum = {0};
    bool announces = false, has_begun = false;

    leave_former(&e, s);
    for (size_t i = 0; i < s->count; i++)
        join(h, s, &s->addresses[i]);
    reunite(&e, s);
    for (size_t i = 0; i < s->count; i++) {
        struct record *r = party_of(&e, s, i)->record;

        run_wish(&e, r);
        add_to_sum(&sum, &r->fsm);
    }
    for (size_t i = 0; i < s->count; i++) {
        struct party *p = party_of(&e, s, i);
        const struct handover_fsm *f = &p->record->fsm;

        if (begins(s, p, &sum) && is_vacant(h, s, p->record)) {
            s->is_overdue = s->is_overdue || handover_fsm_is_overdue(f);
            run(&e, p->record, handover_fsm_begin);
            has_begun = true;
        }
        p->is_announced = s->addresses[i].is_announced = is_announced(&e, s, p);
        announces = announces || p->is_announced;
    }
    if (has_begun && is_split(&e, s))
        h->options.again(h->options.arg, s->announced);
    for (struct party *p = s->announced->parties, *next; p != NULL; p = next) {
        next = p->next_of_service;
        if (p->record->key.protocol == s->protocol)
            p->is_lasting = s->is_shared || announces != p->is_announced;
        record_rest(h, &e.c, p->record);
    }
    return announces;
}

void handover_forget(struct handover *h, struct announced *s)
{
    while (s->parties != NULL)
        leave(&(struct event_scope){h, context_of(h), s}, s->parties);
}

/* --- queries --- */

bool handover_answers_for(const struct handover *h, struct ip ip)
{
    return l2_has(h->options.l2, ip);
}

static bool has_other_owner(const struct handover_fsm *f)
{
    return f->is_exclusive && f->peer_stance >= STANCE_ENDS && !handover_fsm_announces(f);
}

bool handover_has_other_owner(const struct handover *h, struct ip ip)
{
    const struct record *r = record_find(h, ip, ANNOUNCE_LAYER2);

    return r != NULL && has_other_owner(&r->fsm);
}

bool handover_is_vacant(const struct announced *s)
{
    for (const struct party *p = s->parties; p != NULL; p = p->next_of_service) {
        const struct handover_fsm *f = &p->record->fsm;

        if (!f->is_exclusive || f->state != HANDOVER_READY || f->others != OTHERS_NONE ||
            f->wish.obstacle != OBSTACLE_NONE)
            return false;
    }
    return s->parties != NULL;
}

bool handover_routes_as_backup(const struct announced *s)
{
    for (const struct party *p = s->parties; p != NULL; p = p->next_of_service) {
        const struct handover_fsm *f = &p->record->fsm;

        if (!f->is_exclusive && f->state == HANDOVER_OFFERING && f->has_stepped_in)
            return true;
    }
    return false;
}

const char *handover_peer_of(const struct handover *h, const struct announced *s)
{
    for (const struct party *p = s->parties; p != NULL; p = p->next_of_service) {
        const struct handover_fsm *f = &p->record->fsm;

        if (has_other_owner(f))
            return handover_peers_name(h->peers, f->peer);
    }
    return NULL;
}

uint32_t handover_instead_of(const struct announced *s)
{
    for (const struct party *p = s->parties; p != NULL; p = p->next_of_service) {
        if (p->record->fsm.instead_of != 0)
            return p->record->fsm.instead_of;
    }
    return 0;
}

const char *handover_name_of(const struct handover *h, uint32_t node)
{
    return handover_peers_name(h->peers, node);
}

bool handover_is_alive(const struct handover *h, uint32_t node)
{
    return h->options.peers.membership == NULL || handover_name_of(h, node) != NULL;
}

bool handover_has_messages(const struct handover *h)
{
    return context_of(h).has_messages;
}

/* --- events --- */

/* The reply to handover_ask must not shorten the time that a backup gives the elected node. */
static bool is_early_reply(const struct record *r, const struct handover_statement *s)
{
    return r->has_asked && r->fsm.state == HANDOVER_WATCHING && r->fsm.tries == 0 &&
           s->stance == STANCE_NONE;
}

static void hear(const struct event_scope *e, struct handover_heard heard,
                 struct handover_statement s)
{
    struct record *r = s.is_bgp ? record_find(e->h, s.ip, ANNOUNCE_BGP) : record_wake(e->h, s.ip);
    bool asks = s.asks;

    heard.stance = s.stance;
    if (!s.is_bgp)
        e->h->options.heard(e->h->options.arg, &s);
    if (r != NULL && !is_early_reply(r, &s)) {
        struct standing before = standing_of(r);

        perform(e, r, before, handover_fsm_on_heard(&r->fsm, &e->c, &heard));
    }
    s.asks = false;
    if (asks)
        state_to(e->h, heard.from, r, s);
    if (r != NULL)
        record_rest(e->h, &e->c, r);
}

bool handover_heard(struct handover *h, const uint8_t *bytes, size_t len)
{
    const struct event_scope e = {h, context_of(h), NULL};
    struct rd in = rd_from(bytes, len);
    struct handover_statement statement;
    struct handover_header header;
    struct handover_heard heard;
    int r = handover_read_header(&header, &in);

    if (r < 0 || h->is_frozen || !handover_peers_hear(h->peers, &header, &heard))
        return r != -ENOMSG;
    while (in.left > 0 && handover_read_statement(&statement, &in) == 0) {
        /* Ignore a statement about an address that is in doubt here. An outdated reply could stop
         * the node that has stood in, and the sender asks again. */
        if (statement.is_bgp || !l2_is_in_doubt(h->options.l2, statement.ip))
            hear(&e, heard, statement);
    }
    return true;
}

void handover_on_rival(struct handover *h, struct ip ip)
{
    const struct event_scope e = {h, context_of(h), NULL};
    struct record *r = h->is_frozen ? NULL : record_wake(h, ip);

    if (r == NULL)
        return;
    run(&e, r, handover_fsm_on_rival);
    record_rest(h, &e.c, r);
}

bool handover_wants(const struct handover *h, struct ip ip)
{
    const struct record *r = h->is_frozen ? NULL : record_find(h, ip, ANNOUNCE_LAYER2);

    return r != NULL &&
           (handover_fsm_stance(&r->fsm, 0) == STANCE_WANTS || handover_fsm_may_follow(&r->fsm));
}

bool handover_is_about_to_begin(const struct handover *h, struct ip ip)
{
    const struct record *r = record_find(h, ip, ANNOUNCE_LAYER2);

    return r != NULL && handover_fsm_stance(&r->fsm, 0) == STANCE_WANTS;
}

void handover_ask(struct handover *h, uint32_t node, struct ip ip)
{
    const struct handover_context c = context_of(h);
    struct record *r = record_find(h, ip, ANNOUNCE_LAYER2);

    if (h->is_frozen || !c.has_messages || c.peer_count > HANDOVER_ASK_ALL_MAX)
        return;
    if (r != NULL)
        r->has_asked = true;
    state_to(h, node, r, (struct handover_statement){.ip = ip, .asks = true});
}

void handover_on_check(struct handover *h, struct ip ip, bool is_free)
{
    const struct event_scope e = {h, context_of(h), NULL};
    struct record *r = h->is_frozen ? NULL : record_wake(h, ip);

    if (r == NULL)
        return;
    if (!is_free)
        run(&e, r, handover_fsm_on_other_owner);
    for (const struct party *p = r->parties; p != NULL; p = p->next)
        h->options.again(h->options.arg, p->service);
    record_rest(h, &e.c, r);
}

static void on_timer(void *arg)
{
    struct handover *h = arg;
    const struct event_scope e = {h, context_of(h), NULL};
    size_t done = 0, before = h->records.cap;

    h->armed = (struct mono){0};
    MAP_EACH (&h->records, entry) {
        struct record *r = entry->value;

        if (done < TICK_BATCH && mono_is_due(handover_fsm_deadline(&r->fsm, &e.c), e.c.now)) {
            run(&e, r, handover_fsm_tick);
            done++;
        }
        record_rest(h, &e.c, r);
    }
    if (h->records.count > 0)
        return;
    map_done(&h->records);
    if (before >= TRIM_FROM)
        malloc_trim(0);
}

struct telling {
    struct handover *h;
    uint32_t node;
};

static void tell_address(const struct l2_address_status *address, void *arg)
{
    const struct telling *t = arg;
    const struct record *r = record_find(t->h, address->ip, ANNOUNCE_LAYER2);
    const struct handover_statement s = {
        .ip = address->ip,
        .stance = r != NULL ? handover_fsm_stance(&r->fsm, t->node) : STANCE_OWNS,
    };

    handover_peers_send(t->h->peers, t->node, &s);
}

/* Tells each peer that has returned which addresses this node announces. It may have taken the same
 * ones while the two were apart. */
static void on_regained(void *arg)
{
    struct handover *h = arg;
    const struct handover_context c = context_of(h);
    bool tells = c.has_messages && c.peer_count <= HANDOVER_ASK_ALL_MAX &&
                 l2_count(h->options.l2) <= REGAINED_MAX;

    for (size_t i = 0; i < c.peer_count; i++) {
        if (handover_peers_take_regained(h->peers, c.peers[i]) && tells)
            l2_each_address(h->options.l2, tell_address, &(struct telling){h, c.peers[i]});
    }
}

void handover_on_members(struct handover *h)
{
    struct event_scope e = {.h = h};

    if (h->is_frozen || !handover_peers_update(h->peers, mono_now(), *h->options.is_complete))
        return;
    e.c = context_of(h);
    MAP_EACH (&h->records, entry) {
        struct record *r = entry->value;

        run(&e, r, handover_fsm_on_peers);
        record_rest(h, &e.c, r);
    }
    timer_in(&h->regained, REGAINED_WAIT_NS);
}

/* --- start and end --- */

struct handover *handover_new(const struct handover_options *options)
{
    struct handover *h = xcalloc(1, sizeof(*h));

    h->options = *options;
    h->peers = handover_peers_new(&options->peers);
    timer_init(&h->timer, options->peers.base, LOOP_PRIORITY_USUAL, on_timer, h);
    timer_init(&h->regained, options->peers.base, LOOP_PRIORITY_USUAL, on_regained, h);
    return h;
}

void handover_freeze(struct handover *h)
{
    h->is_frozen = true;
    timer_stop(&h->timer);
    timer_stop(&h->regained);
}

struct handover *handover_free(struct handover *h)
{
    if (h == NULL)
        return NULL;
    handover_freeze(h);
    MAP_EACH (&h->records, entry)
        record_free(h, entry->value);
    map_done(&h->records);
    handover_peers_free(h->peers);
    free(h);
    return NULL;
}
