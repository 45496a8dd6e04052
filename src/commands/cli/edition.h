/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What this build contains: cli/libraries.c and cli/edition.c, or their counterparts in
 * portable/, which refuse the commands that the system cannot run.
 */
#pragma once

#include <stddef.h>

enum { EDITION_LIBRARIES_MAX = 6 };

struct edition_library {
    const char *name, *version;
};

/* The libraries other than the C library, by name. Returns their number. */
size_t edition_libraries(struct edition_library ret[EDITION_LIBRARIES_MAX]);

/* Lines for the end of `steellb help`, about the commands that are missing; "" if none is. */
const char *edition_note(void);

/* 0 if a speaker can run on this machine; otherwise says why not, and returns the exit
 * status. */
int edition_check_speaker(const char *command);
