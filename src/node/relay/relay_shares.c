/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_shares.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/text.h"
#include "relay/relay_buckets.h"

#include <netinet/in.h>

static uint8_t place_of(const struct relay_fsm *f, const struct relay_order *order,
                        const char *node)
{
    for (const struct relay_peer *p = f->peers; p < f->peers + f->count; p++) {
        for (size_t i = 0; str_eq(p->node, node) && i < order->awaited; i++) {
            if (relay_host_eq(&order->hosts[i], &p->host))
                return (uint8_t)i;
        }
    }
    return RELAY_NO_PEER;
}

/* Whether a verified peer has no name yet. A restarted speaker learns the names of its peers from
 * their next hellos. */
static bool has_unnamed(const struct relay_fsm *f)
{
    for (const struct relay_peer *p = f->peers; p < f->peers + f->count; p++) {
        if (p->is_verified && p->node[0] == '\0')
            return true;
    }
    return false;
}

struct relay_target relay_target_of(const struct relay_fsm *f, const struct relay_order *order,
                                    const struct string_list *nodes, struct mono now)
{
    struct relay_target t = {.peer = RELAY_NO_PEER};

    for (size_t i = 0; i < nodes->count && t.peer >= order->responsive; i++) {
        const uint8_t place = place_of(f, order, nodes->items[i]);

        if (place < order->responsive || t.peer == RELAY_NO_PEER)
            t.peer = place;
    }
    t.keeps = nodes->count > 0 && has_unnamed(f) &&
              (t.peer == RELAY_NO_PEER || mono_before(now, f->hold_until));
    return t;
}

static struct relay_target target_of(const struct relay_share *s, const struct relay_fsm *f,
                                     const struct relay_order *order, struct mono now)
{
    if (s->self == NULL)
        return relay_target_of(f, order, &s->nodes, now);
    return (struct relay_target){RELAY_NO_PEER, has_unnamed(f) && mono_before(now, f->hold_until)};
}

static struct bucket_node bucket_node_of(const struct relay_share *s, size_t i,
                                         const struct relay_fsm *f, const struct relay_order *order)
{
    const char *name = s->nodes.items[i];
    const uint8_t place = place_of(f, order, name);
    bool is_reached = str_eq(name, s->self);

    for (const struct relay_peer *p = f->peers; place != RELAY_NO_PEER && p < f->peers + f->count;
         p++)
        is_reached = is_reached || (str_eq(p->node, name) && relay_peer_takes_new(f, p));
    return (struct bucket_node){name, s->pods[i], s->is_fit[i] && is_reached, place};
}

/* Returns the target of each bucket. With `keeps`, none has one yet, because the port gets all of
 * them from the kernel. */
static uint8_t *buckets_of(const struct relay_share *s, const struct relay_fsm *f,
                           const struct relay_order *order, bool keeps, struct arena *a)
{
    struct bucket_node *nodes = arena_calloc(a, s->nodes.count, sizeof(*nodes));
    uint8_t *buckets = arena_alloc(a, RELAY_BUCKETS);

    for (size_t i = 0; i < s->nodes.count; i++)
        nodes[i] = bucket_node_of(s, i, f, order);
    relay_buckets_fill(buckets, nodes, keeps ? 0 : s->nodes.count);
    return buckets;
}

struct relay_port *relay_shares_ports(struct relay_shares all, const struct relay_fsm *f,
                                      enum ip_family family, struct mono now, struct arena *a,
                                      size_t *ret_count)
{
    struct relay_port *ports;
    struct relay_order order;
    size_t count = 0, room = 0;

    relay_fsm_order(f, &order);
    for (size_t n = 0; n < all.count; n++)
        room += all.items[n].ip_count * all.items[n].port_count;
    ports = arena_calloc(a, room, sizeof(*ports));
    for (const struct relay_share *s = all.items; s != NULL && s < all.items + all.count; s++) {
        const struct relay_target target = target_of(s, f, &order, now);

        for (size_t i = 0; i < s->ip_count; i++) {
            uint8_t *buckets = s->self != NULL && s->ips[i].family == family
                                   ? buckets_of(s, f, &order, target.keeps, a)
                                   : NULL;

            for (size_t k = 0; s->ips[i].family == family && k < s->port_count; k++) {
                if (buckets == NULL || s->ports[k].protocol == IPPROTO_TCP)
                    ports[count++] = (struct relay_port){s->ips[i], s->ports[k].port,
                                                         s->ports[k].protocol, target, buckets};
            }
        }
    }
    *ret_count = count;
    return ports;
}

static uint64_t hash_number(uint64_t hash, uint64_t number)
{
    return hash_bytes(hash, (const uint8_t *)&number, sizeof(number));
}

uint64_t relay_shares_hash(struct relay_shares all, const struct relay_fsm *f, struct mono now)
{
    struct relay_order order;
    uint64_t hash = 0;

    if (all.count > 0)
        relay_fsm_order(f, &order);
    for (size_t n = 0; n < all.count; n++) {
        const struct relay_share *s = &all.items[n];
        const struct relay_target t = target_of(s, f, &order, now);

        hash = hash_number(hash ^ HASH_START, 4U * t.peer + 2U * t.keeps + (s->self != NULL));
        for (size_t i = 0; s->self != NULL && i < s->nodes.count; i++) {
            const struct bucket_node node = bucket_node_of(s, i, f, &order);

            hash = hash_number(hash_text(hash, node.name), 2ULL * node.weight + node.is_fit);
        }
        for (size_t i = 0; i < s->ip_count; i++)
            hash = hash_bytes(hash, ip_key(s->ips[i]).bytes, IP_KEY_LEN);
        for (size_t i = 0; i < s->port_count; i++)
            hash = hash_number(hash, (uint64_t)s->ports[i].protocol << 16 | s->ports[i].port);
    }
    return hash;
}
