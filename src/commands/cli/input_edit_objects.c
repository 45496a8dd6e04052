/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input_edit.h"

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
