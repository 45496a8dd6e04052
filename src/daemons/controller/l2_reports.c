/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/l2_reports.h"

#include "base/map.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"

#include <stdlib.h>
#include <string.h>

/*
 * A node that was cut off has announced every address, and its reports arrive when it is back. The
 * real owner deletes them at once. So a report counts only when it has been the only one this long.
 */
#define SETTLE_NS (2 * NS_PER_SEC)
#define SETTLE_CHECK_NS (250 * NS_PER_MS)

/* A ServiceL2Status. */
struct report {
    struct report *next;
    char *name, *node; /* owned */
    char *instead_of;  /* the home that the node stands in for; owned; NULL: none */
};

/* The nodes that report that they announce a Service. */
struct reports {
    struct l2_reports *owner;
    struct report *newest; /* owned */
    struct mono changed;
    bool is_settled;          /* SETTLE_NS have passed since then */
    bool is_confirmed;        /* after that, the API server still had the newest one */
    struct kube_fetch *fetch; /* which asks for it */
    char service[];
};

struct l2_reports {
    struct l2_reports_options options;
    struct map services; /* "namespace/name" -> struct reports, owned */
    struct timer settle;
};

static char *key_of_status(const struct meta *m)
{
    const char *name = label_find(&m->labels, LABEL_STATUS_SERVICE);
    const char *namespace = label_find(&m->labels, LABEL_STATUS_NAMESPACE);

    return name != NULL && namespace != NULL ? xasprintf("%s/%s", namespace, name) : NULL;
}

static void report_del(struct report **at)
{
    struct report *r = *at;

    *at = r->next;
    free(r->name);
    free(r->node);
    free(r->instead_of);
    free(r);
}

static void unsettle(struct reports *all)
{
    if (all->fetch != NULL)
        kube_fetch_cancel(TAKE(all->fetch));
    all->changed = mono_now();
    all->is_settled = all->is_confirmed = false;
}

static void reports_del(struct l2_reports *r, struct reports *all)
{
    (void)map_del_str(&r->services, all->service); /* which is `all` */
    unsettle(all);
    while (all->newest != NULL)
        report_del(&all->newest);
    free(all);
}

static struct reports *reports_get(struct l2_reports *r, const char *key)
{
    struct reports *all = map_find_str(&r->services, key);
    size_t size = strlen(key) + 1;

    if (all != NULL)
        return all;
    all = xcalloc(1, sizeof(*all) + size);
    all->owner = r;
    memcpy(all->service, key, size);
    (void)map_put_str(&r->services, all->service, all);
    return all;
}

static void settle_later(struct l2_reports *r)
{
    if (!timer_is_pending(&r->settle))
        timer_in(&r->settle, SETTLE_CHECK_NS);
}

static void on_settle(void *arg)
{
    struct l2_reports *r = arg;
    struct mono now = mono_now();

    MAP_EACH (&r->services, e) {
        struct reports *all = e->value;

        if (all->is_settled)
            continue;
        all->is_settled = mono_sub(now, all->changed) >= SETTLE_NS;
        if (!all->is_settled)
            settle_later(r);
        else
            r->options.settled(r->options.arg, all->service);
    }
}

/* Ignores updates: the labels and the annotation of a status do not change after its creation. */
void l2_reports_on_change(struct l2_reports *r, const struct kube_change *c)
{
    const struct meta *m = c->after != NULL ? &c->after->meta : &c->before->meta;
    CLEANUP(xfreep) char *key = key_of_status(m);
    const char *node = label_find(&m->labels, LABEL_STATUS_NODE);
    const char *instead_of = label_find(&m->annotations, ANNOTATION_INSTEAD_OF);
    struct reports *all;
    struct report **at;

    if (key == NULL || node == NULL || (c->after != NULL && c->before != NULL))
        return;
    all = reports_get(r, key);
    unsettle(all);
    settle_later(r);
    if (c->after != NULL) {
        struct report *one = xcalloc(1, sizeof(*one));

        *one = (struct report){all->newest, xstrdup(m->name), xstrdup(node),
                               instead_of != NULL ? xstrdup(instead_of) : NULL};
        all->newest = one;
        return;
    }
    for (at = &all->newest; *at != NULL && !str_eq((*at)->name, m->name);)
        at = &(*at)->next;
    if (*at != NULL)
        report_del(at);
    if (all->newest == NULL)
        reports_del(r, all);
}

const char *l2_reports_newest(const struct l2_reports *r, const char *service)
{
    const struct reports *all = map_find_str(&r->services, service);

    return all != NULL ? all->newest->node : NULL;
}

static void on_confirmation(void *arg, const struct kube_reply *reply)
{
    struct reports *all = arg;
    struct l2_reports *r = all->owner;

    all->fetch = NULL;
    if (reply->code == 0 && reply->status == 200) {
        all->is_confirmed = true;
        r->options.settled(r->options.arg, all->service);
    } else if (reply->status != 404) { /* else the watch will bring the deletion */
        unsettle(all);
        settle_later(r);
    }
}

/* The watch may be late, or cut off without notice. A home that named the node of a report which is
 * gone would move the address back to that node. */
static void confirm(struct reports *all)
{
    const struct cluster *c = all->owner->options.cluster;
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_SERVICE_L2_STATUS, c->namespace, all->newest->name, NULL);
    const struct kube_request get = {.method = "GET", .path = path};

    all->fetch = kube_fetch_start(c->client, &get, on_confirmation, all);
}

const char *l2_reports_stand_in(struct l2_reports *r, const char *service, const char *home,
                                bool is_node)
{
    struct reports *all = map_find_str(&r->services, service);
    struct report *only = all != NULL && all->newest->next == NULL ? all->newest : NULL;

    if (only == NULL)
        return NULL;
    if (str_eq(only->node, home)) {
        free(TAKE(only->instead_of)); /* it has become the home, and may be sent back by an edit */
        return NULL;
    }
    if (!all->is_settled || (is_node && !str_eq(only->instead_of, home)))
        return NULL;
    if (!all->is_confirmed && all->fetch == NULL)
        confirm(all);
    return all->is_confirmed ? only->node : NULL;
}

struct l2_reports *l2_reports_new(const struct l2_reports_options *options)
{
    struct l2_reports *r = xcalloc(1, sizeof(*r));

    r->options = *options;
    timer_init(&r->settle, options->cluster->base, LOOP_PRIORITY_USUAL, on_settle, r);
    return r;
}

struct l2_reports *l2_reports_free(struct l2_reports *r)
{
    if (r == NULL)
        return NULL;
    timer_stop(&r->settle);
    MAP_EACH (&r->services, e)
        reports_del(r, e->value);
    map_done(&r->services);
    free(r);
    return NULL;
}
