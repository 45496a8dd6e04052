/* SPDX-License-Identifier: Apache-2.0 */
#include "config/config_upgrade.h"

#include "model/chart_upgrade.h"
#include "model/decode.h"

#include <string.h>

const struct object *config_upgrade_notice(struct object_list communities)
{
    const struct object *check = NULL;

    for (size_t i = 0; i < communities.count; i++) {
        const struct object *o = communities.items[i];

        if (chart_upgrade_proposal(o) == NULL || chart_upgrade_is_to_first(o))
            continue;
        if (chart_upgrade_objects(o) != NULL)
            return o;
        check = o; /* stands in while Helm replaces the notice */
    }
    return check;
}

/* --- the result of the upgrade --- */

struct upgrade {
    const struct object *notice;
    struct object_list entries; /* the objects of the notice */
    unsigned kinds;
    struct arena *arena;
};

static void release(void *object)
{
    object_free(object);
}

/* False if the notice is damaged. Its result would then lack objects. */
static bool read_entries(struct upgrade *u)
{
    json_t *docs = json_loads(chart_upgrade_proposal(u->notice), 0, NULL);
    const struct object **items = arena_calloc(u->arena, json_array_size(docs), sizeof(*items));
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    bool is_good = json_is_array(docs);
    size_t count = 0;

    while (is_good && count < json_array_size(docs)) {
        CLEANUP(err_done) struct err err = {0};
        struct object *o;

        is_good = object_decode(&o, json_array_get(docs, count), (struct origin){.file = ""},
                                &faults, &err) == DECODE_OK;
        if (is_good) {
            arena_defer(u->arena, release, o);
            items[count++] = o;
        }
    }
    json_decref(docs);
    u->entries = (struct object_list){.items = items, .count = count};
    return is_good && faults.count == 0;
}

static const struct object *find(struct object_list list, const struct object *like)
{
    for (size_t i = 0; i < list.count; i++) {
        if (list.items[i]->kind == like->kind && str_eq(list.items[i]->meta.name, like->meta.name))
            return list.items[i];
    }
    return NULL;
}

/* The copy borrows all that the object points to. */
static struct object *copy_of(const struct object *o, struct arena *a)
{
    struct object *copy = arena_alloc(a, sizeof(*copy));

    copy->kind = o->kind;
    copy->origin = o->origin;
    memcpy((char *)copy + offsetof(struct object, meta), &o->meta,
           object_size(o->kind) - offsetof(struct object, meta));
    return copy;
}

static const char *gateway_of(const struct object *peer)
{
    return label_find(&peer->meta.annotations, ANNOTATION_PEER_FROM);
}

/* The notice hides passwords. Returns that of the same or the renamed peer, or NULL. */
static const char *password_of(const struct object *entry, struct object_list peers)
{
    const struct object *same = find(peers, entry);

    if (same != NULL && !str_empty(same->peer.password))
        return same->peer.password;
    for (size_t i = 0; i < peers.count; i++) {
        const struct bgp_peer *p = &peers.items[i]->peer;

        if (!str_empty(p->password) && str_eq(p->address, entry->peer.address) &&
            str_eq(p->interface, entry->peer.interface) && str_eq(p->vrf, entry->peer.vrf) &&
            str_eq(gateway_of(peers.items[i]), gateway_of(entry)))
            return p->password;
    }
    return NULL;
}

/* What Helm would write. NULL for a new BGPPeer whose password is unknown. */
static const struct object *as_written(const struct upgrade *u, const struct object *entry,
                                       struct object_list existing)
{
    const struct object *old = find(existing, entry);
    struct object *o = copy_of(entry, u->arena);

    if (old != NULL) { /* the controller keeps state in annotations */
        o->meta = old->meta;
        o->meta.labels = entry->meta.labels;
    }
    if (o->kind != OBJ_BGP_PEER || str_empty(o->peer.password))
        return o;
    o->peer.password = password_of(entry, existing);
    return o->peer.password != NULL ? o : old;
}

/* If Helm has written this entry, any difference is somebody's edit. So is a file that a command
 * lays over the cluster. */
static bool is_written(const struct upgrade *u, const struct object *entry, const struct object *o)
{
    const char *checksum = label_find(&entry->meta.annotations, CHART_ANNOTATION_ENTRY);

    return (checksum != NULL &&
            str_eq(checksum, label_find(&o->meta.annotations, CHART_ANNOTATION_ENTRY))) ||
           (str_empty(u->notice->origin.file) && !str_empty(o->origin.file));
}

static struct object_list complete_list(const struct upgrade *u, enum object_kind kind,
                                        struct object_list existing, bool keeps_edits)
{
    const struct object **items =
        arena_calloc(u->arena, existing.count + u->entries.count, sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < existing.count; i++) {
        const struct object *o = existing.items[i];

        if (find(u->entries, o) == NULL && !chart_upgrade_owns(u->notice, &o->meta))
            items[count++] = o;
    }
    for (size_t i = 0; i < u->entries.count; i++) {
        const struct object *entry = u->entries.items[i], *o = find(existing, entry);

        if (entry->kind != kind)
            continue;
        if (o == NULL || !keeps_edits || !is_written(u, entry, o))
            o = as_written(u, entry, existing);
        if (o != NULL)
            items[count++] = o;
    }
    return (struct object_list){.items = items, .count = count};
}

