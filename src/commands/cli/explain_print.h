/* SPDX-License-Identifier: Apache-2.0 */
/* The output of `steellb explain`. */
#pragma once

#include <jansson.h>

#include "diagnose/plan_explain.h"

const char *explain_label(const struct plan_step *step); /* for people; JSON has step->link */
const char *explain_mark(const struct plan_step *step);  /* "ok", "broken" */
const char *explain_basis(const struct plan_step *step); /* how it is known: "read", "observed" */

/* The last step for an announced Service, if there is no speaker to ask. */
extern const struct plan_step explain_step_of_files;

/* The verdict is the first line and the last. `history` may be NULL. */
void explain_print_text(const struct plan_steps *h, bool is_verbose, const json_t *history);
void explain_print_json(const struct plan_steps *h, const struct meta *service, json_t *history);
