/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb probe --hops` and `--connect`. Both print their result, and return the exit status. */
#pragma once

#include "cli/tcp_connect.h"

int probe_hops(const struct tcp_attempt *targets, size_t count, const char *control_socket,
               bool as_json);
int probe_connect(struct tcp_attempt *targets, size_t count, bool as_json);
