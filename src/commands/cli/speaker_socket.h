/* SPDX-License-Identifier: Apache-2.0 */
/* The connection to the control socket of a speaker on this machine. */
#pragma once

#include "base/err.h"
#include "base/macro.h"

/* Connects and sends the request; the caller reads the answer from *ret_fd and closes it. `path`
 * NULL: the socket of `steellb run`, else that of `steellb speaker`. Each read waits at most
 * `seconds`. -errno with `err`. */
NODISCARD int speaker_socket_request(int *ret_fd, const char *path, const char *request,
                                     int seconds, struct err *err);
