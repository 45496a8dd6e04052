/* SPDX-License-Identifier: Apache-2.0 */
/* The command line that several commands share. */
#include "cli/cli.h"

#include "base/mem.h"
#include "base/text.h"
#include "cli/edition.h"

#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * Commands ask a cluster unless only files are given. As `kubectl steellb` they always do: main.c
 * then adds --cluster.
 *
 * -f and --against take several paths each, so words after one of them belong to it until the next
 * option. The leading '-' in getopt's option string returns such words in their position, as
 * arguments of option 1.
 */

enum {
    OPT_WORD = 1,
    OPT_FILE = 'f',
    OPT_HELP = 'h',
    OPT_VERBOSE = 'v',
    OPT_OUTPUT = 'o',
    OPT_RECURSIVE = 'R',
    OPT_AGAINST = 256,
    OPT_CLUSTER,
    OPT_METALLB_NAMESPACE,
    OPT_LB_CLASS,
    OPT_IGNORE_EXCLUDE_LB,
    OPT_CONTROL_SOCKET,
    OPT_HISTORY,
    OPT_ALL_NODES,
    OPT_APPLY,
};

enum options_result {
    OPTIONS_GO,
    OPTIONS_HELPED, /* --help was printed */
    OPTIONS_BAD,    /* stderr says why */
};

static const struct option longopts[] = {
    {"file", required_argument, NULL, OPT_FILE},
    {"recursive", no_argument, NULL, OPT_RECURSIVE},
    {"output", required_argument, NULL, OPT_OUTPUT},
    {"against", required_argument, NULL, OPT_AGAINST},
    {"cluster", no_argument, NULL, OPT_CLUSTER},
    CLUSTER_LONGOPTS,
    {"metallb-namespace", required_argument, NULL, OPT_METALLB_NAMESPACE},
    {"lb-class", required_argument, NULL, OPT_LB_CLASS},
    {"ignore-exclude-lb", no_argument, NULL, OPT_IGNORE_EXCLUDE_LB},
    {"control-socket", required_argument, NULL, OPT_CONTROL_SOCKET},
    {"history", no_argument, NULL, OPT_HISTORY},
    {"verbose", no_argument, NULL, OPT_VERBOSE},
    {"all-nodes", no_argument, NULL, OPT_ALL_NODES},
    {"all", no_argument, NULL, OPT_ALL_NODES}, /* for `reserve`; else an abbreviation */
    {"apply", no_argument, NULL, OPT_APPLY},
    {"a", required_argument, NULL, OPT_AGAINST}, /* was an abbreviation before --all-nodes */
    {"help", no_argument, NULL, OPT_HELP},
    {"h", no_argument, NULL, OPT_HELP}, /* was an abbreviation before there was --history */
    {0},
};

int cli_usage_error(const char *command, const char *fmt, ...)
{
    va_list ap;

    fprintf(stderr, "steellb %s: ", command);
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fprintf(stderr, "\nTry 'steellb %s --help'.\n", command);
    return CLI_UNREADABLE;
}

static void path_add(struct path_list *list, const char *path)
{
    list->items = array_grow(list->items, &list->cap, list->count + 1, sizeof(*list->items));
    list->items[list->count++] = path;
}

static void cli_options_done(struct cli_options *o)
{
    free(o->files.items);
    free(o->against.items);
    *o = (struct cli_options){0};
}

/* Handles a word that is not an option: another path, or the Service. False when neither is
 * expected. */
static bool take_word(struct cli_options *o, const struct command *c, struct path_list *open,
                      const char *word)
{
    if (open != NULL) {
        path_add(open, word);
        return true;
    }
    if (!c->takes_service || o->service != NULL)
        return false;
    o->service = word;
    return true;
}

static bool take_output(struct cli_options *o, const char *form)
{
    o->json = str_eq(form, "json");
    return o->json || str_eq(form, "text");
}

static enum options_result bad(const struct command *c, const char *what, const char *which)
{
    cli_usage_error(c->name, "%s '%s'", what, which);
    return OPTIONS_BAD;
}

/* Reports an option that getopt refuses: "--nonsense" in argv[optind - 1], or "-x" as a part of
 * "-xyz". */
static enum options_result refuse(const struct command *c, int opt, char **argv)
{
    char letter[3] = {'-', (char)optopt, '\0'};
    bool is_letter = optopt > 0 && optopt < OPT_AGAINST && strncmp(argv[optind - 1], "--", 2) != 0;
    const char *which = is_letter ? letter : argv[optind - 1];

    return bad(c, opt == ':' ? "an argument is missing after" : "no such option", which);
}

/* Handles the options that select a cluster. False for others. */
static bool take_access(struct cli_options *o, int opt)
{
    if (opt == OPT_NAMESPACE || /* its meaning depends on the others: set_namespaces */
        (opt != OPT_CLUSTER && !cluster_access_take(&o->access, opt, optarg)))
        return false;
    o->in_cluster = true;
    return true;
}

/* Returns the name of an option that this command lacks, or NULL. */
static const char *unsupported_option(const struct command *c, int opt)
{
    switch (opt) {
    case OPT_FILE:
        return c->takes_files ? NULL : "-f";
    case OPT_RECURSIVE:
        return c->takes_files ? NULL : "--recursive";
    case OPT_AGAINST:
        return c->takes_against ? NULL : "--against";
    case OPT_CONTROL_SOCKET:
        return c->takes_service ? NULL : "--control-socket";
    case OPT_HISTORY:
        return c->takes_service ? NULL : "--history";
    case OPT_VERBOSE:
        return c->takes_service ? NULL : "--verbose";
    case OPT_APPLY:
        return c->takes_apply ? NULL : "--apply";
    case OPT_METALLB_NAMESPACE:
        return c->takes_files ? NULL : "--metallb-namespace";
    default:
        return NULL;
    }
}

