/* SPDX-License-Identifier: Apache-2.0 */
#include "migrate/migrate.h"

#include "cli/print.h"
#include "migrate/move.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static const struct source {
    const char *name;
    void (*read)(struct move *m);
    void (*add_last_steps)(struct move *m);
} sources[] = {
    {"kube-vip", move_read_kube_vip, NULL},
    {"cilium", move_read_cilium, NULL},
    {"external-ips", move_read_external_ips, move_end_external_ips},
};

static const struct source *source_find(const char *from)
{
    for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
        if (str_eq(sources[i].name, from))
            return &sources[i];
    }
    return NULL;
}

bool adopt_from_is_known(const char *from)
{
    return source_find(from) != NULL;
}

static void find_installation(struct move *m)
{
    const struct object_list pods = store_list(m->in->manifest.store, OBJ_POD);
    const struct object_list nodes = store_list(m->in->manifest.store, OBJ_NODE);

    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (!decide_pod_runs(o, m->in->namespace, "speaker"))
            continue;
        m->is_installed = true;
        if (!str_empty(o->pod.node))
            json_object_set_new(m->speakers, o->pod.node, json_true());
    }
    if (m->is_installed) {
        m->ignores_exclude_lb = m->in->plan->world.ignore_exclude_lb;
        return;
    }
    /* kubeadm labels the nodes of the control plane, which may be the ones that announce now. */
    for (size_t i = 0; i < nodes.count; i++)
        m->ignores_exclude_lb |= nodes.items[i]->node.exclude_from_lb;
}

/*
 * The steps remove what the readers need, so those that remain cannot be printed. A move from
 * externalIPs can be repeated: each Service keeps the field until its last step.
 */
static bool has_begun(const struct move *m)
{
    const struct object_list pools = store_list(m->in->manifest.store, OBJ_IP_ADDRESS_POOL);
    const char *prefix = arena_printf(m->arena, "%s-", m->from);

    for (size_t i = 0; !str_eq(m->from, "external-ips") && i < pools.count; i++) {
        const struct object *o = pools.items[i];

        if (strncmp(o->meta.name, prefix, strlen(prefix)) != 0 ||
            (label_find(&o->meta.annotations, ANNOTATION_RESERVE) == NULL &&
             o->pool.auto_assign != TRI_FALSE))
            continue;
        fprintf(stderr,
                "steellb adopt: the move from %s has begun or is done: pool %s exists.\n"
                "Go on with the steps in " MOVE_FILE ", from \"Apply this file\". Do not delete "
                "the pools.\nWithout that file, see \"If the file is lost\" in docs/move-in.md.\n",
                m->from, o->meta.name);
        return true;
    }
    return false;
}

/* A plan without some objects would promise too much. */
NODISCARD static int check_permissions(const struct input *in, struct err *err)
{
    static const enum object_kind needed[] = {OBJ_SERVICE,   OBJ_ENDPOINT_SLICE,  OBJ_NODE,
                                              OBJ_NAMESPACE, OBJ_IP_ADDRESS_POOL, OBJ_BGP_PEER};

    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        if (in->is_refused[needed[i]])
            return err_set(err, -EACCES, "objects of kind %s may not be listed, and are needed",
                           object_kind_name(needed[i]));
    }
    return 0;
}

static int conclude(struct move *m, const struct source *source,
                    const struct cluster_access *access, bool is_forced)
{
    CLEANUP(move_trial_done) struct move_trial trial = {0};
    bool is_barred;

    move_fit_services(m);
    move_fit_pools(m);
    move_fit_nodes(m);
    move_try(&trial, m, m->objects);
    move_verify(m, trial.plan);
    is_barred = trial.plan->cfg == NULL;
    if (is_barred || (json_object_size(m->losses) > 0 && !is_forced)) {
        move_print_findings(m, stderr, "");
        fputs(is_barred
                  ? "steellb adopt: no steps are printed, not even with --force: mend this first\n"
                  : "steellb adopt: something would be lost; --force prints the objects and steps "
                    "nevertheless\n",
              stderr);
        return m->disturbs ? CLI_DISTURBS : CLI_FAULTS;
    }
    move_add_steps(m, trial.plan, access);
    if (source->add_last_steps != NULL)
        source->add_last_steps(m);
    move_print(m);
    return term_finish(stdout);
}

int adopt_from(const char *from, const struct cluster_access *access, bool is_forced)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};
    CLEANUP(sync_api_closep) struct sync_api *api = NULL;
    CLEANUP(move_done) struct move m = {.from = from, .in = &in, .err = &err};
    const struct source *source = source_find(from);
    int r = input_read_cluster(&in, access, &(struct plan_options){.lb_class = ""}, &err);

    assert(source != NULL);
    move_init(&m);
    if (r == 0)
        r = check_permissions(&in, &err);
    if (r == 0 && has_begun(&m))
        return CLI_FAULTS;
    if (r == 0)
        r = sync_api_open(&api, access, &err);
    if (r == 0) {
        m.api = api;
        m.all_services = move_list(&m, "/api/v1/services");
        m.all_nodes = move_list(&m, "/api/v1/nodes");
        find_installation(&m);
        source->read(&m);
    }
    if (r < 0 || err.code < 0) {
        fprintf(stderr, "steellb adopt: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    if (m.services.count + m.pools.count + json_object_size(m.losses) > 0)
        return conclude(&m, source, access, is_forced);
    move_print_findings(&m, stdout, "# ");
    printf("# No Service has an address from %s: there is nothing to move.\n", from);
    return CLI_OK;
}
