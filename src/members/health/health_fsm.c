/* SPDX-License-Identifier: Apache-2.0 */
#include "health/health_fsm.h"

/* --- this node --- */

/* Each probe may reach another API server, and some of them may be beyond the partition. So one
 * answer outweighs many losses. The first probes are quick, because clients may be waiting. */
enum { WITNESS_TRIES = 12, WITNESS_TRIES_LATER = 30 };

#define WITNESS_FIRST_NS (250 * NS_PER_MS)
#define WITNESS_NS NS_PER_SEC

/* A lost carrier only breaks a tie: the peers may still be reachable over another link. */
bool self_evidence_isolates(struct self_evidence e)
{
    return e.lost > e.heard + (e.no_carrier ? 0 : 1);
}

static bool is_recent(struct mono at, struct mono now)
{
    return mono_is_set(at) && mono_sub(now, at) < SELF_JUST_BACK_NS;
}

bool self_health_update(struct self_health *s, struct mono now, struct self_evidence e)
{
    const struct self_health before = *s;
    const bool seems_isolated = self_evidence_isolates(e);
    /* If only the carrier isolated this node, the witness decides once the carrier is back. To wait
     * for a peer would take too long, because the peer may be the one that is cut off. */
    const bool is_tie = !s->was_outnumbered && !seems_isolated;
    /* Lost peers are forgotten one by one. That must not look like a recovery. */
    const bool is_isolated = seems_isolated || (s->state == SELF_ISOLATED && e.heard == 0 &&
                                                !(is_tie && s->had_witness));

    s->was_outnumbered = is_isolated && (s->was_outnumbered || e.lost > e.heard + 1);
    s->is_alone = e.heard == 0 && (e.lost > 0 || before.is_alone);
    s->has_majority = !s->is_alone && e.lost <= e.heard;
    if (before.is_alone && !s->is_alone)
        s->reunited = now;
    if (before.state == SELF_ISOLATED && !is_isolated)
        s->back = now;
    s->state = is_isolated               ? SELF_ISOLATED
               : is_recent(s->back, now) ? SELF_JUST_BACK
                                         : SELF_CONNECTED;
    if (s->has_majority || (is_isolated && !is_tie) || !e.has_witness) {
        s->next_probe = (struct mono){0};
        s->lacks_witness = s->had_witness = false;
    } else if (!mono_is_set(s->next_probe)) {
        s->next_probe = now;
        s->unanswered = 0;
    } else if (mono_is_due(s->next_probe, now)) {
        s->lacks_witness = s->unanswered >= (s->had_witness ? WITNESS_TRIES_LATER : WITNESS_TRIES);
    }
    return s->state != before.state || s->has_majority != before.has_majority;
}

struct mono self_health_deadline(const struct self_health *s)
{
    return mono_earlier(s->next_probe, s->state == SELF_JUST_BACK
                                           ? mono_add(s->back, SELF_JUST_BACK_NS)
                                           : (struct mono){0});
}

bool self_health_take_probe(struct self_health *s, struct mono now)
{
    if (!mono_is_due(s->next_probe, now))
        return false;
    s->unanswered++;
    s->next_probe =
        mono_add(now, s->had_witness || s->lacks_witness ? WITNESS_NS : WITNESS_FIRST_NS);
    return true;
}

void self_health_on_witness(struct self_health *s)
{
    s->unanswered = 0;
    s->had_witness = mono_is_set(s->next_probe);
}

enum self_standing self_standing(const struct self_health *s, bool has_resumed, bool is_split)
{
    if (s->state == SELF_ISOLATED || s->lacks_witness)
        return STANDING_ISOLATED;
    if (has_resumed)
        return STANDING_RESUMED;
    if (s->state == SELF_JUST_BACK)
        return STANDING_JUST_BACK;
    return s->has_majority && !is_split ? STANDING_MAJORITY : STANDING_NO_MAJORITY;
}

/* A node that has lost its only peer has noticed the outage, which may well be that of the peer. */
void self_health_resume(struct self_health *s, struct mono at)
{
    if (!mono_before(s->back, at) || (s->state == SELF_CONNECTED && self_was_alone(s, at)))
        return;
    s->back = at;
    if (s->state == SELF_CONNECTED)
        s->state = SELF_JUST_BACK;
}

bool self_was_alone(const struct self_health *s, struct mono now)
{
    return s->is_alone || is_recent(s->reunited, now);
}

bool self_may_vote(const struct self_health *s, bool overlaps_outage)
{
    return s->state == SELF_CONNECTED || (s->state == SELF_JUST_BACK && !overlaps_outage);
}

