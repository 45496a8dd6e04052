/* SPDX-License-Identifier: Apache-2.0 */
/* A step of a history, as a line: "+DELAY VERB TARGET KEY=VALUE ...". README.md lists them. */
#pragma once

#include "base/err.h"
#include "base/mem.h"
#include "clock.h"

enum { SETTINGS_MAX = 12 };

struct setting {
    const char *key, *value;
};

struct step {
    int64_t delay; /* since the step before */
    const char *verb, *target;
    struct setting settings[SETTINGS_MAX];
    size_t count;
};

NODISCARD int step_parse(struct step *ret, const char *line, struct arena *a, struct err *err);
char *step_format(const struct step *s); /* the caller frees it */

const char *step_text(const struct step *s, const char *key);               /* "": absent */
int64_t step_number(const struct step *s, const char *key, int64_t absent); /* decimal */
/* The index of the value among the words of `choices`, which are separated by '|'; else 0. */
int step_choice(const struct step *s, const char *key, const char *choices);
/* A set of nodes, written as names ("n1,n12") or as one digit for each ("12"). */
unsigned step_nodes(const struct step *s, const char *key);
