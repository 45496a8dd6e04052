/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of every kind: Kubernetes' own, then MetalLB's configuration, then its reports. */
#include "base/mono.h"
#include "base/text.h"
#include "model/base64.h"
#include "model/decode_int.h"

#include <string.h>

/* --- Kubernetes, with those checks of its API server on which SteelLB relies --- */

#define LABEL_SERVICE_NAME "kubernetes.io/service-name"
#define LABEL_EXCLUDE_FROM_LB "node.kubernetes.io/exclude-from-external-load-balancers"
#define PORT_MAX 65535

static const char *const service_types[] = {"ClusterIP", "NodePort", "LoadBalancer", "ExternalName",
                                            NULL};
static const char *const protocols[] = {"TCP", "UDP", "SCTP", NULL};
static const char *const family_policies[] = {"SingleStack", "PreferDualStack", "RequireDualStack",
                                              NULL};
static const char *const families[] = {"IPv4", "IPv6", NULL};
static const char *const traffic_policies[] = {"Cluster", "Local", NULL};
static const char *const address_types[] = {"IPv4", "IPv6", "FQDN", NULL};

static const struct field port_fields[] = {
    {"name", FIELD_STRING, AT(service_port, name)},
    {"protocol", FIELD_STRING, AT(service_port, protocol), .allowed = protocols, .initial = "TCP"},
    {"port", FIELD_U16, AT(service_port, port), .min = 1, .max = PORT_MAX, .required = true},
    {"targetPort", FIELD_U16, AT(service_port, target), .max = PORT_MAX, .or_name = true},
};
static const struct table port_table = ITEM_TABLE(port_fields, service_port);

static const struct field service_spec_fields[] = {
    {"type", FIELD_STRING, AT(object, service.type), .allowed = service_types,
     .initial = "ClusterIP"},
    {"clusterIP", FIELD_STRING, AT(object, service.cluster_ip)},
    {"clusterIPs", FIELD_STRINGS, AT(object, service.cluster_ips)},
    {"ipFamilies", FIELD_STRINGS, AT(object, service.ip_families), .allowed = families},
    {"ipFamilyPolicy", FIELD_STRING, AT(object, service.ip_family_policy),
     .allowed = family_policies},
    {"loadBalancerIP", FIELD_STRING, AT(object, service.load_balancer_ip)},
    {"loadBalancerClass", FIELD_STRING_OR_NULL, AT(object, service.load_balancer_class)},
    {"externalTrafficPolicy", FIELD_STRING, AT(object, service.external_traffic_policy),
     .allowed = traffic_policies},
    {"sessionAffinity", FIELD_STRING, AT(object, service.session_affinity)},
    {"externalIPs", FIELD_STRINGS, AT(object, service.external_ips)},
    {"loadBalancerSourceRanges", FIELD_STRINGS, AT(object, service.source_ranges)},
    {"healthCheckNodePort", FIELD_U16, AT(object, service.health_check_node_port), .max = PORT_MAX},
    {"selector", FIELD_LABELS, AT(object, service.selector), .null_is_empty = true},
    {"ports", FIELD_LIST, LIST_AT(object, service.ports, service.port_count), .table = &port_table},
    {"publishNotReadyAddresses", FIELD_BOOL, AT(object, service.publish_not_ready_addresses)},
};
static const struct table service_spec_table = TABLE(service_spec_fields);

static const struct field ingress_fields[] = {
    {"ip", FIELD_STRING, AT(ingress, ip)},
    {"hostname", FIELD_STRING, AT(ingress, hostname)},
    {"ipMode", FIELD_STRING, AT(ingress, ip_mode)},
};
static const struct table ingress_table = ITEM_TABLE(ingress_fields, ingress);

static const struct field load_balancer_fields[] = {
    {"ingress", FIELD_LIST, LIST_AT(object, service.ingress, service.ingress_count),
     .table = &ingress_table},
};
static const struct table load_balancer_table = TABLE(load_balancer_fields);

static const struct field service_condition_fields[] = {
    {"type", FIELD_STRING, AT(condition, type)},
    {"message", FIELD_STRING, AT(condition, message)},
};
static const struct table service_condition_table = ITEM_TABLE(service_condition_fields, condition);

static const struct field service_status_fields[] = {
    {"loadBalancer", FIELD_MAPPING, .table = &load_balancer_table},
    {"conditions", FIELD_LIST, LIST_AT(object, service.conditions, service.condition_count),
     .table = &service_condition_table},
};
static const struct table service_status_table = TABLE(service_status_fields);

static const struct field service_doc[] = {
    {"spec", FIELD_MAPPING, .table = &service_spec_table},
    {"status", FIELD_MAPPING, .table = &service_status_table},
};

/* Counts the ports that have a value of that type, a name or a number, at that key. Stores them in
 * `names` unless that is NULL. */
