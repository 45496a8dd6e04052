/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/pod_index.h"

#include "base/mem.h"
#include "model/endpoint.h"

#include <stdlib.h>
#include <string.h>

/* Several Services can list the same IP. Their entries form a list. */
struct listed_pod {
    struct listed_pod *previous, *next;
    struct listed_pod *sibling; /* of the same Service */
    struct ip_key key;
    char node[];
};

struct listed_service {
    struct listed_pod *pods;
    char key[];
};

static void add_pod(struct pod_index *x, struct listed_service *s, struct ip ip, const char *node)
{
    const size_t size = strlen(node) + 1;
    struct listed_pod *p = xcalloc(1, sizeof(*p) + size);

    p->key = ip_key(ip);
    memcpy(p->node, node, size);
    p->sibling = s->pods;
    s->pods = p;
    p->next = map_put(&x->pods, &p->key, sizeof(p->key), p);
    if (p->next != NULL)
        p->next->previous = p;
}

static void remove_pods(struct pod_index *x, struct listed_service *s)
{
    while (s->pods != NULL) {
        CLEANUP(xfreep) struct listed_pod *p = s->pods;

        s->pods = p->sibling;
        if (p->next != NULL)
            p->next->previous = p->previous;
        if (p->previous != NULL)
            p->previous->next = p->next;
        else if (p->next != NULL)
            (void)map_put(&x->pods, &p->next->key, sizeof(p->key), p->next);
        else
            (void)map_del(&x->pods, &p->key, sizeof(p->key));
    }
}

void pod_index_done(struct pod_index *x)
{
    MAP_EACH (&x->services, e) {
        remove_pods(x, e->value);
        free(e->value);
    }
    map_done(&x->pods);
    map_done(&x->services);
    map_done(&x->outdated);
    x->is_built = false;
}

bool pod_index_begin(struct pod_index *x)
{
    const bool was_built = x->is_built;

    x->is_built = true;
    return !was_built;
}

void pod_index_on_change(struct pod_index *x, const char *key)
{
    struct listed_service *s;

    if (!x->is_built)
        return;
    s = map_find_str(&x->services, key);
    if (s == NULL) {
        s = xcalloc(1, sizeof(*s) + strlen(key) + 1);
        memcpy(s->key, key, strlen(key));
        (void)map_put_str(&x->services, s->key, s); /* it is new */
    }
    (void)map_put_str(&x->outdated, s->key, s);
}

static void add_slices(struct pod_index *x, struct listed_service *s, struct object_list slices)
{
    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;
        struct ip ip;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            if (endpoint_ip(&ip, &slice->endpoints[k]))
                add_pod(x, s, ip, slice->endpoints[k].node);
        }
    }
}

static void read_outdated(struct pod_index *x, pod_index_read_fn read, void *arg)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    MAP_EACH (&x->outdated, e) {
        struct listed_service *s = e->value;

        arena_reset(a);
        remove_pods(x, s);
        add_slices(x, s, read(arg, s->key, a));
        if (s->pods == NULL)
            free(map_del_str(&x->services, s->key));
    }
    map_done(&x->outdated);
}

const char *pod_index_node_of(struct pod_index *x, pod_index_read_fn read, void *arg, struct ip pod)
{
    const struct ip_key key = ip_key(pod);
    const struct listed_pod *p;

    if (x->outdated.count > 0)
        read_outdated(x, read, arg);
    p = map_find(&x->pods, &key, sizeof(key));
    return p != NULL ? p->node : NULL;
}
