/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb explain`: the steps of plan/plan_explain.h, then those that need a running speaker: the
 * routes that it sends, whether it waits for its proxy, and a probe of the addresses. */
#include "base/err.h"
#include "base/mem.h"
#include "base/similar.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/input.h"
#include "cli/pod_exec.h"
#include "cli/print.h"
#include "cli/status_history.h"
#include "cli/status_speaker.h"
#include "decide/decide_asker.h"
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

/* --- nodes that wait for their proxy --- */

enum { NODES_ASKED = 16 };

static bool is_announcer(const struct plan *plan, int service, size_t node)
{
    const struct l2_verdict *l2 = &plan->l2[service];
    const struct bgp_node_verdict *bgp = plan->bgp[service].nodes;

    return (l2->eligible_count > 0 && l2->candidates[0].node == node) ||
           (bgp != NULL && bgp[node].reason == BGP_OK);
}

/* Speakers of earlier releases do not support this request, and never wait for the proxy. */
static void add_if_waiting(struct plan_steps *h, struct pod_exec *run, const char *node,
                           const char *service)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text output = {0};
    const json_t *name;
    json_t *waiting;
    size_t i;

    if (pod_exec_end(run, &output, &err) < 0)
        return;
    waiting = json_loadb(output.chars, output.len, 0, NULL);
    json_array_foreach(waiting, i, name)
    {
        if (!str_eq(json_string_value(name), service))
            continue;
        plan_step_add(h, "proxy", MARK_ATTENTION,
                      "%s waits for the proxy: it does not forward the Service yet", node);
        if (!h->announced)
            h->verdict = arena_printf(
                h->arena, "%s will be announced when the proxy of %s forwards it", service, node);
    }
    json_decref(waiting);
}

static void explain_waiting(struct plan_steps *h, const struct plan *plan,
                            const struct cluster_access *access)
{
    static const char *const words[] = {"status", "waiting", "--output=json"};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *nodes[NODES_ASKED], *service;
    struct pod_exec runs[NODES_ASKED];
    const struct object *o;
    size_t count = 0;

    if (h->service < 0 || plan->cfg == NULL)
        return;
    o = plan->services[h->service].service;
    if (o->service.health_check_node_port == 0)
        return;
    service = arena_printf(a, "%s/%s", o->meta.namespace, o->meta.name);
    for (size_t i = 0; i < plan->cfg->nodes.count && count < NODES_ASKED; i++) {
        const char *node = plan->cfg->nodes.items[i];
        const struct object *pod =
            is_announcer(plan, h->service, i) ? pod_exec_find(plan->store, node) : NULL;

        if (pod == NULL)
            continue;
        nodes[count] = node;
        pod_exec_begin(&runs[count++], pod_exec_argv(pod, access, words, ARRAY_SIZE(words), a));
    }
    for (size_t i = 0; i < count; i++)
        add_if_waiting(h, &runs[i], nodes[i], service);
}

/* --- probing the addresses --- */

/* "192.0.2.240:443", "[2001:db8::1]:443", or without a port. */
static const char *target(struct ip ip, uint16_t port, struct arena *a)
{
    if (port == 0)
        return arena_strdup(a, ip_format(ip).s);
    return arena_printf(a, "%s:%u", ip_format_host(ip).s, port);
}

static void add_answer(struct plan_steps *h, const json_t *answer, const char *node)
{
    const char *result = json_string_value(json_object_get(answer, "result"));
    const char *said = json_string_value(json_object_get(answer, "text"));
    const char *text = said != NULL ? said : "no answer";
    bool is_good = str_eq(result, "answers") || str_eq(result, "station");
    enum plan_mark mark = is_good || str_eq(result, "returned") ? MARK_OK : MARK_ATTENTION;

    if (is_good && json_array_size(json_object_get(answer, "stations")) > 1)
        mark = MARK_ATTENTION;
    if (is_good)
        plan_step_add(h, "answer", mark, "%s, asked from %s", text, node);
    else
        plan_step_add(h, "answer", mark, "asked from %s: %s", node, text);
}

/* Probes the addresses from that speaker Pod. Returns 0, or -errno if the probe could not run. */
static int ask_from(struct plan_steps *h, const struct object *pod, const struct decide_service *s,
                    uint16_t port, const struct cluster_access *access, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(text_done) struct text output = {0};
    const char **words = arena_calloc(a, s->addr_count + 2, sizeof(*words));
    json_t *answers;
    const json_t *answer;
    size_t i;
    int r;

    words[0] = "probe";
    words[1] = "--output=json";
    for (i = 0; i < s->addr_count; i++)
        words[2 + i] = target(s->addrs[i], port, a);
    r = pod_exec_read(&output, pod_exec_argv(pod, access, words, s->addr_count + 2, a), err);
    if (r < 0)
        return r;
    answers = json_loadb(output.chars, output.len, 0, NULL);
    if (!json_is_array(answers)) {
        json_decref(answers);
        return err_set(err, -EBADMSG, "unexpected output");
    }
    json_array_foreach(answers, i, answer) add_answer(h, answer, pod->pod.node);
    json_decref(answers);
    return 0;
}

static void explain_answers(struct plan_steps *h, const struct plan *plan,
                            const struct cluster_access *access)
{
    CLEANUP(err_done) struct err err = {0};
    int i = h->service;
    const struct decide_service *s;
    struct decide_askers askers;
    const struct object *pod;
    const char *node;

    if (i < 0 || !h->announced || plan->cfg == NULL || plan->services[i].addr_count == 0)
        return;
    s = &plan->services[i];
    askers = decide_askers(&plan->world, s, &plan->l2[i],
                           bgp_own_of(&plan->bgp[i], plan->cfg->nodes.count, -1).others.any);
    if (askers.nodes[0] < 0) {
        plan_step_add(h, "answer", MARK_OK, "not asked: no other node has a speaker");
        return;
    }
    node = plan->cfg->nodes.items[askers.nodes[0]];
    pod = pod_exec_find(plan->store, node);
    if (pod == NULL)
        plan_step_add(h, "answer", MARK_OK, "not asked: the speaker's Pod on %s is not known",
                      node);
    else if (ask_from(h, pod, s, askers.port, access, &err) < 0)
        plan_step_add(h, "answer", MARK_OK, "not asked: the speaker on %s: %s", node,
                      err_text(&err));
}

/*
 * With externalTrafficPolicy Local, asks the nodes whether they wait for their proxy
 * (announce/proxy_health.h). Then, if the Service is announced, probes its addresses from the
 * speaker of a node that does not announce it, as the speakers do periodically
 * (announce/answers.h).
 */
static void explain_asked(struct plan_steps *h, const struct plan *plan,
                          const struct cluster_access *access)
{
    explain_waiting(h, plan, access);
    explain_answers(h, plan, access);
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
    puts(json_array_size(history_take) > 0 ? "" : "\nno speaker has recorded a change");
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
