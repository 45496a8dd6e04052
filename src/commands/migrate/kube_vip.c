/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads kube-vip, which announces the address that a Service names and writes it into the status,
 * and its cloud provider, which names one from the ranges of a ConfigMap. Neither changes the
 * status when it ends.
 */
#include "migrate/kube_vip.h"

#include "model/foreign.h"

#include <errno.h>
#include <string.h>

#define PREFIX "kube-vip.io/"
#define INTERFACE PREFIX "serviceInterface" /* an annotation, which becomes a label */
#define FINALIZER "service.kubernetes.io/load-balancer-cleanup"

/* --- Services --- */

static bool serves(const struct kube_vip_workload *k, const json_t *service)
{
    const char *class = json_text_at(service, "spec.loadBalancerClass");
    const char *own = kube_vip_text(k, "lb_class_name");
    const char *namespace = kube_vip_text(k, "svc_namespace");
    const char *legacy = kube_vip_text(k, "lb_class_legacy_handling");

    if (!str_eq(json_text_at(service, "spec.type"), "LoadBalancer") ||
        str_eq(json_member_text(json_at(service, "metadata.annotations"), PREFIX "ignore"),
               "true") ||
        (!str_empty(namespace) && !str_eq(namespace, json_text_at(service, "metadata.namespace"))))
        return false;
    if (str_empty(class))
        return !kube_vip_is_on(k, "lb_class_only") &&
               (str_empty(legacy) || move_is_true(legacy) || str_empty(own));
    return str_eq(class, str_empty(own) ? PREFIX "kube-vip-class" : own);
}

static void judge_annotations(struct move *m, const struct move_service *s)
{
    /* Carried over, written by kube-vip itself, or about its elections. */
    static const char known[] =
        " loadbalancerIPs serviceInterface vipHost hwaddr requestedIP ignore active-endpoint"
        " active-endpoint-ipv6 ignore-service-security leaseName forcePerServiceElection"
        " flush-conntrack ";
    const struct label_set *all = &s->object->meta.annotations;

    for (size_t i = 0; i < all->count; i++) {
        const char *key = all->items[i].key;

        if (strncmp(key, PREFIX, strlen(PREFIX)) == 0 && !str_eq(all->items[i].value, "false") &&
            strstr(known, arena_printf(m->arena, " %s ", key + strlen(PREFIX))) == NULL)
            move_lose(m, "Service %s: %s has no equivalent", s->name, key);
    }
}

static struct move_service *read_service(struct move *m, const struct kube_vip_workload *k,
                                         json_t *service)
{
    struct move_service *s = move_add_service(m, service);
    const struct label *annotation;
    const char *request;

    if (s == NULL)
        return NULL;
    annotation = foreign_request(&s->object->meta, "kube-vip");
    request = annotation != NULL ? annotation->value : s->object->service.load_balancer_ip;
    s->is_requested = !str_empty(request);
    s->by_l2 = kube_vip_is_on(k, "vip_arp");
    s->by_bgp = kube_vip_is_on(k, "bgp_enable");
    if (!move_add_ips(m, s, request))
        move_lose(m,
                  "Service %s requests %s: addresses by DHCP or DNS have no equivalent; it would "
                  "keep the one that it has, which the DHCP server must not give to others",
                  s->name, request);
    judge_annotations(m, s);
    if (label_find(&s->object->meta.annotations, PREFIX "vipHost") != NULL)
        json_object_set_new(m->leaders, label_find(&s->object->meta.annotations, PREFIX "vipHost"),
                            json_true());
    /* The provider, which removes it from a deleted Service, will be gone. */
    if (json_has_text(json_at(service, "metadata.finalizers"), FINALIZER))
        move_patch(s, "metadata", "$deleteFromPrimitiveList/finalizers",
                   json_pack("[s]", FINALIZER));
    return s;
}

/* --- advertisements --- */

