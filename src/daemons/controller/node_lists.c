/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/node_lists.h"

#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_read.h"

#include <stdlib.h>

enum { PAUSE_S = 600 };

struct node_lists {
    struct kube_client *client;
    struct store *store; /* receives the Nodes */
    node_lists_fn changed;
    void *arg;
    struct store *next;        /* filled by `reading` */
    struct kube_list *reading; /* NULL: not in progress */
    struct timer timer;
};

/* Both lists are sorted. */
static bool are_same(struct object_list a, struct object_list b)
{
    for (size_t i = 0; i < a.count && i < b.count; i++) {
        const struct node *x = &a.items[i]->node, *y = &b.items[i]->node;

        if (!str_eq(a.items[i]->meta.name, b.items[i]->meta.name) ||
            !ip_eq(x->internal_v4, y->internal_v4) || !ip_eq(x->internal_v6, y->internal_v6))
            return false;
    }
    return a.count == b.count;
}

/* Copies the names: a list is invalid after a change of its store. */
static char **names_of(struct object_list list)
{
    char **names = xcalloc(list.count + 1, sizeof(*names)); /* NULL-terminated */

    for (size_t i = 0; i < list.count; i++)
        names[i] = xstrdup(list.items[i]->meta.name);
    return names;
}

static void names_free(char **names)
{
    for (size_t i = 0; names[i] != NULL; i++)
        free(names[i]);
    free(names);
}

/* Replaces the Nodes in the store. Returns whether an address has changed. */
static bool replace_nodes(struct node_lists *l)
{
    struct object_list before = store_list(l->store, OBJ_NODE);
    struct object_list after = store_list(l->next, OBJ_NODE);
    char **gone, **come;

    if (are_same(before, after))
        return false;
    gone = names_of(before);
    come = names_of(after);
    for (size_t i = 0; gone[i] != NULL; i++)
        (void)store_del(l->store, OBJ_NODE, "", gone[i]); /* cannot fail: it exists */
    for (size_t i = 0; come[i] != NULL; i++)
        store_put_take(l->store, store_remove(l->next, OBJ_NODE, "", come[i]));
    names_free(gone);
    names_free(come);
    return true;
}

static void on_end(void *arg, const struct kube_list_end *end)
{
    struct node_lists *l = arg;
    bool changed;

    l->reading = kube_list_free(l->reading);
    /* Without permission to list Nodes, all addresses may be assigned. */
    changed = end->code == 0 && replace_nodes(l);
    l->next = store_free(l->next);
    timer_in(&l->timer, PAUSE_S * NS_PER_SEC);
    if (changed)
        l->changed(l->arg);
}

static void on_timer(void *arg)
{
    struct node_lists *l = arg;
    struct kube_list_options options = {.client = l->client, .kind = OBJ_NODE, .namespace = ""};

    l->next = store_new();
    options.store = l->next;
    l->reading = kube_list_into(&options, on_end, l);
}

struct node_lists *node_lists_new(struct event_base *base, struct kube_client *client,
                                  struct store *store, node_lists_fn changed, void *arg)
{
    struct node_lists *l = xcalloc(1, sizeof(*l));

    *l = (struct node_lists){.client = client, .store = store, .changed = changed, .arg = arg};
    timer_init(&l->timer, base, LOOP_PRIORITY_USUAL, on_timer, l);
    on_timer(l);
    return l;
}

struct node_lists *node_lists_free(struct node_lists *l)
{
    if (l == NULL)
        return NULL;
    kube_list_free(l->reading);
    timer_stop(&l->timer);
    store_free(l->next);
    free(l);
    return NULL;
}
