/* SPDX-License-Identifier: Apache-2.0 */
/* Plays a sequence of events, and checks the five rules of docs/internals/guarantees.md. */
#pragma once

#include "model_events.h"

enum { HISTORY_MAX = 16, SITUATIONS = 5 };

struct history {
    size_t count;
    enum model_event events[HISTORY_MAX];
};

enum {
    LEAKS = 1,
    BREAKS = 2,
    STAYS_ADOPTED = 4,
    LEAVES_REMAINS = 8,
    BREAKS_PROMISE = 16,
    SPINS = 32
};

struct outcome {
    unsigned failures; /* bit 0 is rule 1 */
    unsigned excused;  /* by what has happened to the connection */
    bool has_lost_reset, is_handed_off, has_broken_path;
    int last_entry;           /* as in struct model_world */
    bool is_possible[EVENTS]; /* as the next event */
};

/* The connection is young, protected, adopted, claimed or given back. */
extern const struct history situations[SITUATIONS];

struct outcome history_play(const struct history *h, enum model_product product, bool traces);
/* Leaves out the failures that also happen without the feature, and those that are excused. */
struct outcome history_judge(const struct history *h, bool traces);
void history_print(const struct history *h, unsigned failures);
