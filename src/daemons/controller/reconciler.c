/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reacts to changes in the cluster: builds the configuration, lets the allocator decide, writes and
 * reports the results.
 *
 * A Service is decided as soon as it changes, while its JSON is available for the write. All other
 * work (a new configuration, passes over Services, counters of pools) is marked as due and done
 * once before the loop sleeps.
 */
#include "controller/reconciler.h"

#include "base/excerpt.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "config/config_upgrade.h"
#include "controller/allocator.h"
#include "controller/announced_ips.h"
#include "controller/homes.h"
#include "controller/kept_addresses.h"
#include "controller/node_watch.h"
#include "controller/outsiders.h"
#include "controller/pool_status.h"
#include "controller/pool_wait.h"
#include "controller/prefixes.h"
#include "controller/service_writer.h"
#include "ipam/kept_wire.h"
#include "kube/kube_config_state.h"
#include "kube/kube_events.h"
#include "kube/kube_upgrade.h"
#include "model/foreign.h"
#include "model/gateway.h"
#include "model/lint.h"
#include "model/speaker_report.h"
#include "model/store.h"

#include <malloc.h>
#include <stdlib.h>

struct reconciler {
    struct cluster *cluster;
    const struct controller_options *options;
    struct allocator *allocator;
    struct kept_addresses *kept;
    struct homes *homes;
    struct announced_ips announced;
    struct prefixes *prefixes;
    struct node_watch *node_watch;
    struct outsiders *outsiders;
    struct other_controllers *other_controllers;
    struct service_writer *writer;
    struct excerpt write_error;
    struct pool_status *pool_status;
    struct pool_wait *pool_wait;
    struct config_state *config_state;
    struct snapshot *cfg;   /* the configuration in use; NULL: none yet */
    uint64_t reported_lint; /* hash of the invalid annotations that were reported */
    struct timer work;      /* pending work, done once before the loop sleeps */
    bool is_synced;         /* the store has all objects that decisions need */
    bool has_namespaces;    /* including Namespaces, which some ClusterRoles of MetalLB 0.13 do not
                               permit to read */
    bool config_due;        /* pools, communities or namespaces have changed */
    bool is_stale;          /* the latest configuration is invalid */
    bool is_stopped;
    struct timer upgrade;  /* kube_upgrade.h */
    struct timer patience; /* ends the wait for a prefix that a pool has lost */
    bool is_impatient;     /* that wait is over */
};

enum pools_outcome {
    POOLS_CHANGED, /* *ret is a new reference */
    POOLS_SAME,    /* equal to the one in use */
    POOLS_FAULTY,  /* invalid: `fault` has the errors; the old one stays in use */
};

/* --- the configuration --- */

/* The controller uses pools, communities, namespaces and nodes; advertisements and peers matter
 * only to speakers. */

/* The texts are written to the message of a condition, limited to 32,768 bytes. */
enum { FAULTS_REPORTED = 20 };

static void add_faults(struct text *t, const struct fault_list *faults)
{
    for (size_t i = 0; i < faults->count && i < FAULTS_REPORTED; i++)
        text_printf(t, "%s%s", i > 0 ? "\n" : "", faults->items[i].message);
    if (faults->count > FAULTS_REPORTED)
        text_printf(t, "\nand %zu more", faults->count - FAULTS_REPORTED);
}

static bool node_addresses_eq(const struct pool *a, const struct pool *b)
{
    for (size_t i = 0; i < a->node_address_count && i < b->node_address_count; i++) {
        if (!ip_eq(a->node_addresses[i], b->node_addresses[i]))
            return false;
    }
    for (size_t i = 0; i < a->host_address_count && i < b->host_address_count; i++) {
        if (!ip_eq(a->host_addresses[i], b->host_addresses[i]))
            return false;
    }
    return a->node_address_count == b->node_address_count &&
           a->host_address_count == b->host_address_count;
}

static bool same_names(const struct string_list *a, const struct string_list *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++) {
        if (!str_eq(a->items[i], b->items[i]))
            return false;
    }
    return a->count == b->count;
}

/* Compares the printed configurations, which are complete except for the addresses of nodes and the
 * namespaces of Envoy Gateway. */
static bool is_same(const struct snapshot *a, const struct snapshot *b)
{
    CLEANUP(text_done) struct text x = {0}, y = {0};

    if (a == NULL || !same_names(&a->envoy_namespaces, &b->envoy_namespaces))
        return false;
    config_print(&x, a);
    config_print(&y, b);
    if (!str_eq(text_str(&x), text_str(&y)))
        return false;
    for (size_t i = 0; i < a->pool_count; i++) {
        if (!node_addresses_eq(&a->pools[i], &b->pools[i]))
            return false;
    }
    return true;
}

