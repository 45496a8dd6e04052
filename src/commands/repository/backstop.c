/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A changed value is an old one that was removed and a new one that was added. So that values can
 * move without counting as changed, each relevant value is counted in both versions, and only a
 * surplus is reported. backstop_check has the steps.
 */
#include "repository/backstop.h"

#include "base/hash.h"
#include "base/map.h"
#include "repository/backstop_lines.h"
#include "repository/backstop_rules.h"
#include "repository/repository_int.h"
#include "repository/unread_file.h"
#include "repository/unread_values.h"
#include "repository/unrendered_plan.h"

#include <stdlib.h>
#include <string.h>

#define RENDER_ADVICE "Render both versions, and compare the output."

enum side { NEW, OLD };
enum { SIDES = OLD + 1 };

/* A source, and what the comparison knows about it. */
struct item {
    const struct unread_source *source;
    enum side side;
    const char *place; /* the name of its file and of its object */
    struct item *twin; /* the source of the other version that is equal to it; NULL: it changed */
    struct item *next_at_place;
    bool has_values;
    bool has_load_balancer; /* its values describe such a Service, or come from elsewhere */
    bool exceeds_limit;
};

struct version {
    struct item *items;
    size_t count;
    /* These sets cover the items that have values. */
    struct map places, folders;
    struct map unplaced_objects; /* those whose place the other version lacks */
    /* The objects in a `substituteFrom` of Flux, by supplier_key. */
    struct map suppliers;
};

/* How often each version has one value. */
struct tally {
    uint64_t identity;
    size_t count[SIDES];
};

struct check {
    struct arena *for_messages;
    struct arena *arena; /* for everything but the messages */
    struct version versions[SIDES];
    struct backstop_rules rules;
    struct map tallies; /* by identity */
    struct map reported_places;
    struct line_finder lines;
    const char **messages; /* owned; the strings are in `for_messages` */
    size_t message_count, message_cap;
};

/* The argument of the callbacks for the values of one item. */
struct visit {
    struct check *check;
    struct item *item;
};

static void check_done(struct check *c)
{
    for (size_t side = 0; side < SIDES; side++) {
        map_done(&c->versions[side].places);
        map_done(&c->versions[side].folders);
        map_done(&c->versions[side].unplaced_objects);
        map_done(&c->versions[side].suppliers);
    }
    backstop_rules_done(&c->rules);
    map_done(&c->tallies);
    map_done(&c->reported_places);
    line_finder_done(&c->lines);
    free(c->messages);
    arena_free(c->arena);
}

static struct version version_of(const struct plan *p, enum side side, struct arena *a)
{
    const struct unread_list list =
        unrendered_of(p) != NULL ? unrendered_of(p)->unread : (struct unread_list){0};
    struct item *items = arena_calloc(a, list.count, sizeof(*items));

    for (size_t i = 0; i < list.count; i++) {
        const struct unread_source *s = &list.sources[i];
        /* This also knows the values that a release takes from other objects. */
        const struct unrendered *u = unrendered_find(unrendered_of(p), s->object);
        const bool may_hide_values = unrendered_has_values_elsewhere(s->document);

        items[i] = (struct item){.source = s,
                                 .side = side,
                                 .place = arena_printf(a, "%s\n%s", s->name, s->object),
                                 .has_load_balancer =
                                     may_hide_values || (u != NULL && u->has_load_balancer)};
    }
    return (struct version){.items = items, .count = list.count};
}

static enum side other_side(const struct item *item)
{
    return item->side == NEW ? OLD : NEW;
}

/* Calls `fn` for the items of the new version, and then for those of the old one. */
static void each_item(struct check *c, void (*fn)(struct check *c, struct item *item))
{
    for (size_t side = 0; side < SIDES; side++) {
        for (size_t i = 0; i < c->versions[side].count; i++)
            fn(c, &c->versions[side].items[i]);
    }
}

static void each_value(struct check *c, struct item *item, unread_value_fn fn)
{
    struct visit visit = {.check = c, .item = item};

    item->exceeds_limit = !unread_each_value(item->source, fn, &visit);
}

/* --- step 1: unchanged sources --- */

/* Whether both sources are certain to have the same values. */
static bool are_equal(const struct unread_source *a, const struct unread_source *b)
{
    if (a->form != b->form || !str_eq(a->kind, b->kind) || a->is_patch != b->is_patch ||
        a->every_change_counts != b->every_change_counts || a->is_evaluated != b->is_evaluated ||
        a->is_left_out != b->is_left_out)
        return false;
    return a->form == UNREAD_DOCUMENT ? json_equal(a->document, b->document)
                                      : unread_files_are_equal(a->file, b->file);
}

