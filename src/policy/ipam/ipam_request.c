/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what a Service requests: families, policy, addresses, pool, sharing key, ports. */
#include "ipam/ipam_int.h"

#include "base/hash.h"
#include "base/text.h"

#include <string.h>

enum ipam_code ipam_refuse(struct ipam_reason *why, struct ipam_reason reason)
{
    *why = reason;
    return reason.code;
}

/* --- families --- */

enum stack stack_of_family(enum ip_family family)
{
    switch (family) {
    case IP_V4:
        return STACK_V4;
    case IP_V6:
        return STACK_V6;
    case IP_NONE:
        return STACK_NONE;
    }
    return STACK_NONE;
}

size_t family_index(enum ip_family family)
{
    return family == IP_V6 ? 1 : 0;
}

const char *stack_name(enum stack s)
{
    switch (s) {
    case STACK_NONE:
        return "unknown";
    case STACK_V4:
        return "ipv4";
    case STACK_V6:
        return "ipv6";
    case STACK_DUAL:
        return "dual";
    }
    return "unknown";
}

/* MetalLB's IPFamilyForAddresses, with its three errors in the same order. */
enum ipam_code stack_of_ips(enum stack *ret, const struct ip *ips, size_t count,
                            struct ipam_reason *why)
{
    struct ipam_reason r = {.addrs = ips, .addr_count = count};
    enum stack s = STACK_NONE;

    if (count == 0 || count > 2) {
        r.code = IPAM_TOO_MANY_ADDRESSES;
        return ipam_refuse(why, r);
    }
    for (size_t i = 0; i < count; i++) {
        if (ips[i].family == IP_NONE) {
            r.code = IPAM_INVALID_ADDRESS;
            return ipam_refuse(why, r);
        }
        s |= stack_of_family(ips[i].family);
    }
    if (count == 2 && s != STACK_DUAL) {
        r.code = IPAM_SAME_FAMILY_TWICE;
        return ipam_refuse(why, r);
    }
    *ret = s;
    return IPAM_OK;
}

struct string_list ipam_copy_strings(struct arena *a, const char *const *items, size_t count)
{
    struct string_list list = {.items = arena_calloc(a, count, sizeof(*list.items))};

    for (; list.count < count; list.count++)
        list.items[list.count] = arena_strdup(a, items[list.count]);
    return list;
}

/* The families of its addresses follow from the cluster IPs. */
static void read_families(struct claim *c, struct arena *a)
{
    const struct service *s = &c->service->service;
    size_t count = s->cluster_ips.count > 0 ? s->cluster_ips.count : 1;
    const char *const *names = s->cluster_ips.count > 0 ? s->cluster_ips.items : &s->cluster_ip;
    struct ip *ips = arena_calloc(a, count, sizeof(*ips));

    c->v6_first = s->ip_families.count > 0 && str_eq(s->ip_families.items[0], "IPv6");
    for (size_t i = 0; i < count; i++) {
        if (!ip_parse(&ips[i], names[i]))
            ips[i] = (struct ip){0};
    }
    if (stack_of_ips(&c->families, ips, count, &c->no_families) == IPAM_OK)
        return;
    c->no_families.addrs = NULL; /* cluster IPs are reported as written */
    c->no_families.addr_count = 0;
    c->no_families.names = ipam_copy_strings(a, names, count);
}

static enum policy policy_of(const struct service *s)
{
    if (str_eq(s->ip_family_policy, "RequireDualStack"))
        return POLICY_REQUIRE;
    if (str_eq(s->ip_family_policy, "PreferDualStack"))
        return POLICY_PREFER;
    return POLICY_SINGLE;
}

/* --- requested addresses and pool --- */

static size_t count_pieces(const char *list)
{
    size_t n = 1;

    for (; *list != '\0'; list++)
        n += *list == ',';
    return n;
}

static enum ipam_code read_annotation(struct claim *c, const char *list, struct arena *a,
                                      struct ipam_reason *why)
{
    size_t count = count_pieces(list), n = 0;
    struct ip *ips = arena_calloc(a, count, sizeof(*ips));
    enum ipam_code code;
    enum stack unused;

    for (const char *at = list; n < count; n++) {
        size_t len = strcspn(at, ",");

        if (!ip_parse(&ips[n], arena_trimmed(a, at, len)))
            return ipam_refuse(why, (struct ipam_reason){.code = IPAM_BAD_LB_IPS_ANNOTATION,
                                                         .text = arena_strdup(a, list)});
        at += len + (at[len] == ',');
    }
    code =
        service_parts_in(ips, count) <= c->parts ? IPAM_OK : stack_of_ips(&unused, ips, count, why);
    if (code != IPAM_OK)
        return code;
    c->ips = ips;
    c->ip_count = count;
    return IPAM_OK;
}

static enum ipam_code read_ips(struct claim *c, struct arena *a, struct ipam_reason *why)
{
    const char *list = annotation_find(&c->service->meta, ANNOTATION_IPS);
    const char *field = c->service->service.load_balancer_ip;
    struct ip *ip;

    if (str_empty(list) && str_empty(field))
        return IPAM_OK;
    if (!str_empty(list) && !str_empty(field))
        return ipam_refuse(why, (struct ipam_reason){.code = IPAM_BOTH_REQUESTS});
    if (!str_empty(list))
        return read_annotation(c, list, a, why);
    ip = arena_alloc(a, sizeof(*ip));
    if (!ip_parse(ip, field))
        return ipam_refuse(why, (struct ipam_reason){.code = IPAM_BAD_LB_IP_FIELD,
                                                     .text = arena_strdup(a, field)});
    c->ips = ip;
    c->ip_count = 1;
    return IPAM_OK;
}

