/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a history from a seed. Each one uses a random part of the kinds of steps, so that features
 * meet in small groups, and many histories have no fault that could excuse a violation.
 */
#pragma once

#include "script.h"

struct generate_options {
    const char *kinds;  /* those that may be used, in the form of list_selects */
    const char *always; /* those that are, or NULL */
    /* Few Services and few sorts of steps, all about as likely. More steps race with the one
     * before, or with the end of a fault. */
    bool is_dense;
};

void script_generate(struct script *h, uint64_t seed, size_t steps,
                     const struct generate_options *options);

/* A healthy cluster, then one fault or rollout, with steps `ask` at random times. */
void script_generate_incident(struct script *h, uint64_t seed);

/* Inserts a few steps `host`. */
void script_add_strangers(struct script *h, uint64_t seed);

void kinds_print(FILE *to);
