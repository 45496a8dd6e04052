/* SPDX-License-Identifier: Apache-2.0 */
#include "membership/membership_options.h"

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "net/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- files --- */

enum { FILE_MAX = 1024 * 1024 - 1 };

void membership_secret_done(struct membership_secret *s)
{
    if (s->bytes != NULL)
        OPENSSL_cleanse(s->bytes, s->len);
    free(s->bytes);
    *s = (struct membership_secret){0};
}

/* Unlike file_read, it leaves the words of the error to the caller. */
static int read_whole(struct text *ret, const char *file)
{
    CLEANUP(fd_closep) int fd = open(file, O_RDONLY | O_CLOEXEC);

    return fd < 0 ? -errno : fd_read_all(ret, fd, FILE_MAX);
}

static int read_secret_file(struct membership_secret *ret, const char *file, struct err *err)
{
    struct text bytes = {0};
    int r = read_whole(&bytes, file);

    *ret = (struct membership_secret){(uint8_t *)bytes.chars, bytes.len};
    if (r == 0)
        return 0;
    membership_secret_done(ret);
    return err_set(err, r, "memberlist secret %s: %s", file, strerror(-r));
}

static int read_secret(struct membership_secret *ret, const struct membership_files *files,
                       struct err *err)
{
    CLEANUP(xfreep) char *file = NULL;

    if (files->secret != NULL)
        return read_secret_file(ret, files->secret, err);
    if (str_empty(files->secret_folder))
        return 0;
    file = xasprintf("%s/secretkey", files->secret_folder);
    return read_secret_file(ret, file, err);
}

static int read_profile(struct gossip_profile *ret, const struct membership_files *files,
                        struct err *err)
{
    CLEANUP(text_done) struct text bytes = {0};
    int r = files->profile != NULL ? read_whole(&bytes, files->profile) : -ENOENT;

    if (r == -ENOENT || r == -ENOTDIR) {
        *ret = files->is_wan ? gossip_profile_wan() : gossip_profile_lan();
        return 0;
    }
    if (r < 0)
        return err_set(err, r, "memberlist config file %s: %s", files->profile, strerror(-r));
    return gossip_profile_parse(ret, text_str(&bytes), bytes.len, err);
}

int membership_files_read(struct membership_options *ret, struct membership_secret *secret,
                          const struct membership_files *files, struct err *err)
{
    int r = read_secret(secret, files, err);

    if (r < 0)
        return r;
    ret->secret = secret->bytes;
    ret->secret_len = secret->len;
    return read_profile(&ret->profile, files, err);
}

/* --- addresses --- */

/* The last colon, if a port follows it; NULL if it is part of an IPv6 address. */
static char *port_in(char *text)
{
    char *colon = strrchr(text, ':');

    if (colon == NULL || (text[0] != '[' && strchr(text, ':') != colon))
        return NULL;
    if (text[0] == '[' && (colon == text || colon[-1] != ']'))
        return NULL;
    return colon;
}

int membership_addr_parse(struct gossip_addr *ret, const char *text, uint16_t default_port,
                          struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(text);
    struct gossip_addr a = {0};
    uint64_t number = default_port;
    char *host = copy, *port = port_in(copy);
    size_t len;

    if (port != NULL) {
        *port = '\0';
        if (!parse_uint(&number, port + 1, 1, UINT16_MAX))
            return err_set(err, -EINVAL, "%s: the port must be from 1 to 65535", text);
    }
    a.port = (uint16_t)number;
    len = strlen(host);
    if (host[0] == '[' && host[len - 1] == ']') {
        host[len - 1] = '\0';
        host++;
    }
    if (!ip_parse(&a.ip, host))
        return err_set(err, -EINVAL, "%s: not an IP address, or one with :PORT", text);
    *ret = a;
    return 0;
}

int membership_addrs_parse(struct gossip_addr **ret, size_t *ret_count, const char *text,
                           uint16_t default_port, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(text);
    CLEANUP(xfreep) struct gossip_addr *addrs = NULL;
    size_t count = 0;
    char *rest = copy, *word;

    while ((word = strsep(&rest, ",")) != NULL) {
        int r;

        if (str_empty(word))
            continue;
        addrs = xreallocarray(addrs, count + 1, sizeof(*addrs));
        r = membership_addr_parse(&addrs[count], word, default_port, err);
        if (r < 0)
            return r;
        count++;
    }
    *ret = TAKE(addrs);
    *ret_count = count;
    return 0;
}

static bool is_of_this_host(const struct ifaddrs *all, struct ip ip)
{
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        if (i->ifa_addr == NULL ||
            (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
            continue;
        if (ip_eq(endpoint_from_sockaddr((const void *)i->ifa_addr).ip, ip))
            return true;
    }
    return false;
}

int membership_find_own(struct gossip_addr *ret, const struct gossip_addr *addrs, size_t count,
                        struct err *err)
{
    const struct gossip_addr *own = NULL;
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) < 0)
        return err_set(err, -errno, "cannot list the addresses of this host: %s", strerror(errno));
    for (size_t i = 0; i < count && own == NULL; i++)
        own = is_of_this_host(all, addrs[i].ip) ? &addrs[i] : NULL;
    freeifaddrs(all);
    if (own == NULL)
        return err_set(err, -EADDRNOTAVAIL,
                       "--peers has no address of this host: add it, or give it with --bind");
    *ret = *own;
    return 0;
}
