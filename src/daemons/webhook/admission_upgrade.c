/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/admission_upgrade.h"

#include "base/mem.h"
#include "model/annotations.h"
#include "model/chart_upgrade.h"
#include "model/decode.h"
#include "model/json_text.h"
#include "model/lint.h"
#include "model/selector.h"

#include <stdlib.h>

static void remove_entries(struct store *store, enum object_kind kind, const struct object *notice)
{
    struct object_list all = store_list(store, kind);
    CLEANUP(xfreep) const struct meta **ending = xcalloc(all.count + 1, sizeof(*ending));
    size_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        if (chart_upgrade_owns(notice, &all.items[i]->meta))
            ending[count++] = &all.items[i]->meta;
    }
    for (size_t i = 0; i < count; i++)
        object_free(store_remove(store, kind, ending[i]->namespace, ending[i]->name));
}

static void add_entry(struct store *store, const json_t *doc, bool is_strict,
                      struct fault_list *faults)
{
    CLEANUP(object_freep) struct object *o = NULL;
    CLEANUP(err_done) struct err err = {0};

    if (object_decode(&o, doc, (struct origin){.file = ""}, faults, &err) != DECODE_OK ||
        !object_kind_is_config(o->kind))
        return;
    if (selector_check(&(struct selector){.labels = o->meta.labels}, &err) < 0)
        fault_add(faults, o, "metadata.labels: %s", err_text(&err));
    if (is_strict)
        lint_fields(doc, faults);
    store_put_take(store, TAKE(o));
}

void admission_upgrade_apply(struct store *store, const struct object *notice,
                             struct fault_list *faults)
{
    json_t *objects = json_loads(chart_upgrade_proposal(notice), 0, NULL);

    if (!json_is_array(objects))
        fault_add(faults, notice,
                  "annotation " CHART_ANNOTATION_OBJECTS " is not a JSON array; remove it");
    for (unsigned kind = OBJ_IP_ADDRESS_POOL; kind <= OBJ_COMMUNITY; kind++)
        remove_entries(store, (enum object_kind)kind, notice);
    for (size_t i = 0; i < json_array_size(objects); i++)
        add_entry(store, json_array_get(objects, i),
                  label_find(&notice->meta.labels, CHART_LABEL_STRICT) != NULL, faults);
    json_decref(objects);
}

static bool has_entry(const json_t *objects, const struct object *o)
{
    for (size_t i = 0; i < json_array_size(objects); i++) {
        const json_t *doc = json_array_get(objects, i);

        if (str_eq(json_member_text(doc, "kind"), object_kind_name(o->kind)) &&
            str_eq(json_member_text(json_object_get(doc, "metadata"), "name"), o->meta.name))
            return true;
    }
    return false;
}

void admission_upgrade_leftovers(struct fault_list *faults, struct store *live,
                                 const struct object *notice)
{
    json_t *objects = json_loads(chart_upgrade_proposal(notice), 0, NULL);

    for (unsigned kind = OBJ_IP_ADDRESS_POOL; kind <= OBJ_COMMUNITY; kind++) {
        struct object_list all = store_list(live, (enum object_kind)kind);

        for (size_t i = 0; i < all.count; i++) {
            const struct object *o = all.items[i];

            if (chart_upgrade_owns(notice, &o->meta) && !has_entry(objects, o) &&
                !admission_upgrade_is_deletion(o))
                fault_add(
                    faults, o,
                    "Helm has not deleted %s \"%s\", which a failed upgrade has left; after a "
                    "rollback, run `kubectl delete secret -n %s -l status=pending-rollback`; "
                    "then upgrade with the values that you want",
                    object_kind_name(o->kind), o->meta.name, o->meta.namespace);
        }
    }
    json_decref(objects);
}

bool admission_upgrade_is_deletion(const struct object *o)
{
    return label_find(&o->meta.annotations, "helm.sh/hook-delete-policy") != NULL;
}

/* --- what still depends on an old name --- */

static void check_move(struct fault_list *faults, const struct object *service,
                       const struct pool *from, const struct pool *to)
{
    if (str_eq(annotation_find(&service->meta, ANNOTATION_POOL), from->name))
        fault_add(
            faults, service,
            "Service \"%s\" in namespace %s requests pool %s, but its IP would be in pool %s; "
            "first remove its annotation metallb.io/address-pool",
            service->meta.name, service->meta.namespace, from->name, to->name);
    if ((from->l2_count > 0 && to->l2_count == 0) || (from->bgp_count > 0 && to->bgp_count == 0))
        fault_add(faults, service,
                  "an IP would move from pool %s to pool %s, which has no %s; add the pool to one",
                  from->name, to->name,
                  from->l2_count > 0 && to->l2_count == 0 ? "L2Advertisement" : "BGPAdvertisement");
}

/* A pool has lost its last advertisement of this kind. That is no fault, unless a name is wrong. */
static void check_pool_names(struct fault_list *faults, struct store *result, enum object_kind kind,
                             const struct pool *lost, const struct snapshot *after)
{
    struct object_list advs = store_list(result, kind);

    for (size_t i = 0; i < advs.count; i++) {
        const struct object *adv = advs.items[i];
        const struct string_list *names =
            kind == OBJ_L2_ADVERTISEMENT ? &adv->l2_adv.pools : &adv->bgp_adv.pools;

        for (size_t j = 0; j < names->count; j++) {
            if (snapshot_pool_find(after, names->items[j]) == NULL)
                fault_add(faults, adv,
                          "spec.ipAddressPools has %s, which does not exist, and pool %s would "
                          "lose its advertisement; correct or remove that name",
                          names->items[j], lost->name);
        }
    }
}

