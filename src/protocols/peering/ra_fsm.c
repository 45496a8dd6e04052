/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Router discovery on one interface: messages, then the state machine. Its state follows from
 * `running` and the list of known routers.
 *
 *   state      event                               next       done
 *   stopped    ra_fsm_start                        searching  quick advertisements, solicit
 *   searching  advertisement                       found      it is the router; answer
 *   found      advertisement of the router         found      restart its timer
 *   found      advertisement of a new sender       found      that is the router now; answer
 *   found      router silent for 30 s, or longer   silent     solicit every second
 *              if its lifetime is longer
 *   silent     advertisement of the router         found      restart its timer
 *   silent     5 s without an answer               found or   forget it; the one that appeared
 *                                                  searching  before it is the router, if any
 *   running    solicitation                        unchanged  answer
 *   running    ra_fsm_start (another address)      unchanged  quick advertisements
 *   running    ra_fsm_stop                         stopped    forget all routers
 *
 * Quick advertisements: four, a second apart; each with a solicitation while no router is known, so
 * that a peer that advertises rarely is found at once. Afterwards we advertise about every 10 s. To
 * answer is to advertise within half a second, but at least 3 s after the last time (RFC 4861
 * section 6.2.6).
 */
#include "peering/ra_fsm.h"

#include "base/random.h"
#include "base/sanitizer.h"
#include "base/wire.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

/* --- messages --- */

enum {
    TYPE_SOLICITATION = 133,
    TYPE_ADVERTISEMENT = 134,
    OPTION_SOURCE_MAC = 1,
    CURRENT_HOP_LIMIT = 64, /* for hosts to use */
};

static void read_options(struct rd *r, struct ra_message *m)
{
    while (r->left > 0) {
        uint8_t type = rd_u8(r);
        uint8_t units = rd_u8(r); /* length in units of 8 bytes, including these two */

        if (units == 0) {
            r->bad = true;
            return;
        }
        rd_skip(r, (size_t)units * 8 - 2);
        m->has_source_mac = m->has_source_mac || type == OPTION_SOURCE_MAC;
    }
}

int ra_read(struct ra_message *ret, const uint8_t *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len);
    struct ra_message m = {0};
    uint8_t type = rd_u8(&r), code = rd_u8(&r);

    rd_skip(&r, 2); /* checksum */
    if (r.bad)
        return -EBADMSG;
    if (type != TYPE_SOLICITATION && type != TYPE_ADVERTISEMENT)
        return -ENOMSG;
    m.kind = type == TYPE_SOLICITATION ? RA_SOLICITATION : RA_ADVERTISEMENT;
    rd_skip(&r, 2); /* reserved; or hop limit and flags, for hosts */
    m.lifetime_s = rd_u16(&r);
    if (m.kind == RA_SOLICITATION)
        m.lifetime_s = 0; /* reserved */
    else
        rd_skip(&r, 4 + 4); /* reachable time, retransmission timer */
    read_options(&r, &m);
    if (!rd_done(&r) || code != 0)
        return -EBADMSG;
    *ret = m;
    return 0;
}

size_t ra_write(uint8_t ret[RA_WRITE_MAX], enum ra_kind kind, const uint8_t *mac)
{
    struct wr w = wr_to(ret, RA_WRITE_MAX);

    wr_u8(&w, kind == RA_SOLICITATION ? TYPE_SOLICITATION : TYPE_ADVERTISEMENT);
    wr_u8(&w, 0);
    wr_u16(&w, 0); /* checksum */
    if (kind == RA_SOLICITATION) {
        wr_u32(&w, 0);
    } else {
        wr_u8(&w, CURRENT_HOP_LIMIT);
        wr_u8(&w, 0);  /* no flags */
        wr_u16(&w, 0); /* lifetime: no default router */
        wr_u32(&w, 0); /* reachable time: unspecified */
        wr_u32(&w, 0); /* retransmission timer: unspecified */
    }
    if (mac != NULL) {
        wr_u8(&w, OPTION_SOURCE_MAC);
        wr_u8(&w, 1);
        wr_bytes(&w, mac, RA_MAC_LEN);
    }
    assert(!w.bad);
    return w.len;
}

/* --- start and stop --- */

