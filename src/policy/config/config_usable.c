/* SPDX-License-Identifier: Apache-2.0 */
#include "config/config_usable.h"

bool config_has_fault_of(const struct fault_list *faults, const char *kind, const char *name)
{
    for (size_t i = 0; i < faults->count; i++) {
        if (str_eq(faults->items[i].name, name) && str_eq(faults->items[i].kind, kind))
            return true;
    }
    return false;
}

/* Returns whether the list has become shorter. */
static bool remove_skipped(struct object_list *list, const struct fault_list *skipped,
                           struct arena *a)
{
    const struct object **kept = arena_calloc(a, list->count, sizeof(*kept));
    size_t before = list->count, n = 0;

    for (size_t i = 0; i < before; i++) {
        const struct object *o = list->items[i];

        if (!config_has_fault_of(skipped, object_kind_name(o->kind), o->meta.name))
            kept[n++] = o;
    }
    *list = (struct object_list){.items = kept, .count = n};
    return n < before;
}

struct snapshot *config_build_usable(const struct config_input *all, struct fault_list *skipped)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct config_input in = *all;
    struct object_list *const lists[] = {&in.pools, &in.l2_advs,      &in.bgp_advs,
                                         &in.peers, &in.bfd_profiles, &in.communities};
    bool has_shrunk = true;

    in.blames_newer_pool = true;
    while (has_shrunk) {
        CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
        struct snapshot *cfg;

        if (config_build(&cfg, &in, &faults, &warnings) == 0)
            return cfg;
        /* Kinds are built after their dependencies, so later errors may be mere consequences. */
        for (size_t i = 0; i < faults.count; i++) {
            if (str_eq(faults.items[i].kind, faults.items[0].kind))
                fault_add_copy(skipped, &faults.items[i]);
        }
        has_shrunk = false;
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
            has_shrunk |= remove_skipped(lists[i], skipped, a);
    }
    return NULL;
}
