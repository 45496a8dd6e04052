/* SPDX-License-Identifier: Apache-2.0 */
#include "bench.h"

#include "../bgp/fake_routers.h"
#include "base/mem.h"
#include "net/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { QUIET_TURNS = 3, STEP_MS = 50 };

static const char *show(struct bench *b, struct text *t)
{
    text_done(&b->shown);
    b->shown = *t;
    *t = (struct text){0};
    return text_str(&b->shown);
}

static void part(struct text *t, const char *between)
{
    if (t->len > 0)
        text_add(t, between);
}

/* --- the routers: BGP --- */

static bool is_of(const struct bgp_peer_view *v, const struct fake_conn *c)
{
    return ip_eq(v->address, c->to) && v->key.port == c->port && str_eq(v->key.vrf, c->device);
}

struct search {
    const char *name; /* search by either `name` or `conn` */
    const struct fake_conn *conn;
    struct peering_peer_view found;
    bool is_found;
};

static void match_conn(void *arg, const struct peering_peer_view *v)
{
    struct search *s = arg;

    if (!is_of(&v->bgp, s->conn))
        return;
    s->found = *v;
    s->is_found = true;
}

static const struct bgp_fsm_options *options_of(struct bench *b, const struct fake_conn *c)
{
    struct search s = {.conn = c};

    peering_each_peer(b->peering, match_conn, &s);
    assert_true(s.is_found);
    return s.found.bgp.options;
}

/* The AS that the node expects of the peer. */
static uint32_t as_of(void *arg, const struct fake_conn *c)
{
    const struct bgp_fsm_options *o = options_of(arg, c);

    switch (o->peer_as) {
    case BGP_AS_IS:
        return o->asn;
    case BGP_AS_INTERNAL:
        return o->my_as;
    case BGP_AS_EXTERNAL:
        return o->my_as + 1;
    }
    return 0;
}

static void on_update(void *arg, const struct fake_conn *c, const uint8_t *bytes, size_t len)
{
    struct bench *b = arg;
    bool ibgp = as_of(b, c) == options_of(b, c)->local_as;
    struct bgp_update_sum sum;
    struct bgp_error e;
    uint32_t announced, withdrawn;

    assert_int_equal(
        bgp_update_check(&sum, bytes + BGP_HEADER_LEN, len - BGP_HEADER_LEN, true, ibgp, &e),
        BGP_UPDATE_GOOD);
    announced = sum.announced[BGP_IPV4] + sum.announced[BGP_IPV6];
    withdrawn = sum.withdrawn[BGP_IPV4] + sum.withdrawn[BGP_IPV6];
    part(&b->heard, "; ");
    text_add(&b->heard, ip_format(c->to).s);
    if (announced > 0)
        text_printf(&b->heard, " +%u", announced);
    if (withdrawn > 0)
        text_printf(&b->heard, " -%u", withdrawn);
    if (sum.end_of_rib[BGP_IPV4] || sum.end_of_rib[BGP_IPV6])
        text_add(&b->heard, " end");
}

static void on_notification(void *arg, const struct fake_conn *c, const struct bgp_error *e)
{
    struct bench *b = arg;

    (void)c;
    b->ceases += e->code == BGP_ERR_CEASE;
}

static bool serve_bgp(struct bench *b)
{
    const struct fake_routers routers = {.as_of = as_of,
                                         .updated = on_update,
                                         .notified = on_notification,
                                         .arg = b,
                                         .hold_s = b->hold_s};

    if (!b->clings)
        fake_tcp_sweep();
    return fake_routers_serve(&routers);
}

/* --- the routers: BFD --- */

static enum bfd_state answer_to(enum bfd_state state)
{
    switch (state) {
    case BFD_ADMIN_DOWN:
        return BFD_DOWN;
    case BFD_DOWN:
        return BFD_INIT;
    case BFD_INIT:
    case BFD_UP:
        return BFD_UP;
    }
    return BFD_DOWN;
}

/* AdminDown is sent repeatedly; record it only once. */
static void note_admin_down(struct bench *b, struct ip from)
{
    CLEANUP(text_done) struct text t = {0};

    text_printf(&t, "%s admin down", ip_format(from).s);
    if (strstr(text_str(&b->heard), text_str(&t)) != NULL)
        return;
    part(&b->heard, "; ");
    text_add(&b->heard, text_str(&t));
}

static bool serve_bfd(struct bench *b)
{
    struct fake_bfd_session s;
    struct bfd_packet p;
    bool any = false;

    while (fake_bfd_take(&s, &p)) {
        const struct bfd_packet answer = {
            .state = answer_to(p.state),
            .final = p.poll,
            .multiplier = 3,
            .my_discriminator = 7,
            .your_discriminator = p.my_discriminator,
            .desired_tx_us = 300000,
            .required_rx_us = 300000,
        };

        any = true;
        if (p.state == BFD_ADMIN_DOWN)
            note_admin_down(b, s.peer);
        if (!b->deaf)
            fake_bfd_answer(&s, &answer);
    }
    return any;
}

