/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/assume.h"

#include "base/text.h"
#include "model/node_pool.h"
#include "model/selector.h"
#include "plan/plan_edits.h"

#include <stdlib.h>
#include <string.h>

#define HOSTNAME "kubernetes.io/hostname"
#define EARLIEST_VERSION "1"
#define LATEST_VERSION "18446744073709551615"

/* --- cluster IPs --- */

static const char *family_of(const char *address)
{
    return strchr(address, ':') != NULL ? "IPv6" : "IPv4";
}

static const char *cluster_ip_of(const struct service *s)
{
    return s->cluster_ips.count > 0 ? s->cluster_ips.items[0] : s->cluster_ip;
}

static bool pools_have(struct store *s, const char *family)
{
    struct object_list pools = store_list(s, OBJ_IP_ADDRESS_POOL);

    for (size_t i = 0; i < pools.count; i++) {
        const struct string_list *addresses = &pools.items[i]->pool.addresses;

        for (size_t k = 0; k < addresses->count; k++) {
            if (str_eq(family_of(addresses->items[k]), family))
                return true;
        }
    }
    return false;
}

/* Adds the families of a list of addresses to `families`; an invalid list says nothing. */
static unsigned with_families(unsigned families, const char *list, struct arena *a)
{
    char *rest = arena_strdup(a, list), *word;
    unsigned more = families;
    struct ip ip;

    while ((word = strsep(&rest, ",")) != NULL) {
        if (!ip_parse(&ip, arena_trimmed(a, word, strlen(word))))
            return families;
        more |= 1u << ip.family;
    }
    return more;
}

/* Do the Services without ipFamilies request addresses, and only of IPv6? */
static bool requests_are_v6(const struct object_list *services)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    unsigned families = 0;

    for (size_t i = 0; i < services->count && (families & 1u << IP_V4) == 0; i++) {
        const struct object *o = services->items[i];
        const char *wanted = annotation_find(&o->meta, ANNOTATION_IPS);

        if (str_empty(wanted))
            wanted = o->service.load_balancer_ip;
        if (!str_empty(wanted) && o->service.ip_families.count == 0)
            families = with_families(families, wanted, scratch);
    }
    return families == 1u << IP_V6;
}

/* The primary family of the cluster: "IPv4" or "IPv6". */
static const char *assume_first_family(struct store *s)
{
    struct object_list services = store_list(s, OBJ_SERVICE), nodes = store_list(s, OBJ_NODE);
    bool is_v6 = pools_have(s, "IPv6") && (!pools_have(s, "IPv4") || requests_are_v6(&services));
    const char *family = is_v6 ? "IPv6" : "IPv4";

    for (size_t i = 0; i < services.count; i++) {
        const char *ip = cluster_ip_of(&services.items[i]->service);

        if (ip_parse(&(struct ip){0}, ip))
            return family_of(ip);
    }
    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = &nodes.items[i]->node;

        if (n->internal_v4.family != IP_NONE)
            return "IPv4";
        if (n->internal_v6.family != IP_NONE)
            family = "IPv6";
    }
    return family;
}

static bool lacks_cluster_ip(const struct service *s)
{
    return str_empty(s->cluster_ip) && s->cluster_ips.count == 0;
}

/* Only the families of the addresses matter, so unspecified addresses are used. */
void assume_cluster_ips_of(struct object *o, const char *family)
{
    struct service *s = &o->service;
    bool is_single = str_empty(s->ip_family_policy) || str_eq(s->ip_family_policy, "SingleStack");
    size_t count = is_single && s->ip_families.count < 2 ? 1 : 2;

    if (s->ip_families.count > 0)
        family = s->ip_families.items[0];
    else if (s->ingress_count > 0 && !str_empty(s->ingress[0].ip))
        family = family_of(s->ingress[0].ip);
    s->cluster_ips.items = arena_calloc(object_arena(o), count, sizeof(*s->cluster_ips.items));
    for (; s->cluster_ips.count < count; s->cluster_ips.count++) {
        bool is_v6 = str_eq(family, "IPv6") == (s->cluster_ips.count == 0);

        s->cluster_ips.items[s->cluster_ips.count] = is_v6 ? "::" : "0.0.0.0";
    }
    s->cluster_ip = s->cluster_ips.items[0];
}