static struct config_input result_of(const struct upgrade *u, struct config_input in,
                                     bool keeps_edits)
{
    const struct {
        enum object_kind kind;
        struct object_list *list;
    } lists[] = {
        {OBJ_IP_ADDRESS_POOL, &in.pools},      {OBJ_L2_ADVERTISEMENT, &in.l2_advs},
        {OBJ_BGP_ADVERTISEMENT, &in.bgp_advs}, {OBJ_BGP_PEER, &in.peers},
        {OBJ_BFD_PROFILE, &in.bfd_profiles},   {OBJ_COMMUNITY, &in.communities},
    };

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        if ((u->kinds & 1u << lists[i].kind) != 0)
            *lists[i].list = complete_list(u, lists[i].kind, *lists[i].list, keeps_edits);
    }
    return in;
}

/* --- whether the existing objects work --- */

struct candidate {
    struct config_input in;
    struct snapshot *cfg; /* NULL if it has faults */
    size_t fault_count;
};

static void candidate_done(struct candidate *c)
{
    snapshot_unref(c->cfg);
}

/* Ignores Secrets, because only the speakers read them. */
static struct candidate candidate_of(struct config_input in, struct arena *a)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
    const struct object **peers = arena_calloc(a, in.peers.count, sizeof(*peers));
    struct candidate c = {.in = in};

    for (size_t i = 0; i < in.peers.count; i++) {
        struct object *peer = copy_of(in.peers.items[i], a);

        peer->peer.secret_name = "";
        peers[i] = peer;
    }
    in.peers.items = peers;
    if (config_build(&c.cfg, &in, &faults, &warnings) < 0)
        c.fault_count = faults.count;
    return c;
}

static bool is_same_router(const struct peer *a, const struct peer *b)
{
    return ip_eq(a->address, b->address) && a->gateway == b->gateway &&
           str_eq(a->interface, b->interface) && str_eq(a->vrf, b->vrf);
}

static bool has_router(const struct snapshot *c, const struct peer *router)
{
    for (size_t i = 0; i < c->peer_count; i++) {
        if (is_same_router(&c->peers[i], router))
            return true;
    }
    return false;
}

/* Whether the pool is advertised to the router, or to any router if that is NULL. */
static bool reaches(const struct snapshot *c, const struct pool *pool, const struct peer *router)
{
    for (size_t i = 0; i < c->peer_count; i++) {
        if (router != NULL && !is_same_router(&c->peers[i], router))
            continue;
        for (size_t k = 0; k < pool->bgp_count; k++) {
            const struct string_list *names = &pool->bgp[k]->peers;

            if (names->count == 0 || string_list_has(names, c->peers[i].name))
                return true;
        }
    }
    return false;
}

/* An additional router that has no BGPPeer yet is no loss. */
static bool lacks_ip(const struct snapshot *now, const struct snapshot *result, struct ip ip)
{
    const struct pool *has = snapshot_pool_of(now, &ip, 1);
    const struct pool *wanted = snapshot_pool_of(result, &ip, 1);

    if (has == NULL || wanted == NULL)
        return wanted != NULL;
    if (has->l2_count == 0 && wanted->l2_count > 0)
        return true;
    for (size_t i = 0; i < result->peer_count; i++) {
        const struct peer *router = &result->peers[i];

        if (reaches(result, wanted, router) &&
            !reaches(now, has, has_router(now, router) ? router : NULL))
            return true;
    }
    return false;
}

/* The pools count as well, since the controller can assign their IPs at any time. */
static bool lacks_any(const struct snapshot *now, const struct snapshot *result,
                      struct object_list services)
{
    struct ip ip;

    for (size_t i = 0; i < now->pool_count; i++) {
        for (size_t k = 0; k < now->pools[i].prefix_count; k++) {
            if (lacks_ip(now, result, now->pools[i].prefixes[k].addr))
                return true;
        }
    }
    for (size_t i = 0; i < services.count; i++) {
        const struct service *s = &services.items[i]->service;

        for (size_t k = 0; k < s->ingress_count; k++) {
            if (ip_parse(&ip, s->ingress[k].ip) && lacks_ip(now, result, ip))
                return true;
        }
    }
    return false;
}

const struct object *config_upgrade_complete(struct config_input *in, unsigned kinds,
                                             struct object_list services, struct arena *a)
{
    struct upgrade u = {
        .notice = config_upgrade_notice(in->communities), .kinds = kinds, .arena = a};
    CLEANUP(candidate_done) struct candidate now = {0};
    CLEANUP(candidate_done) struct candidate result = {0};

    if (u.notice == NULL || !read_entries(&u))
        return NULL;
    now = candidate_of(*in, a);
    result = candidate_of(result_of(&u, *in, true), a);
    if (result.cfg == NULL) { /* an edit may conflict with the upgrade */
        struct candidate unedited = candidate_of(result_of(&u, *in, false), a);

        if (unedited.fault_count < result.fault_count)
            result = unedited;
    }
    if (now.cfg != NULL && result.cfg != NULL ? !lacks_any(now.cfg, result.cfg, services)
                                              : now.fault_count <= result.fault_count)
        return NULL;
    *in = result.in;
    return u.notice;
}
