/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BFD engine: listeners, which find the session of a packet; sessions, which carry out the
 * actions of their state machine (bfd_fsm.h) and tell their users; the engine with its users.
 */
#include "bfd/bfd.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/random.h"
#include "base/sanitizer.h"
#include "base/text.h"
#include "bfd/bfd_int.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

DEFINE_CLEANUP(struct bfd_engine, bfd_engine_free);

/*
 * --- listeners ---
 *
 * They find the session of a packet and check it (RFC 5880 section 6.8.6, RFC 5881 sections 3 to 5,
 * RFC 5883 sections 2 to 5).
 *
 * With many fast sessions, waking up for each packet costs most. So a busy socket is polled on
 * every full millisecond, which is also when packets are sent. A packet may then be read a
 * millisecond late, but always before a detection time expires.
 */

enum { DRAIN_BATCHES = 32 }; /* more than a socket buffer of the usual size holds */

enum {
    WAKE_UPS_MAX = 16,   /* with more in as many milliseconds, the socket is polled */
    EMPTY_POLLS_MAX = 4, /* then it is no longer polled */
};
#define POLL_NS NS_PER_MS
#define LOG_NS (60 * NS_PER_SEC)

static bool shares_port(const struct bfd_listener *l, const struct bfd_key *key, bool multihop)
{
    return l->family == key->peer.family && l->multihop == multihop && str_eq(l->vrf, key->vrf) &&
           l->vrf_ifindex == key->vrf_ifindex;
}

/* Whether a session that uses the port `multihop` may have sent the packet. */
static bool is_from(const struct bfd_session *s, const struct bfd_listener *l, bool multihop,
                    const struct bfd_datagram *d)
{
    return !s->ended && s->multihop == multihop && shares_port(l, &s->key, l->multihop) &&
           ip_eq(s->key.peer, d->from);
}

static bool is_interface_right(const struct bfd_session *s, const struct bfd_datagram *d)
{
    return s->key.ifindex == 0 || s->key.ifindex == d->ifindex;
}

/* For the first packets of a peer, which do not have our discriminator yet. */
static struct bfd_session *find_by_address(const struct bfd_listener *l, bool multihop,
                                           const struct bfd_datagram *d)
{
    for (struct bfd_session *s = l->engine->sessions; s != NULL; s = s->next)
        if (is_from(s, l, multihop, d) && is_interface_right(s, d) &&
            (s->key.local.family == IP_NONE || ip_eq(s->key.local, d->to)))
            return s;
    return NULL;
}

/*
 * The two ends may use different ports: FRR uses that of multihop for each eBGP peer with
 * ebgp-multihop or ttl-security, even on the same link. A session that is Down follows a peer on
 * the same link (TTL 255) to its port.
 */
static struct bfd_session *follow_to_port(const struct bfd_listener *l,
                                          const struct bfd_datagram *d)
{
    struct bfd_session *s = d->ttl == BFD_TTL ? find_by_address(l, !l->multihop, d) : NULL;

    if (s == NULL || s->other != l || s->fsm.state != BFD_DOWN)
        return NULL;
    bfd_session_change_port(s);
    return s;
}

static struct bfd_session *find_session(const struct bfd_listener *l, const struct bfd_datagram *d,
                                        const struct bfd_packet *p)
{
    struct bfd_session *s;

    if (p->your_discriminator == 0) {
        s = find_by_address(l, l->multihop, d);
        return s != NULL ? s : follow_to_port(l, d);
    }
    s = map_find(&l->engine->by_discriminator, &p->your_discriminator,
                 sizeof(p->your_discriminator));
    return s != NULL && is_from(s, l, l->multihop, d) ? s : NULL;
}

static enum bfd_drop judge(const struct bfd_session *s, const struct bfd_datagram *d)
{
    if (d->ttl < (s->key.multihop ? s->fsm.params.min_ttl : BFD_TTL))
        return BFD_DROP_TTL;
    if (!is_interface_right(s, d))
        return BFD_DROP_INTERFACE;
    return s->fsm.state == BFD_ADMIN_DOWN ? BFD_DROP_ADMIN_DOWN : BFD_TAKE;
}

