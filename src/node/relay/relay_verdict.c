/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_verdict.h"

#define SUSPECT_NS (RELAY_ROUND_NS / 2)
#define GIVE_UP_ALIVE_NS (30 * NS_PER_SEC)
/* The patience with a peer that `is_off`. It is short, because the membership has already probed it
 * for a second. */
#define GIVE_UP_OFF_NS (150 * NS_PER_MS)
/* How long a peer that seems dead is still trusted. On a full link, that can happen for a
 * moment. */
#define DOUBT_NS (2 * NS_PER_SEC)
/* How long a peer must be alive to get its connections back. The other nodes have tested it by
 * then. */
#define SETTLED_NS (2 * NS_PER_SEC)
#define UDP_WAIT_NS (3 * NS_PER_SEC)
#define FLAP_NS (60 * NS_PER_SEC)

struct relay_verdict relay_judge(const struct relay_peer *p, struct mono now)
{
    const int64_t age_ns = mono_sub(now, p->member_since);
    const bool is_alive = p->member == RELAY_MEMBER_ALIVE, is_dead = p->member == RELAY_MEMBER_DEAD;
    const bool answers = p->silent_ns < SUSPECT_NS && !mono_before(p->passed, p->member_since);
    const bool is_back = is_alive && !p->is_cut_off &&
                         age_ns >= (p->is_verified && answers ? SETTLED_NS : RELAY_UNTESTED_NS);
    const bool is_trusted = p->node[0] != '\0' && !p->is_cut_off && !p->shuts_down &&
                            (is_alive || p->member == RELAY_MEMBER_LEFT || age_ns < DOUBT_NS);
    const bool flaps = mono_is_set(p->revived) && mono_sub(now, p->revived) < FLAP_NS;
    struct relay_verdict v = {
        .hears_shadows = is_alive && p->shadow_epoch != 0,
        .is_suspect = p->is_verified && p->silent_ns >= SUSPECT_NS,
        .is_gone = is_dead || p->shuts_down,
        .is_off = is_dead && p->has_left,
        .only_seems_dead = is_dead && answers,
    };

    v.health = p->shadow_epoch == 0               ? SHADOW_PEER_FOREIGN
               : v.is_gone || p->has_lost_entries ? SHADOW_PEER_DEAD
               : is_back                          ? SHADOW_PEER_ALIVE
                                                  : SHADOW_PEER_UNSURE;
    v.rank = !p->is_verified                                             ? RELAY_NOT_ASKED
             : (is_dead || v.is_suspect) && p->drain != RELAY_IN_SERVICE ? RELAY_NOT_AWAITED
             : v.is_gone || v.is_suspect                                 ? RELAY_ASKED_LAST
                                                                         : RELAY_ASKED_FIRST;
    v.patience_ns = v.is_off ? GIVE_UP_OFF_NS : is_trusted ? GIVE_UP_ALIVE_NS : RELAY_GIVE_UP_NS;
    /* The flows of a dead node are lost, unless it returns tests. A node that shuts down still
     * serves its own Pods, so its flows count as lost only until the adopted ones are forgotten. */
    v.is_lost = p->shadow_epoch != 0 &&
                (is_dead ? !answers : v.is_gone && (p->has_adopted_flows || p->has_stale_flows));
    /* UDP flows wait only briefly for a node that is gone, and not at all for one that keeps
     * failing. A UDP client gets no error from a node that answers our tests but cannot reach the
     * Pod. */
    v.keeps_udp =
        p->drain != RELAY_DRAINED_BY_FORCE && (!v.is_gone || (!flaps && age_ns < UDP_WAIT_NS));
    return v;
}
