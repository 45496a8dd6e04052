/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   step      event                         next      done
 *   asking    start; 0.25 s and 1 s later   asking    resolve `via`
 *   asking    2 s without an answer         done      PROBE_NO_STATION
 *   asking    a station answers             knocking  send a SYN to it
 *                                           waiting   without a port: PROBE_HAS_STATION
 *   knocking  0.25 s and 1 s later          knocking  send the SYN again
 *   knocking  2 s without an answer         done      PROBE_SILENT
 *   knocking  SYN, ACK                      waiting   PROBE_ANSWERS; send a RST
 *   knocking  RST, ICMP error, own SYN      waiting   the result of that name
 *   waiting   SYN, ACK once more            waiting   send a RST
 *   waiting   0.1 s after the first request done
 *   any       another station answers       the same  remember it
 *
 * With is_conflict_probe, the request is repeated after 0.1 and 0.2 s, and the probe ends after 0.3
 * s. With is_thorough, it stays in `asking` until then. With has_station, it begins with the SYN.
 * saves_requests omits the second request.
 */
#include "probe/probe_fsm.h"

#include <string.h>

static const int64_t retry_ns[] = {250 * NS_PER_MS, 750 * NS_PER_MS, 1000 * NS_PER_MS};
enum { TRIES = sizeof(retry_ns) / sizeof(retry_ns[0]) };
#define ONE_SYN_NS (1500 * NS_PER_MS)
#define CONFLICT_RETRY_NS (100 * NS_PER_MS)
#define STATIONS_NS (100 * NS_PER_MS) /* wait for replies of further hosts */
#define PROXY_DELAY_NS NS_PER_SEC     /* Linux's proxy_delay is up to 0.8 s */

const char *probe_result_name(enum probe_result result)
{
    static const char *const names[PROBE_RESULTS] = {
        [PROBE_UNDECIDED] = "undecided", [PROBE_ANSWERS] = "answers",
        [PROBE_HAS_STATION] = "station", [PROBE_NO_STATION] = "no-station",
        [PROBE_SILENT] = "silent",       [PROBE_RESET] = "reset",
        [PROBE_REJECTED] = "rejected",   [PROBE_RETURNED] = "returned",
    };

    return names[result];
}

const char *probe_rejection_name(enum probe_rejection rejection)
{
    static const char *const names[REJECTIONS] = {[REJECTION_OTHER] = "other",
                                                  [REJECTION_NO_ROUTE] = "no-route",
                                                  [REJECTION_PROHIBITED] = "prohibited"};

    return names[rejection];
}

void probe_fsm_start(struct probe_fsm *f, const struct probe_question *q, struct mono now)
{
    f->question = *q;
    f->step = PROBE_ASKING;
    f->tries = 0;
    f->due = f->first_sent = now;
    f->sent = (struct mono){0};
    f->station_count = 0;
    f->result = PROBE_UNDECIDED;
    f->took_ns = 0;
    if (!q->has_station)
        return;
    memcpy(f->stations[f->station_count++], q->station, MAC_LEN);
    f->step = PROBE_KNOCKING;
}

struct probe_question probe_fsm_next_question(const struct probe_fsm *f)
{
    struct probe_question q = f->question;

    q.has_station = true;
    memcpy(q.station, f->stations[0], MAC_LEN);
    return q;
}

static int64_t stations_ns(const struct probe_question *q)
{
    if (q->has_station)
        return 0;
    return q->awaits_all && !q->is_conflict_probe ? PROXY_DELAY_NS : STATIONS_NS;
}

static void decide(struct probe_fsm *f, enum probe_result result, struct mono now)
{
    f->result = result;
    f->took_ns = mono_sub(now, f->sent);
    f->step = PROBE_WAITING;
    f->due = mono_add(f->first_sent, stations_ns(&f->question));
}

static enum probe_act send_again(struct probe_fsm *f, enum probe_act act, struct mono now)
{
    if (!mono_is_set(f->sent))
        f->first_sent = now;
    f->sent = now;
    f->due = mono_add(now, f->question.is_conflict_probe ? CONFLICT_RETRY_NS : retry_ns[f->tries]);
    f->tries++;
    if (act == PROBE_SEND_REQUEST && f->saves_requests && f->tries == 1)
        f->due = mono_add(f->due, retry_ns[f->tries++]);
    if (act == PROBE_SEND_SYN && f->question.burst != 0) {
        f->due = mono_add(now, ONE_SYN_NS);
        f->tries = TRIES;
    }
    return act;
}

