/* SPDX-License-Identifier: Apache-2.0 */
#include "net/reverse_path.h"

#include "net/sysctl.h"

#include <net/if.h>
#include <stdio.h>

static char rp_filter(const char *interface)
{
    char path[96];

    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", interface);
    return sysctl_digit(path);
}

/* The kernel takes the larger value of "all" and the interface: 1 is strict, 2 is loose. */
bool reverse_path_is_strict(uint32_t ifindex)
{
    char name[IF_NAMESIZE], all = rp_filter("all"), own;

    if (if_indextoname(ifindex, name) == NULL)
        return false;
    own = rp_filter(name);
    return (all > own ? all : own) == '1';
}
