/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the conntrack table. That can take seconds, so the event loop must not call it. */
#pragma once

#include <libmnl/libmnl.h>

/* Calls `fn` with each entry, for flow_decode. Needs NET_ADMIN. Returns 0 or -errno. */
int flow_list(mnl_cb_t fn, void *arg);
