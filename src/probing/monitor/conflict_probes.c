/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   state  event                              next   done
 *   ASKED  0.3 s without a stranger's answer  FREE   call `changed`
 *   ASKED  a stranger answers                 TAKEN  call `changed`
 *   ASKED  a suspect answers (mac_owners.h)     ASKED  wait until it is classified
 *   TAKEN  after 10 s                         TAKEN  probe again
 *   TAKEN  0.3 s without a stranger's answer  FREE   call `changed`
 *
 * A router may start after this node, so there are more transitions for a default gateway:
 *
 *   FREE   after 10 s                         FREE   probe again
 *   any    a stranger answers or announces    TAKEN  call `changed`
 */
#include "monitor/conflict_probes.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"

#include <stdlib.h>
#include <string.h>

#define AGAIN_NS (10 * NS_PER_SEC) /* RFC 5227 section 2.1.1, RATE_LIMIT_INTERVAL is 60 s */
/* The least time between two readings of the gateways, while routes keep changing. */
#define GATEWAYS_NS NS_PER_SEC

struct conflict_probe {
    struct conflict_probe *next;
    struct conflict_probes *conflicts;
    const void *holder;
    struct ip ip;
    enum conflict_state state;
    bool is_asking;
    /* The last answer came from a suspect, and the result waits for its classification. */
    bool awaits_station;
    uint8_t mac[ETH_ALEN];
    struct mono again_at; /* next probe; unset while one is running */
};

struct conflict_probes {
    struct conflict_probes_options options;
    struct conflict_probe *first;
    struct timer timer;
    /* The gateways of the default routes; owned. */
    struct ip *gateways;
    size_t gateway_count, gateway_cap;
    bool knows_gateways, has_new_routes;
    struct timer gateways_due;
};

static bool has_gateway(const struct conflict_probes *c, struct ip ip)
{
    for (size_t i = 0; i < c->gateway_count; i++) {
        if (ip_eq(c->gateways[i], ip))
            return true;
    }
    return false;
}

struct gateway_search {
    struct conflict_probes *conflicts;
    struct route_question last;
};

static void add_gateway(void *arg, struct ip gateway)
{
    struct conflict_probes *c = arg;

    if (gateway.family == IP_NONE || has_gateway(c, gateway))
        return;
    c->gateways =
        array_grow(c->gateways, &c->gateway_cap, c->gateway_count + 1, sizeof(*c->gateways));
    c->gateways[c->gateway_count++] = gateway;
}

/* Finds the gateway in use, even if the node has too many routes to list them. */
static void ask_for_gateway(const struct host_address *own, void *arg)
{
    struct gateway_search *s = arg;
    struct conflict_probes *c = s->conflicts;
    const struct route_question q = {
        .to = routes_far_address(own->ip.family), .from = own->ip, .device = own->ifindex};
    struct route_reply reply;

    /* Ask once for each interface and family, because a node can have hundreds of interfaces of
     * Pods, and thousands of addresses of IPVS. */
    if (ip_is_link_local(own->ip) || (q.device == s->last.device && ip_eq(q.to, s->last.to)))
        return;
    s->last = q;
    if (routes_ask(c->options.tools->routes, &q, &reply))
        add_gateway(c, reply.gateway);
}

static void read_gateways(struct conflict_probes *c)
{
    c->knows_gateways = true;
    c->gateway_count = 0;
    routes_each_gateway(IP_V4, add_gateway, c);
    routes_each_gateway(IP_V6, add_gateway, c);
    interfaces_each_host_address(c->options.tools->interfaces, ask_for_gateway,
                                 &(struct gateway_search){.conflicts = c});
}

bool conflict_probes_is_gateway(struct conflict_probes *c, struct ip ip)
{
    if (!c->knows_gateways)
        read_gateways(c);
    return has_gateway(c, ip);
}

static void on_gateways_due(void *arg)
{
    struct conflict_probes *c = arg;
    CLEANUP(xfreep) struct ip *before = TAKE(c->gateways);
    const size_t count = c->gateway_count;
    bool is_same = true;

    c->has_new_routes = false;
    c->gateway_cap = 0;
    read_gateways(c);
    for (size_t i = 0; i < count; i++)
        is_same = is_same && has_gateway(c, before[i]);
    if (!is_same || count != c->gateway_count)
        c->options.gateways_changed(c->options.arg);
}

void conflict_probes_on_routes(struct conflict_probes *c)
{
    if (!c->knows_gateways || c->has_new_routes)
        return;
    c->has_new_routes = true;
    timer_in(&c->gateways_due, GATEWAYS_NS);
}

static void arm(struct conflict_probes *c)
{
    struct mono next = {0};

    for (const struct conflict_probe *p = c->first; p != NULL; p = p->next)
        next = mono_earlier(next, p->again_at);
    timer_at(&c->timer, next);
}

static void settle(struct conflict_probe *p, enum conflict_state state)
{
    struct conflict_probes *c = p->conflicts;
    bool changes = state != p->state;

    p->state = state;
    p->awaits_station = false;
    p->again_at = state == CONFLICT_FOUND || has_gateway(c, p->ip) ? mono_add(mono_now(), AGAIN_NS)
                                                                   : (struct mono){0};
    arm(c);
    if (changes)
        c->options.changed(c->options.arg, p->holder, p->ip, state, p->mac);
}

