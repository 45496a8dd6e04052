/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_contact.h"

#include "heartbeat/fast_detect.h"

enum { SLACK_DIV = 2 }; /* a heartbeat may be late by interval / SLACK_DIV */
enum { ASK_DIV = 14 };  /* questions are timeout / ASK_DIV apart: eight before the shortest one */
enum { QUESTIONS = 8 };
enum { BLOCKED_ANSWERS = 4, OPEN_BEATS = 20 };

#define LATE_NS (FAST_AUTO_INTERVAL_NS + FAST_AUTO_INTERVAL_NS / SLACK_DIV)
/* If our own link fails, every peer has been silent for this long when the first one is missed. */
#define QUIET_NS (LATE_NS + FAST_AUTO_INTERVAL_NS)
/* Enough to reach the second round after a heartbeat, even if the next one is 5 ms late. */
#define WAIT_MAX_NS (2 * FAST_AUTO_INTERVAL_NS + 5 * NS_PER_MS - LATE_NS)
#define BLOCKED_NS (1 * NS_PER_SEC)
#define ASK_SILENT_NS                                                                              \
    (250 * NS_PER_MS) /* between questions to a peer that is missed or not met                     \
                       */
#define ASK_BLOCKED_NS (1 * NS_PER_SEC)

#define HOLD_NS (3 * NS_PER_SEC)
#define HOLD_MAX_NS (60 * NS_PER_SEC)

void contact_begin(struct heartbeat_contact *c, struct mono now, uint64_t seq,
                   const struct heartbeat_options *own)
{
    c->echo_floor = seq;
    c->heard = c->proven = now;
    c->asks = c->due = own->is_auto;
    c->adapts = own->is_auto && !own->is_timeout_fixed;
}

void contact_end(struct heartbeat_contact *c)
{
    *c = (struct heartbeat_contact){
        .id = c->id, .addr = c->addr, .boot = c->boot, .seq = c->seq, .patience = c->patience};
}

/* The last sign of life of the node: of its speaker, or of its kernel. */
static struct mono last_sign(const struct heartbeat_contact *c)
{
    return mono_before(c->heard, c->kernel) ? c->kernel : c->heard;
}

/* A silence that has timed out was a failure, and must not slow down the next failover. If it
 * follows another one within seconds, the link flaps, and further failovers would only add harm. */
static bool is_delay(const struct heartbeat_contact *c)
{
    return !c->missed || (mono_is_set(c->back) && mono_sub(c->heard, c->back) < PATIENCE_MAX_NS);
}

/* Only a silence of the whole node lengthens its timeout, and only if this node was listening. */
static void end_silence(struct heartbeat_contact *c, struct mono now, uint64_t boot)
{
    if (c->adapts && c->met && boot == c->boot && !c->blocked && !c->is_excused && is_delay(c))
        patience_note(&c->patience, now, mono_sub(now, last_sign(c)) - FAST_AUTO_INTERVAL_NS);
    c->is_excused = c->is_quiet = false;
}

static enum contact_news news_of(const struct heartbeat_contact *c)
{
    return c->missed || contact_is_stalled(c) ? CONTACT_BACK : CONTACT_BEATS;
}

/* A heartbeat or an answer from the process `boot`. */
static void note_life(struct heartbeat_contact *c, struct mono now, uint64_t boot)
{
    end_silence(c, now, boot);
    if (c->missed)
        c->steady = c->back = now;
    c->missed = false;
    c->heard = now;
}

/* The next heartbeat to a peer that is not met answers this one. */
static void note_address(struct heartbeat_contact *c, const struct heartbeat_head *h)
{
    if (c->met)
        return;
    c->due = c->due || (c->asks && c->boot != h->boot);
    c->boot = h->boot;
    c->seq = h->seq;
}

static bool is_new_process(const struct heartbeat_contact *c, const struct heartbeat_head *h)
{
    return !c->met || h->boot != c->boot;
}

