/* SPDX-License-Identifier: Apache-2.0 */
/* Parses option values. Each fault names the option, the value and the expected format. */
#include "control_plane/control_plane.h"

#include "base/build.h"
#include "base/mem.h"
#include "heartbeat/fast_detect.h"
#include "model/dns_name.h"
#include "model/object.h"
#include "model/readiness.h"

#include <net/if.h>
#include <string.h>

/* Calls `fn` for each part of a list separated by commas. An empty part is passed too. */
typedef void (*part_fn)(struct control_plane *c, const char *part, struct fault_list *faults);

static void each_part(struct control_plane *c, const char *text, part_fn fn,
                      struct fault_list *faults)
{
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");

        fn(c, arena_strndup(c->words, at, len), faults);
        at += len;
        if (*at == '\0')
            return;
    }
}

bool control_plane_parse_number(uint32_t *ret, const char *text, uint32_t max)
{
    uint64_t v;

    if (!parse_uint(&v, text, 1, max))
        return false;
    *ret = (uint32_t)v;
    return true;
}

size_t control_plane_find_family(const struct control_plane_ips *ips, enum ip_family family)
{
    size_t i = 0;

    while (i < ips->count && ips->items[i].family != family)
        i++;
    return i;
}

bool control_plane_has_ip(const struct control_plane_ips *ips, struct ip ip)
{
    size_t at = control_plane_find_family(ips, ip.family);

    return at < ips->count && ip_eq(ips->items[at], ip);
}

const char *control_plane_family_name(enum ip_family family)
{
    return family == IP_V6 ? "IPv6" : "IPv4";
}

bool control_plane_is_usable(struct ip ip)
{
    static const char *const others[] = {"0.0.0.0/8",   "127.0.0.0/8", "169.254.0.0/16",
                                         "224.0.0.0/3", "::/127",      "fe80::/10",
                                         "ff00::/8"};

    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        struct prefix p;

        if (prefix_parse(&p, others[i]) && prefix_contains(p, ip))
            return false;
    }
    return true;
}

static void take_ip(struct control_plane *c, const char *text, struct fault_list *faults)
{
    struct ip ip;

    if (!ip_parse(&ip, text))
        fault_add(faults, NULL, "ADDRESS '%s' is not an IP address, such as 192.0.2.10%s", text,
                  strchr(text, '/') != NULL ? "; omit the prefix length"
                                            : "; let a DNS name point to it if you want one");
    else if (!control_plane_is_usable(ip))
        fault_add(faults, NULL, "ADDRESS %s cannot be reached by other hosts", text);
    else if (control_plane_find_family(&c->ips, ip.family) < c->ips.count)
        fault_add(faults, NULL, "ADDRESS %s: there can be one address of each family, and %s is %s",
                  text, ip_format(c->ips.items[control_plane_find_family(&c->ips, ip.family)]).s,
                  control_plane_family_name(ip.family));
    else
        c->ips.items[c->ips.count++] = ip;
}

void control_plane_take_ips(struct control_plane *c, const char *text, struct fault_list *faults)
{
    each_part(c, text, take_ip, faults);
}

/* Finds or adds the node with that name. Returns NULL if there are too many nodes. */
static struct control_plane_node *node_named(struct control_plane *c, const char *name)
{
    for (size_t i = 0; i < c->node_count; i++) {
        if (str_eq(c->nodes[i].name, name))
            return &c->nodes[i];
    }
    if (c->node_count == CONTROL_PLANE_NODES_MAX)
        return NULL;
    c->nodes[c->node_count] = (struct control_plane_node){.name = name};
    return &c->nodes[c->node_count++];
}

const struct control_plane_node *control_plane_node_with(const struct control_plane *c,
                                                         struct ip ip)
{
    for (size_t i = 0; i < c->node_count; i++) {
        if (control_plane_has_ip(&c->nodes[i].ips, ip))
            return &c->nodes[i];
    }
    return NULL;
}

static void take_node_ip(struct control_plane *c, const char *name, struct ip ip,
                         struct fault_list *faults)
{
    const struct control_plane_node *other = control_plane_node_with(c, ip);
    struct control_plane_node *node = node_named(c, name);

    if (other != NULL)
        fault_add(faults, NULL, "--nodes: %s and %s have the same address %s", other->name, name,
                  ip_format(ip).s);
    else if (node == NULL)
        fault_add(faults, NULL, "--nodes: more than %d nodes", CONTROL_PLANE_NODES_MAX);
    else if (control_plane_find_family(&node->ips, ip.family) < node->ips.count)
        fault_add(faults, NULL, "--nodes: %s has two %s addresses, %s and %s", name,
                  control_plane_family_name(ip.family),
                  ip_format(node->ips.items[control_plane_find_family(&node->ips, ip.family)]).s,
                  ip_format(ip).s);
    else
        node->ips.items[node->ips.count++] = ip;
}