/* `interface` NULL: for the Services that name none. */
static void add_l2(struct move *m, const struct kube_vip_workload *k, const char *interface,
                   bool selects)
{
    const char *name = interface != NULL ? interface : kube_vip_text(k, "vip_servicesinterface");
    json_t *spec =
        json_at(move_add_object(m, OBJ_L2_ADVERTISEMENT,
                                interface != NULL ? arena_printf(m->arena, "-%s", interface) : ""),
                "spec");

    if (str_empty(name))
        name = kube_vip_text(k, "vip_interface");
    if (!str_empty(name) && !str_eq(name, "auto"))
        json_object_set_new(spec, "interfaces", json_pack("[s]", name));
    if (json_object_size(json_array_get(k->nodes, 0)) > 0)
        json_object_set(spec, "nodeSelectors", k->nodes);
    if (interface != NULL)
        json_object_set_new(spec, "serviceSelectors",
                            json_pack("[{s:{s:s}}]", "matchLabels", INTERFACE, interface));
    else if (selects)
        json_object_set_new(spec, "serviceSelectors",
                            json_pack("[{s:[{s:s, s:s}]}]", "matchExpressions", "key", INTERFACE,
                                      "operator", "DoesNotExist"));
}

static void add_bgp(struct move *m, const struct kube_vip_workload *k)
{
    json_t *peers = kube_vip_add_peers(m, k);

    if (json_array_size(peers) > 0)
        json_object_set(json_at(move_add_object(m, OBJ_BGP_ADVERTISEMENT, ""), "spec"), "peers",
                        peers);
    if (kube_vip_is_on(k, "svc_election") || kube_vip_is_on(k, "vip_leaderelection"))
        move_note(
            m, "only the elected kube-vip has the route of an address, so those nodes change last; "
               "an address of the first node has no route for some seconds");
    m->moves_api |= kube_vip_is_on(k, "cp_enable");
}

static void read_services(struct move *m, const struct kube_vip_workload *k)
{
    json_t *interfaces = move_keep(m, json_object()), *value;
    const char *name;

    for (size_t i = 0; i < json_array_size(m->all_services); i++) {
        json_t *service = json_array_get(m->all_services, i);
        struct move_service *s = serves(k, service) ? read_service(m, k, service) : NULL;

        name = s != NULL && s->by_l2 ? label_find(&s->object->meta.annotations, INTERFACE) : NULL;
        if (str_empty(name))
            continue;
        move_patch(s, "metadata.labels", INTERFACE, json_string(name));
        json_object_set_new(interfaces, name, json_true());
        move_note(m, "new Services need " INTERFACE " as a label, not as an annotation");
    }
    if (kube_vip_is_on(k, "vip_arp"))
        add_l2(m, k, NULL, json_object_size(interfaces) > 0);
    json_object_foreach(interfaces, name, value)
    {
        add_l2(m, k, name, true);
    }
    if (kube_vip_is_on(k, "bgp_enable"))
        add_bgp(m, k);
}

/* --- steps --- */

static void add_leave(struct move *m, const char *node, const char *command)
{
    if (json_object_get(m->leaves, node) == NULL)
        json_object_set_new(m->leaves, node, json_array());
    json_array_append_new(json_object_get(m->leaves, node), json_string(command));
}

static void end_static(struct move *m, const struct kube_vip_workload *k)
{
    const char *node = json_text_at(k->pod_spec, "nodeName");
    const char *edit = kube_vip_is_on(k, "cp_enable") && !kube_vip_is_on(k, "bgp_enable")
                           ? "set svc_enable to \"false\" in the manifest of kube-vip"
                           : "remove the manifest of kube-vip";

    if (kube_vip_is_on(k, "bgp_enable"))
        add_leave(
            m, node,
            arena_printf(m->arena, "read -p 'On %s, %s; then press Enter. ' answer", node, edit));
    else
        move_step(m, PHASE_END_ANNOUNCER,
                  "On %s, %s in /etc/kubernetes/manifests, and wait until its Pod has ended.", node,
                  edit);
}

