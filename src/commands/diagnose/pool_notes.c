/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/pool_notes.h"

#include "diagnose/plan_backends.h"
#include "diagnose/workloads.h"

typedef bool pool_test_fn(const struct plan *p, const struct pool *pool, struct arena *a);

/* The nodes answer for their own IPs. */
static bool has_only_node_ips(const struct pool *pool)
{
    enum { BITS_MAX = 16 };
    size_t size = 0;

    for (size_t i = 0; i < pool->prefix_count; i++) {
        const unsigned bits = ip_bits(pool->prefixes[i].addr.family) - pool->prefixes[i].len;

        size += (size_t)1 << (bits < BITS_MAX ? bits : BITS_MAX);
    }
    return pool->from_nodes != NULL || (size > 0 && size <= pool->host_address_count);
}

/* The verdict of such a Service has the cause already. */
static bool has_ready_service(const struct plan *p, const struct pool *pool)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->services[i].pool == pool && plan_has_ready_endpoint(p->services[i].slices))
            return true;
    }
    return false;
}

static const char *note(const struct plan *p, pool_test_fn *test, const char *why, struct arena *a)
{
    const char **names;
    size_t count = 0;

    if (p->cfg == NULL || p->is_refused[OBJ_L2_ADVERTISEMENT] ||
        p->is_refused[OBJ_BGP_ADVERTISEMENT])
        return NULL;
    names = arena_calloc(a, p->cfg->pool_count, sizeof(*names));
    for (size_t i = 0; i < p->cfg->pool_count; i++) {
        const struct pool *pool = &p->cfg->pools[i];

        if (!has_only_node_ips(pool) && test(p, pool, a) && !has_ready_service(p, pool))
            names[count++] = pool->name;
    }
    return count > 0 ? arena_printf(a, "no node may announce pool%s %s, because %s",
                                    count > 1 ? "s" : "", problem_names(names, count, a), why)
                     : NULL;
}

/* --- the exclusion label --- */

static bool selects(const struct pool *pool, size_t node)
{
    for (size_t i = 0; i < pool->l2_count; i++) {
        if (bitset_has(&pool->l2[i].adv->nodes, node))
            return true;
    }
    for (size_t i = 0; i < pool->bgp_count; i++) {
        if (bitset_has(&pool->bgp[i]->nodes, node))
            return true;
    }
    return false;
}

static bool is_excluded(const struct plan *p, const struct pool *pool, struct arena *)
{
    bool selects_any = false;

    for (size_t i = 0; i < p->cfg->nodes.count; i++) {
        if (!selects(pool, i))
            continue;
        if (!p->world.nodes[i].exclude_from_lb)
            return false;
        selects_any = true;
    }
    return selects_any;
}

/* Only the speakers' Pods show whether they ignore the label. */
const char *pool_note_excluded(const struct plan *p, struct arena *a)
{
    if (!p->is_listed[OBJ_POD] || p->world.ignore_exclude_lb)
        return NULL;
    return note(
        p, is_excluded,
        "all selected nodes have the label node.kubernetes.io/exclude-from-external-load-balancers; "
        "remove the label (on Talos, from machine.nodeLabels), or set the chart value speaker.ignoreExcludeLB: true",
        a);
}

/* --- no advertisement --- */

static bool overlaps(const struct pool *pool, const char *cidr)
{
    struct prefix range;

    for (size_t i = 0; i < pool->prefix_count && prefix_parse(&range, cidr); i++) {
        if (prefix_overlaps(range, pool->prefixes[i]))
            return true;
    }
    return false;
}

static bool is_left_to_calico(const struct pool *pool, const json_t *all)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *ranges = workload_at(json_array_get(all, i), "spec.serviceLoadBalancerIPs");

        for (size_t k = 0; k < json_array_size(ranges); k++) {
            if (overlaps(pool, workload_text(json_array_get(ranges, k), "cidr")))
                return true;
        }
    }
    return false;
}

static bool is_unadvertised(const struct plan *p, const struct pool *pool, struct arena *a)
{
    return pool->l2_count + pool->bgp_count == 0 &&
           !is_left_to_calico(pool, workloads_list(p, LIST_CALICO_BGP, NULL, a)) &&
           !is_left_to_calico(pool, workloads_list(p, LIST_CALICO_V3_BGP, NULL, a));
}

/* Without speakers, the installation only assigns IPs. */
const char *pool_note_unadvertised(const struct plan *p, struct arena *a)
{
    const struct object_list pods = store_list(p->store, OBJ_POD);
    bool has_speakers = !p->is_listed[OBJ_POD];

    for (size_t i = 0; i < pods.count; i++)
        has_speakers |= decide_pod_runs(pods.items[i], p->namespace, "speaker");
    if (!has_speakers)
        return NULL;
    return note(
        p, is_unadvertised,
        arena_printf(
            a,
            "no L2Advertisement or BGPAdvertisement applies; create one in namespace %s, unless something else announces those IPs",
            p->namespace),
        a);
}

/* --- no pool --- */

/* The name of the ConfigMap, or NULL. */
static const char *old_config(const struct plan *p, struct arena *a)
{
    const struct object home = {.meta.namespace = p->namespace};
    const json_t *name = json_array_get(workloads_list(p, LIST_OLD_CONFIG, &home, a), 0);

    return json_string_value(
        name != NULL ? name : json_array_get(workloads_list(p, LIST_OLD_CONFIGS, &home, a), 0));
}

static const char *conversion(const struct plan *p, const char *name, struct arena *a)
{
    return arena_printf(
        a,
        "convert it with `kubectl get configmap -n %s %s -o yaml | kubectl steellb configmaptocrs -input - | kubectl apply -f -`",
        p->namespace, name);
}

const char *pool_note_old_config(const struct plan *p, struct arena *a)
{
    const char *name = old_config(p, a);

    if (name == NULL || p->cfg == NULL || p->cfg->pool_count > 0 || p->count > 0)
        return NULL; /* the verdict of any Service has the cause already */
    return arena_printf(
        a, "there is no IPAddressPool, and SteelLB does not read MetalLB's old ConfigMap %s; %s",
        name, conversion(p, name, a));
}

const struct problem *pool_problem_none(const struct plan *p, struct arena *a)
{
    const char *name = old_config(p, a);

    if (name == NULL)
        return PROBLEM(a, NO_POOL, p->namespace, "", "create one");
    return PROBLEM(a, NO_POOL, p->namespace,
                   arena_printf(a, ", and SteelLB does not read MetalLB's old ConfigMap %s", name),
                   conversion(p, name, a));
}