static void take_node(struct control_plane *c, const char *text, struct fault_list *faults)
{
    const char *equals = strchr(text, '=');
    const char *name = arena_strndup(c->words, text, strcspn(text, "="));
    struct ip ip;

    if (equals == NULL)
        fault_add(faults, NULL, "--nodes: '%s' must be NAME=ADDRESS, such as cp1=192.0.2.1", text);
    else if (!dns_is_subdomain(name, strlen(name)))
        fault_add(
            faults, NULL,
            "--nodes: '%s' is not a node name; use lowercase letters, digits, '-' and '.', as "
            "in `kubectl get nodes`",
            name);
    else if (!ip_parse(&ip, equals + 1) || !control_plane_is_usable(ip))
        fault_add(
            faults, NULL,
            "--nodes: %s: '%s' is not the IP address of a host; the form is NAME=ADDRESS, such as "
            "cp1=192.0.2.1",
            name, equals + 1);
    else
        take_node_ip(c, name, ip, faults);
}

static void take_port(struct control_plane *c, const char *text, struct fault_list *faults)
{
    const char *colon = strchr(text, ':');
    CLEANUP(xfreep) char *first = xstrndup(text, strcspn(text, ":"));
    uint32_t port, target;

    if (!control_plane_parse_number(&port, first, UINT16_MAX) ||
        !control_plane_parse_number(&target, colon != NULL ? colon + 1 : first, UINT16_MAX)) {
        fault_add(
            faults, NULL,
            "--port: '%s' is not a port, such as 6443, or 443:6443 for port 443 of the address",
            text);
        return;
    }
    for (size_t i = 0; i < c->port_count; i++) {
        if (c->ports[i].port == port) {
            fault_add(faults, NULL, "--port: %u is given twice", port);
            return;
        }
    }
    if (c->port_count == CONTROL_PLANE_PORTS_MAX)
        fault_add(faults, NULL, "--port: more than %d ports", CONTROL_PLANE_PORTS_MAX);
    else
        c->ports[c->port_count++] = (struct control_plane_port){(uint16_t)port, (uint16_t)target};
}

void control_plane_take_nodes(struct control_plane *c, const char *text, struct fault_list *faults)
{
    each_part(c, text, take_node, faults);
}

void control_plane_take_hosts(struct control_plane *c, const char *text, struct fault_list *faults)
{
    CLEANUP(fault_list_done) struct fault_list of_hosts = {0};

    if (c->node_count == 0) {
        fault_add(faults, NULL, "--hosts needs --nodes, the nodes that run an API server");
        return;
    }
    c->servers = arena_memdup(c->words, c->nodes, c->node_count * sizeof(*c->nodes));
    c->server_count = c->node_count;
    c->node_count = 0;
    c->shares = c->is_systemd = true;
    each_part(c, text, take_node, &of_hosts);
    for (size_t i = 0; i < of_hosts.count; i++)
        fault_add(faults, NULL, "--hosts%s", of_hosts.items[i].message + strlen("--nodes"));
}

void control_plane_take_ports(struct control_plane *c, const char *text, struct fault_list *faults)
{
    c->has_port_option = true;
    each_part(c, text, take_port, faults);
}

bool control_plane_is_plain(const char *text)
{
    return *text != '\0' && strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                         "0123456789-_.:/@+,=%") == strlen(text);
}

bool control_plane_is_interface(const char *text)
{
    return control_plane_is_plain(text) && strlen(text) < IFNAMSIZ && strpbrk(text, "/,%") == NULL;
}

void control_plane_add_path(struct text *t, const char *option, const char *path)
{
    const char *quote = control_plane_is_plain(path) ? "" : "'";

    text_printf(t, " %s%s", option, quote);
    for (const char *at = path; *at != '\0'; at++) {
        if (*at == '\'')
            text_add(t, "'\\''");
        else
            text_add_n(t, str_control(at) != 0 ? "?" : at, 1);
    }
    text_add(t, quote);
}

bool control_plane_has_layer2(const struct control_plane *c)
{
    return c->router_count == 0 || c->interface_count > 0 || c->keeps_layer2;
}

