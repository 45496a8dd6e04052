/* SPDX-License-Identifier: Apache-2.0 */
/* Messages that the state machine of a peer receives (RFC 4271 section 8.2.2, RFC 6608). */
#include "bgp/bgp_fsm_int.h"

#include "base/sanitizer.h"

#include <inttypes.h>
#include <stdio.h>

/* RFC 6608: the subcode is the state, the data is the type of the message. */
static void unexpected(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type)
{
    enum bgp_phase phase = f->conns[c].phase;
    struct bgp_error e = bgp_error_of(BGP_ERR_FSM, (uint8_t)(phase - BGP_PHASE_OPEN_SENT + 1));

    e.data[0] = (uint8_t)type;
    e.data_len = 1;
    bgp_fsm_fail(f, now, c, &e, NULL);
}

/* The cease keeps routers from counting this as an error. */
static void offer_again(struct bgp_fsm *f, struct mono now, enum bgp_side c)
{
    const struct bgp_error e = bgp_error_of(BGP_ERR_CEASE, BGP_CEASE_CHANGED);

    bgp_fsm_close(f, now, c, &e);
    bgp_fsm_conn_ended(f, now, c, BGP_PHASE_OPEN_SENT, BGP_ENDED_BY_TCP);
}

static void on_open(struct bgp_fsm *f, struct mono now, enum bgp_side c, struct rd body)
{
    const struct bgp_fsm_conn *conn = &f->conns[c];
    struct bgp_fsm_options offered = f->options;
    struct bgp_error refusal = {0};
    struct bgp_capabilities theirs;
    struct bgp_agreement a;
    bool suits_short_hold;
    struct bgp_open open;
    struct rd r = body;

    f->counts.opens_received++;
    if (!bgp_open_read(&open, body.pos, body.left, &refusal)) {
        bgp_fsm_fail(f, now, c, &refusal, NULL);
        return;
    }
    suits_short_hold = bgp_fsm_answer_open(f, now, c, &open);
    offered.hold_s = conn->hold_s;
    theirs = open.caps;
    if (conn->is_plain)
        bgp_agree_make_plain(&open.caps);
    rd_skip(&r, 1); /* version */
    if (!bgp_agree(&a, &offered, &open, rd_u16(&r), &refusal)) {
        bgp_fsm_fail(f, now, c, &refusal, refusal.why);
        return;
    }
    a.is_plain = conn->is_plain;
    a.suits_short_hold = suits_short_hold;
    if (bgp_offer_on_open(&f->offer, now, a.is_plain, &theirs))
        bgp_fsm_got_open(f, now, c, &a);
    else
        offer_again(f, now, c);
}

/* A collision or a rejection concerns this connection alone, and does not lead to refusing the
 * peer: else two speakers in their idle hold would refuse each other for ever. */
static bool is_refusal(const struct bgp_error *e)
{
    return e->code == BGP_ERR_CEASE &&
           (e->subcode == BGP_CEASE_COLLISION || e->subcode == BGP_CEASE_REJECTED);
}

/* The data does not tell which number the peer expects. Routers repeat ours, or send nothing. */
static void explain_bad_as(struct bgp_error *e, const struct bgp_fsm *f, enum bgp_side c)
{
    if (f->conns[c].phase >= BGP_PHASE_OPEN_CONFIRM)
        snprintf(e->why, sizeof(e->why), "peer has AS %" PRIu32 ", and rejects our AS %" PRIu32,
                 f->conns[c].agreed.peer_as, f->options.local_as);
    else if (f->options.peer_as == BGP_AS_IS)
        snprintf(e->why, sizeof(e->why), "peer rejects our AS %" PRIu32 " (peerASN is %" PRIu32 ")",
                 f->options.local_as, f->options.asn);
    else
        snprintf(e->why, sizeof(e->why), "peer rejects our AS %" PRIu32, f->options.local_as);
}

static void on_notification(struct bgp_fsm *f, struct mono now, enum bgp_side c, struct rd body)
{
    enum bgp_phase from = f->conns[c].phase;
    enum bgp_ending how;
    struct bgp_error e;

    bgp_notification_read(&e, body.pos, body.left);
    if (e.code == BGP_ERR_OPEN && e.subcode == BGP_OPEN_BAD_AS)
        explain_bad_as(&e, f, c);
    f->counts.notifications_received++;
    bgp_fsm_add_action(f, BGP_TELL_RECEIVED, c)->error = e;
    bgp_fsm_set_notification(f, c, is_refusal(&e) ? BGP_WHY_CLOSED : BGP_WHY_MESSAGE,
                             SESSION_END_RECEIVED, &e, NULL);
    how = is_refusal(&e) ? BGP_ENDED_BY_TCP : BGP_ENDED_BY_ERROR;
    if (bgp_fsm_blame_short_hold(f, now, c, &e))
        how = BGP_ENDED_BY_SHORT_HOLD;
    else
        bgp_fsm_note_refusal(f, now, c, &e);
    bgp_fsm_close(f, now, c, NULL);
    bgp_fsm_conn_ended(f, now, c, from, how);
}

