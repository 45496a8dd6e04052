/* SPDX-License-Identifier: Apache-2.0 */
/* base/system.h with the calls that only Linux has. */
#include "base/system.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

bool system_parse_address(void *ret, int family, const char *text)
{
    return inet_pton(family, text, ret) == 1;
}

void *system_pages_new(size_t len)
{
    void *pages = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    return pages != MAP_FAILED ? pages : NULL;
}

void *system_pages_grow(void *pages, size_t len, size_t new_len)
{
    void *moved = mremap(pages, len, new_len, MREMAP_MAYMOVE);

    return moved != MAP_FAILED ? moved : NULL;
}

void system_pages_discard(void *pages, size_t len)
{
    (void)madvise(pages, len, MADV_DONTNEED); /* only saves memory */
}

void system_pages_free(void *pages, size_t len)
{
    munmap(pages, len);
}

int system_pipe(int ends[2])
{
    return pipe2(ends, O_CLOEXEC) < 0 ? -errno : 0;
}

int system_process_watch(pid_t pid)
{
    /* This fails before Linux 5.3. glibc has a wrapper only since 2.36. */
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

int system_folder_watch(void)
{
    return inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
}

void system_folder_watch_add(int fd, const char *folder)
{
    /* On failure, polling still detects changes. */
    (void)inotify_add_watch(fd, folder, IN_CLOSE_WRITE | IN_MOVED_TO | IN_CREATE | IN_ATTRIB);
}

int system_tcp_socket(int family)
{
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    return fd < 0 ? -errno : fd;
}

/* The kernel has queued its reply when send() returns. */
static bool route_attribute(void *ret, uint16_t type, int family, const void *address,
                            unsigned flags)
{
    const size_t len = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    const size_t size = type == RTA_OIF ? sizeof(uint32_t) : len;
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
        char attributes[1024];
    } m = {.header = {.nlmsg_len = (uint32_t)(NLMSG_LENGTH(sizeof(m.route)) + RTA_LENGTH(len)),
                      .nlmsg_type = RTM_GETROUTE,
                      .nlmsg_flags = NLM_F_REQUEST},
           .route = {.rtm_family = (uint8_t)family,
                     .rtm_dst_len = (uint8_t)(8 * len),
                     .rtm_flags = flags}};
    struct rtattr head = {.rta_len = (uint16_t)RTA_LENGTH(len), .rta_type = RTA_DST};
    ssize_t end;

    memcpy(m.attributes, &head, sizeof(head));
    memcpy(m.attributes + sizeof(head), address, len);
    if (fd < 0)
        return false;
    end = send(fd, &m, m.header.nlmsg_len, 0) < 0 ? -1 : recv(fd, &m, sizeof(m), 0);
    end -= (ssize_t)NLMSG_LENGTH(sizeof(m.route));
    close(fd);
    for (ssize_t at = 0; m.header.nlmsg_type == RTM_NEWROUTE &&
                         at + (ssize_t)RTA_LENGTH(size) <= end && head.rta_len > 0;
         at += RTA_ALIGN(head.rta_len)) {
        memcpy(&head, m.attributes + at, sizeof(head));
        if (head.rta_type == type) {
            memcpy(ret, m.attributes + at + sizeof(head), size);
            return true;
        }
    }
    return false;
}

bool system_route_interface(char ret[SYSTEM_INTERFACE_SIZE], int family, const void *address)
{
    uint32_t index;

    return route_attribute(&index, RTA_OIF, family, address, 0) &&
           if_indextoname(index, ret) != NULL;
}

bool system_route_gateway(void *ret, int family, const void *address, bool is_configured)
{
    return route_attribute(ret, RTA_GATEWAY, family, address, is_configured ? RTM_F_FIB_MATCH : 0);
}

bool system_resolves_names(void)
{
    return false;
}