/* Classifies the host with the address `mac`. Returns false if it is to be ignored. */
static bool is_taken(struct conflict_probe *p)
{
    enum station_kind kind =
        mac_owners_look(p->conflicts->options.mac_owners, p->mac, p->ip, SEEN_BY_CONFLICT_PROBE)
            .kind;

    /* Any host but a node has taken a gateway's address, even a router with proxy ARP. */
    if (conflict_probes_is_gateway(p->conflicts, p->ip))
        return kind != STATION_NODE && kind != STATION_LOST_NODE;
    p->awaits_station = kind == STATION_SUSPECT;
    return kind == STATION_STRANGER || kind == STATION_SUSPECT;
}

static void on_end(void *arg, const struct probe_fsm *f)
{
    struct conflict_probe *p = arg;

    p->is_asking = false;
    for (unsigned k = 0; k < f->station_count; k++) {
        memcpy(p->mac, f->stations[k], ETH_ALEN);
        if (!is_taken(p))
            continue;
        if (!p->awaits_station)
            settle(p, CONFLICT_FOUND);
        return;
    }
    settle(p, CONFLICT_NONE);
}

static bool ask(struct conflict_probe *p)
{
    const struct asking_tools *t = p->conflicts->options.tools;
    /* The probe of an IPv6 gateway keeps its source address. A router that is just starting would
     * give up its address after a solicitation without one (RFC 4862 section 5.4.3). */
    const struct probe_question q = {
        .ip = p->ip,
        .via = p->ip,
        .is_conflict_probe = true,
        .keeps_source = p->ip.family == IP_V6 && has_gateway(p->conflicts, p->ip),
    };
    struct probe_path path;

    p->again_at = (struct mono){0};
    p->is_asking = probe_path_find(&path, t->interfaces, t->routes, p->ip) &&
                   ip_eq(path.via, p->ip) && prober_ask(t->prober, &path, &q, on_end, p) >= 0;
    return p->is_asking;
}

static void on_timer(void *arg)
{
    struct conflict_probes *c = arg;
    struct mono now = mono_now();

    for (struct conflict_probe *p = c->first; p != NULL; p = p->next) {
        if (mono_is_due(p->again_at, now) && !ask(p))
            p->again_at = mono_add(now, AGAIN_NS);
    }
    arm(c);
}

enum conflict_state conflict_probes_look(struct conflict_probes *c, const void *holder,
                                         struct ip ip)
{
    struct conflict_probe *p = c->first;

    while (p != NULL && (p->holder != holder || !ip_eq(p->ip, ip)))
        p = p->next;
    if (p != NULL)
        return p->state;
    p = xcalloc(1, sizeof(*p));
    *p = (struct conflict_probe){.next = c->first, .conflicts = c, .holder = holder, .ip = ip};
    c->first = p;
    p->state =
        (mac_owners_tell_apart(c->options.mac_owners) || conflict_probes_is_gateway(c, ip)) &&
                ask(p)
            ? CONFLICT_PROBING
            : CONFLICT_NONE;
    if (p->state == CONFLICT_NONE)
        settle(p, CONFLICT_NONE); /* schedules the next probe of a gateway */
    return p->state;
}

static void conflict_probe_free(struct conflict_probe *p)
{
    if (p->is_asking)
        prober_cancel(p->conflicts->options.tools->prober, p);
    free(p);
}

void conflict_probes_forget(struct conflict_probes *c, const void *holder)
{
    struct conflict_probe **at = &c->first;

    while (*at != NULL) {
        struct conflict_probe *p = *at;

        if (p->holder != holder) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        conflict_probe_free(p);
    }
}

void conflict_probes_each_taken(const struct conflict_probes *c, conflict_fn fn, void *arg)
{
    for (const struct conflict_probe *p = c->first; p != NULL; p = p->next) {
        if (p->state == CONFLICT_FOUND)
            fn(arg, p->holder, p->ip, p->mac);
    }
}

void conflict_probes_on_claim(struct conflict_probes *c, struct ip gateway,
                              const uint8_t mac[ETH_ALEN])
{
    for (struct conflict_probe *p = c->first; p != NULL; p = p->next) {
        if (!ip_eq(p->ip, gateway) || p->state == CONFLICT_FOUND)
            continue;
        memcpy(p->mac, mac, ETH_ALEN);
        if (!is_taken(p))
            continue;
        if (p->is_asking)
            prober_cancel(c->options.tools->prober, p);
        p->is_asking = false;
        settle(p, CONFLICT_FOUND);
    }
}

void conflict_probes_found_out(struct conflict_probes *c)
{
    for (struct conflict_probe *p = c->first; p != NULL; p = p->next) {
        if (!p->awaits_station)
            continue;
        if (!is_taken(p))
            settle(p, CONFLICT_NONE);
        else if (!p->awaits_station) /* is_taken sets it again while the probe is pending */
            settle(p, CONFLICT_FOUND);
    }
}

struct conflict_probes *conflict_probes_new(const struct conflict_probes_options *options)
{
    struct conflict_probes *c = xcalloc(1, sizeof(*c));

    c->options = *options;
    timer_init(&c->timer, options->tools->base, LOOP_PRIORITY_WORK, on_timer, c);
    timer_init(&c->gateways_due, options->tools->base, LOOP_PRIORITY_WORK, on_gateways_due, c);
    return c;
}

struct conflict_probes *conflict_probes_free(struct conflict_probes *c)
{
    if (c == NULL)
        return NULL;
    timer_stop(&c->timer);
    timer_stop(&c->gateways_due);
    while (c->first != NULL) {
        struct conflict_probe *p = c->first;

        c->first = p->next;
        conflict_probe_free(p);
    }
    free(c->gateways);
    free(c);
    return NULL;
}
