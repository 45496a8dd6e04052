/* SPDX-License-Identifier: Apache-2.0 */
/* The request "path IP PORT..." of the control socket, which runs a hop test. */
#pragma once

#include "monitor/monitor.h"
#include "status/control.h"

/* `words` follow "path". `m` is NULL if probes are off. The reply is model/finding_json.h. */
struct control_reply *path_reply(struct monitor *m, const char *words);