/* Lists the load balancers in an array, so that they can be replaced during the iteration. */
static const struct object **load_balancers(struct store *s, struct arena *a, size_t *ret_count)
{
    struct object_list all = store_list(s, OBJ_SERVICE);
    const struct object **found = arena_calloc(a, all.count, sizeof(struct object *));
    size_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        if (str_eq(all.items[i]->service.type, "LoadBalancer"))
            found[count++] = all.items[i];
    }
    *ret_count = count;
    return found;
}

/* The family of the addresses that the Service holds, so that an unrelated edit does not take them
 * away; otherwise `family`. */
static const char *family_in_force(struct store *s, const struct plan *p, const struct meta *m,
                                   const char *family)
{
    int i = p != NULL ? plan_find(p, m->namespace, m->name) : -1;
    const char *held;

    if (i < 0 || p->allocations[i].verdict.addr_count == 0)
        return family;
    held = p->allocations[i].verdict.addrs[0].family == IP_V6 ? "IPv6" : "IPv4";
    return pools_have(s, held) ? held : family;
}

static size_t assume_cluster_ips(struct store *s, const char *family, const struct plan *in_force)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    size_t count, assumed = 0;
    const struct object **services = load_balancers(s, scratch, &count);

    for (size_t i = 0; i < count; i++) {
        struct object *o;

        if (!lacks_cluster_ip(&services[i]->service))
            continue;
        o = store_remove(s, OBJ_SERVICE, services[i]->meta.namespace, services[i]->meta.name);
        o = object_over(o); /* the object may be shared */
        assume_cluster_ips_of(o, family_in_force(s, in_force, &o->meta, family));
        store_put_take(s, o);
        assumed++;
    }
    return assumed;
}

static bool contradicts_policy(const struct service *s)
{
    return (s->cluster_ips.count == 2 && str_eq(s->ip_family_policy, "SingleStack")) ||
           (s->cluster_ips.count == 1 && str_eq(s->ip_family_policy, "RequireDualStack"));
}

static void update_service(struct object *o, const struct object *before, struct arena *scratch)
{
    struct service *s = &o->service;

    if (!edits_is_same_object(before, o, scratch))
        o->meta.resource_version = LATEST_VERSION;
    else if (str_empty(o->meta.resource_version))
        o->meta.resource_version = EARLIEST_VERSION;
    if (!contradicts_policy(s) || str_eq(before->service.ip_family_policy, s->ip_family_policy))
        return;
    s->ip_families.count = s->ip_families.count > 0 ? 1 : 0;
    s->cluster_ips.count = 0;
    assume_cluster_ips_of(o, family_of(cluster_ip_of(&before->service)));
}

void assume_updates(struct store *now, const struct store *old)
{
    CLEANUP(arena_freep) struct arena *a = arena_new(), *scratch = arena_new();
    size_t count;
    const struct object **services = load_balancers(now, a, &count);

    for (size_t i = 0; i < count; i++) {
        const struct meta *m = &services[i]->meta;
        const struct object *before = store_find(old, OBJ_SERVICE, m->namespace, m->name);
        struct object *o;

        if (before == NULL || (!contradicts_policy(&services[i]->service) &&
                               annotation_find(m, ANNOTATION_SHARING) == NULL))
            continue;
        o = object_over(store_remove(now, OBJ_SERVICE, m->namespace, m->name));
        update_service(o, before, scratch);
        store_put_take(now, o);
        arena_reset(scratch);
    }
}

/* --- Nodes --- */

static bool is_written(const struct object *service)
{
    return service->service.cluster_ips.count == 0 && str_empty(service->meta.uid);
}

