/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel whether this host could forward connections to their endpoints. */
#pragma once

#include "requests/rules_wire.h"

/* Each may take long, and needs NET_ADMIN. `spreads`: as with --forward=all. */
void host_kernel_try_rules(struct host_kernel *k, bool spreads);
void host_kernel_read_forwarding(struct host_kernel *k, bool firewall_accepts);
