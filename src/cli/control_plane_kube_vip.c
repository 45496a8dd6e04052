/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the manifest of kube-vip, a static Pod or a DaemonSet, whose environment variables have its
 * configuration. In this order: variables without an option, the manifest, the options.
 */
#include "cli/control_plane_change.h"

#include "base/mem.h"
#include "cli/cli.h"
#include "manifest/manifest_documents.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- variables without an option --- */

#define BY_SPEAKER                                                                                 \
    "for Services; see docs/install.md for SteelLB in the cluster, and install it first"
#define NO_LEASE "not needed: the nodes agree by gossip, and --fast-detect says when one is dead"
#define NO_INTERFACE_ADDRESS "not needed: the address belongs to no interface"
#define IN_PEER(field) "write " field " into the BGPPeers of control-plane.yaml"
#define NOTHING "no equivalent"

static const struct change_reason others[] = {
    {"svc_enable", BY_SPEAKER},
    {"svc_*", BY_SPEAKER},
    {"lb_class*", BY_SPEAKER},
    {"vip_servicesinterface", BY_SPEAKER},
    {"enable_service_security", BY_SPEAKER},
    {"disable_service_updates", BY_SPEAKER},
    {"enable_endpoints", BY_SPEAKER},
    {"vip_leaderelection", NO_LEASE},
    {"vip_lease*", NO_LEASE},
    {"vip_renewdeadline", NO_LEASE},
    {"vip_retryperiod", NO_LEASE},
    {"vip_startleader", NO_LEASE},
    {"vip_singlenode", NO_LEASE},
    {"cp_namespace", NO_LEASE},
    {"cp_detect", "not needed: no API server is asked for anything but its health"},
    {"k8s_config_file", "not needed: no API server is asked for anything but its health"},
    {"kubernetes_addr", "not needed: no API server is asked for anything but its health"},
    {"vip_cidr", NO_INTERFACE_ADDRESS},
    {"vip_subnet", NO_INTERFACE_ADDRESS},
    {"vip_interfaceloglobal", NO_INTERFACE_ADDRESS},
    {"bgp_attach*", NO_INTERFACE_ADDRESS},
    {"lb_port", "not needed: connections go to the port of the API server"},
    {"lb_fwdmethod", "not needed: connections are forwarded by nftables"},
    {"iptables_backend", "not needed: connections are forwarded by nftables"},
    {"vip_arpRate", "add --gratuitous-arp-interval=SECONDS to the arguments of the Pod"},
    {"prometheus_server", "add --metrics-listen=ADDRESS to the arguments of the Pod"},
    {"vip_loglevel", "add --log-level=LEVEL to the arguments of the Pod"},
    {"control_plane_health_check*",
     "see --probe and --probe-interval; the certificate is not verified"},
    {"bgp_routerid", IN_PEER("routerID")},
    {"bgp_peerpass", IN_PEER("password")},
    {"bgp_multihop", IN_PEER("ebgpMultiHop: true")},
    {"bgp_sourceip", IN_PEER("sourceAddress")},
    {"bgp_hold_time", IN_PEER("holdTime")},
    {"bgp_keepalive_interval", IN_PEER("keepaliveTime")},
    {"bgp_sourceif", "not needed: routes decide from which interface a router is reached"},
    {"bgp_routerinterface", "not needed: the router ID is an address of the node"},
    {"mpbgp_*", "not needed: the next hop of IPv6 routes is an address of the node"},
    {"enable_node_labeling", "`steellb status` shows which node has the address"},
    {"backend_health_check_interval", "see --probe-interval"},
};

/* Variables that are converted to options, and the per-node vip_nodename. */
static const char *const taken[] = {
    "address",    "vip_address", "port",         "vip_interface", "vip_arp",
    "cp_enable",  "bgp_enable",  "bgp_as",       "bgp_peers",     "bgp_peeraddress",
    "bgp_peeras", "lb_enable",   "vip_nodename",
};

