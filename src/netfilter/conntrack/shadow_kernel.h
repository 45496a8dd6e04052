/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of relay/shadows.h in the kernel. The rules process runs them. */
#pragma once

#include "conntrack/handoff_kernel.h"

/* Like handoff_kernel_do, for the steps from SHADOW_HOLD on. */
int shadow_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                     struct wr *reply);
