/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The configuration of a speaker, built of everything in the namespace whenever any of it changes.
 * A set with faults, or one that would leave an announced Service without a pool, is reported and
 * not used. A speaker that has never had a valid set uses the objects that have no faults.
 *
 * MetalLB leaves out BGPPeers and BGPAdvertisements whose nodeSelectors do not match this node, so
 * that a fault there affects only the nodes that they select. The whole set also tells what other
 * nodes announce, so it is tried first, and the smaller one only if the whole set has faults.
 */
#include "announce/node_report.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/text.h"
#include "config/config_upgrade.h"
#include "config/config_usable.h"
#include "decide/ranking.h"
#include "model/node_drain.h"
#include "model/selector.h"
#include "speaker/speaker_int.h"

#include <stdlib.h>

/* --- the objects that concern this node --- */

static bool selects(const struct selector_list *selectors, const struct label_set *labels)
{
    CLEANUP(err_done) struct err err = {0};

    for (size_t i = 0; i < selectors->count; i++) {
        if (selector_check(&selectors->items[i], &err) < 0)
            return true; /* a selector with a fault concerns every node */
    }
    return selectors->count == 0 || selector_list_matches(selectors, labels);
}

static bool concerns(const struct object *o, const struct label_set *labels)
{
    return selects(o->kind == OBJ_BGP_PEER ? &o->peer.node_selectors : &o->bgp_adv.node_selectors,
                   labels);
}

static struct object_list keep_ours(const struct object_list *all, const struct label_set *labels,
                                    struct arena *a)
{
    const struct object **kept = arena_calloc(a, all->count, sizeof(*kept));
    size_t n = 0;

    for (size_t i = 0; i < all->count; i++) {
        if (concerns(all->items[i], labels))
            kept[n++] = all->items[i];
    }
    return (struct object_list){.items = kept, .count = n};
}

/* --- building --- */

struct reading {
    struct snapshot *cfg; /* NULL: the one in use stays */
    bool is_partial;
    struct fault_list faults, warnings;
    struct fault_list skipped; /* the objects that `cfg` lacks because of `faults` */
    char *refusal;             /* owned; why `cfg` is not applied */
};

static void reading_done(struct reading *r)
{
    snapshot_unref(r->cfg);
    fault_list_done(&r->faults);
    fault_list_done(&r->warnings);
    fault_list_done(&r->skipped);
    free(r->refusal);
}

/* A bad edit must not remove what already works, so only the first set may skip further objects. */
static void read_usable(const struct speaker_config *c, const struct config_input *in,
                        struct reading *r)
{
    if (c->cfg != NULL && c->skipped.count == 0)
        return;
    r->cfg = config_build_usable(in, &r->skipped);
    for (size_t i = 0; c->cfg != NULL && i < r->skipped.count; i++) {
        if (!config_has_fault_of(&c->skipped, r->skipped.items[i].kind, r->skipped.items[i].name))
            snapshot_unref(TAKE(r->cfg));
    }
}

static void read_ours(struct speaker *sp, struct config_input in, struct reading *r)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct object *node = store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node);
    const struct label_set none = {0}, *labels = node != NULL ? &node->meta.labels : &none;

    fault_list_done(&r->faults);
    fault_list_done(&r->warnings);
    in.peers = keep_ours(&in.peers, labels, a);
    in.bgp_advs = keep_ours(&in.bgp_advs, labels, a);
    r->is_partial = true;
    if (config_build(&r->cfg, &in, &r->faults, &r->warnings) < 0)
        read_usable(&sp->config, &in, r);
}

static struct object_list all_services(const struct speaker *sp, struct arena *a)
{
    const struct object **items = arena_calloc(a, sp->services.by_key.count, sizeof(*items));
    size_t count = 0;

    MAP_EACH (&sp->services.by_key, e) {
        const struct object *o = service_object(e->value, a);

        if (o != NULL)
            items[count++] = o;
    }
    return (struct object_list){.items = items, .count = count};
}

static void read_config(struct speaker *sp, struct reading *r)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct config_input in = config_input_from(sp->cluster.store, sp->cluster.namespace);
    const struct object *notice = config_upgrade_notice(in.communities);

    if (notice != NULL)
        notice = config_upgrade_complete(&in, CONFIG_UPGRADE_ALL_KINDS, all_services(sp, a), a);
    if (config_build(&r->cfg, &in, &r->faults, &r->warnings) < 0)
        read_ours(sp, in, r);
    if (notice != NULL)
        fault_add(&r->warnings, notice, CONFIG_UPGRADE_WARNING);
}

/* --- detecting an unchanged configuration --- */

