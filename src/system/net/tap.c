/* SPDX-License-Identifier: Apache-2.0 */
#include "net/tap.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "net/ndp_alert.h"
#include "net/packet.h"
#include "net/worker.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <netinet/icmp6.h>
#include <stdlib.h>
#include <string.h>

#define APART_NS (60 * NS_PER_SEC) /* after a flood */

enum { BATCH = 16, FLOOD = PACKET_RING_FRAMES / 2 }; /* frames of a socket, and of the ring */

struct tap {
    struct tap *next;
    struct tap_options options; /* owns the program */
    int fd;
    struct event event;
    bool is_for_nd; /* it has an address filter */
    bool is_listening, is_awaited, stays_apart;
    bool is_shared; /* it receives through the ring */
};

struct taps {
    struct event_base *base;
    struct tap *first;
    struct packet_ring *ring; /* NULL: there is no recorder */
    struct taps_recorder recorder;
    uint32_t ifindex; /* of the ring; 0: none */
    size_t pending;   /* frames that have been collected, and not released */
    struct event readable;
    struct timer timer;
    struct ndp_alert *alert; /* while a tap with an address filter shares the ring */
    struct worker *closer;   /* created on demand */
    struct mono apart_until;
    bool is_dozing, is_polled, must_arrange;
};

/* --- the socket of a tap --- */

static void deliver(const struct tap *t, const uint8_t *buffer, size_t len)
{
    CLEANUP(sanitizer_release) const uint8_t *frame = sanitizer_isolate(buffer, len);

    t->options.received(t->options.arg, frame, len);
}

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    const struct tap *t = arg;
    uint8_t frame[PACKET_FRAME_MAX];

    /* Reading clears an error such as -ENETDOWN. The owner learns of it from netlink. */
    for (int i = 0, n = 0; i < BATCH && n != -EAGAIN && fd == t->fd; i++) {
        n = packet_recv(fd, frame);
        if (n > 0)
            deliver(t, frame, (size_t)n);
    }
}

static void close_fd(void *fd)
{
    fd_closep(fd);
}

/* Closing a packet socket waits for an RCU grace period. */
static void close_later(struct taps *all, int fd)
{
    CLEANUP(err_done) struct err err = {0};
    int *owned;

    if (all->closer == NULL && worker_new(&all->closer, all->base, &err) < 0) {
        fd_closep(&fd);
        return;
    }
    owned = xmalloc(sizeof(*owned));
    *owned = fd;
    worker_do(all->closer, close_fd, free, owned);
}

/* Replaces the previous socket, because a tap cannot be unbound. */
static int open_socket(struct tap *t, bool receives)
{
    const struct tap_options *o = &t->options;
    const int fd = receives && !t->is_for_nd
                       ? packet_open_classic(o->ifindex, o->ethertype, &o->program)
                       : packet_open(o->ifindex, receives ? o->ethertype : 0, o->filter);

    if (fd < 0)
        return fd;
    if (t->fd >= 0) {
        event_del(&t->event);
        if (t->is_for_nd)
            addr_filter_detach(o->filter, t->fd);
        close_later(o->all, t->fd);
    }
    t->fd = fd;
    event_assign(&t->event, o->base, fd, EV_READ | EV_PERSIST, on_readable, t);
    event_priority_set(&t->event, (int)o->priority);
    (void)event_add(&t->event, NULL); /* fails only without memory */
    return 0;
}

/* --- which taps share the ring --- */

static bool may_share(const struct tap *t)
{
    const struct taps *all = t->options.all;

    return all != NULL && all->ifindex == t->options.ifindex && t->is_listening &&
           !t->stays_apart && !mono_is_set(all->apart_until) && packet_ring_is_ethernet(all->ring);
}

static void poll_if_needed(struct taps *all)
{
    bool is_needed = false;

    for (const struct tap *t = all->first; t != NULL && !is_needed; t = t->next)
        is_needed = t->is_shared && (t->is_awaited || !all->is_dozing);
    if (is_needed && !all->is_polled)
        (void)event_add(&all->readable, NULL); /* fails only without memory */
    if (!is_needed && all->is_polled)
        event_del(&all->readable);
    all->is_polled = is_needed;
}

static void on_alert(void *arg)
{
    timer_soon(&((struct taps *)arg)->timer);
}

