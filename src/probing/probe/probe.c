/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/random.h"
#include "base/timer.h"
#include "net/tap.h"
#include "probe/probe_socket.h"
#include "requests/relay_table_wire.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

enum {
    RUNS_MAX = 256,
    /* Hop tests and paced conflict probes leave room for the probes on which elections depend. */
    BURST_RUNS_MAX = 160,
    /* Above Linux's range of ports for connections (32768 to 60999). Each probe takes another one,
     * as a client does: connection tracking may remember an endpoint that is gone. */
    PORT_FIRST = 61000,
    PORTS = 65536 - PORT_FIRST,
    /* How often a SYN that has returned is repeated. With two next hops, all eight SYNs return in
     * one of 256 probes. */
    REPEATS_MAX = 7,
};

/* Sockets on one interface for one family; they stay open for the next probe. */
struct listener {
    struct listener *next;
    struct prober *prober;
    uint32_t ifindex;
    enum ip_family family;
    struct probe_socket *sock;
    bool is_broken; /* the interface is gone, or down: opened anew for the next probe */
};

struct run {
    struct run *next;
    struct probe_fsm fsm;
    struct probe_source source;
    struct listener *at;
    int port_fd; /* probe_socket_hold_port, while a SYN is unanswered; negative: none */
    unsigned repeats;
    probe_fn fn; /* NULL: cancelled */
    void *arg;
};

struct prober {
    struct event_base *base;
    struct taps *taps; /* may be NULL */
    struct log_limit full_logged;
    struct timer timer;
    struct listener *listeners;
    struct run *runs;
    struct run *ended; /* their callbacks are due in this turn, and may cancel each other */
    size_t run_count;
    uint64_t random;
    uint16_t mark, port;
    int64_t gap_ns;
    arp_turn_fn take_turn; /* NULL: ARP frames are not limited */
    void *turn_arg;
    struct mono next_request, busy_until;
};

/* --- sending --- */

/* A frame that cannot be sent is treated as lost, and retransmitted. */
static void send_frame(const struct run *r, const uint8_t *frame, size_t len)
{
    int e = probe_socket_send(r->at->sock, frame, len);

    r->at->is_broken = r->at->is_broken || (e < 0 && e != -EAGAIN && e != -ENOBUFS);
}

static void send_segment(const struct run *r, enum probe_segment_kind kind)
{
    struct probe_segment s = {
        .kind = kind,
        .to = r->fsm.question.ip,
        .from_port = r->fsm.from_port,
        .to_port = r->fsm.question.port,
        .sequence = r->fsm.sequence,
        .ttl = r->fsm.question.is_balanced ? RELAY_TTL_DONE : 0,
    };
    uint8_t frame[PROBE_FRAME_MAX];

    memcpy(s.to_mac, r->fsm.stations[0], ETH_ALEN);
    send_frame(r, frame, probe_write_segment(frame, &r->source, &s));
}

static void release_port(struct run *r)
{
    fd_closep(&r->port_fd);
    r->port_fd = -1;
}

static void act(struct run *r, enum probe_act what)
{
    struct probe_source source = r->source;
    uint8_t frame[PROBE_FRAME_MAX];

    switch (what) {
    case PROBE_SEND_NOTHING:
        break;
    case PROBE_SEND_REQUEST:
        if (r->fsm.question.is_conflict_probe && !r->fsm.question.keeps_source &&
            source.ip.family == IP_V4)
            source.ip = ip_v4(0);
        send_frame(r, frame, probe_write_request(frame, &source, r->fsm.question.via));
        break;
    case PROBE_SEND_SYN:
        if (r->port_fd < 0)
            r->port_fd = probe_socket_hold_port(r->source.ip, r->fsm.from_port);
        send_segment(r, PROBE_SYN);
        break;
    case PROBE_SEND_RST:
        send_segment(r, PROBE_RST);
        break;
    }
    if (r->fsm.step != PROBE_KNOCKING)
        release_port(r);
}

/* Whether its requests count against --gratuitous-arp-rate. */
static bool is_rate_limited(const struct prober *p, const struct probe_question *q)
{
    return p->take_turn != NULL && q->via.family == IP_V4;
}

static bool is_paced(const struct prober *p, const struct probe_question *q)
{
    return !q->is_conflict_probe || is_rate_limited(p, q);
}

/* Returns an unset time if the request may leave now, or else when to try again. */
static struct mono take_turn(struct prober *p, const struct run *r, struct mono now)
{
    const struct probe_question *q = &r->fsm.question;
    const enum arp_use use = q->is_urgent           ? ARP_USE_WITNESS
                             : q->is_conflict_probe ? ARP_USE_CONFLICT
                                                    : ARP_USE_PROBE;
    struct mono at = {0};

