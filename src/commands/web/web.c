/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web.h"

#include "base/log.h"
#include "base/timer.h"
#include "cli/print.h"
#include "web/web_browser.h"
#include "web/web_server.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char web_help[] =
    "Usage: steellb web [-f PATH...] [OPTION]...\n"
    "Serve the read-only web UI on 127.0.0.1, and open it in a browser. Press Ctrl-C to stop.\n"
    "\n"
    "By default, it shows `steellb run` on this machine if that is running, and otherwise the cluster.\n"
    "\n"
    "  -f, --filename=PATH...    Show these manifests. With --control-socket, give the local path of that\n"
    "                            process's directory.\n"
    "  -R, --recursive           Also read subdirectories.\n"
    "      --cluster             Show the cluster. This is the default for `kubectl steellb` without -f.\n" HELP_ACCESS
    "      --control-socket=PATH Show the `steellb run` process at this socket.\n" HELP_EVALUATION
    "      --port=PORT           Listen on this port instead of a random one.\n"
    "      --no-open             Print the link without opening a browser.\n"
    "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  The command was stopped by SIGINT or SIGTERM.\n"
    "    2  The command line is invalid, the input cannot be read, or the port is in use.\n";

/* --- the source --- */

/* Standard input or a pipe. */
static bool has_stream(const struct path_list *files)
{
    for (size_t i = 0; i < files->count; i++) {
        struct stat st;

        if (str_eq(files->items[i], "-") ||
            (stat(files->items[i], &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)))
            return true;
    }
    return false;
}

static const char *problem_of(const struct cli_options *o)
{
    bool names_cluster = o->access.kubeconfig != NULL || o->access.context != NULL;

    if (has_stream(&o->files))
        return "files are read again and again, which standard input and pipes cannot be; write a file";
    if (names_cluster && o->files.count > 0)
        return "-f shows files alone; to see their effect on a cluster, drop them on its page";
    if (o->control_socket != NULL && (o->asks_cluster || o->files.count > 1))
        return "--control-socket shows `steellb run` and its one folder, and no cluster";
    return NULL;
}

NODISCARD static int open_source(struct web_source **ret, struct event_base *base,
                                 const struct cli_options *o, struct err *err)
{
    CLEANUP(err_done) struct err no_run = {0};

    if (o->control_socket != NULL)
        return web_run_new(ret, o, err);
    if (o->files.count > 0) {
        *ret = web_files_new(o);
        return (*ret)->unreadable != NULL ? err_set(err, -EINVAL, "%s", (*ret)->unreadable) : 0;
    }
    if (!o->asks_cluster && web_run_new(ret, o, &no_run) == 0)
        return 0;
    if (no_run.code == -EACCES) /* it runs, as another user */
        return err_set(err, -EACCES, "%s; for a cluster, use --cluster", err_text(&no_run));
    if (web_cluster_new(ret, base, o, err) == 0)
        return 0;
    if (err->code == -ENOENT && !o->asks_cluster)
        return err_wrap(err, "nothing to show: no files (-f), no `steellb run`, and no cluster");
    return err->code;
}

/* --- the command --- */

static void on_signal(evutil_socket_t, short, void *base)
{
    event_base_loopbreak(base);
}

NODISCARD static int serve(struct event_base *base, const struct cli_options *o, struct err *err)
{
    CLEANUP(web_source_freep) struct web_source *source = NULL;
    CLEANUP(web_server_freep) struct web_server *server = NULL;
    CLEANUP(xfreep) char *link = NULL;
    CLEANUP(web_browser_done) struct web_browser browser = {0};
    struct event interrupt, terminate;

    if (open_source(&source, base, o, err) < 0 ||
        web_server_new(&server, base, source, o->port, err) < 0)
        return err->code;
    evsignal_assign(&interrupt, base, SIGINT, on_signal, base);
    evsignal_assign(&terminate, base, SIGTERM, on_signal, base);
    event_add(&interrupt, NULL);
    event_add(&terminate, NULL);
    link = web_server_link(server);
    printf("%s\n", link);
    (void)fflush(stdout); /* main reports a failure */
    if (isatty(STDERR_FILENO))
        term_print(&(struct term){.out = stderr}, TERM_PLAIN, "Showing %s; Ctrl-C ends it.\n",
                   source->name);
    if (!o->no_open)
        web_browser_open(&browser, base, web_server_one_time_link(server));
    if (event_base_dispatch(base) < 0)
        (void)err_set(err, -EIO, "the event loop has failed");
    event_del(&interrupt);
    event_del(&terminate);
    return err->code;
}

/* evhttp would print its own line for a port that is taken. */
static void ignore_log(int, const char *)
{
}

static int web(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    struct event_base *base;

    if (problem_of(o) != NULL)
        return flags_usage_error("web", "%s", problem_of(o));
    log_set_level(LOG_ERROR); /* the page reports failures */
    event_set_log_callback(ignore_log);
    signal(SIGPIPE, SIG_IGN);
    base = event_base_new();
    if (base == NULL || event_base_priority_init(base, LOOP_PRIORITIES) < 0)
        (void)err_set(&err, -ENOMEM, "no event loop");
    else if (serve(base, o, &err) == 0)
        err_done(&err);
    if (base != NULL)
        event_base_free(base);
    if (err.code == 0)
        return CLI_OK;
    fprintf(stderr, "steellb web: %s\n", err_text(&err));
    return CLI_UNREADABLE;
}

int web_main(int argc, char **argv)
{
    static const struct command command = {
        .name = "web", .help = web_help, .run = web, .takes_files = true, .serves = true};

    return cli_command_run(&command, argc, argv);
}