static const char *why_not(const char *name)
{
    const char *text = change_reason_of(others, ARRAY_SIZE(others), name);

    for (size_t i = 0; i < ARRAY_SIZE(taken); i++) {
        if (str_eq(taken[i], name))
            return NULL;
    }
    return text != NULL ? text : NOTHING;
}

/* --- the manifest --- */

struct search {
    json_t *env; /* of the container, owned; NULL: not found */
    char *name;  /* of a DaemonSet, owned; NULL for a Pod */
};

static void search_done(struct search *s)
{
    json_decref(s->env);
    free(s->name);
}

static json_t *env_in(const json_t *pod_spec)
{
    const json_t *containers = json_object_get(pod_spec, "containers"), *container;
    size_t i;

    json_array_foreach(containers, i, container)
    {
        const char *image = json_string_value(json_object_get(container, "image"));

        if (image != NULL && strstr(image, "kube-vip") != NULL &&
            json_is_array(json_object_get(container, "env")))
            return json_object_get(container, "env");
    }
    return NULL;
}

static int search_in(void *arg, json_t *doc, unsigned line, struct err *err)
{
    struct search *s = arg;
    const json_t *spec = json_object_get(doc, "spec");
    const json_t *template = json_object_get(json_object_get(spec, "template"), "spec");
    json_t *env = env_in(template != NULL ? template : spec);
    const json_t *name = json_object_get(json_object_get(doc, "metadata"), "name");

    (void)line;
    (void)err;
    if (s->env == NULL && env != NULL) {
        s->env = json_incref(env);
        if (template != NULL)
            s->name = xstrdup(json_is_string(name) ? json_string_value(name) : "kube-vip-ds");
    }
    return 0;
}

NODISCARD static int find_env(struct search *ret, struct input_bytes *file, struct err *err)
{
    int r = documents_read_yaml(file, search_in, ret, err);

    if (r == 0 && ret->env == NULL)
        r = err_set(
            err, -ENOENT,
            "--from: %s has no container of kube-vip with variables, and is not a keepalived.conf",
            file->name);
    return r;
}

/* Returns NULL if the variable is unset or empty; kube-vip treats both alike. */
static const char *value_of(const json_t *env, const char *name)
{
    const json_t *item;
    const char *found = NULL;
    size_t i;

    json_array_foreach(env, i, item)
    {
        const char *value = json_string_value(json_object_get(item, "value"));

        if (str_eq(json_string_value(json_object_get(item, "name")), name))
            found = str_empty(value) ? NULL : value;
    }
    return found;
}

/* As Go's strconv.ParseBool. */
static bool is_true(const char *value)
{
    static const char *const words[] = {"1", "t", "T", "true", "TRUE", "True"};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (str_eq(value, words[i]))
            return true;
    }
    return false;
}

static bool is_off(const char *value)
{
    return str_eq(value, "false") || str_eq(value, "0") || str_eq(value, "False");
}

/* --- the options --- */

/* "192.0.2.254:65000:PASSWORD:true" or "[2001:db8::1]:65000"; the last parts may be missing. */
static void take_peer(struct control_plane *c, const char *text, struct change *ch,
                      struct fault_list *faults)
{
    bool in_brackets = text[0] == '[';
    size_t len = strcspn(text, in_brackets ? "]" : ":");
    const char *ip = arena_strndup(c->words, text + in_brackets, len - in_brackets);
    const char *rest = text + len + (in_brackets && text[len] == ']');
    const char *asn = *rest == ':' ? rest + 1 : rest, *password, *hops;

    password = asn + strcspn(asn, ":");
    control_plane_take_router(c, arena_printf(c->words, "%.*s@%s", (int)(password - asn), asn, ip),
                              faults);
    password += *password == ':';
    hops = password + strcspn(password, ":");
    if (hops > password)
        change_add_note(ch, "bgp_peers", "the password of %s: " IN_PEER("password"), ip);
    if (strncmp(hops, ":true", 5) == 0)
        change_add_note(ch, "bgp_peers", "multihop to %s: " IN_PEER("ebgpMultiHop: true"), ip);
}