/* If several sources have the same place, they are compared in their order. */
static void find_twins(struct version *new, struct version *old)
{
    CLEANUP(map_done) struct map first_at_place = {0};

    for (size_t i = old->count; i-- > 0;)
        old->items[i].next_at_place =
            map_put_str(&first_at_place, old->items[i].place, &old->items[i]);
    for (size_t i = 0; i < new->count; i++) {
        struct item *after = &new->items[i], *before = map_del_str(&first_at_place, after->place);

        if (before == NULL)
            continue;
        if (before->next_at_place != NULL)
            (void)map_put_str(&first_at_place, before->place, before->next_at_place);
        if (are_equal(before->source, after->source)) {
            before->twin = after;
            after->twin = before;
        }
    }
}

/* --- step 2: all sources, even unchanged ones, can use a variable --- */

static void survey_value(void *arg, const struct unread_value *v)
{
    const struct visit *at = arg;

    at->item->has_values = true;
    at->item->has_load_balancer |= v->is_in_service && v->context.disabled_sections == 0;
    backstop_learn_variables(&at->check->rules, v);
}

static size_t folder_len(const char *name)
{
    const char *slash = strrchr(name, '/');

    return slash != NULL ? (size_t)(slash - name) : 0;
}

/* The namespace is "" if Kustomize or Flux may still set it, and "*" for any. */
static const char *supplier_key(struct check *c, const char *namespace, const char *name)
{
    return arena_printf(c->arena, "%s/%s", namespace, name);
}

static void note_suppliers(struct check *c, struct item *item)
{
    struct map *all = &c->versions[item->side].suppliers;
    const json_t *doc = item->source->document;
    const json_t *list = json_object_get(json_object_get(json_object_get(doc, "spec"), "postBuild"),
                                         "substituteFrom");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = json_member_text(json_array_get(list, i), "name");

        (void)map_put_str(all, supplier_key(c, repository_meta_text(doc, "namespace"), name), item);
        (void)map_put_str(all, supplier_key(c, "*", name), item);
    }
}

static void survey(struct check *c, struct item *item)
{
    struct version *own = &c->versions[item->side];
    const char *name = item->source->name;

    note_suppliers(c, item);
    if (item->side == OLD && item->twin != NULL)
        item->has_values = item->twin->has_values;
    else if (item->twin != NULL && item->source->form == UNREAD_PLAIN_JSON)
        item->has_values = true; /* it has no request that could use a variable */
    else
        each_value(c, item, survey_value);
    if (item->has_values) {
        (void)map_put_str(&own->places, item->place, item);
        (void)map_put(&own->folders, name, folder_len(name), item);
    }
}

/* --- step 3: moves --- */

static bool has_kept_its_place(const struct check *c, const struct item *item)
{
    return map_find_str(&c->versions[other_side(item)].places, item->place) != NULL;
}

static void note_if_unplaced(struct check *c, struct item *item)
{
    if (item->has_values && !has_kept_its_place(c, item))
        (void)map_put_str(&c->versions[item->side].unplaced_objects, item->source->object, item);
}

/* Whether both versions have the object, in whatever file. A file without an object, such as
 * values.yaml, belongs to the application of its folder, so the folder decides for it. */
static bool exists_in_both(const struct check *c, const struct item *item)
{
    const struct version *other = &c->versions[other_side(item)];
    const struct unread_source *s = item->source;

    if (*s->object == '\0')
        return map_find(&other->folders, s->name, folder_len(s->name)) != NULL;
    return has_kept_its_place(c, item) || map_find_str(&other->unplaced_objects, s->object) != NULL;
}

/*
 * Values with the same identity are interchangeable. The identity includes the place, so that two
 * releases cannot swap their IPs unnoticed. If only one version has that place, the file may have
 * been renamed, and the object stands in for it. It also includes the context, so that all values
 * of a release change when a kustomization.yaml stops listing it.
 */
static uint64_t identity_of(const struct visit *at, const struct unread_value *v)
{
    const struct item *item = at->item;
    uint64_t hash = hash_text(
        HASH_START, has_kept_its_place(at->check, item) ? item->place : item->source->object);

    hash = hash_text(hash, v->path);
    hash = hash_text(hash, v->text);
    hash = hash_u64(hash, v->context.position);
    hash = hash_u64(hash, v->context.patch);
    hash = hash_u64(hash, v->context.disabled_sections);
    return hash_u64(hash, v->source->is_left_out ? 1 : 0);
}

/* --- step 4: counting --- */

static struct tally *tally_of(const struct visit *at, const struct unread_value *v)
{
    struct check *c = at->check;
    const uint64_t identity = identity_of(at, v);
    struct tally *t = map_find(&c->tallies, &identity, sizeof(identity));

    if (t == NULL) {
        t = arena_alloc(c->arena, sizeof(*t));
        t->identity = identity;
        (void)map_put(&c->tallies, &t->identity, sizeof(identity), t);
    }
    return t;
}

static void count_value(void *arg, const struct unread_value *v)
{
    const struct visit *at = arg;

    if (backstop_relevance(&at->check->rules, v, at->item->has_load_balancer) != IRRELEVANT)
        tally_of(at, v)->count[at->item->side]++;
}

static void count_if_changed(struct check *c, struct item *item)
{
    if (item->twin == NULL)
        each_value(c, item, count_value);
}

