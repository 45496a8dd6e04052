/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/mac_owners.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "membership/member_features.h"
#include "probe/mac_vendor.h"

#include <stdlib.h>
#include <string.h>

enum {
    SUSPECTS_MAX = 16, /* forged frames can only evict other entries */
    FORMER_MAX = 16,   /* nodes that were lost, and that gossip no longer lists as such */
};
#define REMEMBERED_NS (600 * NS_PER_SEC) /* cache lifetime: a router may be reconfigured */

struct suspect {
    uint8_t mac[ETH_ALEN];
    struct ip ip; /* the address that it claimed */
    enum station_kind kind;
    enum sighting sighting;
    struct mono since; /* unset: no suspect */
};

/* A node that has ceased to be a member without a farewell. */
struct lost {
    struct gossip_addr addr;
    size_t mac_count;
    uint8_t macs[MEMBER_MACS_MAX][ETH_ALEN];
    char node[];
};

struct mac_owners {
    struct mac_owners_options options;
    struct suspect suspects[SUSPECTS_MAX];
    size_t next;     /* to be overwritten */
    bool is_asking;  /* one probe at a time */
    struct map lost; /* by node, owned; the oldest first */
    size_t lost_now; /* those that gossip lists as lost; they come last */
    bool is_alone;
};

/* --- an address that no Service has --- */

enum { TRIES = 256 }; /* addresses of a prefix */

struct used {
    struct ip *items; /* sorted */
    size_t count, cap;
};

static void add_used(void *arg, struct ip ip)
{
    struct used *u = arg;

    u->items = array_grow(u->items, &u->cap, u->count + 1, sizeof(*u->items));
    u->items[u->count++] = ip;
}

/* The interface in the network of the address; 0: none. */
static uint32_t ifindex_of(const struct mac_owners *m, struct ip ip)
{
    const struct asking_tools *t = m->options.tools;
    struct probe_path path;

    return probe_path_find(&path, t->interfaces, t->routes, ip) && ip_eq(path.via, ip)
               ? path.ifindex
               : 0;
}

/* Proxy ARP and proxy NDP are separate settings of each interface of a router. */
static bool is_same_segment(const struct mac_owners *m, struct ip a, struct ip b)
{
    return a.family == b.family && ifindex_of(m, a) == ifindex_of(m, b);
}

static bool is_used(const struct used *u, struct ip ip)
{
    return bsearch(&ip, u->items, u->count, sizeof(ip), ip_cmp_ptr) != NULL;
}

/* For a pool that is full. If another host has that address, it answers beside the router. */
static struct ip find_neighbour(const struct mac_owners *m, struct ip like, const struct used *u)
{
    struct ip at = like;

    for (int k = 0; k < TRIES && ip_prev(&at, at) && is_same_segment(m, at, like); k++) {
        if (!is_used(u, at))
            return at;
    }
    return (struct ip){0};
}

/* Searches from the end, since Services get the first addresses. */
static struct ip find_free(const struct mac_owners *m, const struct pool *p, struct ip like,
                           const struct used *u)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        struct ip at = prefix_last(p->prefixes[i]);

        for (int k = 0;
             k < TRIES && at.family == like.family && prefix_contains(p->prefixes[i], at); k++) {
            if (!is_used(u, at) && !pool_spares(p, at)) {
                if (is_same_segment(m, at, like))
                    return at;
                break; /* the prefix is in another network */
            }
            if (!ip_prev(&at, at))
                break;
        }
    }
    return find_neighbour(m, like, u);
}

static struct ip free_address(const struct mac_owners *m, struct ip like)
{
    const struct pool *p = m->options.pool_of(m->options.arg, like);
    struct used u = {0};
    struct ip found;

    if (p == NULL)
        return (struct ip){0};
    add_used(&u, like);
    m->options.each_address(m->options.arg, add_used, &u);
    if (u.count > 1)
        qsort(u.items, u.count, sizeof(*u.items), ip_cmp_ptr);
    found = find_free(m, p, like, &u);
    free(u.items);
    return found;
}

/* --- suspects --- */

static struct suspect *find_suspect(struct mac_owners *m, const uint8_t mac[ETH_ALEN])
{
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        struct suspect *p = &m->suspects[i];

        if (mono_is_set(p->since) && memcmp(p->mac, mac, ETH_ALEN) == 0)
            return p;
    }
    return NULL;
}

static bool has_answered(const struct probe_fsm *f, const uint8_t mac[ETH_ALEN])
{
    for (unsigned i = 0; i < f->station_count; i++) {
        if (memcmp(f->stations[i], mac, ETH_ALEN) == 0)
            return true;
    }
    return false;
}

