/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Begins the speaker's exit, and finds out whether its node shuts down.
 *
 * An upgrade deletes the Pod before the kubelet sends the signal. A shutdown does not, neither by
 * systemd nor by the kubelet. The API server may have stopped with the node, so a speaker that gets
 * no quick reply assumes a shutdown.
 */
#include "base/text.h"
#include "kube/kube_api.h"
#include "speaker/speaker_int.h"

#define REPLY_NS (250 * NS_PER_MS)

enum {
    GRACE_USUAL_S = 5, /* that of our manifests */
    GRACE_MIN_S = 2,   /* the kubelet grants at least this */
    GRACE_MAX_S = 20,
};

static bool is_out_of_service(const struct speaker *sp)
{
    const struct object *o = store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node);

    return announcer_is_draining(sp->announcer) ||
           (o != NULL && (o->node.is_cordoned || o->node.is_unready || o->node.exclude_from_lb));
}

static void decide(struct speaker *sp, bool may_shut_down)
{
    timer_stop(&sp->own_pod_due);
    announcer_set_departure(sp->announcer,
                            (struct departure){may_shut_down, is_out_of_service(sp)});
}

static bool is_deleted(const struct kube_reply *reply)
{
    CLEANUP(kube_body_done) struct kube_body pod = {0};
    CLEANUP(err_done) struct err err = {0};

    if (reply->code < 0 || reply->status != 200)
        return reply->status == 404;
    return kube_body_read(&pod, reply->bytes, reply->len, &err) == 0 &&
           json_is_string(
               json_object_get(json_object_get(pod.value, "metadata"), "deletionTimestamp"));
}

static void on_pod(void *arg, const struct kube_reply *reply)
{
    struct speaker *sp = arg;

    sp->own_pod = NULL;
    decide(sp, !is_deleted(reply));
}

static void on_no_reply(void *arg)
{
    decide(arg, true);
}

static void ask_for_pod(struct speaker *sp)
{
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_POD, sp->cluster.namespace, sp->cluster.pod_name, NULL);

    timer_init(&sp->own_pod_due, sp->base, LOOP_PRIORITY_USUAL, on_no_reply, sp);
    timer_in(&sp->own_pod_due, REPLY_NS);
    sp->own_pod = kube_fetch_start(
        sp->cluster.client, &(struct kube_request){.method = "GET", .path = path}, on_pod, sp);
}

static int64_t grace_ns(const struct speaker *sp)
{
    const int64_t s = sp->cluster.has_grace ? sp->cluster.grace_s : GRACE_USUAL_S;

    return (s < GRACE_MIN_S ? GRACE_MIN_S : s < GRACE_MAX_S ? s : GRACE_MAX_S) * NS_PER_SEC;
}

void speaker_leave(struct speaker *sp, bool restarts)
{
    const bool is_repeated = sp->is_leaving;

    sp->is_leaving = true;
    if (sp->announcer == NULL)
        return;
    announcer_leave_by(sp->announcer, mono_add(mono_now(), restarts ? 0 : grace_ns(sp)));
    if (is_repeated)
        return;
    if (restarts || !sp->cluster_open)
        announcer_set_departure(sp->announcer, (struct departure){0});
    else if (str_empty(sp->cluster.pod_uid))
        decide(sp, true);
    else
        ask_for_pod(sp);
}

void speaker_leave_done(struct speaker *sp)
{
    timer_stop(&sp->own_pod_due);
    if (sp->own_pod != NULL)
        kube_fetch_cancel(sp->own_pod);
}
