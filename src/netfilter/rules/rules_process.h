/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules process is a child that keeps NET_ADMIN, so that the process that parses network input
 * can drop it. It makes all changes to the kernel's rules, and accepts only the requests of
 * rules_wire.h. A daemon has at most one.
 */
#pragma once

#include "base/err.h"
#include "requests/rules_wire.h"
#include "rules/rules_channel.h"

/*
 * Forks the process, unless the options allow no job. Call it before any secret is read and any
 * thread is started. If the process dies or hangs, this is logged and `died` is called. The daemon
 * must then exit, because it cannot regain the capability.
 */
NODISCARD int rules_process_start(const struct rules_options *options, struct event_base *base,
                                  void (*died)(void *arg), void *arg, struct err *err);
/* Ends all jobs, and waits a few seconds for the process to remove its rules. Returns false if it
 * had died before. */
bool rules_process_stop(void);

struct rules_channel *rules_process_channel(enum rules_job job);
bool rules_process_has_net_admin(void);

/* Raises the receive buffer of a socket to 1 MiB. Beyond net.core.rmem_max, that needs NET_ADMIN,
 * and takes effect a moment later. */
void rules_process_enlarge_buffer(int fd);
