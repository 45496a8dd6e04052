/* SPDX-License-Identifier: Apache-2.0 */
/* The same files serve every node. */
#include "control_plane/control_plane.h"

#include "base/build.h"
#include "base/mem.h"
#include "model/yaml_print.h"
#include "plan/plan.h"

#include <string.h>

#define NAME CONTROL_PLANE_NAME
#define SERVICE_NAMESPACE CONTROL_PLANE_NAMESPACE
#define SOCKET_FOLDER "/run/steellb"
#define TALOS_FOLDER "/var/lib/steellb" /* Talos writes files below /var only */
#define SYSTEM_NODE_CRITICAL 2000001000 /* value of that PriorityClass */

/* --- the command line of `steellb run` --- */

static void add_peers(struct text *t, const struct control_plane *c)
{
    /* The gossip uses one family, that of the first address. */
    for (size_t i = 0; i < c->node_count; i++) {
        const struct control_plane_ips *ips = &c->nodes[i].ips;
        struct ip ip = ips->items[0];

        if (ips->count > 1 && ip.family != c->ips.items[0].family)
            ip = ips->items[1];
        text_printf(t, "%s%s:%d", i > 0 ? "," : "", ip_format_host(ip).s, c->gossip_port);
    }
}

/* The options that do not depend on where files are. */
static json_t *run_options(const struct control_plane *c)
{
    CLEANUP(text_done) struct text peers = {0};
    json_t *options;

    add_peers(&peers, c);
    options =
        json_pack("[s+, s+, s, s]", "--peers=", text_str(&peers), "--fast-detect=", c->fast_detect,
                  c->shares ? "--forward=all" : "--forward=local", "--respawn");
    if (c->firewall_accepts)
        json_array_append_new(options, json_string("--firewall-accepts"));
    if (c->refresh_s != 0)
        json_array_append_new(options, json_sprintf("--gratuitous-arp-interval=%u", c->refresh_s));
    return options;
}

/* --- the folder of manifests --- */

static json_t *object(const char *version, const char *kind, const char *namespace,
                      const char *name, json_t *spec)
{
    json_t *o = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", version, "kind", kind, "metadata",
                          "name", name);

    if (namespace != NULL)
        json_object_set_new(json_object_get(o, "metadata"), "namespace", json_string(namespace));
    if (spec != NULL)
        json_object_set_new(o, "spec", spec);
    return o;
}

static json_t *metallb(const char *kind, const char *name, json_t *spec)
{
    return object(str_eq(kind, "BGPPeer") ? "metallb.io/v1beta2" : "metallb.io/v1beta1", kind,
                  DEFAULT_NAMESPACE, name, spec);
}

static void add_take(struct text *t, json_t *doc)
{
    text_add(t, "---\n");
    yaml_print(t, doc);
    json_decref(doc);
}

static void add_pool(struct text *t, const struct control_plane *c)
{
    json_t *addresses = json_array();

    for (size_t i = 0; i < c->ips.count; i++) {
        struct prefix p = prefix_of(c->ips.items[i], ip_bits(c->ips.items[i].family));

        json_array_append_new(addresses, json_string(prefix_format(p).s));
    }
    add_take(t, metallb("IPAddressPool", NAME, json_pack("{s:o}", "addresses", addresses)));
}

/* The labels that select one node. Its name may be too long for a value. */
static json_t *labels_of(const struct control_plane *c, size_t i)
{
    enum { VALUE_MAX = 63 };
    const char *name = c->nodes[i].name;

    return json_pack("{s:o}", "kubernetes.io/hostname",
                     strlen(name) <= VALUE_MAX ? json_string(name)
                                               : json_sprintf("Node-%zu", i + 1));
}

static void add_node(struct text *t, const struct control_plane *c, size_t i)
{
    json_t *node = object("v1", "Node", NULL, c->nodes[i].name, NULL);

    if (c->binds_source)
        json_object_set_new(json_object_get(node, "metadata"), "labels", labels_of(c, i));
    add_take(t, node);
}

