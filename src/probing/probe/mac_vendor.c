/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/mac_vendor.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    KEY_LEN = 6, /* three bytes in hexadecimal, then a blank */
    LINE_MAX_LEN = KEY_LEN + 1 + MAC_VENDOR_MAX,
    LOCAL = 2, /* bit of the first byte: locally administered (IEEE 802 section 8.4) */
};

struct line {
    char text[2 * LINE_MAX_LEN + 1];
    char *start;
};

/* The first line that begins at `at` or later; false at the end of the file. */
static bool read_line(int fd, off_t at, struct line *ret)
{
    off_t from = at > 0 ? at - 1 : 0; /* the line may begin at `at`, after a newline */
    ssize_t len = pread(fd, ret->text, sizeof(ret->text) - 1, from);
    char *end;

    ret->text[len > 0 ? len : 0] = '\0';
    ret->start = at > 0 ? strchr(ret->text, '\n') : ret->text;
    if (ret->start == NULL)
        return false;
    ret->start += at > 0 ? 1 : 0;
    end = strchr(ret->start, '\n');
    if (end == NULL || end - ret->start <= KEY_LEN)
        return false;
    *end = '\0';
    return true;
}

/* Binary search over file offsets. */
static bool find(int fd, off_t size, const char *key, struct line *ret)
{
    off_t low = 0, high = size;

    while (low < high) {
        off_t middle = low + (high - low) / 2;

        if (!read_line(fd, middle, ret) || strncmp(ret->start, key, KEY_LEN) >= 0)
            high = middle;
        else
            low = middle + 1;
    }
    return read_line(fd, low, ret) && strncmp(ret->start, key, KEY_LEN) == 0;
}

bool mac_vendor(char ret[MAC_VENDOR_MAX], const char *list, const uint8_t mac[MAC_LEN])
{
    char key[KEY_LEN + 1];
    struct line line;
    struct stat s;
    bool found;
    int fd;

    if ((mac[0] & LOCAL) != 0)
        return false;
    fd = open(list, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    (void)snprintf(key, sizeof(key), "%02X%02X%02X", mac[0], mac[1], mac[2]);
    found = fstat(fd, &s) == 0 && find(fd, s.st_size, key, &line);
    (void)close(fd);
    if (found)
        (void)snprintf(ret, MAC_VENDOR_MAX, "%s", line.start + KEY_LEN + 1);
    return found;
}