/* A Service's own request for an address or a pool overrides that of its Gateway. */
static void read_gateway(struct claim *c, const struct snapshot *cfg)
{
    if (cfg != NULL && c->ip_count == 0 && c->bad_ips.code == IPAM_OK && str_empty(c->pool))
        c->gateway = snapshot_gateway_of(cfg, &c->service->meta);
}

static void read_request(struct claim *c, const struct snapshot *cfg, struct arena *a)
{
    const char *pool = annotation_find(&c->service->meta, ANNOTATION_POOL);

    c->parts = service_parts_count(c->service);
    c->policy = policy_of(&c->service->service);
    c->pool = pool != NULL ? pool : "";
    read_families(c, a);
    (void)read_ips(c, a, &c->bad_ips); /* bad_ips also has the error code */
    read_gateway(c, cfg);
}

/* --- sharing key and ports --- */

/* The selector as "k=v,k=v" for Services with traffic policy Local, which can share an address only
 * if they have the same backends; "" for others. */
static const char *backend_key(const struct service *s, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    if (!str_eq(s->external_traffic_policy, "Local"))
        return "";
    for (size_t i = 0; i < s->selector.count; i++) {
        const struct label *l = &s->selector.items[i];

        text_printf(&t, "%s%s=%s", i > 0 ? "," : "", l->key, l->value);
    }
    return arena_strdup(a, text_str(&t));
}

static struct claim_group group_of(const char *sharing, const char *backends, struct arena *a)
{
    const size_t first = strlen(sharing) + 1, second = strlen(backends) + 1;
    char *key = arena_alloc(a, first + second);

    memcpy(key, sharing, first);
    memcpy(key + first, backends, second);
    return (struct claim_group){.key = key, .key_len = first + second};
}

/* Returns "x/y". Without printf, which would dominate the time for a Service. */
static const char *joined(const char *x, const char *y, struct arena *a)
{
    size_t x_len = strlen(x), y_size = strlen(y) + 1;
    char *text = arena_alloc(a, x_len + 1 + y_size);

    memcpy(text, x, x_len);
    text[x_len] = '/';
    memcpy(text + x_len + 1, y, y_size);
    return text;
}

static const char *port_key(const struct service_port *p, struct arena *a)
{
    char digits[] = "65535";

    return joined(p->protocol, digits_before(digits + sizeof(digits) - 1, p->port), a);
}

/* Up to this number of ports, comparing each with each is faster than a map. */
enum { FEW_PORTS = 16 };

static bool is_among(const struct claim_port *ports, size_t count, const struct claim_port *p)
{
    for (size_t i = 0; i < count; i++) {
        if (ports[i].port == p->port && str_eq(ports[i].protocol, p->protocol))
            return true;
    }
    return false;
}

/* Files may have duplicates, which the API forbids. */
static void read_ports(struct claim *c, const struct service *s, struct arena *a)
{
    CLEANUP(map_done) struct map seen = {0};

    c->ports = arena_calloc(a, s->port_count, sizeof(*c->ports));
    for (size_t i = 0; i < s->port_count; i++) {
        struct claim_port *p = &c->ports[c->port_count];

        *p = (struct claim_port){port_key(&s->ports[i], a), s->ports[i].protocol, s->ports[i].port,
                                 NULL};
        if (s->port_count <= FEW_PORTS ? !is_among(c->ports, c->port_count, p)
                                       : map_put_str(&seen, p->key, p) == NULL)
            c->port_count++;
    }
}

void claim_init(struct claim *ret, const struct snapshot *cfg, const struct object *service,
                struct arena *a)
{
    const struct service *s = &service->service;
    const char *sharing = annotation_find(&service->meta, ANNOTATION_SHARING);
    const char *backends = backend_key(s, a);
    struct claim c = {.service = service, .sharing = sharing != NULL ? sharing : ""};

    c.key = c.owner = joined(service->meta.namespace, service->meta.name, a);
    c.backends = (struct backends){
        .hash = (uint32_t)hash_text(HASH_START, backends),
        .takes_any =
            str_eq(label_find(&service->meta.annotations, ANNOTATION_SHARE), SHARE_ANY_BACKENDS)};
    if (!str_empty(c.sharing))
        c.groups[GROUP_OF_BACKENDS] = group_of(c.sharing, backends, a);
    if (service_shares_any_backends(&service->meta))
        c.groups[GROUP_OF_ANY] = group_of(c.sharing, "*", a); /* every selector has a "=" */
    read_ports(&c, s, a);
    if (str_eq(s->type, "LoadBalancer"))
        read_request(&c, cfg, a);
    *ret = c;
}

/* --- queries of ipam.h --- */

bool ips_have(const struct ip *ips, size_t count, struct ip ip)
{
    for (size_t i = 0; i < count; i++) {
        if (ip_eq(ips[i], ip))
            return true;
    }
    return false;
}

struct ipam_held ipam_held_from_status(const struct service *s, struct arena *a)
{
    struct ip *ips = arena_calloc(a, s->ingress_count, sizeof(*ips));
    size_t n = 0;

    for (size_t i = 0; i < s->ingress_count; i++) {
        if (str_empty(s->ingress[i].ip))
            continue;
        if (!ip_parse(&ips[n], s->ingress[i].ip))
            ips[n] = (struct ip){0};
        n++;
    }
    return (struct ipam_held){.addrs = ips, .count = n};
}

bool ipam_class_is_ours(const struct service *s, const char *lb_class)
{
    if (s->load_balancer_class == NULL)
        return str_empty(lb_class);
    return str_eq(s->load_balancer_class, lb_class);
}