/* A packet for a session of an earlier process, which the peer still regards as Up. */
static void note_stale_session(const struct bfd_listener *l, const struct bfd_datagram *d,
                               const struct bfd_packet *p)
{
    struct bfd_session *s = find_by_address(l, l->multihop, d);

    if (s != NULL && p->state == BFD_UP && judge(s, d) == BFD_TAKE)
        bfd_session_note_stale(s, p);
}

/* Some routers, such as BIRD, send multihop packets with a TTL of 64. While the session is Up, such
 * a packet is someone else's. */
static void note_ttl(struct bfd_session *s, enum bfd_drop drop, int ttl)
{
    bool is_refused = drop == BFD_DROP_TTL && s->key.multihop && s->fsm.state != BFD_UP && ttl > 0;

    s->refused_ttl = is_refused ? (uint8_t)ttl : 0;
    if (is_refused && log_limit_pass(&s->limit_ttl, mono_now().ns, LOG_NS))
        log_warn("BFD packets of the peer are refused for their TTL; lower minimumTtl in the "
                 "BFDProfile",
                 F_S("peer", ip_format(s->key.peer).s), F_S("vrf", s->vrf),
                 F_U("ttl", s->refused_ttl), F_U("minimum_ttl", s->fsm.params.min_ttl));
}

static void handle(struct bfd_listener *l, const struct bfd_datagram *d)
{
    CLEANUP(sanitizer_release) const uint8_t *bytes = sanitizer_isolate(d->bytes, d->len);
    struct bfd_engine *e = l->engine;
    struct bfd_session *s = NULL;
    struct bfd_packet p;
    enum bfd_drop drop;

    /* A TTL of 255 proves that the sender is on the link (RFC 5082); else discard the packet
     * unread. */
    drop = l->multihop || d->ttl == BFD_TTL ? bfd_read(&p, bytes, d->len) : BFD_DROP_TTL;
    if (drop == BFD_TAKE) {
        s = find_session(l, d, &p);
        drop = s == NULL ? BFD_DROP_UNKNOWN : judge(s, d);
        if (s == NULL)
            note_stale_session(l, d, &p);
        else
            note_ttl(s, drop, d->ttl);
    }
    e->drops[drop]++;
    if (drop == BFD_TAKE)
        bfd_session_receive(s, &p, d->ifindex);
    else if (s != NULL)
        s->dropped++;
}

/* Returns the number of datagrams. */
static int read_batch(struct bfd_listener *l)
{
    struct bfd_inbox *inbox = &l->engine->inbox;
    int n = bfd_socket_receive(l->fd, inbox);

    for (int i = 0; i < n; i++) {
        struct bfd_datagram d = bfd_socket_datagram(inbox, i);

        handle(l, &d);
    }
    return n;
}

/* Returns whether there was a datagram. */
static bool read_all(struct bfd_listener *l)
{
    int n = read_batch(l);
    bool any = n > 0;

    for (int i = 1; i < DRAIN_BATCHES && n == BFD_BATCH; i++)
        n = read_batch(l);
    return any;
}

/* Reads all packets that have arrived. */
static void bfd_listeners_drain(struct bfd_engine *e)
{
    for (struct bfd_listener *l = e->listeners; l != NULL; l = l->next)
        (void)read_all(l);
}

/* --- listeners: waiting or polling --- */

static void poll_next(struct bfd_listener *l)
{
    const struct timeval delay = delay_from_ns(POLL_NS - mono_now().ns % POLL_NS);

    (void)event_base_update_cache_time(l->engine->base); /* the delay counts from it */
    (void)event_add(&l->poll, &delay);                   /* fails only without memory */
}

static void watch(struct bfd_listener *l)
{
    l->counted_from = mono_now();
    l->wake_ups = 0;
    (void)event_add(&l->readable, NULL); /* fails only without memory */
}

static void on_poll(evutil_socket_t, short, void *arg)
{
    struct bfd_listener *l = arg;

    l->empty_polls = read_all(l) ? 0 : l->empty_polls + 1;
    if (l->empty_polls < EMPTY_POLLS_MAX)
        poll_next(l);
    else
        watch(l);
}

