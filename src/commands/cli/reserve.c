/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb reserve`: the annotation that reserves the addresses which Services have now. */
#include "base/text.h"
#include "cli/input.h"
#include "cli/print.h"
#include "cli/sync_api.h"
#include "kube/kube_api.h"
#include "model/json_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char reserve_help[] =
    "Usage: steellb reserve [OPTION]...\n"
    "Print a steellb.io/reserve annotation for each IPAddressPool, so that a recreated Service gets its\n"
    "current IP back. Existing reservations are kept.\n"
    "\n"
    "Copy the annotation into the pool's manifest, or use --apply.\n"
    "\n"
    "      --apply               Annotate the pools in the cluster.\n"
    "      --all                 Include every Service. This is the default.\n" HELP_FILES
        HELP_CLUSTER HELP_METALLB HELP_OUTPUT "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  The annotations were printed.\n"
    "    1  A write failed, or the configuration has errors.\n"
    "    2  The command line is invalid, or reading the input or writing the output failed.\n";

/* A reservation of a pool: in use, or listed in its annotation. */
struct line {
    struct ip ip;
    const char *service;
};

static int line_cmp(const void *a, const void *b)
{
    const struct line *x = a, *y = b;
    int c = ip_cmp(x->ip, y->ip);

    return c != 0 ? c : strcmp(x->service, y->service);
}

struct lines {
    struct line *items; /* in the arena */
    size_t count;
    struct map taken; /* "family namespace/name", and addresses in use */
};

static void add_in_use(struct lines *l, const struct plan *plan, const struct pool *p,
                       struct arena *a)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct ipam_verdict *v = &plan->allocations[i].verdict;
        const struct object *o = plan->allocations[i].service;

        for (size_t k = 0; v->pool == p && p->from_nodes == NULL && k < v->addr_count; k++) {
            struct line *line = &l->items[l->count++];
            const char *ip = arena_strdup(a, ip_format(v->addrs[k]).s);

            *line = (struct line){v->addrs[k],
                                  arena_printf(a, "%s/%s", o->meta.namespace, part_service(o))};
            (void)map_put_str(&l->taken, ip, line);
            (void)map_put_str(&l->taken,
                              arena_printf(a, "%d %s", v->addrs[k].family, line->service), line);
        }
    }
}

/* Adds the pool's existing reservations, unless the address is in use or the Service has an address
 * of that family: current assignments take precedence. */
static void add_listed(struct lines *l, const struct pool *p, struct arena *a)
{
    for (size_t i = 0; i < p->reserved_count; i++) {
        const struct reservation *r = &p->reserved[i];
        const char *service = arena_printf(a, "%d %s", r->ip.family, r->service);

        if (map_find_str(&l->taken, ip_format(r->ip).s) == NULL &&
            map_find_str(&l->taken, service) == NULL)
            l->items[l->count++] = (struct line){r->ip, r->service};
    }
}

static json_t *pool_json(const struct plan *plan, const struct pool *p, const struct lines *l)
{
    CLEANUP(text_done) struct text t = {0};

    for (size_t i = 0; i < l->count; i++)
        text_printf(&t, "%s%s=%s", i > 0 ? "\n" : "", ip_format(l->items[i].ip).s,
                    l->items[i].service);
    return json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s}}}", "apiVersion", "metallb.io/v1beta1",
                     "kind", "IPAddressPool", "metadata", "name", p->name, "namespace",
                     plan->namespace, "annotations", ANNOTATION_RESERVE, text_str(&t));
}

static void add_pool(json_t *pools, const struct plan *plan, const struct pool *p)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct lines l = {.items = arena_calloc(a, IPAM_MAX_ADDRS * plan->count + p->reserved_count,
                                            sizeof(*l.items))};

    add_in_use(&l, plan, p, a);
    add_listed(&l, p, a);
    map_done(&l.taken);
    if (l.count == 0)
        return;
    qsort(l.items, l.count, sizeof(*l.items), line_cmp);
    json_array_append_new(pools, pool_json(plan, p, &l));
}

static void print_member(const char *indent, const char *key, const json_t *value)
{
    CLEANUP(xfreep) char *text = json_dumps(value, JSON_ENCODE_ANY); /* which is YAML, too */

    if (text != NULL)
        printf("%s%s: %s\n", indent, key, text);
}

static void print_yaml(const json_t *pool)
{
    const json_t *meta = json_object_get(pool, "metadata");
    json_t *annotations = json_object_get(meta, "annotations"), *value;
    const char *key, *rest = json_member_text(annotations, ANNOTATION_RESERVE);

    printf("---\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata:\n  name: %s\n"
           "  namespace: %s\n  annotations:\n    " ANNOTATION_RESERVE ": |-\n",
           json_member_text(meta, "name"), json_member_text(meta, "namespace"));
    for (size_t len; *rest != '\0'; rest += len + (rest[len] == '\n')) {
        len = strcspn(rest, "\n");
        printf("      %.*s\n", (int)len, rest);
    }
    json_object_foreach(annotations, key, value)
    {
        if (!str_eq(key, ANNOTATION_RESERVE))
            print_member("    ", key, value);
    }
    print_member("  ", "labels", json_object_get(meta, "labels"));
    print_member("", "spec", json_object_get(pool, "spec"));
}

/* --- the pools of a cluster --- */

static char *path_of(const json_t *pool)
{
    const json_t *meta = json_object_get(pool, "metadata");

    return kube_path(OBJ_IP_ADDRESS_POOL, json_member_text(meta, "namespace"),
                     json_member_text(meta, "name"), NULL);
}

/* Copies the labels or annotations that `fields`, a set of managed fields, has. */
static void copy_managed(json_t *meta, const json_t *live, const json_t *fields, const char *kind)
{
    CLEANUP(xfreep) char *set = xasprintf("f:%s", kind);
    const json_t *managed = json_object_get(json_object_get(fields, "f:metadata"), set);
    json_t *now = json_object_get(json_object_get(live, "metadata"), kind), *value;
    const char *key;

    json_object_foreach(now, key, value)
    {
        CLEANUP(xfreep) char *field = xasprintf("f:%s", key);

        if (str_eq(key, ANNOTATION_RESERVE) || json_object_get(managed, field) == NULL)
            continue;
        if (json_object_get(meta, kind) == NULL)
            json_object_set_new(meta, kind, json_object());
        json_object_set(json_object_get(meta, kind), key, value);
    }
}

/* `kubectl apply --server-side --field-manager=steellb-reserve` takes over the fields of an earlier
 * `kubectl apply`, and removes those that its input lacks. So they are printed, too. */
static void copy_applied(json_t *pool, const json_t *live)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(json_object_get(live, "metadata"), "managedFields"), i,
                       entry)
    {
        const char *manager = json_member_text(entry, "manager");
        const json_t *fields = json_object_get(entry, "fieldsV1");

        if (!str_eq(manager, "kubectl-client-side-apply") && !str_eq(manager, "steellb-reserve"))
            continue;
        copy_managed(json_object_get(pool, "metadata"), live, fields, "annotations");
        copy_managed(json_object_get(pool, "metadata"), live, fields, "labels");
        if (json_object_get(fields, "f:spec") != NULL)
            json_object_set(pool, "spec", json_object_get(live, "spec"));
    }
}

static int add_applied(json_t *pools, const struct cluster_access *access, struct err *err)
{
    CLEANUP(sync_api_closep) struct sync_api *api = NULL;
    int r = sync_api_open(&api, access, err);

    for (size_t i = 0; r == 0 && i < json_array_size(pools); i++) {
        json_t *pool = json_array_get(pools, i), *live = NULL;
        CLEANUP(xfreep) char *path = path_of(pool);

        r = sync_api_get(api, path, &live, err);
        copy_applied(pool, live);
        json_decref(live);
    }
    return r;
}

/* A merge patch, which leaves the other fields and their managers alone. */
static int apply(const json_t *pools, const struct cluster_access *access, struct err *err)
{
    CLEANUP(sync_api_closep) struct sync_api *api = NULL;
    int r = sync_api_open(&api, access, err);

    if (r == 0)
        sync_api_name_cluster(api, "reserve");
    for (size_t i = 0; r == 0 && i < json_array_size(pools); i++) {
        const json_t *pool = json_array_get(pools, i);
        const char *name = json_member_text(json_object_get(pool, "metadata"), "name");
        CLEANUP(xfreep) char *path = path_of(pool);
        json_t *written = NULL;

        r = sync_api_patch(api, path, pool, &written, err);
        json_decref(written);
        if (r < 0)
            return err_wrap(err, "IPAddressPool %s", name);
    }
    return r;
}

static int reserve_pools(const struct plan *p, const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    json_t *pools = json_array();

    for (size_t i = 0; i < p->cfg->pool_count; i++)
        add_pool(pools, p, &p->cfg->pools[i]);
    if (o->apply)
        (void)apply(pools, &o->access, &err); /* `err` has the result */
    else if (p->is_cluster && o->files.count == 0)
        (void)add_applied(pools, &o->access, &err);
    if (err.code < 0)
        fprintf(stderr, "steellb reserve: %s\n", err_text(&err));
    for (size_t i = 0; !o->json && i < json_array_size(pools); i++)
        print_yaml(json_array_get(pools, i));
    if (o->json) {
        report_json_dump_take(stdout, json_pack("{s:s, s:s, s:O}", "apiVersion", "v1", "kind",
                                                "List", "items", pools));
        fputs("\n", stdout);
    }
    json_decref(pools);
    return err.code < 0 ? CLI_FAULTS : CLI_OK;
}

static int reserve(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    const struct input *in = question_read(&q, o, &err);

    if (o->apply && o->files.count > 0)
        return flags_usage_error("reserve", "--apply changes the pools of a cluster, not of files");
    if (in == NULL) {
        fprintf(stderr, "steellb reserve: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    if (in->plan->cfg == NULL) {
        fprintf(stderr,
                "steellb reserve: the configuration has faults; 'steellb check' shows them\n");
        return CLI_FAULTS;
    }
    return reserve_pools(in->plan, o);
}

static const struct command reserve_command = {
    .name = "reserve",
    .help = reserve_help,
    .run = reserve,
    .takes_files = true,
    .takes_apply = true,
};

int cli_reserve(int argc, char **argv)
{
    return cli_command_run(&reserve_command, argc, argv);
}
