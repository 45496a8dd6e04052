/* SPDX-License-Identifier: Apache-2.0 */
/* The part of base/system.h for which glibc and macOS have different names. */
#include "base/system.h"

#include <gnu/libc-version.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

struct system_library system_libc(void)
{
    struct system_library libc = {.name = "glibc"};

    (void)snprintf(libc.version, sizeof(libc.version), "%s", gnu_get_libc_version());
    return libc;
}

struct timespec system_modified(const struct stat *st)
{
    return st->st_mtim;
}

struct timespec system_changed(const struct stat *st)
{
    return st->st_ctim;
}

char **system_environment(void)
{
    return environ;
}

void system_tcp_timeouts(int fd, int idle_s, int unacknowledged_s)
{
    int ms = unacknowledged_s * 1000;

    /* The connection works without these options. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

bool system_tcp_awaits_ack(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_state != TCP_CLOSE && info.tcpi_unacked > 0;
}

const char *system_opener(void)
{
    return "xdg-open";
}
