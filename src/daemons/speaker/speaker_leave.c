/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Begins the speaker's exit, and finds out whether its node shuts down.
 *
 * An upgrade deletes the Pod before the kubelet sends the signal. A shutdown does not, neither by
 * systemd nor by the kubelet. The API server may have stopped with the node, so a speaker that gets
 * no quick reply guesses that it is a shutdown, and begins the hand-off. But the server may only be
 * slow, so the guess becomes final as late as the grace period allows.
 */
#include "base/text.h"
#include "kube/kube_api.h"
#include "speaker/speaker_int.h"

#define REPLY_NS (250 * NS_PER_MS) /* until the guess, and between requests to a busy server */
/* Longer would be risky: a shutdown need not grant the whole grace period. */
#define PATIENCE_NS (3250 * NS_PER_MS)
/* What remains of the grace period after the guess has become final. No hand-off begins in the last
 * 1.5 s, and the routers must have moved the traffic before that. */
#define HANDOFF_RESERVE_NS (1750 * NS_PER_MS)
#define EXIT_RESERVE_NS (500 * NS_PER_MS)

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
                            (struct departure){.may_shut_down = may_shut_down,
                                               .is_out_of_service = is_out_of_service(sp)});
}

static bool is_deleted(const struct kube_reply *reply)
{
    CLEANUP(kube_body_done) struct kube_body pod = {0};
    CLEANUP(err_done) struct err err = {0};

    if (reply->code < 0 || reply->status != 200)
        return reply->status == 404 || reply->status == 401; /* its token ends with the Pod */
    return kube_body_read(&pod, reply->bytes, reply->len, &err) == 0 &&
           json_is_string(
               json_object_get(json_object_get(pod.value, "metadata"), "deletionTimestamp"));
}

static void on_pod(void *arg, const struct kube_reply *reply)
{
    struct speaker *sp = arg;
    const bool is_busy = reply->code >= 0 && (reply->status == 429 || reply->status >= 500);

    sp->own_pod = NULL;
    if (!is_busy)
        decide(sp, !is_deleted(reply));
}

static void ask_for_pod(struct speaker *sp)
{
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_POD, sp->cluster.namespace, sp->cluster.pod_name, NULL);

    sp->own_pod = kube_fetch_start(
        sp->cluster.client, &(struct kube_request){.method = "GET", .path = path}, on_pod, sp);
}

static void on_no_reply(void *arg)
{
    struct speaker *sp = arg;
    const struct departure guess = {
        .may_shut_down = true, .is_out_of_service = is_out_of_service(sp), .is_guess = true};
    const bool matters = guess.is_out_of_service || announcer_relay(sp->announcer) != NULL;
    const struct mono now = mono_now();

    if (!matters || mono_is_due(sp->own_pod_until, now)) {
        decide(sp, true);
        return;
    }
    timer_at(&sp->own_pod_due, mono_earlier(mono_add(now, REPLY_NS), sp->own_pod_until));
    if (sp->own_pod == NULL)
        ask_for_pod(sp);
    announcer_set_departure(sp->announcer, guess);
}

static int64_t grace_ns(const struct speaker *sp)
{
    const int64_t s = sp->cluster.has_grace ? sp->cluster.grace_s : GRACE_USUAL_S;

    return (s < GRACE_MIN_S ? GRACE_MIN_S : s < GRACE_MAX_S ? s : GRACE_MAX_S) * NS_PER_SEC;
}

static void begin_asking(struct speaker *sp)
{
    const int64_t spare_ns =
        grace_ns(sp) -
        (announcer_relay(sp->announcer) != NULL ? HANDOFF_RESERVE_NS : EXIT_RESERVE_NS);

    sp->own_pod_until = mono_add(mono_now(), spare_ns < PATIENCE_NS ? spare_ns : PATIENCE_NS);
    timer_init(&sp->own_pod_due, sp->base, LOOP_PRIORITY_USUAL, on_no_reply, sp);
    timer_in(&sp->own_pod_due, REPLY_NS);
    ask_for_pod(sp);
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
        begin_asking(sp);
}

void speaker_leave_done(struct speaker *sp)
{
    timer_stop(&sp->own_pod_due);
    if (sp->own_pod != NULL)
        kube_fetch_cancel(sp->own_pod);
}