/* `now`: the configuration in use, or NULL. The error texts are MetalLB's, one per line; MetalLB
 * reports only the first one. */
static enum pools_outcome pools_read(struct snapshot **ret, struct store *store,
                                     const char *namespace, const struct snapshot *now,
                                     struct text *fault, struct fault_list *warnings)
{
    struct config_input all = config_input_from(store, namespace);
    struct config_input in = {.namespace = namespace,
                              .pools = all.pools,
                              .communities = all.communities,
                              .namespaces = all.namespaces,
                              .nodes = all.nodes,
                              .gateways = all.gateways,
                              .services = all.services};
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(snapshot_unrefp) struct snapshot *cfg = NULL;
    CLEANUP(arena_freep) struct arena *arena = arena_new();

    if (config_upgrade_notice(in.communities) != NULL) /* listing the Services sorts them */
        (void)config_upgrade_complete(&in, 1u << OBJ_IP_ADDRESS_POOL | 1u << OBJ_COMMUNITY,
                                      store_list(store, OBJ_SERVICE), arena);
    if (config_build(&cfg, &in, &faults, warnings) < 0) {
        add_faults(fault, &faults);
        return POOLS_FAULTY;
    }
    if (is_same(now, cfg))
        return POOLS_SAME;
    *ret = TAKE(cfg);
    return POOLS_CHANGED;
}

/* --- Events and log lines --- */

/* The line that MetalLB logs with each Event. */
struct line {
    enum log_level level;
    const char *event, *message;
};

static struct line line_of(enum ipam_event_kind kind)
{
    switch (kind) {
    case IPAM_EVENT_NOT_ENOUGH_CLUSTER_IPS:
        return (struct line){LOG_ERROR, "clearAssignment", "not enough clusterips"};
    case IPAM_EVENT_NO_LB_IPS_FAMILY:
        return (struct line){LOG_ERROR, "nolbIPsIPFamily", "Failed to retrieve lbIPs family"};
    case IPAM_EVENT_NO_CLUSTER_IPS_FAMILY:
        return (struct line){LOG_ERROR, "noclusterIPsIPFamily",
                             "Failed to retrieve clusterIPs family"};
    case IPAM_EVENT_CLEAR_ASSIGNMENT:
        return (struct line){LOG_INFO, "clearAssignment",
                             "current IP not allowed by config, clearing"};
    case IPAM_EVENT_LOAD_BALANCER_FAILED:
        return (struct line){LOG_ERROR, "loadbalancerFailed", "invalid requested loadbalancer IPs"};
    case IPAM_EVENT_ADDITIONAL_FAILED:
        return (struct line){LOG_INFO, "additionalAssignFailed",
                             "cannot assign additional IP in PreferDualStack"};
    case IPAM_EVENT_ALLOCATION_FAILED:
        return (struct line){LOG_ERROR, "allocationFailed", "IP allocation failed"};
    case IPAM_EVENT_ADDITIONAL_ALLOCATED:
        return (struct line){LOG_INFO, "ipAllocated",
                             "Additional IP address assigned by controller"};
    case IPAM_EVENT_ALLOCATED:
        return (struct line){LOG_INFO, "ipAllocated", "IP address assigned by controller"};
    case IPAM_EVENT_RENUMBERED:
        return (struct line){LOG_INFO, "renumbered", "the prefix of its pool has changed"};
    case IPAM_EVENT_GATEWAY:
        return (struct line){LOG_WARN, "gatewayAddress", "not the address of its Gateway"};
    case IPAM_EVENT_HOST_PORT:
        return (struct line){LOG_WARN, "hostPortTaken", "the Service takes a port of a node"};
    case IPAM_EVENT_NO_POOLS:
        return (struct line){LOG_INFO, "clearAssignment", "No pools are configured"};
    case IPAM_EVENT_NO_CLUSTER_IP:
        return (struct line){LOG_INFO, "clearAssignment", "No ClusterIPs"};
    }
    return (struct line){LOG_ERROR, "", ""};
}

static void log_event(const struct ipam_event *e)
{
    struct line line = line_of(e->kind);
    CLEANUP(text_done) struct text ips = {0}, why = {0};

    if (e->why.code == IPAM_OK) {
        text_add_ip_field(&ips, e->addrs, e->addr_count);
        LOG_AT(line.level, line.message, F_S("event", line.event), F_S("service", e->service),
               F_S("ip", text_str(&ips)));
        return;
    }
    ipam_reason_text(&why, &e->why);
    LOG_AT(line.level, line.message, F_S("event", line.event), F_S("service", e->service),
           F_S(line.level == LOG_ERROR ? "error" : "reason", text_str(&why)));
}

