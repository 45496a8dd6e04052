/* SPDX-License-Identifier: Apache-2.0 */
#include "clock.h"

#include "base/mem.h"
#include "base/random.h"

#include <stdio.h>
#include <stdlib.h>

struct entry {
    int64_t at;
    uint64_t order;
    struct alarm *alarm;
};

static struct {
    int64_t now;
    uint64_t order, random;
    struct entry *heap; /* from index 1 */
    size_t count, cap;
    enum trace_level level;
} state;

void clock_start(uint64_t seed)
{
    state.random = seed;
}

int64_t clock_now(void)
{
    return state.now;
}

/* --- alarms --- */

static bool is_before(const struct entry *a, const struct entry *b)
{
    return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void put(size_t place, struct entry e)
{
    state.heap[place] = e;
    e.alarm->place = place;
}

/* Stores `e`, starting at a vacant place. */
static void sift(size_t place, struct entry e)
{
    for (; place > 1 && is_before(&e, &state.heap[place / 2]); place /= 2)
        put(place, state.heap[place / 2]);
    for (size_t child = 2 * place; child <= state.count; place = child, child *= 2) {
        if (child < state.count && is_before(&state.heap[child + 1], &state.heap[child]))
            child++;
        if (!is_before(&state.heap[child], &e))
            break;
        put(place, state.heap[child]);
    }
    put(place, e);
}

void alarm_set(struct alarm *a, int64_t at)
{
    if (a->place == 0) {
        state.heap = array_grow(state.heap, &state.cap, state.count + 2, sizeof(*state.heap));
        a->place = ++state.count;
    }
    sift(a->place, (struct entry){later_of(at, state.now), state.order++, a});
}

void alarm_clear(struct alarm *a)
{
    size_t place = a->place;

    if (place == 0)
        return;
    a->place = 0;
    if (place != state.count--)
        sift(place, state.heap[state.count + 1]);
}

void clock_forget(const void *owner)
{
    size_t place = 1;

    while (place <= state.count) {
        if (state.heap[place].alarm->owner == owner) {
            alarm_clear(state.heap[place].alarm);
            place = 1;
        } else {
            place++;
        }
    }
}

struct once {
    struct alarm alarm;
    void (*fn)(void *arg);
    void *arg;
};

static void on_once(struct alarm *a)
{
    struct once *o = container_of(a, struct once, alarm);

    o->fn(o->arg);
    free(o);
}

void clock_after(int64_t delay, void (*fn)(void *arg), void *arg)
{
    struct once *o = xmalloc(sizeof(*o));

    *o = (struct once){{.fn = on_once}, fn, arg};
    alarm_set(&o->alarm, state.now + delay);
}

bool clock_step(int64_t until)
{
    struct alarm *a;

    if (state.count == 0 || state.heap[1].at > until) {
        state.now = until;
        return false;
    }
    a = state.heap[1].alarm;
    state.now = state.heap[1].at;
    alarm_clear(a);
    a->fn(a);
    return true;
}

/* --- chance --- */

int64_t chance_between(int64_t least, int64_t most)
{
    return least + (int64_t)random_below(&state.random, (uint64_t)(most - least) + 1);
}

bool chance_percent(int percent)
{
    return percent > 0 && chance_between(0, 99) < percent;
}

/* --- the trace --- */

void trace_set_level(enum trace_level level)
{
    state.level = level;
}

bool trace_shows(enum trace_level level)
{
    return level <= state.level;
}

void trace_line(const char *who, const char *fmt, ...)
{
    va_list ap;

    printf("%9.4f %-6s ", (double)state.now / (double)NS_PER_SEC, who);
    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    putchar('\n');
}