/* A copy of a BGPPeer for one node, with that node's address as the source. */
static void add_peer_of(struct text *t, const struct control_plane *c, size_t i, const char *router,
                        enum ip_family family, const json_t *common)
{
    const struct control_plane_node *n = &c->nodes[i];
    CLEANUP(xfreep) char *name = xasprintf("%s-node-%zu", router, i + 1);
    size_t at = control_plane_find_family(&n->ips, family);
    json_t *spec = json_deep_copy(common);

    if (at < n->ips.count)
        json_object_set_new(spec, "sourceAddress", json_string(ip_format(n->ips.items[at]).s));
    json_object_set_new(spec, "nodeSelectors",
                        json_pack("[{s:o}]", "matchLabels", labels_of(c, i)));
    add_take(t, metallb("BGPPeer", name, spec));
}

static void add_router(struct text *t, const struct control_plane *c, size_t i)
{
    const struct control_plane_router *r = &c->routers[i];
    CLEANUP(xfreep) char *name = xasprintf("router-%zu", i + 1);
    json_t *spec = json_pack("{s:I, s:s*, s:s*}", "myASN", (json_int_t)c->local_as, "interface",
                             r->interface, "password", r->password);

    if (r->interface == NULL)
        json_object_set_new(spec, "peerAddress", json_string(ip_format(r->ip).s));
    if (r->asn != 0)
        json_object_set_new(spec, "peerASN", json_integer(r->asn));
    else
        json_object_set_new(spec, "dynamicASN", json_string("external"));
    if (r->port != 0)
        json_object_set_new(spec, "peerPort", json_integer(r->port));
    if (r->is_multihop && r->asn != c->local_as)
        json_object_set_new(spec, "ebgpMultiHop", json_true());
    if (c->hold_s != 0) {
        json_object_set_new(spec, "holdTime", json_sprintf("%us", c->hold_s));
        json_object_set_new(spec, "keepaliveTime", json_sprintf("%us", c->keepalive_s));
    }
    if (r->bfd.multiplier != 0) {
        json_object_set_new(spec, "bfdProfile", json_string(name));
        add_take(t, metallb("BFDProfile", name,
                            json_pack("{s:i, s:i, s:i}", "receiveInterval", (int)r->bfd.receive_ms,
                                      "transmitInterval", (int)r->bfd.transmit_ms,
                                      "detectMultiplier", (int)r->bfd.multiplier)));
    }
    if (!c->binds_source || r->interface != NULL) {
        add_take(t, metallb("BGPPeer", name, spec));
        return;
    }
    for (size_t n = 0; n < c->node_count; n++)
        add_peer_of(t, c, n, name, r->ip.family, spec);
    json_decref(spec);
}

static void add_advertisements(struct text *t, const struct control_plane *c)
{
    json_t *spec = json_pack("{s:[s]}", "ipAddressPools", NAME);

    if (control_plane_has_layer2(c)) {
        json_t *l2 = json_copy(spec), *interfaces = json_array();

        for (size_t i = 0; i < c->interface_count; i++)
            json_array_append_new(interfaces, json_string(c->interfaces[i]));
        if (c->interface_count > 0)
            json_object_set(l2, "interfaces", interfaces);
        json_decref(interfaces);
        add_take(t, metallb("L2Advertisement", NAME, l2));
    }
    for (size_t i = 0; i < c->router_count; i++)
        add_router(t, c, i);
    if (c->router_count > 0)
        add_take(t, metallb("BGPAdvertisement", NAME, json_incref(spec)));
    json_decref(spec);
}

