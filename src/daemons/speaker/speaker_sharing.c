/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services with ANNOTATION_SHARE depend on each other (decide/decide_sharing.h). When one changes,
 * this file groups them again, and tells connection forwarding which ports to steer. It also
 * reports the Services that this node announces but cannot steer. Balanced Services depend on each
 * other through their limit, so they are updated at the same time (speaker_balancing.c).
 */
#include "base/log.h"
#include "decide/decide_sharing.h"
#include "model/problem.h"
#include "model/service_parts.h"
#include "relay/relay.h"
#include "speaker/speaker_int.h"

#include <stdlib.h>

#define LOOK_NS NS_PER_SEC

/* --- reports --- */

static const char *obstacle_of(const struct speaker *sp, const struct sharer *s)
{
    const struct relay *relay = announcer_relay(sp->announcer);

    if (s->targets.count == 0 || s->has_endpoint)
        return NULL;
    if (relay == NULL)
        return SPEAKER_NO_FORWARDING;
    return relay_steering_obstacle(relay, s->ips, s->ip_count, &s->targets);
}

static bool can_steer(const struct speaker *sp, const struct sharer *s)
{
    const struct relay *relay = announcer_relay(sp->announcer);
    bool can = relay != NULL && s->blocker == NULL;

    for (size_t i = 0; can && s->wanted.count > 0 && i < s->ip_count; i++)
        can = relay_steers_on_all_links(relay, s->ips[i], &s->wanted);
    return can;
}

static void regroup_soon(void *arg)
{
    struct speaker *sp = arg;

    sp->sharers.is_outdated = true;
    speaker_schedule(sp, 0);
}

static void tell(struct speaker *sp, const struct sharer *s, const struct speaker_service *service)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *text =
        s->obstacle == NULL
            ? s->blocker
            : decide_unsteered_text(&service_record_read_ports(service->record, a)->service,
                                    sp->options->node, s->obstacle, a)
                  ->text;

    log_warn("cannot steer a Service on a shared IP", F_S("event", "notSteered"),
             F_S("service", s->key), F_S("reason", text));
    kube_event(sp->cluster.events, service_object(service, a), KUBE_EVENT_WARNING, "notSteered",
               "%s", text);
}

static void look(void *arg)
{
    struct speaker *sp = arg;

    MAP_EACH (&sp->sharers.by_key, e) {
        struct sharer *s = e->value;
        const struct speaker_service *service = map_find_str(&sp->services.by_key, s->key);
        const bool announces =
            service != NULL && service->record != NULL && service->announced.protocols != 0;
        const bool was_unsteered = s->is_unsteered;

        s->obstacle = announces ? obstacle_of(sp, s) : NULL;
        if (!announces || (s->obstacle == NULL && s->blocker == NULL))
            s->failed_looks = 0;
        else if (++s->failed_looks == LOOKS_BEFORE_REPORT)
            tell(sp, s, service);
        s->is_unsteered = s->failed_looks >= LOOKS_BEFORE_REPORT && s->obstacle != NULL;
        if (s->is_unsteered != was_unsteered)
            findings_changed(sp, true);
        if (!sp->is_leaving && s->can_steer != can_steer(sp, s))
            regroup_soon(sp);
    }
    if (sp->is_leaving)
        return;
    balancers_look(sp);
    if (sp->sharers.by_key.count + sp->sharers.balancers.count > 0)
        timer_in(&sp->sharers.look, LOOK_NS);
}

/* --- groups --- */

static void add_address(void *arg, struct ip ip)
{
    ip_list_add(arg, ip);
}

/* The addresses are in `kept`, and the rest is in `a`. */
static struct decide_service read_service(const struct speaker *sp, const struct speaker_service *s,
                                          struct arena *kept, struct arena *a)
{
    CLEANUP(ip_list_done) struct ip_list ips = {0};
    const struct object *named = service_object(s, a);
    struct object *service = service_record_read_ports(s->record, a);

    service->meta = named->meta;
    service_record_each_address(s->record, add_address, &ips);
    return (struct decide_service){
        .service = service,
        .pool = ips.count > 0 ? snapshot_pool_of(sp->config.cfg, ips.items, ips.count) : NULL,
        .slices = service_slices(&sp->services, s, a),
        .addrs =
            ips.count > 0 ? arena_memdup(kept, ips.items, ips.count * sizeof(struct ip)) : NULL,
        .addr_count = ips.count,
    };
}

static struct relay_share share_of(const struct sharer *s, const struct service *service,
                                   struct arena *kept)
{
    struct relay_share share = sharer_ports(service, kept);

    share.ips = s->ips;
    share.ip_count = s->ip_count;
    share.nodes = s->targets;
    return share;
}

static const char *first_target(const struct speaker *sp, const struct string_list *targets)
{
    return targets->count > 0 ? targets->items[0] : sp->options->node;
}

/* The proxy of a new target may not know its Pod yet. So the old one stays for --wait-for-proxy, if
 * it still has an endpoint. Returns when that ends, or no time. */
static struct mono switch_time(const struct speaker *sp, const struct decide_service *d,
                               const struct sharer *old, const struct string_list *wanted,
                               struct arena *a)
{
    const char *target = old != NULL ? first_target(sp, &old->targets) : NULL;
    const struct mono now = mono_now();
    struct mono at;

