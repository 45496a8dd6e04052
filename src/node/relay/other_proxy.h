/* SPDX-License-Identifier: Apache-2.0 */
/* Finds proxies whose connections cannot be forwarded, even if kube-proxy's rules exist too. */
#pragma once

#include "base/mono.h"
#include "net/interfaces.h"

struct other_proxy;

struct other_proxy *other_proxy_new(void);
struct other_proxy *other_proxy_free(struct other_proxy *p); /* accepts and returns NULL */

/*
 * Returns the reason for users, or NULL if no such proxy was found. The text is valid until the
 * next call. Call this every few seconds, because no event announces a change of Cilium's mode.
 * It does not block. On a node with Cilium, it needs NET_RAW.
 */
const char *other_proxy_find(struct other_proxy *p, const struct interfaces *interfaces,
                             struct mono now);
