/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `steellb web` in WebAssembly, for the static page. It reads files from standard input
 * (web/web_wire.h), and prints what the server would answer:
 *
 *     web events        the events of a new stream
 *     web service KEY   that Service, or null
 *     web what-if N     the effect of the files after the first N
 */
#include "base/fd.h"
#include "cli/print.h"
#include "web/web.h"
#include "web/web_documents.h"
#include "web/web_wire.h"

#include <string.h>
#include <unistd.h>

static struct path_list files_of(const struct web_upload *u, size_t first, size_t end)
{
    return (struct path_list){
        .items = u->names + first, .contents = u->contents + first, .count = end - first};
}

/* The files and folders at the top of the module's own folder, which has the first files, too. */
static struct path_list tops_of(const struct web_upload *u, size_t count, struct arena *a)
{
    struct path_list tops = {.items = arena_calloc(a, count, sizeof(*tops.items)),
                             .recurses = true};

    for (size_t i = 0; i < count; i++) {
        const char *top = arena_strndup(a, u->names[i], strcspn(u->names[i], "/"));

        /* The names are sorted. */
        if (tops.count == 0 || !str_eq(tops.items[tops.count - 1], top))
            tops.items[tops.count++] = top;
    }
    return tops;
}

static void print_events(const struct web_source *s)
{
    CLEANUP(web_told_done) struct web_told told = {0};
    CLEANUP(text_done) struct text events = {0};

    web_events_add(&events, &told, s);
    fputs(text_str(&events), stdout);
}

static void answer(const char *question, const char *key, const struct web_upload *u, size_t count)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct cli_options o = {.files = tops_of(u, count, a),
                                  .plan = {.namespace = DEFAULT_NAMESPACE, .lb_class = ""}};
    const struct path_list change = files_of(u, count, u->count);
    CLEANUP(web_source_freep) struct web_source *s = web_files_new(&o);
    json_t *document;

    if (str_eq(question, "events")) {
        print_events(s);
        return;
    }
    document = str_eq(question, "service") ? web_service(s, key) : web_what_if(s, &change);
    if (document != NULL)
        report_json_dump_take(stdout, document);
    else
        fputs("null", stdout);
}

int web_main(int argc, char **argv)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(text_done) struct text in = {0};
    bool is_change = argc == 3 && str_eq(argv[1], "what-if");
    struct web_upload u;
    uint64_t count;

    if (!is_change && !(argc == 2 && str_eq(argv[1], "events")) &&
        !(argc == 3 && str_eq(argv[1], "service"))) {
        fputs("steellb web: WebAssembly lacks this command; use the program for Linux or macOS\n",
              stderr);
        return CLI_UNREADABLE;
    }
    if (fd_read_all(&in, STDIN_FILENO, 2 * (size_t)WEB_BYTES_MAX) < 0 ||
        web_upload_read(&u, rd_from(text_str(&in), in.len), a) < 0) {
        fputs("steellb web: the files are too large, or too many\n", stderr);
        return CLI_UNREADABLE;
    }
    count = u.count;
    if (is_change && !parse_uint(&count, argv[2], 0, u.count))
        return flags_usage_error("web", "there are not %s files", argv[2]);
    answer(argv[1], argv[argc - 1], &u, (size_t)count);
    return CLI_OK;
}
