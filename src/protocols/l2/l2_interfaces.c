/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Excluded interfaces, networks without carrier, the addresses of interfaces, then the ARP and NDP
 * session of each interface.
 */
#include "l2/l2_interfaces.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "l2/l2_int.h"

#include <errno.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

/* --- excluded interfaces --- */

struct exclude {
    regex_t *items;
    size_t count; /* number of compiled expressions */
};

int exclude_new(struct exclude **ret, const struct string_list *expressions, struct err *err)
{
    CLEANUP(exclude_freep) struct exclude *x = xcalloc(1, sizeof(*x));

    x->items = xcalloc(expressions->count + 1, sizeof(*x->items));
    for (size_t i = 0; i < expressions->count; i++) {
        const char *text = expressions->items[i];
        int e = regcomp(&x->items[i], text, REG_EXTENDED | REG_NOSUB);
        char why[128];

        if (e != 0) {
            regerror(e, &x->items[i], why, sizeof(why));
            return err_set(err, -EINVAL, "interface exclusion \"%s\": %s", text, why);
        }
        x->count++;
    }
    *ret = TAKE(x);
    return 0;
}

struct exclude *exclude_free(struct exclude *x)
{
    if (x == NULL)
        return NULL;
    for (size_t i = 0; i < x->count; i++)
        regfree(&x->items[i]);
    free(x->items);
    free(x);
    return NULL;
}

bool exclude_has(const struct exclude *x, const char *name)
{
    for (size_t i = 0; i < x->count; i++) {
        if (regexec(&x->items[i], name, 0, NULL, 0) == 0)
            return true;
    }
    return false;
}

/* --- networks without carrier --- */

struct networks {
    struct prefix *items; /* owned */
    size_t count, cap;
};

static void networks_done(struct networks *n)
{
    free(n->items);
}

static void networks_add(struct prefix network, void *arg)
{
    struct networks *n = arg;

    n->items = array_grow(n->items, &n->cap, n->count + 1, sizeof(*n->items));
    n->items[n->count++] = network;
}

/* Collects the networks of all interfaces with, or without, carrier. */
static void collect(struct networks *ret, const struct l2 *l2, bool carrier)
{
    MAP_EACH (&l2->interfaces, e) {
        const struct l2_interface *i = e->value;

        if (!i->excluded && i->iface.master == 0 && i->iface.carrier == carrier)
            interfaces_each_network(l2->monitor, i->iface.ifindex, networks_add, ret);
    }
}

static bool is_reached(const struct networks *reached, struct prefix p)
{
    for (size_t i = 0; i < reached->count; i++) {
        if (prefix_overlaps(reached->items[i], p))
            return true;
    }
    return false;
}

size_t l2_cut_off(const struct l2 *l2, struct prefix *ret, size_t max)
{
    CLEANUP(networks_done) struct networks reached = {0}, lost = {0};
    size_t count = 0;

    collect(&reached, l2, true);
    collect(&lost, l2, false);
    if (lost.count > 1)
        qsort(lost.items, lost.count, sizeof(*lost.items), prefix_cmp_ptr);
    for (size_t i = 0; i < lost.count && count < max; i++) {
        if (!is_reached(&reached, lost.items[i]) &&
            (count == 0 || !prefix_eq(ret[count - 1], lost.items[i])))
            ret[count++] = lost.items[i];
    }
    return count;
}

enum l2_interface_use l2_interface_state(const struct l2 *l2, const char *name)
{
    MAP_EACH (&l2->interfaces, e) {
        const struct l2_interface *i = e->value;

        if (strcmp(i->iface.name, name) != 0 || i->excluded || i->iface.master != 0)
            continue;
        return i->iface.carrier ? L2_INTERFACE_UP : L2_INTERFACE_NO_CARRIER;
    }
    return L2_INTERFACE_ABSENT;
}

/* --- interfaces and their addresses --- */

struct collection {
    uint32_t ifindex;
    bool awaits_v6;        /* duplicate address detection of an IPv6 address is running */
    struct host_ip *items; /* owned */
    size_t count, cap;
};

static void collection_done(struct collection *c)
{
    free(c->items);
}

/* Skips single-host addresses: they do not identify a network, and may have been added for a
 * Service by kube-proxy or an administrator. */
