/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/placements.h"

struct placement {
    const char *namespace;
    bool renames;
    const struct placement *next;
};

void placements_add(struct placements *p, struct folder_set folders, const char *namespace,
                    bool renames)
{
    if (*namespace == '\0')
        return;
    ours_note_namespace(p->ours, namespace, NULL);
    for (size_t i = 0; i < folders.count; i++) {
        const struct placement added = {namespace, renames, p->by_folder[folders.items[i]]};

        p->by_folder[folders.items[i]] = arena_memdup(p->repository->arena, &added, sizeof(added));
    }
}

struct placements placements_of(struct repository *r, struct ours *ours, struct folder_tree *t)
{
    struct placements p = {r, ours, arena_calloc(r->arena, r->folder_count, sizeof(void *))};

    for (int i = 0; i < (int)r->folder_count; i++) {
        const char *namespace = json_member_text(r->folders[i].kustomization.json, "namespace");

        if (*namespace != '\0')
            placements_add(&p, included_folders(t, i), namespace, true);
    }
    return p;
}

static const struct placement *first_of(const struct placements *p, int folder)
{
    return folder != NO_FOLDER ? p->by_folder[folder] : NULL;
}

void placements_note_object(const struct placements *p, int folder, const struct our_object *o)
{
    for (const struct placement *at = first_of(p, folder); at != NULL; at = at->next)
        ours_note_namespace(p->ours, at->namespace, o);
}

void placements_note_namespace(const struct placements *p, const struct document *d)
{
    bool is_renamed = false;

    for (const struct placement *at = first_of(p, d->folder); at != NULL; at = at->next) {
        if (at->renames)
            ours_add_namespace(p->ours, d, at->namespace);
        is_renamed |= at->renames;
    }
    if (!is_renamed)
        ours_add_namespace(p->ours, d, repository_meta_text(d->json, "name"));
}
