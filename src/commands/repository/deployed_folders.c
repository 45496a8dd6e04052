/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/deployed_folders.h"

#include "base/text.h"

#include <string.h>

struct folder_link {
    int folder;
    const struct folder_link *next;
};

struct folder_node {
    int parent;
    const struct folder_link *children;
    bool is_found;
};

struct folder_tree {
    struct repository *repository;
    struct folder_node *nodes; /* by folder */
    /* Both have lists of struct folder_link. For `-f git/apps`, the folder git/apps/web has the
     * name "web" and the long name "apps/web". */
    struct map by_name, by_long_name;
    int *found;
    size_t found_count;
};

static struct folder_link *link_to(struct folder_tree *t, int folder,
                                   const struct folder_link *next)
{
    const struct folder_link link = {folder, next};

    return arena_memdup(t->repository->arena, &link, sizeof(link));
}

static void index_folder(struct folder_tree *t, struct map *index, const char *name, int folder)
{
    (void)map_put_str(index, name, link_to(t, folder, map_find_str(index, name)));
}

/* NULL in a whole checkout, whose own name is no part of any path. */
static const char *long_name_of(const struct repository *r, const struct repository_folder *f)
{
    const size_t len = strlen(f->path), tail = *f->name != '\0' ? strlen(f->name) + 1 : 0;
    CLEANUP(xfreep) char *root = NULL;
    int at;

    if (tail >= len || (tail > 0 && !str_eq(f->path + len - tail + 1, f->name)))
        return NULL;
    root = xstrndup(f->path, len - tail);
    at = repository_find_folder(r, root);
    return at != NO_FOLDER && r->folders[at].is_checkout
               ? NULL
               : f->path + (manifest_file_name(root) - root);
}

struct folder_tree *folder_tree_new(struct repository *r)
{
    struct folder_tree *t = arena_alloc(r->arena, sizeof(*t));

    t->repository = r;
    t->nodes = arena_calloc(r->arena, r->folder_count, sizeof(*t->nodes));
    t->found = arena_calloc(r->arena, r->folder_count, sizeof(*t->found));
    for (int i = 0; i < (int)r->folder_count; i++) {
        const struct repository_folder *f = &r->folders[i];
        const char *long_name = long_name_of(r, f);
        CLEANUP(xfreep) char *above = xstrndup(f->path, (size_t)(strrchr(f->path, '/') - f->path));
        const int parent = repository_find_folder(r, above);

        t->nodes[i].parent = parent;
        if (parent != NO_FOLDER)
            t->nodes[parent].children = link_to(t, i, t->nodes[parent].children);
        index_folder(t, &t->by_name, f->name, i);
        if (long_name != NULL)
            index_folder(t, &t->by_long_name, long_name, i);
    }
    return t;
}

void folder_tree_done(struct folder_tree *t)
{
    map_done(&t->by_name);
    map_done(&t->by_long_name);
}

int folder_tree_parent(const struct folder_tree *t, int folder)
{
    return t->nodes[folder].parent;
}

bool folder_tree_is_in_chart(const struct folder_tree *t, int folder)
{
    for (; folder != NO_FOLDER; folder = t->nodes[folder].parent) {
        const struct repository_folder *f = &t->repository->folders[folder];

        if (f->kustomization.json == NULL && f->has_chart)
            return true;
    }
    return false;
}

bool deployed_path_is_unknown(const char *path)
{
    return strpbrk(path, "${") != NULL;
}

static void add(struct folder_tree *t, int folder)
{
    if (!t->nodes[folder].is_found)
        t->found[t->found_count++] = folder;
    t->nodes[folder].is_found = true;
}

static void add_all(struct folder_tree *t, const struct folder_link *link)
{
    for (; link != NULL; link = link->next)
        add(t, link->folder);
}

/* Turns "./apps//web/" into "apps/web". The caller frees the result. */
static char *plain_path(const char *path)
{
    CLEANUP(xfreep) char *copy = xstrdup(path);
    struct text plain = {0};
    char *rest = copy, *word;

    text_add(&plain, "");
    while ((word = strsep(&rest, "/")) != NULL) {
        if (*word != '\0' && !str_eq(word, "."))
            text_printf(&plain, "%s%s", plain.len > 0 ? "/" : "", word);
    }
    return text_take(&plain);
}

/* The user may have named a directory inside the repository. */
static void add_by_long_name(struct folder_tree *t, const char *path)
{
    while (*path != '\0' && map_find_str(&t->by_long_name, path) == NULL) {
        path += strcspn(path, "/");
        path += strspn(path, "/");
    }
    add_all(t, map_find_str(&t->by_long_name, path));
}

/* The repository may also lie below the named directory. It then contains the deployer. */
static void add_near(struct folder_tree *t, const char *path, int origin)
{
    for (; origin != NO_FOLDER && t->found_count == 0; origin = t->nodes[origin].parent) {
        CLEANUP(xfreep) char *name = xasprintf("%s/%s", t->repository->folders[origin].name, path);

        add_all(t, map_find_str(&t->by_name, name));
    }
}

/* Adds the folders that those found so far include. */
static void expand(struct folder_tree *t, bool recurses)
{
    for (size_t i = 0; i < t->found_count; i++) {
        const struct repository_folder *f = &t->repository->folders[t->found[i]];

        for (size_t k = 0; k < f->below_count; k++)
            add(t, f->below[k]);
        recurses = recurses || f->has_chart;
        if (recurses && f->kustomization.json == NULL)
            add_all(t, t->nodes[t->found[i]].children);
    }
}

static void forget_found(struct folder_tree *t)
{
    while (t->found_count > 0)
        t->nodes[t->found[--t->found_count]].is_found = false;
}

struct folder_set included_folders(struct folder_tree *t, int folder)
{
    forget_found(t);
    add(t, folder);
    expand(t, false);
    return (struct folder_set){t->found, t->found_count};
}

struct folder_set deployed_folders(struct folder_tree *t, struct deployed_path p)
{
    CLEANUP(xfreep) char *path = plain_path(p.path);

    forget_found(t);
    if (deployed_path_is_unknown(path)) {
        for (int i = 0; i < (int)t->repository->folder_count; i++)
            add(t, i);
    } else {
        add_all(t, map_find_str(&t->by_name, path));
        if (t->found_count == 0 || t->repository->paths_named > 1)
            add_by_long_name(t, path);
        add_near(t, path, p.origin);
        expand(t, p.recurses);
    }
    return (struct folder_set){t->found, t->found_count};
}