static size_t read_ports(struct reader *r, const struct value *ports, const char *key,
                         enum value_type type, const char **names)
{
    size_t count = 0;

    VALUE_EACH (ports, port) {
        const struct value *v = value_get(port, key);
        CLEANUP(xfreep)
        char *number = value_is(v, VALUE_INTEGER) ? xasprintf("%lld", (long long)v->integer) : NULL;
        const char *name = !value_is(v, type) ? "" : number != NULL ? number : value_chars(v);
        const char *protocol;
        CLEANUP(xfreep) char *both = NULL;

        if (*name != '\0' && names != NULL) {
            protocol = value_get_chars(port, "protocol");
            both = xasprintf("%s/%s", name, *protocol != '\0' ? protocol : "TCP");
            names[count] = reader_keep(r, both);
        }
        count += *name != '\0';
    }
    return count;
}

static void finish_service(struct reader *r, const struct value *doc, struct object *o)
{
    const struct value *ports = value_get(value_get(doc, "spec"), "ports");
    struct string_list *names = &o->service.target_names;

    names->items = reader_alloc(r, read_ports(r, ports, "targetPort", VALUE_TEXT, NULL),
                                sizeof(*names->items));
    names->count = read_ports(r, ports, "targetPort", VALUE_TEXT, names->items);
    o->service.has_node_ports = read_ports(r, ports, "nodePort", VALUE_INTEGER, NULL) > 0;
    o->service.has_distribution =
        !str_empty(value_get_chars(value_get(doc, "spec"), "trafficDistribution"));
}

const struct schema schema_service = {.table = TABLE(service_doc), .finish = finish_service};

static const struct field endpoint_conditions_fields[] = {
    {"ready", FIELD_TRI, AT(endpoint, conditions.ready)},
    {"serving", FIELD_TRI, AT(endpoint, conditions.serving)},
    {"terminating", FIELD_TRI, AT(endpoint, conditions.terminating)},
};
static const struct table endpoint_conditions_table = TABLE(endpoint_conditions_fields);

static const struct field target_fields[] = {
    {"name", FIELD_STRING, AT(endpoint, pod)},
    {"uid", FIELD_STRING, AT(endpoint, uid)},
};
static const struct table target_table = TABLE(target_fields);

static const struct field endpoint_fields[] = {
    {"addresses", FIELD_STRINGS, AT(endpoint, addresses)},
    {"nodeName", FIELD_STRING, AT(endpoint, node)},
    {"conditions", FIELD_MAPPING, .table = &endpoint_conditions_table},
    {"targetRef", FIELD_MAPPING, .table = &target_table},
};
static const struct table endpoint_table = ITEM_TABLE(endpoint_fields, endpoint);

static const struct field slice_port_fields[] = {
    {"name", FIELD_STRING, AT(service_port, name)},
    {"protocol", FIELD_STRING, AT(service_port, protocol), .initial = "TCP"},
    {"port", FIELD_U16, AT(service_port, port), .max = PORT_MAX, .or_name = true},
};
static const struct table slice_port_table = ITEM_TABLE(slice_port_fields, service_port);

static const struct field slice_doc[] = {
    {"addressType", FIELD_STRING, AT(object, slice.address_type), .allowed = address_types,
     .required = true},
    {"endpoints", FIELD_LIST, LIST_AT(object, slice.endpoints, slice.endpoint_count),
     .table = &endpoint_table},
    {"ports", FIELD_LIST, LIST_AT(object, slice.ports, slice.port_count),
     .table = &slice_port_table},
};

static void finish_slice(struct reader *, const struct value *doc, struct object *o)
{
    const char *service = label_find(&o->meta.labels, LABEL_SERVICE_NAME);

    o->slice.service = service != NULL ? service : "";
    VALUE_EACH (value_get(doc, "endpoints"), e)
        o->slice.has_hints |= value_is(value_get(e, "hints"), VALUE_MAPPING);
}

const struct schema schema_endpoint_slice = {.table = TABLE(slice_doc), .finish = finish_slice};

/* Reads fields that the object does not keep. Their strings go to `a`. */
static void read_scratch(struct reader *r, struct arena *a, const struct value *doc,
                         const struct table *table, void *base)
{
    struct reader scratch = *r;

    scratch.arena = a;
    scratch.pack = NULL;
    scratch.room_left = 0;
    table_read(&scratch, NULL, doc, table, base);
    r->invalid = scratch.invalid;
}

struct status_condition {
    const char *type, *status;
    int64_t changed_ns;
};

struct node_address {
    const char *type, *address;
};

/* Fields of a Node from which the object's members are derived. */
struct node_details {
    struct status_condition *conditions;
    size_t condition_count;
    struct node_address *addresses;
    size_t address_count;
};

