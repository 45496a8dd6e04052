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

bool shadow_peers_read_health(struct shadow_peers *p, const struct membership *m)
{
    const struct shadow_peer_list old = TAKE_STRUCT(p->absent);
    bool has_death = false;

    MAP_EACH (&membership_peers(m)->peers, e) {
        const struct known_node *n = e->value;
        const bool is_dead = n->health.state == PEER_DEAD;

        if (!n->is_watched || (!is_dead && n->health.state != PEER_SPEAKER_DOWN))
            continue;
        add(&p->absent, handoff_id_of(n->name), is_dead ? SHADOW_PEER_DEAD : SHADOW_PEER_UNSURE);
        has_death |= is_dead && value_of(&old, handoff_id_of(n->name), 0) != SHADOW_PEER_DEAD;
    }
    free(old.items);
    return has_death;
}

enum shadow_health shadow_peers_health(const struct shadow_peers *p, uint64_t peer)
{
    if (find(&p->others, peer) != NULL)
        return SHADOW_PEER_UNSURE;
    return (enum shadow_health)value_of(&p->absent, peer, SHADOW_PEER_ALIVE);
}
