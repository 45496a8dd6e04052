/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/deliveries.h"

#include "base/map.h"
#include "base/mem.h"

#include <inttypes.h>

void deliveries_add(struct delivery_list *list, struct delivery d)
{
    list->items = array_grow(list->items, &list->cap, list->count + 1, sizeof(d));
    list->items[list->count++] = d;
}

/* The deliveries of the new version. Several clusters can have deployers of the same name, so each
 * one makes up for only one of the old version. */
struct supply {
    struct arena *arena;
    struct map files;  /* by object */
    struct map counts; /* of size_t */
};

static void supply_done(struct supply *s)
{
    map_done(&s->files);
    map_done(&s->counts);
    arena_free(s->arena);
}

/* `deployer` is "" to count all that are certain to apply the object. */
static size_t *count_of(struct supply *s, const struct delivery *d, const char *deployer)
{
    const char *key = arena_printf(s->arena, "%s\n%s\n%" PRIx64, d->object, deployer, d->route);
    size_t *count = map_find_str(&s->counts, key);

    if (count == NULL) {
        count = arena_alloc(s->arena, sizeof(*count));
        (void)map_put_str(&s->counts, key, count);
    }
    return count;
}

static void supply_add(struct supply *s, const struct delivery *d)
{
    if (d->deployer == NULL) {
        (void)map_put_str(&s->files, d->object, arena_strdup(s->arena, d->file));
        return;
    }
    ++*count_of(s, d, d->deployer);
    if (!d->is_guess)
        ++*count_of(s, d, "");
}

/* Another deployer can take an object over, unless the old one may delete it first. */
static bool supply_take(struct supply *s, const struct delivery *d)
{
    size_t *count = count_of(s, d, d->deployer);

    if (*count == 0 && !d->prunes)
        count = count_of(s, d, "");
    if (*count == 0)
        return false;
    --*count;
    return true;
}

static const char *place_of(const struct delivery *d, struct arena *a)
{
    return arena_printf(a, "%s\n%s", d->object, d->file);
}

struct string_list deliveries_lost(const struct delivery_list *old, const struct delivery_list *new,
                                   struct arena *a)
{
    struct string_list messages = {.items = arena_calloc(a, old->count, sizeof(*messages.items))};
    CLEANUP(supply_done) struct supply s = {.arena = arena_new()};
    CLEANUP(map_done) struct map reported = {0};
    CLEANUP(map_done) struct map certain = {0};

    /* A placeholder probably does not stand for a directory that another deployer names. */
    for (size_t i = 0; i < old->count; i++) {
        if (old->items[i].deployer != NULL && !old->items[i].is_guess)
            (void)map_put_str(&certain, place_of(&old->items[i], s.arena), &s);
    }
    for (size_t i = 0; i < new->count; i++)
        supply_add(&s, &new->items[i]);
    for (size_t i = 0; i < old->count; i++) {
        const struct delivery *d = &old->items[i];
        const char *file = map_find_str(&s.files, d->object);

        if (d->is_guess && map_find_str(&certain, place_of(d, s.arena)) != NULL)
            continue;
        if (d->deployer == NULL || d->spares || file == NULL || supply_take(&s, d) ||
            map_put_str(&reported, d->deployer, &s) != NULL)
            continue;
        messages.items[messages.count++] = arena_printf(
            a,
            "%s may no longer deploy %s (%s), which can delete it from the cluster. Check its name, source, path, destination, plugin, generators and ignored files. If that is intended and nothing else deploys the object, remove it from the files too.",
            d->deployer, d->object, file);
    }
    return messages;
}
