/* SPDX-License-Identifier: Apache-2.0 */
#include "net/held_addresses.h"

#include "base/fd.h"
#include "base/mem.h"
#include "net/socket_owners.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NAME "steellb/address/"

struct held_addresses {
    struct {
        struct ip ip;
        int fd;
    } items[HELD_ADDRESSES_MAX];
    size_t count;
    int proof; /* a packet socket, which makes our user trusted: see net/socket_owners.h */
};

struct held_addresses *held_addresses_new(void)
{
    struct held_addresses *h = xcalloc(1, sizeof(*h));

    h->proof = -1;
    return h;
}

static void drop(struct held_addresses *h, size_t i)
{
    fd_closep(&h->items[i].fd);
    h->items[i] = h->items[--h->count];
}

struct held_addresses *held_addresses_free(struct held_addresses *h)
{
    if (h == NULL)
        return NULL;
    while (h->count > 0)
        drop(h, 0);
    fd_closep(&h->proof);
    free(h);
    return NULL;
}

static bool has(const struct ip *ips, size_t count, struct ip ip)
{
    for (size_t i = 0; i < count; i++) {
        if (ip_eq(ips[i], ip))
            return true;
    }
    return false;
}

static bool holds(const struct held_addresses *h, struct ip ip)
{
    for (size_t i = 0; i < h->count; i++) {
        if (ip_eq(h->items[i].ip, ip))
            return true;
    }
    return false;
}

/* 0, or -EADDRINUSE: another process has it. */
static int take(struct held_addresses *h, struct ip ip)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX}; /* the first byte stays 0: abstract */
    int len = snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, NAME "%s", ip_format(ip).s);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), r = 0;

    if (fd < 0 || bind(fd, (struct sockaddr *)&name,
                       (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len)) < 0)
        r = -errno;
    if (r < 0) {
        fd_closep(&fd);
        return r;
    }
    h->items[h->count].ip = ip;
    h->items[h->count++].fd = fd;
    return 0;
}

struct ip held_addresses_set(struct held_addresses *h, const struct ip *ips, size_t count)
{
    struct ip other = {0};

    if (h->proof < 0 && geteuid() != 0)
        h->proof = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0); /* it receives nothing */
    for (size_t i = h->count; i > 0; i--) {
        if (!has(ips, count, h->items[i - 1].ip))
            drop(h, i - 1);
    }
    for (size_t i = 0; i < count && h->count < HELD_ADDRESSES_MAX; i++) {
        if (!holds(h, ips[i]) && take(h, ips[i]) == -EADDRINUSE)
            other = ips[i];
    }
    return other;
}

static size_t list_of_all_users(struct ip ret[HELD_ADDRESSES_MAX])
{
    FILE *f = fopen("/proc/self/net/unix", "re");
    char line[512];
    size_t count = 0;

    while (f != NULL && count < HELD_ADDRESSES_MAX && fgets(line, sizeof(line), f) != NULL) {
        char *name = strstr(line, "@" NAME);

        if (name == NULL)
            continue;
        name += strlen("@" NAME);
        name[strcspn(name, "\n")] = '\0';
        if (ip_parse(&ret[count], name))
            count++;
    }
    if (f != NULL)
        (void)fclose(f); /* it was only read */
    return count;
}

struct found {
    struct ip ips[HELD_ADDRESSES_MAX];
    size_t count;
};

static void add_found(void *arg, const char *text)
{
    struct found *f = arg;

    if (f->count < HELD_ADDRESSES_MAX && ip_parse(&f->ips[f->count], text))
        f->count++;
}

/* Any user can bind an abstract name. If the kernel does not report the owners, all names count,
 * because a second owner for the IP of the API servers is the greater risk. */
size_t held_addresses_list(struct ip ret[HELD_ADDRESSES_MAX])
{
    const size_t count = list_of_all_users(ret);
    struct found trusted = {0};

    if (count == 0 || socket_owners_each_trusted(NAME, add_found, &trusted) < 0)
        return count;
    memcpy(ret, trusted.ips, sizeof(trusted.ips));
    return trusted.count;
}
