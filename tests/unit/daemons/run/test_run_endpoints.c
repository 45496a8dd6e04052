/* SPDX-License-Identifier: Apache-2.0 */
/* The election that comes with an edit already has the new endpoints, and is not repeated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "manifest/manifest.h"
#include "net/loop.h"
#include "run/run_endpoints.h"

#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#define ON(node) "{addresses: [127.0.0.1], nodeName: " node "}"

/* Nothing accepts connections on this port while the socket is open. */
static int closed_port(unsigned *ret)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(at);
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    *ret = ntohs(at.sin_port);
    return fd;
}

static void read_service(struct manifest *m, unsigned port, const char *endpoints)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep)
    char *yaml = xasprintf("apiVersion: v1\nkind: Service\n"
                           "metadata: {name: web, annotations: {steellb.io/probe: \"tcp:%u\"}}\n"
                           "spec: {type: LoadBalancer, ports: [{port: 80}]}\n"
                           "---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\n"
                           "metadata: {name: web, labels: {kubernetes.io/service-name: web}}\n"
                           "addressType: IPv4\nendpoints: [%s]\n",
                           port, endpoints);

    manifest_init(m, "metallb-system");
    assert_int_equal(manifest_load_bytes(m, "test.yaml", yaml, strlen(yaml), &err), 0);
    manifest_finish(m);
}

static size_t unready_on_oak(const struct run_endpoints *e, struct store *store)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(map_done) struct map nodes = {0};
    struct decide_node oak = {0};

    (void)map_put_str(&nodes, "oak", &oak);
    run_endpoints_know(e, store, &nodes, a);
    return oak.unready_count;
}

static void count_election(void *arg)
{
    ++*(int *)arg;
}

static void test_a_ready_endpoint_joins_a_failed_one(void **state)
{
    struct event_base *base = event_base_new();
    CLEANUP(manifest_done) struct manifest before;
    CLEANUP(manifest_done) struct manifest after;
    struct run_endpoints *e;
    int elections = 0;
    unsigned port;
    const int fd = closed_port(&port);

    (void)state;
    assert_int_equal(event_base_priority_init(base, LOOP_PRIORITIES), 0);
    read_service(&before, port, ON("oak"));
    read_service(&after, port, ON("oak") ", " ON("elm"));
    e = run_endpoints_new(&(struct run_endpoints_options){
        .base = base, .node = "oak", .changed = count_election, .arg = &elections});
    run_endpoints_follow(e, before.store);
    while (elections == 0) /* until the probe has failed */
        event_base_loop(base, EVLOOP_ONCE);

    assert_int_equal(unready_on_oak(e, before.store), 0); /* the last endpoint keeps the IP */
    assert_int_equal(unready_on_oak(e, after.store), 1);
    run_endpoints_follow(e, after.store);
    event_base_loop(base, EVLOOP_NONBLOCK);
    assert_int_equal(elections, 1);

    run_endpoints_free(e);
    event_base_free(base);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_ready_endpoint_joins_a_failed_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
