/* SPDX-License-Identifier: Apache-2.0 */
/* base/system_glibc.c for macOS. This is the only file of the command that Linux cannot run. */
#include "base/system.h"

#include <crt_externs.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/utsname.h>

struct system_library system_libc(void)
{
    struct system_library libc = {.name = "darwin"};
    struct utsname host = {0};

    (void)uname(&host); /* the version stays empty */
    (void)snprintf(libc.version, sizeof(libc.version), "%s", host.release);
    return libc;
}

struct timespec system_modified(const struct stat *st)
{
    return st->st_mtimespec;
}

struct timespec system_changed(const struct stat *st)
{
    return st->st_ctimespec;
}

char **system_environment(void)
{
    return *_NSGetEnviron();
}

void system_tcp_timeouts(int fd, int idle_s, int unacknowledged_s)
{
    /* Both are in seconds. The connection works without them. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPALIVE, &idle_s, sizeof(idle_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, &unacknowledged_s,
                     sizeof(unacknowledged_s));
}

bool system_tcp_awaits_ack(int fd)
{
    enum { FIN_WAIT_1 = 6, LAST_ACK = 8 }; /* of netinet/tcp_fsm.h, with CLOSING between them */
    struct tcp_connection_info info = {0};
    socklen_t len = sizeof(info);

    return getsockopt(fd, IPPROTO_TCP, TCP_CONNECTION_INFO, &info, &len) == 0 &&
           info.tcpi_state >= FIN_WAIT_1 && info.tcpi_state <= LAST_ACK;
}

const char *system_opener(void)
{
    return "open";
}
