/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "netfilter/connection_count.h"
#include "netfilter/rules_process.h"
#include "relay/other_proxy.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define START_WAIT_NS (500 * NS_PER_MS) /* for each of two rounds */
#define FAST_ROUND_NS (50 * NS_PER_MS)  /* while a peer is unverified after a change... */
#define HURRY_NS (1 * NS_PER_SEC)       /* ...for this long */
#define HELLO_NS (2 * NS_PER_SEC)
#define HELLO_COST_NS (10 * NS_PER_MS) /* speakers in other subnets never reply */
#define STALL_NS (10 * NS_PER_SEC)     /* a round that takes this long is an obstacle */
#define SURVEY_NS (10 * NS_PER_SEC)
#define UNNEEDED_NS (60 * NS_PER_SEC) /* a link loses its routes while it is down */
#define GRACE_NS (5 * NS_PER_SEC)     /* relay_obstacle */

struct relay {
    struct relay_options options;
    struct rules_channel *channel;
    struct connection_count connections;
    struct timer next_round;
    struct mono round_began;
    bool is_started;

    /* Neither list changes during a round. */
    struct ip_list addresses; /* sorted */
    struct relay_link **links;
    size_t link_count, link_cap;

    bool needs_survey;
    struct mono surveyed, hello_at, hurry_until;
    struct mono hellos_paid; /* no greeting starts before this */
    const char *other_proxy; /* why no link is used; NULL: none was found */
    char *obstacle;
    struct mono grace_until;
    struct mono trusted_until; /* relay_is_advertised; unset afterwards */
};

/* --- which links --- */

static void need_link(void *arg, const struct interface *i, struct ip ip)
{
    struct relay *r = arg;
    struct relay_link *l;
    size_t k = 0;

    while (k < r->link_count &&
           (r->links[k]->family != ip.family || !str_eq(r->links[k]->name, i->name)))
        k++;
    r->links = array_grow(r->links, &r->link_cap, k + 1, sizeof(struct relay_link *));
    if (k == r->link_count)
        r->links[r->link_count++] = relay_link_new(i->name, ip.family);
    l = r->links[k];
    if (mono_before(l->needed, r->surveyed))
        l->test_to = ip;
    l->needed = r->surveyed;
}

static void add_address(void *arg, struct ip ip)
{
    ip_list_add(arg, ip);
}

static void read_addresses(struct relay *r)
{
    struct ip_list now = {0};
    bool is_same;

    r->options.each_address(r->options.arg, add_address, &now);
    ip_list_sort(&now);
    is_same = ip_list_eq(&now, &r->addresses);
    for (size_t i = 0; !is_same && i < r->link_count; i++)
        r->links[i]->renew_at = (struct mono){0};
    ip_list_done(&r->addresses);
    r->addresses = now;
}

/* The table of a link that is dropped expires by itself. */
static void survey(struct relay *r, struct mono now)
{
    r->needs_survey = false;
    r->surveyed = now;
    r->other_proxy = other_proxy_find(r->options.interfaces);
    read_addresses(r);
    if (r->other_proxy == NULL)
        r->options.each_link(r->options.arg, &r->addresses, need_link, r);
    for (size_t i = r->link_count; i-- > 0;) {
        if (r->other_proxy == NULL && mono_sub(now, r->links[i]->needed) < UNNEEDED_NS &&
            ip_list_has(&r->addresses, r->links[i]->test_to))
            continue;
        free(r->links[i]);
        r->links[i] = r->links[--r->link_count];
    }
}

/* --- the other speakers --- */