static void end_node_by_node(struct move *m, const struct kube_vip_workload *k, const json_t *pods)
{
    move_step(m, PHASE_END_ANNOUNCER, "Delete %s, but not yet its Pods.", k->what);
    move_command(m, PHASE_END_ANNOUNCER, "kubectl delete daemonset -n %s %s --cascade=orphan",
                 k->namespace, k->name);
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        const json_t *owner = json_array_get(json_at(pod, "metadata.ownerReferences"), 0);

        if (json_equal(json_at(owner, "uid"), json_at(k->owner, "metadata.uid")))
            add_leave(m, json_text_at(pod, "spec.nodeName"),
                      arena_printf(m->arena, "kubectl delete pod -n %s %s", k->namespace,
                                   json_text_at(pod, "metadata.name")));
    }
}

static void end_daemon_set(struct move *m, const struct kube_vip_workload *k, const json_t *pods)
{
    if (kube_vip_is_on(k, "bgp_enable")) {
        end_node_by_node(m, k, pods);
    } else if (kube_vip_is_on(k, "cp_enable")) {
        move_step(
            m, PHASE_END_ANNOUNCER,
            "Leave only the address of the API servers to kube-vip, here and in its manifest. "
            "That address moves when its Pods restart.");
        move_command(m, PHASE_END_ANNOUNCER, "kubectl set env -n %s daemonset/%s svc_enable=false",
                     k->namespace, k->name);
        move_command(m, PHASE_END_ANNOUNCER, "kubectl rollout status -n %s daemonset/%s",
                     k->namespace, k->name);
    } else {
        move_step(m, PHASE_END_ANNOUNCER, "Remove kube-vip, here and from your manifests.");
        move_command(m, PHASE_END_ANNOUNCER, "kubectl delete daemonset -n %s %s", k->namespace,
                     k->name);
    }
}

/* --- finding kube-vip --- */

static void read_nodes_of_daemon_set(struct move *m, struct kube_vip_workload *k)
{
    const json_t *terms = json_at(k->pod_spec, "affinity.nodeAffinity."
                                               "requiredDuringSchedulingIgnoredDuringExecution."
                                               "nodeSelectorTerms");

    for (size_t i = 0; i == 0 || i < json_array_size(terms); i++) {
        json_t *term = json_array_get(terms, i);

        move_lose_unknown(m, k->what, term, "matchExpressions");
        json_array_append_new(
            k->nodes, json_pack("{s:O*, s:O*}", "matchLabels", json_at(k->pod_spec, "nodeSelector"),
                                "matchExpressions", json_at(term, "matchExpressions")));
    }
}

static void add_host(struct move *m, json_t *nodes, const char *name)
{
    const struct object *node = store_find(m->in->manifest.store, OBJ_NODE, "", name);
    const char *host =
        node != NULL ? label_find(&node->meta.labels, "kubernetes.io/hostname") : NULL;

    json_array_append_new(nodes, json_pack("{s:{s:s}}", "matchLabels", "kubernetes.io/hostname",
                                           host != NULL ? host : name));
}

/* False if it is not kube-vip, or does not serve Services. */
static bool read_instance(struct move *m, struct kube_vip_workload *k)
{
    const char *address;

    k->pod_spec = json_at(k->owner, k->is_static ? "spec" : "spec.template.spec");
    k->container = kube_vip_container(k->pod_spec, false);
    if (k->container == NULL)
        return false;
    k->namespace = json_text_at(k->owner, "metadata.namespace");
    k->name = json_text_at(k->owner, "metadata.name");
    k->what = arena_printf(m->arena, "%s %s/%s", k->is_static ? "Pod" : "DaemonSet", k->namespace,
                           k->name);
    k->nodes = move_keep(m, json_array());
    kube_vip_read_settings(m, k);
    address = kube_vip_text(k, str_empty(kube_vip_text(k, "address")) ? "vip_address" : "address");
    if (kube_vip_is_on(k, "cp_enable"))
        json_array_append_new(m->withheld, json_string(address));
    if (!kube_vip_is_on(k, "svc_enable") && !json_is_null(json_at(k->values, "svc_enable")))
        return false;
    kube_vip_judge_settings(m, k);
    return true;
}

