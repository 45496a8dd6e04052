/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a history from a seed. Each one uses a random part of the kinds of steps, so that features
 * meet in small groups, and many histories have no fault that could excuse a violation.
 */
#pragma once

#include "script.h"

/* `kinds`: those that may be used, in the form of list_selects; `always`: those that are, or NULL.
 */
void script_generate(struct script *h, uint64_t seed, size_t steps, const char *kinds,
                     const char *always);

void kinds_print(FILE *to);
