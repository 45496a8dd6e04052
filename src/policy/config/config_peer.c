/* SPDX-License-Identifier: Apache-2.0 */
/* BFD profiles and BGP peers. */
#include "base/duration.h"
#include "base/mono.h"
#include "config/config_int.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <string.h>

/* --- BFD profiles --- */

static void check_range(struct subject *s, const struct opt_int *v, const char *what, int64_t min,
                        int64_t max)
{
    if (v->set && (v->v < min || v->v > max))
        subject_fault(s,
                      "invalid value %" PRId64 ", must be in %" PRId64 "-%" PRId64
                      " range\ninvalid %s value",
                      v->v, min, max, what);
}

static void check_profile(struct subject *s)
{
    const struct bfd_profile *p = &s->o->bfd;

    if (str_empty(s->o->meta.name))
        subject_fault(s, "missing bfd profile name");
    check_range(s, &p->detect_multiplier, "detect multiplier", 2, 255);
    check_range(s, &p->receive_interval, "receive interval", 10, 60000);
    check_range(s, &p->transmit_interval, "transmit interval", 10, 60000);
    check_range(s, &p->minimum_ttl, "minimum ttl", 1, 254);
    check_range(s, &p->echo_interval, "echo interval", 10, 60000);
}

static void add_bfd_profiles(struct builder *b)
{
    const struct object_list *all = &b->in.bfd_profiles;
    struct bfd *profiles = arena_calloc(b->arena, all->count, sizeof(*profiles));

    for (size_t i = 0; i < all->count; i++) {
        struct subject s = {
            .b = b,
            .o = all->items[i],
            .wrapper = arena_printf(b->scratch, "parsing bfd profile #%zu: ", i + 1),
        };

        profiles[i].name = arena_strdup(b->arena, s.o->meta.name);
        profiles[i].values = s.o->bfd;
        check_profile(&s);
        if (i > 0 && str_eq(profiles[i].name, profiles[i - 1].name) && !str_empty(profiles[i].name))
            subject_fault_bare(&s, "found duplicate bfd profile name %s", profiles[i].name);
    }
    b->snap->bfd_profiles = profiles;
    b->snap->bfd_profile_count = all->count;
}

/* --- BGP peers --- */

enum {
    BGP_PORT = 179,
    PASSWORD_MAX = 80, /* TCP_MD5SIG_MAXKEYLEN */
};

/* RFC 4271 section 4.2: the hold time is 0 or at least 3 s, in 16 bits of seconds. */
#define HOLD_MIN_NS (3 * NS_PER_SEC)
#define HOLD_MAX_NS (UINT16_MAX * NS_PER_SEC)

/* --- AS numbers --- */

static void add_asns(struct subject *s, struct peer *p)
{
    const struct bgp_peer *in = &s->o->peer;
    bool dynamic = !str_empty(in->dynamic_asn);

    p->my_asn = in->my_asn;
    p->peer_asn = in->peer_asn;
    p->local_asn = in->local_asn;
    if (str_eq(in->dynamic_asn, "internal"))
        p->dynamic_asn = ASN_INTERNAL;
    else if (str_eq(in->dynamic_asn, "external"))
        p->dynamic_asn = ASN_EXTERNAL;
    else if (dynamic)
        subject_fault(s, "invalid dynamicASN %s", in->dynamic_asn);
    if (in->my_asn == 0)
        subject_fault(s, "missing local ASN");
    if (in->peer_asn == 0 && !dynamic)
        subject_fault(s, "missing peer ASN and dynamicASN");
    if (in->peer_asn != 0 && dynamic)
        subject_fault(s, "both peer ASN and dynamicASN specified");
    p->ebgp_multi_hop = in->ebgp_multi_hop;
    if (in->my_asn != 0 && in->peer_asn == in->my_asn && in->ebgp_multi_hop)
        subject_fault(s, "invalid ebgp-multihop parameter set for an ibgp peer");
    p->ttl_security_hops = in->ttl_security_hops;
    if (in->ttl_security_hops > 0 && in->ebgp_multi_hop)
        subject_fault(s, "both ttlSecurityHops and ebgpMultiHop specified: ttlSecurityHops "
                         "limits the distance already");
}

/* --- addresses --- */