static const struct field condition_fields[] = {
    {"type", FIELD_STRING, AT(status_condition, type)},
    {"status", FIELD_STRING, AT(status_condition, status)},
    {"lastTransitionTime", FIELD_TIME, AT(status_condition, changed_ns)},
};
static const struct table condition_table = ITEM_TABLE(condition_fields, status_condition);

/* The first condition of that type, or NULL. */
static const struct status_condition *find_condition(const struct status_condition *list,
                                                     size_t count, const char *type)
{
    for (size_t i = 0; i < count; i++) {
        if (str_eq(list[i].type, type))
            return &list[i];
    }
    return NULL;
}

static const struct field address_fields[] = {
    {"type", FIELD_STRING, AT(node_address, type)},
    {"address", FIELD_STRING, AT(node_address, address)},
};
static const struct table address_table = ITEM_TABLE(address_fields, node_address);

static const struct field node_status_fields[] = {
    {"conditions", FIELD_LIST, LIST_AT(node_details, conditions, condition_count),
     .table = &condition_table},
    {"addresses", FIELD_LIST, LIST_AT(node_details, addresses, address_count),
     .table = &address_table},
};
static const struct table node_status_table = TABLE(node_status_fields);

static const struct field node_scratch_doc[] = {
    {"status", FIELD_MAPPING, .table = &node_status_table},
};
static const struct table node_scratch_table = TABLE(node_scratch_doc);

/* Only the status True counts, as in MetalLB. */
static bool lacks_network(const struct node_details *d)
{
    const struct status_condition *c =
        find_condition(d->conditions, d->condition_count, "NetworkUnavailable");

    return c != NULL && str_eq(c->status, "True");
}

static bool is_silent(const struct node_details *d)
{
    const struct status_condition *c = find_condition(d->conditions, d->condition_count, "Ready");

    return c != NULL && str_eq(c->status, "Unknown");
}

/* A Node in a manifest has no conditions, and counts as ready. */
static bool is_unready(const struct node_details *d)
{
    const struct status_condition *c = find_condition(d->conditions, d->condition_count, "Ready");

    return c != NULL && !str_eq(c->status, "True");
}

static struct ip first_address(const struct node_details *d, const char *type,
                               enum ip_family family)
{
    struct ip ip;

    for (size_t i = 0; i < d->address_count; i++) {
        const struct node_address *a = &d->addresses[i];

        if (str_eq(a->type, type) && a->address != NULL && ip_parse(&ip, a->address) &&
            ip.family == family)
            return ip;
    }
    return (struct ip){.family = IP_NONE};
}

static enum node_drain drain_of(const struct meta *m)
{
    const char *value = label_find(&m->annotations, ANNOTATION_DRAIN);

    if (value == NULL || str_eq(value, "false"))
        return NODE_DRAIN_NO;
    return str_eq(value, "force") ? NODE_DRAIN_FORCE : NODE_DRAIN;
}

static uint16_t weight_of(const struct meta *m)
{
    const char *value = label_find(&m->annotations, ANNOTATION_WEIGHT);
    uint64_t weight;

    return value != NULL && parse_uint(&weight, value, 1, NODE_WEIGHT_MAX) ? (uint16_t)weight : 0;
}

static void finish_node(struct reader *r, const struct value *doc, struct object *o)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    const struct value *cordon = value_get(value_get(doc, "spec"), "unschedulable");
    struct node_details d = {0};

    read_scratch(r, scratch, doc, &node_scratch_table, &d);
    o->node.is_cordoned = value_is(cordon, VALUE_BOOL) && cordon->is_true;
    o->node.network_unavailable = lacks_network(&d);
    o->node.is_silent = is_silent(&d);
    o->node.is_unready = is_unready(&d);
    /* any value of the label counts */
    o->node.exclude_from_lb = label_find(&o->meta.labels, LABEL_EXCLUDE_FROM_LB) != NULL;
    o->node.drain = drain_of(&o->meta);
    o->node.weight = weight_of(&o->meta);
    o->node.internal_v4 = first_address(&d, "InternalIP", IP_V4);
    o->node.internal_v6 = first_address(&d, "InternalIP", IP_V6);
    o->node.external_v4 = first_address(&d, "ExternalIP", IP_V4);
    o->node.external_v6 = first_address(&d, "ExternalIP", IP_V6);
}

const struct schema schema_node = {.finish = finish_node};
const struct schema schema_namespace = {0};

static const struct field pod_spec_fields[] = {
    {"nodeName", FIELD_STRING, AT(object, pod.node)},
};
static const struct table pod_spec_table = TABLE(pod_spec_fields);

static const struct field pod_status_fields[] = {
    {"phase", FIELD_STRING, AT(object, pod.phase)},
    {"podIP", FIELD_STRING, AT(object, pod.ip)},
};
static const struct table pod_status_table = TABLE(pod_status_fields);

