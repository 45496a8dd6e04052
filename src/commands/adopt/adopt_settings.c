/* SPDX-License-Identifier: Apache-2.0 */
/* For adopt/adopt_plan.h: settings of MetalLB that SteelLB does not follow (docs/differences.md).
 */
#include "adopt/adopt_frr_k8s.h"
#include "adopt/adopt_plan.h"
#include "adopt/adopt_sessions.h"
#include "base/mono.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "model/json_text.h"
#include "model/problem.h"
#include "model/short_hold.h"
#include "plan/plan_frr.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define EXTRAS "bgpextras" /* the ConfigMap with raw configuration for FRR */

PRINTF_LIKE(3, 4)
static void add_setting(struct adopt_plan *p, bool is_obstacle, const char *fmt, ...)
{
    const char *text;
    va_list ap;

    va_start(ap, fmt);
    text = arena_vprintf(p->arena, fmt, ap);
    va_end(ap);
    p->settings =
        array_grow(p->settings, &p->setting_cap, p->setting_count + 1, sizeof(*p->settings));
    p->settings[p->setting_count++] =
        (struct adopt_setting){.text = text, .is_obstacle = is_obstacle};
}

static void find_flags(struct adopt_plan *p, const json_t *workload, enum adopt_role role)
{
    static const struct {
        const char *name, *why;
    } idle[] = {
        {"pprof-bind-address", "there is no Go runtime to profile"},
        {"enable-pprof", "there is no Go runtime to profile"},
        {"disable-epslices", "EndpointSlices are always read"},
        {"bgp-debounce-timeout", "nothing is debounced"},
        {"frrk8s-namespace", "there is no FRR"},
        {"frrk8s-secret-passthrough", "there is no FRR"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(idle); i++) {
        if (workload_flag(workload, role, idle[i].name) != NULL)
            add_setting(p, false, "%s: --%s has no effect: %s", adopt_role_name(role), idle[i].name,
                        idle[i].why);
    }
}

/* Looks in all namespaces, since frr-k8s may be installed on its own. A new reference, or
 * NULL without one. */
NODISCARD static int read_frr_k8s(json_t **ret, const struct adopt_plan *p, struct sync_api *api,
                                  struct err *err)
{
    const char *namespace = workload_flag(p->speaker, ADOPT_SPEAKER, "frrk8s-namespace");
    CLEANUP(xfreep) char *path = NULL;
    json_t *list = NULL;
    int r = sync_api_get(api, "/apis/apps/v1/daemonsets", &list, err);

    if (str_empty(namespace))
    namespace = workload_env(p->speaker, ADOPT_SPEAKER, "FRRK8S_NAMESPACE");
    if (str_empty(namespace))
    namespace = p->in->namespace;
    if (r == -EACCES) {
        err_done(err);
        path = xasprintf("/apis/apps/v1/namespaces/%s/daemonsets", namespace);
        r = sync_api_get(api, path, &list, err);
    }
    if (r < 0)
        return r;
    *ret = json_incref(frr_k8s_find(list, namespace));
    json_decref(list);
    return 0;
}

/* Does frr-k8s have an FRRConfiguration of MetalLB, or else one of the user? */
static bool has_configuration(const struct adopt_plan *p, bool is_generated)
{
    struct object_list all = store_list(p->in->manifest.store, OBJ_FRR_CONFIGURATION);

    for (size_t i = 0; i < all.count; i++) {
        if (frr_configuration_is_generated(all.items[i]) == is_generated &&
            frr_k8s_reads(p->frr_k8s, all.items[i]->meta.namespace))
            return true;
    }
    return false;
}

struct loss_search {
    struct adopt_plan *plan;
    const struct object *last; /* that is an obstacle already */
};

static void add_loss(void *arg, const struct frr_loss *loss)
{
    struct loss_search *s = arg;
    const struct meta *m = &loss->configuration->meta;

    if (loss->is_replaced || loss->configuration == s->last ||
        !frr_k8s_reads(s->plan->frr_k8s, m->namespace))
        return;
    s->last = loss->configuration;
    add_setting(s->plan, true,
                "FRRConfiguration %s/%s: it ends with frr-k8s; its warnings say what replaces it",
                m->namespace, m->name);
}

static void find_operator(struct adopt_plan *p)
{
    const json_t *owner;
    size_t i;

    json_array_foreach(json_at(p->frr_k8s, "metadata.ownerReferences"), i, owner)
    {
        if (json_is_true(json_object_get(owner, "controller")))
            add_setting(p, true,
                        "frr-k8s: %s %s controls its DaemonSet, and would restart FRR on the other "
                        "nodes; stop its operator, and remove the ownerReference",
                        json_member_text(owner, "kind"), json_member_text(owner, "name"));
    }
}

static void find_missed_nodes(struct adopt_plan *p)
{
    struct object_list nodes = store_list(p->in->manifest.store, OBJ_NODE);

    for (size_t i = 0; i < nodes.count; i++) {
        if (frr_misses_node(nodes.items[i]))
            add_setting(p, false,
                        "Node %s: " FRR_MISSES_NODE
                        "; SteelLB opens them, but they are not waited for",
                        nodes.items[i]->meta.name);
    }
}

/* Nothing replaces frr-k8s on a node without a speaker. */
NODISCARD static int find_lone_frr(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    const struct adopt_change c = {.api = api};
    CLEANUP(adopt_pods_done) struct adopt_pods speakers = {0};
    CLEANUP(adopt_pods_done) struct adopt_pods own = {0};
    int r = adopt_pods_read(&speakers, &c, p->speaker, err);

    if (r == 0)
        r = adopt_pods_read(&own, &c, p->frr_k8s, err);
    for (size_t i = 0; i < own.count; i++) {
        const char *node = own.items[i].node;

        if (*node != '\0' && adopt_pods_find(&speakers, node) == NULL)
            add_setting(p, true,
                        "frr-k8s: it would also end on %s, where no speaker runs; let one run "
                        "there, or delete your FRRConfigurations",
                        node);
    }
    return r;
}

NODISCARD static int find_frr_k8s(struct adopt_plan *p, struct sync_api *api, bool has_peers,
                                  struct err *err)
{
    json_t *found = NULL;
    int r = read_frr_k8s(&found, p, api, err);

    if (r < 0)
        return r;
    p->lacks_frr_k8s = has_peers && found == NULL;
    if (found == NULL || (!has_peers && !workload_is_adopted(found))) {
        json_decref(found);
        return 0;
    }
    p->frr_k8s = found;
    /* It may serve only others, as beside the chart of SteelLB. */
    p->is_frr_k8s_idle = !workload_is_adopted(found) && !has_configuration(p, true) &&
                         !p->in->is_refused[OBJ_FRR_CONFIGURATION];
    p->has_frr = has_peers;
    if (p->is_frr_k8s_idle || frr_k8s_is_stopped(found))
        return 0;
    add_setting(p, false,
                "frr-k8s: DaemonSet %s/%s leaves each node with MetalLB's speaker, for BGP and BFD "
                "are in the speaker itself",
                json_string_value(json_at(found, "metadata.namespace")),
                json_string_value(json_at(found, "metadata.name")));
    find_operator(p);
    find_missed_nodes(p);
    if (p->in->is_refused[OBJ_FRR_CONFIGURATION])
        add_setting(p, true,
                    "FRRConfigurations may not be listed, so it is not known what ends with "
                    "frr-k8s; use an account that may list them in all namespaces");
    frr_each_loss(p->in->plan, add_loss, &(struct loss_search){.plan = p});
    return has_configuration(p, false) ? find_lone_frr(p, api, err) : 0;
}

/* The native mode has no graceful restart, so each restart of its speaker has the same gap. */
static void add_single_route(void *arg, const char *, const char *text)
{
    struct adopt_plan *p = arg;

    add_setting(p, p->has_frr, "%s", text);
}

static void find_single_routes(struct adopt_plan *p, struct sync_api *api)
{
    CLEANUP(err_done) struct err ignored = {0}; /* a viewer may not be allowed to find out */
    const struct adopt_change c = {.api = api,
                                   .namespace = p->in->namespace,
                                   .access = *p->access,
                                   .has_frr = p->has_frr,
                                   .frr_k8s = p->frr_k8s};

    (void)adopt_sessions_each_single(&c, p->in->plan, p->speaker, add_single_route, p, &ignored);
}

/* An image whose tag shows no version may be of any release. */
static bool may_be_before(const json_t *speaker, unsigned minor, unsigned patch)
{
    const char *tag = strstr(workload_image(speaker, ADOPT_SPEAKER), ":v0.");
    unsigned its_minor, its_patch = 0;

    if (tag != NULL && sscanf(tag, ":v0.%u.%u", &its_minor, &its_patch) >= 1)
        return its_minor < minor || (its_minor == minor && its_patch < patch);
    return workload_is_before_0_16(speaker, ADOPT_SPEAKER);
}

/* Whether an IP is advertised to the peer, although the session does not carry its family. */
static bool would_lose_family(const struct adopt_plan *p, const struct peer *peer)
{
    const struct plan *plan = p->in->plan;

    for (const struct decide_service *s = plan->services; s < plan->services + plan->count; s++) {
        for (size_t i = 0; i < s->addr_count; i++) {
            for (size_t k = 0; !peer_carries(peer, s->addrs[i].family) && k < s->pool->bgp_count;
                 k++) {
                if (decide_adv_allows_peer(s->pool->bgp[k], peer))
                    return true;
            }
        }
    }
    return false;
}

static bool has_peer_of_other_family(const struct snapshot *cfg, const struct peer *peer)
{
    for (const struct peer *other = cfg->peers; other < cfg->peers + cfg->peer_count; other++) {
        if (peer_carries(other, peer->address.family == IP_V4 ? IP_V6 : IP_V4) &&
            other->peer_asn == peer->peer_asn)
            return true;
    }
    return false;
}

/* Before 0.15, FRR sent both families over each session, unless the peer had disableMP. */
static void find_lost_families(struct adopt_plan *p)
{
    const struct snapshot *cfg = p->in->plan->cfg;

    for (size_t i = 0; cfg != NULL && may_be_before(p->speaker, 15, 0) && i < cfg->peer_count;
         i++) {
        const struct peer *peer = &cfg->peers[i];
        const struct object *o =
            store_find(p->in->manifest.store, OBJ_BGP_PEER, p->in->namespace, peer->name);
        bool is_lost;

        if (o == NULL || o->peer.disable_mp || !would_lose_family(p, peer))
            continue;
        is_lost = !has_peer_of_other_family(cfg, peer);
        p->disturbs |= is_lost;
        add_setting(
            p, is_lost,
            "BGPPeer %s: MetalLB before 0.15 sends IPv%d routes over this session, but SteelLB "
            "does so only with spec.dualStackAddressFamily; set that field, which needs the CRD "
            "of 0.15 or later, or add a BGPPeer for that family",
            peer->name, peer->address.family == IP_V4 ? 6 : 4);
    }
}

static void find_local_preference(struct adopt_plan *p)
{
    const struct snapshot *cfg = p->in->plan->cfg;

    for (size_t i = 0; cfg != NULL && i < cfg->peer_count; i++) {
        if (peer_is_ibgp(&cfg->peers[i]))
            add_setting(p, false,
                        "BGPPeer %s: routes without localPref get 100 instead of the native mode's "
                        "0, so this peer prefers migrated nodes; to avoid that, set spec.localPref "
                        "in each BGPAdvertisement first",
                        cfg->peers[i].name);
    }
}

/* Before 0.14.9, a holdTime that was absent or 0 meant 90 s, whatever the keepaliveTime. */
static void find_longer_hold_times(struct adopt_plan *p)
{
    const struct snapshot *cfg = p->in->plan->cfg;

    for (size_t i = 0; cfg != NULL && may_be_before(p->speaker, 14, 9) && i < cfg->peer_count;
         i++) {
        const struct peer *peer = &cfg->peers[i];
        const struct object *o =
            store_find(p->in->manifest.store, OBJ_BGP_PEER, p->in->namespace, peer->name);

        if (o != NULL && o->peer.hold_time.ns == 0 && peer->hold_time.set &&
            (peer->hold_time.ns == 0 || peer->hold_time.ns > 90 * NS_PER_SEC))
            add_setting(
                p, true,
                "BGPPeer %s: its timers mean a hold time of 90s only in MetalLB before "
                "0.14.9, so the routes of a dead node would stay longer; set spec.holdTime to 90s",
                peer->name);
    }
}

/* Only a session shows which kind of router a peer is. */
static void find_shorter_hold_times(struct adopt_plan *p)
{
    const struct snapshot *cfg = p->in->plan->cfg;
    const size_t count = cfg != NULL ? cfg->peer_count : 0;
    struct string_list peers = {.items = arena_calloc(p->arena, count, sizeof(*peers.items))};

    for (size_t i = 0; i < count; i++) {
        if (peer_wants_short_hold(&cfg->peers[i]))
            peers.items[peers.count++] = cfg->peers[i].name;
    }
    p->shortens_hold_time = peers.count > 0;
    if (p->shortens_hold_time)
        add_setting(
            p, false,
            "BGPPeer%s %s: if the router is FRR with default timers, the hold time falls to %d s. "
            "It then drops a dead node sooner, but an outage of several seconds can also drop the "
            "routes; to avoid that, set spec.holdTime to 90s",
            peers.count > 1 ? "s" : "", problem_names(peers.items, peers.count, p->arena),
            PEERING_SHORT_HOLD_S);
}

/* MetalLB has ignored this variable since 0.13.8, but some installers still set it. */
static void find_gossip_key(struct adopt_plan *p)
{
    if (workload_has_env(p->speaker, ADOPT_SPEAKER, "METALLB_ML_SECRET_KEY") &&
        !workload_has_env(p->speaker, ADOPT_SPEAKER, "METALLB_ML_SECRET_KEY_PATH"))
        add_setting(
            p, may_be_before(p->speaker, 13, 8),
            "speaker: METALLB_ML_SECRET_KEY has no effect, so gossip would be unencrypted and "
            "would not reach MetalLB before 0.13.8; SteelLB's chart and manifests mount the "
            "key, and can be applied without `steellb adopt`");
}

NODISCARD static int find_mode(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    CLEANUP(xfreep) char *mode = workload_bgp_type(p->speaker);
    bool has_peers = store_list(p->in->manifest.store, OBJ_BGP_PEER).count > 0;
    int r = str_eq(mode, "frr-k8s") ? find_frr_k8s(p, api, has_peers, err) : 0;

    p->has_peers = has_peers;
    if (has_peers && (*mode == '\0' || str_eq(mode, "native")) &&
        !workload_is_adopted(p->speaker)) {
        find_single_routes(p, api);
        find_local_preference(p);
    }
    if (str_eq(mode, "frr")) {
        p->has_frr = has_peers;
        add_setting(
            p, false,
            "METALLB_BGP_TYPE=frr: the containers of FRR are left out of the speakers' Pods, for "
            "BGP and BFD are in the speaker itself");
    }
    if (p->has_frr && !p->is_frr_k8s_idle && !workload_is_adopted(p->speaker)) {
        find_single_routes(p, api);
        find_lost_families(p);
    }
    return r;
}

static void find_return_path(struct adopt_plan *p)
{
    const struct snapshot *cfg = p->in->plan->cfg;

    for (size_t i = 0; cfg != NULL && i < cfg->peer_count; i++)
        p->returns_same_way |= cfg->peers[i].returns_same_way;
    if (p->returns_same_way && workload_flag(p->speaker, ADOPT_SPEAKER, "return-path") == NULL)
        add_setting(p, false,
                    ANNOTATION_RETURN ": the speakers get --return-path and the capability "
                                      "NET_ADMIN; in the chart, set speaker.returnPath");
}

int adopt_plan_check_undo(const struct adopt_plan *p, struct err *err)
{
    if (!p->lacks_frr_k8s)
        return 0;
    return err_set(
        err, -ENOENT,
        "MetalLB needs frr-k8s for its BGP peers, whose DaemonSet is gone. First put "
        "MetalLB's manifests or chart back, with the update strategy OnDelete for the speakers");
}

NODISCARD static int find_extras(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_CONFIG_MAP, p->in->namespace, EXTRAS, NULL);
    json_t *extras = NULL;
    int r = sync_api_get(api, path, &extras, err);

    json_decref(extras);
    if (r == 0)
        add_setting(p, true,
                    "ConfigMap " EXTRAS ": what it tells FRR is not followed; there is no FRR");
    if (r != -ENOENT)
        return r;
    err_done(err);
    return 0;
}