    if (mono_is_set(p->next_request) && mono_before(now, p->next_request))
        at = p->next_request;
    else if (is_rate_limited(p, q))
        at = p->take_turn(p->turn_arg, r->at->ifindex, use, q->via);
    if (p->take_turn != NULL && use == ARP_USE_PROBE && mono_is_set(at))
        p->busy_until = mono_add(at, p->gap_ns);
    return at;
}

static void tick(struct prober *p, struct run *r, struct mono now)
{
    if (is_paced(p, &r->fsm.question) && probe_fsm_requests(&r->fsm, now)) {
        const struct mono at = take_turn(p, r, now);

        if (mono_is_set(at)) {
            r->fsm.due = at;
            return;
        }
        p->next_request = mono_add(now, p->gap_ns);
    }
    act(r, probe_fsm_tick(&r->fsm, now));
}

static void start(struct prober *p, struct run *r, const struct probe_question *q, struct mono now)
{
    r->fsm.from_port =
        q->from_port != 0 ? q->from_port : (uint16_t)(PORT_FIRST + p->port++ % PORTS);
    /* The lower half is below 0xffff, so that the acknowledgement (+1) still has the mark. */
    r->fsm.sequence = (uint32_t)p->mark << 16 | (uint32_t)random_below(&p->random, 0xffff);
    if (q->burst != 0)
        r->fsm.sequence = (uint32_t)p->mark << 16 | (uint32_t)q->burst << 8 | q->place;
    probe_fsm_start(&r->fsm, q, now);
}

/* An ECMP router sends some source ports back to this node, which says nothing about the port. So
 * the SYN is repeated from another one, unless the caller wants to test exactly this path. */
static void repeat_if_returned(struct prober *p, struct run *r, struct mono now)
{
    const struct probe_question q = probe_fsm_next_question(&r->fsm);

    if (r->fsm.step != PROBE_DONE || r->fsm.result != PROBE_RETURNED || r->repeats == REPEATS_MAX)
        return;
    if (ip_eq(q.via, q.ip) || q.burst != 0 || q.from_port != 0 || q.is_balanced)
        return;
    r->repeats++;
    start(p, r, &q, now);
    tick(p, r, now);
}

/* --- the loop --- */

/* A live host answers the first try. Later answers may wait for a round of heartbeats, so that a
 * dead IP does not keep the process awake. */
static bool awaits_ip_frame(const struct run *r)
{
    return r->fsm.tries == 1 && (r->fsm.step == PROBE_KNOCKING ||
                                 (r->fsm.step == PROBE_ASKING && r->at->family == IP_V6));
}

static void await_answers(const struct prober *p)
{
    for (const struct listener *at = p->listeners; at != NULL; at = at->next) {
        const struct run *r = p->runs;

        while (r != NULL && (r->at != at || !awaits_ip_frame(r)))
            r = r->next;
        probe_socket_await(at->sock, r != NULL);
    }
}

static void arm(struct prober *p, struct mono now)
{
    struct mono due = {0};

    for (const struct run *r = p->runs; r != NULL; r = r->next)
        due = mono_earlier(due, r->fsm.step == PROBE_DONE ? now : r->fsm.due);
    timer_at(&p->timer, due);
    await_answers(p);
}

static void work(struct prober *p)
{
    struct mono now = mono_now();
    struct run **at = &p->runs;

    while (*at != NULL) {
        struct run *r = *at;

        if (r->fn != NULL) {
            tick(p, r, now);
            repeat_if_returned(p, r, now);
        }
        if (r->fsm.step != PROBE_DONE && r->fn != NULL) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        r->next = p->ended;
        p->ended = r;
        p->run_count--;
    }
    while (p->ended != NULL) {
        struct run *r = p->ended;

        p->ended = r->next;
        release_port(r);
        if (r->fn != NULL)
            r->fn(r->arg, &r->fsm); /* may add to p->runs */
        free(r);
    }
    arm(p, now);
}

static void on_timer(void *arg)
{
    struct prober *p = arg;

    taps_flush(p->taps); /* an answer that waits in the ring is not late */
    work(p);
}

static void on_heard(void *arg, const struct probe_heard *h)
{
    const struct listener *at = arg;
    struct mono now = mono_now();

    for (struct run *r = at->prober->runs; r != NULL; r = r->next) {
        uint8_t before[sizeof(r->fsm.stations)];

        if (r->at != at)
            continue;
        memcpy(before, r->fsm.stations, sizeof(before));
        act(r, probe_fsm_hear(&r->fsm, h, now));
        if (r->fsm.question.is_thorough && r->fn != NULL &&
            memcmp(before, r->fsm.stations, sizeof(before)) != 0)
            r->fn(r->arg, &r->fsm);
        tick(at->prober, r, now); /* the SYN follows the answer at once */
    }
    arm(at->prober, now);
}

/* --- starting probes --- */

static bool is_used(const struct prober *p, const struct listener *at)
{
    const struct run *r = p->runs;

    while (r != NULL && r->at != at)
        r = r->next;
    return r != NULL;
}

