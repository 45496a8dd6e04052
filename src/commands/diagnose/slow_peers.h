/* SPDX-License-Identifier: Apache-2.0 */
/* The note about the routers that would keep a dead node for more than 11 s. */
#pragma once

#include "plan/plan.h"

/* Allocated in `a`. `suited` are those of `peers` for which a short hold time is a remedy. */
const char *slow_peers_text(struct string_list peers, struct string_list suited, uint32_t keeps_s,
                            struct arena *a);
const char *slow_peers_note(const struct plan *p, struct arena *a); /* NULL: none is reported */
