/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scripts of events for the state machines. A step begins with one byte: its lowest three bits
 * select the event, and the other five are the event's argument. Some events read further bytes.
 *
 * Each file of this folder plays a script and asserts the invariants of one header. A fuzz target
 * with several machines selects one by the first byte of its input.
 */
#pragma once

#include "base/mono.h"
#include "base/wire.h"

#include <assert.h>

enum { SCRIPT_STEPS = 200 };

#define SCRIPT_START ((struct mono){1000 * NS_PER_SEC})

struct script_step {
    unsigned event, arg;
};

static inline struct script_step script_next(struct rd *in)
{
    const unsigned byte = rd_u8(in);

    return (struct script_step){byte & 7, byte >> 3};
}

static inline bool bit(unsigned bits, unsigned n)
{
    return (bits >> n & 1) != 0;
}

/* From 0 to 961 units, with finer steps among the short durations. */
static inline int64_t script_duration_ns(unsigned arg, int64_t unit_ns)
{
    return (int64_t)arg * arg * unit_ns;
}

void play_capture(struct rd in);
void play_detector(struct rd in);
void play_handoff(struct rd in);
void play_handover(struct rd in);
void play_health(struct rd in);
void play_owner(struct rd in);
void play_probe(struct rd in);
void play_reachability(struct rd in);
void play_shadows(struct rd in);