static void close_broken(struct prober *p)
{
    struct listener **at = &p->listeners;

    while (*at != NULL) {
        struct listener *e = *at;

        if (!e->is_broken || is_used(p, e)) {
            at = &e->next;
            continue;
        }
        *at = e->next;
        probe_socket_free(e->sock);
        free(e);
    }
}

static int listener_for(struct prober *p, const struct probe_path *path, struct listener **ret)
{
    enum ip_family family = path->source.ip.family;
    struct probe_socket *sock;
    struct listener *at;
    int r;

    close_broken(p);
    for (at = p->listeners; at != NULL; at = at->next) {
        if (at->ifindex == path->ifindex && at->family == family && !at->is_broken) {
            *ret = at;
            return 0;
        }
    }
    r = probe_socket_new(
        &sock, &(struct probe_socket_options){p->base, p->taps, path->ifindex, family, p->mark});
    if (r < 0)
        return r;
    at = xcalloc(1, sizeof(*at));
    *at = (struct listener){.next = p->listeners,
                            .prober = p,
                            .ifindex = path->ifindex,
                            .family = family,
                            .sock = sock};
    probe_socket_listen(sock, on_heard, at);
    p->listeners = at;
    *ret = at;
    return 0;
}

/* Urgent runs send their requests first, then older ones, or new ones could take every turn. */
static void add_run(struct prober *p, struct run *run, struct mono now)
{
    struct run **end = &p->runs;

    for (; *end != NULL; end = &(*end)->next) {
        if (run->fsm.question.is_urgent && !(*end)->fsm.question.is_urgent)
            break;
        if ((*end)->fn != NULL && probe_fsm_requests(&(*end)->fsm, now))
            tick(p, *end, now);
    }
    run->next = *end;
    *end = run;
    p->run_count++;
    tick(p, run, now);
    arm(p, now);
}

int prober_ask(struct prober *p, const struct probe_path *path, const struct probe_question *q,
               probe_fn fn, void *arg)
{
    struct mono now = mono_now();
    struct listener *at;
    struct run *run;
    int r;

    if ((q->burst != 0 || (q->is_conflict_probe && is_paced(p, q))) &&
        p->run_count >= BURST_RUNS_MAX)
        return -EAGAIN;
    if (p->run_count == RUNS_MAX) {
        if (log_limit_pass(&p->full_logged, now.ns, 60 * NS_PER_SEC))
            log_info("too many probes at once, skipping some", F_S("ip", ip_format(q->ip).s),
                     F_U("limit", RUNS_MAX));
        return -EAGAIN;
    }
    r = listener_for(p, path, &at);
    if (r < 0)
        return r;
    run = xcalloc(1, sizeof(*run));
    run->source = path->source;
    run->at = at;
    run->port_fd = -1;
    run->fn = fn;
    run->arg = arg;
    run->fsm.from = path->source.ip;
    run->fsm.saves_requests = is_rate_limited(p, q) && !q->is_conflict_probe;
    start(p, run, q, now);
    add_run(p, run, now);
    return 0;
}

void prober_cancel(struct prober *p, const void *arg)
{
    for (struct run *r = p->runs; r != NULL; r = r->next) {
        if (r->arg == arg)
            r->fn = NULL; /* removed when the timer fires */
    }
    for (struct run *r = p->ended; r != NULL; r = r->next) {
        if (r->arg == arg)
            r->fn = NULL;
    }
}

/* --- lifecycle --- */

struct prober *prober_new(struct event_base *base)
{
    struct prober *p = xcalloc(1, sizeof(*p));

    p->base = base;
    if (getrandom(&p->random, sizeof(p->random), 0) < 0)
        p->random = (uint64_t)mono_now().ns;
    p->mark = (uint16_t)random_next(&p->random);
    p->port = (uint16_t)random_next(&p->random);
    timer_init(&p->timer, base, LOOP_PRIORITY_USUAL, on_timer, p);
    return p;
}

void prober_share_taps(struct prober *p, struct taps *taps)
{
    p->taps = taps;
}

void prober_set_gap(struct prober *p, int64_t ns)
{
    p->gap_ns = ns;
}

void prober_pace_all_arp(struct prober *p, arp_turn_fn fn, void *arg)
{
    p->take_turn = fn;
    p->turn_arg = arg;
}

struct mono prober_busy_until(const struct prober *p)
{
    return p->busy_until;
}

struct prober *prober_free(struct prober *p)
{
    if (p == NULL)
        return NULL;
    timer_stop(&p->timer);
    while (p->runs != NULL) {
        struct run *r = p->runs;

        p->runs = r->next;
        release_port(r);
        free(r);
    }
    while (p->listeners != NULL) {
        struct listener *at = p->listeners;

        p->listeners = at->next;
        probe_socket_free(at->sock);
        free(at);
    }
    free(p);
    return NULL;
}