/* AddressPools exist up to MetalLB 0.13. */
NODISCARD static int find_address_pools(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    CLEANUP(xfreep)
    char *path =
        xasprintf("/apis/metallb.io/v1beta1/namespaces/%s/addresspools?limit=1", p->in->namespace);
    json_t *list = NULL;
    int r = sync_api_get(api, path, &list, err);
    bool has_any = json_array_size(json_object_get(list, "items")) > 0;

    json_decref(list);
    if (has_any)
        add_setting(
            p, true,
            "AddressPools: as in MetalLB 0.14 they have no effect; write them as IPAddressPools "
            "with an L2Advertisement or a BGPAdvertisement");
    if (r < 0 && r != -ENOENT && r != -EACCES)
        return r;
    err_done(err);
    return 0;
}

/* Reports missing types for the speakers' reports: releases before 0.15.3 lack some. */
static void find_types(struct adopt_plan *p)
{
    static const enum object_kind kinds[] = {OBJ_SERVICE_L2_STATUS, OBJ_SERVICE_BGP_STATUS,
                                             OBJ_CONFIGURATION_STATE};
    CLEANUP(text_done) struct text missing = {0};

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (!p->in->is_listed[kinds[i]])
            text_printf(&missing, "%s%s", missing.len > 0 ? ", " : "", object_kind_name(kinds[i]));
    }
    if (missing.len > 0)
        add_setting(p, false,
                    "types: %s are created for the speakers' reports; --undo removes them",
                    text_str(&missing));
}

