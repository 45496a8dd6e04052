/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb explain`, with --control-socket also the routes that the speaker on this machine
 * sends. */
#include "base/err.h"
#include "base/mem.h"
#include "base/similar.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/explain_answer.h"
#include "cli/input.h"
#include "cli/print.h"
#include "cli/status_history.h"
#include "cli/status_speaker.h"
#include "plan/plan_explain.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

/* --- routes of the speaker on this machine --- */

static void add_route(struct plan_steps *h, const json_t *route)
{
    CLEANUP(text_done) struct text line = {0};
    const char *state = json_string_value(json_object_get(route, "state"));

    status_bgp_route(&line, route);
    plan_step_add(h, "wire", str_eq(state, "sent") ? MARK_OK : MARK_ATTENTION, "%s",
                  text_str(&line));
}

/* Adds the routes for an address, and their number to *found. Returns 0 or -errno. */
static int add_routes_of(struct plan_steps *h, struct ip address, const char *control_socket,
                         size_t *found, struct err *err)
{
    CLEANUP(xfreep) char *request = xasprintf("routes within %s", ip_format(address).s);
    json_t *routes, *route;
    size_t i;
    int r = status_ask(&routes, control_socket, request, err);

    if (r < 0)
        return r;
    json_array_foreach(routes, i, route) add_route(h, route);
    *found += json_array_size(routes);
    json_decref(routes);
    return 0;
}

/* Adds the routes of a Service. -errno with `err` when no speaker answers at that socket. */
NODISCARD static int explain_sent(struct plan_steps *h, const struct decide_service *s,
                                  const char *control_socket, struct err *err)
{
    size_t found = 0;

    for (size_t i = 0; i < s->addr_count; i++) {
        int r = add_routes_of(h, s->addrs[i], control_socket, &found, err);

        if (r < 0)
            return r;
    }
    if (found == 0)
        plan_step_add(h, "wire", MARK_ATTENTION, "the speaker on this machine has no route for it");
    return 0;
}

/* --- the command --- */

static const char explain_help[] =
    "Usage: steellb explain [NAMESPACE/]NAME [-f PATH...] [-o text|json] [OPTION]...\n"
    "Explain step by step whether a Service is announced, and if not, why: in a cluster, in files, or in\n"
    "a cluster to which the files are applied.\n"
    "\n" HELP_FILES HELP_CLUSTER HELP_EVALUATION
    "      --control-socket=PATH ask the speaker on this machine what it sends to its BGP peers\n"
    "      --history             also show when its addresses moved, from where to where, and why\n"
    "  -h, --help\n"
    "\n"
    "Exit status: 0 when the Service is announced, 1 when not, 2 when the input cannot be read or has no such Service.\n";

static const struct {
    const char *word, *sign;
    enum term_style style;
} marks[] = {
    [MARK_OK] = {"ok", "\xe2\x9c\x93", TERM_GOOD},
    [MARK_ATTENTION] = {"attention", "!", TERM_NOTICE},
    [MARK_BROKEN] = {"broken", "\xe2\x9c\x97", TERM_BAD},
};

static void print_text(const struct plan_steps *h)
{
    struct term t = term_for(stdout);

    for (size_t i = 0; i < h->count; i++) {
        const struct plan_step *plan_step = &h->items[i];

        if (plan_step->is_implied)
            continue;
        term_print(&t, marks[plan_step->mark].style, t.unicode ? "%s" : "%-9s",
                   t.unicode ? marks[plan_step->mark].sign : marks[plan_step->mark].word);
        term_print(&t, TERM_DIM, " %-13s", plan_step->link);
        term_print(&t, TERM_PLAIN, " %s\n", plan_step->text);
    }
    term_print(&t, h->announced ? TERM_GOOD : TERM_BAD, "\n%s\n", h->verdict);
    if (*h->releases != '\0')
        term_print(&t, TERM_NOTICE, "%s\n", h->releases);
}

/* `history_take` may be NULL. */
static void print_json(const struct plan_steps *h, const struct meta *m, json_t *history_take)
{
    json_t *o = json_object(), *hops = json_array();

    report_json_put(o, "kind", "Explanation");
    json_object_set_new_nocheck(o, "version", json_integer(1));
    report_json_put(o, "namespace", m->namespace);
    report_json_put(o, "name", m->name);
    json_object_set_new_nocheck(o, "announced", json_boolean(h->announced));
    report_json_put(o, "verdict", h->verdict);
    report_json_put(o, "releases", h->releases);
    for (size_t i = 0; i < h->count; i++) {
        json_t *plan_step = json_object();

        report_json_put(plan_step, "link", h->items[i].link);
        report_json_put(plan_step, "mark", marks[h->items[i].mark].word);
        report_json_put(plan_step, "text", h->items[i].text);
        json_array_append_new(hops, plan_step);
    }
    json_object_set_new_nocheck(o, "hops", hops);
    if (history_take != NULL)
        json_object_set_new_nocheck(o, "history", history_take);
    report_json_dump_take(stdout, o);
    fputs("\n", stdout);
}

/* True for a typing error in either part, and for the same name in another namespace. */
static bool is_similar(const struct meta *m, const char *namespace, const char *name)
{
    if (str_eq(m->name, name))
        return true;
    return similar_to(m->namespace, namespace) && similar_to(m->name, name);
}

static int unknown_service(const struct input *in, bool is_cluster, const char *namespace,
                           const char *name)
{
    struct object_list services = store_list(in->manifest.store, OBJ_SERVICE);
    size_t found = 0;

    fprintf(stderr, "steellb explain: %s no Service %s/%s",
            is_cluster ? "the cluster has" : "the input holds", namespace, name);
    for (size_t i = 0; i < services.count && found < 5; i++) {
        const struct meta *m = &services.items[i]->meta;

        if (is_similar(m, namespace, name))
            fprintf(stderr, "%s %s/%s", found++ == 0 ? "; similar:" : ",", m->namespace, m->name);
    }
    fputs("\n", stderr);
    return CLI_UNREADABLE;
}

/* A speaker that does not answer is reported, but the explanation is printed nevertheless. */
static void add_sent(struct plan_steps *h, const struct plan *plan, const char *control_socket)
{
    CLEANUP(err_done) struct err err = {0};

    if (control_socket == NULL || h->service < 0)
        return;
    if (explain_sent(h, &plan->services[h->service], control_socket, &err) < 0)
        fprintf(stderr, "steellb explain: %s\n", err_text(&err));
}

/* Fetches the history from the local speaker or from all speakers of the cluster. On failure,
 * prints the error on stderr and returns NULL. */
static json_t *history_of(const struct input *in, const struct object *service,
                          const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    json_t *changes = NULL;

    if (o->control_socket != NULL)
        changes = status_history_here(o->control_socket, key, &err);
    else if (in->plan->is_cluster)
        changes = status_history_ask(in->plan->store, &o->access, key);
    else
        (void)err_set(&err, -EINVAL, "--history needs a cluster, or --control-socket");
    if (err.code != 0)
        fprintf(stderr, "steellb explain: %s\n", err_text(&err));
    return changes;
}

static void print(const struct plan_steps *h, const struct object *service,
                  const struct cli_options *o, json_t *history_take)
{
    if (o->json) {
        print_json(h, &service->meta, history_take);
        return;
    }
    print_text(h);
    if (history_take == NULL)
        return;
    puts(json_array_size(history_take) > 0 ? "" : "\nno speaker remembers a change");
    status_history_print(history_take, true);
    json_decref(history_take);
}

static int explain_in(const struct question *q, const struct input *in, const struct cli_options *o)
{
    const char *context = q->below.default_namespace; /* of kubectl's context; NULL: no cluster */
    const char *slash = strchr(o->service, '/');
    const char *name = slash != NULL ? slash + 1 : o->service;
    CLEANUP(xfreep)
    char *namespace = slash != NULL ? xstrndup(o->service, (size_t)(slash - o->service))
                                    : xstrdup(context != NULL ? context : "default");
    CLEANUP(plan_steps_done) struct plan_steps h = {0};
    const struct object *service = store_find(in->manifest.store, OBJ_SERVICE, namespace, name);

    if (service == NULL) { /* "web#2": a part of a Service with several addresses */
        int i = plan_find(in->plan, namespace, name);

        service = i >= 0 ? in->plan->allocations[i].service : NULL;
    }
    if (service == NULL)
        return unknown_service(in, context != NULL, namespace, name);
    plan_explain(&h, in->plan, service);
    add_sent(&h, in->plan, o->control_socket);
    if (in == &q->below) /* the cluster itself, without files of -f */
        explain_asked(&h, in->plan, &o->access);
    print(&h, service, o, o->history ? history_of(in, service, o) : NULL);
    return h.announced ? CLI_OK : CLI_FAULTS;
}

static int explain(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    const struct input *in = question_read(&q, o, &err);

    if (in == NULL) {
        fprintf(stderr, "steellb explain: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    return explain_in(&q, in, o);
}

static const struct command explain_command = {
    .name = "explain",
    .help = explain_help,
    .run = explain,
    .takes_files = true,
    .takes_service = true,
};

int cli_explain(int argc, char **argv)
{
    return cli_command_run(&explain_command, argc, argv);
}
