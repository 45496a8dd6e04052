/* SPDX-License-Identifier: Apache-2.0 */
/* The input, the reporting of faults, and config_build, which calls all other files of config/. */
#include "config/config.h"

#include "config/config_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Objects of one namespace are adjacent, because the store's lists are sorted. */
static struct object_list of_namespace(struct object_list all, const char *namespace)
{
    size_t start = 0, end;

    while (start < all.count && !str_eq(all.items[start]->meta.namespace, namespace))
        start++;
    end = start;
    while (end < all.count && str_eq(all.items[end]->meta.namespace, namespace))
        end++;
    if (start == end)
        return (struct object_list){0};
    return (struct object_list){.items = all.items + start, .count = end - start};
}

struct config_input config_input_from(struct store *s, const char *namespace)
{
    struct config_input in = {.namespace = namespace};
    const struct {
        enum object_kind kind;
        bool is_of_cluster; /* not filtered by namespace */
        struct object_list *list;
    } lists[] = {
        {OBJ_IP_ADDRESS_POOL, false, &in.pools},
        {OBJ_L2_ADVERTISEMENT, false, &in.l2_advs},
        {OBJ_BGP_ADVERTISEMENT, false, &in.bgp_advs},
        {OBJ_BGP_PEER, false, &in.peers},
        {OBJ_BFD_PROFILE, false, &in.bfd_profiles},
        {OBJ_COMMUNITY, false, &in.communities},
        {OBJ_SECRET, false, &in.secrets},
        {OBJ_NAMESPACE, true, &in.namespaces},
        {OBJ_NODE, true, &in.nodes},
        {OBJ_GATEWAY, true, &in.gateways},
    };

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        struct object_list all = store_list(s, lists[i].kind);

        *lists[i].list = lists[i].is_of_cluster ? all : of_namespace(all, namespace);
    }
    if (in.gateways.count > 0)
        in.services = store_list(s, OBJ_SERVICE);
    return in;
}

static int by_name(const void *a, const void *b)
{
    const struct object *const *x = a, *const *y = b;
    int cmp = strcmp((*x)->meta.name, (*y)->meta.name);

    return cmp != 0 ? cmp : strcmp((*x)->meta.namespace, (*y)->meta.namespace);
}

/* Sorts the lists by name, so that the snapshot does not depend on the input order. */
static struct config_input sorted(const struct config_input *given, struct arena *a)
{
    struct config_input in = *given;
    struct object_list *const lists[] = {&in.pools,        &in.l2_advs,     &in.bgp_advs, &in.peers,
                                         &in.bfd_profiles, &in.communities, &in.nodes};

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        size_t size = lists[i]->count * sizeof(*lists[i]->items);
        const struct object **items = arena_memdup(a, lists[i]->items, size);

        if (size > 0)
            qsort(items, lists[i]->count, sizeof(*items), by_name);
        lists[i]->items = items;
    }
    return in;
}

static void config_add_nodes(struct builder *b)
{
    const struct object_list *all = &b->in.nodes;
    const struct object **nodes = arena_calloc(b->scratch, all->count, sizeof(*nodes));
    const char **names = arena_calloc(b->arena, all->count, sizeof(*names));
    size_t n = 0;

    for (size_t i = 0; i < all->count; i++) {
        const char *name = all->items[i]->meta.name;

        if (n > 0 && str_eq(name, names[n - 1]))
            continue;
        nodes[n] = all->items[i];
        names[n++] = arena_strdup(b->arena, name);
    }
    b->nodes = (struct object_list){.items = nodes, .count = n};
    b->snap->nodes = (struct string_list){.items = names, .count = n};
}

static void builder_done(struct builder *b)
{
    map_done(&b->aliases);
    arena_free(b->scratch);
}

int config_build(struct snapshot **ret, const struct config_input *in, struct fault_list *faults,
                 struct fault_list *warnings)
{
    CLEANUP(arena_freep) struct arena *arena = arena_new();
    struct snapshot *snap = arena_alloc(arena, sizeof(*snap));
    CLEANUP(builder_done)
    struct builder b = {
        .arena = arena,
        .scratch = arena_new(),
        .snap = snap,
        .faults = faults,
        .warnings = warnings,
    };
    size_t faults_before = faults->count;

    b.in = sorted(in, b.scratch);
    config_add_nodes(&b);
    config_add_node_asns(&b);
    config_add_peers(&b);
    config_add_failover(&b);
    config_add_aliases(&b);
    config_add_pools(&b);
    config_add_advs(&b);
    config_add_gateways(&b);
    if (faults->count > faults_before)
        return -EINVAL;
    snap->refs = 1;
    snap->arena = TAKE(arena);
    *ret = snap;
    return 0;
}
