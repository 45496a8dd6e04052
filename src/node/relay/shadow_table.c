/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/shadow_table.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define CHECK_NS (5 * NS_PER_MS)        /* passes check 200 records per second, on average */
#define PAUSE_MAX_NS (240 * NS_PER_SEC) /* SHADOW_REFRESH must come within five minutes */

enum { PASS_ABOVE_MIN = 1024 };

void shadow_table_init(struct shadow_table *t, enum shadow_key key)
{
    *t = (struct shadow_table){.key = key};
    for (size_t i = 0; i < SHADOW_QUEUES; i++)
        TAILQ_INIT(&t->queues[i]);
}

void shadow_table_done(struct shadow_table *t)
{
    MAP_EACH (&t->records, e)
        free(e->value);
    map_done(&t->records);
}

/* Returns the key within an encoded flow, in which the two ends of either key are adjacent. */
static struct rd key_in(const struct shadow_table *t, const uint8_t *flow)
{
    const size_t len = flow[0] == IP_V4 ? 2 * (4 + 2) : 2 * (16 + 2);

    return rd_from(flow + 1 + (t->key == SHADOW_BY_POD ? len : 0), len);
}

static uint8_t encode(uint8_t ret[HANDOFF_FLOW_MAX], const struct handoff_flow *f)
{
    struct wr w = wr_to(ret, HANDOFF_FLOW_MAX);

    handoff_flow_write(&w, f);
    return (uint8_t)w.len;
}

static size_t *count_of(struct shadow_table *t, const struct shadow *s)
{
    return &t->results[s->flow[s->len - 1] & HANDOFF_RESULT_MASK];
}

struct shadow *shadow_find(const struct shadow_table *t, const struct handoff_flow *f)
{
    uint8_t bytes[HANDOFF_FLOW_MAX];
    struct rd key;

    (void)encode(bytes, f);
    key = key_in(t, bytes);
    return map_find(&t->records, key.pos, key.left);
}

struct shadow *shadow_add(struct shadow_table *t, const struct handoff_flow *f)
{
    uint8_t bytes[HANDOFF_FLOW_MAX];
    const uint8_t len = encode(bytes, f);
    struct shadow *s;
    struct rd key;

    if (t->records.count == SHADOWS_MAX)
        return NULL;
    s = xcalloc(1, sizeof(*s) + len);
    s->len = len;
    memcpy(s->flow, bytes, len);
    key = key_in(t, s->flow);
    (void)map_put(&t->records, key.pos, key.left, s); /* the key is new */
    TAILQ_INSERT_TAIL(&t->queues[SHADOW_RESTING], s, link);
    t->lengths[SHADOW_RESTING]++;
    ++*count_of(t, s);
    return s;
}

void shadow_drop(struct shadow_table *t, struct shadow *s)
{
    struct rd key;

    if (s == NULL)
        return;
    key = key_in(t, s->flow);
    TAILQ_REMOVE(&t->queues[s->queue], s, link);
    t->lengths[s->queue]--;
    --*count_of(t, s);
    free(map_del(&t->records, key.pos, key.left));
    if (t->records.count == 0)
        map_done(&t->records);
}

struct handoff_flow shadow_flow(const struct shadow *s)
{
    struct rd r = rd_from(s->flow, s->len);

    return handoff_flow_read(&r);
}

void shadow_set_flow(struct shadow_table *t, struct shadow *s, const struct handoff_flow *f)
{
    struct wr w = wr_to(s->flow, s->len);

    --*count_of(t, s);
    handoff_flow_write(&w, f);
    ++*count_of(t, s);
}

void shadow_move(struct shadow_table *t, struct shadow *s, uint8_t queue)
{
    TAILQ_REMOVE(&t->queues[s->queue], s, link);
    t->lengths[s->queue]--;
    s->queue = queue;
    TAILQ_INSERT_TAIL(&t->queues[queue], s, link);
    t->lengths[queue]++;
}

struct shadow *shadow_first(const struct shadow_table *t, uint8_t queue)
{
    return TAILQ_FIRST(&t->queues[queue]);
}

struct shadow *shadow_next_in_pass(struct shadow_table *t, struct mono now, int64_t pause_ns)
{
    const size_t count = t->records.count;
    /* A full table gets the shortest pause, so that it soon has room again. */
    const int64_t usual_ns = count == SHADOWS_MAX || (int64_t)count * CHECK_NS < SHADOW_PASS_NS
                                 ? SHADOW_PASS_NS
                                 : (int64_t)count * CHECK_NS;
    const bool has_doubled = pause_ns == 0 && count > t->pass_above;
    struct shadow *s = shadow_first(t, SHADOW_RESTING);

    if (pause_ns == 0 || usual_ns < pause_ns)
        pause_ns = usual_ns < PAUSE_MAX_NS ? usual_ns : PAUSE_MAX_NS;
    if (t->pass_left == 0 && (mono_sub(now, t->pass_at) >= pause_ns || has_doubled)) {
        t->pass_left = t->lengths[SHADOW_RESTING] + 1;
        t->pass_at = now;
    }
    if (t->pass_left == 0)
        return NULL;
    if (s == NULL || --t->pass_left == 0) {
        t->pass_left = 0;
        t->pass_above = PASS_ABOVE_MIN + 2 * count;
        return NULL;
    }
    shadow_move(t, s, SHADOW_RESTING);
    return s;
}

int64_t shadow_quick_pause_ns(const struct shadow_table *t)
{
    return NS_PER_SEC + (int64_t)t->records.count * CHECK_NS;
}

void shadow_work_add(struct shadow_work *w, struct shadow_cause cause, const struct handoff_flow *f)
{
    size_t cap = w->cap;

    w->causes = array_grow(w->causes, &cap, w->count + 1, sizeof(*w->causes));
    w->flows = array_grow(w->flows, &w->cap, w->count + 1, sizeof(*w->flows));
    w->causes[w->count] = cause;
    w->flows[w->count++] = *f;
}

bool shadow_work_take(struct shadow_work *all, size_t count, struct shadow_work *ret)
{
    for (size_t i = 0; i < count && ret->count == 0; i++)
        *ret = TAKE_STRUCT(all[i]);
    return ret->count > 0;
}

void shadow_work_done(struct shadow_work *w)
{
    free(w->flows);
    free(w->causes);
    *w = (struct shadow_work){0};
}