static enum options_result take_option(struct cli_options *o, const struct command *c, int opt,
                                       struct path_list **open)
{
    const char *foreign = unsupported_option(c, opt);

    if (foreign != NULL)
        return bad(c, "no such option", foreign);
    switch (opt) {
    case OPT_FILE:
        path_add(&o->files, optarg);
        *open = &o->files;
        return OPTIONS_GO;
    case OPT_AGAINST:
        path_add(&o->against, optarg);
        *open = &o->against;
        return OPTIONS_GO;
    case OPT_WORD:
        return take_word(o, c, *open, optarg) ? OPTIONS_GO : bad(c, "unexpected argument", optarg);
    default:
        break;
    }

    *open = NULL;
    if (take_access(o, opt))
        return OPTIONS_GO;
    switch (opt) {
    case OPT_RECURSIVE:
        o->files.recurses = o->against.recurses = true;
        return OPTIONS_GO;
    case OPT_OUTPUT:
        return take_output(o, optarg) ? OPTIONS_GO
                                      : bad(c, "the output is 'text' or 'json', not", optarg);
    case OPT_NAMESPACE:
        o->namespace = optarg;
        return OPTIONS_GO;
    case OPT_METALLB_NAMESPACE:
        o->access.namespace = optarg;
        return OPTIONS_GO;
    case OPT_CONTROL_SOCKET:
        o->control_socket = optarg;
        return edition_check_speaker(c->name) == 0 ? OPTIONS_GO : OPTIONS_BAD;
    case OPT_HISTORY:
        o->history = true;
        return OPTIONS_GO;
    case OPT_VERBOSE:
        o->is_verbose = true;
        return OPTIONS_GO;
    case OPT_ALL_NODES:
        o->plan.lists_all_nodes = true;
        return OPTIONS_GO;
    case OPT_APPLY:
        o->apply = true;
        return OPTIONS_GO;
    case OPT_LB_CLASS:
        o->plan.lb_class = optarg;
        return OPTIONS_GO;
    case OPT_IGNORE_EXCLUDE_LB:
        o->plan.ignore_exclude_lb = true;
        return OPTIONS_GO;
    default:
        fputs(c->help, stdout);
        return OPTIONS_HELPED;
    }
}

static size_t count_stdin(const struct path_list *list)
{
    size_t n = 0;

    for (size_t i = 0; i < list->count; i++)
        n += str_eq(list->items[i], "-");
    return n;
}

static enum options_result check_whole(const struct cli_options *o, const struct command *c)
{
    if (c->takes_service && o->service == NULL) {
        cli_usage_error(c->name, "which Service? Name it before -f, as NAMESPACE/NAME");
        return OPTIONS_BAD;
    }
    if (o->against.count > 0 && (o->files.count == 0 || o->in_cluster)) {
        cli_usage_error(c->name, "--against compares with other files, which -f names, and not "
                                 "with a cluster");
        return OPTIONS_BAD;
    }
    if (count_stdin(&o->files) + count_stdin(&o->against) > 1) {
        cli_usage_error(c->name, "standard input ('-') can be read only once");
        return OPTIONS_BAD;
    }
    return OPTIONS_GO;
}

/* In a cluster --namespace has kubectl's meaning, otherwise it is MetalLB's namespace. */
static void set_namespaces(struct cli_options *o, const struct command *c)
{
    o->in_cluster = o->in_cluster || o->files.count == 0;
    if (o->in_cluster && c->takes_files)
        o->object_namespace = o->namespace;
    else if (o->access.namespace == NULL)
        o->access.namespace = o->namespace;
    if (o->access.namespace != NULL)
        o->plan.namespace = o->access.namespace;
}

static enum options_result parse_words(struct cli_options *o, const struct command *c, int argc,
                                       char **argv)
{
    struct path_list *open = NULL;
    enum options_result result = OPTIONS_GO;
    int opt;

    optind = 0; /* GNU extension: restart, since getopt may have parsed argv before */
    opterr = 0;
    while ((opt = getopt_long(argc, argv, "-:f:o:hRv" CLUSTER_SHORTOPTS, longopts, NULL)) != -1) {
        result = opt == '?' || opt == ':' ? refuse(c, opt, argv) : take_option(o, c, opt, &open);
        if (result != OPTIONS_GO)
            return result;
    }
    for (; optind < argc; optind++) { /* words after "--" */
        if (!take_word(o, c, open, argv[optind]))
            return bad(c, "unexpected argument", argv[optind]);
    }
    return check_whole(o, c);
}

/* Sets *ret only with OPTIONS_GO; the caller then calls cli_options_done. */
static enum options_result cli_options_parse(struct cli_options *ret, const struct command *c,
                                             int argc, char **argv)
{
    struct cli_options o = {.plan = {.namespace = DEFAULT_NAMESPACE, .lb_class = ""}};
    enum options_result result = parse_words(&o, c, argc, argv);

    if (result == OPTIONS_GO) {
        set_namespaces(&o, c);
        *ret = o;
    } else {
        cli_options_done(&o);
    }
    return result;
}

int cli_command_run(const struct command *c, int argc, char **argv)
{
    CLEANUP(cli_options_done) struct cli_options o = {0};

    switch (cli_options_parse(&o, c, argc, argv)) {
    case OPTIONS_GO:
        return c->run(&o);
    case OPTIONS_HELPED:
        return CLI_OK;
    case OPTIONS_BAD:
        return CLI_UNREADABLE;
    }
    return CLI_UNREADABLE;
}
