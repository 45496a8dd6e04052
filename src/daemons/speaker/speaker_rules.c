/* SPDX-License-Identifier: Apache-2.0 */
/* Tells rules/address_rules what each Service needs, after each of its evaluations. */
#include "base/log.h"
#include "base/mem.h"
#include "model/service_parts.h"
#include "speaker/diversion.h"
#include "speaker/speaker_int.h"

#include <stdlib.h>
#include <string.h>

/* A diversion outlasts the dead endpoints by this long: the proxy learns of their removal at the
 * same time as this process, and needs longer to act. */
#define LINGER_NS (5 * NS_PER_SEC)
#define LOOK_NS (250 * NS_PER_MS) /* for signs of life */

static void evaluate_all(void *arg)
{
    const struct speaker *sp = arg;

    if (!sp->is_leaving)
        sp->feed.again(sp->feed.arg);
}

static bool node_exists(void *arg, const char *node)
{
    const struct speaker *sp = arg;

    return sp->config.cfg != NULL &&
           (sp->config.is_partial || snapshot_node_index(sp->config.cfg, node) >= 0);
}

void speaker_rules_on_node(struct speaker *sp, const char *name, bool is_silent)
{
    if (sp->dead_nodes == NULL || str_eq(name, sp->options->node) ||
        is_silent == (map_find_str(&sp->silent_nodes, name) != NULL))
        return;
    if (is_silent) {
        char *copy = xstrdup(name);

        (void)map_put_str(&sp->silent_nodes, copy, copy); /* it is new */
    } else {
        free(map_del_str(&sp->silent_nodes, name));
    }
    speaker_schedule(sp, TODO_EVALUATE);
}

/* --- nodes that only seem dead --- */

struct dead_peer {
    struct suspect suspect;
    char node[];
};

static bool seems_dead(const struct speaker *sp, const char *node)
{
    enum peer_state state;

    return peer_states_find(membership_peers(sp->dead_nodes), node, &state) && state == PEER_DEAD;
}

static bool watches_ready(const struct kube_watch *watch, struct mono now)
{
    for (size_t i = 0; i < kube_watch_count(watch); i++) {
        const struct kube_watch_stats w = kube_watch_stats(watch, i, now);

        if (w.kind == OBJ_NODE)
            return w.is_live && !w.only_metadata;
    }
    return false;
}

static void look_for_life(void *arg)
{
    struct speaker *sp = arg;
    const struct mono now = mono_now();
    bool changes = false;

    if (sp->is_leaving)
        return;
    MAP_EACH (&sp->suspects, e) {
        struct dead_peer *p = e->value;
        const struct life_signs signs = {
            .is_answering = announcer_hears_kernel(sp->announcer, p->node),
            .is_silent = map_find_str(&sp->silent_nodes, p->node) != NULL,
            .is_watched = watches_ready(sp->cluster.watch, now),
        };

        changes |= suspect_update(&p->suspect, now, signs);
    }
    if (sp->suspects.count > 0)
        timer_in(&sp->look, LOOK_NS);
    if (changes)
        evaluate_all(sp);
}

void speaker_rules_on_members(struct speaker *sp)
{
    const struct snapshot *cfg = sp->config.cfg;

    if (sp->dead_nodes == NULL || cfg == NULL)
        return;
    MAP_EACH (&sp->suspects, e) {
        const struct dead_peer *p = e->value;

        if (!seems_dead(sp, p->node))
            free(map_del_str(&sp->suspects, p->node));
    }
    for (size_t i = 0; i < cfg->nodes.count; i++) {
        const char *node = cfg->nodes.items[i];
        struct dead_peer *p;

        if (!seems_dead(sp, node) || map_find_str(&sp->suspects, node) != NULL)
            continue;
        p = xcalloc(1, sizeof(*p) + strlen(node) + 1);
        p->suspect.since = mono_now();
        memcpy(p->node, node, strlen(node));
        (void)map_put_str(&sp->suspects, p->node, p); /* it is new */
    }
    if (sp->suspects.count > 0 && !timer_is_pending(&sp->look))
        timer_in(&sp->look, LOOK_NS);
}

/* --- diversions --- */

/* A node that answers is alive whatever Kubernetes says, because Pods run without a kubelet. */
static bool is_dead(const void *arg, const char *node)
{
    const struct speaker *sp = arg;
    const struct dead_peer *p = map_find_str(&sp->suspects, node);
    enum peer_state state;

    if (!peer_states_find(membership_peers(sp->dead_nodes), node, &state))
        return map_find_str(&sp->silent_nodes, node) != NULL;
    return state == PEER_DEAD && (p == NULL || !p->suspect.is_alive);
}

static bool may_any_be_dead(const struct speaker *sp)
{
    return sp->dead_nodes != NULL &&
           (membership_peers(sp->dead_nodes)->dead > 0 || sp->silent_nodes.count > 0);
}

void speaker_rules_start(struct speaker *sp)
{
    struct membership *members = announcer_membership(sp->announcer);

    sp->services.keeps_ports =
        announcer_address_rules(sp->announcer) != NULL || sp->options->forwards_connections;
    timer_init(&sp->linger, sp->base, LOOP_PRIORITY_USUAL, evaluate_all, sp);
    timer_init(&sp->look, sp->base, LOOP_PRIORITY_USUAL, look_for_life, sp);
    if (members != NULL)
        membership_set_node_check(members, node_exists, sp);
    if (sp->options->avoids_dead_nodes)
        sp->dead_nodes = members;
}

