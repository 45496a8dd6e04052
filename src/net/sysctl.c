/* SPDX-License-Identifier: Apache-2.0 */
#include "net/sysctl.h"

#include "base/fd.h"

#include <fcntl.h>
#include <unistd.h>

char sysctl_digit(const char *path)
{
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    char digit;

    if (fd < 0 || read(fd, &digit, 1) != 1)
        return '\0';
    return digit;
}
