/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel whether this host could forward connections to their endpoints. */
#pragma once

#include "requests/rules_wire.h"

/* Each fills in its part of `k`. They may take long, and need NET_ADMIN. `spreads` checks the rules
 * of --forward=all. */
void host_kernel_try_rules(struct host_kernel *k, bool spreads);
void host_kernel_read_forwarding(struct host_kernel *k, bool firewall_accepts);
