/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READ_ROOM = 4096 }; /* where the size is not known */

void fd_closep(int *fd)
{
    if (*fd >= 0)
        close(*fd);
}

int fd_hand_over(int *fd)
{
    int handed = *fd;

    *fd = -1;
    return handed;
}

int fd_write_all(int fd, const void *bytes, size_t len)
{
    const char *at = bytes;

    while (len > 0) {
        ssize_t n = write(fd, at, len);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        at += n;
        len -= (size_t)n;
    }
    return 0;
}

int fd_read_all(struct text *ret, int fd, size_t max)
{
    struct stat st;
    size_t size = READ_ROOM;

    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0)
        size = ((uint64_t)st.st_size < max ? (size_t)st.st_size : max) + 1;
    while (ret->len <= max) {
        char *room;
        ssize_t n;

        if (ret->len == size)
            size *= 2;
        room = text_room(ret, size - ret->len);
        n = read(fd, room, size - ret->len);
        text_end_at(ret, n > 0 ? room + n : room);
        if (n == 0 || (n < 0 && errno != EINTR))
            return n == 0 ? 0 : -errno;
    }
    return -EFBIG;
}

int file_read(struct text *ret, const char *path, size_t max, struct err *err)
{
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    int r;

    if (fd < 0)
        return err_set(err, -errno, "open %s: %s", path, strerror(errno));
    r = fd_read_all(ret, fd, max);
    if (r == -EFBIG)
        return err_set(err, r, "%s is larger than %zu bytes", path, max);
    return r < 0 ? err_set(err, r, "read %s: %s", path, strerror(-r)) : 0;
}