static const struct field pod_doc[] = {
    {"spec", FIELD_MAPPING, .table = &pod_spec_table},
    {"status", FIELD_MAPPING, .table = &pod_status_table},
};

struct pod_container {
    const char *image;
    struct string_list args;
};

/* Fields of a Pod from which the object's members are derived. */
struct pod_details {
    struct pod_container *containers;
    size_t container_count;
    struct status_condition *conditions;
    size_t condition_count;
};

static const struct field container_fields[] = {
    {"image", FIELD_STRING, AT(pod_container, image)},
    {"args", FIELD_STRINGS, AT(pod_container, args)},
};
static const struct table container_table = ITEM_TABLE(container_fields, pod_container);

static const struct field pod_containers_fields[] = {
    {"containers", FIELD_LIST, LIST_AT(pod_details, containers, container_count),
     .table = &container_table},
};
static const struct table pod_containers_table = TABLE(pod_containers_fields);

static const struct field pod_conditions_fields[] = {
    {"conditions", FIELD_LIST, LIST_AT(pod_details, conditions, condition_count),
     .table = &condition_table},
};
static const struct table pod_conditions_table = TABLE(pod_conditions_fields);

static const struct field pod_scratch_doc[] = {
    {"spec", FIELD_MAPPING, .table = &pod_containers_table},
    {"status", FIELD_MAPPING, .table = &pod_conditions_table},
};
static const struct table pod_scratch_table = TABLE(pod_scratch_doc);

static void keep_args(struct reader *r, struct pod *pod, const struct pod_details *d)
{
    size_t count = 0;

    for (size_t i = 0; i < d->container_count; i++)
        count += d->containers[i].args.count;
    pod->args.items = reader_alloc(r, count, sizeof(*pod->args.items));
    for (size_t i = 0; i < d->container_count; i++) {
        const struct string_list *args = &d->containers[i].args;

        for (size_t k = 0; k < args->count; k++)
            pod->args.items[pod->args.count++] = reader_keep(r, args->items[k]);
    }
}

static void keep_ips(struct reader *r, struct pod *pod, const struct value *ips)
{
    pod->ips.items = reader_alloc(r, value_count(ips), sizeof(*pod->ips.items));
    VALUE_EACH (ips, ip)
        pod->ips.items[pod->ips.count++] = reader_keep(r, value_get_chars(ip, "ip"));
}

/* Like read_ports. Of the init containers, only sidecars have ports that a Service can use. */
static size_t read_container_ports(struct reader *r, const struct value *spec, const char *key,
                                   enum value_type type, const char **names)
{
    static const char *const lists[] = {"containers", "initContainers"};
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        VALUE_EACH (value_get(spec, lists[i]), container) {
            if (i == 0 || str_eq(value_get_chars(container, "restartPolicy"), "Always"))
                count += read_ports(r, value_get(container, "ports"), key, type,
                                    names != NULL ? names + count : NULL);
        }
    }
    return count;
}

static struct string_list container_ports(struct reader *r, const struct value *spec,
                                          const char *key, enum value_type type)
{
    struct string_list all;

    all.items = reader_alloc(r, read_container_ports(r, spec, key, type, NULL), sizeof(*all.items));
    all.count = read_container_ports(r, spec, key, type, all.items);
    return all;
}

static void finish_pod(struct reader *r, const struct value *doc, struct object *o)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    const struct value *deleted = value_get(value_get(doc, "metadata"), "deletionTimestamp");
    struct pod_details d = {0};
    const struct status_condition *ready;

    read_scratch(r, scratch, doc, &pod_scratch_table, &d);
    ready = find_condition(d.conditions, d.condition_count, "Ready");
    o->pod.image =
        reader_keep(r, d.container_count > 0 && !r->invalid ? d.containers[0].image : "");
    keep_args(r, &o->pod, &d);
    keep_ips(r, &o->pod, value_get(value_get(doc, "status"), "podIPs"));
    o->pod.port_names = container_ports(r, value_get(doc, "spec"), "name", VALUE_TEXT);
    o->pod.ports = container_ports(r, value_get(doc, "spec"), "containerPort", VALUE_INTEGER);
    o->pod.is_terminating = deleted != NULL && !value_is(deleted, VALUE_NULL);
    if (ready != NULL) {
        o->pod.ready = str_eq(ready->status, "True") ? TRI_TRUE : TRI_FALSE;
        o->pod.ready_changed_ns = ready->changed_ns;
    } else if (find_condition(d.conditions, d.condition_count, "PodScheduled") != NULL) {
        o->pod.ready = TRI_FALSE; /* no kubelet has written its status yet */
    }
}

const struct schema schema_pod = {.table = TABLE(pod_doc), .finish = finish_pod};