static void report_event(struct kube_events *events, const struct object *service,
                         const struct ipam_event *e)
{
    CLEANUP(text_done) struct text t = {0};

    ipam_event_text(&t, e);
    log_event(e);
    kube_event(events, service,
               ipam_event_is_warning(e->kind) ? KUBE_EVENT_WARNING : KUBE_EVENT_NORMAL,
               ipam_event_reason(e->kind), "%s", text_str(&t));
}

/* Also records the Event on the Gateway, so that its users see it. */
static void tell_gateway(const struct reconciler *r, const struct ipam_event *e)
{
    const struct object *gateway =
        store_find(r->cluster->store, OBJ_GATEWAY, e->gateway->namespace, e->gateway->name);
    CLEANUP(text_done) struct text t = {0};

    ipam_event_text(&t, e);
    if (gateway != NULL)
        kube_event(r->cluster->events, gateway, KUBE_EVENT_WARNING, ipam_event_reason(e->kind),
                   "%s", text_str(&t));
}

static void service_report_verdict(const struct reconciler *r, const struct object *service,
                                   const struct ipam_verdict *v)
{
    for (size_t i = 0; i < v->event_count; i++) {
        report_event(r->cluster->events, service, &v->events[i]);
        if (v->events[i].kind == IPAM_EVENT_GATEWAY &&
            v->events[i].why.code != IPAM_NOT_ITS_GATEWAY)
            tell_gateway(r, &v->events[i]);
    }
}

/* As MetalLB, warns about annotations with the old prefix when the Service is written. */
static void service_report_deprecated(struct kube_events *events, const struct object *service)
{
    enum { REPORTED_MAX = 8 }; /* thousands would fill the queue of Events */
    const struct label_set *set = &service->meta.annotations;

    for (size_t i = 0, reported = 0; i < set->count && reported < REPORTED_MAX; i++) {
        const char *key = set->items[i].key;

        if (!service_annotation_is_deprecated(key))
            continue;
        reported++;
        log_warn("Service uses deprecated annotation", F_S("event", "deprecatedAnnotation"),
                 F_S("service", service->meta.name), F_S("namespace", service->meta.namespace),
                 F_S("annotation", key));
        kube_event(events, service, KUBE_EVENT_WARNING, "deprecatedAnnotation",
                   "Service uses deprecated annotation %s", key);
    }
}

static bool has_message(const struct fault_list *list, const char *message)
{
    for (size_t i = 0; i < list->count; i++) {
        if (str_eq(list->items[i].message, message))
            return true;
    }
    return false;
}

static void find_lint(const struct reconciler *r, const struct object *service,
                      struct fault_list *warnings)
{
    lint_values(service, warnings);
    if (str_eq(service->service.type, "LoadBalancer") &&
        ipam_class_is_ours(&service->service, r->options->lb_class))
        foreign_warn(service, warnings);
}

/* Warns about annotations without an effect when they appear. `old` may be NULL. */
static void check_values(const struct reconciler *r, const struct object *old,
                         const struct object *service)
{
    CLEANUP(fault_list_done) struct fault_list before = {0}, now = {0};

    find_lint(r, service, &now);
    if (old != NULL && now.count > 0)
        find_lint(r, old, &before);
    for (size_t i = 0; i < now.count; i++) {
        if (!has_message(&before, now.items[i].message))
            kube_event(r->cluster->events, service, KUBE_EVENT_WARNING, "InvalidAnnotation", "%s",
                       now.items[i].message);
    }
}

static void check_placement(const struct reconciler *r, const struct object *old,
                            const struct object *adv)
{
    const char *value =
        adv != NULL ? label_find(&adv->meta.annotations, ANNOTATION_PLACEMENT) : NULL;

    if (value != NULL && !str_eq(value, "steady") &&
        (old == NULL || !str_eq(label_find(&old->meta.annotations, ANNOTATION_PLACEMENT), value)))
        kube_event(r->cluster->events, adv, KUBE_EVENT_WARNING, "InvalidAnnotation",
                   "annotation " ANNOTATION_PLACEMENT " is \"%s\", which has no effect; use steady",
                   value);
}

static void schedule_work(struct reconciler *r)
{
    timer_soon(&r->work);
}

static bool keeps_addresses(const struct snapshot *cfg)
{
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++) {
        if (cfg->pools[i].keep_ns > 0)
            return true;
    }
    return false;
}