static void count_wake_up(struct bfd_listener *l)
{
    struct mono now = mono_now();

    if (++l->wake_ups < WAKE_UPS_MAX)
        return;
    if (mono_sub(now, l->counted_from) < WAKE_UPS_MAX * POLL_NS) {
        event_del(&l->readable);
        l->empty_polls = 0;
        poll_next(l);
    }
    l->counted_from = now;
    l->wake_ups = 0;
}

/* Level-triggered: the loop calls it again if there is more. */
static void on_readable(evutil_socket_t, short, void *arg)
{
    struct bfd_listener *l = arg;

    (void)read_batch(l);
    count_wake_up(l);
}

/* --- listeners: creation --- */

/* Returns a descriptor or -errno. The socket of the default VRF overlaps with those of all others.
 */
static int listen_beside_own(const struct bfd_engine *e, const struct bfd_key *key, bool multihop,
                             struct err *err)
{
    CLEANUP(xfreep) int *fds = NULL;
    size_t count = 0, cap = 0;

    for (const struct bfd_listener *l = e->listeners; l != NULL; l = l->next) {
        if (l->family != key->peer.family || l->multihop != multihop ||
            str_empty(l->vrf) == str_empty(key->vrf))
            continue;
        fds = array_grow(fds, &cap, count + 1, sizeof(*fds));
        fds[count++] = l->fd;
    }
    return bfd_socket_listen(key->peer.family, multihop, key->vrf, fds, count, err);
}

static struct bfd_listener *listener_new(struct bfd_engine *e, const struct bfd_key *key,
                                         bool multihop, struct err *err)
{
    struct bfd_listener *l;
    int fd = listen_beside_own(e, key, multihop, err);

    if (fd < 0)
        return NULL;
    l = xcalloc(1, sizeof(*l));
    l->engine = e;
    l->family = key->peer.family;
    l->multihop = multihop;
    (void)snprintf(l->vrf, sizeof(l->vrf), "%s", key->vrf); /* of the same size */
    l->vrf_ifindex = key->vrf_ifindex;
    l->fd = fd;
    if (event_assign(&l->readable, e->base, fd, EV_READ | EV_PERSIST, on_readable, l) < 0 ||
        event_assign(&l->poll, e->base, -1, 0, on_poll, l) < 0 ||
        event_priority_set(&l->readable, 0) < 0 || event_priority_set(&l->poll, 0) < 0 ||
        event_add(&l->readable, NULL) < 0) {
        err_set(err, -EINVAL, "BFD socket: event loop");
        close(fd);
        free(l);
        return NULL;
    }
    l->next = e->listeners;
    e->listeners = l;
    return l;
}

/* Returns NULL on failure. */
static struct bfd_listener *bfd_listener_join(struct bfd_engine *e, const struct bfd_key *key,
                                              bool multihop, struct err *err)
{
    struct bfd_listener *l = e->listeners;

    while (l != NULL && !shares_port(l, key, multihop))
        l = l->next;
    if (l == NULL)
        l = listener_new(e, key, multihop, err);
    if (l != NULL)
        l->sessions++;
    return l;
}

/* Accepts NULL. */
static void bfd_listener_leave(struct bfd_listener *l)
{
    struct bfd_listener **at;

    if (l == NULL || --l->sessions > 0)
        return;
    at = &l->engine->listeners;
    while (*at != l)
        at = &(*at)->next;
    *at = l->next;
    event_del(&l->readable);
    event_del(&l->poll);
    close(l->fd);
    free(l);
}

/* --- sessions --- */

#define RETRY_NS NS_PER_SEC
#define CHANGE_LOG_NS (20 * NS_PER_MS)
#define ADMIN_DOWN_NS (2 * NS_PER_SEC) /* at least: sent once a second, and may be lost */

/* When a stale session of the peer has ended: after this time without a packet for it (a peer sends
 * one a second unless Up), or this time after a packet for the new session, since the peer's BGP
 * gets to know a little later; at the latest after the third. */
#define STALE_SILENCE_NS (BFD_SLOW_US * NS_PER_US + 100 * NS_PER_MS)
#define STALE_ANSWERED_NS (200 * NS_PER_MS)
#define STALE_MAX_NS (60 * NS_PER_SEC)

/* A restarted peer is Up again by then: it sends a packet a second, and needs up to three. */
#define RESTART_NS (3 * NS_PER_SEC)