/* Service and EndpointSlice match by these names. */
static json_t *ports(const struct control_plane *c, bool of_service)
{
    json_t *list = json_array();

    for (size_t i = 0; i < c->port_count; i++) {
        const struct control_plane_port *p = &c->ports[i];
        CLEANUP(xfreep) char *name = i == 0 ? xstrdup("https") : xasprintf("port-%d", p->port);
        json_t *port = json_pack("{s:s, s:i, s:s}", "name", name, "port",
                                 of_service ? p->port : p->target, "protocol", "TCP");

        if (of_service && p->target != p->port)
            json_object_set_new(port, "targetPort", json_integer(p->target));
        json_array_append_new(list, port);
    }
    return list;
}

static void set_addresses(json_t *service, const struct control_plane *c)
{
    json_t *spec = json_object_get(service, "spec"), *families = json_array();

    for (size_t i = 0; i < c->ips.count; i++)
        json_array_append_new(families,
                              json_string(c->ips.items[i].family == IP_V6 ? "IPv6" : "IPv4"));
    json_object_set_new(spec, "ipFamilies", families);
    json_object_set_new(spec, "ipFamilyPolicy",
                        json_string(c->ips.count > 1 ? "RequireDualStack" : "SingleStack"));
    if (c->ips.count > 1) { /* spec.loadBalancerIP holds only one address */
        CLEANUP(text_done) struct text both = {0};

        text_add_ip_field(&both, c->ips.items, c->ips.count);
        json_object_set_new(json_object_get(json_object_get(service, "metadata"), "annotations"),
                            "metallb.io/" ANNOTATION_IPS, json_string(text_str(&both)));
    } else {
        json_object_set_new(spec, "loadBalancerIP", json_string(ip_format(c->ips.items[0]).s));
    }
}

static void add_service(struct text *t, const struct control_plane *c)
{
    CLEANUP(xfreep)
    char *probe =
        c->probe != NULL ? xstrdup(c->probe) : xasprintf("https:%d/readyz", c->ports[0].target);
    json_t *spec = json_pack("{s:s, s:s, s:o}", "type", "LoadBalancer", "externalTrafficPolicy",
                             c->server_count > 0 ? "Cluster" : "Local", "ports", ports(c, true));
    json_t *service = object("v1", "Service", SERVICE_NAMESPACE, NAME, spec);

    json_object_set_new(json_object_get(service, "metadata"), "annotations",
                        json_pack("{s:s, s:s, s:s*}", ANNOTATION_PROBE, probe,
                                  ANNOTATION_PROBE_INTERVAL, c->probe_interval,
                                  ANNOTATION_PROBE_CREDENTIALS, control_plane_credentials(c)));
    set_addresses(service, c);
    add_take(t, service);
}

static void add_slice(struct text *t, const struct control_plane *c, enum ip_family family)
{
    const char *type = family == IP_V6 ? "IPv6" : "IPv4";
    json_t *endpoints = json_array();
    json_t *slice = object("discovery.k8s.io/v1", "EndpointSlice", SERVICE_NAMESPACE,
                           family == IP_V6 ? NAME "-ipv6" : NAME "-ipv4", NULL);

    for (size_t i = 0; i < (c->server_count > 0 ? c->server_count : c->node_count); i++) {
        const struct control_plane_node *n = c->server_count > 0 ? &c->servers[i] : &c->nodes[i];
        const char *node = c->server_count > 0 ? NULL : n->name;

        for (size_t k = 0; k < n->ips.count; k++) {
            if (n->ips.items[k].family == family)
                json_array_append_new(endpoints, json_pack("{s:[s], s:s*, s:{s:b}}", "addresses",
                                                           ip_format(n->ips.items[k]).s, "nodeName",
                                                           node, "conditions", "ready", true));
        }
    }
    json_object_set_new(json_object_get(slice, "metadata"), "labels",
                        json_pack("{s:s}", "kubernetes.io/service-name", NAME));
    json_object_set_new(slice, "addressType", json_string(type));
    json_object_set_new(slice, "ports", ports(c, false));
    json_object_set_new(slice, "endpoints", endpoints);
    add_take(t, slice);
}

