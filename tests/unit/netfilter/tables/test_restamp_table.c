/* SPDX-License-Identifier: Apache-2.0 */
/* The table for fq, against a kernel that has one such table and no qdisc. */
#include "tables/restamp_table.h"

#include "net/netlink_socket.h"

#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static bool can_list_qdiscs;
static const char *existing = "steellb"; /* the name of the table with the chain */
static int transactions;

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);
int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl);

static bool asks_for_a_missing_chain(const struct nlmsghdr *request)
{
    return request->nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN) &&
           memmem(request, request->nlmsg_len, existing, strlen(existing) + 1) == NULL;
}

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const struct nlmsghdr *request = req;

    (void)nl;
    transactions += request->nlmsg_type == NFNL_MSG_BATCH_BEGIN;
    errno = ENOENT;
    if (asks_for_a_missing_chain(request))
        return -1;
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

static void the_table_of_an_earlier_release_goes(void **state)
{
    (void)state;
    can_list_qdiscs = true;
    transactions = 0;
    existing = "another";
    assert_int_equal(restamp_table_update(NULL, "steellb", "eth0"), 0);
    assert_int_equal(transactions, 0);
    existing = "steellb ";
    assert_int_equal(restamp_table_update(NULL, "steellb", "eth0"), 0);
    assert_int_equal(transactions, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_goes_only_if_fq_is_known_to_be_unused),
        cmocka_unit_test(the_table_of_an_earlier_release_goes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
