/* SPDX-License-Identifier: Apache-2.0 */
#include "migrate/kube_vip.h"

#include "migrate/kube_vip_wire.h"

#include <fnmatch.h>
#include <string.h>

/* --- reading --- */

struct live_source {
    struct move *m;
    const struct kube_vip_workload *k;
};

/* Secrets are never read. */
static const json_t *get_object(void *arg, const char *kind, const char *name)
{
    const struct live_source *l = arg;

    if (!str_eq(kind, "ConfigMap") || *name == '\0')
        return NULL;
    return move_get(l->m, "/api/v1/namespaces/%s/configmaps/%s", l->k->namespace, name);
}

/* kube-vip is running, so a ConfigMap that does not exist is optional. */
static void note_missing(void *arg, const char *kind, const char *name)
{
    const struct live_source *l = arg;

    if (str_eq(kind, "Secret"))
        move_lose(l->m,
                  "%s: the variables of Secret %s are not known, since Secrets are not read: put "
                  "them into env, and a password into bgp_peerpass with secretKeyRef",
                  l->k->what, name);
}

/* The cloud provider, which has no `owner`, is another program with other arguments. */
static void note_ignored(void *arg, const char *label, bool is_lost, const char *why)
{
    const struct live_source *l = arg;

    if (is_lost && l->k->owner != NULL)
        move_lose(l->m, "%s: %s: %s", l->k->what, label, why);
}

static const char *key_reader(struct move *m, const struct kube_vip_workload *k, const char *kind,
                              const char *name, const char *key)
{
    const bool is_secret = str_eq(kind, "secret");
    const char *template =
        arena_printf(m->arena, "{{index .data \"%s\"%s}}", key, is_secret ? " | base64decode" : "");

    return arena_printf(m->arena, "kubectl get %s -n %s %s -o go-template=%s", kind, k->namespace,
                        move_quote(m, name), move_quote(m, template));
}

/* Whether the value refers to a variable that is in a Secret or differs between Pods. */
static bool is_unresolved(const struct map *settings, const struct kube_vip_setting *s)
{
    const char *at = s->kind == NULL ? s->value : NULL;

    for (; at != NULL && (at = strstr(at, "$(")) != NULL; at += 2) {
        const struct kube_vip_setting *other = map_find(settings, at + 2, strcspn(at + 2, ")"));

        if (other != NULL && other->is_referenced)
            return true;
    }
    return false;
}

/* A command that prints the value of a setting without references, or "" if there is none. */
static const char *reader_of(struct move *m, const struct kube_vip_workload *k,
                             const struct kube_vip_setting *s)
{
    if (s->kind != NULL)
        return key_reader(m, k, str_eq(s->kind, "Secret") ? "secret" : "configmap", s->object,
                          s->key);
    if (s->value == NULL || s->label[0] == '-')
        return "";
    return arena_printf(m->arena,
                        "kubectl get %s -n %s %s -o "
                        "jsonpath='{.spec%s.containers[*].env[?(@.name==\"%s\")].value}'",
                        k->is_static ? "pod" : "daemonset", k->namespace, k->name,
                        k->is_static ? "" : ".template.spec", s->name);
}

static bool is_known_setting(const char *name);

static void take_setting(struct move *m, struct kube_vip_workload *k,
                         const struct kube_vip_setting *s, bool is_open)
{
    const char *text = s->value != NULL ? s->value : arena_printf(m->arena, "$(%s)", s->name);
    const char *reader =
        is_open || s->is_expanded ? json_member_text(k->references, text) : reader_of(m, k, s);
    /* A reference in a list of peers is fine as a password, and fails to parse elsewhere. */
    bool is_known = s->value != NULL && (!is_open || str_eq(s->name, "bgp_peers"));

    json_object_set_new(k->readers, s->name, json_text(reader));
    if (s->is_referenced)
        json_object_set(k->references, text, json_object_get(k->readers, s->name));
    if (!s->is_referenced || is_known_setting(s->name))
        json_object_set_new(k->values, s->name, is_known ? json_text(text) : json_null());
}

void kube_vip_read_settings(struct move *m, struct kube_vip_workload *k)
{
    CLEANUP(map_done) struct map settings = {0};
    struct live_source live = {m, k};
    const struct kube_vip_source source = {m->arena, get_object, note_missing, note_ignored, &live};

    k->values = move_keep(m, json_object());
    k->readers = move_keep(m, json_object());
    k->references = move_keep(m, json_object());
    (void)kube_vip_read(&settings, k->container, &source); /* the callbacks report what it lacks */
    MAP_EACH (&settings, e) {
        const struct kube_vip_setting *s = e->value;

        if (s->value == NULL && str_eq(s->kind, "ConfigMap") &&
            json_object_get(json_at(get_object(&live, s->kind, s->object), "data"), s->key) == NULL)
            continue; /* an optional key that does not exist */
        take_setting(m, k, s, is_unresolved(&settings, s));
    }
}

