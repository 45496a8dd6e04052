/* SPDX-License-Identifier: Apache-2.0 */
#include "shrink.h"

#include "base/text.h"

#include <stdlib.h>
#include <string.h>

struct shrinking {
    struct script *best, candidate;
    struct verdict verdict; /* of the best */
    struct run_options options;
    bool has_shrunk; /* in this round */
};

static struct script *begin_candidate(struct shrinking *s)
{
    s->candidate.shape = s->best->shape;
    s->candidate.count = s->best->count;
    memcpy(s->candidate.steps, s->best->steps, s->best->count * sizeof(struct step));
    return &s->candidate;
}

/* Makes the candidate the best if it fails in the same way. */
static bool try_candidate(struct shrinking *s)
{
    struct verdict v = script_run(&s->candidate, &s->options);

    if (!str_eq(v.rule, s->verdict.rule))
        return false;
    s->verdict = v;
    s->best->shape = s->candidate.shape;
    s->best->count = v.steps;
    memcpy(s->best->steps, s->candidate.steps, v.steps * sizeof(struct step));
    s->has_shrunk = true;
    return true;
}

/* `keeps_time`: the later steps happen when they did. */
static bool try_without(struct shrinking *s, size_t first, size_t count, bool keeps_time)
{
    struct script *h = begin_candidate(s);
    size_t end = first + count < h->count ? first + count : h->count;

    for (size_t i = first; keeps_time && i < end && end < h->count; i++)
        h->steps[end].delay += h->steps[i].delay;
    memmove(&h->steps[first], &h->steps[end], (h->count - end) * sizeof(struct step));
    h->count -= end - first;
    return try_candidate(s);
}

static void remove_steps(struct shrinking *s)
{
    for (size_t count = (s->best->count + 1) / 2; count > 0; count /= 2) {
        for (size_t first = 0; first < s->best->count;) {
            if (!try_without(s, first, count, true) &&
                (count > 1 || !try_without(s, first, 1, false)))
                first += count;
        }
    }
}

static void simplify_step(struct shrinking *s, size_t i)
{
    static const int64_t delays[] = {0, SECONDS(1), SECONDS(5), SECONDS(20)};

    for (size_t k = s->best->steps[i].count; k-- > 0 && i < s->best->count;) {
        struct step *step = &begin_candidate(s)->steps[i];

        memmove(&step->settings[k], &step->settings[k + 1],
                (--step->count - k) * sizeof(struct setting));
        (void)try_candidate(s);
    }
    for (size_t k = 0; k < ARRAY_SIZE(delays) && i < s->best->count; k++) {
        if (delays[k] >= s->best->steps[i].delay)
            break;
        begin_candidate(s)->steps[i].delay = delays[k];
        (void)try_candidate(s);
    }
}

static void simplify_shape(struct shrinking *s)
{
    for (int nodes = 3; nodes < s->best->shape.nodes; nodes++) {
        begin_candidate(s)->shape.nodes = nodes;
        (void)try_candidate(s);
    }
    if (s->best->shape.controllers > 1) {
        begin_candidate(s)->shape.controllers = 1;
        (void)try_candidate(s);
    }
    if (s->best->shape.is_fast) {
        begin_candidate(s)->shape.is_fast = false;
        (void)try_candidate(s);
    }
}

struct verdict script_shrink(struct script *h, struct verdict failure, const char *checks)
{
    struct shrinking s = {h, script_new(), failure, {.checks = checks, .is_quiet = true}, true};

    h->count = failure.steps;
    while (s.has_shrunk) {
        s.has_shrunk = false;
        simplify_shape(&s);
        remove_steps(&s);
        for (size_t i = 0; i < h->count; i++)
            simplify_step(&s, i);
    }
    script_done(&s.candidate);
    return s.verdict;
}
