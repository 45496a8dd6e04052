/* SPDX-License-Identifier: Apache-2.0 */
/* The source for files alone. They are read as `steellb plan` reads them, at each update. */
#include "cli/explain_print.h"
#include "web/web_source.h"

NODISCARD static int read_files(struct input *ret, const struct cli_options *o, struct err *err)
{
    const struct input_files what = {.paths = &o->files,
                                     .namespace = o->plan.namespace,
                                     .lb_class = o->plan.lb_class,
                                     .finds_namespace = o->access.namespace == NULL};

    return input_read(ret, &what, err);
}

static void update(struct web_source *s)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};

    if (read_files(&in, s->options, &err) == 0)
        input_evaluate_files(&in, NULL, &s->options->plan);
    web_source_take(s, &in, &err);
}

static void complete(const struct web_source *, struct plan_steps *h)
{
    const struct plan_step *last = &explain_step_of_files;

    if (h->announced && !h->is_brief)
        plan_step_add(h, last->link, last->mark, "%s", last->text);
}

static json_t *history(const struct web_source *, const char *)
{
    return json_null();
}

/* This is `steellb plan --against`, with the edit in the new files. */
static const struct plan *change(struct question *ret, const struct web_source *s,
                                 const struct path_list *files, struct err *err)
{
    struct cli_options o = *s->options;

    o.against = o.files;
    ret->edit = files;
    return question_read_worst(ret, &o, err) != NULL ? ret->below.plan : NULL;
}

struct web_source *web_files_new(const struct cli_options *o)
{
    static const struct web_source_ops ops = {update, complete, history, change, NULL};
    struct web_source *s = xcalloc(1, sizeof(*s));
    struct text name = {0};

    text_add_names(&name, o->files.items, o->files.count);
    *s = (struct web_source){
        .ops = &ops, .kind = WEB_FILES, .options = o, .name = xstrdup(text_str(&name))};
    text_done(&name);
    update(s);
    return s;
}