static const struct field secret_doc[] = {
    {"type", FIELD_STRING, AT(object, secret.type), .initial = "Opaque"},
};

struct passwords {
    const char *encoded, *plain; /* NULL when absent */
};

static const struct field secret_data_fields[] = {
    {"password", FIELD_STRING_OR_NULL, AT(passwords, encoded)},
};
static const struct table secret_data_table = TABLE(secret_data_fields);

static const struct field secret_string_data_fields[] = {
    {"password", FIELD_STRING_OR_NULL, AT(passwords, plain)},
};
static const struct table secret_string_data_table = TABLE(secret_string_data_fields);

static const struct field secret_scratch_doc[] = {
    {"data", FIELD_MAPPING, .table = &secret_data_table},
    {"stringData", FIELD_MAPPING, .table = &secret_string_data_table},
};
static const struct table secret_scratch_table = TABLE(secret_scratch_doc);

/* Decodes data.password; NULL after a fault. Messages must not contain the value. */
static const char *decode_password(struct reader *r, struct arena *scratch, const char *encoded)
{
    struct path data = {.name = "data"}, at = {.up = &data, .name = "password"};
    uint8_t *bytes;
    size_t len;

    if (!base64_decode(&bytes, &len, scratch, encoded)) {
        reader_fault(r, &at, "not valid base64; plain text belongs into stringData");
        return NULL;
    }
    if (memchr(bytes, '\0', len) != NULL) {
        reader_fault(r, &at, "holds a NUL byte");
        return NULL;
    }
    return (const char *)bytes;
}

static void finish_secret(struct reader *r, const struct value *doc, struct object *o)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct passwords p = {0};
    const char *password = NULL;

    read_scratch(r, scratch, doc, &secret_scratch_table, &p);
    if (p.encoded != NULL)
        password = decode_password(r, scratch, p.encoded);
    if (p.plain != NULL)
        password = p.plain; /* stringData overwrites data */
    o->secret.has_password = password != NULL;
    o->secret.password = password != NULL ? reader_keep(r, password) : "";
}

const struct schema schema_secret = {.table = TABLE(secret_doc), .finish = finish_secret};

static const struct field config_map_doc[] = {
    {"data", FIELD_LABELS, AT(object, config_map.data)},
};
const struct schema schema_config_map = {.table = TABLE(config_map_doc)};

/* --- Gateway API --- */

/* Any kind of address; config/ looks for those that are IP addresses. */
static const struct field gateway_address_fields[] = {
    {"type", FIELD_STRING, AT(gateway_address, type), .initial = "IPAddress"},
    {"value", FIELD_STRING, AT(gateway_address, value)},
};
static const struct table gateway_address_table =
    ITEM_TABLE(gateway_address_fields, gateway_address);

static const struct field gateway_fields[] = {
    {"addresses", FIELD_LIST, LIST_AT(object, gateway.addresses, gateway.address_count),
     .table = &gateway_address_table},
};
static const struct table gateway_table = TABLE(gateway_fields);

static const struct field gateway_doc[] = {
    {"spec", FIELD_MAPPING, .table = &gateway_table},
};
const struct schema schema_gateway = {.table = TABLE(gateway_doc)};

/* --- metallb.io: configuration --- */

/* CRD default of peerPort in v1beta2. */
#define BGP_PORT 179
#define PEER_PORT_MAX 16384
#define CONNECT_TIME_MAX (65535 * NS_PER_SEC)
#define LIKE_ADDRESS "an address such as 192.0.2.1"

static const struct field expr_fields[] = {
    {"key", FIELD_STRING, AT(selector_expr, key)},
    {"operator", FIELD_STRING, AT(selector_expr, op)},
    {"values", FIELD_STRINGS, AT(selector_expr, values)},
};
static const struct table expr_table = ITEM_TABLE(expr_fields, selector_expr);

static const struct field selector_fields[] = {
    {"matchLabels", FIELD_LABELS, AT(selector, labels)},
    {"matchExpressions", FIELD_LIST, LIST_AT(selector, exprs, expr_count), .table = &expr_table},
};
static const struct table selector_table = ITEM_TABLE(selector_fields, selector);

#define SELECTORS(name_, member_)                                                                  \
    {(name_), FIELD_LIST, LIST_AT(object, member_.items, member_.count), .table = &selector_table}

/* config/ checks addresses and selectors. */
static const struct field allocation_fields[] = {
    {"priority", FIELD_INT, AT(object, pool.priority)},
    {"namespaces", FIELD_STRINGS, AT(object, pool.namespaces)},
    SELECTORS("namespaceSelectors", pool.namespace_selectors),
    SELECTORS("serviceSelectors", pool.service_selectors),
};
static const struct table allocation_table = TABLE(allocation_fields);