static void add_head(struct text *t, const struct control_plane *c)
{
    text_add(t, "# The same on every control-plane node. Made by:\n# ");
    control_plane_add_command(t, c);
    text_add(t, "\n");
}

void control_plane_add_manifests(struct text *t, const struct control_plane *c)
{
    add_head(t, c);
    for (size_t i = 0; i < c->node_count; i++)
        add_node(t, c, i);
    add_pool(t, c);
    add_advertisements(t, c);
    add_service(t, c);
    for (size_t i = 0; i < c->ips.count; i++)
        add_slice(t, c, c->ips.items[i].family);
}

/* --- the static Pod --- */

static json_t *arguments(const struct control_plane *c, const char *folder)
{
    json_t *args = json_pack("[s, s+, s, s+]", "run", "--file=", folder, "--node-name=$(NODE_NAME)",
                             "--control-socket=", CONTROL_PLANE_SOCKET);
    CLEANUP(xfreep) char *secret = xasprintf("--secret-file=%s/secret", folder);
    json_t *options = run_options(c);

    json_array_append_new(args, json_string(secret));
    json_array_extend(args, options);
    json_decref(options);
    return args;
}

static json_t *container(const struct control_plane *c, const char *folder)
{
    json_t *o = json_pack("{s:s, s:s, s:[s], s:o}", "name", "steellb", "image", c->image, "command",
                          "/steellb", "args", arguments(c, folder));

    json_object_set_new(o, "env",
                        json_pack("[{s:s, s:{s:{s:s}}}]", "name", "NODE_NAME", "valueFrom",
                                  "fieldRef", "fieldPath", "spec.nodeName"));
    /* NET_RAW for ARP and Neighbor Discovery, NET_ADMIN to forward connections, SYS_NICE for the
     * priority that heartbeats need. */
    json_object_set_new(o, "securityContext",
                        json_pack("{s:i, s:b, s:b, s:{s:[s], s:[s, s, s]}}", "runAsUser", 0,
                                  "allowPrivilegeEscalation", false, "readOnlyRootFilesystem", true,
                                  "capabilities", "drop", "ALL", "add", "NET_ADMIN", "NET_RAW",
                                  "SYS_NICE"));
    /* Without a CPU request, the Pod gets almost no CPU time under contention, for example while
     * API servers start, and heartbeats would be late. */
    json_object_set_new(o, "resources",
                        json_pack("{s:{s:s, s:s}}", "requests", "cpu", "100m", "memory", "16Mi"));
    json_object_set_new(o, "volumeMounts",
                        json_pack("[{s:s, s:s, s:b}, {s:s, s:s}]", "name", "manifests", "mountPath",
                                  folder, "readOnly", true, "name", "run", "mountPath",
                                  SOCKET_FOLDER));
    return o;
}

/* Folders, since renewal replaces the files. They may not exist yet. */
static void mount_credentials(json_t *spec, const struct control_plane *c, const char *manifests)
{
    json_t *first = json_array_get(json_object_get(spec, "containers"), 0);
    const char *folder;

    for (size_t i = 0; (folder = control_plane_credentials_folder(c, i)) != NULL; i++) {
        const char *name = i == 0 ? "credentials" : "credentials-key";

        if (str_eq(folder, manifests) || str_eq(folder, SOCKET_FOLDER))
            continue;
        json_array_append_new(
            json_object_get(first, "volumeMounts"),
            json_pack("{s:s, s:s, s:b}", "name", name, "mountPath", folder, "readOnly", true));
        json_array_append_new(json_object_get(spec, "volumes"),
                              json_pack("{s:s, s:{s:s, s:s}}", "name", name, "hostPath", "path",
                                        folder, "type", "DirectoryOrCreate"));
    }
}

