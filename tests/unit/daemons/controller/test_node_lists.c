/* SPDX-License-Identifier: Apache-2.0 */
/* The Nodes are listed every ten minutes, and their addresses are not assigned automatically. */
#include "controller/node_lists.h"

#include "../../system/net/fake_clock.h"
#include "base/log.h"
#include "kube/kube_read.h"
#include "world.h"

#include <errno.h>
#include <string.h>

/* Replaces kube/kube_read.c: the test completes the list. Global, since the calls get no argument
 * from it. */
static struct kube_list {
    struct store *store; /* NULL: no list is being read */
    kube_list_end_fn end;
    void *arg;
} reading;

struct kube_list *kube_list_into(const struct kube_list_options *o, kube_list_end_fn end, void *arg)
{
    assert_int_equal(o->kind, OBJ_NODE);
    reading = (struct kube_list){o->store, end, arg};
    return &reading;
}

struct kube_list *kube_list_free(struct kube_list *l)
{
    if (l != NULL)
        l->store = NULL;
    return NULL;
}

struct bench {
    struct world w;
    struct node_lists *lists;
    unsigned changes;
};

static void on_changed(void *arg)
{
    struct bench *b = arg;

    b->changes++;
    reconciler_on_nodes(b->w.reconciler);
}

/* `nodes`: "NAME ADDRESS NAME ADDRESS"; NULL: the list is refused. */
static void list(struct bench *b, const char *nodes)
{
    const struct kube_list_end end = {.code = nodes != NULL ? 0 : -EACCES, .text = ""};
    CLEANUP(xfreep) char *copy = nodes != NULL ? xstrdup(nodes) : NULL;

    assert_non_null(reading.store);
    for (char *rest = copy; rest != NULL;) {
        struct object *o = object_new(OBJ_NODE, "", strsep(&rest, " "));

        assert_true(ip_parse(&o->node.internal_v4, strsep(&rest, " ")));
        store_put_take(reading.store, o);
    }
    reading.end(reading.arg, &end);
    world_settle(&b->w);
}

/* The node oak has the first address of the pool. */
static void bench_init(struct bench *b)
{
    const struct cluster *c = &b->w.cluster;

    b->changes = 0;
    world_init(&b->w, "");
    world_pool(&b->w, "home", "\"192.0.2.0/30\"");
    b->lists = node_lists_new(c->base, c->client, c->store, on_changed, b);
    world_synced(&b->w);
    list(b, "oak 192.0.2.0");
}

static void bench_done(struct bench *b)
{
    node_lists_free(b->lists);
    world_done(&b->w);
}

static void list_again(struct bench *b, const char *nodes)
{
    fake_clock.ns += 900 * NS_PER_SEC; /* beyond the random timeout of every watch */
    world_pass(&b->w, 5000);           /* the watches start again */
    list(b, nodes);
}

static void check_next_address(struct bench *b, const char *want)
{
    world_service(&b->w, "web", "{}");
    world_settle(&b->w);
    check_ips("web", want);
    world_delete(OBJ_SERVICE, "default", "web");
    world_settle(&b->w);
}

static void addresses_follow_the_nodes(void **state)
{
    CLEANUP(bench_done) struct bench b;

    (void)state;
    bench_init(&b);
    check_next_address(&b, "192.0.2.1");
    list_again(&b, "oak 192.0.2.1");
    check_next_address(&b, "192.0.2.0");
    list_again(&b, "elm 192.0.2.0 oak 192.0.2.1");
    check_next_address(&b, "192.0.2.2");
    list_again(&b, "elm 192.0.2.0");
    check_next_address(&b, "192.0.2.1");
}

static void the_same_nodes_or_a_refusal_change_nothing(void **state)
{
    CLEANUP(bench_done) struct bench b;

    (void)state;
    bench_init(&b);
    list_again(&b, "oak 192.0.2.0");
    list_again(&b, NULL);
    assert_int_equal(b.changes, 1);
    check_next_address(&b, "192.0.2.1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_follow_the_nodes),
        cmocka_unit_test(the_same_nodes_or_a_refusal_change_nothing),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