static const struct field pool_fields[] = {
    {"addresses", FIELD_STRINGS, AT(object, pool.addresses),
     .like = "a range such as 192.0.2.0/28 or 192.0.2.1-192.0.2.9"},
    {"autoAssign", FIELD_TRI, AT(object, pool.auto_assign)},
    {"avoidBuggyIPs", FIELD_BOOL, AT(object, pool.avoid_buggy_ips)},
    {"serviceAllocation", FIELD_PRESENT, AT(object, pool.has_allocation)},
    {"serviceAllocation", FIELD_MAPPING, .table = &allocation_table},
};
static const struct table pool_table = TABLE(pool_fields);

static const struct field preferred_fields[] = {
    {"weight", FIELD_INT, AT(preferred_node, weight), .min = 1, .max = 100, .required = true},
    {"preference", FIELD_MAPPING, AT(preferred_node, preference), .table = &selector_table,
     .required = true},
};
static const struct table preferred_table = ITEM_TABLE(preferred_fields, preferred_node);

static const struct field l2_adv_fields[] = {
    {"ipAddressPools", FIELD_STRINGS, AT(object, l2_adv.pools)},
    {"interfaces", FIELD_STRINGS, AT(object, l2_adv.interfaces)},
    SELECTORS("ipAddressPoolSelectors", l2_adv.pool_selectors),
    SELECTORS("nodeSelectors", l2_adv.node_selectors),
    SELECTORS("serviceSelectors", l2_adv.service_selectors),
    {"preferredNodeSelectors", FIELD_LIST,
     LIST_AT(object, l2_adv.preferred, l2_adv.preferred_count), .table = &preferred_table},
};
static const struct table l2_adv_table = TABLE(l2_adv_fields);

/* config/ checks the upper limits of the lengths, and the rule about serviceSelectors. */
static const struct field bgp_adv_fields[] = {
    {"aggregationLength", FIELD_OPT_INT, AT(object, bgp_adv.aggregation_length), .min = 1,
     .max = INT32_MAX},
    {"aggregationLengthV6", FIELD_OPT_INT, AT(object, bgp_adv.aggregation_length_v6),
     .min = INT32_MIN, .max = INT32_MAX},
    {"localPref", FIELD_U32, AT(object, bgp_adv.local_pref), .max = UINT32_MAX},
    {"med", FIELD_U32, AT(object, bgp_adv.med), .max = UINT32_MAX},
    {"asPathPrepend", FIELD_U8, AT(object, bgp_adv.as_path_prepend), .min = 1, .max = 10},
    {"communities", FIELD_STRINGS, AT(object, bgp_adv.communities),
     .like = "a community such as 64512:100 or the name of one"},
    {"ipAddressPools", FIELD_STRINGS, AT(object, bgp_adv.pools)},
    {"peers", FIELD_STRINGS, AT(object, bgp_adv.peers)},
    SELECTORS("ipAddressPoolSelectors", bgp_adv.pool_selectors),
    SELECTORS("nodeSelectors", bgp_adv.node_selectors),
    SELECTORS("serviceSelectors", bgp_adv.service_selectors),
};
static const struct table bgp_adv_table = TABLE(bgp_adv_fields);

/* The CEL rules of the CRD, with their messages. */
static void check_connect_time(struct reader *r, const struct path *at, const void *member)
{
    const struct opt_duration *d = member;

    if (d->ns < NS_PER_SEC || d->ns > CONNECT_TIME_MAX)
        reader_fault(r, at, "connect time should be between 1 seconds to 65535");
    if (d->ns % NS_PER_SEC != 0)
        reader_fault(r, at, "connect time should contain a whole number of seconds");
}

/* passwordSecret.namespace is kept, although MetalLB ignores it when it looks up the Secret. */
static const struct field password_secret_fields[] = {
    {"name", FIELD_STRING, AT(object, peer.secret_name)},
    {"namespace", FIELD_STRING, AT(object, peer.secret_namespace)},
};
static const struct table password_secret_table = TABLE(password_secret_fields);