enum contact_news contact_hear(struct heartbeat_contact *c, struct mono now,
                               const struct heartbeat_head *h, uint64_t boot)
{
    enum contact_news news = news_of(c);

    if (h->to_boot != boot) {
        note_address(c, h);
        return c->met || h->to_boot != 0 ? CONTACT_OLD : CONTACT_EARLY;
    }
    if (is_new_process(c, h) ? h->echo <= c->echo_floor || h->echo > c->sent_seq
                             : h->seq <= c->seq) {
        note_address(c, h);
        return CONTACT_OLD;
    }
    note_life(c, now, h->boot);
    if (is_new_process(c, h)) {
        news = CONTACT_IS_MET;
        c->met = true;
        c->boot = h->boot;
        c->echo_floor = c->sent_seq;
        c->steady = now;
        c->due = c->due || c->asks;
    }
    c->answers = 0;
    c->blocked = c->blocked && ++c->beats < OPEN_BEATS;
    c->seq = h->seq;
    c->hears_us = c->hears_us || h->echo > c->echo;
    c->echo = h->echo;
    c->interval_ns = h->interval_us * NS_PER_US;
    return news;
}

struct heartbeat_head contact_address(struct heartbeat_contact *c, const struct heartbeat_head *own)
{
    struct heartbeat_head h = *own;

    h.to = c->id;
    h.to_boot = c->boot;
    h.echo = c->seq;
    c->sent_seq = h.seq;
    c->due = c->hears_us = false;
    return h;
}

int64_t contact_timeout_ns(const struct heartbeat_contact *c, unsigned count)
{
    int64_t requested_ns = count * c->interval_ns + c->interval_ns / SLACK_DIV;
    int64_t own_ns = !c->asks     ? 0
                     : c->blocked ? PATIENCE_MAX_NS
                                  : patience_ns(&c->patience, c->heard);

    return requested_ns > own_ns ? requested_ns : own_ns;
}

struct mono contact_missed_at(const struct heartbeat_contact *c, unsigned count)
{
    if (!c->met || c->missed)
        return (struct mono){0};
    return mono_add(last_sign(c), contact_timeout_ns(c, count));
}

static struct mono ask_at(const struct heartbeat_contact *c)
{
    struct mono late = mono_add(last_sign(c), LATE_NS), again;

    if (!c->asks)
        return (struct mono){0};
    again = mono_add(c->asked, c->blocked ? ASK_BLOCKED_NS
                               : !c->met || c->missed
                                   ? ASK_SILENT_NS
                                   : contact_timeout_ns(c, FAST_AUTO_COUNT) / ASK_DIV -
                                         c->waited_ns / QUESTIONS);
    return mono_before(late, again) ? again : late;
}

bool contact_is_calm(const struct heartbeat_contact *c)
{
    return c->met && !c->missed && !c->blocked && c->answers == 0 &&
           mono_before(c->asked, c->heard) && mono_before(c->kernel, c->heard);
}

static void ask(struct heartbeat_contact *c, struct mono now)
{
    const int64_t waited_ns = mono_sub(now, ask_at(c));

    if (mono_before(c->asked, last_sign(c)))
        c->waited_ns = waited_ns < WAIT_MAX_NS ? waited_ns : WAIT_MAX_NS;
    c->asked = now;
    c->question_due = true;
}

bool contact_tick(struct heartbeat_contact *c, struct mono now, unsigned count)
{
    bool times_out = mono_is_due(contact_missed_at(c, count), now);

    c->missed = c->missed || times_out;
    c->is_quiet =
        c->missed || (c->asks && c->met && !c->blocked && mono_sub(now, last_sign(c)) >= QUIET_NS);
    if (mono_is_due(ask_at(c), now))
        ask(c, now);
    return times_out;
}

bool contact_is_accused(const struct heartbeat_contact *c, const struct self_health *self)
{
    return c->missed && self_may_vote(self, c->is_excused);
}

