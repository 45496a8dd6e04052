/* SPDX-License-Identifier: Apache-2.0 */
/* What the status of a speaker on this machine says about the nodes, as input for a plan. */
#pragma once

#include <jansson.h>

#include "decide/decide.h"
#include "model/feature.h"

/* Whether that speaker sees the node alive. TRI_ABSENT: it has no members. */
enum tri status_sees(const json_t *status, const char *node);

/* Adds whether the node lives, whether it supports a drain, and in which networks it has no carrier
 * or is unreachable. */
void status_know_node(const json_t *status, const char *name, struct decide_node *node,
                      struct arena *a);

/* Returns TRI_ABSENT if the status does not list the feature, as with an earlier release. */
enum tri status_is_active(const json_t *status, enum feature feature);
