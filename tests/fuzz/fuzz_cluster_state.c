/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: a script that damages the objects of a real installation (cluster/state.h). No state may
 * crash or hang `status`, `explain`, `plan`, `check` or the web UI, and all their JSON is valid.
 * With FUZZ_SHOW set, the output of the commands is printed.
 */
#include "base/log.h"
#include "base/random.h"
#include "web/web_documents.h"

#include "cluster/state.h"
#include "fuzz.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KUBECONFIG CLUSTER_FOLDER "/kubeconfig"
#define CHANGE CLUSTER_FOLDER "/change.yaml"
#define RUN(a, main, ...) run(a, main, (const char *[]){__VA_ARGS__, NULL})

static void require(bool holds, const char *what, const char *output)
{
    if (!holds || getenv("FUZZ_SHOW") != NULL)
        fprintf(stderr, "--- %s\n%s\n", what, output);
    if (!holds)
        abort();
}

static void require_json(const char *what, const char *text)
{
    CLEANUP(json_decrefp) json_t *parsed = json_loads(text, JSON_REJECT_DUPLICATES, NULL);

    require(parsed != NULL, what, text);
}

static int run(struct arena *a, int (*command)(int, char **), const char *const *words)
{
    FILE *const out = stdout, *const errors = stderr;
    CLEANUP(xfreep) char *output = NULL;
    CLEANUP(xfreep) char *complaint = NULL;
    const char *what = arena_printf(a, "%s %s", words[0], words[1]);
    char *argv[8] = {0};
    bool is_json = false;
    int argc = 0, status;
    size_t len[2];

    for (; words[argc] != NULL; argc++) {
        argv[argc] = arena_strdup(a, words[argc]);
        is_json |= argc > 0 && str_eq(words[argc], "-ojson");
    }
    argv[argc++] = arena_strdup(a, "--kubeconfig=" KUBECONFIG);
    stdout = open_memstream(&output, &len[0]);
    stderr = open_memstream(&complaint, &len[1]);
    status = command(argc, argv);
    fclose(stdout);
    fclose(stderr);
    stdout = out;
    stderr = errors;
    require(status >= CLI_OK && status <= CLI_UNEVALUATED &&
                (status != CLI_UNREADABLE || len[1] > 0),
            "stderr", complaint);
    if (is_json && (len[0] > 0 || status != CLI_UNREADABLE))
        require_json(what, output);
    else
        require(true, what, output);
    return status;
}

/* --- the web UI --- */

static void require_document(const char *what, json_t *document_take)
{
    CLEANUP(xfreep) char *text = json_dumps(document_take, JSON_COMPACT);

    json_decref(document_take);
    require_json(what, text != NULL ? text : "");
}

/* The source reads the lists, and then the workloads that their plan needs. */
static void load(struct web_source *s, struct event_base *base)
{
    for (int i = 0; i < 3; i++) {
        (void)event_base_loop(base, EVLOOP_NONBLOCK);
        s->ops->update(s);
    }
}

static void show_page(const struct web_source *s, struct web_told *told, struct arena *a)
{
    CLEANUP(text_done) struct text events = {0};

    web_events_add(&events, told, s);
    for (char *rest = events.chars, *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (strncmp(line, "data: ", strlen("data: ")) == 0)
            require_json("an event", line + strlen("data: "));
    }
    for (size_t i = 0; s->in.plan != NULL && i < s->in.plan->count; i++) {
        json_t *document = web_service(s, web_key(s->in.plan, i, a));

        /* No key leads to a namespace with a slash, which an API server would reject. */
        if (document != NULL ||
            strchr(s->in.plan->allocations[i].service->meta.namespace, '/') == NULL)
            require_document("a Service", document);
    }
}

static void run_web(const struct state *state, struct arena *a)
{
    const struct cli_options o = {.in_cluster = true,
                                  .access.kubeconfig = KUBECONFIG,
                                  .plan = {.namespace = "metallb-system", .lb_class = ""}};
    CLEANUP(web_told_done) struct web_told told = {0};
    CLEANUP(err_done) struct err err = {0};
    struct event_base *base = event_base_new();
    struct web_source *s = NULL;

    if (web_cluster_new(&s, base, &o, &err) == 0) {
        load(s, base);
        show_page(s, &told, a);
        require_document(
            "a preview",
            web_what_if(s, &(struct path_list){.items = (const char *[]){CHANGE}, .count = 1}));
    }
    if (s != NULL && json_array_size(state->vanishing) > 0) {
        world_delete_vanishing();
        load(s, base);
        show_page(s, &told, a);
    }
    web_source_free(s);
    event_base_free(base);
}

static void discard_log(void *arg, enum log_level level, const char *line, size_t len)
{
    (void)arg, (void)level, (void)line, (void)len;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *script = arena_strndup(a, len > 0 ? (const char *)bytes : "", len);
    static struct state s; /* the clock outlives this call */

    s = state_of(script, a);
    world_begin(&s, a);
    log_set_output(discard_log, NULL);
    /* Otherwise the captured objects are out of date, and the edits would reach little code. */
    require(RUN(a, cli_status, "status", "-v") == CLI_OK || !str_eq(script, "from healthy\n"),
            "the healthy cluster has no problem", "");
    RUN(a, cli_status, "status", "-ojson");
    RUN(a, cli_explain, "explain", s.explained, "--history", "-v");
    RUN(a, cli_explain, "explain", s.explained, "--history", "-ojson");
    /* To save time, the length of the input selects one format of the others. */
    RUN(a, cli_status, "status", len % 4 < 2 ? "bgp" : "history", len % 2 ? "-ojson" : "-otext");
    RUN(a, cli_check, "check", len % 2 ? "-ojson" : "-otext");
    RUN(a, cli_plan, "plan", len % 2 ? "-otext" : "-ojson");
    RUN(a, cli_plan, "plan", "-f", (CHANGE), len % 2 ? "-ojson" : "-otext");
    run_web(&s, a);
    return 0;
}

/* Random bytes would hardly ever be a valid edit. This drops some lines and adds others. */
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t len, size_t max_len, unsigned seed)
{
    enum { LINES_USUAL = 24 };
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(text_done) struct text script = {0};
    uint64_t random = seed;
    struct state s;

    for (char *rest = arena_strndup(a, (const char *)bytes, len), *line;
         (line = strsep(&rest, "\n")) != NULL;) {
        if (*line != '\0' && random_below(&random, LINES_USUAL) > 0)
            text_printf(&script, "%s\n", line);
    }
    s = state_of(text_str(&script), a);
    for (uint64_t n = 1 + random_below(&random, 3); n > 0; n--)
        edit_add_random(&script, &s, &random, a);
    len = script.len < max_len ? script.len : max_len;
    memcpy(bytes, script.chars, len);
    return len;
}