/* An absent address is valid. */
static void parse_ip(struct subject *s, struct ip *ret, const char *text, const char *what)
{
    if (!str_empty(text) && !ip_parse(ret, text))
        subject_fault(s, "invalid %s %s", what, config_quote(s->b, text));
}

static void add_router_id(struct subject *s, struct peer *p)
{
    parse_ip(s, &p->router_id, s->o->peer.router_id, "router ID");
    if (p->router_id.family == IP_V6) {
        p->router_id = (struct ip){0};
        subject_warn(s, "routerID is an IPv6 address and is ignored: a BGP router ID is written as "
                        "an IPv4 address");
    }
}

/* True when address or interface, source address and nodes are valid, so that the peer can be
 * compared with others. */
static bool add_addresses(struct subject *s, struct peer *p)
{
    const struct bgp_peer *in = &s->o->peer;
    bool has_address = !str_empty(in->address), has_interface = !str_empty(in->interface);
    const size_t faults = s->faults;
    bool good, has_peer_from = config_add_peer_from(s, p);

    if (!has_address && !has_interface && !has_peer_from)
        subject_fault(s, "peer has no Address or Interface specified");
    if (has_address && has_interface)
        subject_fault(s, "peer has both Address and Interface specified");
    parse_ip(s, &p->address, in->address, "BGPPeer address");
    parse_ip(s, &p->source_address, in->source_address, "source IP");
    config_add_source_from(s, p);
    good = s->faults == faults;
    add_router_id(s, p);
    p->interface = arena_strdup(s->b->arena, in->interface);
    p->vrf = arena_strdup(s->b->arena, in->vrf);
    p->port = in->port != 0 ? in->port : BGP_PORT;
    config_check_duplicates(s, "nodeSelectors", &in->node_selectors);
    return config_node_set(&p->nodes, s, SELECTS_PEER_NODES, &in->node_selectors) && good;
}

/* --- timers --- */

#define TIMERS "invalid BGPPeer timers: "

/* OPEN carries whole seconds: less than one becomes 0, which means no hold timer. */
static bool is_hold_time(int64_t ns)
{
    return ns >= 0 && (ns < NS_PER_SEC || ns >= HOLD_MIN_NS);
}

static void refuse_timers(struct subject *s, struct opt_duration hold,
                          struct opt_duration keepalive)
{
    const struct bgp_peer *in = &s->o->peer;

    if (!is_hold_time(hold.ns))
        subject_fault(s, TIMERS "invalid hold time \"%s\"%s: must be 0 or >=3s",
                      duration_format(hold.ns).s,
                      in->hold_time.set ? "" : " (3 times the keepaliveTime)");
    else if (keepalive.ns < 0)
        subject_fault(s, TIMERS "invalid keepaliveTime \"%s\", must not be negative",
                      duration_format(keepalive.ns).s);
    else if (keepalive.ns > hold.ns)
        subject_fault(s, TIMERS "invalid keepaliveTime \"%s\", must be lower than holdTime \"%s\"",
                      duration_format(keepalive.ns).s, duration_format(hold.ns).s);
}

/* Limits the hold time to what fits into an OPEN message, and the keepalive interval
 * accordingly. */
static void cap_timers(struct subject *s, struct peer *p)
{
    if (p->hold_time.ns <= HOLD_MAX_NS)
        return;
    subject_warn(s, "holdTime %s does not fit into BGP's 16 bits; %s is used",
                 duration_format(p->hold_time.ns).s, duration_format(HOLD_MAX_NS).s);
    p->hold_time.ns = HOLD_MAX_NS;
    if (p->keepalive_time.ns > HOLD_MAX_NS / 3)
        p->keepalive_time.ns = HOLD_MAX_NS / 3;
}

/* If only one of hold time and keepalive time is given, the other follows from it. Without both,
 * the BGP engine uses its defaults. */
static void add_timers(struct subject *s, struct peer *p)
{
    struct opt_duration hold = s->o->peer.hold_time, keepalive = s->o->peer.keepalive_time;
    int64_t thrice;

    p->connect_time = s->o->peer.connect_time;
    if (!hold.set && !keepalive.set)
        return;
    if (!keepalive.set)
        keepalive = (struct opt_duration){.set = true, .ns = hold.ns / 3};
    if (!hold.set) {
        if (ckd_mul(&thrice, keepalive.ns, INT64_C(3)))
            thrice = keepalive.ns < 0 ? INT64_MIN : INT64_MAX;
        hold = (struct opt_duration){.set = true, .ns = thrice};
    }
    refuse_timers(s, hold, keepalive);
    p->hold_time = hold;
    p->keepalive_time = keepalive;
    cap_timers(s, p);
}