/* Tells `status` which of the features in use lack a permission, as with the roles of MetalLB. */
static void report_lacks(void *arg)
{
    const struct reconciler *r = arg;
    const char *sentences[3];
    struct speaker_report report = {
        .pod_uid = r->cluster->pod_uid != NULL ? r->cluster->pod_uid : "",
        .lacks.items = sentences,
        .write_error = r->write_error.s,
    };
    CLEANUP(text_done) struct text refused = {0};
    CLEANUP(xfreep) char *steady = NULL;
    CLEANUP(xfreep) char *text = NULL;

    if (keeps_addresses(r->cfg) && (kept_addresses_is_forbidden(r->kept) ||
                                    kube_watch_is_refused(r->cluster->watch, OBJ_CONFIG_MAP)))
        sentences[report.lacks.count++] =
            "the controller may not use the ConfigMap " KEPT_CONFIG_MAP
            ", so that it forgets kept addresses (" ANNOTATION_KEEP ") when it restarts";
    if (node_watch_is_refused(r->node_watch))
        sentences[report.lacks.count++] =
            "the controller may not watch Nodes, EndpointSlices or ConfigurationStates, so it does not update node IPs (" ANNOTATION_FROM_NODES
            ")";
    homes_add_refused(&refused, r->homes);
    if (refused.len > 0) {
        steady = xasprintf(
            "the controller may not watch %s, so that it assigns no homes (" ANNOTATION_PLACEMENT
            ")",
            text_str(&refused));
        sentences[report.lacks.count++] = steady;
    }
    if (report.lacks.count > 0 || *report.write_error != '\0')
        text = speaker_report_encode(&report);
    config_state_publish(r->config_state, text);
}

static void on_refused(void *arg, const char *why)
{
    ((struct reconciler *)arg)->write_error = excerpt_of(why);
    report_lacks(arg);
}

/* --- decisions --- */

/* Such an address must go, even if a replaced manifest has removed our annotation. */
static bool has_our_address(const struct reconciler *r, const struct object *service)
{
    const struct service *s = &service->service;
    struct ip ip;

    for (size_t i = 0; i < s->ingress_count; i++) {
        if (ip_parse(&ip, s->ingress[i].ip) && ipam_manages(allocator_ipam(r->allocator), ip))
            return true;
    }
    return service_writer_has_assigned(r->writer, service);
}

static void on_decided(void *arg, const struct object *service, const struct ipam_verdict *v,
                       bool is_news)
{
    struct reconciler *r = arg;
    struct service_want want = service_want_of(v);
    bool may_write = !v->keeps_old || v->addr_count > 0;

    want.is_early = !kept_addresses_note(r->kept, service, v);
    want.of_nodes = v->nodes.count > 0;
    want.clears = v->addr_count == 0 && has_our_address(r, service);
    /* Without the statuses, nothing would remove the condition again. */
    want.new_ips =
        announced_ips_missing(&r->announced, service, &want,
                              !kube_watch_is_refused(r->cluster->watch, OBJ_SERVICE_L2_STATUS));
    want.home = homes_of(r->homes, service, v, service_writer_is_ahead(r->writer, service));
    if (is_news)
        service_report_verdict(r, service, v);
    outsiders_on_verdict(r->outsiders, v);
    if (v->released && v->addr_count == 0)
        log_info("removed loadbalancer from service, services will be reprocessed",
                 F_S("event", "serviceUpdated"), F_S("service", service->meta.name),
                 F_S("namespace", service->meta.namespace));
    if (may_write && service_writer_want(r->writer, service, &want))
        service_report_deprecated(r->cluster->events, service);
}

static bool held_under_way(void *arg, const struct object *service, struct arena *a,
                           struct ipam_held *ret)
{
    const struct reconciler *r = arg;

    return service_writer_held(r->writer, service, a, ret);
}

static bool awaits_pool(void *arg, const struct object *service)
{
    struct reconciler *r = arg;

    return pool_wait_keeps(r->pool_wait, r->cfg, service);
}

static void on_pool_wait(void *arg)
{
    struct reconciler *r = arg;

    allocator_postpone(r->allocator);
    schedule_work(r);
}

static void on_released(void *arg)
{
    struct reconciler *r = arg;

    allocator_wake(r->allocator);
    if (r->is_synced)
        schedule_work(r);
}

/* Re-evaluates a Service whose address was held back (kept_addresses_note) or is withheld, or whose
 * home may have changed (homes_of). */
static void on_again(void *arg, const struct object *service)
{
    struct reconciler *r = arg;

    allocator_on_service(r->allocator, service, service, true);
    schedule_work(r);
}