    if (target == NULL || str_eq(target, first_target(sp, wanted)) ||
        !decide_has_endpoint(&sp->config.world, d, target, a))
        return (struct mono){0};
    at = mono_is_set(old->switch_at) ? old->switch_at : mono_add(now, sp->options->proxy_wait_ns);
    return mono_before(now, at) ? at : (struct mono){0};
}

static struct sharer *add_sharer(struct speaker *sp, const struct decide_service *d,
                                 const struct map *before, struct arena *a)
{
    struct arena *kept = sp->sharers.arena;
    const int me = snapshot_node_index(sp->config.cfg, sp->options->node);
    const char *key =
        arena_printf(kept, "%s/%s", d->service->meta.namespace, d->service->meta.name);
    const struct sharer *old = map_find_str(before, key);
    const struct string_list wanted =
        me >= 0 ? decide_steering(&sp->config.world, d, (size_t)me, a) : (struct string_list){0};
    const struct mono switch_at = switch_time(sp, d, old, &wanted, a);
    const struct string_list targets =
        old != NULL && mono_is_set(switch_at) ? old->targets : wanted;
    struct sharer *s = arena_alloc(kept, sizeof(*s));

    *s = (struct sharer){
        .key = key,
        .group = d->sharing,
        .targets = sharer_copy_names(targets, kept),
        .wanted = sharer_copy_names(wanted, kept),
        .ips = d->addrs,
        .ip_count = d->addr_count,
        .blocker = problem_text(decide_sharing_obstacle(&sp->config.world, d, kept)),
        .switch_at = switch_at,
        .has_endpoint = decide_has_endpoint(&sp->config.world, d, sp->options->node, a),
        .is_unsteered = old != NULL && old->is_unsteered,
        .failed_looks = old != NULL ? old->failed_looks : 0,
        .obstacle = old != NULL ? old->obstacle : NULL,
    };
    s->can_steer = can_steer(sp, s);
    if (me >= 0)
        bitset_add(s->group->steering, (size_t)me); /* until exclude_unsteered */
    sp->sharers.switch_at = mono_earlier(sp->sharers.switch_at, switch_at);
    (void)map_put_str(&sp->sharers.by_key, key, s); /* it is new */
    return s;
}

/* One Service that this node cannot steer counts for its whole group. */
static void exclude_unsteered(struct speaker *sp)
{
    MAP_EACH (&sp->sharers.by_key, e) {
        const struct sharer *s = e->value;

        if (!s->can_steer)
            *s->group->steering = bitset_new(sp->sharers.arena, s->group->nodes.size);
    }
}

static void regroup(struct speaker *sp, const struct map *before)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(xfreep) struct decide_service *all = NULL;
    struct arena *kept = sp->sharers.arena;
    struct relay_share *shares;
    size_t count = 0, cap = 0, share_count, room = 0;

    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;

        if (!service_is_sharer(sp, s) || part_index(s->key) > 0)
            continue;
        all = array_grow(all, &cap, count + 1, sizeof(*all));
        all[count] = read_service(sp, s, kept, a);
        room += all[count++].addr_count;
    }
    if (count > 0)
        decide_sharing(&sp->config.world, all, count, kept);
    shares = arena_calloc(kept, room, sizeof(*shares));
    share_count = balancers_update(sp, all, count, shares, a);
    for (size_t i = 0; i < count; i++) {
        const struct sharer *s = all[i].sharing != NULL ? add_sharer(sp, &all[i], before, a) : NULL;

        if (s != NULL && decide_is_local(&all[i]))
            shares[share_count++] = share_of(s, &all[i].service->service, kept);
    }
    relay_set_shares(announcer_relay(sp->announcer), (struct relay_shares){shares, share_count});
}

bool service_is_sharer(const struct speaker *sp, const struct speaker_service *s)
{
    return s->record != NULL && service_record_is_steered(s->record) &&
           service_record_has_class(s->record, sp->options->lb_class);
}

void sharers_update(struct speaker *sp)
{
    CLEANUP(map_done) struct map before = sp->sharers.by_key;
    struct arena *old = sp->sharers.arena;

    sp->sharers.by_key = (struct map){0};
    sp->sharers.arena = arena_new();
    sp->sharers.is_outdated = false;
    sp->sharers.switch_at = (struct mono){0};
    regroup(sp, &before);
    exclude_unsteered(sp);
    arena_free(old);
    if (mono_is_set(sp->sharers.switch_at))
        timer_at(&sp->sharers.switching, sp->sharers.switch_at);
    if (sp->sharers.by_key.count + sp->sharers.balancers.count > 0 &&
        !timer_is_pending(&sp->sharers.look))
        timer_in(&sp->sharers.look, LOOK_NS);
}

void sharers_init(struct speaker *sp)
{
    timer_init(&sp->sharers.switching, sp->base, LOOP_PRIORITY_USUAL, regroup_soon, sp);
    timer_init(&sp->sharers.look, sp->base, LOOP_PRIORITY_USUAL, look, sp);
}

void sharers_done(struct speaker *sp)
{
    timer_stop(&sp->sharers.look);
    timer_stop(&sp->sharers.switching);
    relay_set_shares(sp->announcer != NULL ? announcer_relay(sp->announcer) : NULL,
                     (struct relay_shares){0});
    map_done(&sp->sharers.by_key);
    map_done(&sp->sharers.balancers);
    arena_free(sp->sharers.arena);
}
