/* SPDX-License-Identifier: Apache-2.0 */
/*
 * base/system_linux.c with the calls that macOS has. The command has one thread, so no child can
 * start between the creation of a descriptor and its FD_CLOEXEC. It ignores SIGPIPE before it
 * connects, so sockets need no SO_NOSIGPIPE.
 */
#include "base/system.h"

#include "base/fd.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

/* Apple's inet_pton accepts "010.0.0.1" and "fe80::1%en0", which MetalLB refuses. */
static bool is_plain_address(const char *text)
{
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ".:");
        bool is_decimal = at[len] == '.' || (at > text && at[-1] == '.');

        if (len > 4 || (is_decimal && len > 1 && *at == '0'))
            return false;
        at += len;
        if (*at == '\0')
            return strchr(text, '%') == NULL;
    }
}

bool system_parse_address(void *ret, int family, const char *text)
{
    return is_plain_address(text) && inet_pton(family, text, ret) == 1;
}

static void *map(void *at, size_t len, int flags)
{
    void *pages = mmap(at, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON | flags, -1, 0);

    return pages != MAP_FAILED ? pages : NULL;
}

void *system_pages_new(size_t len)
{
    return map(NULL, len, 0);
}

void *system_pages_grow(void *pages, size_t len, size_t new_len)
{
    void *larger = system_pages_new(new_len);

    if (larger == NULL)
        return NULL;
    memcpy(larger, pages, len);
    system_pages_free(pages, len);
    return larger;
}

/* On macOS, MADV_DONTNEED frees nothing. */
void system_pages_discard(void *pages, size_t len)
{
    (void)map(pages, len, MAP_FIXED); /* only saves memory */
}

void system_pages_free(void *pages, size_t len)
{
    munmap(pages, len);
}

int system_pipe(int ends[2])
{
    if (pipe(ends) < 0)
        return -errno;
    for (int i = 0; i < 2; i++)
        (void)fcntl(ends[i], F_SETFD, FD_CLOEXEC); /* cannot fail */
    return 0;
}

int system_process_watch(pid_t)
{
    return -1;
}

int system_folder_watch(void)
{
    return -1;
}

void system_folder_watch_add(int, const char *)
{
}

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static bool is_at(const struct sockaddr *address, const union socket_address *at)
{
    union socket_address copy;

    if (address == NULL || address->sa_family != at->any.sa_family)
        return false;
    memcpy(&copy, address, address->sa_family == AF_INET ? sizeof(copy.v4) : sizeof(copy.v6));
    return address->sa_family == AF_INET
               ? copy.v4.sin_addr.s_addr == at->v4.sin_addr.s_addr
               : memcmp(&copy.v6.sin6_addr, &at->v6.sin6_addr, sizeof(struct in6_addr)) == 0;
}

/* Takes the interface of the source address. Connecting a UDP socket sends no packet. */
bool system_route_interface(char ret[SYSTEM_INTERFACE_SIZE], int family, const void *address)
{
    CLEANUP(fd_closep) int fd = socket(family, SOCK_DGRAM, 0);
    union socket_address at = {.v6 = {.sin6_family = (sa_family_t)family, .sin6_port = 1}};
    socklen_t len = family == AF_INET ? sizeof(at.v4) : sizeof(at.v6);
    struct ifaddrs *all, *found;
    bool is_found;

    if (family == AF_INET)
        memcpy(&at.v4.sin_addr, address, sizeof(at.v4.sin_addr));
    else
        memcpy(&at.v6.sin6_addr, address, sizeof(at.v6.sin6_addr));
    if (fd < 0 || connect(fd, &at.any, len) < 0 || getsockname(fd, &at.any, &len) < 0 ||
        getifaddrs(&all) < 0)
        return false;
    for (found = all; found != NULL && !is_at(found->ifa_addr, &at);)
        found = found->ifa_next;
    is_found = found != NULL && snprintf(ret, SYSTEM_INTERFACE_SIZE, "%s", found->ifa_name) > 0;
    freeifaddrs(all);
    return is_found;
}

/* The routing socket of macOS is not read. */
bool system_route_gateway(void *, int, const void *, bool)
{
    return false;
}

int system_tcp_socket(int family)
{
    CLEANUP(fd_closep) int fd = socket(family, SOCK_STREAM, 0);

    if (fd < 0 || fcntl(fd, F_SETFD, FD_CLOEXEC) < 0 || fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
        return -errno;
    return fd_hand_over(&fd);
}

/* On macOS, /etc/resolv.conf lacks the name servers of VPNs and of single domains, and .local. */
bool system_resolves_names(void)
{
    return true;
}