static void add_address(const struct host_address *address, void *arg)
{
    struct collection *c = arg;

    if (address->ifindex != c->ifindex)
        return;
    if (address->tentative && address->ip.family == IP_V6)
        c->awaits_v6 = true;
    if (ip_is_link_local(address->ip) || address->prefix_len >= ip_bits(address->ip.family))
        return;
    c->items = array_grow(c->items, &c->cap, c->count + 1, sizeof(*c->items));
    c->items[c->count++] = (struct host_ip){address->ip, address->prefix_len};
}

static int by_address(const void *a, const void *b)
{
    const struct host_ip *x = a, *y = b;
    int c = ip_cmp(x->ip, y->ip);

    return c != 0 ? c : (int)x->len - (int)y->len;
}

static int by_name(const void *a, const void *b)
{
    const struct l2_interface *const *x = a, *const *y = b;

    return strcmp((*x)->iface.name, (*y)->iface.name);
}

static void view_interface(const struct l2_interface *i, l2_interface_view_fn fn, void *arg)
{
    CLEANUP(collection_done) struct collection c = {.ifindex = i->iface.ifindex};
    bool usable = i->iface.up && !i->iface.noarp;

    interfaces_each_host_address(i->l2->monitor, add_address, &c);
    if (c.count > 1)
        qsort(c.items, c.count, sizeof(*c.items), by_address);
    fn(arg, &(struct l2_interface_view){
                .name = i->iface.name,
                .v4 = usable && i->iface.broadcast,
                .v6 = usable && (c.awaits_v6 || l2_interface_has_v6(&i->iface)),
                .mac = i->iface.mac,
                .leads_to_pod = i->iface.leads_elsewhere,
                .addresses = c.items,
                .address_count = c.count,
                .prefix = i->iface.prefix,
            });
}

void l2_each_interface(const struct l2 *l2, l2_interface_view_fn fn, void *arg)
{
    CLEANUP(xfreep)
    const struct l2_interface **all = xcalloc(l2->interfaces.count + 1, sizeof(*all));
    size_t count = 0;

    MAP_EACH (&l2->interfaces, e) {
        const struct l2_interface *i = e->value;

        if (!i->excluded && i->iface.master == 0 && i->iface.ethernet)
            all[count++] = i;
    }
    if (count > 1)
        qsort(all, count, sizeof(*all), by_name);
    for (size_t i = 0; i < count; i++)
        view_interface(all[i], fn, arg);
}

/* --- sessions --- */

/*
 * A session ends when the name, the MAC address or the IPv6 source address of its interface
 * changes, and a new one is opened at once. An interface on which addresses become reachable, by a
 * new session or by its carrier, gets a burst; so does one whose path to the switch has changed.
 */

#define REOPEN_NS (10 * NS_PER_SEC)
#define DEFEND_NS (10 * NS_PER_SEC)
#define DEFEND_WAIT_NS (500 * NS_PER_MS)

/* Without addresses there is no burst; addresses that are added later start their own. One that is
 * under way begins again, since its next round may be a second away. */
static void l2_interface_burst(struct l2_interface *i, enum ip_family family, struct mono now)
{
    burst_cancel_interface(i->l2->burst, i->iface.ifindex, family);
    if (i->iface.carrier && i->l2->addresses.count > 0 && l2_interface_serves(i, family))
        burst_interface(i->l2->burst, i->iface.ifindex, family, now);
}

static void l2_interface_burst_both(struct l2_interface *i, struct mono now)
{
    l2_interface_burst(i, IP_V4, now);
    l2_interface_burst(i, IP_V6, now);
}

/*
 * --- several interfaces on one link ---
 *
 * One without an address in the network leaves the answer to one that has such an address: with
 * strict reverse path filtering, the kernel drops what clients send to the first. It does so only
 * if its clients can hear the other one: its frames arrive here, or it is a macvlan of this one.
 */

bool l2_interface_announces(const struct l2_interface *i, const struct address *address)
{
    if (!rule_allows(address->rule, i->iface.name))
        return false;
    MAP_EACH (&i->hears, e) {
        const struct l2_interface *other = e->value;

        if (other->iface.carrier && l2_interface_serves(other, address->ip.family) &&
            rule_allows(address->rule, other->iface.name) &&
            l2_interface_has_subnet(other, address->ip))
            return l2_interface_has_subnet(i, address->ip);
    }
    return true;
}

