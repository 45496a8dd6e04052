/* SPDX-License-Identifier: Apache-2.0 */
/* The output of `steellb explain`. */
#pragma once

#include <jansson.h>

#include "plan/plan_explain.h"

/* The verdict is the first line and the last. `history` may be NULL. */
void explain_print_text(const struct plan_steps *h, bool is_verbose, const json_t *history);
void explain_print_json(const struct plan_steps *h, const struct meta *service, json_t *history);
