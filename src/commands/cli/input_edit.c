/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input_edit.h"

#include "manifest/manifest_documents.h"
#include "manifest/manifest_load.h"
#include "model/json_text.h"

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
