/* SPDX-License-Identifier: Apache-2.0 */
/* The short texts of the notes that `status` prints without -v. */
#pragma once

#include "diagnose/plan_steps.h"

#define REMARK_UNANSWERED "it does not respond to probes, so test it from a client"

/* The start of a message, without its details and without the next step. It is allocated in `a`. */
const char *remark_gist(const char *text, struct arena *a);

/* What is worth a note about a Service that does not fail, or NULL. The text is valid as long as
 * `h` and `a` are. */
const char *remark_on_service(const struct plan_steps *h, struct arena *a);
