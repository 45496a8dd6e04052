/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt.h"
#include "base/crash.h"
#include "base/mem.h"
#include "base/similar.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/complete.h"
#include "cli/edition.h"
#include "cli/print.h"
#include "control_plane/control_plane.h"
#include "controller/controller_main.h"
#include "run/run.h"
#include "speaker/speaker.h"
#include "web/web.h"

#include <stdlib.h>
#include <string.h>

static int help(int argc, char **argv);

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *summary;
    const char *group; /* the heading of the help that precedes this command, or NULL */
} commands[] = {
    {"status", cli_status, "Show nodes, BGP sessions and current problems.",
     "Inspect and troubleshoot"},
    {"explain", cli_explain, "Diagnose why a Service is or is not reachable.", NULL},
    {"web", web_main, "Open the web UI.", NULL},
    {"probe", cli_probe, "Test IPs from this machine, as a client would.", NULL},
    {"check", cli_check, "Validate manifests or a cluster's configuration.", "Validate changes"},
    {"plan", cli_plan, "Preview IP assignments, or the effect of a change.", NULL},
    {"drain", cli_drain, "Move traffic away from a node before maintenance.",
     "Manage nodes and IPs"},
    {"rebalance", cli_rebalance, "Spread IPs that use steady placement across the nodes.", NULL},
    {"reserve", cli_reserve, "Generate reservations for the IPs that Services have.", NULL},
    {"pin", pin_main, "Save the IPs that 'steellb run' assigns to its manifest directory.", NULL},
    {"adopt", adopt_main, "Migrate from MetalLB, or from another load balancer with --from.",
     "Set up and migrate"},
    {"control-plane", control_plane_main, "Set up a virtual IP for the Kubernetes API servers.",
     NULL},
    {"configmaptocrs", configmaptocrs_main,
     "Convert a legacy MetalLB ConfigMap to custom resources.", NULL},
    {"controller", controller_main, "Assign IPs to a cluster's Services.", "Run a daemon"},
    {"speaker", speaker_main, "Announce a cluster's Service IPs from this node.", NULL},
    {"run", run_main, "Announce IPs from a manifest directory, without Kubernetes.", NULL},
    {"completion", cli_completion, "Print a shell completion script.", "Other commands"},
    {"version", cli_version, "Show the version.", NULL},
    {"help", help, "Show this list, or the options of a command.", NULL},
};

/* Commands that take --cluster. */
static bool takes_cluster(const char *name)
{
    return str_eq(name, "plan") || str_eq(name, "check") || str_eq(name, "explain") ||
           str_eq(name, "reserve") || str_eq(name, "rebalance") || str_eq(name, "status") ||
           str_eq(name, "web");
}

static int usage(FILE *out)
{
    fputs("Usage: steellb COMMAND [OPTION]...\n"
          "SteelLB is a MetalLB-compatible load balancer for bare-metal Kubernetes.\n",
          out);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (commands[i].group != NULL)
            fprintf(out, "\n%s:\n", commands[i].group);
        fprintf(out, "  %-14s  %s\n", commands[i].name, commands[i].summary);
    }
    fputs(
        "\nYou can put --kubeconfig, --context, --cluster, -n, --metallb-namespace and -o before or after\n"
        "the command. Run 'steellb COMMAND --help' for the options of a command.\n",
        out);
    fputs(edition_note(), out);
    return out == stdout ? CLI_OK : CLI_UNREADABLE;
}

static int unknown(const char *name)
{
    static const char *const of_status[] = {"bgp", "routes", "history", "waiting"};
    struct nearest part = {.to = name};

    for (size_t i = 0; i < ARRAY_SIZE(of_status); i++)
        nearest_consider(&part, of_status[i]);
    fprintf(stderr, "steellb: no command '%s'", name);
    if (part.name != NULL)
        fprintf(stderr, "; did you mean 'status %s'?", part.name);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (part.name == NULL && *name != '-' && similar_to(commands[i].name, name)) {
            fprintf(stderr, "; did you mean '%s'?", commands[i].name);
            break;
        }
    }
    fputs("\nTry 'steellb help'.\n", stderr);
    return CLI_UNREADABLE;
}

static int dispatch(int argc, char **argv)
{
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (str_eq(argv[0], commands[i].name))
            return commands[i].run(argc, argv);
    }
    return unknown(argv[0]);
}

/*
 * Runs a command of `kubectl steellb`. Commands that can ask either a cluster or this machine get
 * the option --cluster.
 */
