/* SPDX-License-Identifier: Apache-2.0 */
/* The effect of files that the page has sent, as `steellb plan` shows it. */
#include "base/map.h"
#include "cli/plan_change.h"
#include "model/json_text.h"
#include "web/web_documents.h"

#include <stdlib.h>
#include <string.h>

/* --- findings, with their place in the files --- */

static bool is_among(const struct path_list *files, const char *name)
{
    return name != NULL && string_list_has(&(struct string_list){files->items, files->count}, name);
}

static void add_finding(json_t *all, const char *level, struct origin at, const char *text)
{
    json_array_append_new(all, json_pack("{s:s, s:o, s:I, s:o}", "level", level, "file",
                                         json_text(at.file), "line", (json_int_t)at.line, "text",
                                         json_text(text)));
}

/* An object that could not be decoded is in no store, but then its fault has the place. */
static struct origin origin_of(const struct fault *f, const struct store *store)
{
    const struct object *o = store_find_named(store, f->kind, f->namespace, f->name);

    if (f->file != NULL)
        return (struct origin){f->file, f->line};
    return o != NULL ? o->origin : (struct origin){"", 0};
}

static void add_faults(json_t *all, const char *level, const struct fault_list *list,
                       const struct store *store, const struct path_list *files)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct origin at = origin_of(&list->items[i], store);
        CLEANUP(text_done) struct text text = {0};

        fault_add_text(&text, &list->items[i]);
        add_finding(all, level, is_among(files, at.file) ? at : (struct origin){"", 0},
                    text_str(&text));
    }
}

/* The reader's messages begin with "NAME:LINE: ". */
static json_t *unreadable(const char *message, const struct path_list *files)
{
    CLEANUP(xfreep) char *output = xasprintf("steellb plan: %s\n", message);
    struct origin at = {"", 0};
    json_t *findings = json_array();

    for (size_t i = 0; i < files->count && at.line == 0; i++) {
        size_t len = strlen(files->items[i]);
        unsigned long line;
        char *end;

        if (strncmp(message, files->items[i], len) != 0 || message[len] != ':')
            continue;
        line = strtoul(message + len + 1, &end, 10);
        if (line == 0 || strncmp(end, ": ", 2) != 0)
            continue;
        at = (struct origin){files->items[i], (unsigned)line};
        message = end + 2;
    }
    add_finding(findings, "fault", at, message);
    return json_pack("{s:i, s:o, s:o, s:[]}", "exitStatus", CLI_UNREADABLE, "output",
                     json_text(output), "findings", findings, "unannounced");
}

/* --- what the exit status does not say --- */

static bool has_object_from(struct store *s, const struct path_list *files)
{
    for (enum object_kind k = 0; (int)k < OBJECT_KINDS; k++) {
        const struct object_list all = store_list(s, k);

        for (size_t i = 0; i < all.count; i++) {
            if (is_among(files, all.items[i]->origin.file))
                return true;
        }
    }
    return false;
}

static const char *text_of(const struct fault *f, struct arena *a)
{
    CLEANUP(text_done) struct text text = {0};

    fault_add_text(&text, f);
    return arena_strdup(a, text_str(&text));
}

/* The diff repeats the warnings from reading the present objects. */
static bool has_new_warning(const struct diff *d)
{
    CLEANUP(map_done) struct map known = {0};

    if (d->new->read_warnings > d->old->read_warnings)
        return true;
    for (size_t i = 0; i < d->old->read_warnings; i++)
        (void)map_put_str(&known, text_of(&d->old->warnings.items[i], d->arena), &known);
    for (size_t i = 0; i < d->warnings.count; i++) {
        if (map_find_str(&known, text_of(&d->warnings.items[i], d->arena)) == NULL)
            return true;
    }
    return false;
}

/* One of the values of WhatIf.caveat in page/documents.d.ts, or NULL. */
static const char *caveat_of(const struct diff *d, const struct input *in,
                             const struct path_list *files)
{
    if (!d->comparable)
        return d->new->faults.count == 0 ? "corrects" : NULL;
    if (diff_exit_status(d) != CLI_OK)
        return NULL;
    for (size_t i = 0; i < d->address_count; i++) {
        if (d->addresses[i].to_count == 0)
            return "releases";
    }
    if (!in->edits_workloads && !has_object_from(d->new->store, files) &&
        (d->old->is_cluster || diff_is_empty(d)))
        return "ignored";
    if (d->old->cfg == NULL)
        return "corrects";
    if (has_new_warning(d))
        return "warns";
    return d->owner_count + d->route_count > 0 ? "reroutes" : NULL;
}

/* --- the difference --- */

static char *printed(const struct diff *d, const struct fault_list *assumed, bool as_json)
{
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);

    if (out == NULL)
        abort(); /* no memory, as in base/mem.c */
    if (as_json)
        diff_print_json(out, d, assumed);
    else
        diff_print_text(&(struct term){.out = out}, d, assumed);
    if (fclose(out) != 0)
        abort();
    return text;
}

static json_t *unannounced_of(const struct diff *d)
{
    json_t *all = json_array();

    for (size_t i = 0; i < d->unannounced_count; i++) {
        const struct address_of_service *c = &d->unannounced[i];

        json_array_append_new(all, json_pack("{s:o, s:o, s:s}", "namespace",
                                             json_text(c->namespace), "name", json_text(c->name),
                                             "address", ip_format(c->address).s));
    }
    return all;
}

static json_t *effect(const struct diff *d, const struct input *in, const struct path_list *files)
{
    const struct manifest *m = &in->manifest;
    CLEANUP(xfreep) char *text = printed(d, &m->assumed, false);
    CLEANUP(xfreep) char *json = printed(d, &m->assumed, true);
    json_t *findings = json_array();

    add_faults(findings, "fault", &d->new->faults, m->store, files);
    if (!d->comparable && d->new->faults.count == 0)
        add_finding(findings, "warning", (struct origin){"", 0},
                    "the present objects have faults, so there is nothing to compare with");
    for (size_t i = 0; i < d->unevaluated.count; i++)
        add_finding(findings, "warning", (struct origin){"", 0},
                    arena_printf(d->arena, "not evaluated: %s", d->unevaluated.items[i]));
    add_faults(findings, "warning", &d->warnings, m->store, files);
    add_faults(findings, "assumed", &m->assumed, m->store, files);
    return json_pack("{s:i, s:s*, s:o, s:o, s:o*, s:o}", "exitStatus", diff_exit_status(d),
                     "caveat", caveat_of(d, in, files), "output", json_text(text), "findings",
                     findings, "diff", json_loads(json, 0, NULL), "unannounced", unannounced_of(d));
}

json_t *web_what_if(const struct web_source *s, const struct path_list *files)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    CLEANUP(diff_done) struct diff d = {0};
    const struct plan *before;

    if (s->in.plan == NULL || s->unreadable != NULL)
        return unreadable(s->unreadable != NULL ? s->unreadable : "the objects were not read yet",
                          &(struct path_list){0});
    before = s->ops->change(&q, s, files, &err);
    if (before == NULL)
        return unreadable(err_text(&err), files);
    diff_compute(&d, before, q.files.plan);
    return effect(&d, &q.files, files);
}