static bool has_written_services(struct store *s)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    size_t count;
    const struct object **services = load_balancers(s, scratch, &count);

    for (size_t i = 0; i < count; i++) {
        if (is_written(services[i]))
            return true;
    }
    return false;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct label *)a)->key, ((const struct label *)b)->key);
}

/* Labels of a Node that match the selector. `hostname` selects one of several values for that
 * label; NULL selects the first. */
static struct label_set labels_for(const struct selector *sel, const char *hostname,
                                   struct arena *a)
{
    struct label_set set = {
        .items = arena_calloc(a, sel->labels.count + sel->expr_count + 1, sizeof(*set.items))};

    for (size_t i = 0; i < sel->labels.count; i++)
        set.items[set.count++] = sel->labels.items[i];
    for (size_t i = 0; i < sel->expr_count; i++) {
        const struct selector_expr *e = &sel->exprs[i];
        bool is_name = hostname != NULL && str_eq(e->key, HOSTNAME);

        if (str_eq(e->op, "In") && e->values.count > 0)
            set.items[set.count++] =
                (struct label){e->key, is_name ? hostname : e->values.items[0]};
        else if (str_eq(e->op, "Exists"))
            set.items[set.count++] = (struct label){e->key, ""};
    }
    if (set.count > 0)
        qsort(set.items, set.count, sizeof(*set.items), by_key);
    return set;
}

static struct label_set copy_labels(const struct label_set *from, struct arena *a)
{
    struct label_set set = {.items = arena_calloc(a, from->count, sizeof(*set.items))};

    for (; set.count < from->count; set.count++)
        set.items[set.count] = (struct label){arena_strdup(a, from->items[set.count].key),
                                              arena_strdup(a, from->items[set.count].value)};
    return set;
}

static void put_node(struct store *s, const char *name, const struct label_set *labels,
                     const struct node *node)
{
    struct object *o = object_new(OBJ_NODE, "", name);

    o->meta.labels = copy_labels(labels, object_arena(o));
    o->node = *node;
    store_put_take(s, o);
}

/* An unused name: "some-node", "some-node-2" ... The caller frees it. */
static char *free_name(const struct store *s)
{
    char *name = xstrdup("some-node");

    for (size_t i = 2; store_find(s, OBJ_NODE, "", name) != NULL; i++) {
        free(name);
        name = xasprintf("some-node-%zu", i);
    }
    return name;
}

/* Adds a Node with these labels, unless one exists. The label kubernetes.io/hostname gives its
 * name. */
static void assume_node(struct store *s, const struct label_set *labels)
{
    const char *hostname = label_find(labels, HOSTNAME);
    CLEANUP(xfreep) char *name = hostname != NULL ? xstrdup(hostname) : free_name(s);
    struct object_list nodes = store_list(s, OBJ_NODE);

    for (size_t i = 0; i < nodes.count; i++) {
        if (label_set_eq(&nodes.items[i]->meta.labels, labels))
            return;
    }
    if (store_find(s, OBJ_NODE, "", name) == NULL)
        put_node(s, name, labels, &(struct node){0});
}

static void assume_nodes_for(struct store *s, const struct selector_list *selectors,
                             struct arena *a)
{
    for (size_t i = 0; i < selectors->count; i++) {
        const struct selector *sel = &selectors->items[i];
        struct label_set labels = labels_for(sel, NULL, a);

        assume_node(s, &labels);
        for (size_t k = 0; k < sel->expr_count; k++) {
            const struct selector_expr *e = &sel->exprs[k];

            for (size_t v = 0; v < e->values.count && str_eq(e->key, HOSTNAME); v++) {
                labels = labels_for(sel, e->values.items[v], a);
                assume_node(s, &labels);
            }
        }
    }
}

static bool any_node_matches(struct store *s, const struct selector *x, const struct selector *y)
{
    struct object_list nodes = store_list(s, OBJ_NODE);

    for (size_t i = 0; i < nodes.count; i++) {
        const struct label_set *labels = &nodes.items[i]->meta.labels;

        if (selector_matches(x, labels) && selector_matches(y, labels))
            return true;
    }
    return false;
}

