/* SPDX-License-Identifier: Apache-2.0 */
#include "health/health_fsm.h"

/* --- this node --- */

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
    /* Lost peers are forgotten one by one. That must not look like a recovery. */
    bool is_isolated = self_evidence_isolates(e) || (s->state == SELF_ISOLATED && e.heard == 0);

    s->is_alone = e.heard == 0 && (e.lost > 0 || before.is_alone);
    s->has_majority = !s->is_alone && e.lost <= e.heard;
    if (before.is_alone && !s->is_alone)
        s->reunited = now;
    if (before.state == SELF_ISOLATED && !is_isolated)
        s->back = now;
    s->state = is_isolated               ? SELF_ISOLATED
               : is_recent(s->back, now) ? SELF_JUST_BACK
                                         : SELF_CONNECTED;
    return s->state != before.state || s->has_majority != before.has_majority;
}

struct mono self_health_deadline(const struct self_health *s)
{
    return s->state == SELF_JUST_BACK ? mono_add(s->back, SELF_JUST_BACK_NS) : (struct mono){0};
}

void self_health_resume(struct self_health *s, struct mono at)
{
    if (mono_before(s->back, at))
        s->back = at;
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

enum peer_state peer_state_of(struct peer_evidence e)
{
    if (e.speaker_answers)
        return e.is_unreachable ? PEER_UNREACHABLE : PEER_HEALTHY;
    return e.kernel_answers ? PEER_SPEAKER_DOWN : PEER_DEAD;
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
