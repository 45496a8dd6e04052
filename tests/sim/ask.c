/* SPDX-License-Identifier: Apache-2.0 */
#include "ask.h"

#include "ask_view.h"
#include "base/log.h"
#include "cli/own_connection.h"
#include "cli/patience.h"
#include "edits.h"
#include "verdict.h"
#include "web/web_documents.h"

#include <errno.h>
#include <event2/event.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS_MAX = 8 };

static struct answers *filled; /* by the web UI */

/* --- the machine that runs the commands --- */

int __wrap_posix_spawnp(pid_t *ret, const char *file, const posix_spawn_file_actions_t *files,
                        const posix_spawnattr_t *attributes, char *const *argv, char *const *env);
struct own_connection __wrap_own_connection_try(const struct tcp_attempt *targets, size_t count);
bool __wrap_patience_pause(struct patience *p);
void __wrap_log_set_level(enum log_level level);
void __real_log_set_level(enum log_level level);
json_t *__real_json_loadb(const char *bytes, size_t len, size_t flags, json_error_t *error);

int __wrap_posix_spawnp(pid_t *ret, const char *file, const posix_spawn_file_actions_t *files,
                        const posix_spawnattr_t *attributes, char *const *argv, char *const *env)
{
    (void)ret, (void)file, (void)files, (void)attributes, (void)argv, (void)env;
    return ENOENT;
}

struct own_connection __wrap_own_connection_try(const struct tcp_attempt *targets, size_t count)
{
    return (struct own_connection){.result = OWN_NOT_SENT,
                                   .ip = count > 0 ? targets[0].ip : (struct ip){0}};
}

/* A command takes no simulated time, so it shows its first reading. */
bool __wrap_patience_pause(struct patience *p)
{
    (void)p;
    return false;
}

/* All processes share the level. */
void __wrap_log_set_level(enum log_level level)
{
    if (process_current() == NULL || !process_current()->is_command)
        __real_log_set_level(level);
}

/* --- running a command --- */

struct service_key service_key(int service)
{
    struct service_key key;

    (void)snprintf(key.s, sizeof(key.s), "%s/s%d", service_namespace(service), service % SERVICES);
    return key;
}

static json_t *parse(const char *name, const char *text, size_t len)
{
    json_error_t error;
    json_t *json = __real_json_loadb(text, len, JSON_REJECT_DUPLICATES, &error);

    if (json == NULL)
        verdict_fail("D1-json", "the output of %s is invalid: %s", name, error.text);
    return json;
}

/* `line` has the words of the command line. */
static struct answer run(int (*main)(int argc, char **argv), const char *line)
{
    CLEANUP(xfreep) char *words = xstrdup(line);
    CLEANUP(xfreep) char *output = NULL;
    char *argv[WORDS_MAX + 1] = {0}, *rest = words, *command = verdict_get()->command;
    FILE *const real = stdout;
    struct answer a = {0};
    size_t len = 0;

    for (size_t i = 0; rest != NULL && i < WORDS_MAX; i++)
        argv[i] = strsep(&rest, " ");
    (void)snprintf(command, RULE_MAX, "%s", words);
    stdout = open_memstream(&output, &len);
    a.exit_status = process_run_command(
        &(struct process_options){.name = words, .host = HOST_ROUTER, .main = main, .argv = argv});
    (void)fclose(stdout); /* it is in memory */
    stdout = real;
    *command = '\0';
    if (a.exit_status != CLI_OK && a.exit_status != CLI_FAULTS)
        verdict_fail("D1-fails", "%s exits with %d", line, a.exit_status);
    if (strstr(line, "json") != NULL)
        a.json = parse(line, output, len);
    else if (len > 0)
        TRACE(TRACE_LOGS, "ask", "%s exits with %d:\n%s", line, a.exit_status, output);
    return a;
}

static struct answer explain(int service, const char *option)
{
    CLEANUP(xfreep)
    char *line = xasprintf("explain %s --cluster %s", service_key(service).s, option);