const char *self_state_name(enum self_state state)
{
    static const char *const names[] = {
        [SELF_CONNECTED] = "connected",
        [SELF_ISOLATED] = "isolated",
        [SELF_JUST_BACK] = "just-back",
    };

    return names[state];
}

/* --- a peer --- */

enum { PROBE_TRIES = 4, PEERS_AT_FULL_RATE = 32 };
/* Clients wait for their resets until a node that shuts down is known to be off. */
enum { PEERS_AT_FULL_RATE_AFTER_LEAVE = 128 };

#define PROBE_NS (250 * NS_PER_MS)
/* A reboot follows the shutdown of the speaker within minutes. Later probes are less urgent. */
#define REBOOT_NS (300 * NS_PER_SEC)
#define SLOW_PROBE_NS (5 * NS_PER_SEC)
/* A node that reboots answers before its Pods run again. So a dead node is not probed more often
 * than Kubernetes needs to remove their endpoints. */
#define DEAD_PROBE_NS (60 * NS_PER_SEC)

/* Only its watchers have probed its kernel. They have not voted, so it probably answers. */
static bool awaits_first_answer(const struct peer_health *p)
{
    return p->speaker == SPEAKER_LOST && p->lacks_heartbeats && mono_before(p->answered, p->gone);
}

static void lose_speaker(struct peer_health *p, struct mono now, enum speaker_evidence how,
                         const struct self_health *self)
{
    bool has_answered = mono_is_set(p->answered) && mono_sub(now, p->answered) < PROBE_NS;
    bool is_unprobed = how == SPEAKER_LOST && p->lacks_heartbeats && self->state != SELF_ISOLATED;

    p->state = how == SPEAKER_LEFT || has_answered || is_unprobed ? PEER_SPEAKER_DOWN : PEER_DEAD;
    p->gone = p->next_probe = now;
    p->unanswered = 0;
}

static void judge_kernel(struct peer_health *p, struct mono now, const struct self_health *self)
{
    if (p->state == PEER_DEAD) {
        if (p->unanswered > 0 || mono_before(p->answered, p->gone))
            return;
        p->state = PEER_SPEAKER_DOWN;
        p->next_probe = mono_add(now, PROBE_NS);
    } else if (self->state == SELF_ISOLATED && !awaits_first_answer(p)) {
        p->unanswered = 0;
    } else if (p->unanswered >= PROBE_TRIES && mono_is_due(p->next_probe, now)) {
        p->state = PEER_DEAD;
    }
}

bool peer_health_update(struct peer_health *p, struct mono now, enum speaker_evidence speaker,
                        const struct self_health *self)
{
    const struct peer_health before = *p;

    if (speaker < SPEAKER_LEFT) {
        p->state = speaker == SPEAKER_STALLED       ? PEER_SPEAKER_DOWN
                   : speaker == SPEAKER_UNREACHABLE ? PEER_UNREACHABLE
                                                    : PEER_HEALTHY;
        p->next_probe = (struct mono){0};
        if (before.speaker >= SPEAKER_LEFT || !mono_is_set(p->came))
            p->came = now;
    } else if (before.speaker < SPEAKER_LEFT) {
        lose_speaker(p, now, speaker, self);
    } else {
        judge_kernel(p, now, self);
    }
    p->speaker = speaker;
    return p->state != before.state ||
           (speaker == SPEAKER_HELD_DOWN) != (before.speaker == SPEAKER_HELD_DOWN);
}

bool peer_health_take_probe(struct peer_health *p, struct mono now, size_t peers)
{
    const bool is_urgent = (p->speaker == SPEAKER_LEFT && peers < PEERS_AT_FULL_RATE_AFTER_LEAVE) ||
                           (p->state == PEER_SPEAKER_DOWN && awaits_first_answer(p));
    int64_t interval_ns =
        is_urgent ? PROBE_NS : PROBE_NS * (int64_t)(1 + peers / PEERS_AT_FULL_RATE);

    if (!mono_is_due(p->next_probe, now))
        return false;
    if (p->unanswered >= PROBE_TRIES)
        interval_ns += DEAD_PROBE_NS;
    else if (p->unanswered++ == 0 && mono_sub(now, p->gone) >= REBOOT_NS)
        interval_ns += SLOW_PROBE_NS;
    p->next_probe = mono_add(now, interval_ns);
    return true;
}

void peer_health_on_kernel(struct peer_health *p, struct mono now)
{
    p->answered = now;
    p->unanswered = 0;
}

const char *peer_state_name(enum peer_state state)
{
    static const char *const names[] = {
        [PEER_HEALTHY] = "healthy",
        [PEER_SPEAKER_DOWN] = "speaker-down",
        [PEER_UNREACHABLE] = "unreachable",
        [PEER_DEAD] = "dead",
    };

    return names[state];
}
