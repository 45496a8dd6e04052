/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the targets of the Services with ANNOTATION_BALANCE (decide/decide_balance.h). Every node
 * steers them, so that its rules are ready when it takes an IP over. One node reports a Service
 * that cannot be balanced.
 */
#include "base/log.h"
#include "decide/decide_balance.h"
#include "relay/relay.h"
#include "speaker/speaker_int.h"

#include <string.h>

/* --- reports --- */

/* Returns why balancing fails, or NULL. If one node is the cause, sets *ret_target to it. */
static const char *find_obstacle(const struct speaker *sp, const struct balancer *b,
                                 const char **ret_target)
{
    const struct relay *relay = announcer_relay(sp->announcer);
    const char *obstacle;

    if (relay == NULL)
        return SPEAKER_NO_FORWARDING;
    if (b->others.count == 0)
        return NULL;
    obstacle = relay_balancing_obstacle(relay);
    if (obstacle == NULL)
        obstacle = relay_steering_obstacle(relay, b->ips, b->ip_count, &b->others);
    for (size_t i = 0; obstacle == NULL && i < b->others.count; i++) {
        obstacle = relay_steering_obstacle(relay, b->ips, b->ip_count,
                                           &(struct string_list){&b->others.items[i], 1});
        *ret_target = obstacle != NULL ? b->others.items[i] : NULL;
    }
    return obstacle;
}

static void check_balancer(struct speaker *sp, struct balancer *b,
                           const struct speaker_service *service)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const bool reports = b->is_reporter || announced_by(&service->announced, ANNOUNCE_LAYER2);
    const char *target = NULL, *was = b->obstacle;
    const char *obstacle = reports && b->is_balanced ? find_obstacle(sp, b, &target) : NULL;
    const char *text = obstacle != NULL
                           ? decide_unbalanced_text(sp->options->node, target, obstacle, a)
                           : b->unbalanced;

    b->failed_looks = reports && text != NULL ? b->failed_looks + 1 : 0;
    b->obstacle = b->failed_looks >= LOOKS_BEFORE_REPORT && target == NULL ? obstacle : NULL;
    if (b->obstacle != was)
        findings_changed(sp, true);
    if (b->failed_looks != LOOKS_BEFORE_REPORT || text == NULL)
        return;
    log_warn("cannot balance a Service", F_S("event", "notBalanced"), F_S("service", b->key),
             F_S("reason", text));
    kube_event(sp->cluster.events, service_object(service, a), KUBE_EVENT_WARNING, "notBalanced",
               "%s", text);
}

void balancers_look(struct speaker *sp)
{
    MAP_EACH (&sp->sharers.balancers, e) {
        struct balancer *b = e->value;
        const struct speaker_service *service = map_find_str(&sp->services.by_key, b->key);

        if (service != NULL && service->record != NULL)
            check_balancer(sp, b, service);
    }
}

/* --- targets --- */

static bool is_first_live_node(const struct speaker *sp)
{
    for (size_t i = 0; i < sp->config.cfg->nodes.count; i++) {
        if (sp->config.nodes[i].liveness == NODE_ALIVE)
            return str_eq(sp->config.cfg->nodes.items[i], sp->options->node);
    }
    return false;
}

/* The nodes with ready Pods, sorted by name, and when each one's proxy can be relied on. */
struct newcomers {
    struct string_list nodes;
    struct mono *until; /* unset: it has had Pods from the start */
};

static struct newcomers newcomers_of(const struct speaker *sp, const struct balance_targets *t,
                                     const struct newcomers *old, struct mono now)
{
    const struct newcomers n = {sharer_copy_names(t->nodes, sp->sharers.arena),
                                arena_calloc(sp->sharers.arena, t->nodes.count, sizeof(*n.until))};

    for (size_t i = 0, k = 0; old != NULL && i < n.nodes.count; i++) {
        while (k < old->nodes.count && strcmp(old->nodes.items[k], n.nodes.items[i]) < 0)
            k++;
        n.until[i] = k < old->nodes.count && str_eq(old->nodes.items[k], n.nodes.items[i])
                         ? old->until[k]
                         : mono_add(now, sp->options->proxy_wait_ns);
    }
    return n;
}

/* The proxy of a node with a new Pod may still send connections to the previous Pod, which has
 * exited. So the node gets none for --wait-for-proxy, if another one can take them. */