void speaker_rules_done(struct speaker *sp)
{
    timer_stop(&sp->linger);
    timer_stop(&sp->look);
    MAP_EACH (&sp->suspects, e)
        free(e->value);
    map_done(&sp->suspects);
    MAP_EACH (&sp->silent_nodes, e)
        free(e->value);
    map_done(&sp->silent_nodes);
}

/* `q` NULL: nothing is to be diverted, whatever the endpoints are. */
static enum diversion_state next_state(struct speaker *sp, const struct speaker_service *s,
                                       const struct diversion_question *q)
{
    if (q == NULL)
        return DIVERSION_NONE;
    if (diversion_is_needed(q))
        return DIVERSION_NEEDED;
    if (s->diversion == DIVERSION_NEEDED)
        timer_in(&sp->linger, LINGER_NS);
    return s->diversion != DIVERSION_NONE && timer_is_pending(&sp->linger) ? DIVERSION_LINGERS
                                                                           : DIVERSION_NONE;
}

static void set_state(struct speaker *sp, struct speaker_service *s,
                      const struct diversion_question *q)
{
    enum diversion_state state = next_state(sp, s, q);
    uint64_t size = state != DIVERSION_NONE ? diversion_size(q) : 0;

    static_assert(DIVERSION_SIZE_MAX <= UINT16_MAX, "it fits into diversion_size");
    sp->diversion_total -= s->diversion_size;
    if (size > DIVERSION_SIZE_MAX || sp->diversion_total + size > DIVERSION_TOTAL_MAX) {
        if (s->diversion != DIVERSION_TOO_LARGE)
            log_warn("too many ports and endpoints to avoid dead nodes; use fewer, or "
                     "externalTrafficPolicy: Local",
                     F_S("op", "addressRules"), F_S("service", s->key), F_U("size", size));
        state = DIVERSION_TOO_LARGE;
        size = 0;
    }
    s->diversion = (uint8_t)state;
    s->diversion_size = (uint16_t)size;
    sp->diversion_total += s->diversion_size;
}

/* Sets the state, and returns the ports of the Service at its addresses that no node has. */
static struct address_wish ports_of(struct speaker *sp, struct speaker_service *s, struct arena *a)
{
    struct diversion_question q = {
        .service = service_record_read_ports(s->record, a),
        .is_dead = is_dead,
        .arg = sp,
    };
    const struct service *service = &q.service->service;
    const bool may_divert =
        s->announced.protocols != 0 && !s->record->is_local && may_any_be_dead(sp);
    struct address_port *ports =
        arena_calloc(a, service->ingress_count * service->port_count, sizeof(*ports));
    size_t count = 0;
    struct ip ip;

    if (may_divert)
        q.slices = service_slices(&sp->services, s, a);
    set_state(sp, s, may_divert ? &q : NULL);
    for (size_t i = 0; i < service->ingress_count; i++) {
        if (!ip_parse(&ip, service->ingress[i].ip) ||
            decide_address_owner(&sp->config.world, ip) >= 0)
            continue;
        for (size_t k = 0; k < service->port_count; k++, count++) {
            ports[count] = diversion_port(ip, &service->ports[k]);
            if (s->diversion_size > 0 && announced_has(&s->announced, ip))
                diversion_fill(&q, &service->ports[k], a, &ports[count]);
        }
    }
    return (struct address_wish){.ports = ports, .port_count = count};
}

/* This node may announce a shared address for another Service; the ports of all stay open. */
void speaker_rules_put(struct speaker *sp, struct speaker_service *s, struct arena *a)
{
    struct address_rules *rules = announcer_address_rules(sp->announcer);
    struct address_wish wish = {0};

    if (rules == NULL)
        return;
    if (s->record != NULL && (s->announced.protocols != 0 || s->record->may_share))
        wish = ports_of(sp, s, a);
    else
        set_state(sp, s, NULL);
    wish.ips = announced_ips_for_rules(&s->announced, &sp->config.world, a, &wish.ip_count);
    address_rules_put(rules, &s->rules, &wish);
}

/* --- the report --- */

static void report_diversions(const struct speaker *sp, struct speaker_report *r, struct arena *a)
{
    const struct object_list nodes = store_list(sp->cluster.store, OBJ_NODE);

    r->avoided.items = arena_calloc(a, nodes.count, sizeof(char *));
    for (size_t i = 0; i < nodes.count; i++) {
        if (is_dead(sp, nodes.items[i]->meta.name))
            r->avoided.items[r->avoided.count++] = nodes.items[i]->meta.name;
    }
    r->undiverted.items = arena_calloc(a, sp->services.by_key.count, sizeof(char *));
    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;

        if (s->diversion == DIVERSION_TOO_LARGE)
            r->undiverted.items[r->undiverted.count++] =
                arena_strndup(a, s->key, part_service_len(s->key));
    }
}

void speaker_rules_report(const struct speaker *sp, struct speaker_report *r, struct arena *a)
{
    const struct address_rules *rules = announcer_address_rules(sp->announcer);

    if (rules == NULL)
        return;
    r->rules_obstacle = address_rules_obstacle(rules);
    r->diversion_obstacle = address_rules_diversion_obstacle(rules);
    r->answers_ping = (address_rules_features(rules) & ADDRESS_PING) != 0;
    r->avoids_dead_nodes =
        sp->dead_nodes != NULL && (address_rules_features(rules) & ADDRESS_DIVERT) != 0;
    if (r->avoids_dead_nodes && address_rules_diverted(rules) > 0)
        report_diversions(sp, r, a);
}
