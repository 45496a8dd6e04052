/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which users own the abstract UNIX sockets of this network namespace. */
#pragma once

#include "base/macro.h"

typedef void (*socket_name_fn)(void *arg, const char *rest);

/*
 * Calls `fn` with the rest of each name that starts with `prefix`, if the owner is trusted. Trusted
 * users are root, the user of this process, and those who own a packet socket in this network
 * namespace, which requires NET_RAW.
 *
 * Returns 0 or -errno. The kernel reports owners since Linux 5.3, if it has unix_diag.
 */
NODISCARD int socket_owners_each_trusted(const char *prefix, socket_name_fn fn, void *arg);
