/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt.h"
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
} commands[] = {
    {"run", run_main, "announce addresses from a folder of manifests"},
    {"controller", controller_main, "assign addresses to the Services of a cluster"},
    {"speaker", speaker_main, "announce the addresses of a cluster from this node"},
    {"plan", cli_plan, "preview allocations and announcements, or the effect of a change"},
    {"check", cli_check, "show the faults and warnings of objects"},
    {"explain", cli_explain, "explain why a Service is announced, or is not"},
    {"pin", pin_main, "write the allocated addresses into the folder"},
    {"reserve", cli_reserve, "reserve the addresses that Services have"},
    {"rebalance", cli_rebalance, "spread addresses with steady placement over the nodes"},
    {"control-plane", control_plane_main, "give the API servers of a cluster one address"},
    {"status", cli_status, "show what this node announces, or every node of a cluster"},
    {"web", web_main, "show addresses, faults and the effect of an edit in a browser"},
    {"probe", cli_probe, "test addresses as a client on the network would"},
    {"drain", cli_drain, "drain a node's BGP routes, or undo it"},
    {"adopt", adopt_main, "replace the cluster's MetalLB with SteelLB, or undo it"},
    {"configmaptocrs", configmaptocrs_main,
     "convert the ConfigMap of MetalLB up to 0.12 to custom resources"},
    {"completion", cli_completion,
     "print the script that completes commands and options in a shell"},
    {"version", cli_version, "show the version"},
    {"help", help, "show this list, or the options of a command"},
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
          "A load balancer for bare-metal Kubernetes that does MetalLB's job.\n\n",
          out);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
        fprintf(out, "  %-14s  %s\n", commands[i].name, commands[i].summary);
    fputs("\n'steellb COMMAND --help' shows the options of a command.\n", out);
    fputs(edition_note(), out);
    return out == stdout ? CLI_OK : CLI_UNREADABLE;
}

static int unknown(const char *name)
{
    fprintf(stderr, "steellb: no command '%s'", name);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (similar_to(commands[i].name, name)) {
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
        return cli_complete(dispatch_plugin, argc - 1, argv + 1);
    if (argc < 2)
        return usage(stderr);
    if (str_eq(argv[1], "--help") || str_eq(argv[1], "-h"))
        return usage(stdout);
    if (str_eq(argv[1], "__complete"))
        return cli_complete(is_plugin ? dispatch_plugin : dispatch, argc - 2, argv + 2);
    if (str_eq(argv[1], "--version"))
        return cli_version(1, &argv[1]);
    if (argv[1][0] == '-' && role_of_pod() != NULL)
        return role_of_pod()(argc, argv);
    return is_plugin ? dispatch_plugin(argc - 1, argv + 1) : dispatch(argc - 1, argv + 1);
}

int main(int argc, char **argv)
{
    int status = run(argc, argv);
    int written = term_finish(stdout);

    return written != 0 ? written : status;
}