bool probe_fsm_requests(const struct probe_fsm *f, struct mono now)
{
    return f->step == PROBE_ASKING && f->tries < TRIES && mono_is_due(f->due, now);
}

enum probe_act probe_fsm_tick(struct probe_fsm *f, struct mono now)
{
    bool is_last = f->tries == TRIES;

    if (f->step == PROBE_DONE || !mono_is_due(f->due, now))
        return PROBE_SEND_NOTHING;
    if (f->step != PROBE_WAITING && !is_last)
        return send_again(f, f->step == PROBE_ASKING ? PROBE_SEND_REQUEST : PROBE_SEND_SYN, now);
    if (f->result == PROBE_UNDECIDED)
        f->result = f->step == PROBE_ASKING ? PROBE_NO_STATION : PROBE_SILENT;
    f->step = PROBE_DONE;
    f->due = (struct mono){0};
    return PROBE_SEND_NOTHING;
}

static void hear_station(struct probe_fsm *f, const uint8_t mac[MAC_LEN], struct mono now)
{
    for (unsigned i = 0; i < f->station_count; i++) {
        if (memcmp(f->stations[i], mac, MAC_LEN) == 0)
            return;
    }
    if (f->station_count < PROBE_STATIONS_MAX)
        memcpy(f->stations[f->station_count++], mac, MAC_LEN);
    else if (f->question.is_thorough) /* its caller sees each one */
        memcpy(f->stations[PROBE_STATIONS_MAX - 1], mac, MAC_LEN);
    if (f->step != PROBE_ASKING)
        return;
    if (f->question.is_thorough) {
        f->result = PROBE_HAS_STATION;
        return;
    }
    if (f->question.port == 0) {
        decide(f, PROBE_HAS_STATION, now);
        return;
    }
    f->step = PROBE_KNOCKING;
    f->tries = 0;
    f->due = now;
}

static enum probe_result result_of(enum probe_heard_kind kind)
{
    switch (kind) {
    case PROBE_HEARD_ACCEPT:
        return PROBE_ANSWERS;
    case PROBE_HEARD_RESET:
        return PROBE_RESET;
    case PROBE_HEARD_REJECT:
        return PROBE_REJECTED;
    case PROBE_HEARD_OWN_PROBE:
        return PROBE_RETURNED;
    case PROBE_HEARD_STATION:
        break;
    }
    return PROBE_UNDECIDED;
}

/* A proxy with direct server return changes the destination of a SYN and keeps its source. If the
 * Pod is on this node, its reply never appears on the link. The source port proves nothing:
 * Cilium changes it on the way out if it is in use, and restores it after the sockets have seen the
 * answer. */
static bool is_about_syn(const struct probe_fsm *f, const struct probe_heard *h)
{
    if (h->sequence != f->sequence)
        return false;
    if (ip_eq(h->ip, f->question.ip) && h->to_port == f->question.port)
        return true;
    return h->kind == PROBE_HEARD_OWN_PROBE && ip_eq(h->source, f->from);
}

enum probe_act probe_fsm_hear(struct probe_fsm *f, const struct probe_heard *h, struct mono now)
{
    if (f->step == PROBE_DONE)
        return PROBE_SEND_NOTHING;
    if (h->kind == PROBE_HEARD_STATION) {
        if (ip_eq(h->ip, f->question.via))
            hear_station(f, h->mac, now);
        return PROBE_SEND_NOTHING;
    }
    if (f->step == PROBE_ASKING || !is_about_syn(f, h))
        return PROBE_SEND_NOTHING;
    if (f->step == PROBE_KNOCKING &&
        (h->kind == PROBE_HEARD_ACCEPT || !f->question.ignores_refusals)) {
        memcpy(f->replied_by, h->mac, MAC_LEN);
        f->rejection = h->rejection;
        decide(f, result_of(h->kind), now);
    }
    return h->kind == PROBE_HEARD_ACCEPT ? PROBE_SEND_RST : PROBE_SEND_NOTHING;
}
