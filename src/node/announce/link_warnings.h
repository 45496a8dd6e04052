/* SPDX-License-Identifier: Apache-2.0 */
/* Faults of this node's interfaces that harm Layer 2, and that the node can see by itself. */
#pragma once

#include "base/text.h"
#include "l2/l2.h"
#include "model/snapshot.h"

/* Calls `fn` with a sentence for each fault, which includes the remedy. `cfg` may be NULL. */
typedef void (*link_warning_fn)(void *arg, const char *text);
void link_warnings_each(const struct l2 *l2, const struct snapshot *cfg, const char *node,
                        link_warning_fn fn, void *arg);

/* Logs those that are not in `told`, and replaces it with the present ones. */
void link_warnings_log(struct text *told, const struct l2 *l2, const struct snapshot *cfg,
                       const char *node);
