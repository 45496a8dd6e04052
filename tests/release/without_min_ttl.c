/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into unit tests under qemu-user, which does not know the options for the least TTL.
 * Without it, no BGP session would start there. */
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
    if ((level == IPPROTO_IP && name == IP_MINTTL) ||
        (level == IPPROTO_IPV6 && name == IPV6_MINHOPCOUNT))
        return 0;
    return (int)syscall(SYS_setsockopt, fd, level, name, value, len);
}