/* Hashes the whole configuration and whether it is partial. Its printed form has no passwords. */
static uint64_t config_hash(const struct reading *r)
{
    CLEANUP(text_done) struct text t = {0};
    const struct snapshot *c = r->cfg;
    uint64_t hash;

    config_print(&t, c);
    hash = hash_text(HASH_START, r->is_partial ? "partial" : "whole");
    hash = hash_text(hash, text_str(&t));
    for (size_t i = 0; i < c->peer_count; i++)
        hash = hash_text(hash, c->peers[i].password != NULL ? c->peers[i].password : "");
    for (size_t i = 0; i < c->nodes.count; i++)
        hash = hash_text(hash, c->nodes.items[i]);
    return hash;
}

/* --- applying the configuration --- */

static void log_faults(const struct fault_list *faults)
{
    for (size_t i = 0; i < faults->count; i++)
        log_error("failed to parse the configuration", F_S("controller", "ConfigReconciler"),
                  F_S("kind", faults->items[i].kind), F_S("name", faults->items[i].name),
                  F_S("error", faults->items[i].message));
}

/* A warning of the previous configuration is not logged again. */
static void log_warnings(struct speaker_config *c, const struct fault_list *warnings)
{
    CLEANUP(map_done) struct map before = TAKE_STRUCT(c->warned);
    struct arena *old_keys = c->warned_keys;

    c->warned_keys = arena_new();
    for (size_t i = 0; i < warnings->count; i++) {
        const struct fault *f = &warnings->items[i];
        char *key = arena_printf(c->warned_keys, "%s/%s: %s", f->kind, f->name, f->message);

        (void)map_put_str(&c->warned, key, key);
        if (map_find_str(&before, key) == NULL)
            log_warn(f->message, F_S("controller", "ConfigReconciler"), F_S("kind", f->kind),
                     F_S("name", f->name));
    }
    arena_free(old_keys);
}

/* The Service has to release its addresses first. The log has MetalLB's text. */
static void refuse(struct speaker *sp, struct reading *r, const struct speaker_service *s)
{
    const struct pool *pool = snapshot_pool_of(sp->config.cfg, announced_ips(&s->announced), 1);
    CLEANUP(text_done) struct text ips = {0};

    text_add_ips(&ips, announced_ips(&s->announced), s->announced.ip_count);
    r->refusal = xasprintf("IPAddressPool %s must keep %s while Service %s uses it",
                           pool != NULL ? pool->name : "", text_str(&ips), s->key);
    sp->config.is_refused = true;
    sp->config.refusals++;
    log_error("new configuration rejected", F_S("op", "setConfig"), F_S("service", s->key),
              F_S("error", "service has no configuration under new config"));
}

void speaker_report_interfaces(const struct speaker *sp)
{
    CLEANUP(text_done) struct text flags = {0};
    CLEANUP(xfreep) char *text = NULL;

    if (sp->config_state == NULL)
        return; /* not yet */
    text_add(&flags, announcer_ranks_last(sp->announcer) ? " " DECIDE_RANKS_LAST : "");
    text_add(&flags, sp->options->drains_on_cordon ? " " REPORT_DRAINS_ON_CORDON : "");
    text = node_report_text(announcer_l2(sp->announcer), sp->config.cfg, sp->cluster.pod_name,
                            announcer_options(sp->announcer)->probe_interval_ns > 0,
                            announcer_forwards(sp->announcer), text_str(&flags));
    config_state_annotate(sp->config_state, ANNOTATION_INTERFACES, text);
}

static struct decide_node node_now(const struct speaker *sp, const char *name)
{
    const struct object *o = store_find(sp->cluster.store, OBJ_NODE, "", name);
    struct decide_node n = {0};

    if (o != NULL) {
        decide_node_set_object(&n, &o->node);
        n.drain = node_drain_of(&o->node, sp->options->drains_on_cordon);
    }
    announcer_know(sp->announcer, name, &n, sp->config.heard);
    return n;
}

void speaker_config_refresh_nodes(struct speaker *sp)
{
    struct speaker_config *c = &sp->config;

    if (c->cfg == NULL)
        return;
    arena_free(c->heard);
    c->heard = arena_new();
    for (size_t i = 0; i < c->cfg->nodes.count; i++)
        c->nodes[i] = node_now(sp, c->cfg->nodes.items[i]);
    decide_remember(&c->world, c->heard);
    sharers_update(sp); /* before the first forwarding table replaces that of our predecessor */
    announcer_configure(sp->announcer, c->cfg,
                        store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node));
    c->drain_delay_over = announcer_drain_delay_over(sp->announcer);
    advice_schedule(sp);
}

