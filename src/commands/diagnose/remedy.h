/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Separates the cause in a message from its remedy. A remedy is a sentence or clause that starts
 * with an instruction such as "check" or "set". Many messages come from speakers, also of earlier
 * releases, so they arrive as one text.
 */
#pragma once

#include "base/mem.h"

/* Each is a series of complete sentences, or "". */
struct remedy {
    const char *cause, *next;
};

struct remedy remedy_split(const char *message, struct arena *a);