/* Returns whether that is new. */
static bool hear(struct l2_interface *i, struct l2_interface *other)
{
    if (map_find(&i->hears, &other->iface.ifindex, sizeof(other->iface.ifindex)) != NULL)
        return false;
    map_put(&i->hears, &other->iface.ifindex, sizeof(other->iface.ifindex), other);
    return true;
}

/* The interface is gone, or may be on another link now. The others take its addresses back. */
static void forget_link(struct l2_interface *i, struct mono now)
{
    map_done(&i->hears);
    MAP_EACH (&i->l2->interfaces, e) {
        struct l2_interface *other = e->value;

        if (map_find(&other->hears, &i->iface.ifindex, sizeof(i->iface.ifindex)) == NULL)
            continue;
        map_del(&other->hears, &i->iface.ifindex, sizeof(i->iface.ifindex));
        l2_interface_burst_both(other, now);
    }
}

/* --- callbacks of sessions --- */

static enum arp_result lookup_arp(void *arg, struct ip target)
{
    const struct l2_interface *i = arg;
    const struct address *address = address_find(i->l2, target);

    if (address == NULL)
        return ARP_DROP_ANNOUNCE_IP;
    return l2_interface_announces(i, address) ? ARP_ANSWER : ARP_DROP_INTERFACE;
}

static enum ndp_result lookup_ndp(void *arg, struct ip target)
{
    const struct l2_interface *i = arg;
    const struct address *address = address_find(i->l2, target);

    if (address == NULL)
        return NDP_DROP_ANNOUNCE_IP;
    return l2_interface_announces(i, address) ? NDP_ANSWER : NDP_DROP_INTERFACE;
}

static bool holds_reply(void *arg, const struct l2_exchange *x)
{
    const struct l2_interface *i = arg;
    struct ndp_solicit s;

    if (x->ip.family == IP_V6 && i->l2->yields != NULL &&
        ndp_read(&s, x->request, x->request_len) == 0 && s.from.hi == 0 && s.from.lo == 0 &&
        i->l2->yields(i->l2->arg, x->ip))
        return true;
    if (guard_holds_reply(i->l2->guard, i->iface.ifindex, x))
        return true;
    arp_meter_count(i, x->ip.family, 1);
    return false;
}

void l2_interface_on_answered(void *arg, struct ip ip, bool sent)
{
    const struct l2_interface *i = arg;
    struct address *address = address_find(i->l2, ip);

    if (address == NULL)
        return;
    address->requests_received++;
    address->responses_sent += sent;
    if (address->asked_on != i->iface.ifindex && i->l2->asked != NULL)
        i->l2->asked(i->l2->arg, ip, i->iface.name);
    address->asked_on = i->iface.ifindex;
}

/*
 * Whether the frame came from this node. If so, a burst follows the first one: clients may have
 * learnt the other interface, which in turn has to hear this one. VLANs share the address of their
 * parent, so a frame tells nothing if several interfaces have its address.
 */
static bool hears_own(struct l2_interface *i, const uint8_t mac[ETH_ALEN], struct mono now)
{
    struct l2_interface *sender = NULL;
    size_t senders = 0;
    bool is_own = false;

    MAP_EACH (&i->l2->interfaces, e) {
        struct l2_interface *other = e->value;

        if (memcmp(other->iface.mac, mac, ETH_ALEN) != 0)
            continue;
        is_own = true;
        if (other->arp != NULL || other->ndp != NULL) {
            sender = other;
            senders++;
        }
    }
    if (senders == 1 && sender != i && hear(i, sender)) {
        l2_interface_burst_both(i, now);
        timer_soon(&i->l2->timer); /* its callback rearms the timer */
    }
    return is_own;
}

/*
 * Another node, perhaps one that has just recovered, believes that it is the owner. Its
 * announcement would stay in the neighbours' caches, so we announce the address again, at most
 * every 10 s as in RFC 5227 section 2.4. We wait half a second first: perhaps we are about to learn
 * that we no longer own the address.
 */
