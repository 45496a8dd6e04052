/* SPDX-License-Identifier: Apache-2.0 */
/* A whole controller while it gains and loses its Lease, and when it ends. */
#include "controller/controller.h"

#include "controller/node_lists.h"
#include "kube/kube_lease.h"
#include "scene.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* The linker directs these calls here, and they get no argument from the test. */
static struct {
    struct world w; /* it has only the loop of the controller */
    void (*test)(struct world *w);
    struct kube_lease_options lease;
    bool is_released;
    unsigned node_lists; /* how often they were started */
} life;

int __wrap_event_base_dispatch(struct event_base *base);
struct kube_lease *__wrap_kube_lease_new(const struct kube_lease_options *options);
void __wrap_kube_lease_release(struct kube_lease *l, void (*left)(void *arg), void *arg);
struct kube_lease *__wrap_kube_lease_free(struct kube_lease *l);

int __wrap_event_base_dispatch(struct event_base *base)
{
    life.w.cluster.base = base;
    fake_server.holds = "/services/";
    life.test(&life.w);
    return 0;
}

struct kube_lease *__wrap_kube_lease_new(const struct kube_lease_options *options)
{
    life.lease = *options;
    return (void *)&life;
}

void __wrap_kube_lease_release(struct kube_lease *l, void (*left)(void *arg), void *arg)
{
    (void)l;
    life.is_released = true;
    left(arg);
}

struct kube_lease *__wrap_kube_lease_free(struct kube_lease *l)
{
    (void)l;
    return NULL;
}

/* These two replace controller/node_lists.c, whose paged list the simulated server lacks. */
struct node_lists *node_lists_new(struct event_base *base, struct kube_client *client,
                                  struct store *store, node_lists_fn changed, void *arg)
{
    (void)base, (void)client, (void)store, (void)changed, (void)arg;
    life.node_lists++;
    return NULL;
}

struct node_lists *node_lists_free(struct node_lists *l)
{
    return l;
}

/* Returns the exit status. The client is simulated, but it still needs the address of a server. */
static int live(void (*test)(struct world *w))
{
    static const char config[] = "{apiVersion: v1, kind: Config, current-context: c,\n"
                                 "clusters: [{name: c, cluster: {server: 'http://127.0.0.1:1'}}],\n"
                                 "contexts: [{name: c, context: {cluster: c, user: u}}],\n"
                                 "users: [{name: u, user: {}}]}\n";
    const int fd = memfd_create("kubeconfig", 0);
    CLEANUP(xfreep)
    char *flags = xasprintf("controller --namespace=metallb-system --port=0 --health-probe-port=0 "
                            "--webhook-mode=disabled --log-level=none --seccomp=false "
                            "--kubeconfig=/proc/self/fd/%d",
                            fd);
    char *argv[16] = {NULL}, *rest = flags;
    int argc = 0, status;
    sigset_t none;

    while (rest != NULL)
        argv[argc++] = strsep(&rest, " ");
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL); /* an earlier controller has blocked them at its end */
    assert_int_equal(write(fd, config, sizeof(config) - 1), sizeof(config) - 1);
    memset(&life, 0, sizeof(life));
    life.test = test;
    world_pool(&life.w, "home", "\"192.0.2.0/30\"");
    world_service(&life.w, "a", "{}");
    status = controller_main(argc, argv);
    free(life.w.replies);
    server_reset();
    close(fd);
    return status;
}

static void set_lease(enum kube_lease_state state)
{
    life.lease.changed(life.lease.arg, state);
}

static void terminate(struct world *w)
{
    assert_int_equal(raise(SIGTERM), 0);
    world_loop(w);
}

static void loses_and_regains(struct world *w)
{
    set_lease(KUBE_LEASE_WAITING);
    scene_run(w, 200);
    check_ips("a", "");
    set_lease(KUBE_LEASE_HELD);
    scene_run(w, 200);
    check_ips("a", "192.0.2.0");
    set_lease(KUBE_LEASE_LOST);
    world_service(w, "b", "{}");
    scene_run(w, 200);
    check_ips("b", "");
    set_lease(KUBE_LEASE_HELD);
    scene_run(w, 200);
    check_ips("b", "192.0.2.1");
    assert_int_equal(life.node_lists, 1);
}

static void it_writes_only_while_it_holds_the_lease(void **state)
{
    (void)state;
    assert_int_equal(live(loses_and_regains), 0);
}

static void is_replaced(struct world *w)
{
    set_lease(KUBE_LEASE_HELD);
    scene_run(w, 200);
    set_lease(KUBE_LEASE_LOST);
    set_lease(KUBE_LEASE_WAITING);
    assert_true(event_base_got_break(w->cluster.base));
}

static void it_exits_if_another_replica_has_held_the_lease(void **state)
{
    (void)state;
    assert_int_equal(live(is_replaced), 1);
}

static void has_no_permission(struct world *w)
{
    set_lease(KUBE_LEASE_FORBIDDEN);
    scene_run(w, 200);
    check_ips("a", "192.0.2.0");
}

static void it_is_active_if_it_may_not_use_leases(void **state)
{
    (void)state;
    assert_int_equal(live(has_no_permission), 0);
}

static void ends_during_a_write(struct world *w)
{
    set_lease(KUBE_LEASE_HELD);
    scene_await(w, "PUT ");
    terminate(w);
    world_service(w, "b", "{}");
    world_pass(w, 1000);
    assert_false(life.is_released);
    set_lease(KUBE_LEASE_HELD);
    scene_run(w, 100);
    assert_true(life.is_released);
    check_ips("a", "192.0.2.0");
    check_ips("b", "");
    set_lease(KUBE_LEASE_WAITING);
}

static void it_releases_the_lease_after_its_last_write(void **state)
{
    (void)state;
    assert_int_equal(live(ends_during_a_write), 0);
}

static void gets_no_response(struct world *w)
{
    set_lease(KUBE_LEASE_HELD);
    scene_await(w, "PUT ");
    terminate(w);
    world_pass(w, 3000);
    assert_false(life.is_released);
}

/* The server may still commit it, so the successor has to wait until the Lease expires. */
static void it_keeps_the_lease_if_a_write_stays_open(void **state)
{
    (void)state;
    assert_int_equal(live(gets_no_response), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_writes_only_while_it_holds_the_lease),
        cmocka_unit_test(it_exits_if_another_replica_has_held_the_lease),
        cmocka_unit_test(it_is_active_if_it_may_not_use_leases),
        cmocka_unit_test(it_releases_the_lease_after_its_last_write),
        cmocka_unit_test(it_keeps_the_lease_if_a_write_stays_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