/* Makes the ring ready for the taps that share it or may do so. Returns false if that fails. */
static bool prepare_ring(struct taps *all)
{
    CLEANUP(xfreep) struct packet_ring_program *programs = NULL;
    size_t count = 0, cap = 0;
    bool needs_alert = false;

    for (const struct tap *t = all->first; t != NULL; t = t->next) {
        if (!t->is_shared && !may_share(t))
            continue;
        programs = array_grow(programs, &cap, count + 1, sizeof(*programs));
        programs[count++] = (struct packet_ring_program){t->options.ethertype, t->options.program};
        needs_alert = needs_alert || t->is_for_nd;
    }
    if (!needs_alert)
        all->alert = ndp_alert_free(all->alert);
    else if (all->alert == NULL)
        all->alert = ndp_alert_new(all->base, all->ifindex, on_alert, all);
    return packet_ring_filter(all->ring, all->recorder.udp, programs, count) == 0 &&
           (!needs_alert || all->alert != NULL);
}

/* A tap whose socket cannot be opened goes on sharing. */
static void separate(struct taps *all)
{
    for (struct tap *t = all->first; t != NULL; t = t->next) {
        if (t->is_shared && !may_share(t))
            t->is_shared = open_socket(t, true) < 0;
    }
    (void)prepare_ring(all); /* the previous filter only admits too much */
    poll_if_needed(all);
}

static void unite(struct taps *all)
{
    for (struct tap *t = all->first; t != NULL; t = t->next) {
        if (t->is_shared || !may_share(t) || !prepare_ring(all))
            continue;
        on_readable(t->fd, EV_READ, t);
        t->is_shared = may_share(t) && open_socket(t, false) == 0;
    }
    poll_if_needed(all);
}

/* For a tap whose socket does not receive yet. */
static bool begins_to_share(struct tap *t)
{
    struct taps *all = t->options.all;

    /* The interface may be a new one with the same index. */
    t->is_shared =
        may_share(t) && packet_ring_bind(all->ring, all->ifindex) == 0 && prepare_ring(all);
    if (t->is_shared)
        poll_if_needed(all);
    return t->is_shared;
}

/* --- reading the ring --- */

static void keep_apart(struct taps *all)
{
    if (!mono_is_set(all->apart_until))
        log_debug("the shared packet socket is overloaded, using separate ones for a minute");
    all->apart_until = mono_add(mono_now(), APART_NS);
    all->must_arrange = true;
}

static bool offer_to_recorder(const struct taps *all, struct packet_ring_frame f)
{
    CLEANUP(sanitizer_release) const uint8_t *bytes = sanitizer_isolate(f.bytes, f.len);

    f.bytes = bytes;
    return all->recorder.take(all->recorder.arg, &f);
}

/* The recorder's frames need no turn of the loop, unless a frame for a tap is ahead of them. */
void taps_collect(struct taps *all)
{
    struct packet_ring_frame f;
    size_t count = all->pending;

    for (; count < PACKET_RING_FRAMES && packet_ring_peek(all->ring, all->pending, &f); count++) {
        const bool is_taken = offer_to_recorder(all, f);

        if (!is_taken && f.is_cut)
            keep_apart(all); /* the sender will repeat it */
        if (is_taken && all->pending == 0)
            packet_ring_release(all->ring);
        else
            all->pending++;
    }
    if (count >= FLOOD)
        keep_apart(all);
    if (all->pending > 0 || all->must_arrange)
        timer_soon(&all->timer);
}

/* A callback may collect, so the frame is released first. */
static void pass_on_oldest(struct taps *all)
{
    uint8_t frame[PACKET_RING_FRAME_MAX];
    struct packet_ring_frame f = {0};

    if (packet_ring_peek(all->ring, 0, &f))
        memcpy(frame, f.bytes, f.len);
    packet_ring_release(all->ring);
    all->pending--;
    for (struct tap *t = all->first; t != NULL && !f.is_cut && !f.is_outgoing; t = t->next) {
        const struct tap_options *o = &t->options;

        if (t->is_shared && o->ifindex == f.ifindex && o->ethertype == f.ethertype &&
            (!t->is_for_nd || addr_filter_accepts(o->filter, frame, f.len)))
            deliver(t, frame, f.len);
    }
}

void taps_flush(struct taps *all)
{
    if (all == NULL || all->ring == NULL)
        return;
    taps_collect(all);
    for (size_t left = all->pending; left > 0; left--)
        pass_on_oldest(all);
    if (all->must_arrange) {
        all->must_arrange = false;
        separate(all);
        unite(all);
    }
    if (all->pending == 0 && !all->must_arrange)
        timer_stop(&all->timer);
}

static void on_timer(void *arg)
{
    taps_flush(arg);
}

static void on_ring(evutil_socket_t, short, void *arg)
{
    struct taps *all = arg;
    struct packet_ring_frame f;

    if (!packet_ring_peek(all->ring, 0, &f))
        packet_ring_clear_error(all->ring);
    taps_flush(all);
}

/* --- the recorder --- */

