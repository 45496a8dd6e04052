/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/decide_asker.h"

#include "base/hash.h"
#include "base/random.h"
#include "base/search.h"
#include "base/text.h"
#include "decide/decide_int.h"
#include "decide/decide_sharing.h"

uint32_t decide_announcer_hash(const char *node)
{
    return (uint32_t)hash_text(HASH_START, node);
}

bool decide_is_monitored(const struct meta *service, const struct pool *pool)
{
    return !str_eq(label_find(&service->annotations, ANNOTATION_MONITOR), MONITOR_OFF) &&
           (pool == NULL || !pool->is_unmonitored);
}

bool decide_moves_by_port(const struct meta *service, const struct pool *pool)
{
    const char *value = label_find(&service->annotations, ANNOTATION_MONITOR);

    return decide_is_monitored(service, pool) &&
           (str_eq(value, MONITOR_MOVE) || (pool->moves_by_port && !str_eq(value, MONITOR_ON)));
}

size_t decide_asked_ports(uint16_t ret[DECIDE_PORTS_MAX], const struct service *s)
{
    size_t count = 0;

    for (size_t i = 0; s->source_ranges.count == 0 && i < s->port_count; i++) {
        if (count < DECIDE_PORTS_MAX && str_eq(s->ports[i].protocol, "TCP"))
            ret[count++] = s->ports[i].port;
    }
    return count;
}

uint64_t decide_place(const struct decide_world *w, size_t node)
{
    uint64_t hash = hash_text(HASH_START, w->cfg->nodes.items[node]);

    return random_next(&hash);
}

static uint64_t place_of_address(struct ip address)
{
    uint64_t hash = address.hi ^ address.lo;

    return random_next(&hash);
}

static int place_key_cmp(const void *key, const void *item)
{
    uint64_t at = *(const uint64_t *)key, other = ((const struct node_place *)item)->at;

    return (at > other) - (at < other);
}

/* Picks a live node for the address, other than the two in `but`; -1: none. Uses consistent
 * hashing: the next node after the address on a 64-bit ring is chosen. This spreads addresses
 * evenly, and a node that joins or leaves affects only its own share. */
static int next_node(const struct decide_world *w, struct ip address, const int but[2])
{
    const struct node_facts *f = w->facts;
    uint64_t from = place_of_address(address), best = 0;
    int found = -1;

    if (f != NULL) {
        size_t at = lower_bound(&from, f->ring, f->live_count, sizeof(*f->ring), place_key_cmp);

        for (size_t i = 0; i < f->live_count; i++, at++) {
            int node = (int)f->ring[at % f->live_count].node;

            if (node != but[0] && node != but[1])
                return node;
        }
        return -1;
    }
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        uint64_t distance;

        if (w->nodes[i].liveness != NODE_ALIVE || (int)i == but[0] || (int)i == but[1])
            continue;
        distance = decide_place(w, i) - from;
        if (found < 0 || distance < best) {
            found = (int)i;
            best = distance;
        }
    }
    return found;
}

static bool has_lost_link(const struct decide_world *w, const struct decide_service *s, int node)
{
    const struct unreachable *u = node >= 0 ? decide_unreachable(&w->nodes[node], s) : NULL;

    return u != NULL && u->port == 0;
}

/* A node that is unreachable in the network would find every address silent. */
static int any_other(const struct decide_world *w, const struct decide_service *s, int owner)
{
    int node = next_node(w, s->addrs[0], (const int[2]){owner, -1});

    if (has_lost_link(w, s, node))
        node = next_node(w, s->addrs[0], (const int[2]){owner, node});
    return has_lost_link(w, s, node) ? -1 : node;
}

/* A node drops a packet that comes back with its own source IP, so the target does not probe. */
static struct decide_askers askers_of_detour(const struct decide_world *w,
                                             const struct decide_service *s,
                                             const struct l2_verdict *l2, struct detour d)
{
    struct decide_askers a = {.nodes = {-1, -1}, .is_steered = true};

    a.is_routed = l2->eligible_count == 0;
    if (a.is_routed) {
        a.nodes[0] = next_node(w, s->addrs[0], (const int[2]){d.to, d.from});
        return a;
    }
    a.announcer = decide_announcer_hash(w->cfg->nodes.items[d.from]);
    for (size_t i = 1; a.nodes[0] < 0 && i < l2->candidate_count && i < 3; i++) {
        if (l2->candidates[i].reason == L2_OK && (int)l2->candidates[i].node != d.to)
            a.nodes[0] = (int)l2->candidates[i].node;
    }
    if (a.nodes[0] < 0)
        a.nodes[0] = next_node(w, s->addrs[0], (const int[2]){d.to, d.from});
    return a;
}

struct decide_askers decide_askers(const struct decide_world *w, const struct decide_service *s,
                                   const struct l2_verdict *l2, bool is_routed)
{
    const struct detour detour = decide_detour(w, s, l2);
    struct decide_askers a = {.nodes = {-1, -1}};

    if (!decide_is_monitored(&s->service->meta, s->pool))
        return a;
    if (detour.to >= 0)
        return askers_of_detour(w, s, l2, detour);
    if (l2->eligible_count > 0) {
        int owner = (int)l2->candidates[0].node;

        a.announcer = decide_announcer_hash(w->cfg->nodes.items[owner]);
        /* The runner-up of the election would take over, so it is in the right network. */
        a.nodes[0] = l2->eligible_count > 1 ? (int)l2->candidates[1].node : any_other(w, s, owner);
        return a;
    }
    a.is_routed = is_routed;
    if (!is_routed)
        return a;
    a.nodes[0] = next_node(w, s->addrs[0], a.nodes);
    if (a.nodes[0] >= 0)
        a.nodes[1] = next_node(w, s->addrs[0], a.nodes);
    return a;
}
