/* SPDX-License-Identifier: Apache-2.0 */
/* The meaning of kube-vip's settings. */
#include "control_plane/control_plane_kube_vip.h"

#include "base/mem.h"

#include <errno.h>
#include <string.h>

enum { DEFAULT_LB_PORT = 6443 }; /* of kube-vip, whatever `port` is */

/* --- rules --- */

/* These say nothing about the address, so it is no loss if their value is not in the file. */
static const struct change_rule rules[] = {
    {"vip_leaderelection vip_leasename vip_leaseduration vip_renewdeadline vip_retryperiod "
     "vip_leaseannotations vip_startleader vip_singlenode vip_localpeer vip_addpeerstolb "
     "cp_namespace --leaderElectionType "
     "--etcdCACert --etcdCert --etcdKey --etcdEndpoints",
     CHANGE_NOT_NEEDED, "the nodes agree by gossip, and --fast-detect says when one has failed"},
    {"vip_nodename", CHANGE_NOT_NEEDED, "--nodes has the names"},
    {"cp_detect k8s_config_file kubernetes_addr KUBERNETES_SERVICE_HOST KUBERNETES_SERVICE_PORT "
     "KUBECONFIG HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy",
     CHANGE_NOT_NEEDED, "an API server is asked for nothing but its health"},
    {"vip_cidr vip_subnet vip_interfaceloglobal vip_preserve_on_leadership_loss "
     "bgp_attach_ip_to_interface",
     CHANGE_NOT_NEEDED, "the address is on no interface"},
    {"dns_mode dhcp_mode", CHANGE_NOT_NEEDED, "the address is fixed"},
    {"lb_fwdmethod iptables_backend", CHANGE_NOT_NEEDED, "connections are forwarded by nftables"},
    {"backend_health_check_interval", CHANGE_NOT_NEEDED,
     "each API server is asked whether it is ready; see --probe-interval"},
    {"prometheus_server", CHANGE_NOT_NEEDED,
     "these are the metrics of kube-vip; `steellb run` has its own, with --metrics-listen"},
    {"vip_loglevel health_check_port TZ", CHANGE_NOT_NEEDED, "it concerns the process of kube-vip"},
    {"svc_election svc_leasename svc_namespace lb_class_only lb_class_name lb_class_legacy_handling "
     "vip_servicesinterface enable_service_security disable_service_updates enable_endpoints "
     "enable_endpointslices enable_upnp egress_podcidr egress_servicecidr egress_withnftables "
     "egress_clean EGRESS_CLEAN mirror_dest_interface vip_configmap",
     CHANGE_NOT_NEEDED, "it has no effect but through svc_enable"},
    {"vip_routingtableid vip_routingtabletype vip_routingprotocol vip_cleanroutingtable",
     CHANGE_NOT_NEEDED, "it has no effect but through vip_routingtable"},
    {"zebra_url zebra_version zebra_software_name", CHANGE_NOT_NEEDED,
     "it has no effect but through zebra_enable"},
    {"bgp_routerid bgp_routerinterface", CHANGE_NOT_NEEDED,
     "the router ID is an address of each node"},
    {"mpbgp_nexthop mpbgp_ipv4 mpbgp_ipv6", CHANGE_NOT_NEEDED,
     "the next hop is an address of each node"},
    {"svc_enable", CHANGE_LOST,
     "Services of type LoadBalancer stop answering when kube-vip ends; run "
     "`steellb adopt --from=kube-vip` first, whose steps move them, by BGP together with this address"},
    {"vip_routingtable zebra_enable", CHANGE_LOST,
     "no route is given to a routing daemon of the node; --bgp-peer announces it to the router"},
    {"vip_wireguard", CHANGE_LOST, "there is no WireGuard tunnel"},
    {"vip_ddns", CHANGE_LOST,
     "nothing renews the DHCP lease and the DNS name; reserve the address"},
    {"vip_packet vip_packetproject vip_packetprojectid provider_config", CHANGE_LOST,
     "the API of Equinix Metal is not used"},
    {"annotation", CHANGE_LOST,
     "routers are not read from annotations of the nodes; see --bgp-peer"},
    {"enable_node_labeling", CHANGE_LOST,
     "no label is set; `steellb status` shows which node has the address"},
    {"config_file", CHANGE_LOST, "that file is not read; give its settings as options"},
    {0},
};