/* --- messages: each place gets at most one, and none quotes a value, which may be a secret --- */

static bool is_reported(const struct check *c, const struct item *item)
{
    return map_find_str(&c->reported_places, item->place) != NULL;
}

static void report(struct check *c, struct item *item, const char *message)
{
    (void)map_put_str(&c->reported_places, item->place, item);
    c->messages = array_grow(c->messages, &c->message_cap, c->message_count + 1, sizeof(message));
    c->messages[c->message_count++] = message;
}

static const char *file_and_line(const struct visit *at, const struct unread_value *v)
{
    struct check *c = at->check;
    const unsigned line = line_finder_find(&c->lines, v);

    return arena_printf(c->arena, "%s:%u", v->source->file, line);
}

/* The new version is reported first, so a value of the old one has no replacement that counts. */
static const char *what_happened(const struct visit *at, const struct unread_value *v)
{
    struct arena *a = at->check->arena;
    const bool is_new = at->item->side == NEW;
    const char *verb = is_new ? "added or changed" : "removed or changed";

    /* A Service is missing from a version in which it was evaluated. */
    if (*v->source->object != '\0' && !str_eq(v->source->kind, "Service") &&
        !exists_in_both(at->check, at->item))
        return arena_printf(a, "%s was %s", v->source->object, is_new ? "added" : "removed");
    if (v->key_len == 0)
        return arena_printf(a, "this line was %s", verb);
    return arena_printf(a, "the value at %.*s was %s", (int)v->key_len, v->path, verb);
}

static const char *changed_value_text(const struct visit *at, const struct unread_value *v)
{
    struct arena *a = at->check->for_messages;

    if (v->every_change_counts && v->is_in_patch && *v->source->object != '\0')
        return arena_printf(
            a,
            "%s patches a Service or the load balancer configuration, and such a patch was added, changed or removed (%s). " RENDER_ADVICE,
            v->source->object, file_and_line(at, v));
    return arena_printf(a, "%s: %s, and may affect an IP. " RENDER_ADVICE, file_and_line(at, v),
                        what_happened(at, v));
}

static const char *exceeded_limit_text(const struct check *c, const struct item *item)
{
    return arena_printf(
        c->for_messages,
        "%s:%u: this text was changed, but it has more than %d MiB, or a path of keys with more than %d bytes. Review it, or pass only the directories with manifests.",
        item->source->file, item->source->line, UNREAD_FILE_MAX_MIB, UNREAD_PATH_MAX);
}

/* --- step 5: reporting --- */

/* Such an object does not come or go with its application, even if only one version has it. */
static bool supplies_the_other_version(struct check *c, const struct item *item)
{
    const struct map *all = &c->versions[other_side(item)].suppliers;
    const struct unread_source *s = item->source;
    const char *name = repository_meta_text(s->document, "name");
    const char *namespace = repository_meta_text(s->document, "namespace");

    return (str_eq(s->kind, "ConfigMap") || strstr(s->kind, "Secret") != NULL) &&
           (map_find_str(all, supplier_key(c, *namespace != '\0' ? namespace : "*", name)) !=
                NULL ||
            map_find_str(all, supplier_key(c, "", name)) != NULL);
}

static bool may_affect_an_ip(const struct visit *at, const struct unread_value *v)
{
    const enum relevance relevance =
        backstop_relevance(&at->check->rules, v, at->item->has_load_balancer);

    return relevance == RELEVANT ||
           (relevance == RELEVANT_IF_EXISTING && (exists_in_both(at->check, at->item) ||
                                                  supplies_the_other_version(at->check, at->item)));
}

static void report_if_surplus(void *arg, const struct unread_value *v)
{
    const struct visit *at = arg;
    const struct tally *t;

    if (is_reported(at->check, at->item) || !may_affect_an_ip(at, v))
        return;
    t = tally_of(at, v);
    if (t->count[at->item->side] > t->count[other_side(at->item)])
        report(at->check, at->item, changed_value_text(at, v));
}

static void report_if_changed(struct check *c, struct item *item)
{
    if (item->twin != NULL || is_reported(c, item))
        return;
    if (item->exceeds_limit)
        report(c, item, exceeded_limit_text(c, item));
    else
        each_value(c, item, report_if_surplus);
}

struct string_list backstop_check(const struct plan *old, const struct plan *new, struct arena *a)
{
    CLEANUP(check_done) struct check c = {.for_messages = a, .arena = arena_new()};

    c.versions[NEW] = version_of(new, NEW, c.arena);
    c.versions[OLD] = version_of(old, OLD, c.arena);
    c.rules = backstop_rules_of(old, new, c.arena);

    find_twins(&c.versions[NEW], &c.versions[OLD]);
    each_item(&c, survey);
    each_item(&c, note_if_unplaced);
    each_item(&c, count_if_changed);
    each_item(&c, report_if_changed);

    return (struct string_list){
        .items = arena_memdup(a, c.messages, c.message_count * sizeof(*c.messages)),
        .count = c.message_count};
}