/* --- time --- */

void bench_run(struct bench *b)
{
    for (int quiet = 0; quiet < QUIET_TURNS; quiet++) {
        event_base_loop(b->base, EVLOOP_NONBLOCK);
        b->has_ended = b->has_ended || event_base_got_break(b->base);
        if (serve_bgp(b) || serve_bfd(b)) /* the next turn serves the rest */
            quiet = -1;
    }
}

void bench_pass(struct bench *b, int64_t ms)
{
    bench_run(b);
    for (int64_t step; ms > 0; ms -= step) {
        step = ms < STEP_MS ? ms : STEP_MS;
        fake_clock.ns += step * NS_PER_MS;
        bench_run(b);
    }
}

/* --- setup and teardown --- */

static void on_event(void *arg, enum bgp_event event, const char *peer, const char *text)
{
    struct bench *b = arg;

    if (event != BGP_PEER_UP && event != BGP_PEER_DOWN && event != BGP_PEER_NO_BFD)
        return;
    part(&b->told, "; ");
    if (event == BGP_PEER_NO_BFD)
        text_printf(&b->told, "%s lacks BFD", peer);
    else
        text_printf(&b->told, event == BGP_PEER_UP ? "%s up" : "%s down: %s", peer, text);
}

static void on_holder(void *arg, void *holder)
{
    struct bench *b = arg;

    if (b->holder_changed != NULL)
        b->holder_changed(b->arg, holder);
}

void bench_restart(struct bench *b, const struct peering_options *options)
{
    struct peering_options o = *options;
    struct err err = {0};

    b->peering = peering_free(b->peering);
    b->holder_changed = o.holder_changed;
    b->arg = o.arg;
    o.base = b->base;
    o.event = on_event;
    o.holder_changed = on_holder;
    o.arg = b;
    assert_int_equal(peering_new(&b->peering, &o, &err), 0);
}

void bench_begin(struct bench *b, const struct peering_options *options)
{
    *b = (struct bench){.base = loop_new()};
    bench_restart(b, options);
}

void bench_end(struct bench *b)
{
    peering_free(b->peering);
    assert_int_equal(event_base_get_num_events(b->base, EVENT_BASE_COUNT_ACTIVE), 0);
    event_base_free(b->base);
    text_done(&b->told);
    text_done(&b->heard);
    text_done(&b->shown);
    fake_tcp_reset();
    fake_bfd_reset();
    fake_ra_reset();
    fake_interfaces_reset();
}

/* --- texts --- */

const char *bench_told(struct bench *b)
{
    bench_run(b);
    return show(b, &b->told);
}

const char *bench_heard(struct bench *b)
{
    bench_run(b);
    return show(b, &b->heard);
}

static void add_peer(void *arg, const struct peering_peer_view *v)
{
    struct text *t = arg;

    part(t, ", ");
    text_add(t, v->bgp.name);
    if (v->bgp.state != BGP_STATE_ESTABLISHED)
        text_printf(t, ": %s", v->bgp.last_error);
}

const char *bench_peers(struct bench *b)
{
    struct text t = {0};

    bench_run(b);
    peering_each_peer(b->peering, add_peer, &t);
    return show(b, &t);
}

static void match_name(void *arg, const struct peering_peer_view *v)
{
    struct search *s = arg;

    if (!str_eq(v->bgp.name, s->name))
        return;
    s->found = *v;
    s->is_found = true;
}

static bool find(struct bench *b, const char *peer, struct peering_peer_view *ret)
{
    struct search s = {.name = peer};

    peering_each_peer(b->peering, match_name, &s);
    *ret = s.found;
    return s.is_found;
}

struct peering_peer_view bench_view(struct bench *b, const char *peer)
{
    struct peering_peer_view v;

    if (!find(b, peer, &v))
        fail_msg("no peer %s", peer);
    return v;
}

static void add_as(struct text *t, const struct bgp_fsm_options *o)
{
    text_printf(t, " %u", o->my_as);
    if (o->local_as != o->my_as)
        text_printf(t, "/%u", o->local_as);
    switch (o->peer_as) {
    case BGP_AS_IS:
        text_printf(t, ">%u", o->asn);
        return;
    case BGP_AS_INTERNAL:
        text_add(t, ">internal");
        return;
    case BGP_AS_EXTERNAL:
        text_add(t, ">external");
        return;
    }
}

