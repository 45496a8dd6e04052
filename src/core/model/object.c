/* SPDX-License-Identifier: Apache-2.0 */
#include "model/object.h"

#include "base/text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    size_t size; /* of its member in struct object */
} kinds[OBJECT_KINDS] = {
    [OBJ_IP_ADDRESS_POOL] = {"IPAddressPool", sizeof(struct ip_address_pool)},
    [OBJ_L2_ADVERTISEMENT] = {"L2Advertisement", sizeof(struct l2_advertisement)},
    [OBJ_BGP_ADVERTISEMENT] = {"BGPAdvertisement", sizeof(struct bgp_advertisement)},
    [OBJ_BGP_PEER] = {"BGPPeer", sizeof(struct bgp_peer)},
    [OBJ_BFD_PROFILE] = {"BFDProfile", sizeof(struct bfd_profile)},
    [OBJ_COMMUNITY] = {"Community", sizeof(struct community)},
    [OBJ_SERVICE] = {"Service", sizeof(struct service)},
    [OBJ_ENDPOINT_SLICE] = {"EndpointSlice", sizeof(struct endpoint_slice)},
    [OBJ_NODE] = {"Node", sizeof(struct node)},
    [OBJ_NAMESPACE] = {"Namespace", 0},
    [OBJ_POD] = {"Pod", sizeof(struct pod)},
    [OBJ_SECRET] = {"Secret", sizeof(struct secret)},
    [OBJ_CONFIG_MAP] = {"ConfigMap", sizeof(struct config_map)},
    [OBJ_GATEWAY] = {"Gateway", sizeof(struct gateway)},
    [OBJ_SERVICE_L2_STATUS] = {"ServiceL2Status", sizeof(struct service_status)},
    [OBJ_SERVICE_BGP_STATUS] = {"ServiceBGPStatus", sizeof(struct service_status)},
    [OBJ_CONFIGURATION_STATE] = {"ConfigurationState", sizeof(struct configuration_state)},
    [OBJ_FRR_CONFIGURATION] = {"FRRConfiguration", sizeof(struct frr_configuration)},
};

const char *object_kind_name(enum object_kind kind)
{
    return kinds[kind].name;
}

bool object_kind_is_config(enum object_kind kind)
{
    return kind <= OBJ_COMMUNITY;
}

struct object *object_new(enum object_kind kind, const char *namespace, const char *name)
{
    struct object *o = xcalloc(1, sizeof(*o));
    size_t namespace_size = strlen(namespace) + 1, name_size = strlen(name) + 1;
    char *key = arena_alloc(object_arena(o), namespace_size + name_size);

    o->kind = kind;
    o->origin.file = "";
    o->meta.uid = "";
    o->meta.resource_version = "";
    o->meta.namespace = memcpy(key, namespace, namespace_size);
    o->meta.name = memcpy(key + namespace_size, name, name_size);
    return o;
}

struct object *object_free(struct object *o)
{
    if (o == NULL)
        return NULL;
    if (__atomic_fetch_sub(&o->shares, 1, __ATOMIC_ACQ_REL) > 0)
        return NULL;
    arena_free(o->arena);
    free(o);
    return NULL;
}

struct object *object_share(struct object *o)
{
    __atomic_fetch_add(&o->shares, 1, __ATOMIC_RELAXED);
    return o;
}

size_t object_size(enum object_kind kind)
{
    return offsetof(struct object, pool) + kinds[kind].size;
}

static void free_object(void *o)
{
    object_free(o);
}

struct object *object_over(struct object *o_take)
{
    size_t size = object_size(o_take->kind);
    struct object *o = xmalloc(size);

    memcpy(o, o_take, size);
    o->shares = 0;
    o->arena = NULL;
    arena_defer(object_arena(o), free_object, o_take);
    return o;
}

struct arena *object_arena(struct object *o)
{
    if (o->arena == NULL)
        o->arena = arena_new();
    return o->arena;
}

const char *object_id(const struct object *o, size_t *ret_len)
{
    const char *key = o->meta.namespace;
    size_t namespace_size = strlen(key) + 1;

    assert(o->meta.name == key + namespace_size); /* object_new and the decoder place them so */
    *ret_len = namespace_size + strlen(o->meta.name);
    return key;
}

char *object_key(const struct object *o)
{
    return xasprintf("%s/%s", o->meta.namespace, o->meta.name);
}

const char *object_key_in(struct arena *a, const struct object *o)
{
    return arena_printf(a, "%s/%s", o->meta.namespace, o->meta.name);
}

const char *label_find(const struct label_set *set, const char *key)
{
    size_t low = 0, high = set->count;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int c = strcmp(key, set->items[mid].key);

        if (c == 0)
            return set->items[mid].value;
        if (c < 0)
            high = mid;
        else
            low = mid + 1;
    }
    return NULL;
}

bool label_set_eq(const struct label_set *a, const struct label_set *b)
{
    if (a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++) {
        if (!str_eq(a->items[i].key, b->items[i].key) ||
            !str_eq(a->items[i].value, b->items[i].value))
            return false;
    }
    return true;
}

/* Compares prefix and key separately: with few annotations that is faster than building the whole
 * key. */
const char *annotation_find(const struct meta *meta, const char *key)
{
    static const char *const prefixes[] = {"metallb.io/", "metallb.universe.tf/"};
    const struct label_set *set = &meta->annotations;

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        size_t len = strlen(prefixes[i]);

        for (size_t k = 0; k < set->count; k++) {
            const char *whole = set->items[k].key;

            if (strncmp(whole, prefixes[i], len) == 0 && str_eq(whole + len, key))
                return set->items[k].value;
        }
    }
    return NULL;
}

bool service_shares_any_backends(const struct meta *service)
{
    return str_eq(label_find(&service->annotations, ANNOTATION_SHARE), SHARE_ANY_BACKENDS) &&
           !str_empty(annotation_find(service, ANNOTATION_SHARING));
}

bool service_has_affinity(const struct service *s)
{
    return str_eq(s->session_affinity, "ClientIP");
}

uint16_t slice_find_port(const struct endpoint_slice *slice, const struct service_port *port)
{
    for (size_t i = 0; i < slice->port_count; i++) {
        const struct service_port *listed = &slice->ports[i];

        if (str_eq(listed->name, port->name) && str_eq(listed->protocol, port->protocol))
            return listed->port;
    }
    return 0;
}

bool service_asks_for_balance(const struct meta *service)
{
    return str_eq(label_find(&service->annotations, ANNOTATION_BALANCE), BALANCE_PODS);
}

bool string_list_has(const struct string_list *list, const char *s)
{
    for (size_t i = 0; i < list->count; i++) {
        if (str_eq(list->items[i], s))
            return true;
    }
    return false;
}

bool service_status_has(const struct service *s, struct ip ip)
{
    struct ip own;

    for (size_t i = 0; i < s->ingress_count; i++) {
        if (ip_parse(&own, s->ingress[i].ip) && ip_eq(own, ip))
            return true;
    }
    return false;
}
