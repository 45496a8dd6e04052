/* SPDX-License-Identifier: Apache-2.0 */
/* For tests that imitate the kernel's replies. They use no socket that they open, so it can be of
 * a kind that qemu-user also has. */
#include <libmnl/libmnl.h>

struct mnl_socket *__real_mnl_socket_open2(int bus, int flags);
struct mnl_socket *__wrap_mnl_socket_open2(int bus, int flags);

struct mnl_socket *__wrap_mnl_socket_open2(int bus, int flags)
{
    (void)bus;
    return __real_mnl_socket_open2(NETLINK_ROUTE, flags);
}
