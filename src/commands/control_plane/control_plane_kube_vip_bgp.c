/* SPDX-License-Identifier: Apache-2.0 */
/* The BGP settings of kube-vip. */
#include "control_plane/control_plane_kube_vip.h"

#include "base/mem.h"

#include <errno.h>
#include <string.h>

enum { PASSWORD_MAX = 80 }; /* of a BGPPeer */

struct peers {
    struct kube_vip *k;
    struct control_plane *c;
    bool has_option;     /* --bgp-peer names the routers; the file adds their details */
    const char *setting; /* the label for notes */
};

/* --- one peer --- */

static bool is_text(const char *password)
{
    json_t *text = json_string(password);

    json_decref(text);
    return text != NULL;
}

static void check_password(const struct peers *p, struct control_plane_router *r, const char *name)
{
    const char *why = NULL;

    if (str_empty(r->password))
        r->password = NULL;
    else if (kube_vip_is_placeholder(r->password))
        why = "is not in this file";
    else if (strlen(r->password) > PASSWORD_MAX || !is_text(r->password))
        why = "is not text of at most 80 bytes";
    else if (p->c->is_talos)
        why = "is not printed";
    if (why == NULL)
        return;
    r->password = NULL;
    change_note(p->k->ch, p->setting, CHANGE_LOST,
                "the password of %s %s; write it into the BGPPeer in control-plane.yaml", name,
                why);
}

static void note_router(const struct peers *p, const struct control_plane_router *r,
                        const char *name)
{
    CLEANUP(text_done) struct text t = {0};

    if (r->interface != NULL)
        text_add(&t, ", unnumbered; every node needs an interface of this name");
    if (r->port != 0)
        text_printf(&t, ", port %d", r->port);
    if (r->password != NULL)
        text_add(&t, ", with its password");
    if (r->is_multihop)
        text_add(&t, ", multihop");
    if (r->bfd.multiplier != 0)
        text_add(&t, ", BFD");
    change_note(p->k->ch, p->setting, CHANGE_CARRIED, "%s%s", name, text_str(&t));
}

static bool is_same(const struct control_plane_router *a, const struct control_plane_router *b)
{
    return str_eq(a->interface, b->interface) && (a->interface != NULL || ip_eq(a->ip, b->ip));
}

static void add_router(const struct peers *p, struct control_plane_router r)
{
    struct control_plane *c = p->c;
    const char *name =
        r.interface != NULL ? r.interface : arena_strdup(c->words, ip_format(r.ip).s);
    size_t i = 0;

    while (i < c->router_count && !is_same(&c->routers[i], &r))
        i++;
    if (i == CONTROL_PLANE_ROUTERS_MAX ||
        (i == c->router_count && p->has_option && r.interface == NULL)) {
        change_note(p->k->ch, p->setting, CHANGE_LOST,
                    "%s is not among --bgp-peer, which takes up to %d routers", name,
                    CONTROL_PLANE_ROUTERS_MAX);
        return;
    }
    if (i == c->router_count)
        c->router_count++;
    else if (p->has_option)
        r.asn = c->routers[i].asn;
    check_password(p, &r, name);
    note_router(p, &r, name);
    c->routers[i] = r;
}

/* --- the list of peers --- */

#define FIXED_NEXT_HOP "the next hop is an address of the node, not a fixed one"

static struct control_plane_router router_of(const struct kube_vip_peer *p)
{
    return (struct control_plane_router){
        .asn = p->asn,
        .ip = p->ip,
        .interface = p->interface,
        .password = p->password,
        .port = p->port,
        .is_multihop = p->is_multihop,
        .bfd = {p->bfd.receive_ms, p->bfd.transmit_ms, p->bfd.multiplier},
    };
}

static void take_list(struct peers *p, const struct kube_vip_setting *list)
{
    struct arena *a = p->c->words;
    size_t number = 0;

    p->setting = list->label;
    for (const char *at = list->value; *at != '\0'; at += *at == ',') {
        const char *text = arena_trimmed(a, at, strcspn(at, ","));
        struct kube_vip_peer peer;

        at += strcspn(at, ",");
        number++;
        if (kube_vip_peer_parse(&peer, text, a))
            add_router(p, router_of(&peer));
        else if (*text != '\0')
            change_note(p->k->ch, p->setting, CHANGE_LOST,
                        "peer %zu is not ADDRESS:AS:PASSWORD:MULTIHOP:PORT:OPTIONS:BFD with values "
                        "that a BGPPeer takes",
                        number);
        if (strstr(text, "mpbgp_nexthop=fixed") != NULL)
            change_note(p->k->ch, p->setting, CHANGE_LOST, "peer %zu: " FIXED_NEXT_HOP, number);
    }
}