static bool ask(struct mac_owners *s, const struct suspect *p);

/* The probe of the unused address has ended: suspects that replied use proxy ARP. Suspects of
 * another interface, family or sighting need a probe of their own. */
static void on_end(void *arg, const struct probe_fsm *f)
{
    struct mac_owners *m = arg;

    m->is_asking = false;
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        struct suspect *p = &m->suspects[i];

        if (!mono_is_set(p->since) || p->kind != STATION_SUSPECT)
            continue;
        if (has_answered(f, p->mac))
            p->kind = STATION_PROXY;
        else if ((is_same_segment(m, p->ip, f->question.ip) &&
                  f->question.is_conflict_probe == (p->sighting == SEEN_BY_CONFLICT_PROBE)) ||
                 !ask(m, p))
            p->kind = STATION_STRANGER;
    }
    m->options.found_out(m->options.arg);
}

/* Probes an unused address of the pool. Returns false if that is not possible. */
static bool ask(struct mac_owners *m, const struct suspect *p)
{
    const struct asking_tools *t = m->options.tools;
    struct probe_question q = {.is_conflict_probe = p->sighting == SEEN_BY_CONFLICT_PROBE,
                               .awaits_all = true};
    struct probe_path path;

    if (m->is_asking)
        return true;
    q.ip = q.via = free_address(m, p->ip);
    if (q.ip.family == IP_NONE || !probe_path_find(&path, t->interfaces, t->routes, q.ip) ||
        !ip_eq(path.via, q.ip))
        return false;
    m->is_asking = prober_ask(t->prober, &path, &q, on_end, m) >= 0;
    return m->is_asking;
}

static enum station_kind suspect(struct mac_owners *m, const uint8_t mac[ETH_ALEN], struct ip ip,
                                 enum sighting sighting)
{
    struct suspect *p = find_suspect(m, mac);
    struct mono now = mono_now();

    if (p != NULL && mono_sub(now, p->since) < REMEMBERED_NS)
        return p->kind;
    if (p == NULL) {
        p = &m->suspects[m->next];
        m->next = (m->next + 1) % SUSPECTS_MAX;
    }
    *p = (struct suspect){.ip = ip, .sighting = sighting, .since = now};
    memcpy(p->mac, mac, ETH_ALEN);
    p->kind = ask(m, p) ? STATION_SUSPECT : STATION_STRANGER;
    return p->kind;
}

struct string_list mac_owners_proxies(const struct mac_owners *m, struct arena *a)
{
    struct string_list macs = {.items = arena_calloc(a, SUSPECTS_MAX, sizeof(*macs.items))};

    for (const struct suspect *p = m->suspects; p < m->suspects + SUSPECTS_MAX; p++) {
        if (p->kind == STATION_PROXY)
            macs.items[macs.count++] = arena_strdup(a, mac_format(p->mac).s);
    }
    return macs;
}

/* --- nodes --- */

struct search {
    const struct mac_owners *mac_owners;
    const uint8_t *mac;
    const char *found;
};

static bool has_said_farewell(const struct membership *m, const char *node)
{
    int64_t silent_ns;
    bool has_left;

    return membership_loss(m, node, &has_left, &silent_ns) && has_left;
}

/* A speaker goes on answering for a moment after its farewell. */
static void find_node(const struct membership_peer *p, void *arg)
{
    struct search *s = arg;
    const struct mac_owners_options *o = &s->mac_owners->options;
    const struct member_interfaces *l = membership_interfaces(o->membership, p->node);

    if (str_eq(p->node, o->node) || (!p->alive && !has_said_farewell(o->membership, p->node)))
        return;
    for (size_t i = 0; l != NULL && i < l->report.mac_count; i++) {
        if (memcmp(l->report.macs[i], s->mac, ETH_ALEN) == 0)
            s->found = p->node;
    }
}

/* Two interfaces of this node may be on one link. */
static void find_own(const struct interface *i, void *arg)
{
    struct search *s = arg;

    if (i->ethernet && memcmp(i->mac, s->mac, ETH_ALEN) == 0)
        s->found = s->mac_owners->options.node;
}

static struct search search(const struct mac_owners *m, const uint8_t mac[ETH_ALEN])
{
    struct search search = {.mac_owners = m, .mac = mac};

    interfaces_each(m->options.tools->interfaces, find_own, &search);
    if (m->options.membership != NULL)
        membership_each(m->options.membership, find_node, &search);
    return search;
}