static void add_key(struct text *t, const struct bgp_peer_key *k)
{
    bool numbered = k->address.family != IP_NONE;

    assert_int_equal(numbered, str_empty(k->interface));
    text_add(t, numbered ? ip_format(k->address).s : k->interface);
    if (k->port != 179)
        text_printf(t, ":%u", k->port);
    if (!str_empty(k->vrf))
        text_printf(t, "%%%s", k->vrf);
}

const char *bench_options(struct bench *b, const char *peer)
{
    const struct bgp_peer_view v = bench_view(b, peer).bgp;
    const struct fake_conn *c = bench_conn(b, peer);
    const struct bgp_fsm_options *o = v.options;
    struct text t = {0};

    add_key(&t, &v.key);
    add_as(&t, o);
    text_printf(&t, " ttl %u", c->ttl);
    if (c->min_ttl > 0)
        text_printf(&t, ">=%u", c->min_ttl);
    text_printf(&t, " %u/%u", o->hold_s, o->keepalive_s);
    if (o->connect_s != 0)
        text_printf(&t, " connect %u", o->connect_s);
    text_printf(&t, "%s%s%s", o->family[BGP_IPV4] ? " v4" : "", o->family[BGP_IPV6] ? " v6" : "",
                o->v4_over_v6 ? " 8950" : "");
    text_printf(&t, " id %s", ip_format(ip_v4(o->id)).s);
    if (v.key.source.family != IP_NONE)
        text_printf(&t, " from %s", ip_format(v.key.source).s);
    if (o->graceful)
        text_printf(&t, " graceful %u", o->restart_s);
    if (c->md5[0] != '\0')
        text_printf(&t, " password %s", c->md5);
    return show(b, &t);
}

static size_t number_of(struct bench *b, uint32_t discriminator)
{
    size_t i = 0;

    while (i < b->session_count && b->sessions[i] != discriminator)
        i++;
    if (i == b->session_count) {
        assert_true(b->session_count < BENCH_BFD_MAX);
        b->sessions[b->session_count++] = discriminator;
    }
    return i + 1;
}

const char *bench_bfd(struct bench *b, const char *peer)
{
    struct peering_peer_view v;
    const struct bfd_params *p = &v.bfd.params;
    const struct bfd_key *k = &v.bfd.key;
    struct text t = {0};

    bench_run(b);
    if (!find(b, peer, &v) || !v.has_bfd)
        return "";
    text_printf(&t, "#%zu %s", number_of(b, v.bfd.local_discriminator), ip_format(k->peer).s);
    if (k->local.family != IP_NONE)
        text_printf(&t, " from %s", ip_format(k->local).s);
    if (k->multihop)
        text_add(&t, " multihop");
    else
        text_printf(&t, " dev %u", k->ifindex);
    text_printf(&t, " %u/%u x%u ttl %u%s%s", p->receive_us, p->transmit_us, p->multiplier,
                p->min_ttl, p->echo ? " echo" : "", p->passive ? " passive" : "");
    return show(b, &t);
}

struct line {
    struct text text;
    bool begun; /* it has a peer */
};

static void add_route(void *arg, const struct peering_route_view *v)
{
    const struct bgp_attrs *a = v->attrs;
    struct line *l = arg;

    if (a == NULL)
        return;
    text_printf(&l->text, "%s %s", l->begun ? "," : "", v->peer);
    l->begun = true;
    if (a->has_local_pref)
        text_printf(&l->text, " lp=%u", a->local_pref);
    if (a->med != 0)
        text_printf(&l->text, " med=%u", a->med);
    if (a->prepend != 0)
        text_printf(&l->text, " pp=%u", a->prepend);
    for (size_t i = 0; i < a->community_count; i++)
        text_printf(&l->text, " %s", bgp_community_format(a->communities[i]).s);
    if (a->weight != 0)
        text_printf(&l->text, " weight=%u", a->weight);
}

const char *bench_routes(struct bench *b)
{
    struct peering_range range = {0};
    struct line l = {0};
    struct prefix next;

    while (peering_prefixes(b->peering, &range, &next, 1) > 0) {
        part(&l.text, "\n");
        text_add(&l.text, prefix_format(next).s);
        l.begun = false;
        peering_each_route(b->peering, next, add_route, &l);
        range.after = next;
    }
    return show(b, &l.text);
}

const struct fake_conn *bench_conn(struct bench *b, const char *peer)
{
    const struct bgp_peer_view v = bench_view(b, peer).bgp;

    for (size_t i = fake_tcp.count; i-- > 0;) {
        if (is_of(&v, &fake_tcp.conns[i]))
            return &fake_tcp.conns[i];
    }
    fail_msg("%s has no connection", peer);
    return NULL;
}