static int dispatch_plugin(int argc, char **argv)
{
    char option[] = "--cluster";
    CLEANUP(xfreep) char **words = NULL;

    if (!takes_cluster(argv[0]))
        return dispatch(argc, argv);
    words = xcalloc((size_t)argc + 2, sizeof(*words));
    words[0] = argv[0];
    words[1] = option;
    memcpy(&words[2], &argv[1], (size_t)(argc - 1) * sizeof(*words));
    return dispatch(argc + 1, words);
}

static int help(int argc, char **argv)
{
    char option[] = "--help";
    char *words[] = {argv[1], option, NULL};

    if (argc < 2 || str_eq(argv[1], "help") || argv[1][0] == '-')
        return usage(stdout);
    return dispatch(2, words);
}

/* Returns how many words the global option at the start of `word` occupies, or 0. */
static int global_option_words(const char *word)
{
    static const char *const names[] = {
        "-n", "-o", "--namespace", "--output", "--context", "--kubeconfig", "--metallb-namespace"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        size_t len = strlen(names[i]);

        if (strncmp(word, names[i], len) == 0 &&
            (len == 2 || word[len] == '\0' || word[len] == '='))
            return word[len] == '\0' ? 2 : 1;
    }
    return str_eq(word, "--cluster");
}

/* Returns the index of the first word after the global options, or `count`. */
static int skip_global_options(int count, char **words)
{
    int at = 0;

    while (at < count && global_option_words(words[at]) > 0)
        at += global_option_words(words[at]);
    return at < count ? at : count;
}

static void move_to_front(char **words, int at)
{
    char *command = words[at];

    memmove(&words[1], &words[0], (size_t)at * sizeof(*words));
    words[0] = command;
}

static int complete(command_fn run_command, int count, char **words)
{
    int at = skip_global_options(count, words);

    if (at == count - 1)
        return cli_complete(run_command, 1, &words[at]);
    if (at < count)
        move_to_front(words, at);
    return cli_complete(run_command, count, words);
}

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

typedef int (*role_fn)(int argc, char **argv);

/* MetalLB's manifests contain options but no command, because each role has its own image. Each of
 * these variables is set only in the Pods of one role. NULL for any other process. */
static role_fn role_of_pod(void)
{
    if (getenv("METALLB_DEPLOYMENT") != NULL)
        return controller_main;
    return getenv("METALLB_NODE_NAME") != NULL ? speaker_main : NULL;
}

/* `words` is the command line without the name of the program. */
static int run_words(command_fn run_command, int count, char **words)
{
    int at = skip_global_options(count, words);

    if (at == count)
        return usage(stderr);
    if (str_eq(words[at], "--help") || str_eq(words[at], "-h"))
        return usage(stdout);
    if (str_eq(words[at], "help") || str_eq(words[at], "completion"))
        return run_command(count - at, &words[at]);
    move_to_front(words, at);
    return run_command(count, words);
}

/* The name of the program selects the command: MetalLB's images start programs by name, and kubectl
 * its plugins. */
static int run(int argc, char **argv)
{
    bool is_plugin = argc > 0 && str_eq(base_name(argv[0]), "kubectl-steellb");

    if (argc > 0 && str_eq(base_name(argv[0]), "controller"))
        return controller_main(argc, argv);
    if (argc > 0 && str_eq(base_name(argv[0]), "speaker"))
        return speaker_main(argc, argv);
    if (argc > 0 && str_eq(base_name(argv[0]), "configmaptocrs"))
        return configmaptocrs_main(argc, argv);
    if (argc > 0 && str_eq(base_name(argv[0]), "kubectl_complete-steellb"))
        return complete(dispatch_plugin, argc - 1, argv + 1);
    if (argc < 2)
        return usage(stderr);
    if (str_eq(argv[1], "--help") || str_eq(argv[1], "-h"))
        return usage(stdout);
    if (str_eq(argv[1], "__complete"))
        return complete(is_plugin ? dispatch_plugin : dispatch, argc - 2, argv + 2);
    if (str_eq(argv[1], "--version"))
        return cli_version(1, &argv[1]);
    if (!is_plugin && argv[1][0] == '-' && role_of_pod() != NULL)
        return role_of_pod()(argc, argv);
    return run_words(is_plugin ? dispatch_plugin : dispatch, argc - 1, argv + 1);
}

int main(int argc, char **argv)
{
    int status, written;

    crash_install();
    status = run(argc, argv);
    written = term_finish(stdout);
    return written != 0 ? written : status;
}