#define RA_SILENCE_NS (30 * NS_PER_SEC) /* three intervals of FRR */
#define RA_GRACE_NS (5 * NS_PER_SEC)    /* an answer may take 3.5 s (RFC 4861 section 6.2.6) */
#define QUICK_COUNT 4
#define QUICK_NS (1 * NS_PER_SEC)
#define INTERVAL_NS (10 * NS_PER_SEC)
#define JITTER_NS (1 * NS_PER_SEC) /* subtracted, so that nodes do not send at the same time */
#define ANSWER_DELAY_NS (500 * NS_PER_MS) /* MAX_RA_DELAY_TIME (RFC 4861 section 10) */
#define ANSWER_GAP_NS (3 * NS_PER_SEC)    /* MIN_DELAY_BETWEEN_RAS */
#define SOLICIT_GAP_NS (1 * NS_PER_SEC)

void ra_fsm_init(struct ra_fsm *f, uint64_t seed)
{
    *f = (struct ra_fsm){.random = seed};
}

void ra_fsm_start(struct ra_fsm *f, struct ip own, struct mono now)
{
    f->running = true;
    f->own = own;
    f->quick_left = QUICK_COUNT;
    f->advertise_at = now;
    f->solicited = (struct mono){0};
}

void ra_fsm_stop(struct ra_fsm *f)
{
    f->running = false;
    f->sender_count = 0;
    f->advertised = f->advertise_at = f->solicited = (struct mono){0};
}

/* --- known routers --- */

static const struct ra_sender *newest(const struct ra_fsm *f)
{
    const struct ra_sender *found = NULL;

    for (size_t i = 0; i < f->sender_count; i++) {
        if (found == NULL || f->senders[i].appeared > found->appeared)
            found = &f->senders[i];
    }
    return found;
}

struct ip ra_fsm_router(const struct ra_fsm *f)
{
    const struct ra_sender *s = newest(f);

    return s != NULL ? s->ip : (struct ip){0};
}

struct ip ra_fsm_router_after(const struct ra_fsm *f, struct ip router)
{
    const struct ra_sender *found = NULL;
    uint64_t before = 0;

    for (size_t i = 0; i < f->sender_count; i++) {
        if (ip_eq(f->senders[i].ip, router))
            before = f->senders[i].appeared;
    }
    for (size_t i = 0; i < f->sender_count; i++) {
        const struct ra_sender *s = &f->senders[i];

        if (s->appeared < before && (found == NULL || s->appeared > found->appeared))
            found = s;
    }
    return found != NULL ? found->ip : ra_fsm_router(f);
}

static struct mono gone_at(const struct ra_sender *s)
{
    return mono_add(s->silent_at, RA_GRACE_NS);
}

static void remove_sender(struct ra_fsm *f, size_t i)
{
    f->sender_count--;
    memmove(&f->senders[i], &f->senders[i + 1], (f->sender_count - i) * sizeof(f->senders[0]));
}

static void remove_gone(struct ra_fsm *f, struct mono now)
{
    for (size_t i = f->sender_count; i-- > 0;) {
        if (mono_is_due(gone_at(&f->senders[i]), now))
            remove_sender(f, i);
    }
}

/* Makes room for one more: removes the one that expires first, but never the newest. */
static void make_room(struct ra_fsm *f)
{
    const struct ra_sender *keep = newest(f);
    size_t oldest = f->sender_count;

    if (f->sender_count < RA_SENDERS_MAX)
        return;
    for (size_t i = 0; i < f->sender_count; i++) {
        if (&f->senders[i] != keep &&
            (oldest == f->sender_count ||
             mono_before(f->senders[i].silent_at, f->senders[oldest].silent_at)))
            oldest = i;
    }
    remove_sender(f, oldest);
}

static struct ra_sender *find_sender(struct ra_fsm *f, struct ip ip)
{
    for (size_t i = 0; i < f->sender_count; i++) {
        if (ip_eq(f->senders[i].ip, ip))
            return &f->senders[i];
    }
    return NULL;
}

static void advertise_soon(struct ra_fsm *f, struct mono now)
{
    struct mono at = mono_add(now, (int64_t)random_below(&f->random, ANSWER_DELAY_NS));

    if (mono_is_set(f->advertised) && mono_before(at, mono_add(f->advertised, ANSWER_GAP_NS)))
        at = mono_add(f->advertised, ANSWER_GAP_NS);
    if (mono_before(at, f->advertise_at))
        f->advertise_at = at;
}

/* A lifetime of 0 does not mean that the router is gone, only that it is no default router, as in
 * our own advertisements. */
