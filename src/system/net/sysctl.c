/* SPDX-License-Identifier: Apache-2.0 */
#include "net/sysctl.h"

#include "base/fd.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

char sysctl_digit(const char *path)
{
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    char digit;

    if (fd < 0 || read(fd, &digit, 1) != 1)
        return '\0';
    return digit;
}

uint32_t sysctl_number(const char *path, uint32_t fallback)
{
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    char text[16] = "", *end;
    unsigned long value;

    if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
        return fallback;
    value = strtoul(text, &end, 10);
    return end != text && value <= INT32_MAX ? (uint32_t)value : fallback;
}