static void on_overtaken(void *arg, const struct object *service)
{
    struct reconciler *r = arg;

    allocator_on_service(r->allocator, service, service, false);
    schedule_work(r);
}

/* --- changes of objects --- */

static bool is_pending(const struct service *s)
{
    return str_eq(s->type, "LoadBalancer") && s->ingress_count == 0;
}

static void log_deletion(const struct reconciler *r, const struct meta *service)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    if (ipam_held_by(allocator_ipam(r->allocator), service, a).count > 0)
        log_info("service deleted", F_S("event", "serviceDeleted"), F_S("service", service->name),
                 F_S("namespace", service->namespace));
}

static void on_gone(struct reconciler *r, const struct object *service)
{
    kept_addresses_on_gone(r->kept, service);
    homes_on_gone(r->homes, service);
    r->config_due |= gateway_is_envoy_service(service->meta.name);
}

static void read_config(struct reconciler *r);

static bool is_paused(const struct reconciler *r)
{
    return r->is_stopped || pool_wait_is_asking(r->pool_wait) || timer_is_pending(&r->upgrade);
}

/*
 * A pool, reservation or Gateway that has arrived before a change of a Service counts for it. While
 * we are stopped, the configuration is not read. Nor can it be while the allocator has a verdict
 * for a Service that was replaced.
 */
static void before_decision(struct reconciler *r, const struct object *service, bool is_replaced)
{
    if (!r->config_due || r->cfg == NULL || !str_eq(service->service.type, "LoadBalancer"))
        return;
    if (is_paused(r) || is_replaced)
        allocator_postpone(r->allocator);
    else
        read_config(r);
}

/* Keeps the JSON if a write is likely. */
static void on_service(struct reconciler *r, const struct kube_change *change)
{
    const struct object *old = change->before, *new = change->after;
    bool is_own = service_writer_on_change(r->writer, old, new);
    bool is_gone = old != NULL && (new == NULL || !str_eq(old->meta.uid, new->meta.uid));

    announced_ips_on_service(&r->announced, change, r->writer);
    if (new != NULL)
        check_values(r, old, new);
    else if (is_gone)
        log_deletion(r, &old->meta);
    if (new != NULL && !is_own && (r->cfg != NULL || is_pending(&new->service)))
        service_writer_cache(r->writer, new, change->json, change->json_len);
    if (is_gone)
        on_gone(r, old);
    if (old == NULL && new != NULL)
        r->config_due |= gateway_is_envoy_service(new->meta.name);
    if (new != NULL && !is_own)
        before_decision(r, new, is_gone);
    allocator_on_service(r->allocator, old, new, is_own);
    outsiders_on_service(r->outsiders, old, new);
    if (r->is_synced)
        schedule_work(r);
}

static void on_l2_status(struct reconciler *r, const struct object *status)
{
    const struct object *service =
        announced_ips_on_status(&r->announced, status, r->cluster->store, r->writer, r->is_synced);

    if (service != NULL)
        on_again(r, service);
}

static bool has_other_annotations(const struct kube_change *change)
{
    return change->before == NULL || change->after == NULL ||
           !label_set_eq(&change->before->meta.annotations, &change->after->meta.annotations);
}

/* Only the spec and annotations of a pool matter, and only the labels of a Namespace. */
static bool concerns_config(struct reconciler *r, const struct kube_change *change)
{
    if (change->kind == OBJ_IP_ADDRESS_POOL)
        return pool_status_on_change(r->pool_status, change) || has_other_annotations(change);
    if (change->kind == OBJ_NAMESPACE && change->before != NULL && change->after != NULL)
        return !label_set_eq(&change->before->meta.labels, &change->after->meta.labels);
    return change->kind == OBJ_COMMUNITY || change->kind == OBJ_GATEWAY ||
           change->kind == OBJ_NAMESPACE;
}

static void on_change(void *arg, const struct kube_change *change)
{
    struct reconciler *r = arg;

    if (change->kind == OBJ_SERVICE) {
        on_service(r, change);
        return;
    }
    if (change->kind == OBJ_SERVICE_L2_STATUS) {
        if (change->after != NULL)
            on_l2_status(r, change->after);
        return;
    }
    if (change->kind == OBJ_CONFIGURATION_STATE) {
        config_state_on_change(r->config_state);
        return;
    }
    if (change->kind == OBJ_L2_ADVERTISEMENT) {
        check_placement(r, change->before, change->after);
        homes_on_advertisements(r->homes);
        return;
    }
    if (change->kind == OBJ_CONFIG_MAP) {
        kept_addresses_load(r->kept, change->after);
        return;
    }
    if (change->kind == OBJ_IP_ADDRESS_POOL)
        prefixes_on_pools(r->prefixes);
    if (change->kind == OBJ_IP_ADDRESS_POOL && change->after == NULL)
        pool_wait_on_deletion(r->pool_wait);
    if (change->kind == OBJ_COMMUNITY)
        homes_on_communities(r->homes);
    if (r->cfg != NULL)
        kube_upgrade_on_change(&r->upgrade, change);
    if (!concerns_config(r, change))
        return;
    r->config_due = true;
    if (r->is_synced)
        schedule_work(r);
}