/* Static Pods with the same settings count as one kube-vip. */
static size_t read_static_pods(struct move *m, const json_t *pods)
{
    CLEANUP(map_done) struct map alike = {0};

    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        struct kube_vip_workload k = {.owner = pod, .is_static = true}, *first;
        json_t *settings;

        if (json_object_get(json_at(pod, "metadata.annotations"), "kubernetes.io/config.mirror") ==
                NULL ||
            !read_instance(m, &k))
            continue;
        settings = move_keep(m, json_copy(k.values));
        json_object_del(settings, "vip_nodename");
        json_object_del(settings, "bgp_routerid");
        first = map_find_str(&alike, move_dump(m, settings));
        if (first == NULL) {
            first = arena_memdup(m->arena, &k, sizeof(k));
            (void)map_put_str(&alike, move_dump(m, settings), first);
        }
        add_host(m, first->nodes, json_text_at(k.pod_spec, "nodeName"));
        end_static(m, &k);
    }
    MAP_EACH (&alike, e)
        read_services(m, e->value);
    return alike.count;
}

static size_t read_daemon_sets(struct move *m, const json_t *pods)
{
    const json_t *all = move_list(m, "/apis/apps/v1/daemonsets");
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(all); i++) {
        struct kube_vip_workload k = {.owner = json_array_get(all, i)};

        if (!read_instance(m, &k))
            continue;
        m->old_pod = k.pod_spec;
        read_nodes_of_daemon_set(m, &k);
        read_services(m, &k);
        end_daemon_set(m, &k, pods);
        count++;
    }
    if (count > 1)
        move_lose(m,
                  "%zu DaemonSets of kube-vip serve Services, and the advertisements of each would "
                  "apply to all Services: add serviceSelectors to them",
                  count);
    return count;
}

static void judge_api_addresses(struct move *m)
{
    for (size_t i = 0; i < json_array_size(m->withheld); i++) {
        struct ip ip;

        if (!ip_parse(&ip, json_string_value(json_array_get(m->withheld, i))))
            continue;
        MAP_EACH (&m->services, e) {
            const struct move_service *s = e->value;

            if (ips_have(s->ips, s->count, ip))
                move_lose(m,
                          "Service %s has %s, the address of the API servers, for which a second "
                          "node would answer: give it another address",
                          s->name, ip_format(ip).s);
        }
    }
}

/* --- the cloud provider --- */

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void read_pool(struct move *m, const json_t *data, const char *key, const char *scope)
{
    const char *list = json_member_text(data, key), *item;
    const char *origin = arena_printf(m->arena, "%s of kube-vip's ConfigMap", key);
    const bool skips_ends = move_is_true(json_member_text(data, "skip-end-ips-in-cidr"));
    const char *cidr = arena_printf(m->arena, "cidr-%s", scope);
    struct move_pool *p;

    if (json_object_get(data, cidr) == NULL)
        cidr = "cidr-global";
    if (after(key, "range-") != NULL && json_object_get(data, cidr) != NULL) {
        move_note(m, "%s is left out: kube-vip uses %s instead", origin, cidr);
        return;
    }
    p = move_add_pool(m, arena_printf(m->arena, "-%s", scope), origin);
    p->is_auto = p->avoids_buggy_ips = true;
    if (!str_eq(scope, "global"))
        p->scope = move_keep(m, json_pack("{s:[s]}", "namespaces", scope));
    while ((item = move_next_item(m, &list)) != NULL)
        move_add_range(m, p, item, skips_ends && strchr(item, ':') == NULL);
}

static const char *scope_of(const char *key)
{
    return after(key, "cidr-") != NULL ? after(key, "cidr-") : after(key, "range-");
}

