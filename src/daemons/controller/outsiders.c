/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/outsiders.h"

#include "base/log.h"
#include "base/map.h"
#include "ipam/ipam_outsiders.h"
#include "kube/kube_events.h"

#include <stdlib.h>
#include <string.h>

#define REASON "AddressUsedTwice"

/* One address of one Service. */
struct use {
    struct use *next; /* of the same address */
    char *service;    /* owned; "namespace/name" */
    char *told;       /* owned; the holder that the last Event named, or NULL */
    bool is_in_status;
    uint64_t change; /* in which the Service was last seen with the address */
};

struct uses {
    struct ip_text address; /* the key */
    struct use *first;
};

struct outsiders {
    const struct cluster *cluster;
    const struct ipam *ipam;
    const char *lb_class;
    struct map by_address; /* of struct uses */
    uint64_t change;       /* counts the calls of outsiders_on_service */
};

static const struct object *service_of(const struct outsiders *o, const char *key)
{
    size_t len = strcspn(key, "/");
    CLEANUP(xfreep) char *namespace = xstrndup(key, len);

    return store_find(o->cluster->store, OBJ_SERVICE, namespace, key + len + 1);
}

/* A Service may list an address that it holds itself. */
static void check_use(const struct outsiders *o, struct use *u, struct ip ip)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct outsider x = {service_of(o, u->service), ip, u->is_in_status};
    const struct pool *pool = NULL;
    const char *key = ipam_holder_of(o->ipam, ip, a, &pool);
    const struct object *holder = key != NULL ? service_of(o, key) : NULL;
    CLEANUP(text_done) struct text t = {0};
    struct ipam_held own;

    if (holder == NULL || x.service == NULL || str_eq(u->told, key))
        return;
    own = ipam_held_by(o->ipam, &x.service->meta, a);
    if (ips_have(own.addrs, own.count, ip))
        return;
    outsider_add_text(&t, &x, pool->name, key);
    log_warn("two Services use one address", F_S("event", "addressUsedTwice"),
             F_S("service", u->service), F_S("reason", text_str(&t)));
    kube_event(o->cluster->events, x.service, KUBE_EVENT_WARNING, REASON, "%s", text_str(&t));
    kube_event(o->cluster->events, holder, KUBE_EVENT_WARNING, REASON, "Service %s: %s", u->service,
               text_str(&t));
    free(u->told);
    u->told = xstrdup(key);
}

static struct uses *uses_get(struct outsiders *o, struct ip ip)
{
    struct uses *all = map_find_str(&o->by_address, ip_format(ip).s);

    if (all == NULL) {
        all = xcalloc(1, sizeof(*all));
        all->address = ip_format(ip);
        (void)map_put_str(&o->by_address, all->address.s, all); /* it is new */
    }
    return all;
}

/* The place of the Service in the list, or its end. */
static struct use **use_find(struct uses *all, const struct object *service)
{
    CLEANUP(xfreep) char *key = object_key(service);
    struct use **at = &all->first;

    while (*at != NULL && !str_eq((*at)->service, key))
        at = &(*at)->next;
    return at;
}

static void use_del(struct use **at)
{
    struct use *u = *at;

    *at = u->next;
    free(u->service);
    free(u->told);
    free(u);
}

static void on_present(void *arg, const struct outsider *x)
{
    struct outsiders *o = arg;
    struct use **at = use_find(uses_get(o, x->ip), x->service);

    if (*at == NULL) {
        *at = xcalloc(1, sizeof(**at));
        (*at)->service = object_key(x->service);
    }
    (*at)->is_in_status = x->is_in_status;
    (*at)->change = o->change;
    check_use(o, *at, x->ip);
}

static void on_former(void *arg, const struct outsider *x)
{
    struct outsiders *o = arg;
    struct uses *all = uses_get(o, x->ip);
    struct use **at = use_find(all, x->service);

    if (*at != NULL && (*at)->change != o->change)
        use_del(at);
    if (all->first == NULL)
        free(map_del_str(&o->by_address, all->address.s));
}

void outsiders_on_service(struct outsiders *o, const struct object *old, const struct object *new)
{
    o->change++;
    if (new != NULL)
        outsider_each(new, o->lb_class, on_present, o);
    if (old != NULL)
        outsider_each(old, o->lb_class, on_former, o);
}

void outsiders_on_verdict(struct outsiders *o, const struct ipam_verdict *v)
{
    for (size_t i = 0; o->by_address.count > 0 && i < v->addr_count; i++) {
        const struct uses *all = map_find_str(&o->by_address, ip_format(v->addrs[i]).s);

        for (struct use *u = all != NULL ? all->first : NULL; u != NULL; u = u->next)
            check_use(o, u, v->addrs[i]);
    }
}

struct outsiders *outsiders_new(const struct cluster *cluster, const struct ipam *ipam,
                                const char *lb_class)
{
    struct outsiders *o = xcalloc(1, sizeof(*o));

    *o = (struct outsiders){.cluster = cluster, .ipam = ipam, .lb_class = lb_class};
    return o;
}

struct outsiders *outsiders_free(struct outsiders *o)
{
    if (o == NULL)
        return NULL;
    MAP_EACH (&o->by_address, e) {
        struct uses *all = e->value;

        while (all->first != NULL)
            use_del(&all->first);
        free(all);
    }
    map_done(&o->by_address);
    free(o);
    return NULL;
}
