/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb drain`: sets the annotation that drains a node (decide/decide_node.h). */
#include "base/mono.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/drain_count.h"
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
    "Move a node's traffic to other nodes before maintenance.\n"
    "\n"
    "Its Layer 2 IPs move at once. Its routes become least preferred, and are withdrawn after the\n"
    "speaker's --drain-delay (30s by default). The node keeps an IP that no other node can serve. With\n"
    "connection forwarding, it hands its open TCP connections to the nodes of their Pods.\n"
    "\n"
    "The command sets the Node's steellb.io/drain annotation to \"true\" or \"force\". With `steellb run`,\n"
    "add the annotation to the Node's manifest instead.\n"
    "\n"
    "      --undo                Remove the annotation, so that the node announces again.\n"
    "      --force               Also withdraw routes that no other node announces, and stop\n"
    "                            forwarding UDP flows to the node.\n"
    "      --wait                Wait until the node can be switched off: no Service or connection\n"
    "                            depends on it. This requires connection forwarding.\n"
    "      --timeout=DURATION    Stop waiting after this long (default: 10m).\n" HELP_ACCESS
    "  -n, --namespace=NS        This option is ignored, because Nodes have no namespace.\n" HELP_OUTPUT
    "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  The annotation was set or removed.\n"
    "    1  The API server rejected the request, or --wait timed out.\n"
    "    2  The command line is invalid, the API server is unreachable, or --wait cannot count the\n"
    "       connections.\n";

struct drain_options {
    const char *node, *output;
    struct cluster_access access;
    bool undo, force, waits;
    int64_t timeout_ns;
};

/* --- the request --- */

static void print_success(const struct drain_options *o)
{
    if (o->undo)
        printf("node %s is no longer drained\n", o->node);
    else if (o->force)
        printf(
            "node %s is being drained: its Layer 2 IPs move now, and all of its routes are withdrawn after the delay\n",
            o->node);
    else
        printf(
            "node %s is being drained: its Layer 2 IPs move now, and routes that other nodes announce are withdrawn after the delay\n",
            o->node);
}

static void print_json(const struct drain_options *o, json_t *value, const struct drain_state *s)
{
    report_json_dump_take(stdout,
                          json_pack("{s:s, s:i, s:s, s:O, s:o*, s:O*, s:O*, s:O*}", "kind", "Drain",
                                    "version", 1, "node", o->node, "drain", value, "connections",
                                    s != NULL ? json_integer(s->connections) : NULL, "handOff",
                                    s != NULL ? s->handoff : NULL, "dependents",
                                    s != NULL ? s->dependents : NULL, "warnings",
                                    s != NULL ? s->warnings : NULL));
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

/* Prints the result, with what still depends on the node. Returns the exit status. */
static int report(struct sync_api *api, const struct drain_options *o, json_t *value)
{
    CLEANUP(err_done) struct err err = {0};
    const bool is_json = str_eq(o->output, "json");
    const struct drain_count_options how = {
        .api = api,
        .access = &o->access,
        .node = o->node,
        .wait_ns = o->waits ? o->timeout_ns : 0,
        .progress = is_json ? stderr : stdout,
    };
    CLEANUP(drain_state_done) struct drain_state state = {0};
    CLEANUP(text_done) struct text warnings = {0};
    int r;

    if (!is_json)
        print_success(o);
    r = o->undo ? -ENOTSUP : drain_count(&state, &how, &err);
    if (is_json)
        print_json(o, value, r == 0 ? &state : NULL);
    if (r < 0 && (o->waits || r != -ENOTSUP))
        fprintf(stderr, "steellb drain: cannot count the connections of node %s: %s\n", o->node,
                err_text(&err));
    drain_add_entries(&warnings, "steellb drain: warning: ", state.warnings);
    fputs(text_str(&warnings), stderr);
    if (!o->waits)
        return CLI_OK;
    if (r < 0)
        return CLI_UNREADABLE;
    if (drain_state_is_idle(&state)) {
        fprintf(how.progress, "node %s can be switched off\n", o->node);
        return CLI_OK;
    }
    fprintf(stderr, "steellb drain: timed out; node %s stays drained\n", o->node);
    return CLI_FAULTS;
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
    else
        r = report(api, o, value);
    json_decref(value);
    if (r == -ENOENT || r == -ESTALE || r == -EACCES)
        return CLI_FAULTS;
    return r < 0 ? CLI_UNREADABLE : r;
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
    if (o->undo && o->waits)
        return "--undo and --wait exclude each other";
    return o->undo && o->force ? "--undo and --force exclude each other" : NULL;
}

int cli_drain(int argc, char **argv)
{
    struct drain_options o = {.output = "text", .timeout_ns = 600 * NS_PER_SEC};
    const struct flag flags[] = {
        {"undo", FLAG_BOOL, .value = &o.undo},
        {"force", FLAG_BOOL, .value = &o.force},
        {"wait", FLAG_BOOL, .value = &o.waits},
        {"timeout", FLAG_DURATION, .value = &o.timeout_ns},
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
