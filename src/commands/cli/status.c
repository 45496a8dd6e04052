/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb status`: all nodes with --cluster, another node with --node, otherwise the speaker on
 * this machine (status_speaker.c). */
#include "base/mono.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/input.h"
#include "cli/patience.h"
#include "cli/pod_exec.h"
#include "cli/print.h"
#include "cli/status_bgp.h"
#include "cli/status_causes.h"
#include "cli/status_history.h"
#include "cli/status_speaker.h"
#include "diagnose/plan_cluster.h"
#include "model/json_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    PART_WIDTH = 16,
    SCREEN_LINES = 23, /* the prompt takes the last one of 24 */
    FRAME_LINES = 4,   /* the heading, two empty lines and the conclusion */
};

/* --- all nodes: text --- */

static const char *const speaker_words[] = {
    [SPEAKER_NONE] = "none",
    [SPEAKER_NOT_READY] = "not ready",
    [SPEAKER_READY] = "ready",
};

/* Shortens "registry.example.com:5000/metallb/speaker:v0.15.2@sha256:…" to
 * "metallb/speaker:v0.15.2". */
static void add_program(struct table *table, const char *image)
{
    size_t len = strcspn(image, "@");
    const char *start = image + len;

    for (size_t slashes = 0; start > image; start--) {
        slashes += start[-1] == '/';
        if (slashes == 2)
            break;
    }
    table_add(table, "%.*s", *image == '\0' ? 1 : (int)(image + len - start),
              *image == '\0' ? "-" : start);
}

/* Formats an age like kubectl, in a single unit, after `before`. Without a time only `before`, or
 * "-". */
static void add_age(struct table *table, const char *before, int64_t then_ns, int64_t now_ns)
{
    CLEANUP(text_done) struct text age = {0};

    if (then_ns > 0 && then_ns <= now_ns)
        text_add_age(&age, (now_ns - then_ns) / NS_PER_SEC);
    table_add(table, "%s%s", *before != '\0' || age.len > 0 ? before : "-", text_str(&age));
}

enum { IMAGE_COLUMN = 3, BGP_COLUMNS = 2 }; /* those of BGP are the last ones */

/* What is printed. Lists are shortened so that a cluster without problems fits on one screen. */
struct layout {
    size_t nodes, pools, notes; /* lines; the last one of a shortened list counts the rest */
    bool has_images, is_verbose;
};

static size_t count_pools(const struct cluster_status *s)
{
    size_t count = 0;

    for (size_t i = 0; i < s->overview.count; i++)
        count += str_eq(s->overview.lines[i].part, "pool");
    return count;
}

static bool do_images_differ(const struct cluster_status *s)
{
    const char *first = "";

    for (size_t i = 0; i < s->node_count; i++) {
        if (*first != '\0' && *s->nodes[i].image != '\0' && !str_eq(first, s->nodes[i].image))
            return true;
        first = *first != '\0' ? first : s->nodes[i].image;
    }
    return false;
}

static struct layout layout_of(const struct cluster_status *s, bool is_verbose)
{
    struct layout l = {s->node_count, count_pools(s), s->note_count,
                       is_verbose || do_images_differ(s), is_verbose};
    const size_t others = FRAME_LINES + s->overview.count - l.pools + (s->failover.text != NULL);

    while (!is_verbose && s->problem_count == 0 &&
           others + l.nodes + l.pools + l.notes > SCREEN_LINES) {
        size_t *longest = l.pools >= l.nodes ? &l.pools : &l.nodes;

        --*(l.notes > *longest ? &l.notes : longest);
    }
    return l;
}

/* How many of `count` items are printed if they have so many lines. */
static size_t shown_of(size_t count, size_t lines)
{
    return lines < count ? lines - 1 : count;
}

static void print_rest(const struct term *t, size_t count, size_t lines, const char *what)
{
    if (lines < count)
        term_print(t, TERM_DIM, "and %zu more %s (-v lists all)\n", count - shown_of(count, lines),
                   what);
}

static void add_row(struct table *table, const struct node_status *n, bool has_images, bool has_bgp,
                    int64_t now_ns)
{
    CLEANUP(xfreep) char *configuration = xasprintf("%s ", n->configuration);
    /* The Pod of a dead node stays ready until Kubernetes has noticed the failure. */
    const bool is_outdated = n->is_lost && n->speaker == SPEAKER_READY;

    table_add(table, "%s", n->name);
    table_add(table, "%s",
              n->is_down    ? "node down"
              : is_outdated ? "unreachable"
                            : speaker_words[n->speaker]);
    add_age(table, "", is_outdated ? 0 : n->since_ns, now_ns);
    if (has_images)
        add_program(table, n->image);
    if (*n->configuration != '\0')
        add_age(table, configuration, n->configured_ns, now_ns);
    else
        table_add(table, "-");
    table_add(table, "%zu", n->addresses.count);
    if (!has_bgp)
        return;
    if (n->are_sessions_untold)
        table_add(table, "?");
    else
        table_add(table, "%zu", n->bgp_sessions);
    table_add(table, "%zu", n->bgp_services);
}

static void print_nodes(const struct term *t, const struct cluster_status *s,
                        const struct layout *l, int64_t now_ns)
{
    static const char *const heads[] = {"NODE",   "SPEAKER",  "SINCE",     "IMAGE",
                                        "CONFIG", "L2 ADDRS", "BGP PEERS", "BGP SERVICES"};
    const size_t count = ARRAY_SIZE(heads) - (s->has_bgp ? 0 : BGP_COLUMNS);
    CLEANUP(table_done) struct table table = {.columns = count - !l->has_images};

    for (size_t i = 0; i < count; i++) {
        if (i != IMAGE_COLUMN || l->has_images)
            table_add(&table, "%s", heads[i]);
    }
    for (size_t i = 0; i < shown_of(s->node_count, l->nodes); i++)
        add_row(&table, &s->nodes[i], l->has_images, s->has_bgp, now_ns);
    table_print(t, &table);
    print_rest(t, s->node_count, l->nodes, "nodes");
}

static void print_parts(const struct term *t, const struct cluster_status *s,
                        const struct layout *l)
{
    const size_t pools = count_pools(s);

    for (size_t i = 0, seen = 0; i < s->overview.count; i++) {
        const struct overview_line *line = &s->overview.lines[i];

        if (str_eq(line->part, "pool") && ++seen > shown_of(pools, l->pools)) {
            if (seen == pools)
                print_rest(t, pools, l->pools, "pools");
            continue;
        }
        if (strlen(line->part) < PART_WIDTH)
            term_print(t, TERM_DIM, "%-*s", PART_WIDTH, line->part);
        else
            term_print(t, TERM_DIM, "%s: ", line->part);
        term_print(t, TERM_PLAIN, "%s\n", line->problem != NULL ? "see below" : line->text);
    }
}

/* In UTC, like the history and the log. */
static void print_failover(const struct term *t, const struct failover *f)
{
    const int64_t minutes = f->sum.at_ms / 60000;

    if (f->text == NULL)
        return;
    term_print(t, TERM_DIM, "%-*s", PART_WIDTH, "failover (UTC)");
    term_print(t, TERM_PLAIN, "%02d:%02d %s\n", (int)(minutes / 60 % 24), (int)(minutes % 60),
               f->text);
}

/* `now_ns` counts from 1970 UTC. */
static void cluster_status_print(const struct term *t, const struct cluster_status *s,
                                 int64_t now_ns, bool is_verbose)
{
    const struct layout l = layout_of(s, is_verbose);

    print_nodes(t, s, &l, now_ns);
    term_print(t, TERM_PLAIN, "\n");
    print_parts(t, s, &l);
    print_failover(t, &s->failover);
    term_print(t, TERM_PLAIN, "\n");
    status_causes_print(t, s, is_verbose);
    for (size_t i = 0; i < shown_of(s->note_count, l.notes); i++)
        term_print(t, TERM_PLAIN, "note: %s\n", is_verbose ? s->notes[i] : s->briefs[i]);
    print_rest(t, s->note_count, l.notes, "notes");
    if (s->problem_count == 0 && s->doubtful_count > 0)
        term_print(
            t, TERM_NOTICE,
            "no failure is confirmed, but test the Services in the notes (-v has details)\n");
    else if (s->problem_count == 0)
        term_print(t, TERM_PLAIN, "%s show no problem; `kubectl steellb explain` tests a Service\n",
                   s->was_probed ? "objects and probes" : "the objects");
}

/* --- all nodes: JSON --- */

static json_t *strings(const char *const *items, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, json_text(items[i]));
    return array;
}

static json_t *node_json(const struct node_status *n)
{
    static const char *const words[] = {
        [SPEAKER_NONE] = "none",
        [SPEAKER_NOT_READY] = "notReady",
        [SPEAKER_READY] = "ready",
    };
    json_t *o = json_object();

    report_json_put(o, "name", n->name);
    report_json_put(o, "speaker", words[n->speaker]);
    json_object_set_new_nocheck(o, "since", json_integer(n->since_ns / NS_PER_SEC));
    json_object_set_new_nocheck(o, "down", json_boolean(n->is_down));
    report_json_put(o, "image", n->image);
    report_json_put(o, "configuration", n->configuration);
    json_object_set_new_nocheck(o, "configurationSince",
                                json_integer(n->configured_ns / NS_PER_SEC));
    json_object_set_new_nocheck(o, "layer2Addresses",
                                strings(n->addresses.items, n->addresses.count));
    json_object_set_new_nocheck(o, "bgpPeers", strings(n->peers.items, n->peers.count));
    json_object_set_new_nocheck(o, "bgpSessions", json_integer((json_int_t)n->bgp_sessions));
    json_object_set_new_nocheck(o, "bgpServices", json_integer((json_int_t)n->bgp_services));
    return o;
}

static void cluster_status_print_json(FILE *out, const struct cluster_status *s)
{
    json_t *o = json_object(), *nodes = json_array(), *parts = json_array();

    report_json_put(o, "kind", "ClusterStatus");
    json_object_set_new_nocheck(o, "version", json_integer(1));
    for (size_t i = 0; i < s->node_count; i++)
        json_array_append_new(nodes, node_json(&s->nodes[i]));
    json_object_set_new_nocheck(o, "nodes", nodes);
    for (size_t i = 0; i < s->overview.count; i++)
        json_array_append_new(parts, json_pack("{s:s, s:o}", "part", s->overview.lines[i].part,
                                               "text", json_text(s->overview.lines[i].text)));
    json_object_set_new_nocheck(o, "parts", parts);
    json_object_set_new_nocheck(o, "lastFailover", failover_json(&s->failover));
    json_object_set_new_nocheck(o, "problems", strings(s->problems, s->problem_count));
    json_object_set_new_nocheck(o, "notes", strings(s->notes, s->note_count));
    status_causes_put(o, s);
    report_json_dump_take(out, o);
    fputs("\n", out);
}

/* --- another node --- */

/* Uses `kubectl exec`, which has the credentials and the protocol to run a program in a Pod. */

/* Options that select the Pod; all others are passed to the program in it. */
struct target {
    const char *node, *namespace;
    struct cluster_access access;
    bool in_cluster;
};

/* Returns "" for all namespaces. */
static const char *speaker_namespace(const struct target *t)
{
    if (t->access.namespace != NULL)
        return t->access.namespace;
    return t->namespace != NULL ? t->namespace : "";
}

/* Leaves the arguments for the Pod in argv. Returns the new argc, or -1 after an error message. */
static int take_options(struct target *t, int argc, char **argv)
{
    const struct flag flags[] = {
        {"node", FLAG_STRING, .value = &t->node},
        {"cluster", FLAG_BOOL, .value = &t->in_cluster},
        CLUSTER_FLAGS(&t->access, &t->namespace),
    };
    int left = flags_extract(flags, ARRAY_SIZE(flags), argc, argv);

    if (left < 0)
        flags_usage_error("status", "an option lacks its value");
    return left;
}

static int run_in(const struct object *pod, const struct cluster_access *access, char **words,
                  size_t count)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char **all = arena_calloc(a, count + 1, sizeof(*all));
    char **argv;

    all[0] = "status";
    for (size_t i = 0; i < count; i++)
        all[1 + i] = words[i];
    argv = pod_exec_argv(pod, access, all, count + 1, a);
    execvp(argv[0], argv);
    fprintf(stderr,
            "steellb status: cannot start kubectl, which runs the command in Pod %s/%s: %s\n",
            pod->meta.namespace, pod->meta.name, strerror(errno));
    return CLI_UNREADABLE;
}

/* Runs `steellb status` with the remaining arguments in the speaker's Pod, by `kubectl exec`.
 * Returns only if that fails, with the exit status. */
static int status_node(int argc, char **argv)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};
    struct target t = {0};
    int count = take_options(&t, argc, argv);
    const struct object *pod;

    if (count < 0)
        return CLI_UNREADABLE;
    if (input_read_kind(&in, &t.access, OBJ_POD, speaker_namespace(&t), &err) < 0) {
        fprintf(stderr, "steellb status: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    pod = pod_exec_find(in.manifest.store, t.node);
    if (pod != NULL)
        return run_in(pod, &t.access, &argv[1], (size_t)count - 1);
    if (!in.is_listed[OBJ_POD])
        fprintf(stderr,
                "steellb status: the Pods of %s cannot be listed. Select SteelLB's namespace "
                "with --metallb-namespace.\n",
                *speaker_namespace(&t) != '\0' ? speaker_namespace(&t) : "all namespaces");
    else
        fprintf(stderr, "steellb status: node %s has no speaker Pod\n", t.node);
    return CLI_UNREADABLE;
}

/* --- history, merged from all speakers --- */

static int print_history(struct store *store, const struct cluster_access *access,
                         const struct status_options *o)
{
    const char *service = *o->service != '\0' ? o->service : NULL;
    json_t *changes = status_history_ask(store, access, service);

    if (changes == NULL) {
        fputs(
            "steellb status: no speaker returned its history; it takes the right to list Pods, and either pods/exec or ConfigurationStates\n",
            stderr);
        return CLI_UNREADABLE;
    }
    if (o->json) {
        report_json_dump_take(stdout, changes);
        fputs("\n", stdout);
        return CLI_OK;
    }
    status_history_print(changes, service != NULL);
    json_decref(changes);
    return CLI_OK;
}

static bool has_speakers(const struct input *in)
{
    struct object_list pods = store_list(in->manifest.store, OBJ_POD);

    for (size_t i = 0; i < pods.count; i++) {
        if (decide_pod_runs(pods.items[i], pods.items[i]->meta.namespace, "speaker"))
            return true;
    }
    return false;
}

static void add_if_readable(struct store *to, const struct target *t, enum object_kind kind,
                            const char *namespace)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};

    if (input_read_kind(&in, &t->access, kind, namespace, &err) == 0)
        store_move_all(to, in.manifest.store);
}

/* `typed` is the last operand. -n is the namespace of the Service, unless the speakers run there.
 */
static int status_history(const struct target *t, struct status_options *o, const char *typed)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};
    const char *namespace = speaker_namespace(t);
    int r = input_read_kind(&in, &t->access, OBJ_POD, namespace, &err);

    if (r == 0 && namespace == t->namespace && !has_speakers(&in)) {
        namespace = "";
        input_done(&in);
        r = input_read_kind(&in, &t->access, OBJ_POD, namespace, &err);
    }
    if (r < 0) {
        fprintf(stderr, "steellb status: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    if (t->namespace != NULL && namespace != t->namespace && *o->service != '\0' &&
        strchr(typed, '/') == NULL) /* a truncated name matches no Service */
        (void)snprintf(o->service, sizeof(o->service), "%s/%s", t->namespace, typed);
    add_if_readable(in.manifest.store, t, OBJ_CONFIGURATION_STATE, namespace);
    add_if_readable(in.manifest.store, t, OBJ_NODE, "");
    return print_history(in.manifest.store, &t->access, o);
}

/* --- the command --- */

static int64_t wall_clock_ns(void)
{
    return (int64_t)time(NULL) * NS_PER_SEC;
}

static bool has_no_installation(const struct input *in)
{
    struct object_list pods = store_list(in->manifest.store, OBJ_POD);

    for (size_t i = 0; i < pods.count; i++) {
        if (decide_pod_runs(pods.items[i], in->namespace, "speaker") ||
            decide_pod_runs(pods.items[i], in->namespace, "controller"))
            return false;
    }
    return in->is_listed[OBJ_POD] && in->is_listed[OBJ_IP_ADDRESS_POOL] &&
           store_list(in->manifest.store, OBJ_IP_ADDRESS_POOL).count == 0;
}

static int show_cluster(const struct cli_options *o, enum status_part part)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};
    CLEANUP(cluster_status_done) struct cluster_status s = {0};
    struct term t = term_for(stdout);
    struct plan_options options = o->plan;
    struct patience patience = {0};

    options.diagnosed = "";
    do {
        cluster_status_done(&s);
        input_done(&in);
        if (input_read_cluster(&in, &o->access, &options, &err) < 0) {
            fprintf(stderr, "steellb status: %s\n", err_text(&err));
            return CLI_UNREADABLE;
        }
        if (!str_empty(o->access.namespace) && has_no_installation(&in))
            return flags_usage_error(
                "status",
                "neither MetalLB nor SteelLB is installed in namespace %s; without -n, theirs is found",
                o->access.namespace);
        if (part == STATUS_BGP)
            return status_bgp(&in, o->json);
        cluster_status_fill(&s, in.plan, WITH_VERDICTS);
    } while (s.awaits_service && patience_pause(&patience));
    if (o->json)
        cluster_status_print_json(stdout, &s);
    else
        cluster_status_print(&t, &s, wall_clock_ns(), o->is_verbose);
    return s.problem_count > 0 ? CLI_FAULTS : CLI_OK;
}

static int status(const struct cli_options *o)
{
    return show_cluster(o, STATUS_ALL);
}

static const struct command status_command = {
    .name = "status",
    .help = status_help,
    .run = status,
    .takes_verbose = true,
};

/* Is there a subcommand, such as "bgp"? The value of an option is not one. */
static bool has_subcommand(int argc, char **argv)
{
    static const char *const with_value[] = {
        "-o",        "-n",           "--output",   "--peer",           "--namespace",
        "--context", "--kubeconfig", "--lb-class", "--control-socket", "--metallb-namespace",
    };

    for (int i = 1; i < argc; i++) {
        size_t len = strlen(argv[i]);
        bool takes_next = false;

        if (argv[i][0] != '-')
            return true;
        for (size_t k = 0; k < ARRAY_SIZE(with_value) && !str_eq(argv[i], "--"); k++)
            takes_next = takes_next || strncmp(with_value[k], argv[i], len) == 0;
        i += takes_next;
    }
    return false;
}

/* Runs a subcommand for all nodes. status_options_parse defines which ones exist. */
static int status_of_speakers(int argc, char **argv)
{
    struct target t = {0};
    int count = take_options(&t, argc, argv), exit_status = CLI_UNREADABLE;
    struct status_options o;

    if (count < 0 || status_options_parse(&o, count, argv, &exit_status) < 0)
        return exit_status;
    if (o.part == STATUS_HISTORY)
        return status_history(&t, &o, argv[count - 1]);
    t.access.namespace = speaker_namespace(&t);
    if (o.part == STATUS_BGP)
        return show_cluster(
            &(struct cli_options){.access = t.access, .plan.lb_class = "", .json = o.json},
            STATUS_BGP);
    return flags_usage_error("status",
                             "this subcommand queries one speaker. Select it with --node.");
}

int cli_status(int argc, char **argv)
{
    if (flags_has(argc, argv, "node"))
        return status_node(argc, argv);
    if (flags_has(argc, argv, "control-socket")) {
        const struct flag added_by_plugin = {"cluster", FLAG_BOOL, .value = &(bool){false}};

        return status_here(flags_extract(&added_by_plugin, 1, argc, argv), argv);
    }
    if (!flags_has(argc, argv, "cluster") && !flags_has(argc, argv, "kubeconfig") &&
        !flags_has(argc, argv, "context") && !flags_has(argc, argv, "metallb-namespace") &&
        !flags_has(argc, argv, "namespace,n"))
        return status_here(argc, argv);
    if (has_subcommand(argc, argv))
        return status_of_speakers(argc, argv);
    return cli_command_run(&status_command, argc, argv);
}
