/* SPDX-License-Identifier: Apache-2.0 */
/* kubectl lists the IPs of spec.externalIPs under EXTERNAL-IP, and they work from the nodes. But
 * SteelLB does not announce them. */
#pragma once

#include "plan/plan.h"

enum external_scope { EXTERNAL_ALL, EXTERNAL_OUTSIDE_POOLS };

/* A sentence about those that neither a node nor any Service has, without its period; or NULL. */
const char *external_ips_note(const struct plan *p, const struct object *service,
                              enum external_scope scope, struct arena *a);
