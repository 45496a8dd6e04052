/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/memberlist_watch.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_watch.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* A user or an operator that replaces the Secret gets this long to create the new one. */
#define RESTORE_NS (2 * NS_PER_SEC)
#define RETRY_NS (10 * NS_PER_SEC)

struct memberlist_watch {
    struct memberlist_secret_options options;
    char *selector; /* owned */
    struct store *store;
    struct kube_watch *watch;
    json_t *data; /* of the last Secret; NULL: there is nothing to restore */
    struct timer timer;
    struct kube_fetch *fetch; /* NULL: none is running */
};

static void retry(struct memberlist_watch *m, const struct kube_reply *reply)
{
    log_error("cannot restore the deleted gossip Secret", F_S("secret", m->options.name),
              F_S("error", reply->text));
    timer_in(&m->timer, RETRY_NS);
}

static void on_created(void *arg, const struct kube_reply *reply)
{
    struct memberlist_watch *m = arg;

    m->fetch = NULL;
    if (reply->status != 201 && reply->status != 409) /* 409: another replica was faster */
        retry(m, reply);
}

static void create(struct memberlist_watch *m, const char *owner_uid)
{
    const struct memberlist_secret_options *o = &m->options;
    json_t *owner = json_pack("{s:s, s:s, s:s, s:s}", "apiVersion", "apps/v1", "kind", "Deployment",
                              "name", o->deployment, "uid", owner_uid);
    json_t *secret =
        json_pack("{s:s, s:s, s:{s:s, s:[o]}, s:O}", "apiVersion", "v1", "kind", "Secret",
                  "metadata", "name", o->name, "ownerReferences", owner, "data", m->data);
    CLEANUP(xfreep) char *path = kube_path(OBJ_SECRET, o->namespace, NULL, NULL);
    CLEANUP(xfreep) char *body = json_dumps(secret, JSON_COMPACT);
    const struct kube_request post = {
        .method = "POST", .path = path, .body = body, .body_len = strlen(body)};

    json_decref(secret);
    log_warn(
        "restoring the deleted gossip Secret with the same key; to rotate the key, edit the Secret",
        F_S("secret", o->name));
    m->fetch = kube_fetch_start(o->client, &post, on_created, m);
}

/* In an uninstallation, the Secret is deleted because its owner is. */
static void on_owner(void *arg, const struct kube_reply *reply)
{
    struct memberlist_watch *m = arg;
    json_t *owner = json_loadb(reply->bytes, reply->len, 0, NULL);
    const json_t *meta = json_object_get(owner, "metadata");
    const char *uid = json_string_value(json_object_get(meta, "uid"));

    m->fetch = NULL;
    if (uid != NULL && json_object_get(meta, "deletionTimestamp") == NULL)
        create(m, uid);
    else if (uid == NULL && reply->status != 404)
        retry(m, reply);
    json_decref(owner);
}

static void restore(void *arg)
{
    struct memberlist_watch *m = arg;
    const struct memberlist_secret_options *o = &m->options;
    CLEANUP(xfreep)
    char *path =
        xasprintf("/apis/apps/v1/namespaces/%s/deployments/%s", o->namespace, o->deployment);
    const struct kube_request get = {.method = "GET", .path = path};

    m->fetch = kube_fetch_start(o->client, &get, on_owner, m);
}

static void cancel(struct memberlist_watch *m)
{
    timer_stop(&m->timer);
    if (m->fetch != NULL)
        kube_fetch_cancel(TAKE(m->fetch));
}

/* Helm, Argo CD and secret operators mark their Secrets, and would not take back a copy. */
static bool is_managed_elsewhere(const struct memberlist_watch *m, const json_t *secret)
{
    const json_t *meta = json_object_get(secret, "metadata");
    const json_t *owner = json_array_get(json_object_get(meta, "ownerReferences"), 0);

    if (owner != NULL)
        return !str_eq(json_string_value(json_object_get(owner, "name")), m->options.deployment);
    return json_object_get(meta, "labels") != NULL || json_object_get(meta, "annotations") != NULL;
}

static void on_change(void *arg, const struct kube_change *change)
{
    struct memberlist_watch *m = arg;

    cancel(m);
    if (change->after != NULL) {
        json_t *secret = json_loadb(change->json, change->json_len, 0, NULL);

        json_decref(m->data);
        m->data =
            is_managed_elsewhere(m, secret) ? NULL : json_incref(json_object_get(secret, "data"));
        json_decref(secret);
    } else if (m->data != NULL) {
        timer_in(&m->timer, RESTORE_NS);
    }
}

static void on_synced(void *arg)
{
    const struct memberlist_watch *m = arg;

    log_debug("watching the gossip Secret", F_S("secret", m->options.name));
}

struct memberlist_watch *memberlist_watch_new(const struct memberlist_secret_options *options)
{
    struct memberlist_watch *m = xcalloc(1, sizeof(*m));
    struct kube_selection secret = {
        .kind = OBJ_SECRET, .namespace = options->namespace, .need = KUBE_NEEDED_IF_ANY};

    m->options = *options;
    secret.field_selector = m->selector = xasprintf("metadata.name=%s", options->name);
    m->store = store_new();
    timer_init(&m->timer, options->base, LOOP_PRIORITY_USUAL, restore, m);
    m->watch = kube_watch_new(&(struct kube_watch_options){
        .base = options->base,
        .client = options->client,
        .store = m->store,
        .selections = &secret,
        .selection_count = 1,
        .changed = on_change,
        .synced = on_synced,
        .arg = m,
    });
    return m;
}

void memberlist_watch_free(struct memberlist_watch *m)
{
    if (m == NULL)
        return;
    cancel(m);
    kube_watch_free(m->watch);
    store_free(m->store);
    json_decref(m->data);
    free(m->selector);
    free(m);
}
