/* SPDX-License-Identifier: Apache-2.0 */
/* File descriptors are -1 when absent. */
#pragma once

#include <stddef.h>

#include "base/err.h"
#include "base/macro.h"
#include "base/text.h"

void fd_closep(int *fd);   /* close() for CLEANUP; ignores -1 */
int fd_hand_over(int *fd); /* returns the descriptor; *fd becomes -1 and is not closed */

/* Writes all bytes, also after partial writes and EINTR; 0 or -errno. */
NODISCARD int fd_write_all(int fd, const void *bytes, size_t len);

/*
 * Reads up to the end into an empty text, which the caller releases, also after a failure. 0, or
 * -errno; -EFBIG for more than `max` bytes. A regular file is read into one block, so that no copy
 * of a secret stays in freed memory.
 */
NODISCARD int fd_read_all(struct text *ret, int fd, size_t max);
/* The same by name. The message is that of Go: "open PATH: ...". */
NODISCARD int file_read(struct text *ret, const char *path, size_t max, struct err *err);
