/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/history_failovers.h"

#include "base/map.h"
#include "base/text.h"

#include <string.h>

enum { ADOPTION_GAP_MS = 2000 }; /* connections are given back no sooner, and then adopted again */

struct summary {
    const struct history *history;
    struct arena *arena;
    struct map counted; /* the set of "INDEX ADDRESS", because Services may share an address */
    struct failover_part *parts;
    int64_t first_kept_ms[HISTORY_FAILOVERS_MAX]; /* of each part; 0: none */
    size_t count;
};

static bool is_of_failover(const struct history_change *c)
{
    return c->kind == HISTORY_KEPT || (c->kind == HISTORY_BEGAN && str_eq(c->reason, "silent"));
}

/* Changes come newest first. Returns NULL if there is no room for another part. */
static struct failover_part *part_for(struct summary *s, const struct history_change *c)
{
    for (struct failover_part *p = s->parts; p < s->parts + s->count; p++) {
        const int64_t kept_ms = s->first_kept_ms[p - s->parts];

        if (c->kind == HISTORY_KEPT && kept_ms - c->at_ms > ADOPTION_GAP_MS)
            continue;
        if (str_eq(p->by, c->node) && str_eq(p->node, c->other) &&
            p->at_ms - c->at_ms <= FAILOVER_SPAN_MS)
            return p;
    }
    if (s->count == HISTORY_FAILOVERS_MAX)
        return NULL;
    s->parts[s->count] = (struct failover_part){
        .node = c->other,
        .by = c->node,
        .at_ms = c->at_ms,
        .silent_ms = -1,
        .is_partial = history_has_dropped(s->history) &&
                      c->at_ms - history_at(s->history, 0).at_ms <= FAILOVER_SPAN_MS,
    };
    return &s->parts[s->count++];
}

static void count_addresses(struct summary *s, struct failover_part *p, const char *list)
{
    for (size_t len; *list != '\0'; list += len + (list[len] == ',')) {
        len = strcspn(list, ",");
        p->addresses +=
            map_put_str(&s->counted,
                        arena_printf(s->arena, "%td %.*s", p - s->parts, (int)len, list),
                        p) == NULL;
    }
}

static void add_changes(struct summary *s, const char *own_node, bool are_own)
{
    for (size_t i = history_count(s->history); i > 0; i--) {
        const struct history_change c = history_at(s->history, i - 1);
        struct failover_part *p =
            is_of_failover(&c) && str_eq(c.node, own_node) == are_own ? part_for(s, &c) : NULL;

        if (p == NULL)
            continue;
        p->is_silent |= str_eq(c.reason, "silent");
        p->silent_ms = c.silent_ms > p->silent_ms ? c.silent_ms : p->silent_ms;
        if (c.kind != HISTORY_KEPT) {
            count_addresses(s, p, c.addresses);
            continue;
        }
        p->connections += c.number;
        s->first_kept_ms[p - s->parts] = c.at_ms;
    }
}

size_t history_failovers(struct failover_part ret[HISTORY_FAILOVERS_MAX], const struct history *h,
                         const char *own_node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct summary s = {.history = h, .arena = a, .parts = ret};

    add_changes(&s, own_node, true);
    add_changes(&s, own_node, false);
    map_done(&s.counted);
    return s.count;
}