static json_t *pod(const struct control_plane *c, const char *folder)
{
    json_t *volumes = json_pack("[{s:s, s:{s:s, s:s}}, {s:s, s:{s:s, s:s}}]", "name", "manifests",
                                "hostPath", "path", folder, "type", "Directory", "name", "run",
                                "hostPath", "path", SOCKET_FOLDER, "type", "DirectoryOrCreate");
    json_t *spec =
        json_pack("{s:b, s:s, s:i, s:{s:{s:s}}, s:[o], s:o}", "hostNetwork", true,
                  "priorityClassName", "system-node-critical", "priority", SYSTEM_NODE_CRITICAL,
                  "securityContext", "seccompProfile", "type", "RuntimeDefault", "containers",
                  container(c, folder), "volumes", volumes);
    json_t *o = object("v1", "Pod", SERVICE_NAMESPACE, "steellb-" NAME, spec);

    /* SELinux denies nftables and the host's folders to container_t. Talos has a policy of its own,
     * without this type. */
    if (!c->is_talos)
        json_object_set_new(json_object_get(spec, "securityContext"), "seLinuxOptions",
                            json_pack("{s:s}", "type", "spc_t"));
    mount_credentials(spec, c, folder);
    json_object_set_new(json_object_get(o, "metadata"), "labels",
                        json_pack("{s:s, s:s}", "app.kubernetes.io/name", "steellb",
                                  "app.kubernetes.io/component", NAME));
    return o;
}

void control_plane_add_pod(struct text *t, const struct control_plane *c, const char *folder)
{
    json_t *o = pod(c, folder);

    add_head(t, c);
    yaml_print(t, o);
    json_decref(o);
}

/* --- the patch for Talos --- */

static json_t *talos_file(const char *name, mode_t mode, const char *content)
{
    CLEANUP(xfreep) char *path = xasprintf(TALOS_FOLDER "/%s", name);

    return json_pack("{s:s, s:i, s:s, s:s}", "path", path, "permissions", (int)mode, "op", "create",
                     "content", content);
}

/* On Talos the kubelet runs in a container and cannot see the host folders. Omit the hostPath type
 * so that it does not check them; the container runtime creates the missing one. */
static json_t *talos_pod(const struct control_plane *c)
{
    json_t *o = pod(c, TALOS_FOLDER), *volume;
    size_t i;

    json_array_foreach(json_object_get(json_object_get(o, "spec"), "volumes"), i, volume)
        json_object_del(json_object_get(volume, "hostPath"), "type");
    return o;
}

/* Talos writes machine.files only when it boots. Without --mode=staged, some releases reboot at
 * once, and others start the Pod without its files. */
static void add_talos_steps(struct text *t, const struct control_plane *c)
{
    text_add(
        t,
        "#\n# Save this as steellb.yaml. In a cluster that exists, change one node at a time. Each\n"
        "# node reboots; go on only when the cluster is healthy again:\n");
    for (size_t i = 0; i < c->node_count; i++) {
        const struct ip_text ip = ip_format(c->nodes[i].ips.items[0]);

        text_printf(
            t,
            "#   talosctl patch machineconfig --nodes=%s --mode=staged --patch=@steellb.yaml\n"
            "#   talosctl reboot --nodes=%s\n"
            "#   talosctl health --nodes=%s\n",
            ip.s, ip.s, ip.s);
    }
    text_add(
        t,
        "#\n# A patch appends. If a node has an earlier one, first remove its entries from machine.pods and\n"
        "# machine.files in a copy of the node's configuration, and stage both in one change:\n"
        "# talosctl apply-config --nodes=NODE --mode=staged --file=COPY --config-patch=@steellb.yaml\n");
}

void control_plane_add_talos(struct text *t, const struct control_plane *c, const char *secret)
{
    CLEANUP(text_done) struct text manifests = {0};
    json_t *patch;

    control_plane_add_manifests(&manifests, c);
    patch = json_pack("{s:{s:[o, o], s:[o]}}", "machine", "files",
                      talos_file("control-plane.yaml", 0600, text_str(&manifests)),
                      talos_file("secret", 0600, secret), "pods", talos_pod(c));
    add_head(t, c);
    if (c->from == NULL) /* it has steps of its own */
        add_talos_steps(t, c);
    yaml_print(t, patch);
    json_decref(patch);
}