static void adopt(struct speaker *sp, struct reading *r, uint64_t hash)
{
    struct speaker_config *c = &sp->config;
    bool is_first = c->cfg == NULL;

    snapshot_unref(c->cfg);
    c->cfg = TAKE(r->cfg);
    c->hash = hash;
    c->is_partial = r->is_partial;
    ranking_follow(c->ranking, c->cfg);
    free(c->nodes);
    c->nodes = xcalloc(c->cfg->nodes.count + 1, sizeof(*c->nodes));
    c->world = (struct decide_world){
        .cfg = c->cfg,
        .nodes = c->nodes,
        .ignore_exclude_lb = sp->options->ignore_exclude_lb,
        .ranking = c->ranking,
    };
    speaker_report_interfaces(sp);
    speaker_config_refresh_nodes(sp);
    findings_changed(sp, true);
    log_warnings(c, &r->warnings);
    log_info("config reloaded", F_S("controller", "ConfigReconciler"), F_S("event", "configLoaded"),
             F_U("pools", c->cfg->pool_count), F_U("nodes", c->cfg->nodes.count));
    if (is_first && sp->discovery != NULL)
        discovery_on_configured(sp->discovery);
}

/* Counts the announced addresses without those under a former prefix, which come last. A
 * configuration that lacks the former prefix is acceptable. */
static size_t count_assigned(const struct speaker *sp, const struct announced *s)
{
    const struct ip *ips = announced_ips(s);
    const struct pool *pool = snapshot_pool_of(sp->config.cfg, ips, 1);
    size_t count = s->ip_count;

    while (count > 1 && pool != NULL && pool->follows.former.len > 0 &&
           prefix_contains(pool->follows.former, ips[count - 1]))
        count--;
    return count;
}

/* An announced Service whose addresses are in no pool of that configuration, or NULL. */
static const struct speaker_service *service_without_pool(const struct speaker *sp,
                                                          const struct snapshot *cfg)
{
    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;

        if (s->announced.protocols != 0 &&
            snapshot_pool_of(cfg, announced_ips(&s->announced),
                             count_assigned(sp, &s->announced)) == NULL)
            return s;
    }
    return NULL;
}

static void log_skipped(const struct fault_list *skipped)
{
    for (size_t i = 0; i < skipped->count; i++)
        log_warn("skipping an invalid object, because there is no earlier valid configuration",
                 F_S("controller", "ConfigReconciler"), F_S("kind", skipped->items[i].kind),
                 F_S("name", skipped->items[i].name));
}

static bool concerns_layer2(const struct fault_list *skipped)
{
    for (size_t i = 0; i < skipped->count; i++) {
        if (str_eq(skipped->items[i].kind, object_kind_name(OBJ_IP_ADDRESS_POOL)) ||
            str_eq(skipped->items[i].kind, object_kind_name(OBJ_L2_ADVERTISEMENT)))
            return true;
    }
    return false;
}

/* Returns whether the configuration in use has changed. */
static bool apply(struct speaker *sp, struct reading *r)
{
    struct speaker_config *c = &sp->config;
    uint64_t hash = config_hash(r);
    bool differs = c->cfg == NULL || hash != c->hash;
    const struct speaker_service *orphan = differs ? service_without_pool(sp, r->cfg) : NULL;

    if (orphan != NULL) {
        refuse(sp, r, orphan);
        return false;
    }
    c->is_refused = false;
    fault_list_done(&c->skipped);
    c->skipped = TAKE_STRUCT(r->skipped);
    announcer_set_lacks_config(sp->announcer, concerns_layer2(&c->skipped));
    if (differs) {
        log_skipped(&c->skipped);
        adopt(sp, r, hash);
    }
    return differs;
}

/* Only speakers read Secrets, so the CLI learns from the report that one is unusable. */
static void report_secret(struct speaker *sp, const struct fault_list *faults)
{
    const char *peer =
        faults->count > 0 && faults->items[0].is_about_secret ? faults->items[0].name : NULL;

    if (str_eq(peer, sp->config.unusable_secret_of))
        return;
    free(sp->config.unusable_secret_of);
    sp->config.unusable_secret_of = peer != NULL ? xstrdup(peer) : NULL;
    findings_changed(sp, true);
}

bool speaker_config_rebuild(struct speaker *sp)
{
    CLEANUP(reading_done) struct reading r = {0};
    const char *error = NULL;
    bool has_changed;

    read_config(sp, &r);
    log_faults(&r.faults);
    has_changed = r.cfg != NULL && apply(sp, &r);
    if (r.faults.count > 0)
        error = r.faults.items[0].message;
    else
        error = r.refusal;
    sp->config.is_stale = error != NULL;
    config_state_report(sp->config_state, error);
    report_secret(sp, &r.faults);
    return has_changed;
}
