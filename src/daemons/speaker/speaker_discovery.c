/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the other speakers: the addresses of the Pods with our labels, listed at start and from
 * time to time. If a list fails, the last one stays in use, and the next attempt follows after 1,
 * 2, 4 ... seconds: without any list a speaker is alone and announces every address.
 *
 * Later lists find speakers that gossip has lost, as after a partition of the network. One speaker
 * that finds them is enough, so the interval grows with the number of live members, and all
 * speakers together list no more often than a hundred would. An isolated speaker returns to five
 * minutes.
 *
 * A Pod outlives its Node by about a minute. It is left out, so that it does not count as lost.
 *
 * The speaker joins only after it has read everything and has a usable configuration: from then on
 * the others leave to it the addresses that it wins, and it must be able to answer for them.
 * Services wait until all Pods have joined, or for half a second: a speaker that considers itself
 * alone would announce every address. A Pod that refuses the connection may be starting, too.
 */
#include "base/log.h"
#include "base/random.h"
#include "base/timer.h"
#include "kube/kube_pods.h"
#include "membership/membership_options.h"
#include "model/dns_name.h"
#include "speaker/speaker_int.h"

#include <event2/util.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_SECONDS = 300, MEMBERS_FEW = 100 };
#define RELIST_NS (200 * NS_PER_MS) /* for each Pod; spreads the lists after a Node's deletion */
#define SETTLE_NS (500 * NS_PER_MS)

struct discovery {
    struct speaker *sp;
    struct timer list_timer, settle_timer;
    struct mono list_at;
    struct kube_fetch *fetch; /* NULL: none under way */
    unsigned retry_s;         /* the pause after the last failure; 0: there was none */
    uint64_t random;

    bool may_join;                /* a configuration is in force */
    struct kube_pods listed;      /* owned */
    const struct kube_pods *pods; /* the last complete list; NULL: there is none yet */
    struct gossip_addr *peers; /* those of `pods` whose Nodes exist; NULL before the first join */
    size_t peer_count;

    void (*settled)(struct speaker *sp); /* NULL once it was called */
};

/* --- end of startup --- */

struct member_question {
    const struct gossip_addr *addr;
    bool found;
};

static void is_member(const struct membership_peer *p, void *arg)
{
    struct member_question *q = arg;

    q->found = q->found || (p->alive && ip_eq(p->addr.ip, q->addr->ip));
}

static bool all_joined(const struct discovery *d)
{
    for (size_t i = 0; i < d->peer_count; i++) {
        struct member_question q = {.addr = &d->peers[i]};

        if (ip_eq(q.addr->ip, d->sp->options->bind.ip))
            continue; /* our own Pod */
        membership_each(announcer_membership(d->sp->announcer), is_member, &q);
        if (!q.found)
            return false;
    }
    return true;
}

static void settle(struct discovery *d)
{
    void (*settled)(struct speaker *sp) = TAKE(d->settled);

    timer_stop(&d->settle_timer);
    if (settled != NULL)
        settled(d->sp);
}

static void on_settle_timer(void *arg)
{
    settle(arg);
}

void discovery_on_members(struct discovery *d)
{
    if (d->settled == NULL || d->peers == NULL || !d->may_join)
        return;
    if (all_joined(d))
        settle(d);
}

/* --- the list --- */

static void count_alive(const struct membership_peer *p, void *arg)
{
    unsigned *count = arg;

    *count += p->alive;
}

/* Adds up to 50% of jitter, so that speakers that started together do not list together. */
static long pause_after_success(struct discovery *d)
{
    unsigned alive = 0;
    uint64_t seconds = LIST_SECONDS;

    membership_each(announcer_membership(d->sp->announcer), count_alive, &alive);
    if (alive > MEMBERS_FEW)
        seconds = seconds * alive / MEMBERS_FEW;
    return (long)(seconds + random_below(&d->random, seconds / 2));
}

static void list_after(struct discovery *d, long seconds)
{
    d->list_at = mono_add(mono_now(), seconds * NS_PER_SEC);
    timer_at(&d->list_timer, d->list_at);
}

static bool has_node(const struct discovery *d, const char *node)
{
    return !dns_is_subdomain(node, strlen(node)) /* the list does not name it */ ||
           store_find(d->sp->cluster.store, OBJ_NODE, "", node) != NULL;
}

