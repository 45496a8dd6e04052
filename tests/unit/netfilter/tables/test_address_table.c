/* SPDX-License-Identifier: Apache-2.0 */
/* The table on a kernel that lacks one expression of nftables. */
#include "tables/address_table.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { ALL = ADDRESS_PING | ADDRESS_REFUSE | ADDRESS_DIVERT };

static const char *missing;
static int error;

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);
int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl);

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    (void)nl;
    errno = error;
    return memmem(req, siz, missing, strlen(missing) + 1) != NULL ? -1 : (ssize_t)siz;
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

static int create_without(const char *name, int code, unsigned features)
{
    missing = name;
    error = code;
    return address_table_create(NULL, "table", features, 0x4000);
}

static void only_unsupported_features_are_left_out(void **state)
{
    (void)state;
    assert_int_equal(create_without("tproxy", ENOENT, ALL), ALL);
    assert_int_equal(create_without("fib", ENOENT, ALL), ADDRESS_PING | ADDRESS_DIVERT);
    assert_int_equal(create_without("reject", EOPNOTSUPP, ALL), ADDRESS_PING | ADDRESS_DIVERT);
    assert_int_equal(create_without("zone", EOPNOTSUPP, ALL), ADDRESS_DIVERT);
    assert_int_equal(create_without("numgen", ENOENT, ALL), ADDRESS_PING | ADDRESS_REFUSE);
}

static void other_failures_are_errors(void **state)
{
    (void)state;
    assert_int_equal(create_without("numgen", ENOENT, ADDRESS_DIVERT), -ENOENT);
    assert_int_equal(create_without("nat", ENOENT, ALL), -ENOENT);
    assert_int_equal(create_without("fib", ENOMEM, ALL), -ENOMEM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_unsupported_features_are_left_out),
        cmocka_unit_test(other_failures_are_errors),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
