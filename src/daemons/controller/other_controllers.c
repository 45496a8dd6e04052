/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/other_controllers.h"

#include "base/log.h"
#include "base/map.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "kube/kube_repair.h"
#include "model/status_writer.h"

#include <stdlib.h>
#include <string.h>

enum {
    MANUAL_CHANGES = 2, /* these are not reported */
    FREE_REPLIES = 20,  /* a rollout can cause a burst of writes that look like replies */
    DOUBLINGS = 8,
    SWEEP_AT_FIRST = 64,
};
#define FIRST_PAUSE_NS NS_PER_SEC
#define REPLY_NS (250 * NS_PER_MS) /* a change this soon after our write is a reply to it */
#define QUIET_NS (60 * NS_PER_SEC)
#define REPEAT_NS (1800 * NS_PER_SEC) /* an Event lasts an hour, and `explain` looks for it */

struct other_controller {
    struct other_controllers *owner;
    unsigned changes; /* since the last quiet period */
    unsigned replies; /* changes in a row that have followed our write at once */
    struct mono last, reported;
    bool is_servicelb;     /* it writes when endpoints change, and never in reply to us */
    bool is_asking;        /* reading the Service for the manager's name */
    char *namespace, *uid; /* owned */
    const char *name;
    char key[];
};

struct other_controllers {
    struct other_controllers_options options;
    struct map by_key;
    size_t sweep_at; /* number of entries */
};

struct other_controllers *other_controllers_new(const struct other_controllers_options *options)
{
    struct other_controllers *r = xcalloc(1, sizeof(*r));

    r->options = *options;
    r->sweep_at = SWEEP_AT_FIRST;
    return r;
}

static void other_controller_free(struct other_controller *v)
{
    if (v->is_asking)
        kube_writer_forget(v->owner->options.writer, v);
    free(v->namespace);
    free(v->uid);
    free(v);
}

struct other_controllers *other_controllers_free(struct other_controllers *r)
{
    if (r == NULL)
        return NULL;
    MAP_EACH (&r->by_key, e)
        other_controller_free(e->value);
    map_done(&r->by_key);
    free(r);
    return NULL;
}

/* --- delays --- */

static int64_t pause_of(const struct other_controller *v)
{
    unsigned doublings;

    if (v->replies <= FREE_REPLIES)
        return 0;
    if (v->is_servicelb)
        return REPLY_NS;
    doublings = v->replies - FREE_REPLIES - 1;
    return FIRST_PAUSE_NS << (doublings < DOUBLINGS ? doublings : DOUBLINGS);
}

/* True when our last write has not been overwritten for a while. */
static bool is_quiet(const struct other_controller *v, struct mono now)
{
    return mono_sub(now, v->last) > 2 * pause_of(v) + QUIET_NS;
}

static struct other_controller *other_controller_find(const struct other_controllers *r,
                                                      const struct object *service)
{
    CLEANUP(xfreep) char *key = object_key(service);

    return map_find_str(&r->by_key, key);
}

int64_t other_controllers_pause(const struct other_controllers *r, const struct object *service)
{
    const struct other_controller *v =
        r->by_key.count > 0 ? other_controller_find(r, service) : NULL;

    return v != NULL && str_eq(v->uid, service->meta.uid) ? pause_of(v) : 0;
}

/* --- the other controller --- */

static void report(const struct other_controller *v, const char *who)
{
    const struct other_controllers_options *o = &v->owner->options;
    const struct object *service = store_find(o->store, OBJ_SERVICE, v->namespace, v->name);
    CLEANUP(xfreep) char *other = who != NULL ? xasprintf("\"%s\"", who) : NULL;

    if (service == NULL)
        return;
    log_warn("another controller writes the addresses of a service", F_S("service", v->key),
             F_S("manager", who != NULL ? who : "unknown"));
    kube_event(o->events, service, KUBE_EVENT_WARNING, "StatusConflict",
               "%s also writes the addresses of this Service. On k3s, use --disable=servicelb. "
               "Otherwise turn it off, or select one controller with spec.loadBalancerClass",
               other != NULL ? other : "Another controller");
}

static void on_read(void *arg, const struct kube_reply *reply)
{
    struct other_controller *v = arg;
    json_t *document = kube_repair_load(reply->bytes, reply->len, 0, NULL);
    const char *who = service_status_writer(document);

    v->is_asking = false;
    v->is_servicelb = who != NULL && (strncmp(who, "k3s", 3) == 0 || strncmp(who, "rke2", 4) == 0);
    report(v, who);
    json_decref(document);
}

/* Reads the Service, since the store does not keep managedFields. */
static void ask(struct other_controller *v)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_SERVICE, v->namespace, v->name, NULL);
    const struct kube_request get = {.method = "GET", .path = path};

    v->is_asking = true;
    kube_writer_send(v->owner->options.writer, path, &get, on_read, v);
}

/* --- overwritten Services --- */

static void sweep(struct other_controllers *r, struct mono now)
{
    if (r->by_key.count < r->sweep_at)
        return;
    MAP_EACH (&r->by_key, e) {
        struct other_controller *v = e->value;

        if (!is_quiet(v, now) || v->is_asking)
            continue;
        map_del_str(&r->by_key, v->key);
        other_controller_free(v);
    }
    r->sweep_at = r->by_key.count < SWEEP_AT_FIRST / 2 ? SWEEP_AT_FIRST : 2 * r->by_key.count;
}

static struct other_controller *other_controller_get(struct other_controllers *r,
                                                     const struct object *service)
{
    struct other_controller *v = other_controller_find(r, service);
    size_t namespace_len = strlen(service->meta.namespace);
    size_t size = namespace_len + 1 + strlen(service->meta.name) + 1;

    if (v != NULL)
        return v;
    v = xcalloc(1, sizeof(*v) + size);
    v->owner = r;
    v->namespace = xstrdup(service->meta.namespace);
    v->uid = xstrdup("");
    memcpy(v->key, service->meta.namespace, namespace_len);
    v->key[namespace_len] = '/';
    memcpy(v->key + namespace_len + 1, service->meta.name, size - namespace_len - 1);
    v->name = v->key + namespace_len + 1;
    map_put_str(&r->by_key, v->key, v);
    return v;
}

void other_controllers_note(struct other_controllers *r, const struct object *service,
                            struct mono now)
{
    struct other_controller *v;

    sweep(r, now);
    v = other_controller_get(r, service);
    if (!str_eq(v->uid, service->meta.uid)) { /* a new Service with the same name */
        free(v->uid);
        v->uid = xstrdup(service->meta.uid);
        v->changes = 0;
    }
    if (v->changes > 0 && is_quiet(v, now))
        v->changes = 0;
    if (v->changes > 0 && mono_sub(now, v->last) <= pause_of(v) + REPLY_NS)
        v->replies++;
    else
        v->replies = 0;
    v->changes++;
    v->last = now;
    if (v->changes <= MANUAL_CHANGES || v->is_asking ||
        (v->changes > MANUAL_CHANGES + 1 && mono_sub(now, v->reported) < REPEAT_NS))
        return;
    v->reported = now;
    ask(v);
}
