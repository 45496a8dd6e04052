/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/shadow_peers.h"

#include "base/mem.h"
#include "relay/handoff_post.h"

#include <stdlib.h>

struct shadow_peer {
    uint64_t id, value;
};

static struct shadow_peer *find(const struct shadow_peer_list *l, uint64_t id)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->items[i].id == id)
            return &l->items[i];
    }
    return NULL;
}

static uint64_t value_of(const struct shadow_peer_list *l, uint64_t id, uint64_t otherwise)
{
    const struct shadow_peer *p = find(l, id);

    return p != NULL ? p->value : otherwise;
}

static void add(struct shadow_peer_list *l, uint64_t id, uint64_t value)
{
    struct shadow_peer *p = find(l, id);

    if (p != NULL) {
        p->value += value;
        return;
    }
    l->items = array_grow(l->items, &l->cap, l->count + 1, sizeof(*l->items));
    l->items[l->count++] = (struct shadow_peer){id, value};
}

void shadow_peers_done(struct shadow_peers *p)
{
    free(p->keepers.items);
    free(p->others.items);
    free(p->absent.items);
}

/* The epochs of all links are added up, so a peer also changes when one of its links returns. */
void shadow_peers_read_keepers(struct shadow_peers *p, const struct relay_links *links,
                               void (*changed)(void *arg, uint64_t peer), void *arg)
{
    const struct shadow_peer_list old = TAKE_STRUCT(p->keepers);

    p->others.count = 0;
    for (size_t i = 0; i < links->count; i++) {
        const struct relay_fsm *f = &links->items[i]->fsm;

        for (const struct relay_peer *peer = f->peers; peer < f->peers + f->count; peer++) {
            if (peer->shadow_epoch == 0)
                add(&p->others, handoff_id_of(peer->node), 0);
            else if (peer->is_verified && peer->member == RELAY_MEMBER_ALIVE)
                add(&p->keepers, handoff_id_of(peer->node), peer->shadow_epoch);
        }
    }
    for (size_t i = 0; i < p->keepers.count; i++) {
        if (value_of(&old, p->keepers.items[i].id, 0) != p->keepers.items[i].value)
            changed(arg, p->keepers.items[i].id);
    }
    for (size_t i = 0; i < old.count; i++) {
        if (!shadow_peers_is_keeper(p, old.items[i].id))
            changed(arg, old.items[i].id);
    }
    free(old.items);
}

bool shadow_peers_is_keeper(const struct shadow_peers *p, uint64_t peer)
{
    return find(&p->keepers, peer) != NULL;
}

static void note_absent(struct shadow_peers *p, const char *node, bool is_dead)
{
    const uint64_t id = handoff_id_of(node);

    if (value_of(&p->absent, id, SHADOW_PEER_UNSURE) != SHADOW_PEER_DEAD)
        add(&p->absent, id, is_dead ? SHADOW_PEER_DEAD : SHADOW_PEER_UNSURE);
}

/* A crashed node drops the packets of adopted connections, so every node must ask it last. Earlier
 * releases do not, and neither do nodes that still hear its speaker. */
static bool may_adopt_after_crash(const struct relay_fsm *f, bool is_isolated)
{
    for (const struct relay_peer *peer = f->peers; peer < f->peers + f->count; peer++) {
        if (peer->is_verified && peer->member != RELAY_MEMBER_DEAD && !peer->gives_back)
            return false;
    }
    return !is_isolated;
}

static void read_link(struct shadow_peers *p, const struct relay_fsm *f, bool is_isolated,
                      struct mono now)
{
    for (const struct relay_peer *peer = f->peers; peer < f->peers + f->count; peer++) {
        if (!relay_peer_is_settled(peer, now))
            note_absent(p, peer->node,
                        peer->shuts_down || peer->has_lost_entries ||
                            (peer->member == RELAY_MEMBER_CRASHED &&
                             may_adopt_after_crash(f, is_isolated)));
    }
}

bool shadow_peers_read_health(struct shadow_peers *p, const struct peer_states *states,
                              bool is_isolated, const struct relay_links *links, struct mono now)
{
    const struct shadow_peer_list old = TAKE_STRUCT(p->absent);
    bool has_death = false;

    MAP_EACH (&states->peers, e) {
        const struct known_node *n = e->value;

        if (n->is_watched && (n->health.state == PEER_DEAD || n->health.state == PEER_SPEAKER_DOWN))
            note_absent(p, n->name, n->health.state == PEER_DEAD);
    }
    for (size_t i = 0; i < links->count; i++)
        read_link(p, &links->items[i]->fsm, is_isolated, now);
    for (size_t i = 0; i < p->absent.count; i++)
        has_death |= p->absent.items[i].value == SHADOW_PEER_DEAD &&
                     value_of(&old, p->absent.items[i].id, 0) != SHADOW_PEER_DEAD;
    free(old.items);
    return has_death;
}

enum shadow_health shadow_peers_health(const struct shadow_peers *p, uint64_t peer)
{
    if (find(&p->others, peer) != NULL)
        return SHADOW_PEER_UNSURE;
    return (enum shadow_health)value_of(&p->absent, peer, SHADOW_PEER_ALIVE);
}
