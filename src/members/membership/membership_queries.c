/* SPDX-License-Identifier: Apache-2.0 */
/* The functions of membership.h that change nothing. */
#include "base/text.h"
#include "membership/membership_int.h"

bool membership_is_alive(const struct membership *m, const char *node)
{
    return roster_is_alive(m->roster, node);
}

bool membership_is_returning(const struct membership *m, const char *node)
{
    return roster_is_returning(m->roster, node);
}

bool membership_is_unsure(const struct membership *m)
{
    return roster_is_unsure(m->roster);
}

struct self_health membership_self(const struct membership *m)
{
    return m->self;
}

bool membership_has_resumed(const struct membership *m, int64_t ns)
{
    struct mono now = mono_now(), ended = gossip_session_stall_ended(m->gossip, now);

    if (m->heartbeat != NULL &&
        mono_before(ended, heartbeat_session_stall_ended(m->heartbeat, now)))
        ended = heartbeat_session_stall_ended(m->heartbeat, now);
    return mono_is_set(ended) && mono_sub(now, ended) < ns;
}

struct mono membership_wakeup_for(const struct membership *m, struct mono at)
{
    return m != NULL && m->heartbeat != NULL ? heartbeat_session_round_before(m->heartbeat, at)
                                             : at;
}

bool membership_hears_other_key(const struct membership *m)
{
    return gossip_session_hears_other_key(m->gossip);
}

bool membership_is_blocked(const struct membership *m)
{
    return gossip_session_is_blocked(m->gossip);
}

/* During a key rotation, both groups can believe that they have the majority. The old group has
 * seen the others shut down gracefully, so it does not count them. */
static bool is_split_by_key(const struct membership *m)
{
    for (size_t i = 0; i < m->peer_count && membership_hears_other_key(m); i++) {
        if (!gossip_is_live(gossip_state_at(gossip_session_state(m->gossip), m->peers[i])))
            return true;
    }
    return false;
}

enum self_standing membership_standing(const struct membership *m)
{
    return self_standing(
        &m->self, m->states.peers.count > 0 && membership_has_resumed(m, STANDING_RESUMED_NS),
        is_split_by_key(m));
}

void membership_set_witness(struct membership *m, struct gossip_addr (*witness)(void *arg),
                            void *arg)
{
    m->witness = witness;
    m->witness_arg = arg;
}

const struct peer_states *membership_peers(const struct membership *m)
{
    return &m->states;
}

void membership_set_node_check(struct membership *m, bool (*exists)(void *arg, const char *node),
                               void *arg)
{
    m->states.exists = exists;
    m->states.exists_arg = arg;
}

bool membership_loss(const struct membership *m, const char *node, bool *ret_has_left,
                     int64_t *ret_silent_ns)
{
    struct roster_loss loss;

    if (!roster_loss(m->roster, node, &loss))
        return false;
    *ret_has_left = loss.has_left;
    *ret_silent_ns =
        loss.has_left || !mono_is_set(loss.heard) || m->options.fast.interval_ns > 500 * NS_PER_MS
            ? -1
            : mono_sub(mono_now(), loss.heard);
    return true;
}

void membership_each_missing(const struct membership *m, membership_missing_fn fn, void *arg)
{
    for (size_t i = 0; i < m->peer_count; i++) {
        enum gossip_state state = gossip_state_at(gossip_session_state(m->gossip), m->peers[i]);

        if (!gossip_is_live(state))
            fn(arg, m->peers[i], state == GOSSIP_HAS_LEFT);
    }
}

static bool knows_macs_at(const struct membership *m, struct gossip_addr addr)
{
    MAP_EACH (&m->states.peers, e) {
        const struct known_node *n = e->value;

        if (n->mac_count > 0 && gossip_addr_eq(n->addr, addr))
            return true;
    }
    return false;
}

struct gossip_addr membership_unmet(const struct membership *m)
{
    for (size_t i = 0; i < m->peer_count; i++) {
        enum gossip_state state = gossip_state_at(gossip_session_state(m->gossip), m->peers[i]);

        if (!gossip_is_live(state) && state != GOSSIP_HAS_LEFT && !knows_macs_at(m, m->peers[i]))
            return m->peers[i];
    }
    return (struct gossip_addr){0};
}

size_t membership_peer_count(const struct membership *m)
{
    return m->peer_count;
}

bool membership_has_key(const struct membership *m)
{
    return m->options.secret_len > 0;
}

struct ip membership_address(const struct membership *m)
{
    return m->at;
}

const struct member_interfaces *membership_interfaces(const struct membership *m, const char *node)
{
    const struct roster_member *r = roster_find(m->roster, node);

    if (r == NULL)
        return NULL;
    return r->is_self ? &m->own.interfaces : &r->meta->interfaces;
}

const struct member_unready *membership_unready(const struct membership *m, const char *node)
{
    const struct roster_member *r = roster_find(m->roster, node);

    if (r == NULL)
        return NULL;
    return r->is_self ? &m->own.unready : &r->meta->unready;
}

bool membership_has_fast(const struct membership *m)
{
    return m->options.fast.interval_ns > 0;
}

const char *membership_fast_obstacle(const struct membership *m)
{
    return roster_obstacle(m->roster);
}

struct each {
    const struct membership *m;
    membership_peer_fn fn;
    void *arg;
    struct mono now;
};

static bool is_deleted(const struct membership *m, const char *node)
{
    return m->states.exists != NULL && roster_speaker(m->roster, node) >= SPEAKER_LEFT &&
           !m->states.exists(m->states.exists_arg, node);
}

static void each_member(const struct roster_member *r, void *arg)
{
    const struct each *e = arg;
    struct membership_peer p = {.node = r->name,
                                .addr = r->addr,
                                .alive = roster_is_alive(e->m->roster, r->name),
                                .is_kept_out = roster_is_kept_out(e->m->roster, r->name),
                                .fast_obstacle = roster_obstacle_at(e->m->roster, r->name),
                                .last_heartbeat_age_ns = -1};
    struct heartbeat_view v;

    if (!r->is_self && is_deleted(e->m, r->name))
        return;
    if (!peer_states_find(&e->m->states, r->name, &p.state))
        p.state = r->is_self || p.alive ? PEER_HEALTHY : PEER_DEAD;
    if (roster_heartbeats(e->m->roster, r->name, &v)) {
        p.fast = true;
        p.last_heartbeat_age_ns = mono_sub(e->now, v.heard);
        p.timeout_ns = v.timeout_ns;
    }
    e->fn(&p, e->arg);
}

void membership_each(const struct membership *m, membership_peer_fn fn, void *arg)
{
    struct each e = {m, fn, arg, mono_now()};

    roster_each(m->roster, each_member, &e);
}

void membership_each_drop(const struct membership *m, membership_drop_fn fn, void *arg)
{
    const struct gossip *gossip = gossip_session_state(m->gossip);

    for (int i = 0; i < GOSSIP_DROPS; i++)
        fn(arg, "gossip", gossip_drop_name((enum gossip_drop)i),
           gossip_dropped(gossip, (enum gossip_drop)i));
    for (int i = 0; m->heartbeat != NULL && i < HEARTBEAT_DROPS; i++)
        fn(arg, "heartbeat", heartbeat_drop_name((enum heartbeat_drop)i),
           detector_dropped(heartbeat_session_state(m->heartbeat), (enum heartbeat_drop)i));
}
