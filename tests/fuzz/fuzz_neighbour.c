/* SPDX-License-Identifier: Apache-2.0 */
/* Input: an entry of the kernel's neighbour table. Only entries with an IP on the requested
 * interface are reported. The decoder is private, so its source is included. */
#include "net/routes.c" /* NOLINT(bugprone-suspicious-include) */

#include "fuzz.h"
#include "netlink_input.h"

#include <assert.h>

enum { IFINDEX = 2 };

static void check(void *arg, struct ip ip, uint32_t age)
{
    const struct ndmsg *head = mnl_nlmsg_get_payload(arg);

    (void)age;
    assert(head->ndm_ifindex == IFINDEX && (ip.family == IP_V4 || ip.family == IP_V6));
}

static void check_incomplete(void *arg, struct ip ip, uint32_t age)
{
    const struct ndmsg *head = mnl_nlmsg_get_payload(arg);

    check(arg, ip, age);
    assert((head->ndm_state & NUD_INCOMPLETE) != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(xfreep) struct nlmsghdr *h = netlink_input(bytes, len);

    read_neighbour(&(struct neighbour_walk){IFINDEX, check, h, 0}, h);
    read_neighbour(&(struct neighbour_walk){IFINDEX, check_incomplete, h, NUD_INCOMPLETE}, h);
    return 0;
}
