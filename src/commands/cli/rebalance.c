/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb rebalance`: spreads addresses with steady placement evenly over the nodes. */
#include "base/mono.h"
#include "base/text.h"
#include "cli/input.h"
#include "cli/print.h"
#include "cli/sync_api.h"
#include "kube/kube_api.h"
#include "plan/plan_place.h"

#include <errno.h>
#include <stdio.h>

static const char rebalance_help[] =
    "Usage: steellb rebalance [OPTION]...\n"
    "Show the fewest moves that spread IPs evenly across the eligible nodes.\n"
    "\n"
    "This applies to L2Advertisements annotated with `steellb.io/placement: steady`. Their IPs do not\n"
    "move automatically when a node joins or returns.\n"
    "\n"
    "      --apply               Move the IPs one at a time.\n" HELP_FILES HELP_CLUSTER
        HELP_METALLB HELP_OUTPUT "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  The moves were shown or completed.\n"
    "    1  A move failed, or the configuration has errors.\n"
    "    2  The command line is invalid, or reading the input or writing the output failed.\n";

#define LOOK_NS (100 * NS_PER_MS)
#define PATIENCE_NS (30 * NS_PER_SEC)

/* --- the plan --- */

struct moves {
    const struct plan *plan;
    struct arena *arena;
    struct placed *placed;
    struct placement_move *items;
    size_t count, placed_count;
    json_t *listed; /* for -o json: the moves so far; else NULL */
};

static void find_moves(struct moves *m, struct plan *plan)
{
    struct placement p = plan_place(plan);

    m->plan = plan;
    m->placed = arena_calloc(m->arena, plan->count, sizeof(*m->placed));
    for (size_t i = 0; i < plan->count; i++) {
        const struct decide_service *s = &plan->services[i];

        if (s->home != NULL)
            m->placed[m->placed_count++] =
                (struct placed){s, snapshot_node_index(plan->cfg, s->home)};
    }
    m->items = placement_even(&p, m->placed, m->placed_count, m->arena, &m->count);
}

static const struct decide_service *service_of(const struct moves *m, size_t i)
{
    return m->placed[m->items[i].service].service;
}

static void print_move(const struct moves *m, size_t i)
{
    const struct decide_service *s = service_of(m, i);
    const struct string_list *nodes = &m->plan->cfg->nodes;

    if (m->listed != NULL) {
        json_array_append_new(
            m->listed,
            json_pack("{s:s, s:s, s:s, s:s, s:s}", "namespace", s->service->meta.namespace, "name",
                      s->service->meta.name, "address", ip_format(s->addrs[0]).s, "from",
                      nodes->items[m->items[i].from], "to", nodes->items[m->items[i].to]));
        return;
    }
    printf("%s/%s  %s  %s -> %s\n", s->service->meta.namespace, s->service->meta.name,
           ip_format(s->addrs[0]).s, nodes->items[m->items[i].from], nodes->items[m->items[i].to]);
    fflush(stdout);
}

/* --- moving --- */

static int write_home(struct sync_api *api, const struct meta *service, const char *node,
                      struct err *err)
{
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_SERVICE, service->namespace, service->name, NULL);
    json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", ANNOTATION_HOME, node),
           *written;
    int r = sync_api_patch(api, path, patch, &written, err);

    json_decref(patch);
    if (r == 0)
        json_decref(written);
    return r;
}

struct search {
    const char *node;
    bool is_found;
};

static void look(void *arg, json_t *status)
{
    struct search *s = arg;
    const json_t *labels = json_object_get(json_object_get(status, "metadata"), "labels");

    if (str_eq(json_string_value(json_object_get(labels, LABEL_STATUS_NODE)), s->node))
        s->is_found = true;
}

static int await(struct sync_api *api, const struct plan *p, const struct meta *service,
                 const char *node, struct err *err)
{
    CLEANUP(text_done) struct text path = {0};
    CLEANUP(xfreep) char *base = kube_path(OBJ_SERVICE_L2_STATUS, p->namespace, NULL, NULL);
    CLEANUP(xfreep)
    char *labels = xasprintf(LABEL_STATUS_SERVICE "=%s," LABEL_STATUS_NAMESPACE "=%s",
                             service->name, service->namespace);
    struct mono until = mono_add(mono_now(), PATIENCE_NS);
    struct search s = {.node = node};

    text_add(&path, base);
    kube_path_add(&path, "labelSelector", labels);
    while (!s.is_found) {
        int r = sync_api_each(api, text_str(&path), look, &s, err);

        if (r < 0)
            return r;
        if (!s.is_found && mono_before(until, mono_now()))
            return err_set(err, -ETIMEDOUT, "node %s does not announce it after 30 s", node);
        if (!s.is_found)
            sync_api_pause(api, LOOK_NS);
    }
    return 0;
}

static int apply(const struct moves *m, const struct cli_options *o, struct err *err)
{
    CLEANUP(sync_api_closep) struct sync_api *api = NULL;
    int r = sync_api_open(&api, &o->access, err);

    if (r == 0)
        sync_api_name_cluster(api, "rebalance");
    for (size_t i = 0; i < m->count && r == 0; i++) {
        const struct meta *service = &service_of(m, i)->service->meta;
        const char *node = m->plan->cfg->nodes.items[m->items[i].to];

        print_move(m, i);
        r = write_home(api, service, node, err);
        if (r == 0)
            r = await(api, m->plan, service, node, err);
    }
    return r;
}

/* --- the command --- */

static int rebalance_plan(struct plan *p, const struct cli_options *o)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct moves m = {.arena = a, .listed = o->json ? json_array() : NULL};

    find_moves(&m, p);
    if (m.count == 0 && !o->json)
        printf(m.placed_count == 0 ? "no address stays in place\n" : "nothing to move\n");
    if (m.count > 0 && o->apply && apply(&m, o, &err) < 0)
        fprintf(stderr, "steellb rebalance: %s\n", err_text(&err));
    for (size_t i = 0; i < m.count && !o->apply; i++)
        print_move(&m, i);
    if (o->json) {
        report_json_dump_take(stdout, json_pack("{s:s, s:i, s:o}", "kind", "Rebalance", "version",
                                                1, "moves", m.listed));
        fputs("\n", stdout);
    }
    return err.code < 0 ? CLI_FAULTS : CLI_OK;
}

static int rebalance(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    const struct input *in;

    if (o->apply && o->files.count > 0)
        return flags_usage_error("rebalance", "--apply moves addresses of a cluster, not of files");
    in = question_read(&q, o, &err);
    if (in == NULL) {
        fprintf(stderr, "steellb rebalance: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    if (in->plan->cfg == NULL) {
        fprintf(stderr,
                "steellb rebalance: the configuration has faults; 'steellb check' shows them\n");
        return CLI_FAULTS;
    }
    return rebalance_plan(in->plan, o);
}

static const struct command rebalance_command = {
    .name = "rebalance",
    .help = rebalance_help,
    .run = rebalance,
    .takes_files = true,
    .takes_apply = true,
};

int cli_rebalance(int argc, char **argv)
{
    return cli_command_run(&rebalance_command, argc, argv);
}