/* These are only left over if they have no effect. */
static const struct change_rule unused_rules[] = {
    {"bgp_peeras bgp_peerpass bgp_multihop", CHANGE_NOT_NEEDED,
     "it has no effect without bgp_enable and bgp_peeraddress"},
    {"bgp_as bgp_peers bgp_peeraddress bgp_sourceip bgp_sourceif bgp_hold_time bgp_keepalive_interval",
     CHANGE_NOT_NEEDED, "it has no effect without bgp_enable"},
    {"lb_port", CHANGE_NOT_NEEDED, "it has no effect without lb_enable"},
    {"vip_arpRate", CHANGE_NOT_NEEDED, "it has no effect without vip_arp"},
    {"vip_address", CHANGE_NOT_NEEDED, "address takes precedence"},
    {0},
};

/* --- options --- */

/* Returns whether the switch is on; `result` says what that becomes. */
static bool take_switch(struct kube_vip *k, const char *name, const char *result)
{
    const struct kube_vip_setting *s = kube_vip_take(k, name);
    enum tri is_on = kube_vip_bool(s != NULL ? s->value : NULL);

    if (s == NULL)
        return false;
    if (is_on == TRI_TRUE)
        change_note(k->ch, s->label, CHANGE_CARRIED, "%s", result);
    else if (is_on == TRI_FALSE)
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED, "it is off");
    else
        change_note(k->ch, s->label, CHANGE_LOST, "it is neither true nor false");
    return is_on == TRI_TRUE;
}

static void take_address(struct kube_vip *k, struct control_plane *c, const char *label,
                         const char *text, bool has_option)
{
    struct ip ip;

    if (!ip_parse(&ip, text) || !control_plane_is_usable(ip)) {
        change_note(k->ch, label, has_option ? CHANGE_NOT_NEEDED : CHANGE_LOST,
                    "it is a name or a placeholder, and must stand for ADDRESS");
        return;
    }
    if (!has_option && control_plane_find_family(&c->ips, ip.family) == c->ips.count)
        c->ips.items[c->ips.count++] = ip;
    (void)change_note_address(k->ch, c, label, ip);
}

NODISCARD static int take_addresses(struct kube_vip *k, struct control_plane *c, struct err *err)
{
    const char *name = map_find_str(&k->settings, "address") != NULL ? "address" : "vip_address";
    struct kube_vip_setting *s = map_find_str(&k->settings, name);
    bool has_option = c->ips.count > 0;

    for (const char *at = s != NULL && s->value != NULL ? s->value : ""; *at != '\0';
         at += *at == ',') {
        size_t len = strcspn(at, ",");

        take_address(k, c, s->label, arena_trimmed(c->words, at, len), has_option);
        at += len;
    }
    if (s != NULL && s->value == NULL)
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED,
                    "its value is not in this file, and must be ADDRESS");
    if (s != NULL)
        s->is_taken = true;
    if (c->ips.count > 0)
        return 0;
    return err_set(err, -EINVAL,
                   "%s %s; name the IP address that the clients and the certificates of the API "
                   "servers have now: `steellb control-plane ADDRESS --from=%s`",
                   c->from,
                   s != NULL && s->value != NULL ? "has an address that is not an IP address"
                   : k->is_incomplete ? "has no address, and its envFrom or script is not in it"
                                      : "has no address",
                   c->from);
}

