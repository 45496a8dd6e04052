/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A speaker becomes Ready when it can do its whole job, so that a bad rollout stops after one node.
 * It then stays Ready, because a DaemonSet replaces all Pods that are not Ready at the same time.
 */
#include "base/log.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "speaker/speaker_int.h"

#include <stdlib.h>

#define CHECK_NS (100 * NS_PER_MS) /* the result must not depend on when the kubelet asks */
#define FIRST_LOG_NS (5 * NS_PER_SEC)
#define NEXT_LOG_NS (60 * NS_PER_SEC)

struct speaker_readiness {
    const struct speaker *sp;
    struct text cause; /* empty: Ready */
    struct timer timer;
    struct mono log_at;
};

/* Other kinds only serve reports, or the roles of older MetalLB releases do not grant them. */
static bool is_essential(enum object_kind kind)
{
    return kind == OBJ_SERVICE || kind == OBJ_ENDPOINT_SLICE || kind == OBJ_NODE ||
           kind == OBJ_IP_ADDRESS_POOL || kind == OBJ_L2_ADVERTISEMENT ||
           kind == OBJ_BGP_ADVERTISEMENT || kind == OBJ_BGP_PEER || kind == OBJ_BFD_PROFILE ||
           kind == OBJ_COMMUNITY;
}

static bool lacks_watch(const struct kube_watch *watch, struct text *cause)
{
    for (size_t i = 0; i < kube_watch_count(watch); i++) {
        const struct kube_watch_stats w = kube_watch_stats(watch, i, mono_now());

        if (w.is_live || !is_essential(w.kind))
            continue;
        text_printf(cause, "the speaker cannot list and watch %s", kube_plural(w.kind));
        if (w.last_status >= 400)
            text_printf(cause, " (HTTP %u)", w.last_status);
        text_add(cause, "; check its RBAC rules, the CRDs and the API server");
        return true;
    }
    return false;
}

struct sockets {
    bool any_open, any_failed;
};

static void note_sockets(const struct l2_interface_status *i, void *arg)
{
    struct sockets *s = arg;

    s->any_open |= i->arp || i->ndp;
    s->any_failed |= str_eq(i->reason, L2_REASON_NO_SOCKET);
}

static void find_cause(const struct speaker *sp, struct text *cause)
{
    struct sockets sockets = {0};

    if (lacks_watch(sp->cluster.watch, cause))
        return;
    l2_each_interface_status(announcer_l2(sp->announcer), note_sockets, &sockets);
    if (sp->config.skipped.count > 0) {
        text_add(cause, "the configuration is invalid: ");
        fault_add_text(cause, &sp->config.skipped.items[0]);
    } else if (sockets.any_failed && !sockets.any_open) {
        text_add(
            cause,
            "the speaker cannot open a packet socket; allow AF_PACKET in its seccomp, AppArmor or SELinux profile");
    } else if (sp->discovery != NULL && !discovery_has_peers(sp->discovery)) {
        text_add(cause,
                 "the speaker cannot list the pods of the other speakers; check its RBAC rules");
    } else if (!sp->passed) {
        text_add(cause, "the speaker has not processed all Services yet");
    }
}

static void check(void *arg)
{
    struct speaker_readiness *r = arg;

    text_done(&r->cause);
    find_cause(r->sp, &r->cause);
    if (r->cause.len == 0) {
        timer_stop(&r->timer);
        return;
    }
    timer_in(&r->timer, CHECK_NS);
    if (mono_before(mono_now(), r->log_at))
        return;
    r->log_at = mono_add(mono_now(), NEXT_LOG_NS);
    log_warn("the speaker is not ready", F_S("event", "notReady"),
             F_S("error", text_str(&r->cause)));
}

static const char *on_probe(void *arg)
{
    struct speaker_readiness *r = arg;

    if (r->cause.len > 0)
        check(r);
    return r->cause.len > 0 ? text_str(&r->cause) : NULL;
}

struct speaker_readiness *speaker_readiness_new(const struct speaker *sp)
{
    struct speaker_readiness *r = xcalloc(1, sizeof(*r));

    r->sp = sp;
    r->log_at = mono_add(mono_now(), FIRST_LOG_NS);
    timer_init(&r->timer, sp->base, LOOP_PRIORITY_USUAL, check, r);
    check(r);
    health_require(sp->health,
                   &(struct health_check){.name = "speaker", .fault = on_probe, .arg = r});
    return r;
}

void speaker_readiness_free(struct speaker_readiness *r)
{
    if (r == NULL)
        return;
    timer_stop(&r->timer);
    text_done(&r->cause);
    free(r);
}