/* Only families of the session count. */
static void count_prefixes(struct bgp_fsm *f, const struct bgp_agreement *a,
                           const struct bgp_update_sum *sum, bool good)
{
    int64_t *total = &f->counts.prefixes_received;

    for (unsigned i = 0; i < BGP_FAMILIES; i++) {
        if (!a->family[i])
            continue;
        *total += good ? (int64_t)sum->announced[i] : -(int64_t)sum->announced[i];
        *total -= sum->withdrawn[i];
    }
    if (*total < 0)
        *total = 0;
}

static void on_update(struct bgp_fsm *f, struct mono now, enum bgp_side c, struct rd body)
{
    const struct bgp_agreement *a = &f->conns[c].agreed;
    struct bgp_update_sum sum = {0};
    struct bgp_error e = {0};

    f->counts.updates_received++;
    bgp_fsm_start_hold(&f->conns[c], now);
    switch (bgp_update_check(&sum, body.pos, body.left, a->as4, a->ibgp, &e)) {
    case BGP_UPDATE_GOOD:
        count_prefixes(f, a, &sum, true);
        return;
    case BGP_UPDATE_AS_WITHDRAW:
        f->counts.updates_as_withdraw++;
        count_prefixes(f, a, &sum, false);
        return;
    case BGP_UPDATE_DISCARD:
        f->counts.updates_discarded++;
        count_prefixes(f, a, &sum, true);
        return;
    case BGP_UPDATE_RESET:
        bgp_fsm_fail(f, now, c, &e, NULL);
        return;
    }
}

static void on_refresh(struct bgp_fsm *f, struct mono now, enum bgp_side c, struct rd body)
{
    const struct bgp_agreement *a = &f->conns[c].agreed;
    enum bgp_family family;

    f->counts.refreshes_received++;
    bgp_fsm_start_hold(&f->conns[c], now);
    if (bgp_refresh_read(&family, body.pos, body.left) && a->family[family])
        bgp_fsm_add_action(f, BGP_DO_REFRESH, c)->family = family;
}

static void in_open_sent(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type,
                         struct rd body)
{
    if (type == BGP_OPEN)
        on_open(f, now, c, body);
    else
        unexpected(f, now, c, type);
}

static void in_open_confirm(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type)
{
    if (type != BGP_KEEPALIVE) {
        unexpected(f, now, c, type);
        return;
    }
    f->counts.keepalives_received++;
    bgp_fsm_got_keepalive(f, now, c);
}

static void in_established(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type,
                           struct rd body)
{
    switch (type) {
    case BGP_OPEN:
    case BGP_NOTIFICATION: /* handled by bgp_fsm_message */
        unexpected(f, now, c, type);
        return;
    case BGP_UPDATE:
        on_update(f, now, c, body);
        return;
    case BGP_KEEPALIVE:
        f->counts.keepalives_received++;
        bgp_fsm_got_keepalive(f, now, c);
        return;
    case BGP_ROUTE_REFRESH:
        on_refresh(f, now, c, body);
        return;
    }
}

static void on_message(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type,
                       struct rd body)
{
    switch (f->conns[c].phase) {
    case BGP_PHASE_NONE:
    case BGP_PHASE_DIALING:
        return;
    case BGP_PHASE_OPEN_SENT:
        in_open_sent(f, now, c, type, body);
        return;
    case BGP_PHASE_OPEN_CONFIRM:
        in_open_confirm(f, now, c, type);
        return;
    case BGP_PHASE_ESTABLISHED:
        in_established(f, now, c, type, body);
        return;
    }
}

void bgp_fsm_message(struct bgp_fsm *f, struct mono now, enum bgp_side c, enum bgp_type type,
                     const uint8_t *body, size_t len)
{
    CLEANUP(sanitizer_release) const uint8_t *bytes = sanitizer_isolate(body, len);
    struct rd r = rd_from(bytes, len);

    if (type == BGP_NOTIFICATION && f->conns[c].phase >= BGP_PHASE_OPEN_SENT)
        on_notification(f, now, c, r);
    else
        on_message(f, now, c, type, r);
    bgp_fsm_update_state(f, now);
}

void bgp_fsm_bad_header(struct bgp_fsm *f, struct mono now, enum bgp_side c,
                        const struct bgp_error *e)
{
    if (f->conns[c].phase < BGP_PHASE_OPEN_SENT)
        return;
    bgp_fsm_fail(f, now, c, e, NULL);
    bgp_fsm_update_state(f, now);
}