/* config/ reports a missing ASN, address or interface, and a bad dynamicASN. */
static const struct field peer_fields[] = {
    {"myASN", FIELD_ASN, AT(object, peer.my_asn), .max = UINT32_MAX},
    {"peerASN", FIELD_ASN, AT(object, peer.peer_asn), .max = UINT32_MAX},
    {"localASN", FIELD_ASN, AT(object, peer.local_asn), .min = 1, .max = UINT32_MAX, .since = 2},
    {"dynamicASN", FIELD_STRING, AT(object, peer.dynamic_asn), .since = 2,
     .like = "internal or external"},
    {"peerAddress", FIELD_STRING, AT(object, peer.address), .like = LIKE_ADDRESS},
    {"interface", FIELD_STRING, AT(object, peer.interface), .since = 2},
    {"sourceAddress", FIELD_STRING, AT(object, peer.source_address), .like = LIKE_ADDRESS},
    {"peerPort", FIELD_U16, AT(object, peer.port), .max = PEER_PORT_MAX, .until = 1},
    {"peerPort", FIELD_U16, AT(object, peer.port), .min = 1, .max = PEER_PORT_MAX, .since = 2},
    {"holdTime", FIELD_DURATION, AT(object, peer.hold_time)},
    {"keepaliveTime", FIELD_DURATION, AT(object, peer.keepalive_time)},
    {"connectTime", FIELD_DURATION, AT(object, peer.connect_time), .check = check_connect_time,
     .since = 2},
    {"routerID", FIELD_STRING, AT(object, peer.router_id), .like = LIKE_ADDRESS},
    SELECTORS("nodeSelectors", peer.node_selectors),
    {"password", FIELD_STRING, AT(object, peer.password)},
    {"passwordSecret", FIELD_MAPPING, .table = &password_secret_table, .since = 2},
    {"bfdProfile", FIELD_STRING, AT(object, peer.bfd_profile)},
    {"enableGracefulRestart", FIELD_BOOL, AT(object, peer.graceful_restart), .since = 2},
    {"ebgpMultiHop", FIELD_BOOL, AT(object, peer.ebgp_multi_hop)},
    {"ttlSecurityHops", FIELD_U8, AT(object, peer.ttl_security_hops), .min = 1, .max = 254,
     .since = 2},
    {"vrf", FIELD_STRING, AT(object, peer.vrf), .since = 2},
    {"disableMP", FIELD_BOOL, AT(object, peer.disable_mp), .since = 2},
    {"dualStackAddressFamily", FIELD_BOOL, AT(object, peer.dual_stack_address_family), .since = 2},
};
static const struct table peer_table = TABLE(peer_fields);

/* The conversion from v1beta1 leaves an absent port absent, so it also takes the default of
 * v1beta2. */
static void finish_peer(struct reader *, const struct value *, struct object *o)
{
    if (o->peer.port == 0)
        o->peer.port = BGP_PORT;
}

/*
 * v1beta1 requires values in every expression. config/ reports that for In and NotIn; Exists and
 * DoesNotExist, which take none, cannot be written in v1beta1.
 */
static void check_v1beta1_exprs(struct reader *r, const struct path *at, const struct selector *s)
{
    struct path exprs = {.up = at, .name = "matchExpressions"};

    for (size_t i = 0; i < s->expr_count; i++) {
        const struct selector_expr *e = &s->exprs[i];
        struct path item = {.up = &exprs, .index = i}, values = {.up = &item, .name = "values"};

        if (e->values.count == 0 && (str_eq(e->op, "Exists") || str_eq(e->op, "DoesNotExist")))
            reader_fault(r, &values,
                         "metallb.io/v1beta1 requires at least one; use metallb.io/v1beta2 for %s",
                         e->op);
    }
}

static void finish_peer_v1beta1(struct reader *r, const struct value *doc, struct object *o)
{
    struct path spec = {.name = "spec"}, selectors = {.up = &spec, .name = "nodeSelectors"};
    const struct selector_list *list = &o->peer.node_selectors;

    for (size_t i = 0; i < list->count; i++) {
        struct path item = {.up = &selectors, .index = i};

        check_v1beta1_exprs(r, &item, &list->items[i]);
    }
    o->peer.hold_time.set = true; /* the conversion makes an absent timer an explicit 0 s */
    o->peer.keepalive_time.set = true;
    finish_peer(r, doc, o);
}

/* config/ checks the ranges. */
static const struct field bfd_fields[] = {
    {"receiveInterval", FIELD_OPT_INT, AT(object, bfd.receive_interval)},
    {"transmitInterval", FIELD_OPT_INT, AT(object, bfd.transmit_interval)},
    {"detectMultiplier", FIELD_OPT_INT, AT(object, bfd.detect_multiplier)},
    {"echoInterval", FIELD_OPT_INT, AT(object, bfd.echo_interval)},
    {"minimumTtl", FIELD_OPT_INT, AT(object, bfd.minimum_ttl)},
    {"echoMode", FIELD_BOOL, AT(object, bfd.echo_mode)},
    {"passiveMode", FIELD_BOOL, AT(object, bfd.passive_mode)},
};
static const struct table bfd_table = TABLE(bfd_fields);

static const struct field alias_fields[] = {
    {"name", FIELD_STRING, AT(community_alias, name)},
    {"value", FIELD_STRING, AT(community_alias, value)},
};
static const struct table alias_table = ITEM_TABLE(alias_fields, community_alias);

static const struct field community_fields[] = {
    {"communities", FIELD_LIST, LIST_AT(object, community.aliases, community.alias_count),
     .table = &alias_table},
};
static const struct table community_table = TABLE(community_fields);

