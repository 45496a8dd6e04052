/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input_edit.h"

#include "manifest/manifest_documents.h"
#include "manifest/manifest_load.h"
#include "model/json_text.h"

/* --- sources --- */

struct replacement {
    json_t *document;
    const char *file;
    unsigned line;
    bool is_used;
    struct replacement *next;
};

/* Stands between a manifest and the hooks of its repository, until the last document was read. */
struct editor {
    struct manifest_hooks hooks;
    const struct manifest_hooks *inner;
    struct map by_identity;
    struct replacement *first, **end;
    struct arena *arena;
};

static void editor_done(void *editor)
{
    struct editor *e = editor;

    for (struct replacement *r = e->first; r != NULL; r = r->next)
        json_decref(r->document);
    map_done(&e->by_identity);
}

static struct editor *editor_of(const struct manifest *m)
{
    return container_of((uintptr_t)m->hooks, struct editor, hooks);
}

static const char *identity_of(const json_t *doc, struct arena *a)
{
    const json_t *metadata = json_object_get(doc, "metadata");

    return arena_printf(a, "%s/%s/%s", json_member_text(doc, "kind"),
                        json_member_text(metadata, "namespace"),
                        json_member_text(metadata, "name"));
}

static bool collect(struct load *l, json_t *doc, unsigned line)
{
    struct editor *e = editor_of(l->m);
    const char *identity = identity_of(doc, e->arena);
    struct replacement *r;

    if (map_find_str(&e->by_identity, identity) != NULL)
        return true; /* input_edit_objects reports a duplicate */
    r = *e->end = arena_alloc(e->arena, sizeof(*r));
    *r = (struct replacement){.document = json_incref(doc), .file = l->file, .line = line};
    e->end = &r->next;
    (void)map_put_str(&e->by_identity, identity, r);
    return true;
}

static void use(const struct editor *e, struct replacement *r, struct load *l, unsigned line)
{
    CLEANUP(err_done) struct err ignored = {0}; /* input_edit_objects reports it */

    r->is_used = true;
    if (!e->inner->take(l, r->document, line))
        (void)load_object(l, r->document, line, &ignored);
}

static bool take_edited(struct load *l, json_t *doc, unsigned line)
{
    const struct editor *e = editor_of(l->m);
    struct replacement *r = map_find_str(&e->by_identity, identity_of(doc, e->arena));

    if (r == NULL)
        return e->inner->take(l, doc, line);
    use(e, r, l, line);
    return true;
}

static void settle_edited(struct manifest *m)
{
    const struct editor *e = editor_of(m);

    m->hooks = e->inner;
    for (struct replacement *r = e->first; r != NULL; r = r->next) {
        CLEANUP(load_done) struct load l = {.m = m, .file = r->file};

        if (r->is_used)
            continue;
        use(e, r, &l, r->line);
        m->hooks->commit(m->repository, &l);
        load_commit(&l, m);
    }
    m->hooks->settle(m);
}

void input_edit_sources(struct manifest *m, const struct path_list *edit, struct arena *a)
{
    CLEANUP(manifest_done) struct manifest scratch = {0};
    struct editor *e = arena_alloc(a, sizeof(*e));

    *e = (struct editor){.hooks = *m->hooks, .inner = m->hooks, .end = &e->first, .arena = a};
    arena_defer(a, editor_done, e);
    repository_init(&scratch, m->namespace, false);
    e->hooks.take = collect;
    scratch.hooks = &e->hooks;
    for (size_t i = 0; i < edit->count; i++) {
        CLEANUP(err_done) struct err ignored = {0}; /* input_edit_objects reports it */
        const struct input_bytes s = input_bytes_borrow(
            edit->items[i], (const char *)edit->contents[i].pos, edit->contents[i].left);

        e->inner->note_bytes(m->repository, &s); /* the files differ now */
        if (manifest_load_bytes(&scratch, s.name, s.bytes, s.len, &ignored) < 0)
            break;
    }
    e->hooks.take = take_edited;
    e->hooks.settle = settle_edited;
    m->hooks = &e->hooks;
}

/* --- objects --- */

static bool is_replaced(const struct fault *f, const struct manifest *by)
{
    for (size_t i = 0; i < by->faults.count; i++) {
        if (str_eq(f->message, by->faults.items[i].message) &&
            str_eq(f->name, by->faults.items[i].name))
            return true;
    }
    return store_find_named(by->store, f->kind, f->namespace, f->name) != NULL;
}

static void drop_replaced(struct fault_list *list, const struct manifest *by)
{
    CLEANUP(fault_list_done) struct fault_list all = TAKE_STRUCT(*list);

    for (size_t i = 0; i < all.count; i++) {
        if (!is_replaced(&all.items[i], by))
            fault_add_copy(list, &all.items[i]);
    }
}

/* The repository has added the new objects, and Kustomize may have given one another namespace. */
static void replace_known(struct store *to, struct store *from)
{
    for (enum object_kind k = 0; (int)k < OBJECT_KINDS; k++) {
        const struct object_list all = store_list(from, k);

        for (size_t i = 0; i < all.count; i++) {
            if (store_find(to, k, all.items[i]->meta.namespace, all.items[i]->meta.name) != NULL)
                store_put_take(to, object_share((struct object *)(uintptr_t)all.items[i]));
        }
    }
}

int input_edit_objects(struct input *in, const struct path_list *edit, const char *lb_class,
                       struct err *err)
{
    const struct input_files what = {
        .paths = edit, .namespace = in->manifest.namespace, .lb_class = lb_class};
    CLEANUP(input_done) struct input change = {0};
    struct manifest *to = &in->manifest, *from = &change.manifest;
    int r = input_read(&change, &what, err);

    if (r < 0)
        return r;
    drop_replaced(&to->faults, from);
    fault_move_all(&to->faults, &from->faults);
    if (to->repository != NULL) {
        in->edits_workloads = repository_unrendered(from)->has_workloads;
        replace_known(to->store, from->store);
        return 0;
    }
    drop_replaced(&to->warnings, from);
    fault_move_all(&to->warnings, &from->warnings);
    for (size_t i = 0; i < repository_unrendered(from)->count; i++)
        fault_add(&to->warnings, NULL,
                  "%s is not rendered, and its effect is not shown: use `steellb plan --against`",
                  repository_unrendered(from)->items[i].name);
    store_move_all(to->store, from->store);
    return 0;
}