/* --- sessions: sockets --- */

static void warn(struct bfd_session *s, struct mono now, const char *what, struct err *err)
{
    if (log_limit_pass(&s->limit, now.ns, LOG_NS))
        log_warn(what, F_S("peer", ip_format(s->key.peer).s), F_S("vrf", s->vrf),
                 F_S("cause", err_text(err)));
    err_done(err);
}

/* Also listens at the other port, see follow_to_port. The session works without it. */
static void listen_at_other(struct bfd_session *s)
{
    CLEANUP(err_done) struct err ignored = {0};

    s->other = bfd_listener_join(s->engine, &s->key, !s->multihop, &ignored);
}

static void listen_again(struct bfd_session *s, struct mono now)
{
    struct err err = {0};

    s->retry = (struct mono){0};
    s->listener = bfd_listener_join(s->engine, &s->key, s->multihop, &err);
    if (s->listener != NULL) {
        listen_at_other(s);
        return;
    }
    s->retry = mono_add(now, RETRY_NS);
    warn(s, now, "BFD cannot receive", &err);
}

static bool dial_again(struct bfd_session *s, struct mono now)
{
    struct err err = {0};

    s->fd = bfd_socket_dial(&s->key, s->multihop, &s->port, &s->engine->random, &s->local, &err);
    if (s->fd >= 0)
        return true;
    s->fd = -1;
    warn(s, now, "BFD cannot send", &err);
    return false;
}

static void send_packet(struct bfd_session *s, struct mono now, bool final)
{
    const struct bfd_packet p = bfd_fsm_packet(&s->fsm, final);
    uint8_t bytes[BFD_PACKET_LEN];
    ssize_t n;

    if (s->fd < 0 && !dial_again(s, now))
        return;
    bfd_write(bytes, &p);
    n = send(s->fd, bytes, sizeof(bytes), 0);
    /* ECONNREFUSED is the ICMP answer to an earlier packet; this one was not sent. */
    if (n < 0 && errno == ECONNREFUSED)
        n = send(s->fd, bytes, sizeof(bytes), 0);
    if (n >= 0) {
        s->control_out++;
    } else if (errno != EAGAIN && errno != ENOBUFS && errno != ECONNREFUSED) {
        /* The next packet opens a new socket: address, route or interface may have changed. */
        close(s->fd);
        s->fd = -1;
    }
}

/* Our Required Min Echo RX. The kernel returns echoes only if the interface forwards. */
static uint32_t echo_offer(const struct bfd_session *s)
{
    bool forwards = bfd_socket_forwards(s->key.peer.family, s->key.ifindex);

    return forwards ? s->fsm.params.echo_us : 0;
}

/* --- sessions: telling the users --- */

static void tell(struct bfd_session *s, bool up, const char *diagnostic)
{
    for (struct bfd_user *u = s->users; u != NULL; u = u->next) {
        if (u->gone || (!up && !u->told))
            continue;
        u->late = false;
        u->told = up;
        s->notifications++;
        u->fn(u->arg, up, diagnostic);
    }
}

/* Logs changes from and to Up at level info, with a rate limit, since the peer can cause any
 * number. */
static void log_change(struct bfd_session *s)
{
    const struct bfd_fsm *f = &s->fsm;
    const char *cause = bfd_diag_name(f->diag);

    if (f->state != BFD_UP && f->from != BFD_UP)
        log_debug("BFD session", F_S("peer", ip_format(s->key.peer).s), F_S("vrf", s->vrf),
                  F_S("state", bfd_state_name(f->state)), F_S("cause", cause));
    else if (log_limit_pass(&s->limit_change, f->since.ns, CHANGE_LOG_NS))
        log_info("BFD session", F_S("peer", ip_format(s->key.peer).s), F_S("vrf", s->vrf),
                 F_S("state", bfd_state_name(f->state)), F_S("from", bfd_state_name(f->from)),
                 F_S("cause", cause));
}

/*
 * Whether the peer has started a new session although the path works: it sends Down without a
 * failure as the reason. Its process was restarted, or it replaced the session, as FRR does when
 * BGP comes up after BFD. BGP must not end because of that.
 */