/* --- questions --- */

struct mono contact_ask_by(const struct heartbeat_contact *c, struct mono round)
{
    const struct mono at = ask_at(c);
    const bool waits = c->asks && !c->adapts && contact_is_calm(c) && mono_before(at, round) &&
                       mono_sub(round, at) <= WAIT_MAX_NS;

    return waits ? round : at;
}

void contact_write_question(struct heartbeat_contact *c, struct heartbeat_datagram *ret,
                            const struct heartbeat_options *own, enum heartbeat_kind about)
{
    const struct heartbeat_question q = {
        .head = {.from = heartbeat_id(own->name),
                 .to = c->id,
                 .boot = own->boot,
                 .seq = (uint64_t)c->asked.ns,
                 .interval_us = (uint32_t)(own->interval_ns / NS_PER_US)},
        .is_of_ring = about == HEARTBEAT_OF_RING,
    };

    c->question_due = false;
    ret->through_gossip = c->id;
    ret->probes_kernel = c->met && !c->missed && !c->blocked;
    ret->len = heartbeat_question_write(ret->bytes, &q, &own->key);
}

/* Counts an answer of a peer whose heartbeats should arrive. */
static void count_answer(struct heartbeat_contact *c, struct mono now)
{
    if (c->answers++ == 0)
        c->unheard = now;
    c->beats = 0;
    c->blocked = c->blocked ||
                 (c->answers >= BLOCKED_ANSWERS && mono_sub(c->proven, c->unheard) >= BLOCKED_NS);
}

/* Against replay, an answer must be to a later question than the last one that was answered. */
enum contact_news contact_hear_answer(struct heartbeat_contact *c, struct mono now,
                                      const struct heartbeat_question *answer)
{
    enum contact_news news = !c->met ? CONTACT_EARLY : news_of(c);
    uint64_t echo = answer->head.echo;

    if (!c->asks || echo <= (uint64_t)c->proven.ns || echo > (uint64_t)c->asked.ns)
        return CONTACT_OLD;
    c->proven.ns = (int64_t)echo;
    note_life(c, now, answer->head.boot);
    if (answer->sends)
        count_answer(c, now);
    return news;
}

bool contact_only_answers(const struct heartbeat_contact *c)
{
    return c->answers > 0 && mono_before(c->unheard, c->proven);
}

/* --- stalls and outages --- */

bool contact_hear_kernel(struct heartbeat_contact *c, struct mono now)
{
    bool was_stalled = contact_is_stalled(c);

    if (!c->asks || !c->met || c->missed)
        return false;
    end_silence(c, now, c->boot);
    c->kernel = now;
    return contact_is_stalled(c) != was_stalled;
}

bool contact_is_stalled(const struct heartbeat_contact *c)
{
    return mono_is_set(c->kernel) && mono_sub(c->kernel, c->heard) >= QUIET_NS;
}

void contact_excuse(struct heartbeat_contact *c, struct mono now, int64_t stall_ns)
{
    struct mono *sign = mono_before(c->heard, c->kernel) ? &c->kernel : &c->heard;

    if (c->met && !c->missed)
        *sign = mono_earlier(now, mono_add(*sign, stall_ns));
}

int64_t heartbeat_hold_ns(uint8_t level)
{
    int64_t ns = HOLD_NS << level;

    return ns < HOLD_MAX_NS ? ns : HOLD_MAX_NS;
}

const char *heartbeat_drop_name(enum heartbeat_drop why)
{
    switch (why) {
    case HEARTBEAT_DROP_FORM:
        return "malformed";
    case HEARTBEAT_DROP_TAG:
        return "tag";
    case HEARTBEAT_DROP_REFLECTED:
        return "reflected";
    case HEARTBEAT_DROP_STRANGER:
        return "stranger";
    case HEARTBEAT_DROP_OLD:
        return "old";
    }
    return "";
}
