/* SPDX-License-Identifier: Apache-2.0 */
/* struct question of cli/input.h: which files and which cluster a command reads. */
#include "base/text.h"
#include "cli/input.h"
#include "cli/input_edit.h"
#include "cli/plan_diff.h"

#include <errno.h>
#include <stdlib.h>

NODISCARD static int ask_cluster(struct question *q, const struct cli_options *o, struct err *err)
{
    int r = input_read_cluster(&q->below, &o->access, &o->plan, err);

    if (r == -ENOENT && o->files.count == 0)
        return err_wrap(err, "nothing to read: no files (-f), and no cluster");
    if (r < 0)
        return r;
    if (o->object_namespace != NULL) {
        free(q->below.default_namespace);
        q->below.default_namespace = xstrdup(o->object_namespace);
    }
    if (o->files.count == 0)
        return 0;
    return input_read_over(&q->files, &q->below, &o->access, &o->files, &o->plan, err);
}

static bool has_configuration(const struct input *in)
{
    for (enum object_kind k = 0; object_kind_is_config(k); k++) {
        if (store_list(in->manifest.store, k).count > 0)
            return true;
    }
    return false;
}

/*
 * Reads the files of a change. As the change applies to a running system, Services without a status
 * in the new files hold the addresses that the old files give them. MetalLB's namespace is that of
 * the old files, too.
 */
NODISCARD static int ask_files(struct question *q, const struct cli_options *o, size_t variant,
                               struct err *err)
{
    struct input_files what = {.paths = &o->against,
                               .namespace = o->plan.namespace,
                               .lb_class = o->plan.lb_class,
                               .finds_namespace = o->access.namespace == NULL,
                               .needs_pools = o->access.namespace != NULL,
                               .compares = o->against.count > 0,
                               .variant = variant};
    bool is_change = o->against.count > 0;
    int r;

    if (is_change) {
        r = input_read(&q->below, &what, err);
        if (r < 0)
            return r;
        what.before = repository_unrendered(&q->below.manifest);
        if (has_configuration(&q->below)) {
            what.namespace = q->below.manifest.namespace;
            what.finds_namespace = what.needs_pools = false;
        }
    }
    what.paths = &o->files;
    what.edit = q->edit;
    r = input_read(&q->files, &what, err);
    if (r == 0 && q->edit != NULL)
        r = input_edit_objects(&q->files, q->edit, what.lb_class, err);
    if (r < 0)
        return r;
    fault_move_all(&q->files.manifest.assumed, &q->below.manifest.assumed); /* concerns both */
    input_evaluate_files(&q->files, is_change ? &q->below : NULL, &o->plan);
    return 0;
}

const struct input *question_read(struct question *ret, const struct cli_options *o,
                                  struct err *err)
{
    int r = o->in_cluster ? ask_cluster(ret, o, err) : ask_files(ret, o, 0, err);

    if (r < 0)
        return NULL;
    return o->files.count > 0 ? &ret->files : &ret->below;
}

enum weight { CHANGES_NOTHING, CHANGES_SOMETHING, IS_UNEVALUATED, DOES_HARM };

static enum weight weight_of(const struct question *q)
{
    CLEANUP(diff_done) struct diff d = {0};

    if (!question_is_change(q))
        return q->files.plan->faults.count == 0 ? CHANGES_NOTHING : DOES_HARM;
    diff_compute(&d, q->below.plan, q->files.plan);
    if (!d.comparable || d.disturbs || d.failed_count > 0)
        return DOES_HARM;
    if (d.unevaluated.count > 0)
        return IS_UNEVALUATED;
    return diff_is_empty(&d) ? CHANGES_NOTHING : CHANGES_SOMETHING;
}

/* False with standard input, which can be read only once. */
static bool can_read_again(const struct cli_options *o)
{
    for (size_t i = 0; i < o->files.count; i++) {
        if (str_eq(o->files.items[i], "-"))
            return false;
    }
    for (size_t i = 0; i < o->against.count; i++) {
        if (str_eq(o->against.items[i], "-"))
            return false;
    }
    return true;
}

const struct input *question_read_worst(struct question *ret, const struct cli_options *o,
                                        struct err *err)
{
    const struct input *in = question_read(ret, o, err);
    size_t old = ret->below.manifest.definitions, new = ret->files.manifest.definitions;
    size_t count = old > new ? old : new;
    enum weight worst;
    size_t changed;

    if (in == NULL || o->in_cluster || count < 2 || !can_read_again(o))
        return in;
    worst = weight_of(ret);
    changed = worst != CHANGES_NOTHING;
    for (size_t variant = 1; variant < count; variant++) {
        CLEANUP(question_done) struct question other = {.edit = ret->edit};
        enum weight weight;

        if (ask_files(&other, o, variant, err) < 0)
            return NULL;
        weight = weight_of(&other);
        changed += weight != CHANGES_NOTHING;
        if (weight <= worst)
            continue;
        worst = weight;
        question_done(ret);
        *ret = TAKE_STRUCT(other);
    }
    if (changed > 1 && question_is_change(ret))
        fault_add(
            &ret->files.plan->warnings, NULL,
            "the change concerns %zu overlays, of which one is shown; to see another, name its folder",
            changed);
    return in;
}

void question_done(struct question *q)
{
    input_done(&q->files); /* before `below`, from which it may borrow */
    input_done(&q->below);
}

bool question_is_change(const struct question *q)
{
    return q->files.plan != NULL && q->below.plan != NULL;
}
