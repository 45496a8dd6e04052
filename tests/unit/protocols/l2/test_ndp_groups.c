/* SPDX-License-Identifier: Apache-2.0 */
/* Which multicast groups are joined and left. The sockets are simulated. */
#include "l2/ndp_groups.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

/* The linker directs the two calls here, and they get no argument from the test. */
static struct kernel {
    int sockets, groups;
    int error; /* of the next join; 0: none */
} kernel;

int __wrap_socket(int domain, int type, int protocol);
int __wrap_setsockopt(int fd, int level, int option, const void *value, socklen_t len);

int __wrap_socket(int domain, int type, int protocol)
{
    (void)domain, (void)type, (void)protocol;
    kernel.sockets++;
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int __wrap_setsockopt(int fd, int level, int option, const void *value, socklen_t len)
{
    (void)fd, (void)level, (void)value, (void)len;
    if (option == IPV6_JOIN_GROUP && kernel.error != 0) {
        errno = kernel.error;
        kernel.error = 0;
        return -1;
    }
    kernel.groups += option == IPV6_JOIN_GROUP ? 1 : -1;
    return 0;
}

static struct ndp_groups *begin(void)
{
    kernel = (struct kernel){0};
    return ndp_groups_new(2);
}

static struct ip ip(const char *text)
{
    struct ip parsed = {0};

    assert_true(ip_parse(&parsed, text));
    return parsed;
}

static void a_group_stays_until_its_last_address_leaves(void **state)
{
    CLEANUP(ndp_groups_freep) struct ndp_groups *g = begin();

    (void)state;
    for (int round = 0; round < 2; round++) {
        assert_int_equal(ndp_groups_join(g, ip("2001:db8:1::80")), 0);
        assert_int_equal(ndp_groups_join(g, ip("2001:db8:2::80")), 0);
        assert_int_equal(kernel.groups, 1);
        ndp_groups_leave(g, ip("2001:db8:1::80"));
        assert_int_equal(kernel.groups, 1);
        ndp_groups_leave(g, ip("2001:db8:2::80"));
        assert_int_equal(kernel.groups, 0);
    }
}

static void a_failed_join_counts_and_is_repeated(void **state)
{
    CLEANUP(ndp_groups_freep) struct ndp_groups *g = begin();

    (void)state;
    kernel.error = ENODEV;
    assert_int_equal(ndp_groups_join(g, ip("2001:db8:1::80")), -ENODEV);
    assert_int_equal(ndp_groups_join(g, ip("2001:db8:2::80")), 0);
    ndp_groups_leave(g, ip("2001:db8:1::80"));
    assert_int_equal(kernel.groups, 1);
}

static void a_full_socket_gets_a_second_one(void **state)
{
    CLEANUP(ndp_groups_freep) struct ndp_groups *g = begin();

    (void)state;
    assert_int_equal(ndp_groups_join(g, ip("2001:db8::1")), 0);
    kernel.error = ENOBUFS;
    assert_int_equal(ndp_groups_join(g, ip("2001:db8::2")), 0);
    assert_int_equal(kernel.sockets, 2);
    ndp_groups_leave(g, ip("2001:db8::1"));
    assert_int_equal(kernel.groups, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_stays_until_its_last_address_leaves),
        cmocka_unit_test(a_failed_join_counts_and_is_repeated),
        cmocka_unit_test(a_full_socket_gets_a_second_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
