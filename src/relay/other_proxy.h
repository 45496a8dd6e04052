/* SPDX-License-Identifier: Apache-2.0 */
/* Finds proxies whose connections cannot be forwarded, even if kube-proxy's rules exist too. */
#pragma once

#include "net/interfaces.h"

/* Returns the reason for users, or NULL if no such proxy was found. */
const char *other_proxy_find(const struct interfaces *interfaces);