const char *kube_vip_text(const struct kube_vip_workload *k, const char *name)
{
    return json_member_text(k->values, name);
}

bool kube_vip_is_on(const struct kube_vip_workload *k, const char *name)
{
    return move_is_true(kube_vip_text(k, name));
}

/* --- settings without an equivalent --- */

/* Settings that are carried over, so their values must be readable. */
static const char *const carried[] = {
    "svc_enable",
    "svc_namespace",
    "lb_class_*",
    "vip_arp",
    "vip_interface",
    "vip_servicesinterface",
    "cp_enable",
    "address",
    "vip_address",
    "bgp_enable",
    "bgp_as",
    "bgp_peers",
    "bgp_peeraddress",
    "bgp_peeras",
    "bgp_multihop",
    "bgp_hold_time",
    "bgp_keepalive_interval",
};

/* Elections, the control plane, how it reaches the API server, and its own operation. */
static const char *const needless[] = {
    "vip_leaderelection",
    "vip_lease*",
    "vip_renewdeadline",
    "vip_retryperiod",
    "vip_startleader",
    "vip_singlenode",
    "vip_nodename",
    "svc_election",
    "svc_leasename",
    "cp_*",
    "port",
    "lb_enable",
    "lb_port",
    "lb_fwdmethod",
    "vip_ddns",
    "dns_mode",
    "dhcp_mode",
    "control_plane_*",
    "backend_health_check_interval",
    "vip_cidr",
    "vip_subnet",
    "vip_interfaceloglobal",
    "vip_arpRate",
    "k8s_config_file",
    "kubernetes_addr",
    "KUBERNETES_*",
    "vip_loglevel",
    "prometheus_server",
    "health_check_port",
    "enable_endpoint*",
    "disable_service_updates",
    "enable_service_security",
    "iptables_backend",
    "egress_*",
    "vip_preserve_on_leadership_loss",
    "bgp_routerid",
    "bgp_routerinterface",
    "bgp_peerpass",
    "TZ",
    "GO*",
};

static bool matches(const char *name, const char *const *patterns, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    }
    return false;
}

/* Other variables may exist only to be inserted into settings. */
static bool is_known_setting(const char *name)
{
    return matches(name, carried, ARRAY_SIZE(carried)) ||
           matches(name, needless, ARRAY_SIZE(needless)) ||
           strncmp(name, "bgp_source", strlen("bgp_source")) == 0;
}

void kube_vip_judge_settings(struct move *m, const struct kube_vip_workload *k)
{
    const char *name;
    json_t *value;

    json_object_foreach(k->values, name, value)
    {
        const char *text = json_string_value(value);

        if (matches(name, needless, ARRAY_SIZE(needless)) || str_eq(text, "false") ||
            (strncmp(name, "bgp_", 4) == 0 && !str_eq(name, "bgp_enable") &&
             !kube_vip_is_on(k, "bgp_enable")))
            continue;
        if (matches(name, carried, ARRAY_SIZE(carried))) {
            if (text == NULL)
                move_lose(
                    m,
                    "%s: the value of %s is in a Secret or differs between Pods, and is not read: put it into env",
                    k->what, name);
        } else if (str_eq(name, "bgp_sourceip") || str_eq(name, "bgp_sourceif")) {
            move_lose(m,
                      "%s: %s: the routes of a node select the source address; if the router "
                      "expects another, make a BGPPeer with sourceAddress for each node",
                      k->what, name);
        } else {
            move_lose(m, "%s: %s has no equivalent", k->what, name);
        }
    }
}

/* --- BGP peers --- */

static void add_bfd(struct move *m, json_t *peer, const struct kube_vip_bfd *bfd)
{
    json_t *profile = move_add_object(m, OBJ_BFD_PROFILE, "");

    json_object_set(json_at(peer, "spec"), "bfdProfile", json_at(profile, "metadata.name"));
    json_object_set_new(profile, "spec",
                        json_pack("{s:i, s:i, s:i}", "receiveInterval", (int)bfd->receive_ms,
                                  "transmitInterval", (int)bfd->transmit_ms, "detectMultiplier",
                                  (int)bfd->multiplier));
}

static json_t *seconds_of(const struct kube_vip_workload *k, const char *name, uint32_t seconds)
{
    (void)kube_vip_number(&seconds, kube_vip_text(k, name), 0, UINT16_MAX); /* else the default */
    return json_sprintf("%us", seconds);
}

