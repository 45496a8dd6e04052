/* SPDX-License-Identifier: Apache-2.0 */
/* The Events of a speaker: on configuration objects, on BGPPeers, and on Services. */
#include "base/hash.h"
#include "base/log.h"
#include "base/mono.h"
#include "base/text.h"
#include "speaker/speaker_int.h"

#include <stdlib.h>

/*
 * Warnings about the configuration that depend on the interfaces and networks of the nodes: every
 * speaker logs them, and the first live one by name adds an Event to the object. Each is reported
 * once, after it has lasted for some seconds: while speakers start, a matching node may still be
 * missing.
 */

#define ADVISE_AFTER_NS (5 * NS_PER_SEC)

struct advice {
    bool holds; /* found again by the last check */
    char *key;
};

static void advice_free(struct advice *a)
{
    free(a->key);
    free(a);
}

bool speaker_is_first_alive(const struct speaker *sp)
{
    const struct decide_world *w = &sp->config.world;
    size_t i = 0;

    while (i < w->cfg->nodes.count && w->nodes[i].liveness != NODE_ALIVE)
        i++;
    return i < w->cfg->nodes.count && str_eq(w->cfg->nodes.items[i], sp->options->node);
}

static void tell(struct speaker *sp, bool is_note, enum object_kind kind, const char *name,
                 const char *text)
{
    const struct object *o = store_find(sp->cluster.store, kind, sp->cluster.namespace, name);

    LOG_AT(is_note ? LOG_INFO : LOG_WARN, "the configuration does not fit the nodes",
           F_S("kind", object_kind_name(kind)), F_S("name", name), F_S("reason", text));
    if (o != NULL && speaker_is_first_alive(sp))
        kube_event(sp->cluster.events, o, is_note ? KUBE_EVENT_NORMAL : KUBE_EVENT_WARNING,
                   "doesNotFitNodes", "%s", text);
}

static void on_advice(void *arg, enum advice_level level, enum object_kind kind, const char *name,
                      const char *text)
{
    struct speaker *sp = arg;
    CLEANUP(xfreep) char *key = xasprintf("%s/%s: %s", object_kind_name(kind), name, text);
    struct advice *a = map_find_str(&sp->advice, key);

    if (a == NULL) {
        a = xcalloc(1, sizeof(*a));
        a->key = TAKE(key);
        (void)map_put_str(&sp->advice, a->key, a); /* it is new */
        tell(sp, level == ADVICE_NOTE, kind, name, text);
    }
    a->holds = true;
}

static void advice_on_timer(void *arg)
{
    struct speaker *sp = arg;

    if (sp->config.cfg == NULL || sp->is_leaving)
        return;
    MAP_EACH (&sp->advice, e)
        ((struct advice *)e->value)->holds = false;
    decide_advise(&sp->config.world, on_advice, sp);
    MAP_EACH (&sp->advice, e) {
        struct advice *a = e->value;

        if (a->holds)
            continue;
        (void)map_del_str(&sp->advice, a->key); /* it is `a` */
        advice_free(a);
    }
}

void advice_init(struct speaker *sp)
{
    timer_init(&sp->advice_timer, sp->base, LOOP_PRIORITY_USUAL, advice_on_timer, sp);
}

void advice_schedule(struct speaker *sp)
{
    timer_in(&sp->advice_timer, ADVISE_AFTER_NS);
}

void advice_done(struct speaker *sp)
{
    timer_stop(&sp->advice_timer);
    MAP_EACH (&sp->advice, e)
        advice_free(e->value);
    map_done(&sp->advice);
}

/* Events on BGPPeers. */

/* NULL: not worth a Warning. */
static const char *reason_of(enum bgp_event event)
{
    switch (event) {
    case BGP_PEER_SENT_ERROR:
        return "notificationSent";
    case BGP_PEER_GOT_ERROR:
        return "notificationReceived";
    case BGP_PEER_NO_NEXT_HOP:
        return "noNextHop";
    case BGP_PEER_NO_BFD:
        return "bfdNotUp";
    case BGP_PEER_STATE:
    case BGP_PEER_UP:
    case BGP_PEER_DOWN:
        return NULL;
    }
    return NULL;
}

