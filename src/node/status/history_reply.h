/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history request on the control socket:
 *
 *     history [NAMESPACE/NAME]      [CHANGE, ...], the oldest first, one per line
 */
#pragma once

#include "announce/history.h"
#include "status/control.h"

/* `service`: "namespace/name", or NULL for all. The reply owns a copy of the entries. */
struct control_reply *history_reply(const struct history *h, const char *service);
/* The same array of the newest changes that fit into `room` bytes. The caller frees it. */
char *history_json(const struct history *h, size_t room);
