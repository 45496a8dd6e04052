/* SPDX-License-Identifier: Apache-2.0 */
/* A plan as text and as JSON. */
#pragma once

#include "cli/input.h"
#include "cli/print.h"

void plan_print_text(const struct term *t, const struct input *in);
void plan_print_json(FILE *out, const struct input *in);

/* The part of each that names what was not rendered; nothing if all was. */
void plan_print_unseen(const struct term *t, const struct plan *p);
void plan_print_unseen_json(FILE *out, const struct plan *p);
void plan_print_unevaluated(const struct term *t, const struct string_list *messages);