static bool is_restarted(const struct bfd_packet *p)
{
    return p->state == BFD_DOWN && (p->diag == BFD_DIAG_NONE || p->diag == BFD_DIAG_NEIGHBOR_DOWN);
}

static void tell_down(struct bfd_session *s)
{
    s->down_at = (struct mono){0};
    tell(s, false, bfd_diag_name(s->fsm.down_diag));
}

static void note_change(struct bfd_session *s, unsigned acts)
{
    s->downs += s->fsm.from == BFD_UP ? 1 : 0;
    s->ups += (acts & BFD_ACT_UP) != 0 ? 1 : 0;
    log_change(s);
    bfd_session_update_echo(s);
    if ((acts & BFD_ACT_UP) != 0) {
        s->down_at = (struct mono){0};
        tell(s, true, bfd_diag_name(s->fsm.diag));
    }
    if ((acts & BFD_ACT_DOWN) == 0)
        return;
    if (s->peer_restarted)
        s->down_at = mono_add(s->fsm.since, RESTART_NS);
    else
        tell_down(s);
}

/* --- sessions: timer and actions --- */

/* While a user waits for the end of a stale session, the new one sends nothing. Otherwise BFD would
 * be Up before BGP, and FRR 8.4 then replaces its first session: see is_restarted. */
static bool only_listens(const struct bfd_session *s)
{
    return s->awaited && mono_is_set(s->stale_until);
}

static struct mono deadline_of(const struct bfd_session *s)
{
    struct mono t = mono_earlier(s->retry, s->ends);

    t = mono_earlier(t, mono_earlier(s->stale_until, s->down_at));
    return only_listens(s) ? t : mono_earlier(t, bfd_fsm_deadline(&s->fsm));
}

/* Sets the timer if the deadline is earlier than before. A later deadline does not change it: the
 * timer then expires early, which costs less than setting it with every packet. */
static void arm(struct bfd_session *s)
{
    struct mono deadline = deadline_of(s);
    struct timeval delay;

    if (s->ended || !mono_is_set(deadline) ||
        (mono_is_set(s->armed) && !mono_before(deadline, s->armed)))
        return;
    s->armed = deadline;
    /* The loop adds the delay to its cached time. Update that, else the timer would expire early,
     * and sessions would not share the wake-up at a full millisecond. */
    (void)event_base_update_cache_time(s->engine->base);
    delay = delay_from_ns(mono_sub(deadline, mono_now()));
    (void)event_add(&s->timer, &delay); /* fails only without memory */
}

static void end(struct bfd_session *s)
{
    s->ended = true;
    event_del(&s->timer);
    (void)map_del(&s->engine->by_discriminator, &s->fsm.discriminator,
                  sizeof(s->fsm.discriminator));
    event_active(&s->engine->soon, EV_TIMEOUT, 0);
}

/* Carries out actions of the state machine, and sets the timer. */
static void bfd_session_perform(struct bfd_session *s, struct mono now, unsigned acts)
{
    if (only_listens(s))
        acts &= BFD_ACT_CHANGED;
    if ((acts & BFD_ACT_UP) != 0)
        s->fsm.echo_rx_us = echo_offer(s); /* forwarding may have been enabled */
    if ((acts & BFD_ACT_FINAL) != 0)
        send_packet(s, now, true);
    if ((acts & BFD_ACT_SEND) != 0) {
        send_packet(s, now, false);
        bfd_fsm_sent(&s->fsm, now);
    }
    if ((acts & BFD_ACT_ECHO) != 0) {
        bfd_session_send_echo(s);
        bfd_fsm_echo_sent(&s->fsm, now);
    }
    if ((acts & BFD_ACT_CHANGED) != 0)
        note_change(s, acts);
    arm(s);
}

static void on_echo(evutil_socket_t, short, void *arg)
{
    struct bfd_session *s = arg;

    if (bfd_session_read_echo(s))
        bfd_session_perform(s, mono_now(), 0);
}

