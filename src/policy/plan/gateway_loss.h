/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the IPs that a change leaves without their steellb.io/gateway. */
#pragma once

#include "plan/plan.h"

/* The gateway that the IP has in `old`, and that nothing replaces in `new`. IP_NONE if there is
 * none, or if the IP leaves Layer 2. Both plans need a configuration. */
struct ip gateway_loss(const struct plan *old, const struct plan *new, struct ip ip);