/* Every kind of metallb.io has its fields under spec. */
#define SPEC(table_)                                                                               \
    {                                                                                              \
        {                                                                                          \
            "spec", FIELD_MAPPING, .table = &(table_)                                              \
        }                                                                                          \
    }

static const struct field pool_doc[] = SPEC(pool_table);
static const struct field l2_adv_doc[] = SPEC(l2_adv_table);
static const struct field bgp_adv_doc[] = SPEC(bgp_adv_table);
static const struct field peer_doc[] = SPEC(peer_table);
static const struct field bfd_doc[] = SPEC(bfd_table);
static const struct field community_doc[] = SPEC(community_table);

const struct schema schema_ip_address_pool = {.table = TABLE(pool_doc)};
const struct schema schema_l2_advertisement = {.table = TABLE(l2_adv_doc)};
const struct schema schema_bgp_advertisement = {.table = TABLE(bgp_adv_doc)};
const struct schema schema_bgp_peer_v1beta1 = {
    .table = TABLE(peer_doc), .finish = finish_peer_v1beta1, .version = 1};
const struct schema schema_bgp_peer_v1beta2 = {
    .table = TABLE(peer_doc), .finish = finish_peer, .version = 2};
const struct schema schema_bfd_profile = {.table = TABLE(bfd_doc)};
const struct schema schema_community = {.table = TABLE(community_doc)};

/* --- metallb.io: status reports of MetalLB --- */

/* Reads a list of mappings such as {name: eth0} as a list of the names. */
static const struct field interface_fields[] = {
    {"name", FIELD_STRING, .offset = 0},
};
static const struct table interface_table = {
    .fields = interface_fields,
    .count = ARRAY_SIZE(interface_fields),
    .item_size = sizeof(const char *),
};

static const struct field l2_status_fields[] = {
    {"node", FIELD_STRING, AT(object, service_status.node)},
    {"serviceName", FIELD_STRING, AT(object, service_status.service)},
    {"serviceNamespace", FIELD_STRING, AT(object, service_status.service_namespace)},
    {"interfaces", FIELD_LIST,
     LIST_AT(object, service_status.names.items, service_status.names.count),
     .table = &interface_table},
};
static const struct table l2_status_table = TABLE(l2_status_fields);

static const struct field bgp_status_fields[] = {
    {"node", FIELD_STRING, AT(object, service_status.node)},
    {"serviceName", FIELD_STRING, AT(object, service_status.service)},
    {"serviceNamespace", FIELD_STRING, AT(object, service_status.service_namespace)},
    {"peers", FIELD_STRINGS, AT(object, service_status.names)},
};
static const struct table bgp_status_table = TABLE(bgp_status_fields);

static const struct field status_condition_fields[] = {
    {"type", FIELD_STRING, AT(condition, type)},
    {"status", FIELD_STRING, AT(condition, status)},
    {"reason", FIELD_STRING, AT(condition, reason)},
    {"message", FIELD_STRING, AT(condition, message)},
    {"lastTransitionTime", FIELD_TIME, AT(condition, changed_ns)},
};
static const struct table status_condition_table = ITEM_TABLE(status_condition_fields, condition);

static const struct field state_fields[] = {
    {"result", FIELD_STRING, AT(object, configuration_state.result)},
    {"errorSummary", FIELD_STRING, AT(object, configuration_state.error_summary)},
    {"conditions", FIELD_LIST,
     LIST_AT(object, configuration_state.conditions, configuration_state.condition_count),
     .table = &status_condition_table},
};
static const struct table state_table = TABLE(state_fields);

static const struct field l2_status_doc[] = {
    {"status", FIELD_MAPPING, .table = &l2_status_table},
};
static const struct field bgp_status_doc[] = {
    {"status", FIELD_MAPPING, .table = &bgp_status_table},
};
static const struct field owner_fields[] = {
    {"uid", FIELD_STRING, AT(owner_reference, uid)},
};
static const struct table owner_table = ITEM_TABLE(owner_fields, owner_reference);

static const struct field state_metadata_fields[] = {
    {"ownerReferences", FIELD_LIST,
     LIST_AT(object, configuration_state.owners, configuration_state.owner_count),
     .table = &owner_table},
};
static const struct table state_metadata_table = TABLE(state_metadata_fields);

static const struct field state_doc[] = {
    {"metadata", FIELD_MAPPING, .table = &state_metadata_table},
    {"status", FIELD_MAPPING, .table = &state_table},
};

const struct schema schema_service_l2_status = {.table = TABLE(l2_status_doc)};
const struct schema schema_service_bgp_status = {.table = TABLE(bgp_status_doc)};
const struct schema schema_configuration_state = {.table = TABLE(state_doc)};