static void on_synced(void *arg)
{
    struct reconciler *r = arg;

    r->is_synced = true;
    if (r->options->only_webhook)
        return;
    kept_addresses_compare(r->kept);
    r->config_due = true;
    schedule_work(r);
}

static void on_completed(void *arg, enum object_kind kind)
{
    struct reconciler *r = arg;

    if (kind == OBJ_CONFIGURATION_STATE)
        config_state_on_change(r->config_state);
    if (kind == OBJ_CONFIG_MAP)
        report_lacks(r);
    if (kind != OBJ_NAMESPACE)
        return;
    r->has_namespaces = r->config_due = true;
    if (r->is_synced)
        schedule_work(r);
}

void reconciler_on_nodes(struct reconciler *r)
{
    r->config_due = true;
    if (r->is_synced && !r->options->only_webhook)
        schedule_work(r);
}

/* --- pending work --- */

static void use_config(struct reconciler *r, struct snapshot *cfg_take)
{
    CLEANUP(snapshot_unrefp) struct snapshot *before = r->cfg;

    r->cfg = cfg_take;
    pool_wait_on_snapshot(r->pool_wait, before, cfg_take);
    allocator_set_snapshot(r->allocator, cfg_take);
    node_watch_on_snapshot(r->node_watch, cfg_take);
    kept_addresses_on_snapshot(r->kept, before);
    report_lacks(r);
    log_info("", F_S("controller", "PoolReconciler"), F_S("event", "config reloaded"));
}

/* Finds a pool that selects Namespaces while these cannot be read: no Namespace would match, and
 * the pool's Services would lose their addresses. */
static const struct object *find_unusable_pool(const struct reconciler *r)
{
    struct object_list pools = store_list(r->cluster->store, OBJ_IP_ADDRESS_POOL);

    for (size_t i = 0; !r->has_namespaces && i < pools.count; i++) {
        if (pools.items[i]->pool.namespace_selectors.count > 0)
            return pools.items[i];
    }
    return NULL;
}

static enum pools_outcome read_pools(struct snapshot **ret, const struct reconciler *r,
                                     struct text *fault, struct fault_list *warnings)
{
    const struct object *unusable = find_unusable_pool(r);

    if (unusable == NULL)
        return pools_read(ret, r->cluster->store, r->cluster->namespace, r->cfg, fault, warnings);
    text_printf(fault,
                "IPAddressPool %s has serviceAllocation.namespaceSelectors, but the controller may "
                "not read Namespaces: grant it get, list and watch",
                unusable->meta.name);
    return POOLS_FAULTY;
}

/* Invalid annotations of pools have no effect; reports them in Events whenever the set changes. */
static void report_lint(struct reconciler *r, const struct fault_list *warnings)
{
    uint64_t hash = HASH_START;

    for (size_t i = 0; i < warnings->count; i++) {
        if (warnings->items[i].is_about_annotation)
            hash = hash_text(hash_text(hash, warnings->items[i].name), warnings->items[i].message);
    }
    if (hash == r->reported_lint)
        return;
    r->reported_lint = hash;
    for (size_t i = 0; i < warnings->count; i++) {
        const struct fault *f = &warnings->items[i];
        const struct object *pool =
            store_find(r->cluster->store, OBJ_IP_ADDRESS_POOL, r->cluster->namespace, f->name);

        if (!f->is_about_annotation || pool == NULL)
            continue;
        log_warn(f->message, F_S("controller", "PoolReconciler"), F_S("pool", f->name));
        kube_event(r->cluster->events, pool, KUBE_EVENT_WARNING, "InvalidAnnotation", "%s",
                   f->message);
    }
}

#define PREFIX_PATIENCE_NS (3 * NS_PER_SEC)

static bool loses_prefix(const struct snapshot *now, const struct snapshot *next)
{
    for (size_t i = 0; now->follows_prefixes && i < next->pool_count; i++) {
        const struct pool *p = &next->pools[i], *was = snapshot_pool_find(now, p->name);

        if (was != NULL && was->follows.now.len > 0 && p->follows.now.len == 0 &&
            str_eq(was->follows.interface, p->follows.interface))
            return true;
    }
    return false;
}