static bool has_ip_in(struct object_list services, const struct pool *pool,
                      const struct snapshot *snapshot)
{
    struct ip ip;

    for (size_t i = 0; i < services.count; i++) {
        const struct service *s = &services.items[i]->service;

        for (size_t j = 0; j < s->ingress_count; j++) {
            if (ip_parse(&ip, s->ingress[j].ip) && snapshot_pool_of(snapshot, &ip, 1) == pool)
                return true;
        }
    }
    return false;
}

static void check_pool(struct fault_list *faults, struct store *result, const struct pool *from,
                       const struct snapshot *after)
{
    const struct pool *to = snapshot_pool_find(after, from->name);
    struct object_list services = store_list(result, OBJ_SERVICE);

    if (to == NULL)
        return;
    if (from->l2_count > 0 && to->l2_count == 0 && has_ip_in(services, to, after))
        check_pool_names(faults, result, OBJ_L2_ADVERTISEMENT, to, after);
    if (from->bgp_count > 0 && to->bgp_count == 0 && has_ip_in(services, to, after))
        check_pool_names(faults, result, OBJ_BGP_ADVERTISEMENT, to, after);
}

static void check_service(struct fault_list *faults, const struct object *o,
                          const struct snapshot *before, const struct snapshot *after)
{
    const struct pool *first = NULL;
    struct ip ip;

    for (size_t i = 0; i < o->service.ingress_count; i++) {
        const struct pool *from =
            ip_parse(&ip, o->service.ingress[i].ip) ? snapshot_pool_of(before, &ip, 1) : NULL;
        const struct pool *to = from != NULL ? snapshot_pool_of(after, &ip, 1) : NULL;

        if (to == NULL || to == first)
            continue;
        if (first != NULL) {
            fault_add(
                faults, o,
                "the IPs of one Service would be in the pools %s and %s; keep them in one pool",
                first->name, to->name);
            return;
        }
        first = to;
        if (!str_eq(from->name, to->name))
            check_move(faults, o, from, to);
    }
}

/* The new name of a peer that was renamed, or NULL. */
static const char *new_name_of(const char *name, const struct snapshot *before,
                               const struct snapshot *after)
{
    const struct peer *old = snapshot_peer_find(before, name);

    if (old == NULL || snapshot_peer_find(after, name) != NULL)
        return NULL;
    for (size_t i = 0; i < after->peer_count; i++) {
        const struct peer *p = &after->peers[i];

        if (ip_eq(p->address, old->address) && snapshot_peer_find(before, p->name) == NULL)
            return p->name;
    }
    return NULL;
}

static void check_peers(struct fault_list *faults, const struct object *adv,
                        const struct snapshot *before, const struct snapshot *after)
{
    const struct string_list *peers = &adv->bgp_adv.peers;

    for (size_t i = 0; i < peers->count; i++) {
        const char *name = new_name_of(peers->items[i], before, after);

        if (name != NULL && !string_list_has(peers, name))
            fault_add(faults, adv, "spec.peers has %s, which would be renamed; add %s",
                      peers->items[i], name);
    }
}

static bool goes_down(const struct service *s, const struct snapshot *before,
                      const struct snapshot *after)
{
    struct ip ip;

    for (size_t i = 0; i < s->ingress_count; i++) {
        const struct pool *from =
            ip_parse(&ip, s->ingress[i].ip) ? snapshot_pool_of(before, &ip, 1) : NULL;
        const struct pool *to = from != NULL ? snapshot_pool_of(after, &ip, 1) : NULL;

        if (from != NULL && (to == NULL || (from->l2_count > 0 && to->l2_count == 0) ||
                             (from->bgp_count > 0 &&
                              (to->bgp_count == 0 || after->peer_count < before->peer_count))))
            return true;
    }
    return s->ingress_count > 0 && before->has_node_pools && !after->has_node_pools;
}

void admission_upgrade_losses(struct fault_list *faults, struct store *result,
                              const struct object *notice, const struct snapshot *before,
                              const struct snapshot *after)
{
    struct object_list services = store_list(result, OBJ_SERVICE);
    struct object_list advs = store_list(result, OBJ_BGP_ADVERTISEMENT);

    for (size_t i = 0; chart_upgrade_is_to_first(notice) && i < services.count; i++) {
        if (!goes_down(&services.items[i]->service, before, after))
            continue;
        fault_add(
            faults, services.items[i],
            "a rollback to the first revision cannot restore config, and would delete objects that a Service needs; run `kubectl delete secret -n %s -l status=pending-rollback`, and then upgrade with the earlier values",
            notice->meta.namespace);
        return;
    }
    for (size_t i = 0; i < services.count; i++)
        check_service(faults, services.items[i], before, after);
    for (size_t i = 0; i < before->pool_count; i++)
        check_pool(faults, result, &before->pools[i], after);
    for (size_t i = 0; i < advs.count; i++)
        check_peers(faults, advs.items[i], before, after);
}
