/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the kernel's description of a UNIX socket, whose name any user can choose. A reported name
 * is part of the input, and fits an address. The decoder is private, so its source is included. */
#include "net/socket_owners.c" /* NOLINT(bugprone-suspicious-include) */

#include "fuzz.h"
#include "netlink_input.h"

#include <assert.h>

static void check(void *arg, const char *rest)
{
    const struct nlmsghdr *h = arg;

    assert(strlen(rest) < sizeof(struct sockaddr_un));
    assert(memmem(h, MNL_ALIGN(h->nlmsg_len), rest, strlen(rest)) != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(xfreep) struct nlmsghdr *h = netlink_input(bytes, len);

    on_socket(&(struct search){.prefix = "steellb/", .fn = check, .arg = h}, h);
    return 0;
}