const char *control_plane_folder(const struct control_plane *c)
{
    return c->folder != NULL ? c->folder : c->is_systemd ? "/etc" : "/etc/kubernetes";
}

void control_plane_take_interface(struct control_plane *c, const char *text,
                                  struct fault_list *faults)
{
    if (!control_plane_is_interface(text))
        fault_add(faults, NULL, "--interface: '%s' is not an interface name, such as eth0", text);
    else if (c->interface_count == CONTROL_PLANE_INTERFACES_MAX)
        fault_add(faults, NULL, "--interface: more than %d", CONTROL_PLANE_INTERFACES_MAX);
    else
        c->interfaces[c->interface_count++] = text;
}

void control_plane_take_router(struct control_plane *c, const char *text, struct fault_list *faults)
{
    const char *at = strchr(text, '@');
    CLEANUP(xfreep) char *asn = xstrndup(text, strcspn(text, "@"));
    struct control_plane_router router = {0};

    if (at == NULL || !control_plane_parse_number(&router.asn, asn, UINT32_MAX) ||
        !ip_parse(&router.ip, at + 1)) {
        fault_add(faults, NULL,
                  "--bgp-peer: '%s' must be ASN@ADDRESS, the AS number and the address of the "
                  "router, such as 64512@192.0.2.254",
                  text);
        return;
    }
    for (size_t i = 0; i < c->router_count; i++) {
        if (ip_eq(c->routers[i].ip, router.ip)) {
            fault_add(faults, NULL, "--bgp-peer: %s is given twice", at + 1);
            return;
        }
    }
    if (c->router_count == CONTROL_PLANE_ROUTERS_MAX)
        fault_add(faults, NULL, "--bgp-peer: more than %d routers", CONTROL_PLANE_ROUTERS_MAX);
    else
        c->routers[c->router_count++] = router;
}

void control_plane_take_local_as(struct control_plane *c, const char *text,
                                 struct fault_list *faults)
{
    if (!control_plane_parse_number(&c->local_as, text, UINT32_MAX))
        fault_add(faults, NULL, "--local-as: '%s' is not an AS number, such as 64512", text);
}

/* Returns true if both values are valid as probe annotations of a Service. */
static bool is_readable(const char *probe, const char *interval)
{
    struct label annotations[] = {{ANNOTATION_PROBE, probe}, {ANNOTATION_PROBE_INTERVAL, interval}};
    const struct object service = {
        .meta = {.annotations = {.items = annotations, .count = ARRAY_SIZE(annotations)}}};
    CLEANUP(err_done) struct err err = {0};
    struct readiness_probe p;

    return readiness_probe_of(&p, &service, &err) > 0;
}

void control_plane_take_probe(struct control_plane *c, const char *text, struct fault_list *faults)
{
    if (!control_plane_is_plain(text) || !is_readable(text, CONTROL_PLANE_PROBE_INTERVAL))
        fault_add(faults, NULL,
                  "--probe: '%s' must be https:PORT/PATH, http:PORT/PATH or tcp:PORT, such as "
                  "https:6443/readyz",
                  text);
    c->probe = text;
}

void control_plane_take_interval(struct control_plane *c, const char *text,
                                 struct fault_list *faults)
{
    if (!is_readable("tcp:6443", text))
        fault_add(faults, NULL,
                  "--probe-interval: '%s' is not a duration from 50ms to 1h, such as 200ms", text);
    c->probe_interval = text;
}

void control_plane_take_fast_detect(struct control_plane *c, const char *text,
                                    struct fault_list *faults)
{
    CLEANUP(err_done) struct err err = {0};
    struct fast_detect fast;

    if (fast_detect_parse(&fast, text, &err) < 0)
        fault_add(
            faults, NULL,
            "--fast-detect: '%s' must be INTERVALxCOUNT, such as 50msx3, with 1ms to 10s and 1 "
            "to 100",
            text);
    c->fast_detect = text;
}

void control_plane_take_gossip_port(struct control_plane *c, const char *text,
                                    struct fault_list *faults)
{
    uint32_t port;

    if (!control_plane_parse_number(&port, text, UINT16_MAX - 1))
        fault_add(faults, NULL, "--gossip-port: '%s' is not a port below 65535, such as 7956",
                  text);
    else
        c->gossip_port = (uint16_t)port;
}

void control_plane_take_image(struct control_plane *c, const char *text, struct fault_list *faults)
{
    if (!control_plane_is_plain(text))
        fault_add(faults, NULL, "--image: '%s' is not an image name, such as registry.example/%s",
                  text, build_image());
    c->image = text;
}