static void join(struct discovery *d)
{
    if (!d->may_join || d->pods == NULL)
        return;
    d->peers = xreallocarray(d->peers, d->pods->count + 1, sizeof(*d->peers));
    d->peer_count = 0;
    for (size_t i = 0; i < d->pods->count; i++) {
        if (has_node(d, d->pods->nodes[i]))
            d->peers[d->peer_count++] =
                (struct gossip_addr){.ip = d->pods->ips[i], .port = d->sp->options->bind.port};
    }
    membership_set_peers(announcer_membership(d->sp->announcer), d->peers, d->peer_count);
    findings_changed(d->sp, false);
}

static void take_peers(struct discovery *d, const struct kube_pods *pods)
{
    d->retry_s = 0;
    d->pods = pods;
    kube_client_throttle(d->sp->cluster.client, pods->count);
    join(d);
    list_after(d, pause_after_success(d));
    discovery_on_members(d);
}

static void list_failed(struct discovery *d, const char *why)
{
    log_error("failed to get pods list", F_S("op", "memberDiscovery"), F_S("error", why));
    d->retry_s = d->retry_s == 0                 ? 1
                 : 2 * d->retry_s < LIST_SECONDS ? 2 * d->retry_s
                                                 : LIST_SECONDS;
    list_after(d, d->retry_s);
}

static void on_pods(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    struct discovery *d = arg;
    struct kube_pods pods;

    d->fetch = NULL;
    if (kube_pods_read(&pods, reply, &err) < 0) {
        list_failed(d, err_text(&err));
        return;
    }
    kube_pods_done(&d->listed);
    d->listed = pods;
    take_peers(d, &d->listed);
}

static void list_start(struct discovery *d)
{
    d->fetch = kube_pods_list(d->sp->cluster.client, d->sp->cluster.namespace,
                              d->sp->options->ml_labels, on_pods, d);
}

static void on_list_timer(void *arg)
{
    list_start(arg);
}

static struct gossip_addr api_server(void *arg)
{
    CLEANUP(err_done) struct err err = {0};
    const struct kube_client_stats client = kube_client_stats(arg);
    struct gossip_addr addr;

    return membership_addr_parse(&addr, client.server, 0, &err) == 0 ? addr
                                                                     : (struct gossip_addr){0};
}

struct discovery *discovery_new(struct speaker *sp, void (*settled)(struct speaker *sp))
{
    struct discovery *d = xcalloc(1, sizeof(*d));

    d->sp = sp;
    d->settled = settled;
    evutil_secure_rng_get_bytes(&d->random, sizeof(d->random));
    timer_init(&d->list_timer, sp->base, LOOP_PRIORITY_USUAL, on_list_timer, d);
    timer_init(&d->settle_timer, sp->base, LOOP_PRIORITY_USUAL, on_settle_timer, d);
    membership_set_witness(announcer_membership(sp->announcer), api_server, sp->cluster.client);
    if (sp->cluster.has_peers)
        take_peers(d, &sp->cluster.peers);
    else
        list_start(d);
    return d;
}

void discovery_on_configured(struct discovery *d)
{
    d->may_join = true;
    membership_admit(announcer_membership(d->sp->announcer));
    if (d->settled != NULL)
        timer_in(&d->settle_timer, SETTLE_NS);
    join(d);
    discovery_on_members(d);
}

/* The last list cannot be used again, because the membership has added newer speakers to it. */
void discovery_on_node(struct discovery *d, bool is_deleted)
{
    uint64_t delay_ns;

    if (d->peers == NULL || d->fetch != NULL || (!is_deleted && d->peer_count == d->pods->count))
        return;
    delay_ns = random_below(&d->random, (d->pods->count + 1) * RELIST_NS);
    d->list_at = mono_earlier(d->list_at, mono_add(mono_now(), (int64_t)delay_ns));
    timer_at(&d->list_timer, d->list_at);
}

bool discovery_has_peers(const struct discovery *d)
{
    return d->pods != NULL;
}

struct discovery *discovery_free(struct discovery *d)
{
    if (d == NULL)
        return NULL;
    if (d->fetch != NULL)
        kube_fetch_cancel(d->fetch);
    membership_set_witness(announcer_membership(d->sp->announcer), NULL, NULL);
    timer_stop(&d->list_timer);
    timer_stop(&d->settle_timer);
    kube_pods_done(&d->listed);
    free(d->peers);
    free(d);
    return NULL;
}