/* Adds a Node that matches both selectors, unless they exclude each other. */
static void assume_node_for_both(struct store *s, const struct selector *x,
                                 const struct selector *y, struct arena *a)
{
    struct label_set one = labels_for(x, NULL, a), other = labels_for(y, NULL, a);
    struct label_set both = {.items =
                                 arena_calloc(a, one.count + other.count, sizeof(*both.items))};
    CLEANUP(err_done) struct err err = {0};

    if (selector_check(x, &err) < 0 || selector_check(y, &err) < 0 || any_node_matches(s, x, y))
        return;
    for (size_t i = 0; i < one.count; i++)
        both.items[both.count++] = one.items[i];
    for (size_t i = 0; i < other.count; i++) {
        const char *value = label_find(&one, other.items[i].key);

        if (value == NULL)
            both.items[both.count++] = other.items[i];
        else if (!str_eq(value, other.items[i].value))
            return;
    }
    if (both.count > 0)
        qsort(both.items, both.count, sizeof(*both.items), by_key);
    assume_node(s, &both);
}

/* Adds a Node for each advertisement and peer, since a route needs a node that both select. */
static void assume_nodes_for_routes(struct store *s, const struct selector_list *advs,
                                    const struct selector_list *peers, struct arena *a)
{
    for (size_t i = 0; i < advs->count; i++) {
        for (size_t k = 0; k < peers->count; k++)
            assume_node_for_both(s, &advs->items[i], &peers->items[k], a);
    }
}

/* Adds a Node for each node pool. Its IPs are not known, so they are the unspecified ones. */
static void assume_nodes_for_pools(struct store *s, struct object_list pools, struct arena *a)
{
    const struct node node = {.external_v4.family = IP_V4, .external_v6.family = IP_V6};

    for (size_t i = 0; i < pools.count; i++) {
        const char *text = label_find(&pools.items[i]->meta.annotations, ANNOTATION_FROM_NODES);
        CLEANUP(err_done) struct err err = {0};
        struct label_set labels;
        struct selector sel;

        if (text == NULL || node_selector_parse(&sel, text, a, &err) < 0)
            continue;
        labels = labels_for(&sel, NULL, a);
        put_node(s, arena_printf(a, "node-of-%s", pools.items[i]->meta.name), &labels, &node);
    }
}

/* Adds a Node without labels, and one for each selector, so that every object applies to some
 * node. */
static void assume_nodes_for_all(struct store *s, struct store *of, struct arena *a)
{
    const struct label_set none = {0};
    struct object_list l2 = store_list(of, OBJ_L2_ADVERTISEMENT);
    struct object_list bgp = store_list(of, OBJ_BGP_ADVERTISEMENT);
    struct object_list peers = store_list(of, OBJ_BGP_PEER);

    assume_nodes_for_pools(s, store_list(of, OBJ_IP_ADDRESS_POOL), a);
    assume_node(s, &none);
    for (size_t i = 0; i < l2.count; i++)
        assume_nodes_for(s, &l2.items[i]->l2_adv.node_selectors, a);
    for (size_t i = 0; i < bgp.count; i++)
        assume_nodes_for(s, &bgp.items[i]->bgp_adv.node_selectors, a);
    for (size_t i = 0; i < peers.count; i++)
        assume_nodes_for(s, &peers.items[i]->peer.node_selectors, a);
    for (size_t i = 0; i < bgp.count; i++) {
        for (size_t k = 0; k < peers.count; k++)
            assume_nodes_for_routes(s, &bgp.items[i]->bgp_adv.node_selectors,
                                    &peers.items[k]->peer.node_selectors, a);
    }
}

static bool has_endpoints_on_nodes(struct store *s)
{
    const struct object_list slices = store_list(s, OBJ_ENDPOINT_SLICE);

    for (size_t i = 0; i < slices.count; i++) {
        for (size_t k = 0; k < slices.items[i]->slice.endpoint_count; k++) {
            if (!str_empty(slices.items[i]->slice.endpoints[k].node))
                return true;
        }
    }
    return false;
}

