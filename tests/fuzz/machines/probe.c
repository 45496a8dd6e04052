/* SPDX-License-Identifier: Apache-2.0 */
/* One probe of probe/probe_fsm.h. The script has its question, frames that concern it or almost
 * do, and the time. */
#include "probe/probe_fsm.h"

#include "script.h"

#include <string.h>

enum { TARGET = 1, ROUTER, OWN, STRANGER, PORT = 80, SEQUENCE = 0x12345678, TRIES = 3 };

#define LONGEST_NS (4 * NS_PER_SEC) /* two seconds for the station, and two for the port */

struct script {
    struct mono now;
    struct probe_fsm fsm;
    unsigned requests, syns;
    bool has_station;
    enum probe_result expected; /* by the first answer that counts */
};

static struct ip host(unsigned n)
{
    return ip_v4(0xc0000200 + n);
}

static void tick(struct script *s)
{
    const struct probe_question *q = &s->fsm.question;
    enum probe_act act;

    do {
        const bool requests = probe_fsm_requests(&s->fsm, s->now);

        act = probe_fsm_tick(&s->fsm, s->now);
        assert(act != PROBE_SEND_RST && requests == (act == PROBE_SEND_REQUEST));
        assert(act != PROBE_SEND_REQUEST || !s->has_station || q->is_thorough);
        assert(act != PROBE_SEND_SYN || (s->has_station && s->expected == PROBE_UNDECIDED));
        s->requests += act == PROBE_SEND_REQUEST;
        s->syns += act == PROBE_SEND_SYN;
        assert(s->requests + s->fsm.saves_requests <= TRIES);
        assert(s->syns <= (q->port == 0 ? 0 : q->burst != 0 ? 1 : TRIES));
    } while (act != PROBE_SEND_NOTHING);
    assert(s->fsm.step == PROBE_DONE ? !mono_is_set(s->fsm.due) : mono_before(s->now, s->fsm.due));
}

static void pass_time(struct script *s, int64_t ns)
{
    const struct mono end = mono_add(s->now, ns);

    while (mono_before(s->now, end)) {
        s->now = mono_earlier(end, s->fsm.due);
        tick(s);
    }
}

static void hear_station(struct script *s, unsigned arg)
{
    const struct probe_heard h = {.kind = PROBE_HEARD_STATION,
                                  .mac = {2, 0, 0, 0, 0, arg & 7},
                                  .ip = host(TARGET + (arg >> 3))};

    if (s->fsm.step != PROBE_DONE && ip_eq(h.ip, s->fsm.question.via)) {
        s->has_station = true;
        s->expected = s->fsm.question.port == 0 ? PROBE_HAS_STATION : s->expected;
    }
    assert(probe_fsm_hear(&s->fsm, &h, s->now) == PROBE_SEND_NOTHING);
}

/* The bits of `wrong` say in which fields the segment differs from an answer to the SYN. */
static void hear_segment(struct script *s, enum probe_heard_kind kind, unsigned wrong)
{
    static const enum probe_result results[] = {[PROBE_HEARD_ACCEPT] = PROBE_ANSWERS,
                                                [PROBE_HEARD_RESET] = PROBE_RESET,
                                                [PROBE_HEARD_REJECT] = PROBE_REJECTED,
                                                [PROBE_HEARD_OWN_PROBE] = PROBE_RETURNED};
    const struct probe_heard h = {.kind = kind,
                                  .sequence = SEQUENCE + bit(wrong, 0),
                                  .ip = host(bit(wrong, 1) ? STRANGER : TARGET),
                                  .to_port = PORT + bit(wrong, 2),
                                  .source = host(bit(wrong, 3) ? STRANGER : OWN)};
    const bool is_ours =
        s->syns > 0 && s->fsm.step != PROBE_DONE && !bit(wrong, 0) &&
        ((!bit(wrong, 1) && !bit(wrong, 2)) || (kind == PROBE_HEARD_OWN_PROBE && !bit(wrong, 3)));
    const bool accepts = is_ours && kind == PROBE_HEARD_ACCEPT;

    if (is_ours && s->expected == PROBE_UNDECIDED && (accepts || !s->fsm.question.ignores_refusals))
        s->expected = results[kind];
    /* Every accepted connection is reset, so that the application never sees it. */
    assert(probe_fsm_hear(&s->fsm, &h, s->now) == (accepts ? PROBE_SEND_RST : PROBE_SEND_NOTHING));
}

static void check_result(const struct script *s)
{
    const struct probe_fsm *f = &s->fsm;

    if (f->step == PROBE_DONE && s->expected == PROBE_UNDECIDED)
        assert(f->result == (s->has_station ? PROBE_SILENT : PROBE_NO_STATION));
    else
        assert(f->result == s->expected);
    assert(f->station_count <= PROBE_STATIONS_MAX && (f->station_count > 0) == s->has_station);
    for (unsigned i = 0; i < f->station_count; i++) {
        for (unsigned k = 0; k < i; k++)
            assert(memcmp(f->stations[i], f->stations[k], MAC_LEN) != 0);
    }
}

static struct probe_question question_of(unsigned flags)
{
    const bool has_port = !bit(flags, 0);

    return (struct probe_question){.ip = host(TARGET),
                                   .via = host(bit(flags, 1) ? ROUTER : TARGET),
                                   .port = has_port ? PORT : 0,
                                   .is_conflict_probe = !has_port && bit(flags, 2),
                                   .is_thorough = !has_port && bit(flags, 2) && bit(flags, 5),
                                   .awaits_all = bit(flags, 3),
                                   .ignores_refusals = bit(flags, 4),
                                   .burst = has_port && bit(flags, 5),
                                   .has_station = has_port && bit(flags, 6)};
}

void play_probe(struct rd in)
{
    const unsigned flags = rd_u8(&in);
    const struct probe_question q = question_of(flags);
    struct script s = {
        .now = SCRIPT_START,
        .fsm = {.sequence = SEQUENCE, .from = host(OWN), .saves_requests = bit(flags, 7)},
        .has_station = q.has_station};

    probe_fsm_start(&s.fsm, &q, s.now);
    tick(&s);
    for (int i = 0; i < SCRIPT_STEPS && in.left > 0; i++) {
        const struct script_step e = script_next(&in);

        if (e.event == PROBE_HEARD_STATION)
            hear_station(&s, e.arg);
        else if (e.event <= PROBE_HEARD_OWN_PROBE)
            hear_segment(&s, e.event, e.arg);
        else
            pass_time(&s, script_duration_ns(e.arg, NS_PER_MS));
        tick(&s);
        check_result(&s);
    }
    pass_time(&s, LONGEST_NS - mono_sub(s.now, SCRIPT_START));
    assert(s.fsm.step == PROBE_DONE);
    check_result(&s);
}