static void send_hello(const struct relay *r, const struct relay_link *l, const char *node,
                       bool wants_reply)
{
    struct relay_hello hello = {.wants_reply = wants_reply, .host = l->self};
    uint8_t bytes[RELAY_HELLO_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    (void)snprintf(hello.node, sizeof(hello.node), "%s", r->options.node);
    relay_hello_write(&w, &hello);
    membership_note(r->options.membership, node, bytes, w.len);
}

struct census {
    struct relay *relay;
    struct relay_link *link;
    bool greets;
    char *obstacle; /* the first one */
};

static void note_obstacle(struct census *c, const char *node, const char *reason)
{
    if (c->obstacle == NULL)
        c->obstacle =
            xasprintf("IPv%d on %s: %s%s", (int)c->link->family, c->link->name, node, reason);
}

static const char *why_not_verified(const struct relay_link *l, const struct relay_peer *p)
{
    _Static_assert(RELAY_PEERS_MAX == 127, "the number in the message");
    if (p != NULL)
        return " does not return test packets; check for a switch or firewall that filters source "
               "IPs, and for a smaller MTU";
    return l->fsm.count == RELAY_PEERS_MAX ? " is beyond the limit of 127 peers in one subnet"
                                           : " does not forward connections in this subnet";
}

static void check_member(const struct membership_peer *m, void *arg)
{
    struct census *c = arg;
    const struct relay_options *o = &c->relay->options;
    struct relay_peer *p = relay_fsm_find(&c->link->fsm, m->node);

    if (p != NULL)
        p->is_dead = m->state == PEER_DEAD;
    if (str_eq(m->node, o->node) || (p != NULL && p->is_verified) || (!m->alive && !m->is_kept_out))
        return;
    if (c->greets && membership_interfaces(o->membership, m->node)->report.capabilities != 0) {
        send_hello(c->relay, c->link, m->node, true);
        c->relay->hellos_paid = mono_add(c->relay->hellos_paid, HELLO_COST_NS);
    }
    note_obstacle(c, m->node, why_not_verified(c->link, p));
}

/* Compares the members with the peers of each link. Returns the first obstacle, or NULL. */
static char *take_census(struct relay *r, struct mono now)
{
    struct census c = {
        .relay = r, .greets = !mono_before(now, r->hello_at) && !mono_before(now, r->hellos_paid)};

    if (r->other_proxy != NULL)
        return xstrdup(r->other_proxy);
    if (r->link_count == 0)
        return xstrdup("this node has no route to a LoadBalancer IP");
    if (c.greets) {
        r->hellos_paid = now;
        r->hello_at = mono_add(now, mono_before(now, r->hurry_until) ? HURRY_NS / 4 : HELLO_NS);
    }
    for (size_t i = 0; i < r->link_count; i++) {
        const char *reason = relay_link_obstacle(r->links[i]);

        c.link = r->links[i];
        if (relay_link_was_never_usable(c.link))
            r->grace_until = now;
        if (reason != NULL)
            note_obstacle(&c, "", reason);
        else
            membership_each(r->options.membership, check_member, &c);
    }
    if (c.obstacle == NULL && membership_is_unsure(r->options.membership))
        return xstrdup("this node has not heard the other speakers yet");
    return c.obstacle;
}

static void report(struct relay *r, struct mono now, const char *obstacle)
{
    if (mono_is_due(r->trusted_until, now)) {
        r->trusted_until = (struct mono){0};
        r->options.changed(r->options.arg);
    }
    if (obstacle == NULL)
        r->grace_until = mono_add(now, GRACE_NS);
    if (obstacle == NULL ? r->obstacle == NULL
                         : mono_before(now, r->grace_until) ||
                               (r->obstacle != NULL && str_eq(obstacle, r->obstacle)))
        return;
    free(r->obstacle);
    r->obstacle = obstacle != NULL ? xstrdup(obstacle) : NULL;
    if (obstacle == NULL)
        log_info("connection forwarding is active", F_S("op", "forwarding"));
    else
        log_info("connection forwarding is not active", F_S("op", "forwarding"),
                 F_S("reason", obstacle));
    r->options.changed(r->options.arg);
}

/* --- rounds --- */

static void hurry(struct relay *r)
{
    r->hurry_until = mono_add(mono_now(), HURRY_NS);
    timer_in(&r->next_round, 0);
}

static void end_round(struct relay *r)
{
    CLEANUP(xfreep) char *obstacle = NULL;
    const struct mono now = mono_now();
    int64_t pause_ns;

    obstacle = take_census(r, now);
    pause_ns =
        obstacle != NULL && mono_before(now, r->hurry_until) ? FAST_ROUND_NS : RELAY_ROUND_NS;
    for (size_t i = 0; i < r->link_count; i++) {
        if (relay_link_must_write(r->links[i], now) || !mono_is_set(r->surveyed))
            pause_ns = NS_PER_MS;
    }
    timer_in(&r->next_round, pause_ns);
    report(r, now, obstacle);
}

/* The replies come in the order of the links. */
static void on_reply(void *arg, int result, struct rd rest)
{
    struct relay *r = arg;
    struct relay_link **l = r->links;
    bool had_table;

    while (!(*l)->is_running)
        l++;
    had_table = (*l)->has_table;
    relay_link_end_round(*l, mono_now(), result, rest);
    if ((*l)->has_table && !had_table)
        relay_on_network(r);
    if (!rules_channel_is_busy(r->channel))
        end_round(r);
}

static void begin_round(void *arg)
{
    const struct mono now = mono_now();
    struct relay *r = arg;

    timer_in(&r->next_round, RELAY_ROUND_NS); /* unless the round ends sooner */
    if (rules_channel_is_busy(r->channel)) {
        if (mono_sub(now, r->round_began) >= STALL_NS)
            report(r, now,
                   "the rules process does not answer; check whether another program keeps "
                   "nftables busy, or the process steellb-rules is stopped");
        return;
    }
    r->round_began = now;
    if (!mono_is_set(r->surveyed) ||
        mono_sub(now, r->surveyed) >= (r->needs_survey ? RELAY_ROUND_NS / 2 : SURVEY_NS))
        survey(r, now);
    for (size_t i = 0; i < r->link_count; i++) {
        CLEANUP(wr_done) struct wr request = wr_growing();

        relay_link_refresh(r->links[i], r->options.interfaces,
                           membership_address(r->options.membership));
        relay_link_begin_round(r->links[i], now, r->addresses.items, r->addresses.count, &request);
        if (r->links[i]->is_running)
            rules_channel_ask(r->channel, &request, on_reply, r);
    }
    if (!rules_channel_is_busy(r->channel))
        end_round(r);
}

/* --- events --- */

void relay_start(struct relay *r)
{
    if (r == NULL || r->is_started)
        return;
    r->is_started = true;
    r->trusted_until = mono_add(mono_now(), GRACE_NS);
    survey(r, mono_now());
    for (int i = 0; i < 2; i++) { /* the first round reads, and the second one writes */
        begin_round(r);
        (void)rules_channel_wait(r->channel, mono_add(mono_now(), START_WAIT_NS));
    }
}

void relay_on_addresses(struct relay *r)
{
    if (r != NULL)
        r->needs_survey = true;
}

void relay_on_clients(struct relay *r)
{
    if (r == NULL || !r->is_started)
        return;
    r->surveyed = (struct mono){0};
    hurry(r);
}

void relay_on_network(struct relay *r)
{
    if (r == NULL || !r->is_started)
        return;
    r->hello_at = (struct mono){0};
    hurry(r);
}

bool relay_heard(struct relay *r, const uint8_t *bytes, size_t len)
{
    struct rd rd = rd_from(bytes, len);
    struct relay_hello hello;
    const int result = relay_hello_read(&hello, &rd);

    for (size_t i = 0; r != NULL && result == 0 && i < r->link_count; i++) {
        struct relay_link *l = r->links[i];

        if (!l->has_table || !relay_link_reaches(l, r->options.interfaces, &hello.host))
            continue;
        if (relay_fsm_on_hello(&l->fsm, mono_now(), &hello))
            hurry(r);
        if (hello.wants_reply)
            send_hello(r, l, hello.node, false);
    }
    return result != -ENOMSG;
}

const char *relay_obstacle(const struct relay *r)
{
    return r->obstacle;
}

bool relay_is_advertised(const struct relay *r)
{
    return r->obstacle == NULL ||
           (r->other_proxy == NULL && (!r->is_started || mono_is_set(r->trusted_until)));
}

const struct relay_link *relay_link_at(const struct relay *r, size_t i)
{
    return i < r->link_count ? r->links[i] : NULL;
}

static bool can_count(const struct relay *r)
{
    return r->link_count > 0 && r->links[0]->round.memory.has_proxy;
}

bool relay_count_connections(struct relay *r, void (*done)(void *arg), void *arg)
{
    if (can_count(r))
        connection_count_ask(&r->connections, r->addresses.items, r->addresses.count, done, arg);
    return can_count(r);
}

int relay_connections(const struct relay *r)
{
    return can_count(r) ? r->connections.last : -1;
}

struct relay *relay_new(const struct relay_options *options)
{
    struct relay *r = xcalloc(1, sizeof(*r));

    r->options = *options;
    r->channel = rules_process_channel(RULES_RELAY);
    r->obstacle = xstrdup("the speaker has no configuration yet");
    connection_count_init(&r->connections, options->base);
    timer_init(&r->next_round, options->base, LOOP_PRIORITY_USUAL, begin_round, r);
    return r;
}

struct relay *relay_free(struct relay *r)
{
    if (r == NULL)
        return NULL;
    rules_channel_end(r->channel);
    connection_count_done(&r->connections);
    timer_stop(&r->next_round);
    for (size_t i = 0; i < r->link_count; i++)
        free(r->links[i]);
    free(r->links);
    ip_list_done(&r->addresses);
    free(r->obstacle);
    free(r);
    return NULL;
}
