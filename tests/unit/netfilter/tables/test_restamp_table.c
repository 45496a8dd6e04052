/* SPDX-License-Identifier: Apache-2.0 */
/* The table for fq, against a kernel that has its chain and no qdisc. */
#include "tables/restamp_table.h"

#include "net/netlink_socket.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool can_list_qdiscs;
static int transactions;

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);
int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl);

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const struct nlmsghdr *request = req;

    (void)nl;
    transactions += request->nlmsg_type == NFNL_MSG_BATCH_BEGIN;
    errno = ENOBUFS;
    return request->nlmsg_type == RTM_GETQDISC && !can_list_qdiscs ? -1 : (ssize_t)siz;
}

ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz)
{
    (void)nl;
    (void)buf;
    (void)siz;
    errno = EAGAIN;
    return -1;
}

int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl)
{
    (void)nl;
    return -1;
}

static void the_table_goes_only_if_fq_is_known_to_be_unused(void **state)
{
    (void)state;
    assert_int_equal(restamp_table_update(NULL, "steellb", "eth0"), 0);
    assert_int_equal(transactions, 0);
    can_list_qdiscs = true;
    assert_int_equal(restamp_table_update(NULL, "steellb", "eth0"), 0);
    assert_int_equal(transactions, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_goes_only_if_fq_is_known_to_be_unused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
