/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/overlays.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"

/* An overlay, or a deployer that is certain to apply its objects. */
struct holder {
    /* Holders with a common object are for different clusters. This leads to the one that stands
     * for all of them, where it is NULL. */
    struct holder *rival;
};

struct version {
    struct map holders;        /* by name */
    struct map first_holders;  /* by object */
    struct map pairs;          /* the set of "HOLDER\nOBJECT" */
    struct map files;          /* by object */
    struct map kustomizations; /* the set of their names, including those of bases */
};

/* A holder has an object that it did not have before. */
struct gain {
    struct holder *former; /* the same holder in the old version, or NULL */
    bool is_new_overlay;
    struct gain *next;
};

struct comparison {
    struct arena *arena;
    struct version old, new;
    struct map gains; /* by object */
    struct map kept;  /* the set of objects that a holder has in both versions */
    bool has_new_overlay;
};

static void version_done(struct version *v)
{
    map_done(&v->holders);
    map_done(&v->first_holders);
    map_done(&v->pairs);
    map_done(&v->files);
    map_done(&v->kustomizations);
}

static void comparison_done(struct comparison *c)
{
    version_done(&c->old);
    version_done(&c->new);
    map_done(&c->gains);
    map_done(&c->kept);
    arena_free(c->arena);
}

static struct holder *group_of(struct holder *h)
{
    for (; h->rival != NULL; h = h->rival) {
        if (h->rival->rival != NULL)
            h->rival = h->rival->rival;
    }
    return h;
}

static const char *pair_of(const struct comparison *c, const char *holder, const char *object)
{
    return arena_printf(c->arena, "%s\n%s", holder, object);
}

static bool holds(const struct comparison *c, const struct version *v, const char *holder,
                  const char *object)
{
    return map_find_str(&v->pairs, pair_of(c, holder, object)) != NULL;
}

static struct holder *add_holder(struct comparison *c, struct version *v, const char *name)
{
    struct holder *h = map_find_str(&v->holders, name);

    if (h == NULL) {
        h = arena_alloc(c->arena, sizeof(*h));
        (void)map_put_str(&v->holders, name, h);
    }
    return h;
}

static void add_pair(struct comparison *c, struct version *v, const char *name, const char *object)
{
    struct holder *h = add_holder(c, v, name), *first = map_find_str(&v->first_holders, object);

    (void)map_put_str(&v->pairs, pair_of(c, name, object), h);
    if (first == NULL)
        (void)map_put_str(&v->first_holders, object, h);
    else if (group_of(first) != group_of(h))
        group_of(h)->rival = group_of(first);
}

static void read_version(struct comparison *c, struct version *v, const struct delivery_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct delivery *d = &list->items[i];

        if (d->deployer == NULL)
            (void)map_put_str(&v->files, d->object, arena_strdup(c->arena, d->file));
        else if (!d->is_guess)
            add_pair(c, v, d->deployer, d->object);
    }
    for (size_t i = 0; i < list->kustomization_count; i++) {
        const struct kustomization_contents *k = &list->kustomizations[i];

        (void)map_put_str(&v->kustomizations, k->name, c);
        if (k->is_overlay)
            (void)add_holder(c, v, k->name);
        for (const struct inclusion *in = k->objects; in != NULL; in = in->next)
            add_pair(c, v, k->name, in->object);
    }
}

static void note_gain(struct comparison *c, const char *holder, const char *object,
                      bool is_new_overlay)
{
    struct gain g = {map_find_str(&c->old.holders, holder), is_new_overlay,
                     map_find_str(&c->gains, object)};

    if (holds(c, &c->old, holder, object))
        (void)map_put_str(&c->kept, object, c);
    else
        (void)map_put_str(&c->gains, object, arena_memdup(c->arena, &g, sizeof(g)));
}

/* A former base gains nothing by being dropped. */
static void find_gains(struct comparison *c, const struct delivery_list *new)
{
    for (size_t i = 0; i < new->kustomization_count; i++) {
        const struct kustomization_contents *k = &new->kustomizations[i];
        const bool is_new = map_find_str(&c->old.kustomizations, k->name) == NULL;

        if (!is_new && map_find_str(&c->old.holders, k->name) == NULL)
            continue;
        c->has_new_overlay |= is_new && k->objects != NULL;
        for (const struct inclusion *in = k->objects; in != NULL; in = in->next)
            note_gain(c, k->name, in->object, is_new);
    }
    for (size_t i = 0; i < new->count; i++) {
        if (new->items[i].deployer != NULL && !new->items[i].is_guess)
            note_gain(c, new->items[i].deployer, new->items[i].object, false);
    }
}

static bool goes_with_its_service(const struct comparison *c, const char *overlay,
                                  const struct inclusion *in)
{
    if (in->service == NULL)
        return false;
    return str_eq(in->service, in->object) ||
           (holds(c, &c->old, overlay, in->service) && !holds(c, &c->new, overlay, in->service) &&
            map_find_str(&c->gains, in->service) == NULL);
}

/* Each gain makes up for one loss. A new overlay cannot take a base from one that remains, because
 * nothing may apply it yet. */
static bool is_taken_over(struct comparison *c, struct holder *from, const struct inclusion *in)
{
    struct gain *g = map_find_str(&c->gains, in->object);

    if (g == NULL || (g->is_new_overlay && in->is_of_base) ||
        (g->former != NULL && group_of(g->former) == group_of(from)))
        return false;
    if (g->next != NULL)
        *g = *g->next;
    else
        (void)map_del_str(&c->gains, in->object);
    return true;
}

/* An overlay that is gone was renamed, or was deleted with its cluster while others remain. */
static bool outlives_its_overlay(const struct comparison *c, const struct inclusion *in)
{
    return !in->is_of_base || map_find_str(&c->gains, in->object) != NULL ||
           (!c->has_new_overlay && map_find_str(&c->kept, in->object) != NULL);
}

static const struct inclusion *first_lost(struct comparison *c,
                                          const struct kustomization_contents *k)
{
    const bool remains = map_find_str(&c->new.holders, k->name) != NULL;

    for (const struct inclusion *in = k->objects; in != NULL; in = in->next) {
        if (map_find_str(&c->new.files, in->object) == NULL ||
            holds(c, &c->new, k->name, in->object) || goes_with_its_service(c, k->name, in))
            continue;
        if (remains ? !is_taken_over(c, map_find_str(&c->old.holders, k->name), in)
                    : !outlives_its_overlay(c, in))
            return in;
    }
    return NULL;
}

struct string_list overlays_lost(const struct delivery_list *old, const struct delivery_list *new,
                                 struct arena *a)
{
    struct string_list messages = {
        .items = arena_calloc(a, old->kustomization_count, sizeof(*messages.items))};
    CLEANUP(comparison_done) struct comparison c = {.arena = arena_new()};

    read_version(&c, &c.old, old);
    read_version(&c, &c.new, new);
    find_gains(&c, new);
    for (size_t i = 0; i < old->kustomization_count; i++) {
        const struct inclusion *in = first_lost(&c, &old->kustomizations[i]);

        if (in != NULL)
            messages.items[messages.count++] = arena_printf(
                a,
                "%s no longer includes %s (%s), which can delete it from the cluster. If that is intended and nothing else deploys the object, remove it from the files too. You can also pass only the directories that are deployed.",
                old->kustomizations[i].name, in->object,
                (const char *)map_find_str(&c.new.files, in->object));
    }
    return messages;
}