/* The labels of all Nodes, except for their names. The first value of a key counts. */
static struct label_set merged_labels(struct store *s, struct arena *a)
{
    const struct object_list nodes = store_list(s, OBJ_NODE);
    struct label_set all = {0};
    size_t room = 0;

    for (size_t i = 0; i < nodes.count; i++)
        room += nodes.items[i]->meta.labels.count;
    all.items = arena_calloc(a, room, sizeof(*all.items));
    for (size_t i = 0; i < nodes.count; i++) {
        const struct label_set *own = &nodes.items[i]->meta.labels;

        for (size_t k = 0; k < own->count; k++) {
            if (str_eq(own->items[k].key, HOSTNAME) || label_find(&all, own->items[k].key) != NULL)
                continue;
            all.items[all.count++] = own->items[k];
            qsort(all.items, all.count, sizeof(*all.items), by_key);
        }
    }
    return all;
}

/* Adds the Nodes that endpoints name. Their labels are unknown, so they get those that the
 * selectors ask for. */
static void assume_nodes_for_endpoints(struct store *s, struct store *of, struct arena *a)
{
    const struct object_list slices = store_list(of, OBJ_ENDPOINT_SLICE);
    const struct label_set labels = merged_labels(s, a);

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            const char *name = slice->endpoints[k].node;

            if (!str_empty(name) && store_find(s, OBJ_NODE, "", name) == NULL)
                put_node(s, name, &labels, &(struct node){0});
        }
    }
}

static bool needs_nodes(struct store *s)
{
    return s != NULL && (has_written_services(s) || has_endpoints_on_nodes(s));
}

static void copy_nodes(struct store *to, struct store *from)
{
    struct object_list nodes = store_list(from, OBJ_NODE);

    for (size_t i = 0; i < nodes.count; i++)
        put_node(to, nodes.items[i]->meta.name, &nodes.items[i]->meta.labels,
                 &nodes.items[i]->node);
}

/* True when Nodes were added to `now`. */
static bool assume_nodes(struct store *now, struct store *old)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    bool now_has = store_list(now, OBJ_NODE).count > 0;
    bool old_has = old != NULL && store_list(old, OBJ_NODE).count > 0;

    if (now_has && old != NULL && !old_has)
        copy_nodes(old, now);
    if (now_has || old_has || !(needs_nodes(now) || needs_nodes(old)))
        return false;
    if (old != NULL)
        assume_nodes_for_all(now, old, scratch);
    assume_nodes_for_all(now, now, scratch);
    assume_nodes_for_endpoints(now, now, scratch);
    if (old != NULL) {
        assume_nodes_for_endpoints(now, old, scratch);
        copy_nodes(old, now);
    }
    return true;
}

/* --- Namespaces --- */

/* The API server adds a label with its name to each Namespace, which pools may select. */
static void assume_namespace(struct store *s, const char *name)
{
    const struct object *there = store_find(s, OBJ_NAMESPACE, "", name);
    struct object *o;
    struct arena *a;
    struct label_set *labels;
    struct label *all;

    if (there != NULL && label_find(&there->meta.labels, LABEL_NAMESPACE_NAME) != NULL)
        return;
    o = there != NULL ? object_over(store_remove(s, OBJ_NAMESPACE, "", name))
                      : object_new(OBJ_NAMESPACE, "", name);
    a = object_arena(o);
    labels = &o->meta.labels;
    all = arena_calloc(a, labels->count + 1, sizeof(*all));
    for (size_t i = 0; i < labels->count; i++)
        all[i] = labels->items[i];
    labels->items = all;
    labels->items[labels->count++] = (struct label){LABEL_NAMESPACE_NAME, arena_strdup(a, name)};
    qsort(labels->items, labels->count, sizeof(*labels->items), by_key);
    store_put_take(s, o);
}