bool taps_start_recording(struct taps *all, const struct taps_recorder *recorder)
{
    all->ring = packet_ring_new();
    if (all->ring == NULL)
        return false;
    all->recorder = *recorder;
    event_assign(&all->readable, all->base, packet_ring_fd(all->ring), EV_READ | EV_PERSIST,
                 on_ring, all);
    event_priority_set(&all->readable, LOOP_PRIORITY_URGENT);
    return true;
}

static void leave_link(struct taps *all)
{
    all->ifindex = 0;
    separate(all);
    all->alert = ndp_alert_free(all->alert);
}

void taps_stop_recording(struct taps *all)
{
    leave_link(all);
    for (struct tap *t = all->first; t != NULL; t = t->next)
        t->is_shared = false;
    poll_if_needed(all);
    timer_stop(&all->timer);
    all->ring = packet_ring_free(all->ring);
    all->pending = 0;
}

int taps_record_on(struct taps *all, uint32_t ifindex)
{
    int r;

    leave_link(all);
    r = packet_ring_bind(all->ring, ifindex);
    if (r < 0)
        return r;
    all->ifindex = ifindex;
    (void)prepare_ring(all); /* otherwise, the times of arrival are unknown */
    all->must_arrange = true;
    timer_soon(&all->timer);
    return 0;
}

void taps_doze(struct taps *all, bool is_dozing)
{
    if (mono_is_set(all->apart_until) && mono_is_due(all->apart_until, mono_now())) {
        all->apart_until = (struct mono){0};
        all->must_arrange = true;
    }
    taps_collect(all);
    if (is_dozing == all->is_dozing)
        return;
    all->is_dozing = is_dozing;
    poll_if_needed(all);
}

/* --- taps --- */

/* The ring gets Neighbor Discovery for all targets, so that its filter seldom changes. */
static void copy_program(struct tap *t)
{
    static const struct sock_filter nd[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + 6), /* next header */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 4),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + 40), /* type */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_SOLICIT, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ND_NEIGHBOR_ADVERT, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, PACKET_RING_FRAME_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog *p = &t->options.program;
    const struct sock_filter *from = t->is_for_nd ? nd : p->filter;

    p->len = t->is_for_nd ? (unsigned short)ARRAY_SIZE(nd) : p->len;
    p->filter = xcalloc(p->len, sizeof(*from));
    memcpy(p->filter, from, p->len * sizeof(*from));
}

int tap_new(struct tap **ret, const struct tap_options *options)
{
    struct tap *t = xcalloc(1, sizeof(*t));
    int r;

    *t = (struct tap){.options = *options, .fd = -1, .is_for_nd = options->program.len == 0};
    t->is_listening = !t->is_for_nd;
    copy_program(t);
    if (options->all != NULL) {
        t->next = options->all->first;
        options->all->first = t;
    }
    r = open_socket(t, t->is_listening && !begins_to_share(t));
    if (r < 0) {
        tap_free(t);
        return r;
    }
    *ret = t;
    return 0;
}

int tap_listen(struct tap *t)
{
    int r;

    if (t->is_listening)
        return 0;
    t->is_listening = true;
    r = begins_to_share(t) ? 0 : packet_listen(t->fd, t->options.ifindex, t->options.ethertype);
    t->is_listening = r >= 0;
    return r;
}

int tap_send(const struct tap *t, const uint8_t *frame, size_t len)
{
    return packet_send(t->fd, frame, len);
}

void tap_await(struct tap *t, bool is_awaited)
{
    if (is_awaited == t->is_awaited)
        return;
    t->is_awaited = is_awaited;
    if (t->is_shared)
        poll_if_needed(t->options.all);
}

void tap_keep_apart(struct tap *t)
{
    t->stays_apart = true;
    if (t->is_shared)
        separate(t->options.all);
}

struct tap *tap_free(struct tap *t)
{
    struct tap **at;

    if (t == NULL)
        return NULL;
    if (t->options.all != NULL) {
        for (at = &t->options.all->first; *at != t;)
            at = &(*at)->next;
        *at = t->next;
        if (t->is_shared)
            separate(t->options.all);
    }
    if (t->fd >= 0)
        event_del(&t->event);
    packet_close(t->fd, t->options.filter);
    free(t->options.program.filter);
    free(t);
    return NULL;
}

struct taps *taps_new(struct event_base *base)
{
    struct taps *all = xcalloc(1, sizeof(*all));

    all->base = base;
    timer_init(&all->timer, base, LOOP_PRIORITY_URGENT, on_timer, all);
    return all;
}

struct taps *taps_free(struct taps *all)
{
    if (all != NULL)
        worker_free(all->closer);
    free(all);
    return NULL;
}