    return run(cli_explain, line);
}

/* --- the web UI --- */

static void read_events(const char *at)
{
    for (const char *data; (data = strstr(at, "\ndata: ")) != NULL;) {
        const char *text = data + strlen("\ndata: "), *end = strchr(text, '\n');
        json_auto_t *document = parse("the web UI", text, (size_t)(end - text));
        json_t *row;
        size_t i;

        if (strstr(at, "event: attention\n") == at)
            filled->attention = json_incref(document);
        if (strstr(at, "event: peers\n") == at)
            filled->peers = json_incref(document);
        json_array_foreach(json_object_get(document, "put"), i, row)
            json_object_set(filled->rows, json_text_at(row, "key"), row);
        at = end + strlen("\n\n");
    }
}

static void read_documents(const struct web_source *s)
{
    CLEANUP(text_done) struct text events = {0};
    CLEANUP(web_told_done) struct web_told told = {0};

    web_events_add(&events, &told, s);
    read_events(text_str(&events));
    for (int i = 0; i < SERVICES; i++) {
        json_t *page = web_service(s, service_key(i).s);
        CLEANUP(xfreep) char *text = page != NULL ? web_dump_take(page) : NULL;

        if (text != NULL)
            filled->pages[i] = parse("the web UI", text, strlen(text));
    }
}

static int show_web(int argc, char **argv)
{
    const struct cli_options options = {.plan = {.namespace = DEFAULT_NAMESPACE, .lb_class = ""}};
    CLEANUP(err_done) struct err err = {0};
    struct event_base *base = event_base_new();
    struct web_source *s;

    (void)argc, (void)argv;
    if (web_cluster_new(&s, base, &options, &err) < 0)
        return CLI_UNREADABLE;
    /* The first round brings the objects, and the second one the workloads. */
    for (int round = 0; round < 2; round++) {
        (void)event_base_loopexit(base, NULL);
        (void)event_base_dispatch(base);
        s->ops->update(s);
    }
    if (s->in.plan == NULL)
        verdict_fail("D1-hangs", "the web UI has all responses, but shows nothing");
    read_documents(s);
    web_source_free(s);
    event_base_free(base);
    return CLI_OK;
}

/* --- all --- */

/* The text forms differ only in how they print, so they take turns unless they are traced. */
static void print_texts(void)
{
    const int turn = (int)(verdict_get()->applied[APPLIED_ASK] % (SERVICES + 2));
    const bool is_traced = trace_shows(TRACE_LOGS);

    if (is_traced || turn >= SERVICES)
        (void)run(cli_status,
                  is_traced || turn == SERVICES ? "status --cluster -v" : "status --cluster");
    for (int i = 0; i < SERVICES; i++) {
        if ((is_traced || turn == i) && facts()->services[i].object != NULL)
            (void)explain(i, "-v");
    }
}

struct answers ask_all(bool is_thorough)
{
    const int turn = (int)(verdict_get()->applied[APPLIED_ASK] % 3);
    struct answers a = {.rows = json_object()};

    view_update();
    a.status = run(cli_status, "status --cluster --output=json");
    if (facts()->is_valid && api_at(OBJ_BGP_PEER, 0) != NULL)
        a.sessions = run(cli_status, "status bgp --cluster --output=json");
    for (int i = 0; i < SERVICES; i++) {
        if (facts()->services[i].object != NULL && (is_thorough || i % 3 == turn))
            a.explain[i] = explain(i, "--output=json");
    }
    filled = &a;
    (void)run(show_web, "web");
    filled = NULL;
    print_texts();
    return a;
}

void answers_done(struct answers *a)
{
    json_decref(a->status.json);
    json_decref(a->sessions.json);
    json_decref(a->peers);
    json_decref(a->attention);
    json_decref(a->rows);
    for (int i = 0; i < SERVICES; i++) {
        json_decref(a->explain[i].json);
        json_decref(a->pages[i]);
    }
}
