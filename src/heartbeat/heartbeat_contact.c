/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_contact.h"

enum { SLACK_DIV = 2 }; /* a heartbeat may be late by interval / SLACK_DIV */

#define HOLD_NS (3 * NS_PER_SEC)
#define HOLD_MAX_NS (60 * NS_PER_SEC)

static bool is_new_process(const struct heartbeat_contact *c, const struct heartbeat_head *h)
{
    return !c->met || h->boot != c->boot;
}

enum contact_news contact_hear(struct heartbeat_contact *c, struct mono now,
                               const struct heartbeat_head *h, uint64_t boot)
{
    enum contact_news news = c->missed ? CONTACT_BACK : CONTACT_BEATS;

    if (h->to_boot != boot) {
        if (c->met)
            return CONTACT_OLD;
        c->boot = h->boot;
        c->seq = h->seq;
        return h->to_boot != 0 ? CONTACT_OLD : CONTACT_EARLY;
    }
    if (is_new_process(c, h)) {
        if (h->echo <= c->echo_floor || h->echo > c->sent_seq)
            return CONTACT_OLD;
        news = CONTACT_IS_MET;
        c->met = true;
        c->boot = h->boot;
        c->echo_floor = c->sent_seq;
    } else if (h->seq <= c->seq) {
        return CONTACT_OLD;
    }
    if (news != CONTACT_BEATS)
        c->steady = now;
    c->missed = false;
    c->seq = h->seq;
    c->heard = now;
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
    c->due = false;
    return h;
}

struct mono contact_missed_at(const struct heartbeat_contact *c, unsigned count)
{
    if (!c->met || c->missed)
        return (struct mono){0};
    return mono_add(c->heard, count * c->interval_ns + c->interval_ns / SLACK_DIV);
}

void contact_excuse(struct heartbeat_contact *c, struct mono now, int64_t stall_ns)
{
    struct mono shifted = mono_add(c->heard, stall_ns);

    if (c->met && !c->missed)
        c->heard = mono_before(now, shifted) ? now : shifted;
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