/* A session that the peer or a timer ended has its reason in the NOTIFICATION, an expired hold time
 * included. */
void peer_event(void *arg, enum bgp_event event, const char *peer, const char *text)
{
    const struct speaker *sp = arg;
    const char *reason = reason_of(event);
    const struct object *o;

    findings_changed(arg, event == BGP_PEER_UP || event == BGP_PEER_DOWN);
    if (reason == NULL || !sp->cluster_open)
        return;
    o = store_find(sp->cluster.store, OBJ_BGP_PEER, sp->cluster.namespace, peer);
    if (o == NULL)
        return; /* deleted: the session ends for that reason */
    kube_event(sp->cluster.events, o, KUBE_EVENT_WARNING, reason, "node \"%s\": %s",
               sp->options->node, text);
}

/*
 * Events on Services: nodeAssigned when a node begins to announce one, and notAnnounced when no
 * node announces an assigned one.
 *
 * The latter comes from one speaker, the live one of the lowest rank for the address, once for each
 * text and only after five seconds. It is no Warning while Pods are starting or scaled to zero.
 */

#define REPORT_AFTER_NS (5 * NS_PER_SEC)

/* A pending notAnnounced Event; cancelled if a node announces the Service first. */
struct report {
    struct report *next;
    struct speaker_service *service;
    struct mono at;
};

/* A Service that was deleted stays in the table until its next evaluation, and gets no Event.
 * Frees `text`. */
static void tell_service(const struct speaker *sp, const struct speaker_service *s,
                         enum kube_event_type type, const char *reason, char *text)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct object *o = service_object(s, a);

    if (o != NULL)
        kube_event(sp->cluster.events, o, type, reason, "%s", text);
    free(text);
}

void service_event_assigned(struct speaker *sp, const struct speaker_service *s,
                            enum announce_protocol protocol)
{
    if (protocol == ANNOUNCE_BGP && !budget_takes_event(sp))
        return;
    tell_service(sp, s, KUBE_EVENT_NORMAL, "nodeAssigned",
                 xasprintf("announcing from node \"%s\" with protocol \"%s\"", sp->options->node,
                           announce_protocol_name(protocol)));
}

void service_event_no_interface(void *arg, struct announced *announced, struct ip ip)
{
    const struct speaker *sp = arg;
    const struct speaker_service *s = service_of_announced(announced);
    struct ip_text text = ip_format(ip);

    log_warn("the specified interfaces used to announce LB IP don't exist",
             F_S("op", "SetBalancer"), F_S("protocol", "layer2"), F_S("service", s->key),
             F_S("IP", text.s));
    tell_service(
        sp, s, KUBE_EVENT_WARNING, "announceFailed",
        xasprintf(
            "the interfaces specified by LB IP \"%s\" doesn't exist in assigned node \"%s\" with "
            "protocol \"layer2\"",
            text.s, sp->options->node));
}

/* --- results of address probes --- */

/* Also records the Event on the pool, whose administrator may not own the Service. */
static void tell_pool(const struct speaker *sp, const struct speaker_service *s,
                      const struct monitor_change *change)
{
    const struct pool *p =
        sp->config.cfg != NULL ? snapshot_pool_of(sp->config.cfg, &change->ip, 1) : NULL;
    const struct object *o = p != NULL ? store_find(sp->cluster.store, OBJ_IP_ADDRESS_POOL,
                                                    sp->cluster.namespace, p->name)
                                       : NULL;

    if (o != NULL)
        kube_event(sp->cluster.events, o, KUBE_EVENT_WARNING, monitor_event(change),
                   "Service %s, probed from node \"%s\": %s", s->key, sp->options->node,
                   change->text);
}