/* --- password --- */

static const struct object *find_secret(const struct config_input *in, const char *name)
{
    for (size_t i = 0; i < in->secrets.count; i++) {
        const struct meta *m = &in->secrets.items[i]->meta;

        if (str_eq(m->name, name) && str_eq(m->namespace, in->namespace))
            return in->secrets.items[i];
    }
    return NULL;
}

/* The message ends as in MetalLB. */
static void refuse_secret(struct subject *s, const char *error)
{
    subject_fault(s, "%s\nfailed to parse peer %s password secret", error, s->o->meta.name);
    s->b->faults->items[s->b->faults->count - 1].is_about_secret = true;
}

/* "<namespace>"/"<name>" */
static const char *quoted_path(struct builder *b, const char *namespace, const char *name)
{
    return arena_printf(b->scratch, "%s/%s", config_quote(b, namespace), config_quote(b, name));
}

/* Looks the Secret up in MetalLB's namespace; like MetalLB, ignores passwordSecret.namespace. */
static const char *secret_password(struct subject *s)
{
    struct builder *b = s->b;
    const char *name = s->o->peer.secret_name;
    const struct object *secret = find_secret(&b->in, name);
    const char *path = quoted_path(b, b->in.namespace, name);

    if (secret == NULL) {
        refuse_secret(s, arena_printf(b->scratch, "secret ref not found for peer config %s",
                                      quoted_path(b, s->o->meta.namespace, s->o->meta.name)));
        return "";
    }
    if (!str_eq(secret->secret.type, "kubernetes.io/basic-auth")) {
        refuse_secret(s, arena_printf(b->scratch,
                                      "secret type mismatch on %s, type "
                                      "\"kubernetes.io/basic-auth\" is expected ",
                                      path));
        return "";
    }
    if (!secret->secret.has_password) {
        refuse_secret(s, arena_printf(b->scratch, "password not specified in the secret %s", path));
        return "";
    }
    return secret->secret.password;
}

/* Names the source of the password in messages. */
static const char *password_source(const struct subject *s)
{
    const char *name = s->o->peer.secret_name;

    if (str_empty(name))
        return "password";
    return arena_printf(s->b->scratch, "the password in Secret %s",
                        quoted_path(s->b, s->b->in.namespace, name));
}

/* Removes trailing line breaks, which `echo` and editors add. They cannot be part of the password,
 * since routers have it in a line of their configuration. */
static const char *without_line_end(struct subject *s, const char *password)
{
    size_t len = strlen(password), kept = len;

    while (kept > 0 && (password[kept - 1] == '\n' || password[kept - 1] == '\r'))
        kept--;
    if (kept == len)
        return password;
    subject_warn(s, "%s ends with a line break, which is left out", password_source(s));
    return arena_strndup(s->b->scratch, password, kept);
}

static void check_password(struct subject *s, const char *password)
{
    if (!str_empty(s->o->peer.secret_name) && str_empty(password))
        subject_warn(s,
                     "%s is empty, so the session has none: put the router's password into the "
                     "Secret, or remove passwordSecret",
                     password_source(s));
    if (strlen(password) > PASSWORD_MAX)
        subject_warn(s,
                     "%s has %zu bytes, and TCP MD5 signatures take at most %d: there will be no "
                     "session; choose a shorter one",
                     password_source(s), strlen(password), PASSWORD_MAX);
}

static void add_password(struct subject *s, struct peer *p)
{
    const struct bgp_peer *in = &s->o->peer;
    const char *password = in->password;
    size_t faults = s->faults;

    if (!str_empty(in->password) && !str_empty(in->secret_name))
        subject_fault(s, "can not have both password and secret ref set in peer config %s",
                      quoted_path(s->b, s->o->meta.namespace, s->o->meta.name));
    else if (!str_empty(in->secret_name))
        password = secret_password(s);
    if (s->faults == faults && password != NULL) {
        password = without_line_end(s, password);
        check_password(s, password);
    }
    p->password = arena_strdup(s->b->arena, password);
}

/* --- peers --- */

