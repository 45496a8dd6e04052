/* SPDX-License-Identifier: Apache-2.0 */
#include "net/log_repeats.h"

#include "base/log_filter.h"
#include "base/mem.h"

#include <stdlib.h>

enum { WARNINGS_KEPT = 1024, INFOS_KEPT = 64 };

struct line {
    struct mono period_ends;
    unsigned written;
};

/* One step of FNV-1a. */
static uint64_t mix(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * UINT64_C(0x100000001b3);
}

static uint64_t mix_text(uint64_t hash, const char *s)
{
    for (; s != NULL && *s != '\0'; s++)
        hash = mix(hash, (unsigned char)*s);
    return hash;
}

static uint64_t hash_line(const char *message, const struct log_field *f)
{
    uint64_t hash = mix_text(UINT64_C(0xcbf29ce484222325), message);

    for (; f->kind != LOG_FIELD_END; f++)
        hash = mix(mix(mix_text(hash, f->s), f->u), (uint64_t)f->i);
    return hash;
}

static bool admits(void *arg, enum log_level level, const char *message,
                   const struct log_field *fields)
{
    struct log_repeats *r = arg;
    const unsigned max = level == LOG_INFO ? LOG_REPEATS_INFO_MAX : LOG_REPEATS_MAX;
    const struct mono now = mono_now();
    struct line *line;

    if (level == LOG_DEBUG)
        return true;
    line = lru_get(level == LOG_INFO ? &r->infos : &r->warnings, hash_line(message, fields));
    if (line->written == 0 || !mono_before(now, line->period_ends))
        *line = (struct line){.period_ends = mono_add(now, LOG_REPEATS_PERIOD_NS)};
    if (line->written < max) {
        line->written++;
        return true;
    }
    if (r->dropped++ == 0) {
        r->first = xstrdup(message);
        timer_in(&r->report, LOG_REPEATS_PERIOD_NS);
    }
    return false;
}

static void report(void *arg)
{
    struct log_repeats *r = arg;

    if (r->dropped > 0)
        log_warn("repeated log lines dropped", F_U("lines", r->dropped), F_S("first", r->first));
    r->dropped = 0;
    free(TAKE(r->first));
}

void log_repeats_start(struct log_repeats *r, struct event_base *base)
{
    *r = (struct log_repeats){0};
    lru_init(&r->warnings, WARNINGS_KEPT, sizeof(struct line));
    lru_init(&r->infos, INFOS_KEPT, sizeof(struct line));
    timer_init(&r->report, base, LOOP_PRIORITY_USUAL, report, r);
    log_set_filter(admits, r);
}

void log_repeats_stop(struct log_repeats *r)
{
    log_set_filter(NULL, NULL);
    report(r);
    timer_stop(&r->report);
    lru_done(&r->warnings);
    lru_done(&r->infos);
}
