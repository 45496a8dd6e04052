/* SPDX-License-Identifier: Apache-2.0 */
/* `run` infers only one thing in its folder: the family of a Service without a cluster IP. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "run/pin.h"

#include <string.h>

#define POOL(name, addresses)                                                                      \
    "---\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: " name "}\n"       \
    "spec: {addresses: [\"" addresses "\"]}\n"
#define L2 "---\napiVersion: metallb.io/v1beta1\nkind: L2Advertisement\nmetadata: {name: lan}\n"
#define NODE "---\napiVersion: v1\nkind: Node\nmetadata: {name: oak}\n"
#define SERVICE                                                                                    \
    "---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\n"                                  \
    "spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}\n"

static struct folder_state *read_text(const char *yaml, const struct folder_state *before)
{
    CLEANUP(manifest_done) struct manifest m;
    CLEANUP(err_done) struct err err = {0};
    const struct plan_options how = {
        .namespace = "metallb-system",
        .lb_class = "",
        .is_standalone = true,
        .held_from = before != NULL ? before->plan : NULL,
    };

    manifest_init(&m, how.namespace);
    if (manifest_load_bytes(&m, "test.yaml", yaml, strlen(yaml), &err) < 0)
        fail_msg("%s", err_text(&err));
    manifest_finish(&m);
    return folder_state_new(&m, &how);
}

static void check_address(const struct folder_state *f, const char *want)
{
    const struct ipam_verdict *v = &f->plan->allocations[0].verdict;

    assert_int_equal(v->addr_count, 1);
    assert_string_equal(ip_format(v->addrs[0]).s, want);
}

/* A pool of the other family does not move an assigned address that still has a pool. */
static void test_family(void **state)
{
    CLEANUP(folder_state_freep)
    struct folder_state *six = read_text(POOL("six", "2001:db8::/125") SERVICE, NULL);
    CLEANUP(folder_state_freep)
    struct folder_state *both =
        read_text(POOL("six", "2001:db8::/125") POOL("four", "192.0.2.0/29") SERVICE, six);
    CLEANUP(folder_state_freep)
    struct folder_state *four = read_text(POOL("four", "192.0.2.0/29") SERVICE, both);

    (void)state;
    check_address(six, "2001:db8::");
    check_address(both, "2001:db8::");
    check_address(four, "192.0.2.0");
}

/* No node announces a Service that has no endpoint in the folder. */
static void test_endpoints_are_not_assumed(void **state)
{
    CLEANUP(folder_state_freep)
    struct folder_state *f = read_text(POOL("four", "192.0.2.0/29") L2 NODE SERVICE, NULL);

    (void)state;
    check_address(f, "192.0.2.0");
    assert_true(f->plan->l2[0].no_endpoint);
    assert_int_equal(f->plan->l2[0].eligible_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_family),
        cmocka_unit_test(test_endpoints_are_not_assumed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