/* Returns the port, or 0 if it is lost. */
static uint16_t port_of(struct kube_vip *k, const struct control_plane *c,
                        const struct kube_vip_setting *s)
{
    uint32_t port = 0;

    if (!control_plane_parse_number(&port, s->value, UINT16_MAX))
        change_note(k->ch, s->label, c->has_port_option ? CHANGE_NOT_NEEDED : CHANGE_LOST,
                    "it is not a number; --port names the ports");
    return (uint16_t)port;
}

static void take_ports(struct kube_vip *k, struct control_plane *c, bool shares)
{
    const struct kube_vip_setting *own = kube_vip_take(k, "port");
    const struct kube_vip_setting *shared = shares ? kube_vip_take(k, "lb_port") : NULL;
    uint16_t port = own != NULL ? port_of(k, c, own) : 0;
    uint16_t front = shared != NULL ? port_of(k, c, shared) : 0;

    if (port != 0)
        change_take_port(k->ch, c, own->label, (struct control_plane_port){port, port});
    else if (c->port_count == 0)
        c->ports[c->port_count++] =
            (struct control_plane_port){CONTROL_PLANE_PORT, CONTROL_PLANE_PORT};
    if (front != 0)
        change_take_port(k->ch, c, shared->label,
                         (struct control_plane_port){front, c->ports[0].target});
    else if (shares && port != 0 && port != DEFAULT_LB_PORT &&
             map_find_str(&k->settings, "lb_port") == NULL)
        change_take_port(k->ch, c, "lb_port (default)",
                         (struct control_plane_port){DEFAULT_LB_PORT, c->ports[0].target});
}

/* Without vip_arp, the kernel still answered for the address on its interface, and by ARP also for
 * one on lo. The size of the nodes' network is not known, so a large one is assumed. */
static bool may_be_on_link(const struct kube_vip *k, const struct control_plane *c)
{
    enum { NETWORK_BITS = 16 };
    const char *interface = kube_vip_value(k, "vip_interface");
    size_t at = control_plane_find_family(&c->ips, IP_V4);
    bool is_near = false;

    for (size_t i = 0; i < c->node_count && at < c->ips.count; i++) {
        for (size_t n = 0; n < c->nodes[i].ips.count; n++)
            is_near |= prefix_contains(prefix_of(c->ips.items[at], NETWORK_BITS),
                                       c->nodes[i].ips.items[n]);
    }
    return is_near || (interface != NULL && !str_eq(interface, "lo"));
}

static void take_interface(struct kube_vip *k, struct control_plane *c, bool by_layer2)
{
    const struct kube_vip_setting *s = kube_vip_take(k, "vip_interface");

    if (s == NULL)
        return;
    if (c->interface_count > 0) {
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED, "--interface takes precedence");
    } else if (!by_layer2 || str_eq(s->value, "lo")) {
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED, "the address is on no interface");
    } else if (k->is_for_all_nodes && control_plane_is_interface(s->value)) {
        c->interfaces[c->interface_count++] = s->value;
        change_note(k->ch, s->label, CHANGE_CARRIED, "--interface=%s", s->value);
    } else {
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED, CHANGE_ANY_INTERFACE);
    }
}

static void take_arp_rate(struct kube_vip *k, struct control_plane *c)
{
    const struct kube_vip_setting *s = kube_vip_take(k, "vip_arpRate");
    uint32_t ms;

    if (s != NULL && control_plane_parse_number(&ms, s->value, CONTROL_PLANE_REFRESH_MAX_S * 1000))
        change_take_refresh(k->ch, c, s->label, (ms + 999) / 1000);
    else if (s != NULL)
        change_note(k->ch, s->label, CHANGE_LOST, "it is not a number of milliseconds");
    else if (map_find_str(&k->settings, "vip_arpRate") == NULL)
        change_note(
            k->ch, "vip_arpRate (default)", CHANGE_NOT_NEEDED,
            "gratuitous frames are sent only after a change, not every 3 s; to keep that, set vip_arpRate to 3000 in this file");
}