/* --- the options of the unit --- */

void control_plane_add_unit_options(struct text *t, const struct control_plane *c)
{
    json_t *options = run_options(c);

    add_head(t, c);
    text_add(t, "\n# Name of this machine in the manifests. The default is the host name.\n"
                "#NODE_NAME=");
    text_add(t, c->nodes[0].name);
    text_add(t, "\n\n# Options of `steellb run`; see steellb-run(1).\nSTEELLB_OPTIONS=\"");
    for (size_t i = 0; i < json_array_size(options); i++)
        text_printf(t, "%s%s", i > 0 ? " " : "", json_string_value(json_array_get(options, i)));
    text_add(t, "\"\n");
    json_decref(options);
}

/* --- the command that makes them --- */

static void add_nodes(struct text *t, const char *option, const struct control_plane_node *nodes,
                      size_t count)
{
    const char *before = option;

    if (count == 0)
        text_printf(t, "%sNAME=ADDRESS,...", option);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < nodes[i].ips.count; k++) {
            text_printf(t, "%s%s=%s", before, nodes[i].name, ip_format(nodes[i].ips.items[k]).s);
            before = ",";
        }
    }
}

static void add_ports(struct text *t, const struct control_plane *c)
{
    const struct control_plane_port *first = &c->ports[0];

    if (c->port_count == 1 && first->port == CONTROL_PLANE_PORT && first->target == first->port &&
        !(c->needs_from && c->has_port_option))
        return;
    for (size_t i = 0; i < c->port_count; i++) {
        const struct control_plane_port *p = &c->ports[i];

        text_printf(t, "%s%d", i > 0 ? "," : " --port=", p->port);
        if (p->target != p->port)
            text_printf(t, ":%d", p->target);
    }
}

static void add_network(struct text *t, const struct control_plane *c)
{
    for (size_t i = 0; i < c->interface_count; i++)
        text_printf(t, " --interface=%s", c->interfaces[i]);
    for (size_t i = 0; i < c->router_count; i++) {
        if (c->routers[i].interface == NULL)
            text_printf(t, " --bgp-peer=%u@%s", c->routers[i].asn, ip_format(c->routers[i].ip).s);
    }
    if (c->local_as != 0)
        text_printf(t, " --local-as=%u", c->local_as);
}

static void add_unless(struct text *t, const char *option, const char *value, const char *preset)
{
    if (value != NULL && !str_eq(value, preset))
        text_printf(t, " --%s=%s", option, value);
}

void control_plane_add_command(struct text *t, const struct control_plane *c)
{
    text_add(t, "steellb control-plane ");
    text_add_ip_field(t, c->ips.items, c->ips.count);
    if (c->needs_from)
        control_plane_add_path(t, "--from=", c->from);
    if (c->server_count > 0)
        add_nodes(t, " --nodes=", c->servers, c->server_count);
    add_nodes(t, c->server_count > 0 ? " --hosts=" : " --nodes=", c->nodes, c->node_count);
    add_ports(t, c);
    if (c->shares)
        text_add(t, " --all");
    if (c->firewall_accepts)
        text_add(t, " --firewall-accepts");
    add_network(t, c);
    add_unless(t, "probe", c->probe, NULL);
    add_unless(t, "probe-interval", c->probe_interval, CONTROL_PLANE_PROBE_INTERVAL);
    add_unless(t, "probe-credentials", c->credentials, NULL);
    add_unless(t, "fast-detect", c->fast_detect, CONTROL_PLANE_FAST_DETECT);
    if (c->gossip_port != CONTROL_PLANE_GOSSIP_PORT)
        text_printf(t, " --gossip-port=%d", c->gossip_port);
    add_unless(t, "image", c->image, build_image());
    if (c->is_systemd)
        text_add(t, " --systemd");
    if (c->is_talos)
        text_add(t, " --talos");
}