static void on_timer(evutil_socket_t, short, void *arg)
{
    struct bfd_session *s = arg;
    struct mono now = mono_now();

    s->armed = (struct mono){0};
    /* Before a detection time expires, read the packets that have arrived. */
    if (!mono_before(now, mono_earlier(s->fsm.silent, s->fsm.echo_silent))) {
        bfd_listeners_drain(s->engine);
        (void)bfd_session_read_echo(s); /* the timer is set below */
    }
    if (s->ended)
        return;
    if (mono_is_due(s->ends, now)) {
        end(s);
        return;
    }
    if (mono_is_due(s->retry, now))
        listen_again(s, now);
    if (mono_is_due(s->stale_until, now)) {
        s->stale_until = (struct mono){0};
        event_active(&s->engine->soon, EV_TIMEOUT, 0);
    }
    if (mono_is_due(s->down_at, now))
        tell_down(s);
    bfd_session_perform(s, now, only_listens(s) ? 0 : bfd_fsm_tick(&s->fsm, now));
}

void bfd_session_receive(struct bfd_session *s, const struct bfd_packet *p, uint32_t ifindex)
{
    struct mono now = mono_now();

    s->control_in++;
    s->seen_ifindex = ifindex;
    if (mono_is_set(s->stale_until))
        s->stale_until = mono_earlier(s->stale_until, mono_add(now, STALE_ANSWERED_NS));
    if (only_listens(s)) {
        arm(s);
        return;
    }
    s->peer_restarted = is_restarted(p);
    bfd_session_perform(s, now, bfd_fsm_receive(&s->fsm, now, p));
    s->peer_restarted = false;
}

void bfd_session_change_port(struct bfd_session *s)
{
    struct bfd_listener *other = s->other;

    s->other = s->listener;
    s->listener = other;
    s->multihop = !s->multihop;
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
    if (log_limit_pass(&s->limit_change, mono_now().ns, CHANGE_LOG_NS))
        log_info("BFD uses the port of the peer", F_S("peer", ip_format(s->key.peer).s),
                 F_S("vrf", s->vrf), F_U("port", s->multihop ? BFD_MULTIHOP_PORT : BFD_PORT));
}

void bfd_session_note_stale(struct bfd_session *s, const struct bfd_packet *p)
{
    uint32_t rx_us = s->fsm.params.receive_us;
    uint32_t interval_us = p->desired_tx_us > rx_us ? p->desired_tx_us : rx_us;
    struct mono until = mono_add(mono_now(), STALE_SILENCE_NS + interval_us * NS_PER_US);

    if (mono_is_set(s->stale_until))
        s->stale_until = mono_earlier(until, mono_add(s->born, STALE_MAX_NS));
}

/* --- sessions: changes by users --- */

static void bfd_session_change(struct bfd_session *s, const struct bfd_params *params)
{
    struct mono now = mono_now();
    unsigned acts = bfd_fsm_change(&s->fsm, now, params);

    acts |= bfd_fsm_offer_echo(&s->fsm, echo_offer(s));
    bfd_session_update_echo(s);
    bfd_session_perform(s, now, acts);
}

/* Sets the session to AdminDown. */
static void bfd_session_hold(struct bfd_session *s)
{
    struct mono now = mono_now();

    bfd_session_perform(s, now, bfd_fsm_admin_down(&s->fsm, now));
}

/* Sends AdminDown for a detection time, so that the peer gets it (RFC 5880 section 6.8.16). */
static void bfd_session_leave(struct bfd_session *s)
{
    struct mono now = mono_now();
    int64_t detect_ns = bfd_fsm_remote_detect_ns(&s->fsm);

    if (detect_ns == 0) {
        end(s);
        return;
    }
    s->ends = mono_add(now, detect_ns > ADMIN_DOWN_NS ? detect_ns : ADMIN_DOWN_NS);
    bfd_session_perform(s, now, bfd_fsm_admin_down(&s->fsm, now));
}

/* Resumes a session that a user joined before it ended. */
static void bfd_session_return(struct bfd_session *s)
{
    struct mono now = mono_now();

    s->ends = (struct mono){0};
    if (!s->engine->held)
        bfd_session_perform(s, now, bfd_fsm_admin_up(&s->fsm, now));
}

/* --- sessions: creation --- */

static uint32_t unused_discriminator(struct bfd_engine *e)
{
    uint32_t d;

    do
        d = (uint32_t)random_next(&e->random);
    while (d == 0 || map_find(&e->by_discriminator, &d, sizeof(d)) != NULL);
    return d;
}