/* The controller changes last, and the speakers have another update strategy meanwhile. */
static void find_unfinished(struct adopt_plan *p)
{
    json_t *saved = workload_saved(p->speaker);
    const char *before = json_string_value(json_at(saved, "updateStrategy.type"));
    const char *now = json_string_value(json_at(p->speaker, "spec.updateStrategy.type"));

    p->is_unfinished = workload_is_adopted(p->speaker) != workload_is_adopted(p->controller) ||
                       (before != NULL && str_eq(now, "OnDelete") && !str_eq(before, now));
    json_decref(saved);
    if (p->is_unfinished)
        add_setting(
            p, false,
            "a change is unfinished; unless it is still running, go on to SteelLB with "
            "`steellb adopt --apply --image=IMAGE`, or to MetalLB with `steellb adopt --undo`");
}

int adopt_settings_find(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    int r = find_address_pools(p, api, err);

    if (r < 0)
        return r;
    find_unfinished(p);
    find_types(p);
    if (workload_is_before_0_16(p->speaker, ADOPT_SPEAKER))
        add_setting(
            p, false,
            "metrics: as in MetalLB 0.16 they are served by HTTPS, to those who may read them; "
            "Prometheus needs a token and the right to get /metrics");
    r = find_mode(p, api, err);
    if (r < 0)
        return r;
    if (!workload_is_adopted(p->speaker)) {
        find_longer_hold_times(p);
        find_shorter_hold_times(p);
        find_gossip_key(p);
    }
    find_return_path(p);
    find_flags(p, p->speaker, ADOPT_SPEAKER);
    find_flags(p, p->controller, ADOPT_CONTROLLER);
    return find_extras(p, api, err);
}