/* The same without an earlier configuration: the Services show that their pool had a prefix. */
static bool has_lost_prefix(struct store *store, const struct snapshot *cfg)
{
    struct object_list all = store_list(store, OBJ_SERVICE);

    for (size_t i = 0; i < all.count; i++) {
        const char *name = annotation_find(&all.items[i]->meta, ANNOTATION_FROM_POOL);
        const struct pool *p = name != NULL ? snapshot_pool_find(cfg, name) : NULL;

        if (p != NULL && !str_empty(p->follows.interface) && p->follows.now.len == 0)
            return true;
    }
    return false;
}

static void on_patience_over(void *arg)
{
    struct reconciler *r = arg;

    r->is_impatient = r->config_due = true;
    schedule_work(r);
}

/* A replaced manifest of a pool lacks the annotation with its prefix, which `prefixes` writes again
 * at once. Its Services must not lose their addresses in between. `next` may be NULL. */
static bool awaits_prefix(struct reconciler *r, const struct snapshot *next)
{
    bool awaits =
        next != NULL && !r->is_impatient &&
        (r->cfg != NULL && r->cfg->pool_count > 0 ? loses_prefix(r->cfg, next)
                                                  : has_lost_prefix(r->cluster->store, next));

    r->is_impatient = false;
    if (!awaits)
        timer_stop(&r->patience);
    else if (!timer_is_pending(&r->patience))
        timer_in(&r->patience, PREFIX_PATIENCE_NS);
    return awaits;
}

static void read_config(struct reconciler *r)
{
    CLEANUP(fault_list_done) struct fault_list warnings = {0};
    CLEANUP(text_done) struct text fault = {0};
    CLEANUP(snapshot_unrefp) struct snapshot *cfg = NULL;
    enum pools_outcome outcome = read_pools(&cfg, r, &fault, &warnings);

    r->config_due = false;
    if (awaits_prefix(r, cfg))
        return;
    switch (outcome) {
    case POOLS_CHANGED:
        use_config(r, TAKE(cfg));
        break;
    case POOLS_SAME:
        break;
    case POOLS_FAULTY:
        log_error("", F_S("controller", "PoolReconciler"), F_S("error", text_str(&fault)));
        break;
    }
    report_lint(r, &warnings);
    r->is_stale = fault.len > 0;
    config_state_report(r->config_state, r->is_stale ? text_str(&fault) : NULL);
}

/* The cached JSON of Services is kept until a pass has reported all its verdicts. A pass needs much
 * memory and may not recur for a long time, so free heap is returned to the kernel. */
static void on_work(void *arg)
{
    struct reconciler *r = arg;
    enum allocator_step step;

    if (!r->is_synced || is_paused(r))
        return;
    if (r->config_due)
        read_config(r);
    step = allocator_run(r->allocator);
    if (step != ALLOCATOR_RESTS)
        schedule_work(r);
    if (step == ALLOCATOR_WORKS)
        return;
    service_writer_forget(r->writer);
    if (step == ALLOCATOR_PASSED)
        malloc_trim(0);
    if (r->cfg != NULL)
        pool_status_refresh(r->pool_status);
}

/* --- start and end --- */

struct reconciler *reconciler_new(struct cluster *cluster, const struct controller_options *options)
{
    struct reconciler *r = xcalloc(1, sizeof(*r));
    const struct allocator_options allocator = {
        .store = cluster->store,
        .lb_class = options->lb_class,
        .decided = on_decided,
        .held = held_under_way,
        .skips = awaits_pool,
        .arg = r,
    };
    struct kept_addresses_options kept = {
        .base = cluster->base,
        .writer = cluster->writer,
        .events = cluster->events,
        .store = cluster->store,
        .namespace = cluster->namespace,
        .stored = on_again,
        .rights = report_lacks,
        .released = on_released,
        .arg = r,
    };
    const struct homes_options homes = {
        .cluster = cluster, .again = on_again, .rights = report_lacks, .arg = r};
    const struct other_controllers_options other_controllers = {
        .writer = cluster->writer,
        .events = cluster->events,
        .store = cluster->store,
    };
    struct service_writer_options writer = {
        .base = cluster->base,
        .writer = cluster->writer,
        .events = cluster->events,
        .store = cluster->store,
        .overtaken = on_overtaken,
        .refused = on_refused,
        .again = on_again,
        .released = on_released,
        .arg = r,
    };

