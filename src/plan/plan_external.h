/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses in spec.externalIPs. Proxies forward them, but the allocation ignores them, as
 * MetalLB's does. */
#pragma once

#include "plan/plan.h"

/* Warns about those that are in a pool. The plan must have a configuration. */
void external_warn(struct plan *p);