static void on_rival(void *arg, struct ip ip, const uint8_t mac[ETH_ALEN])
{
    struct l2_interface *i = arg;
    struct l2 *l2 = i->l2;
    struct mono now = mono_now();
    struct address *address = address_find(l2, ip);

    if (address == NULL || hears_own(i, mac, now))
        return;
    if (l2->rival != NULL)
        l2->rival(l2->arg, address->holders->holder, ip, mac);
    address = address_find(l2, ip); /* the callback may have withdrawn it */
    if (address == NULL || mono_is_set(address->defend_at))
        return;
    if (!guard_on_claim(l2->guard, ip, mac, now) || mono_before(now, address->defend_before)) {
        guard_watch(l2->guard, ip, mac, now);
        return;
    }
    address->defend_before = mono_add(now, DEFEND_NS);
    address->defend_at = mono_add(now, DEFEND_WAIT_NS);
    memcpy(address->rival, mac, ETH_ALEN);
    l2->defend_at = mono_earlier(l2->defend_at, address->defend_at);
    timer_soon(&l2->timer); /* its callback rearms the timer */
}

/* --- opening and closing sessions --- */

/* If the interface was removed, that is no error: its event follows. */
static void open_failed(struct l2_interface *i, const char *protocol, struct err *err,
                        struct mono now)
{
    struct l2 *l2 = i->l2;
    bool gone = err->code == -ENODEV || err->code == -ENXIO;

    if (!gone && log_limit_pass(&l2->limit_open, now.ns, REOPEN_NS))
        log_error("failed to create responder", F_S("protocol", protocol),
                  F_S("interface", i->iface.name), F_S("cause", err_text(err)));
    err_done(err);
    i->reason = L2_REASON_NO_SOCKET;
    l2->reopen_at = mono_earlier(l2->reopen_at, mono_add(now, REOPEN_NS));
}

static bool arp_open(struct l2_interface *i, struct mono now)
{
    struct arp_session_options o = {
        .base = i->l2->base,
        .filter = i->l2->arp_filter,
        .name = i->iface.name,
        .ifindex = i->iface.ifindex,
        .lookup = lookup_arp,
        .holds = holds_reply,
        .answered = l2_interface_on_answered,
        .rival = on_rival,
        .arg = i,
    };
    struct err err = {0};

    memcpy(o.mac, i->iface.mac, sizeof(o.mac));
    if (arp_session_new(&i->arp, &o, &err) < 0) {
        open_failed(i, "arp", &err, now);
        return false;
    }
    log_info("created ARP responder for interface", F_S("interface", i->iface.name));
    return true;
}

static bool ndp_open(struct l2_interface *i, struct mono now)
{
    struct ndp_session_options o = {
        .base = i->l2->base,
        .taps = i->l2->taps,
        .filter = i->l2->nd_filter,
        .name = i->iface.name,
        .ifindex = i->iface.ifindex,
        .lookup = lookup_ndp,
        .holds = holds_reply,
        .answered = l2_interface_on_answered,
        .rival = on_rival,
        .arg = i,
    };
    struct err err = {0};

    memcpy(o.mac, i->iface.mac, sizeof(o.mac));
    if (ndp_session_new(&i->ndp, &o, &err) < 0) {
        open_failed(i, "ndp", &err, now);
        return false;
    }
    MAP_EACH (&i->l2->addresses, e) {
        const struct address *address = e->value;

        if (address->ip.family == IP_V6 && rule_allows(address->rule, i->iface.name))
            ndp_session_join(i->ndp, address->ip);
    }
    log_info("created NDP responder for interface", F_S("interface", i->iface.name));
    return true;
}

static void arp_close(struct l2_interface *i)
{
    if (i->arp == NULL)
        return;
    i->dropped += arp_session_dropped(i->arp);
    i->arp = arp_session_free(i->arp);
    burst_cancel_interface(i->l2->burst, i->iface.ifindex, IP_V4);
    log_info("deleted ARP responder for interface", F_S("interface", i->iface.name));
}

static void ndp_close(struct l2_interface *i)
{
    if (i->ndp == NULL)
        return;
    i->dropped += ndp_session_dropped(i->ndp);
    i->ndp = ndp_session_free(i->ndp);
    burst_cancel_interface(i->l2->burst, i->iface.ifindex, IP_V6);
    log_info("deleted NDP responder for interface", F_S("interface", i->iface.name));
}

/* --- updates of interfaces --- */

struct l2_interface *l2_interface_free(struct l2_interface *i)
{
    if (i == NULL)
        return NULL;
    arp_close(i);
    ndp_close(i);
    owner_sockets_close(i);
    arp_meter_free(i->meter);
    for (int box = 0; box < OUTBOXES; box++)
        map_done(&i->outboxes[box]);
    map_done(&i->hears);
    free(i);
    return NULL;
}

bool l2_interface_has_v6(const struct interface *iface)
{
    return iface->link_local.family == IP_V6 || iface->global_v6.family == IP_V6;
}