static struct bfd_session *bfd_session_new(struct bfd_engine *e, const struct bfd_key *key,
                                           const struct bfd_params *params)
{
    struct bfd_session *s = xcalloc(1, sizeof(*s));
    struct mono now = mono_now();

    s->engine = e;
    s->key = *key;
    (void)snprintf(s->vrf, sizeof(s->vrf), "%s", key->vrf != NULL ? key->vrf : "");
    s->key.vrf = s->vrf;
    s->multihop = key->multihop;
    s->fd = s->echo_fd = -1;
    s->echo_readable = on_echo;
    s->echo_cookie = random_next(&e->random);
    (void)event_assign(&s->timer, e->base, -1, EV_TIMEOUT, on_timer, s); /* fails for bad flags */
    (void)event_priority_set(&s->timer, 0); /* fails for an active event */
    bfd_fsm_init(&s->fsm, params, unused_discriminator(e), random_next(&e->random), now);
    s->fsm.echo_rx_us = echo_offer(s);
    s->born = now;
    s->stale_until = mono_add(now, STALE_SILENCE_NS);
    (void)map_put(&e->by_discriminator, &s->fsm.discriminator, sizeof(s->fsm.discriminator), s);
    s->next = e->sessions;
    e->sessions = s;
    listen_again(s, now);
    if (e->held)
        bfd_session_hold(s);
    arm(s);
    return s;
}

static struct bfd_session *bfd_session_free(struct bfd_session *s)
{
    if (s == NULL)
        return NULL;
    while (s->users != NULL) {
        struct bfd_user *u = s->users;

        s->users = u->next;
        free(u);
    }
    event_del(&s->timer);
    bfd_session_close_echo(s);
    bfd_listener_leave(s->listener);
    bfd_listener_leave(s->other);
    if (s->fd >= 0)
        close(s->fd);
    (void)map_del(&s->engine->by_discriminator, &s->fsm.discriminator,
                  sizeof(s->fsm.discriminator)); /* no effect if `end` did it */
    free(s);
    return NULL;
}

/* --- the engine --- */

/* Frees users that have left, and makes the calls that users wait for. */
static void update_users(struct bfd_session *s)
{
    struct bfd_user **at = &s->users;

    while (*at != NULL) {
        struct bfd_user *u = *at;

        if (u->gone) {
            *at = u->next;
            free(u);
            continue;
        }
        if (u->late && s->fsm.state == BFD_UP) {
            u->told = true;
            s->notifications++;
            u->fn(u->arg, true, "");
        }
        u->late = false;
        if (u->stale_end != NULL && !mono_is_set(s->stale_until))
            TAKE(u->stale_end)(u->arg);
        at = &u->next;
    }
}

static void on_soon(evutil_socket_t, short, void *arg)
{
    struct bfd_engine *e = arg;
    struct bfd_session **at = &e->sessions;

    for (struct bfd_session *s = e->sessions; s != NULL; s = s->next)
        update_users(s);
    while (*at != NULL) {
        struct bfd_session *s = *at;

        if (s->ended && s->users == NULL) {
            *at = s->next;
            bfd_session_free(s);
        } else {
            at = &s->next;
        }
    }
}

int bfd_engine_new(struct bfd_engine **ret, struct event_base *base, struct err *err)
{
    CLEANUP(bfd_engine_freep) struct bfd_engine *e = xcalloc(1, sizeof(*e));

    e->base = base;
    if (event_assign(&e->soon, base, -1, 0, on_soon, e) < 0 || event_priority_set(&e->soon, 0) < 0)
        return err_set(err, -EINVAL, "BFD: event loop");
    if (getrandom(&e->random, sizeof(e->random), 0) != sizeof(e->random))
        return err_set(err, -EIO, "BFD: no random numbers");
    *ret = TAKE(e);
    return 0;
}

struct bfd_engine *bfd_engine_free(struct bfd_engine *e)
{
    if (e == NULL)
        return NULL;
    while (e->sessions != NULL) {
        struct bfd_session *s = e->sessions;

        e->sessions = s->next;
        bfd_session_free(s);
    }
    event_del(&e->soon);
    map_done(&e->by_discriminator);
    free(e);
    return NULL;
}

