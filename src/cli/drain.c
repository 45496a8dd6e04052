/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb drain`: sets the annotation that drains a node (decide/decide_node.h). */
#include "base/text.h"
#include "cli/cli.h"
#include "cli/print.h"
#include "cli/sync_api.h"
#include "kube/kube_api.h"
#include "model/dns_name.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

static const char drain_help[] =
    "Usage: steellb drain NODE [--undo | --force] [OPTION]...\n"
    "Move the BGP routes of a node to other nodes before maintenance.\n"
    "\n"
    "Its speaker announces them with the community GRACEFUL_SHUTDOWN and local preference 0, so that\n"
    "routers prefer other nodes, and withdraws them after its --drain-delay (30s). An address that no\n"
    "other node announces stays. Layer 2 is not affected.\n"
    "\n"
    "      --undo              end the drain: the node announces as before\n"
    "      --force             also withdraw addresses that no other node announces\n" HELP_ACCESS
    "  -n, --namespace=NS      ignored, as by kubectl for a Node\n"
    "  -o, --output=FORM       text or json (text)\n"
    "  -h, --help\n"
    "\n"
    "It sets the annotation " ANNOTATION_DRAIN
    " of the Node to \"true\" or \"force\", or removes it. With\n"
    "`steellb run`, write it into the Node's manifest in the folder.\n"
    "\n"
    "Exit status: 0 when the annotation is set, 1 when the API server refused, 2 when it was not reached.\n";

struct drain_options {
    const char *node, *output;
    struct cluster_access access;
    bool undo, force;
};

/* --- the request --- */

static void print_success(const struct drain_options *o)
{
    if (o->undo)
        printf("node %s is no longer drained\n", o->node);
    else if (o->force)
        printf("node %s is being drained: all of its routes are withdrawn after the delay\n",
               o->node);
    else
        printf("node %s is being drained: routes that other nodes announce are withdrawn after the "
               "delay\n",
               o->node);
}

static void print_json(const struct drain_options *o, json_t *value)
{
    report_json_dump_take(stdout, json_pack("{s:s, s:i, s:s, s:O}", "kind", "Drain", "version", 1,
                                            "node", o->node, "drain", value));
    fputs("\n", stdout);
}

static int write_annotation(struct sync_api *api, const char *node, json_t *value, struct err *err)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_NODE, "", node, NULL);
    json_t *patch = json_pack("{s:{s:{s:O}}}", "metadata", "annotations", ANNOTATION_DRAIN, value);
    json_t *written = NULL;
    int r = sync_api_patch(api, path, patch, &written, err);

    json_decref(written);
    json_decref(patch);
    return r;
}

static int drain(const struct drain_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(sync_api_closep) struct sync_api *api = NULL;
    json_t *value;
    int r = sync_api_open(&api, &o->access, &err);

    if (r < 0) {
        fprintf(stderr, "steellb drain: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    sync_api_name_cluster(api, "drain");
    value = o->undo ? json_null() : json_string(o->force ? "force" : "true");
    r = write_annotation(api, o->node, value, &err);
    if (r < 0)
        fprintf(stderr, "steellb drain: node %s: %s\n", o->node, err_text(&err));
    else if (str_eq(o->output, "json"))
        print_json(o, value);
    else
        print_success(o);
    json_decref(value);
    if (r == -ENOENT || r == -ESTALE || r == -EACCES)
        return CLI_FAULTS;
    return r < 0 ? CLI_UNREADABLE : CLI_OK;
}

/* --- the command line --- */

static const char *problem_of(const struct drain_options *o, int operands)
{
    if (operands > 1)
        return "one node at a time";
    if (o->node == NULL)
        return "which node?";
    if (!dns_is_subdomain(o->node, strlen(o->node)))
        return "that is not a valid name of a node";
    if (!str_eq(o->output, "text") && !str_eq(o->output, "json"))
        return "-o must be text or json";
    return o->undo && o->force ? "--undo and --force exclude each other" : NULL;
}

int cli_drain(int argc, char **argv)
{
    struct drain_options o = {.output = "text"};
    const struct flag flags[] = {
        {"undo", FLAG_BOOL, .value = &o.undo},
        {"force", FLAG_BOOL, .value = &o.force},
        {"output,o", FLAG_STRING, .value = &o.output},
        CLUSTER_FLAGS(&o.access, &o.access.namespace),
        {"help,h", FLAG_HELP, .help = drain_help},
    };
    int status = CLI_OK,
        first = flags_getopt("drain", flags, ARRAY_SIZE(flags), argc, argv, &status);
    const char *problem;

    if (first < 0)
        return status;
    o.node = argv[first];
    problem = problem_of(&o, argc - first);
    return problem != NULL ? flags_usage_error("drain", "%s", problem) : drain(&o);
}
