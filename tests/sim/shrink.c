/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each pass goes through the steps in their order, in a process of its own. That process runs the
 * steps that it has passed, so that a candidate costs only the time from its first difference on.
 */
#include "shrink.h"

#include "base/text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SLACK_NS SECONDS(2) /* a candidate may fail that much later than the best */

/* In memory that is shared with the passes. */
struct shrinking {
    struct script best, candidate;
    struct step steps[STEPS_MAX]; /* of the best */
    struct verdict verdict;       /* of the best */
    struct run_options options;
    bool has_shrunk; /* in this round */
};

static void copy_script(struct script *to, const struct script *from)
{
    to->shape = from->shape;
    to->count = from->count;
    memcpy(to->steps, from->steps, from->count * sizeof(struct step));
}

static struct script *begin_candidate(struct shrinking *s)
{
    copy_script(&s->candidate, &s->best);
    return &s->candidate;
}

/* Makes the candidate the best if it fails in the same way. */
static bool try_candidate(struct shrinking *s)
{
    struct verdict v;

    s->options.until = s->verdict.at > 0 ? s->verdict.at + SLACK_NS : 0; /* a crash has no time */
    v = script_run(&s->candidate, &s->options);
    if (!str_eq(v.rule, s->verdict.rule))
        return false;
    s->verdict = v;
    s->candidate.count = v.steps;
    copy_script(&s->best, &s->candidate);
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

static void remove_steps(struct shrinking *s, size_t count)
{
    for (size_t first = 0; first < s->best.count;) {
        bool moves_others = s->best.steps[first].delay > 0 && first + 1 < s->best.count;

        script_advance(&s->best, first, &s->options);
        if (!try_without(s, first, count, true) &&
            (count > 1 || !moves_others || !try_without(s, first, 1, false)))
            first += count;
    }
}

/* Shortens all long delays at once, if that saves a quarter of the time. */
static void shorten_delays(struct shrinking *s)
{
    for (int64_t most = SECONDS(2); most <= SECONDS(20); most *= 3) {
        struct script *h = begin_candidate(s);
        int64_t saved = 0;

        for (size_t i = 0; i < h->count; i++) {
            saved += later_of(h->steps[i].delay - most, 0);
            h->steps[i].delay = earlier_of(h->steps[i].delay, most);
        }
        if (saved <= s->verdict.at / 4 || try_candidate(s))
            return;
    }
}

static void simplify_step(struct shrinking *s, size_t i)
{
    static const int64_t delays[] = {0, SECONDS(1), SECONDS(5), SECONDS(20)};

    for (size_t k = s->best.steps[i].count; k-- > 0 && i < s->best.count;) {
        struct step *step = &begin_candidate(s)->steps[i];

        memmove(&step->settings[k], &step->settings[k + 1],
                (--step->count - k) * sizeof(struct setting));
        (void)try_candidate(s);
    }
    for (size_t k = 0; k < ARRAY_SIZE(delays) && i < s->best.count; k++) {
        if (delays[k] >= s->best.steps[i].delay)
            break;
        begin_candidate(s)->steps[i].delay = delays[k];
        (void)try_candidate(s);
    }
}

/* Simplifies the first `count` steps. */
static void simplify_steps(struct shrinking *s, size_t count)
{
    for (size_t i = 0; i < count && i < s->best.count; i++) {
        script_advance(&s->best, i, &s->options);
        simplify_step(s, i);
    }
}

/* Fast detection stays as it is, so that a failure with default settings remains one. */
static void simplify_shape(struct shrinking *s)
{
    const struct topology *t = &s->best.shape.topology;

    if (t->is_separate || (t->crowded | t->renamed | t->remote) != 0) {
        begin_candidate(s)->shape.topology = (struct topology){0};
        (void)try_candidate(s);
    }
    for (int nodes = 3; nodes < s->best.shape.nodes && nodes <= SMALL_NODES_MAX; nodes++) {
        begin_candidate(s)->shape.nodes = nodes;
        (void)try_candidate(s);
    }
    if (s->best.shape.controllers > 1) {
        begin_candidate(s)->shape.controllers = 1;
        (void)try_candidate(s);
    }
}

static void run_pass(struct shrinking *s, void (*pass)(struct shrinking *s, size_t count),
                     size_t count)
{
    pid_t child;

    (void)fflush(stdout);
    if ((child = fork()) < 0)
        abort();
    if (child == 0) {
        pass(s, count);
        _exit(0);
    }
    (void)waitpid(child, NULL, 0); /* if it crashes, the best so far stays */
}

static void run_round(struct shrinking *s)
{
    simplify_shape(s);
    for (size_t count = (s->best.count + 1) / 2; count > 0; count /= 2) {
        if (count > (s->best.count + 1) / 2)
            continue;
        shorten_delays(s);
        run_pass(s, remove_steps, count);
    }
    run_pass(s, simplify_steps, s->best.count);
}

struct verdict script_shrink(struct script *h, struct verdict failure, const char *checks)
{
    struct shrinking *s =
        mmap(NULL, sizeof(*s), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (s == MAP_FAILED)
        abort();
    s->best.steps = s->steps;
    s->candidate = script_new();
    s->verdict = failure;
    s->options = (struct run_options){.checks = checks, .is_quiet = true};
    h->count = failure.steps;
    copy_script(&s->best, h);
    do {
        s->has_shrunk = false;
        run_round(s);
    } while (s->has_shrunk);
    copy_script(h, &s->best);
    failure = s->verdict;
    script_done(&s->candidate);
    (void)munmap(s, sizeof(*s));
    return failure;
}