static void add_bfd(struct subject *s, struct peer *p)
{
    const struct snapshot *c = s->b->snap;
    const char *name = s->o->peer.bfd_profile;

    if (str_empty(name))
        return;
    for (size_t i = 0; i < c->bfd_profile_count; i++) {
        if (str_eq(c->bfd_profiles[i].name, name)) {
            p->bfd = &c->bfd_profiles[i];
            return;
        }
    }
    subject_fault_bare(s, "peer %s referencing non existing bfd profile %s", p->name, name);
}

/* Replies of a peer in a VRF follow the routes of that VRF. */
static void add_return(struct subject *s, struct peer *p)
{
    const char *value = subject_annotation(s, ANNOTATION_RETURN);

    if (value == NULL)
        return;
    if (!str_eq(value, "same-way")) {
        subject_warn(
            s, "annotation " ANNOTATION_RETURN " is \"%s\", which has no effect; use same-way",
            value);
        return;
    }
    if (!str_empty(p->vrf)) {
        subject_warn(s, "annotation " ANNOTATION_RETURN " has no effect on a peer in a VRF");
        return;
    }
    if (peer_family(p) == IP_V4 && peer_carries(p, IP_V6))
        subject_warn(s, "annotation " ANNOTATION_RETURN " has no effect on IPv6: the peer has an "
                        "IPv4 address; write a BGPPeer with its IPv6 address, too");
    p->returns_same_way = true;
}

static void add_peer(struct builder *b, struct peer_draft *d)
{
    struct peer *p = d->peer;
    struct subject s = {
        .b = b,
        .o = d->o,
        .wrapper = arena_printf(b->scratch, "parsing peer %s ", d->o->meta.name),
    };

    p->name = arena_strdup(b->arena, d->o->meta.name);
    add_asns(&s, p);
    d->is_identified = add_addresses(&s, p);
    add_timers(&s, p);
    add_password(&s, p);
    add_bfd(&s, p);
    p->graceful_restart = d->o->peer.graceful_restart;
    p->dual_stack_address_family = d->o->peer.dual_stack_address_family;
    add_return(&s, p);
    if (d->o->peer.disable_mp)
        subject_warn(&s, "disableMP is deprecated and has no effect: remove it");
}

/* A node cannot have two sessions with the same endpoints. */
static bool peers_collide(const struct builder *b, const struct peer *x, const struct peer *y)
{
    return ip_eq(x->address, y->address) && str_eq(x->interface, y->interface) &&
           str_eq(x->vrf, y->vrf) && x->port == y->port &&
           ip_eq(x->source_address, y->source_address) && x->gateway == y->gateway &&
           str_eq(x->source_from, y->source_from) &&
           (b->nodes.count == 0 || bitset_meets(&x->nodes, &y->nodes));
}

static void check_duplicates(struct builder *b, size_t index)
{
    const struct peer_draft *d = &b->peers[index];
    struct subject s = {.b = b, .o = d->o, .wrapper = ""};
    const struct peer *p = d->peer;
    const char *place = p->gateway != IP_NONE ? peer_from(p) : p->interface;

    if (index > 0 && str_eq(p->name, b->peers[index - 1].peer->name)) {
        subject_fault(&s, "peer %s already exists", p->name);
        return;
    }
    for (size_t i = 0; d->is_identified && i < index; i++) {
        const struct peer *q = b->peers[i].peer;

        if (b->peers[i].is_identified && peers_collide(b, p, q)) {
            subject_fault(&s,
                          "peer %s%s%s already exists: BGPPeers \"%s\" and \"%s\" select the same "
                          "node and have the same address, VRF, port and source address",
                          p->address.family != IP_NONE ? ip_format(p->address).s : place,
                          str_empty(p->vrf) ? "" : "-", p->vrf, q->name, p->name);
            return;
        }
    }
}

void config_add_peers(struct builder *b)
{
    const struct object_list *all = &b->in.peers;
    struct peer *peers = arena_calloc(b->arena, all->count, sizeof(*peers));

    add_bfd_profiles(b);
    b->peers = arena_calloc(b->scratch, all->count, sizeof(*b->peers));
    b->peer_count = all->count;
    for (size_t i = 0; i < all->count; i++) {
        b->peers[i] = (struct peer_draft){.o = all->items[i], .peer = &peers[i]};
        add_peer(b, &b->peers[i]);
        check_duplicates(b, i);
    }
    b->snap->peers = peers;
    b->snap->peer_count = all->count;
}