/* The checks of MetalLB, in its order, and one for Ethernet, since other interfaces have no 6-byte
 * MAC address. */
static const char *interface_refusal(const struct l2_interface *i)
{
    if (i->excluded)
        return "excluded";
    if (!i->iface.up)
        return "down";
    if (i->iface.master != 0)
        return i->iface.in_vrf ? "in a VRF" : "enslaved";
    if (i->iface.noarp)
        return "noarp";
    return i->iface.ethernet ? NULL : "not Ethernet";
}

static void l2_interface_sync(struct l2_interface *i, bool has_new_path, struct mono now)
{
    const char *refusal = interface_refusal(i);
    bool arp = refusal == NULL && i->iface.broadcast;
    bool ndp = refusal == NULL && l2_interface_has_v6(&i->iface);

    i->reason = refusal != NULL ? refusal
                : !ndp          ? "no link-local address"
                : !arp          ? "not broadcast"
                                : NULL;
    if (!arp)
        arp_close(i);
    if (!ndp)
        ndp_close(i);
    if (arp && (i->arp == NULL ? arp_open(i, now) : has_new_path))
        l2_interface_burst(i, IP_V4, now);
    if (ndp && (i->ndp == NULL ? ndp_open(i, now) : has_new_path))
        l2_interface_burst(i, IP_V6, now);
    arp_meter_update(i);
}

static void l2_interface_update(struct l2_interface *i, const struct interface *next,
                                struct mono now)
{
    bool other = i->iface.generation != next->generation ||
                 strcmp(i->iface.name, next->name) != 0 ||
                 memcmp(i->iface.mac, next->mac, ETH_ALEN) != 0;
    bool flapped = i->iface.carrier_ups != next->carrier_ups;
    bool lost = i->iface.carrier && (!next->carrier || flapped);
    bool has_new_path = next->carrier && (!i->iface.carrier || flapped ||
                                          i->iface.path_changes != next->path_changes);

    if (other) {
        owner_sockets_close(i);
        arp_close(i);
        ndp_close(i);
    }
    if (other || lost || i->iface.master != next->master)
        forget_link(i, now);
    if (lost) { /* a new burst starts when the carrier returns */
        burst_cancel_interface(i->l2->burst, i->iface.ifindex, IP_V4);
        burst_cancel_interface(i->l2->burst, i->iface.ifindex, IP_V6);
    }
    i->iface = *next;
    if (other)
        i->excluded = exclude_has(i->l2->exclude, i->iface.name);
    l2_interface_sync(i, has_new_path, now);
    if (has_new_path && (i->arp != NULL || i->ndp != NULL))
        guard_on_new_path(i->l2->guard, now);
}

struct refresh {
    struct l2 *l2;
    struct mono now;
    bool is_first;
};

static void refresh_interface(const struct interface *iface, void *arg)
{
    const struct refresh *f = arg;
    struct l2 *l2 = f->l2;
    struct l2_interface *i = map_find(&l2->interfaces, &iface->ifindex, sizeof(iface->ifindex));

    if (i == NULL) {
        i = xcalloc(1, sizeof(*i));
        i->l2 = l2;
        i->is_late = !f->is_first;
        i->iface.ifindex = iface->ifindex;
        map_put(&l2->interfaces, &i->iface.ifindex, sizeof(i->iface.ifindex), i);
    }
    i->seen = true;
    l2_interface_update(i, iface, f->now);
}

void l2_interfaces_refresh(struct l2 *l2, struct mono now)
{
    struct refresh f = {.l2 = l2, .now = now, .is_first = l2->interfaces.count == 0};

    l2->reopen_at = (struct mono){0};
    MAP_EACH (&l2->interfaces, e)
        ((struct l2_interface *)e->value)->seen = false;
    interfaces_each(l2->monitor, refresh_interface, &f);
    MAP_EACH (&l2->interfaces, e) {
        struct l2_interface *i = e->value;
        struct l2_interface *parent =
            map_find(&l2->interfaces, &i->iface.macvlan_of, sizeof(i->iface.macvlan_of));

        if (i->seen && i->iface.carrier && parent != NULL)
            hear(parent, i);
        if (i->seen)
            continue;
        forget_link(i, now);
        map_del(&l2->interfaces, &i->iface.ifindex, sizeof(i->iface.ifindex));
        l2_interface_free(i);
    }
}
