/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the kernel's settings below /proc/sys. */
#pragma once

#include <stdbool.h>

/* The first character of the value, or NUL if it cannot be read. */
char sysctl_digit(const char *path);

static inline bool sysctl_is_off(const char *path)
{
    return sysctl_digit(path) == '0';
}