bool mac_owners_tell_apart(const struct mac_owners *m)
{
    if (m->options.membership == NULL)
        return m->is_alone;
    return feature_is_active(member_features(m->options.membership), FEATURE_CONFLICTS);
}

/* --- nodes that gossip does not reach --- */

static void note_lost(const struct membership_peer *p, void *arg)
{
    struct mac_owners *m = arg;
    const struct member_interfaces *told = membership_interfaces(m->options.membership, p->node);
    const size_t size = strlen(p->node) + 1;
    struct lost *l;
    int64_t silent_ns;
    bool has_left;

    if (p->alive || told == NULL || str_eq(p->node, m->options.node) ||
        !membership_loss(m->options.membership, p->node, &has_left, &silent_ns) || has_left)
        return;
    l = map_del_str(&m->lost, p->node);
    if (l == NULL)
        l = xmalloc(sizeof(*l) + size);
    memcpy(l->node, p->node, size);
    (void)map_put_str(&m->lost, l->node, l); /* it is new */
    m->lost_now++;
    l->addr = p->addr;
    l->mac_count = told->report.mac_count;
    memcpy(l->macs, told->report.macs, sizeof(l->macs));
}

void mac_owners_on_members(struct mac_owners *m)
{
    m->lost_now = 0;
    membership_each(m->options.membership, note_lost, m);
    while (m->lost.count > m->lost_now + FORMER_MAX)
        free(map_del_str(&m->lost, map_next(&m->lost, NULL)->key));
}

static const struct lost *find_lost(const struct mac_owners *m, const uint8_t mac[ETH_ALEN])
{
    MAP_EACH (&m->lost, e) {
        const struct lost *l = e->value;

        for (size_t i = 0; i < l->mac_count; i++) {
            if (memcmp(l->macs[i], mac, ETH_ALEN) == 0)
                return l;
        }
    }
    return NULL;
}

struct unmet {
    const struct mac_owners *mac_owners;
    struct gossip_addr addr;
};

static void find_unmet(void *arg, struct gossip_addr addr, bool has_left)
{
    struct unmet *u = arg;

    MAP_EACH (&u->mac_owners->lost, e) {
        const struct lost *l = e->value;

        if (l->mac_count > 0 && gossip_addr_eq(l->addr, addr))
            return;
    }
    if (!has_left)
        u->addr = addr;
}

static enum gossip_fault gossip_fault_of(const struct membership *m)
{
    if (m == NULL)
        return GOSSIP_FAULT_UNKNOWN;
    if (membership_lacks_carrier(m))
        return GOSSIP_FAULT_CARRIER;
    return membership_hears_other_key(m) ? GOSSIP_FAULT_KEY : GOSSIP_FAULT_UNKNOWN;
}

struct station mac_owners_look(struct mac_owners *m, const uint8_t mac[ETH_ALEN], struct ip ip,
                               enum sighting sighting)
{
    const struct search found = search(m, mac);
    const struct lost *lost = find_lost(m, mac);
    struct unmet unmet = {.mac_owners = m};
    struct station other = {0};

    if (found.found != NULL)
        return (struct station){.kind = STATION_NODE, .node = found.found};
    if (lost != NULL)
        return (struct station){.kind = STATION_LOST_NODE,
                                .node = lost->node,
                                .gossip_ip = lost->addr.ip,
                                .gossip_port = lost->addr.port,
                                .gossip_fault = gossip_fault_of(m->options.membership)};
    other.kind = mac_owners_tell_apart(m) ? suspect(m, mac, ip, sighting) : STATION_UNKNOWN;
    if (other.kind != STATION_STRANGER)
        return other;
    (void)mac_vendor(other.vendor, MAC_VENDORS, mac); /* else it stays empty */
    if (m->options.membership != NULL)
        membership_each_missing(m->options.membership, find_unmet, &unmet);
    other.gossip_ip = unmet.addr.ip;
    other.gossip_port = unmet.addr.port;
    other.gossip_fault = gossip_fault_of(m->options.membership);
    return other;
}

/* --- lifecycle --- */

void mac_owners_set_alone(struct mac_owners *m, bool is_alone)
{
    m->is_alone = is_alone;
}

struct mac_owners *mac_owners_new(const struct mac_owners_options *options)
{
    struct mac_owners *m = xcalloc(1, sizeof(*m));

    m->options = *options;
    return m;
}

struct mac_owners *mac_owners_free(struct mac_owners *m)
{
    if (m == NULL)
        return NULL;
    prober_cancel(m->options.tools->prober, m);
    MAP_EACH (&m->lost, e)
        free(e->value);
    map_done(&m->lost);
    free(m);
    return NULL;
}
