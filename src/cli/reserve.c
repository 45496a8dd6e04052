/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb reserve`: the annotation that reserves the addresses which Services have now. */
#include "base/text.h"
#include "cli/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char reserve_help[] =
    "Usage: steellb reserve [OPTION]...\n"
    "Prints an annotation for each IPAddressPool that reserves the addresses in use for their Services,\n"
    "so that a Service that is deleted and created again has its address again. Put it into the pool's\n"
    "manifest, or apply it to the cluster:\n\n"
    "  kubectl steellb reserve | kubectl apply --server-side --field-manager=steellb-reserve -f -\n\n"
    "Existing reservations are kept.\n\n"
    "      --all                 every Service; this is the default\n" HELP_FILES HELP_CLUSTER
        HELP_METALLB "\n"
    "Exit status: 0, 1 when the configuration has faults, 2 when the input cannot be read.\n";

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

static void add_in_use(struct lines *l, const struct plan *e, const struct pool *p, struct arena *a)
{
    for (size_t i = 0; i < e->count; i++) {
        const struct ipam_verdict *v = &e->allocations[i].verdict;
        const struct object *o = e->allocations[i].service;

        for (size_t k = 0; v->pool == p && k < v->addr_count; k++) {
            struct line *line = &l->items[l->count++];
            const char *ip = arena_strdup(a, ip_format(v->addrs[k]).s);

            *line = (struct line){v->addrs[k],
                                  arena_printf(a, "%s/%s", o->meta.namespace, several_service(o))};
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

static void print_pool(const struct plan *e, const struct pool *p)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct lines l = {
        .items = arena_calloc(a, IPAM_MAX_ADDRS * e->count + p->reserved_count, sizeof(*l.items))};

    add_in_use(&l, e, p, a);
    add_listed(&l, p, a);
    map_done(&l.taken);
    if (l.count == 0)
        return;
    qsort(l.items, l.count, sizeof(*l.items), line_cmp);
    printf("---\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata:\n  name: %s\n"
           "  namespace: %s\n  annotations:\n    " ANNOTATION_RESERVE ": |-\n",
           p->name, e->namespace);
    for (size_t i = 0; i < l.count; i++)
        printf("      %s=%s\n", ip_format(l.items[i].ip).s, l.items[i].service);
}

static int reserve(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    const struct input *in = question_read(&q, o, &err);

    if (o->json)
        return cli_usage_error("reserve", "the output is YAML");
    if (in == NULL) {
        fprintf(stderr, "steellb reserve: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    if (in->plan->cfg == NULL) {
        fprintf(stderr,
                "steellb reserve: the configuration has faults; 'steellb check' shows them\n");
        return CLI_FAULTS;
    }
    for (size_t i = 0; i < in->plan->cfg->pool_count; i++)
        print_pool(in->plan, &in->plan->cfg->pools[i]);
    return CLI_OK;
}

static const struct command reserve_command = {
    .name = "reserve",
    .help = reserve_help,
    .run = reserve,
    .takes_files = true,
};

int cli_reserve(int argc, char **argv)
{
    return cli_command_run(&reserve_command, argc, argv);
}