void service_event_monitor(void *arg, struct announced *announced,
                           const struct monitor_change *change)
{
    const struct speaker *sp = arg;
    const struct speaker_service *s = service_of_announced(announced);

    monitor_log(s->key, change);
    if (change->kind == MONITOR_MOVED)
        tell_service(sp, s, KUBE_EVENT_WARNING, monitor_event(change),
                     xasprintf("moved to node \"%s\": %s", sp->options->node, change->text));
    else if (monitor_event(change) != NULL)
        tell_service(sp, s, change->kind == MONITOR_BACK ? KUBE_EVENT_NORMAL : KUBE_EVENT_WARNING,
                     monitor_event(change),
                     xasprintf("probed from node \"%s\": %s", sp->options->node, change->text));
    if (change->kind == MONITOR_IN_USE || change->kind == MONITOR_CONTESTED)
        tell_pool(sp, s, change);
    findings_on_monitor(arg, change);
}

/* --- notAnnounced Events --- */

static void report_add(struct speaker *sp, struct speaker_service *s)
{
    struct report *r = xcalloc(1, sizeof(*r));
    bool was_empty = sp->unreported == NULL;

    r->service = s;
    r->at = mono_add(mono_now(), REPORT_AFTER_NS);
    s->is_unreported = true;
    *sp->unreported_tail = r;
    sp->unreported_tail = &r->next;
    if (was_empty)
        timer_at(&sp->report_timer, r->at);
}

static struct speaker_service *report_take(struct speaker *sp)
{
    struct report *r = sp->unreported;
    struct speaker_service *s = r->service;

    sp->unreported = r->next;
    if (sp->unreported == NULL)
        sp->unreported_tail = &sp->unreported;
    free(r);
    s->is_unreported = false;
    return s;
}

void service_note_missing(struct speaker *sp, struct speaker_service *s, const char *missing)
{
    uint64_t hash = missing != NULL ? hash_text(HASH_START, missing) : 0;

    if (sp->config.is_partial) /* what other nodes announce by BGP is not known */
        hash = 0;
    if (hash == s->missing_hash)
        return;
    s->missing_hash = hash;
    if (hash == 0)
        return;
    if (!s->is_unreported)
        report_add(sp, s);
}

static void report(struct speaker *sp, struct speaker_service *s)
{
    const struct membership *m = announcer_membership(sp->announcer);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct node_verdict v;

    if (s->missing_hash == 0 || s->record == NULL)
        return; /* a node announces it now */
    service_decide(sp, s, a, &v);
    if (!v.is_reporter)
        return;
    s->missing_hash = hash_text(HASH_START, v.missing); /* an evaluation may be still to come */
    LOG_AT(v.lacks_only_endpoints ? LOG_INFO : LOG_WARN, "no node announces the service",
           F_S("event", "notAnnounced"), F_S("service", s->key), F_S("reason", v.missing));
    /* Other nodes may well announce what an isolated node cannot. */
    if (m != NULL && membership_self(m).state == SELF_ISOLATED)
        tell_service(
            sp, s, KUBE_EVENT_NORMAL, "notAnnounced",
            xasprintf(
                "as seen by node \"%s\", which has lost the other speakers, no node announces the addresses: %s",
                sp->options->node, v.missing));
    else
        tell_service(
            sp, s, v.lacks_only_endpoints ? KUBE_EVENT_NORMAL : KUBE_EVENT_WARNING, "notAnnounced",
            xasprintf("no node announces %s: %s",
                      v.missing_ip.family != IP_NONE ? ip_format(v.missing_ip).s : "the addresses",
                      v.missing));
}

static void on_report_timer(void *arg)
{
    struct speaker *sp = arg;
    struct mono now = mono_now();

    while (sp->unreported != NULL && !mono_before(now, sp->unreported->at)) {
        struct speaker_service *s = report_take(sp);

        report(sp, s);
        service_table_release(&sp->services, s);
    }
    if (sp->unreported != NULL)
        timer_at(&sp->report_timer, sp->unreported->at);
}

void service_events_init(struct speaker *sp)
{
    sp->unreported_tail = &sp->unreported;
    timer_init(&sp->report_timer, sp->base, LOOP_PRIORITY_USUAL, on_report_timer, sp);
}

void service_events_done(struct speaker *sp)
{
    timer_stop(&sp->report_timer);
    while (sp->unreported != NULL)
        (void)report_take(sp); /* the table owns it */
}
