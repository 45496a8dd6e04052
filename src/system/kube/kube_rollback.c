/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_rollback.h"

#include "base/log.h"
#include "base/mem.h"
#include "kube/kube_api.h"
#include "kube/kube_wire.h"

/* After a failure the check remains due, and the next successful request repeats it. */
static void on_reply(void *arg, const struct kube_reply *reply)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct kube_rollback *r = arg;
    uint64_t expected = r->expected, version;
    struct kube_list_meta meta;

    r->fetch = NULL;
    if (reply->code != 0 || reply->status != 200 ||
        kube_list_meta_read(&meta, scratch, reply->bytes, reply->len, &err) < 0)
        return;
    r->expected = 0;
    version = kube_version_number(meta.resource_version);
    if (version == 0 || version >= expected)
        return;
    log_warn("the API server's resource version went back, as after a restore of etcd; "
             "reading all objects again",
             F_I("from", (int64_t)expected), F_I("to", (int64_t)version));
    r->detected(r->arg);
}

void kube_rollback_on_outage(struct kube_rollback *r, uint64_t version)
{
    /* The reply to a running check may be older than this version. */
    if (r->fetch == NULL && version > r->expected)
        r->expected = version;
}

void kube_rollback_on_success(struct kube_rollback *r, enum object_kind kind, const char *namespace)
{
    CLEANUP(xfreep) char *collection = NULL;
    CLEANUP(xfreep) char *path = NULL;
    struct kube_request request = {.method = "GET", .accept = KUBE_ACCEPT_METADATA_LIST};

    if (r->expected == 0 || r->fetch != NULL)
        return;
    collection = kube_path(kind, namespace != NULL ? namespace : "", NULL, NULL);
    path = xasprintf("%s?limit=1", collection);
    request.path = path;
    r->fetch = kube_fetch_start(r->client, &request, on_reply, r);
}

void kube_rollback_done(struct kube_rollback *r)
{
    if (r->fetch != NULL)
        kube_fetch_cancel(TAKE(r->fetch));
}