static void take_bgp(struct control_plane *c, const json_t *env, struct change *ch,
                     struct fault_list *faults)
{
    const char *peers = value_of(env, "bgp_peers"), *peer = value_of(env, "bgp_peeraddress");
    const char *own = value_of(env, "bgp_as"), *asn = value_of(env, "bgp_peeras");

    while (peers != NULL && *peers != '\0') {
        size_t len = strcspn(peers, ",");

        if (len > 0)
            take_peer(c, arena_strndup(c->words, peers, len), ch, faults);
        peers += len + (peers[len] == ',');
    }
    if (peer != NULL) /* 65000 is kube-vip's default for both */
        control_plane_take_router(
            c, arena_printf(c->words, "%s@%s", asn != NULL ? asn : "65000", peer), faults);
    if (c->local_as == 0)
        control_plane_take_local_as(c, own != NULL ? arena_strdup(c->words, own) : "65000", faults);
}

static void take_options(struct control_plane *c, const json_t *env, struct change *ch,
                         struct fault_list *faults)
{
    const char *ip = value_of(env, "address"), *port = value_of(env, "port");
    const char *interface = value_of(env, "vip_interface");
    bool has_bgp = is_true(value_of(env, "bgp_enable")),
         has_arp = is_true(value_of(env, "vip_arp"));

    if (ip == NULL)
        ip = value_of(env, "vip_address");
    if (c->ips.count == 0 && ip != NULL)
        control_plane_take_ips(c, ip, faults);
    if (c->port_count == 0 && port != NULL)
        control_plane_take_ports(c, port, faults);
    if (c->interface_count == 0 && interface != NULL && (has_arp || !has_bgp))
        control_plane_take_interface(c, arena_strdup(c->words, interface), faults);
    if (c->router_count == 0 && has_bgp)
        take_bgp(c, env, ch, faults);
    c->shares |= is_true(value_of(env, "lb_enable"));
}

static void add_notes(const json_t *env, struct change *ch)
{
    const json_t *item;
    size_t i;

    json_array_foreach(env, i, item)
    {
        const char *name = json_string_value(json_object_get(item, "name"));
        const char *value = json_string_value(json_object_get(item, "value"));
        const char *text = name != NULL ? why_not(name) : NULL;

        if (name == NULL || str_eq(name, "vip_nodename"))
            continue;
        if (json_object_get(item, "valueFrom") != NULL)
            change_add_note(ch, name, "its value is not in this file: pass it as an option");
        else if (text != NULL && !str_empty(value) && !is_off(value))
            change_add_note(ch, name, "%s", text);
    }
}

int control_plane_read_kube_vip(struct control_plane *c, struct input_bytes *file,
                                struct change *ret, struct fault_list *faults, struct err *err)
{
    CLEANUP(search_done) struct search s = {0};
    const char *serves;
    int r = find_env(&s, file, err);

    if (r < 0)
        return r;
    /* Early kube-vip releases served only the control plane, and had neither variable. */
    serves = value_of(s.env, "cp_enable");
    if (serves != NULL ? !is_true(serves) : is_true(value_of(s.env, "svc_enable")))
        return err_set(err, -EINVAL,
                       "--from: %s serves Services alone (cp_enable is not true); docs/install.md "
                       "has SteelLB for them",
                       c->from);
    take_options(c, s.env, ret, faults);
    add_notes(s.env, ret);
    ret->settings = "Variables";
    ret->program = "kube-vip";
    if (s.name != NULL)
        ret->ends_all =
            arena_printf(c->words, "kubectl delete daemonset -n kube-system %s", s.name);
    ret->ends_here =
        arena_printf(c->words, "mv %s /root/",
                     c->from[0] == '/' ? c->from : "/etc/kubernetes/manifests/kube-vip.yaml");
    return 0;
}