/* Returns the number, or `preset` if the setting is absent or lost. */
static uint32_t take_number(struct kube_vip *k, const char *name, uint32_t preset, uint32_t min,
                            uint32_t max)
{
    const struct kube_vip_setting *s = kube_vip_take(k, name);
    uint32_t number = preset;

    if (s == NULL)
        return preset;
    if (!kube_vip_number(&number, s->value, min, max)) {
        change_note(k->ch, s->label, CHANGE_LOST, "it is not a number from %u to %u", min, max);
        return preset;
    }
    change_note(k->ch, s->label, CHANGE_CARRIED, "%u", number);
    return number;
}

/* The password, the AS and multihop in their own variables are for this peer alone. */
static void take_single(struct peers *p, const struct kube_vip_setting *address)
{
    const struct kube_vip_setting *password = kube_vip_take(p->k, "bgp_peerpass");
    const struct kube_vip_setting *multihop = kube_vip_take(p->k, "bgp_multihop");
    struct control_plane_router r = {
        .asn = take_number(p->k, "bgp_peeras", KUBE_VIP_AS, 1, UINT32_MAX),
        .password = password != NULL ? password->value : NULL,
        .is_multihop = multihop != NULL && kube_vip_bool(multihop->value) == TRI_TRUE};

    p->setting = address->label;
    if (!ip_parse(&r.ip, address->value)) {
        change_note(p->k->ch, p->setting, CHANGE_LOST, "it is not an IP address");
        return;
    }
    add_router(p, r);
    if (password != NULL && !p->c->is_talos)
        change_note(p->k->ch, password->label, CHANGE_CARRIED, "see %s", p->setting);
    if (multihop != NULL)
        change_note(p->k->ch, multihop->label, CHANGE_CARRIED, "see %s", p->setting);
}

/* --- settings of all peers --- */

static void take_source_address(struct kube_vip *k, struct control_plane *c)
{
    struct kube_vip_setting *s = map_find_str(&k->settings, "bgp_sourceip");
    struct ip ip;

    if (s == NULL || (s->value == NULL && !s->is_node_address))
        return;
    s->is_taken = true;
    c->binds_source =
        s->is_node_address || (ip_parse(&ip, s->value) && control_plane_node_with(c, ip) != NULL);
    if (c->binds_source)
        change_note(k->ch, s->label, CHANGE_CARRIED,
                    "the sessions of each node come from its address in --nodes");
    else
        change_note(k->ch, s->label, CHANGE_LOST,
                    "it is not among --nodes; sessions come from the address that the route to the "
                    "router selects");
}

static void take_source(struct kube_vip *k, struct control_plane *c)
{
    const struct kube_vip_setting *s = kube_vip_take(k, "bgp_sourceif");

    take_source_address(k, c);
    if (s != NULL && str_eq(s->value, kube_vip_value(k, "vip_interface")))
        change_note(k->ch, s->label, CHANGE_NOT_NEEDED,
                    "it is vip_interface; the route to the router must use it");
    else if (s != NULL)
        change_note(
            k->ch, s->label, CHANGE_LOST,
            "sessions use the interface of the route to the router; if that is another one, set "
            "sourceAddress in a BGPPeer for each node");
    if (str_eq(kube_vip_value(k, "mpbgp_nexthop"), "fixed"))
        change_note(k->ch, kube_vip_take(k, "mpbgp_nexthop")->label, CHANGE_LOST, FIXED_NEXT_HOP);
}

int kube_vip_take_bgp(struct kube_vip *k, struct control_plane *c, struct err *err)
{
    struct peers p = {.k = k, .c = c, .has_option = c->router_count > 0};
    const struct kube_vip_setting *list = kube_vip_take(k, "bgp_peers");
    const struct kube_vip_setting *single = kube_vip_take(k, "bgp_peeraddress");
    const struct kube_vip_setting *own = c->local_as != 0 ? kube_vip_take(k, "bgp_as") : NULL;

    if (list != NULL)
        take_list(&p, list);
    if (single != NULL)
        take_single(&p, single);
    if (c->router_count == 0)
        return err_set(err, -EINVAL,
                       "%s has BGP, but names no router that can be read%s; add "
                       "--bgp-peer=ASN@ADDRESS and --local-as=ASN",
                       c->from,
                       kube_vip_value(k, "annotation") != NULL
                           ? " (kube-vip finds them in annotations of the nodes)"
                           : "");
    if (own != NULL)
        change_note(k->ch, own->label, CHANGE_NOT_NEEDED, "--local-as takes precedence");
    if (c->local_as == 0)
        c->local_as = take_number(k, "bgp_as", KUBE_VIP_AS, 1, UINT32_MAX);
    /* With the default of a BGPPeer, the router would keep the route of a dead node for 90 s. */
    c->hold_s = take_number(k, "bgp_hold_time", KUBE_VIP_HOLD_S, 3, UINT16_MAX);
    c->keepalive_s = take_number(k, "bgp_keepalive_interval", c->hold_s / 3, 1, c->hold_s);
    c->needs_from = true;
    take_source(k, c);
    return 0;
}
