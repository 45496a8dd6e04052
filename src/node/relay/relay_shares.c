/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_shares.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/text.h"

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

struct relay_target relay_target_of(const struct relay_fsm *f, const struct relay_order *order,
                                    const struct string_list *nodes, struct mono now)
{
    struct relay_target t = {.peer = RELAY_NO_PEER};
    bool has_unnamed = false;

    for (size_t i = 0; i < nodes->count && t.peer >= order->responsive; i++) {
        const uint8_t place = place_of(f, order, nodes->items[i]);

        if (place < order->responsive || t.peer == RELAY_NO_PEER)
            t.peer = place;
    }
    /* A restarted speaker learns the names of its peers from their next hellos. */
    for (const struct relay_peer *p = f->peers; p < f->peers + f->count; p++)
        has_unnamed = has_unnamed || (p->is_verified && p->node[0] == '\0');
    t.keeps = nodes->count > 0 && has_unnamed &&
              (t.peer == RELAY_NO_PEER || mono_before(now, f->hold_until));
    return t;
}

struct relay_port *relay_shares_ports(struct relay_shares all, const struct relay_fsm *f,
                                      enum ip_family family, struct mono now, size_t *ret_count)
{
    struct relay_port *ports = NULL;
    struct relay_order order;
    size_t count = 0, cap = 0;

    relay_fsm_order(f, &order);
    for (size_t n = 0; n < all.count; n++) {
        const struct relay_share *s = &all.items[n];
        const struct relay_target target = relay_target_of(f, &order, &s->nodes, now);

        for (size_t i = 0; i < s->ip_count; i++) {
            for (size_t k = 0; s->ips[i].family == family && k < s->port_count; k++) {
                ports = array_grow(ports, &cap, count + 1, sizeof(*ports));
                ports[count++] =
                    (struct relay_port){s->ips[i], s->ports[k].port, s->ports[k].protocol, target};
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
        const struct relay_target t = relay_target_of(f, &order, &s->nodes, now);

        hash = hash_number(hash ^ HASH_START, 2U * t.peer + t.keeps);
        for (size_t i = 0; i < s->ip_count; i++)
            hash = hash_bytes(hash, ip_key(s->ips[i]).bytes, IP_KEY_LEN);
        for (size_t i = 0; i < s->port_count; i++)
            hash = hash_number(hash, (uint64_t)s->ports[i].protocol << 16 | s->ports[i].port);
    }
    return hash;
}