static bool is_session(const struct bfd_session *s, const struct bfd_key *key)
{
    return !s->ended && ip_eq(s->key.peer, key->peer) && ip_eq(s->key.local, key->local) &&
           s->key.ifindex == key->ifindex && s->key.multihop == key->multihop &&
           s->key.vrf_ifindex == key->vrf_ifindex &&
           strcmp(s->vrf, key->vrf != NULL ? key->vrf : "") == 0;
}

struct bfd_user *bfd_join(struct bfd_engine *e, const struct bfd_key *key,
                          const struct bfd_params *params, bfd_fn fn, void *arg)
{
    struct bfd_user *u = xcalloc(1, sizeof(*u));
    struct bfd_session *s = e->sessions;

    while (s != NULL && !is_session(s, key))
        s = s->next;
    *u = (struct bfd_user){.fn = fn, .arg = arg};
    if (s == NULL) {
        s = bfd_session_new(e, key, params);
    } else {
        if (mono_is_set(s->ends))
            bfd_session_return(s);
        bfd_session_change(s, params);
        u->late = s->fsm.state == BFD_UP;
    }
    u->session = s;
    u->next = s->users;
    s->users = u;
    if (u->late)
        event_active(&e->soon, EV_TIMEOUT, 0);
    return u;
}

void bfd_change(struct bfd_user *u, const struct bfd_params *params)
{
    bfd_session_change(u->session, params);
}

void bfd_on_stale_end(struct bfd_user *u, void (*fn)(void *arg))
{
    u->stale_end = fn;
    u->session->awaited = true;
    event_active(&u->session->engine->soon, EV_TIMEOUT, 0);
}

static void ignore(void *, bool, const char *)
{
}

void bfd_mute(struct bfd_user *u)
{
    u->fn = ignore;
    u->stale_end = NULL;
}

void bfd_leave(struct bfd_user *u)
{
    struct bfd_session *s = u->session;

    u->gone = true;
    event_active(&s->engine->soon, EV_TIMEOUT, 0);
    for (const struct bfd_user *other = s->users; other != NULL; other = other->next)
        if (!other->gone)
            return;
    bfd_session_leave(s);
}

void bfd_admin_down(struct bfd_engine *e)
{
    e->held = true;
    for (struct bfd_session *s = e->sessions; s != NULL; s = s->next)
        if (!s->ended)
            bfd_session_hold(s);
}

/* --- views --- */

static uint32_t to_us(int64_t ns)
{
    return ns / NS_PER_US < UINT32_MAX ? (uint32_t)(ns / NS_PER_US) : UINT32_MAX;
}

bool bfd_view(const struct bfd_user *u, struct bfd_view *ret)
{
    const struct bfd_session *s = u->session;
    const struct bfd_fsm *f = &s->fsm;

    if (u->gone)
        return false;
    *ret = (struct bfd_view){.key = s->key,
                             .params = f->params,
                             .state = f->state,
                             .remote_state = f->remote.state,
                             .since = f->since,
                             .diagnostic = bfd_diag_name(f->down_diag),
                             .local_discriminator = f->discriminator,
                             .remote_discriminator = f->remote.discriminator,
                             .transmit_us = bfd_fsm_transmit_us(f),
                             .detect_us = to_us(bfd_fsm_detect_ns(f)),
                             .remote_receive_us = f->remote.rx_us,
                             .remote_transmit_us = f->remote.tx_us,
                             .remote_echo_us = f->remote.echo_us,
                             .remote_multiplier = f->remote.multiplier,
                             .refused_ttl = s->refused_ttl,
                             .control_in = s->control_in,
                             .control_out = s->control_out,
                             .echo_in = s->echo_in,
                             .echo_out = s->echo_out,
                             .ups = s->ups,
                             .downs = s->downs,
                             .notifications = s->notifications,
                             .dropped = s->dropped};
    ret->key.multihop = s->multihop;
    if (s->local.family != IP_NONE)
        ret->key.local = s->local;
    return true;
}

void bfd_engine_each_drop(const struct bfd_engine *e, bfd_drop_fn fn, void *arg)
{
    for (int i = BFD_TAKE + 1; i < BFD_DROPS; i++)
        if (e->drops[i] > 0)
            fn(arg, bfd_drop_name((enum bfd_drop)i), e->drops[i]);
}