static void hear_router(struct ra_fsm *f, struct ip from, uint16_t lifetime_s, struct mono now)
{
    int64_t lifetime_ns = lifetime_s * NS_PER_SEC;
    struct ra_sender *s = find_sender(f, from);

    if (s == NULL) {
        make_room(f);
        s = &f->senders[f->sender_count++];
        *s = (struct ra_sender){.ip = from, .appeared = ++f->appearances};
        advertise_soon(f, now); /* it has probably just started, and needs our address */
    }
    s->silent_at = mono_add(now, lifetime_ns > RA_SILENCE_NS ? lifetime_ns : RA_SILENCE_NS);
}

static enum ra_result hear_valid(struct ra_fsm *f, const struct ra_message *m, struct ip from,
                                 struct mono now)
{
    bool unspecified = from.hi == 0 && from.lo == 0;

    switch (m->kind) {
    case RA_ADVERTISEMENT:
        if (!ip_is_link_local(from))
            return RA_DROP_SENDER;
        hear_router(f, from, m->lifetime_s, now);
        return RA_ROUTER;
    case RA_SOLICITATION:
        if (unspecified && m->has_source_mac)
            return RA_DROP_SENDER;
        advertise_soon(f, now);
        return RA_SOLICITED;
    }
    return RA_DROP_OTHER;
}

enum ra_result ra_fsm_hear(struct ra_fsm *f, const struct ra_packet *p, struct mono now)
{
    CLEANUP(sanitizer_release) const uint8_t *bytes = sanitizer_isolate(p->bytes, p->len);
    struct ra_message m;
    int r;

    if (!f->running)
        return RA_DROP_STOPPED;
    if (p->hop_limit != RA_HOP_LIMIT)
        return RA_DROP_HOP_LIMIT;
    if (ip_eq(p->from, f->own))
        return RA_DROP_OWN;
    r = ra_read(&m, bytes, p->len);
    if (r < 0)
        return r == -ENOMSG ? RA_DROP_OTHER : RA_DROP_MALFORMED;
    return hear_valid(f, &m, p->from, now);
}

const char *ra_result_name(enum ra_result result)
{
    switch (result) {
    case RA_ROUTER:
        return "router";
    case RA_SOLICITED:
        return "solicited";
    case RA_DROP_STOPPED:
        return "interface not served";
    case RA_DROP_HOP_LIMIT:
        return "hop limit";
    case RA_DROP_MALFORMED:
        return "malformed";
    case RA_DROP_OTHER:
        return "other type";
    case RA_DROP_OWN:
        return "own";
    case RA_DROP_SENDER:
        return "sender";
    }
    return "unknown";
}

/* --- sending --- */

static bool may_solicit(const struct ra_fsm *f, struct mono now)
{
    return !mono_is_set(f->solicited) || !mono_before(now, mono_add(f->solicited, SOLICIT_GAP_NS));
}

static unsigned advertise(struct ra_fsm *f, struct mono now)
{
    unsigned acts = RA_DO_ADVERTISE;
    int64_t wait = INTERVAL_NS - (int64_t)random_below(&f->random, JITTER_NS);

    if (f->quick_left > 0) {
        f->quick_left--;
        acts |= f->sender_count == 0 && may_solicit(f, now) ? RA_DO_SOLICIT : 0;
    }
    if (f->quick_left > 0)
        wait = QUICK_NS;
    f->advertised = now;
    f->advertise_at = mono_add(now, wait);
    return acts;
}

/* When to solicit the router: when it has been silent for too long, then every second. */
static struct mono solicit_at(const struct ra_fsm *f)
{
    const struct ra_sender *s = newest(f);
    struct mono again = mono_add(f->solicited, SOLICIT_GAP_NS);

    if (s == NULL)
        return (struct mono){0};
    return mono_before(s->silent_at, again) ? again : s->silent_at;
}

unsigned ra_fsm_tick(struct ra_fsm *f, struct mono now)
{
    unsigned acts = 0;

    if (!f->running)
        return 0;
    remove_gone(f, now);
    if (mono_is_due(f->advertise_at, now))
        acts |= advertise(f, now);
    if (mono_is_due(solicit_at(f), now))
        acts |= RA_DO_SOLICIT;
    if ((acts & RA_DO_SOLICIT) != 0)
        f->solicited = now;
    return acts;
}

struct mono ra_fsm_deadline(const struct ra_fsm *f)
{
    struct mono next = {0};

    if (!f->running)
        return next;
    next = mono_earlier(f->advertise_at, solicit_at(f));
    for (size_t i = 0; i < f->sender_count; i++)
        next = mono_earlier(next, gone_at(&f->senders[i]));
    return next;
}