static void assume_namespaces(struct store *s)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    size_t count;
    const struct object **services = load_balancers(s, scratch, &count);

    for (size_t i = 0; i < count; i++) {
        if (is_written(services[i]))
            assume_namespace(s, services[i]->meta.namespace);
    }
}

void assume_defaults(struct store *s, const struct plan *in_force)
{
    assume_namespaces(s); /* before cluster IPs are added: only for Services without them */
    (void)assume_cluster_ips(s, assume_first_family(s), in_force);
}

/* --- EndpointSlices --- */

void assume_ready_pods(struct store *s, const struct object *service)
{
    struct object_list nodes = store_list(s, OBJ_NODE);
    CLEANUP(xfreep)
    char *name = xasprintf("%s assumed", service->meta.name); /* not a valid name, so unused */
    struct object *o = object_new(OBJ_ENDPOINT_SLICE, service->meta.namespace, name);
    struct arena *a = object_arena(o);
    const char *address = "0.0.0.0";

    o->slice = (struct endpoint_slice){
        .service = arena_strdup(a, service->meta.name),
        .address_type = "IPv4",
        .endpoints = arena_calloc(a, nodes.count, sizeof(*o->slice.endpoints)),
        .is_assumed = true,
    };
    for (size_t i = 0; i < nodes.count; i++)
        o->slice.endpoints[o->slice.endpoint_count++] = (struct endpoint){
            .addresses = {.items = arena_memdup(a, &address, sizeof(address)), .count = 1},
            .node = arena_strdup(a, nodes.items[i]->meta.name),
        }; /* without conditions, it is ready */
    store_put_take(s, o);
}

static size_t assume_slices(struct store *s, const struct store *old)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    size_t count, assumed = 0;
    const struct object **services = load_balancers(s, scratch, &count);

    for (size_t i = 0; i < count; i++) {
        const struct object *o = services[i];
        const char *namespace = o->meta.namespace, *name = o->meta.name;

        if (!is_written(o) || o->service.selector.count == 0 ||
            store_slices(s, namespace, name).count > 0 ||
            (old != NULL && store_slices(old, namespace, name).count > 0))
            continue;
        assume_ready_pods(s, o);
        assumed++;
    }
    return assumed;
}

/* --- assume_cluster --- */

enum { NAMES_SHOWN = 5 };

static void add_nodes_note(struct store *s, struct fault_list *notes)
{
    struct object_list nodes = store_list(s, OBJ_NODE);
    CLEANUP(text_done) struct text names = {0};

    for (size_t i = 0; i < nodes.count && i <= NAMES_SHOWN; i++)
        text_printf(&names, "%s%s", i > 0 ? ", " : "",
                    i < NAMES_SHOWN ? nodes.items[i]->meta.name : "…");
    fault_add(notes, NULL, "the %s %s", nodes.count == 1 ? "only Node is" : "Nodes are",
              text_str(&names));
}

void assume_cluster(struct store *now, struct store *old, struct fault_list *notes)
{
    bool has_nodes = !assume_nodes(now, old);
    bool use_old = old != NULL && store_list(old, OBJ_IP_ADDRESS_POOL).count > 0;
    const char *family = assume_first_family(use_old ? old : now); /* an edit does not change it */
    size_t slices = assume_slices(now, old), ips;

    assume_namespaces(now);
    ips = assume_cluster_ips(now, family, NULL);
    if (old != NULL) {
        (void)assume_slices(old, NULL);
        assume_namespaces(old);
        (void)assume_cluster_ips(old, family, NULL);
    }
    if (ips > 0)
        fault_add(notes, NULL, "%zu Service%s a cluster IP (%s unless ipFamilies says otherwise)",
                  ips, ips == 1 ? " has" : "s have", family);
    if (slices > 0)
        fault_add(notes, NULL, "%zu Service%s ready Pods on every node", slices,
                  slices == 1 ? " has" : "s have");
    if (!has_nodes)
        add_nodes_note(now, notes);
}