/* The pools of namespaces come first, so that they keep what overlaps with the global one. */
static void read_config_map(struct move *m, json_t *data)
{
    const char *key;
    json_t *value;

    json_object_foreach(data, key, value)
    {
        if (scope_of(key) != NULL && !str_eq(scope_of(key), "global"))
            read_pool(m, data, key, scope_of(key));
    }
    json_object_foreach(data, key, value)
    {
        if (str_eq(scope_of(key), "global"))
            read_pool(m, data, key, "global");
        else if (str_eq(key, "search-order"))
            move_note(m, "search-order is not carried over: the lowest free address is assigned");
        else if (after(key, "allow-share-") != NULL && move_is_true(json_string_value(value)))
            move_lose(m,
                      "%s of kube-vip's ConfigMap: new Services share an address only if they have "
                      "the same metallb.io/" ANNOTATION_SHARING,
                      key);
        else if (after(key, "interface-") != NULL)
            move_lose(m, "%s of kube-vip's ConfigMap: new Services need the label " INTERFACE, key);
        else if (scope_of(key) == NULL && after(key, "allow-share-") == NULL &&
                 !str_eq(key, "skip-end-ips-in-cidr"))
            move_lose(m, "%s of kube-vip's ConfigMap has no equivalent", key);
    }
}

/* `ret` gets the settings of the provider, if one is of this resource. */
static void find_provider(struct move *m, const char *resource, struct kube_vip_workload *ret)
{
    const json_t *all = move_list(m, "/apis/apps/v1/%ss", resource);

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *o = json_array_get(all, i);
        struct kube_vip_workload k = {
            .container = kube_vip_container(json_at(o, "spec.template.spec"), true),
            .namespace = json_text_at(o, "metadata.namespace"),
            .name = json_text_at(o, "metadata.name"),
            .what = "kube-vip's cloud provider"};

        if (k.container == NULL)
            continue;
        kube_vip_read_settings(m, &k);
        *ret = k;
        move_step(m, PHASE_END_ALLOCATOR,
                  "Remove kube-vip's cloud provider, here and from your manifests. Services keep "
                  "their addresses; new ones get none until the last step.");
        move_command(m, PHASE_END_ALLOCATOR, "kubectl delete %s -n %s %s --cascade=foreground",
                     resource, k.namespace, k.name);
    }
}

/* The cloud provider labels the Services to which it has given an address. */
static bool had_provider(const struct move *m)
{
    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        if (str_eq(label_find(&s->object->meta.labels, "implementation"), "kube-vip"))
            return true;
    }
    return false;
}

static void read_provider(struct move *m)
{
    struct kube_vip_workload k = {0};
    const char *namespace, *name;
    const json_t *found;

    find_provider(m, "deployment", &k);
    find_provider(m, "statefulset", &k);
    namespace = kube_vip_text(&k, "KUBEVIP_NAMESPACE");
    name = kube_vip_text(&k, "KUBEVIP_CONFIG_MAP");
    found = move_get(m, "/api/v1/namespaces/%s/configmaps/%s",
                     str_empty(namespace) ? "kube-system" : namespace,
                     str_empty(name) ? "kubevip" : name);
    read_config_map(m, json_at(found, "data"));
    if (k.container == NULL && found == NULL && had_provider(m))
        move_lose(
            m,
            "kube-vip's cloud provider is gone, and with it the name of the ConfigMap with its ranges: if the move has begun, go on with the steps in " MOVE_FILE
            "; without that file, copy the ConfigMap to kube-system/kubevip");
    else if (m->pools.count == 0)
        move_note(m, "kube-vip has no ranges: add a pool for the addresses of new Services");
}

void move_read_kube_vip(struct move *m)
{
    const json_t *pods = move_list(m, "/api/v1/pods");
    const size_t count = read_daemon_sets(m, pods);
    const size_t statics = read_static_pods(m, pods);

    if (count + statics > 1)
        m->old_pod = NULL;
    if (count + statics == 0 && json_object_size(m->losses) == 0 && m->err->code == 0)
        (void)err_set(m->err, -ENOENT, /* the move ends with it */
                      "no DaemonSet or static Pod runs kube-vip with svc_enable; for the address "
                      "of the API servers, see `steellb control-plane --from`");
    move_step(
        m, PHASE_FINISH,
        "kube-vip can leave addresses behind, for which the node then answers, too. On each node, "
        "look for those of Services with `ip address`, and remove them with `ip address del`, except on kube-ipvs0.");
    judge_api_addresses(m);
    read_provider(m);
}