/* --- the remaining settings --- */

static void note_setting(struct change *ch, const struct kube_vip_setting *s)
{
    static const char health[] = "control_plane_health_check";
    const struct change_rule *rule = change_rule_of(rules, s->name);

    if (rule == NULL &&
        (s->value != NULL || (s->is_node_address && str_eq(s->name, "bgp_sourceip"))))
        rule = change_rule_of(unused_rules, s->name);
    if (rule != NULL && rule->verdict == CHANGE_LOST && kube_vip_bool(s->value) == TRI_FALSE)
        change_note(ch, s->label, CHANGE_NOT_NEEDED, "it is off");
    else if (rule != NULL)
        change_note(ch, s->label, rule->verdict, "%s", rule->reason);
    else if (strncmp(s->name, health, strlen(health)) == 0)
        change_note(ch, s->label, CHANGE_NOT_NEEDED,
                    "each API server is asked whether it is ready; see --probe");
    else if (s->value == NULL)
        change_note(
            ch, s->label, CHANGE_LOST,
            "its value is not in this file; append its ConfigMap or Secret, or write it out");
    else if (s->is_referenced)
        change_note(ch, s->label, CHANGE_CARRIED, "as a part of other settings");
    else if (strcasecmp(s->value, "false") == 0) /* "0" may be a number */
        change_note(ch, s->label, CHANGE_NOT_NEEDED, "it is off");
    else
        change_note(ch, s->label, CHANGE_LOST, CHANGE_UNKNOWN);
}

static void note_remaining(const struct kube_vip *k)
{
    MAP_EACH (&k->settings, e) {
        const struct kube_vip_setting *s = e->value;

        if (!s->is_taken)
            note_setting(k->ch, s);
        else if (s->is_default)
            change_note(k->ch, s->label, CHANGE_CARRIED,
                        "this is the default of the template; the cluster may have another value");
    }
}

/* Where the manifest is on the nodes. A file in another folder is a copy. */
static const char *manifest_path(const struct change *ch, const struct control_plane *c)
{
    if (c->from[0] == '/' && strstr(c->from, "manifests/") != NULL)
        return c->from;
    if (ch->distribution != NULL)
        return arena_printf(c->words, "/var/lib/rancher/%s/agent/pod-manifests/kube-vip.yaml",
                            ch->distribution);
    return "/etc/kubernetes/manifests/kube-vip.yaml";
}

int change_read_kube_vip(struct change *ch, struct control_plane *c, struct input_bytes *file,
                         struct err *err)
{
    CLEANUP(kube_vip_done) struct kube_vip k = {.ch = ch};
    bool has_arp, has_bgp, shares, by_layer2;
    int r = kube_vip_find(&k, file, err);

    if (r == 0)
        r = take_addresses(&k, c, err);
    if (r < 0)
        return r;
    if (ch->manifest == NULL)
        ch->manifest = manifest_path(ch, c);
    (void)take_switch(&k, "cp_enable", "this command"); /* it is not off */
    has_arp = take_switch(&k, "vip_arp", "ARP and Neighbor Discovery");
    has_bgp = take_switch(&k, "bgp_enable", "BGP");
    shares = take_switch(&k, "lb_enable", "--all");
    c->shares |= shares;
    take_ports(&k, c, shares);
    by_layer2 = has_arp || may_be_on_link(&k, c) || (!has_bgp && c->router_count == 0);
    take_interface(&k, c, by_layer2);
    if (has_arp)
        take_arp_rate(&k, c);
    r = has_bgp ? kube_vip_take_bgp(&k, c, err) : 0;
    if (r < 0)
        return r;
    c->keeps_layer2 = by_layer2 && c->router_count > 0;
    c->needs_from |= c->keeps_layer2;
    note_remaining(&k);
    return 0;
}