static void omit_newcomers(struct speaker *sp, struct balance_targets *t, const struct newcomers *n,
                           struct mono now)
{
    bool has_other = false;
    size_t count = 0;

    for (size_t i = 0; i < t->nodes.count; i++)
        has_other = has_other || (t->is_fit[i] && !mono_before(now, n->until[i]));
    for (size_t i = 0; i < t->nodes.count; i++) {
        if (has_other && mono_before(now, n->until[i])) {
            sp->sharers.switch_at = mono_earlier(sp->sharers.switch_at, n->until[i]);
            continue;
        }
        t->nodes.items[count] = t->nodes.items[i];
        t->pods[count] = t->pods[i];
        t->is_fit[count++] = t->is_fit[i];
    }
    t->nodes.count = count;
}

static struct relay_share share_of(const struct speaker *sp, const struct decide_service *d,
                                   const struct ip *ip, const struct balance_targets *t)
{
    struct arena *kept = sp->sharers.arena;
    struct relay_share s = sharer_ports(&d->service->service, kept);

    s.ips = ip;
    s.ip_count = 1;
    s.nodes = sharer_copy_names(t->nodes, kept);
    s.pods = arena_memdup(kept, t->pods, t->nodes.count * sizeof(*t->pods));
    s.is_fit = arena_memdup(kept, t->is_fit, t->nodes.count * sizeof(*t->is_fit));
    s.self = sp->options->node;
    return s;
}

static struct string_list others_of(const struct relay_share *s, struct arena *a)
{
    struct string_list others = {arena_calloc(a, s->nodes.count, sizeof(char *)), 0};

    for (size_t i = 0; i < s->nodes.count; i++) {
        if (s->is_fit[i] && !str_eq(s->nodes.items[i], s->self))
            others.items[others.count++] = s->nodes.items[i];
    }
    return others;
}

/* Returns the number of shares that it has written, one for each IP of a balanced Service. */
static size_t add_balancer(struct speaker *sp, const struct decide_service *d,
                           const struct map *before, struct relay_share *ret, struct arena *a)
{
    struct arena *kept = sp->sharers.arena;
    const char *key =
        arena_printf(kept, "%s/%s", d->service->meta.namespace, d->service->meta.name);
    const struct balancer *old = map_find_str(before, key);
    struct balancer *b = arena_alloc(kept, sizeof(*b));
    struct l2_verdict l2;

    decide_l2(&sp->config.world, d, a, &l2);
    *b = (struct balancer){.key = key,
                           .ips = d->addrs,
                           .ip_count = d->addr_count,
                           .is_balanced = d->is_balanced,
                           .unbalanced = d->unbalanced,
                           .is_reporter = l2.adv_count == 0 && is_first_live_node(sp)};
    if (old != NULL && str_eq(old->unbalanced, b->unbalanced)) {
        b->failed_looks = old->failed_looks;
        b->obstacle = old->obstacle;
    }
    (void)map_put_str(&sp->sharers.balancers, key, b); /* it is new */
    if (!d->is_balanced)
        return 0;
    b->newcomers = arena_calloc(kept, d->addr_count, sizeof(*b->newcomers));
    for (size_t i = 0; i < d->addr_count; i++) {
        const bool is_known = old != NULL && old->is_balanced && i < old->ip_count;
        const struct mono now = mono_now();
        struct balance_targets t =
            decide_balance_targets(&sp->config.world, d, &l2, d->addrs[i].family, a);

        b->newcomers[i] = newcomers_of(sp, &t, is_known ? &old->newcomers[i] : NULL, now);
        omit_newcomers(sp, &t, &b->newcomers[i], now);
        ret[i] = share_of(sp, d, &d->addrs[i], &t);
    }
    b->others = others_of(&ret[0], kept);
    return d->addr_count;
}

size_t balancers_update(struct speaker *sp, struct decide_service *all, size_t count,
                        struct relay_share *ret, struct arena *a)
{
    CLEANUP(map_done) struct map before = TAKE_STRUCT(sp->sharers.balancers);
    size_t written = 0;

    decide_balancing(&sp->config.world, all, count, true, sp->sharers.arena);
    for (size_t i = 0; i < count; i++) {
        if (all[i].is_balanced || all[i].unbalanced != NULL)
            written += add_balancer(sp, &all[i], &before, ret + written, a);
    }
    return written;
}