/* NULL if bgp_as is invalid. `password_reader`: NULL without a password. */
static json_t *add_peer(struct move *m, const struct kube_vip_workload *k,
                        const struct kube_vip_peer *p, const char *password_reader)
{
    const char *host =
        p->interface != NULL ? p->interface : arena_strdup(m->arena, ip_format(p->ip).s);
    uint32_t own = KUBE_VIP_AS;
    json_t *peer, *spec;

    if (!kube_vip_number(&own, kube_vip_text(k, "bgp_as"), 1, UINT32_MAX))
        return NULL;
    peer = move_add_object(m, OBJ_BGP_PEER, arena_printf(m->arena, "-%s", host));
    spec = json_pack("{s:I, s:o, s:s, s:o, s:o, s:O}", "myASN", (json_int_t)own,
                     p->asn != 0 ? "peerASN" : "dynamicASN",
                     p->asn != 0 ? json_integer(p->asn) : json_string("external"),
                     p->interface != NULL ? "interface" : "peerAddress", host, "holdTime",
                     seconds_of(k, "bgp_hold_time", KUBE_VIP_HOLD_S), "keepaliveTime",
                     seconds_of(k, "bgp_keepalive_interval", KUBE_VIP_HOLD_S / 3), "nodeSelectors",
                     k->nodes);
    json_object_set_new(peer, "spec", spec);
    if (p->is_multihop)
        json_object_set_new(spec, "ebgpMultiHop", json_true());
    if (p->port != 0)
        json_object_set_new(spec, "peerPort", json_integer(p->port));
    if (password_reader != NULL)
        move_add_password(m, peer, password_reader);
    if (p->has_mp_options)
        move_lose(m,
                  "%s: the options for MP-BGP of peer %s have no equivalent; see "
                  "dualStackAddressFamily",
                  k->what, host);
    if (p->bfd.multiplier != 0)
        add_bfd(m, peer, &p->bfd);
    return peer;
}

static void add_single_peer(struct move *m, const struct kube_vip_workload *k, json_t *names)
{
    struct kube_vip_peer p = {.asn = KUBE_VIP_AS, .is_multihop = kube_vip_is_on(k, "bgp_multihop")};
    const bool has_password = json_object_get(k->values, "bgp_peerpass") != NULL;
    const char *address = kube_vip_text(k, "bgp_peeraddress");
    const json_t *peer = NULL;

    if (str_empty(address))
        return;
    if (ip_parse(&p.ip, address) &&
        kube_vip_number(&p.asn, kube_vip_text(k, "bgp_peeras"), 1, UINT32_MAX))
        peer =
            add_peer(m, k, &p, has_password ? json_member_text(k->readers, "bgp_peerpass") : NULL);
    if (peer != NULL)
        json_array_append(names, json_at(peer, "metadata.name"));
    else
        move_lose(m, "%s: bgp_peeraddress, bgp_peeras or bgp_as is invalid", k->what);
}

/* A command that prints the password of the peer with that number in bgp_peers; see
 * move_add_password. */
static const char *password_reader(struct move *m, const struct kube_vip_workload *k,
                                   const struct kube_vip_peer *p, size_t number)
{
    const char *reader = json_member_text(k->readers, "bgp_peers");

    if (*reader == '\0')
        return json_member_text(k->references, p->password);
    return arena_printf(m->arena,
                        "%s | cut -d, -f%zu | sed 's/^\\[[^]]*]//' | cut -d: -f%d | tr -d '\\n'",
                        reader, number, p->interface != NULL ? 4 : 3);
}

json_t *kube_vip_add_peers(struct move *m, const struct kube_vip_workload *k)
{
    const char *list = kube_vip_text(k, "bgp_peers"), *text;
    json_t *names = move_keep(m, json_array());

    for (size_t n = 1; (text = move_next_item(m, &list)) != NULL; n++) {
        const json_t *peer = NULL;
        struct kube_vip_peer p;

        if (*text == '\0')
            continue;
        if (kube_vip_peer_parse(&p, text, m->arena))
            peer = add_peer(m, k, &p, *p.password != '\0' ? password_reader(m, k, &p, n) : NULL);
        if (peer != NULL)
            json_array_append(names, json_at(peer, "metadata.name"));
        else
            move_lose(
                m,
                "%s: item %zu of bgp_peers is not ADDRESS:AS with values that a BGPPeer takes, or bgp_as is no number",
                k->what, n);
    }
    add_single_peer(m, k, names);
    if (json_object_get(k->values, "bgp_routerid") != NULL)
        move_note(m, "%s: bgp_routerid is not needed: each node uses an address of its own",
                  k->what);
    return names;
}