    r->cluster = cluster;
    r->options = options;
    r->allocator = allocator_new(&allocator);
    kept.ipam = writer.ipam = allocator_ipam(r->allocator);
    r->kept = kept_addresses_new(&kept);
    r->homes = homes_new(&homes);
    r->prefixes = prefixes_new(cluster);
    r->node_watch = node_watch_new(&(struct node_watch_options){.cluster = cluster,
                                                                .ipam = kept.ipam,
                                                                .changed = on_released,
                                                                .rights = report_lacks,
                                                                .arg = r});
    r->outsiders = outsiders_new(cluster, allocator_ipam(r->allocator), options->lb_class);
    r->other_controllers = writer.other_controllers = other_controllers_new(&other_controllers);
    r->writer = service_writer_new(&writer);
    r->pool_status = pool_status_new(cluster->base, cluster->writer, allocator_ipam(r->allocator));
    r->pool_wait = pool_wait_new(cluster, on_pool_wait, r);
    r->config_state = config_state_new(cluster, CONFIG_STATE_CONTROLLER, "");
    timer_init(&r->work, cluster->base, LOOP_PRIORITY_WORK, on_work, r);
    timer_init(&r->upgrade, cluster->base, LOOP_PRIORITY_WORK, on_work, r);
    timer_init(&r->patience, cluster->base, LOOP_PRIORITY_USUAL, on_patience_over, r);
    return r;
}

struct reconciler *reconciler_free(struct reconciler *r)
{
    if (r == NULL)
        return NULL;
    timer_stop(&r->work);
    timer_stop(&r->upgrade);
    timer_stop(&r->patience);
    config_state_free(r->config_state);
    pool_wait_free(r->pool_wait);
    pool_status_free(r->pool_status);
    service_writer_free(r->writer);
    other_controllers_free(r->other_controllers);
    outsiders_free(r->outsiders);
    node_watch_free(r->node_watch);
    prefixes_free(r->prefixes);
    homes_free(r->homes);
    announced_ips_done(&r->announced);
    kept_addresses_free(r->kept);
    allocator_free(r->allocator);
    snapshot_unref(r->cfg);
    free(r);
    return NULL;
}

/* Only the labels of Namespaces matter. */
void reconciler_start(struct reconciler *r)
{
    const char *namespace = r->cluster->namespace;
    const struct kube_selection all[] = {
        config_state_selection(r->config_state),
        {.kind = OBJ_IP_ADDRESS_POOL, .namespace = namespace},
        {.kind = OBJ_COMMUNITY, .namespace = namespace},
        {.kind = OBJ_L2_ADVERTISEMENT, .namespace = namespace, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_CONFIG_MAP,
         .namespace = namespace,
         .field_selector = "metadata.name=" KEPT_CONFIG_MAP,
         .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_NAMESPACE, .namespace = "", .only_metadata = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_GATEWAY, .namespace = "", .need = KUBE_NEEDED_IF_ANY, .is_of_others = true},
        {.kind = OBJ_SERVICE, .namespace = ""},
        {.kind = OBJ_SERVICE_L2_STATUS,
         .namespace = namespace,
         .is_unstored = true,
         .need = KUBE_NEEDED_BY_NONE,
         /* MetalLB's roles do not allow it. */
         .loss =
             "the controller cannot watch this resource, so a restart of the speakers ends the hold of an IP that another host uses"},
    };
    const struct kube_watch_options options = {
        .selections = all,
        .selection_count = r->options->only_webhook ? 1 : ARRAY_SIZE(all),
        .needs_latest = true, /* the previous controller may have just assigned an address */
        .changed = on_change,
        .synced = on_synced,
        .completed = on_completed,
        .refused = report_lacks,
        .arg = r,
    };

    cluster_watch(r->cluster, options);
}

void reconciler_stop(struct reconciler *r)
{
    r->is_stopped = true;
    service_writer_stop(r->writer);
    kept_addresses_stop(r->kept);
    prefixes_stop(r->prefixes);
    pool_status_stop(r->pool_status);
}

void reconciler_resume(struct reconciler *r)
{
    if (!r->is_stopped)
        return;
    r->is_stopped = false;
    service_writer_resume(r->writer);
    kept_addresses_resume(r->kept);
    prefixes_resume(r->prefixes);
    pool_status_resume(r->pool_status);
    schedule_work(r);
}

/* --- queries --- */

const struct snapshot *reconciler_pools(const struct reconciler *r)
{
    return r->cfg;
}

bool reconciler_is_stale(const struct reconciler *r)
{
    return r->is_stale;
}

const struct ipam *reconciler_ipam(const struct reconciler *r)
{
    return allocator_ipam(r->allocator);
}

uint64_t reconciler_failures(const struct reconciler *r)
{
    return service_writer_failures(r->writer);
}
