/* SPDX-License-Identifier: Apache-2.0 */
/* The health of this node and of one peer, as in health/health_fsm.h. The script changes the
 * evidence, answers probes, and lets time pass. The calls are in the order of membership.c. */
#include "health/health_fsm.h"

#include "script.h"

enum { PEER_TRIES = 4, WITNESS_TRIES = 12, UPDATES_MAX = 2000 };

struct script {
    struct rd in;
    struct mono now;
    unsigned updates;

    struct self_health self;
    struct self_evidence evidence;
    unsigned witness_probes; /* since the last answer */

    struct peer_health peer;
    enum speaker_evidence speaker;
    size_t peers;
    unsigned peer_probes; /* since the last answer, or the loss of its speaker */
    struct mono answered;
};

static void check_self(const struct script *s, const struct self_health *before)
{
    const struct self_evidence e = s->evidence;
    const struct self_health *self = &s->self;
    const size_t nodes = 1 + e.heard + e.lost;
    const bool is_cut_off = 2 * e.lost > nodes || (2 * e.lost == nodes && e.no_carrier);
    const enum self_standing standing = self_standing(self, false, false);

    assert(!is_cut_off || self->state == SELF_ISOLATED);
    assert(is_cut_off || self->state != SELF_ISOLATED ||
           (before->state == SELF_ISOLATED && e.heard == 0));
    if (before->state == SELF_ISOLATED && self->state != SELF_ISOLATED)
        assert(self->state == SELF_JUST_BACK && (e.heard > 0 || before->had_witness));
    assert(self->state != SELF_JUST_BACK || mono_sub(s->now, self->back) < SELF_JUST_BACK_NS);
    assert(!self->has_majority || 2 * (1 + e.heard) > nodes);
    assert(self->state != SELF_ISOLATED ||
           (standing == STANDING_ISOLATED && !self_may_vote(self, false)));
    assert(standing != STANDING_MAJORITY || self->has_majority);
    assert(self_standing(self, true, false) >= STANDING_RESUMED);
    assert(self_standing(self, false, true) != STANDING_MAJORITY);
    if (self->lacks_witness && !before->lacks_witness)
        assert(!self->has_majority && s->witness_probes >= WITNESS_TRIES);
}

static void update_self(struct script *s)
{
    const struct self_health before = s->self;
    const bool changes = self_health_update(&s->self, s->now, s->evidence);

    assert(changes ==
           (s->self.state != before.state || s->self.has_majority != before.has_majority));
    check_self(s, &before);
    if (self_health_take_probe(&s->self, s->now)) {
        assert(s->evidence.has_witness && !s->self.has_majority);
        s->witness_probes++;
    }
    assert(!mono_is_due(self_health_deadline(&s->self), s->now));
}

static void check_peer(const struct script *s, const struct peer_health *before)
{
    const enum peer_state state = s->peer.state;

    if (s->speaker < SPEAKER_LEFT) {
        assert(state == (s->speaker == SPEAKER_STALLED       ? PEER_SPEAKER_DOWN
                         : s->speaker == SPEAKER_UNREACHABLE ? PEER_UNREACHABLE
                                                             : PEER_HEALTHY));
        return;
    }
    assert(state == PEER_SPEAKER_DOWN || state == PEER_DEAD);
    if (before->speaker < SPEAKER_LEFT)
        assert(state == PEER_SPEAKER_DOWN || s->speaker != SPEAKER_LEFT);
    else if (state == PEER_DEAD && before->state != PEER_DEAD)
        assert(s->peer_probes >= PEER_TRIES);
    else if (state != PEER_DEAD && before->state == PEER_DEAD)
        assert(!mono_before(s->answered, s->peer.gone));
}

static void update_peer(struct script *s)
{
    const struct peer_health before = s->peer;
    const bool changes = peer_health_update(&s->peer, s->now, s->speaker, &s->self);

    assert(changes || s->peer.state == before.state);
    check_peer(s, &before);
    if (s->speaker < SPEAKER_LEFT)
        s->peer_probes = 0;
    s->peer_probes += peer_health_take_probe(&s->peer, s->now, s->peers);
    assert(mono_is_set(s->peer.next_probe) == (s->speaker >= SPEAKER_LEFT));
    assert(!mono_is_due(s->peer.next_probe, s->now));
}

static void update(struct script *s)
{
    s->updates++;
    update_self(s);
    update_peer(s);
}

static void pass_time(struct script *s, int64_t ns)
{
    const struct mono end = mono_add(s->now, ns);

    while (mono_before(s->now, end) && s->updates < UPDATES_MAX) {
        s->now =
            mono_earlier(end, mono_earlier(self_health_deadline(&s->self), s->peer.next_probe));
        update(s);
    }
}

static void step(struct script *s)
{
    const struct script_step e = script_next(&s->in);

    switch (e.event) {
    case 0:
        s->evidence.heard = e.arg & 3;
        s->evidence.lost = e.arg >> 2 & 3;
        s->evidence.no_carrier = bit(e.arg, 4);
        return;
    case 1:
        s->speaker = e.arg % 8 % (SPEAKER_LOST + 1);
        s->peer.lacks_heartbeats = bit(e.arg, 3);
        return;
    case 2:
        self_health_on_witness(&s->self);
        s->witness_probes = 0;
        return;
    case 3:
        peer_health_on_kernel(&s->peer, s->now);
        s->answered = s->now;
        s->peer_probes = 0;
        return;
    case 4: /* the process was stopped */
        s->now = mono_add(s->now, script_duration_ns(e.arg, NS_PER_SEC / 2));
        self_health_resume(&s->self, s->now);
        return;
    default:
        pass_time(s, script_duration_ns(e.arg, e.event == 5 ? NS_PER_MS : 40 * NS_PER_MS));
        return;
    }
}

/* A node that hears all others again is soon connected, and notices the death of its peer. */
static void check_end(struct script *s)
{
    s->evidence = (struct self_evidence){.heard = 2};
    s->speaker = SPEAKER_LEFT;
    s->updates = 0;
    update(s);
    pass_time(s, 90 * NS_PER_SEC);
    assert(self_standing(&s->self, false, false) == STANDING_MAJORITY);
    assert(s->peer.state == PEER_DEAD);
}

void play_health(struct rd in)
{
    const unsigned options = rd_u8(&in);
    struct script s = {.in = in,
                       .now = SCRIPT_START,
                       .self = SELF_HEALTH_INIT,
                       .evidence = {.heard = 2, .has_witness = !bit(options, 0)},
                       .peers = 1 + options};

    for (int i = 0; i < SCRIPT_STEPS && s.in.left > 0; i++) {
        step(&s);
        update(&s);
    }
    check_end(&s);
}
