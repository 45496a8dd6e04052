/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/stations.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "probe/mac_vendor.h"

#include <stdlib.h>
#include <string.h>

enum { SUSPECTS_MAX = 16 };              /* forged frames can only evict other entries */
#define REMEMBERED_NS (600 * NS_PER_SEC) /* cache lifetime: a router may be reconfigured */

struct suspect {
    uint8_t mac[ETH_ALEN];
    struct ip ip; /* the address that it claimed */
    enum station_kind kind;
    struct mono since; /* unset: no suspect */
};

struct stations {
    struct stations_options options;
    struct suspect suspects[SUSPECTS_MAX];
    size_t next;    /* to be overwritten */
    bool is_asking; /* one probe at a time */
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

static int by_address(const void *a, const void *b)
{
    return ip_cmp(*(const struct ip *)a, *(const struct ip *)b);
}

/* The interface in the network of the address; 0: none. */
static uint32_t ifindex_of(const struct stations *s, struct ip ip)
{
    const struct asking_tools *t = s->options.tools;
    struct probe_path path;

    return probe_path_find(&path, t->interfaces, t->routes, ip) && ip_eq(path.via, ip)
               ? path.ifindex
               : 0;
}

/* Proxy ARP and proxy NDP are separate settings of each interface of a router. */
static bool is_same_segment(const struct stations *s, struct ip a, struct ip b)
{
    return a.family == b.family && ifindex_of(s, a) == ifindex_of(s, b);
}

/* Searches from the end, since Services get the first addresses. */
static struct ip find_free(const struct stations *s, const struct pool *p, struct ip like,
                           const struct used *u)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        struct ip at = prefix_last(p->prefixes[i]);

        for (int k = 0;
             k < TRIES && at.family == like.family && prefix_contains(p->prefixes[i], at); k++) {
            if (bsearch(&at, u->items, u->count, sizeof(at), by_address) == NULL &&
                !pool_spares(p, at)) {
                if (is_same_segment(s, at, like))
                    return at;
                break; /* the prefix is in another network */
            }
            if (!ip_prev(&at, at))
                break;
        }
    }
    return (struct ip){0};
}

static struct ip free_address(const struct stations *s, struct ip like)
{
    const struct pool *p = s->options.pool_of(s->options.arg, like);
    struct used u = {0};
    struct ip found;

    if (p == NULL)
        return (struct ip){0};
    add_used(&u, like);
    s->options.each_address(s->options.arg, add_used, &u);
    if (u.count > 1)
        qsort(u.items, u.count, sizeof(*u.items), by_address);
    found = find_free(s, p, like, &u);
    free(u.items);
    return found;
}

/* --- suspects --- */

static struct suspect *find_suspect(struct stations *s, const uint8_t mac[ETH_ALEN])
{
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        struct suspect *p = &s->suspects[i];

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

static bool ask(struct stations *s, struct ip ip);

/* The probe of the unused address has ended: suspects that replied use proxy ARP. Suspects of
 * another interface or family need a probe of their own. */
static void on_end(void *arg, const struct probe_fsm *f)
{
    struct stations *s = arg;

    s->is_asking = false;
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        struct suspect *p = &s->suspects[i];

        if (!mono_is_set(p->since) || p->kind != STATION_SUSPECT)
            continue;
        if (has_answered(f, p->mac))
            p->kind = STATION_PROXY;
        else if (is_same_segment(s, p->ip, f->question.ip) || !ask(s, p->ip))
            p->kind = STATION_STRANGER;
    }
    s->options.found_out(s->options.arg);
}

/* Probes an unused address of the pool. Returns false if that is not possible. */
static bool ask(struct stations *s, struct ip ip)
{
    const struct asking_tools *t = s->options.tools;
    struct probe_question q = {.is_claim = true};
    struct probe_path path;

    if (s->is_asking)
        return true;
    q.ip = q.via = free_address(s, ip);
    if (q.ip.family == IP_NONE || !probe_path_find(&path, t->interfaces, t->routes, q.ip) ||
        !ip_eq(path.via, q.ip))
        return false;
    s->is_asking = prober_ask(t->prober, &path, &q, on_end, s) >= 0;
    return s->is_asking;
}

static enum station_kind suspect(struct stations *s, const uint8_t mac[ETH_ALEN], struct ip ip)
{
    struct suspect *p = find_suspect(s, mac);
    struct mono now = mono_now();

    if (p != NULL && mono_sub(now, p->since) < REMEMBERED_NS)
        return p->kind;
    if (p == NULL) {
        p = &s->suspects[s->next];
        s->next = (s->next + 1) % SUSPECTS_MAX;
    }
    *p = (struct suspect){.ip = ip, .since = now};
    memcpy(p->mac, mac, ETH_ALEN);
    p->kind = ask(s, ip) ? STATION_SUSPECT : STATION_STRANGER;
    return p->kind;
}

/* --- nodes --- */

struct search {
    const struct stations *stations;
    const uint8_t *mac;
    const char *found;
    bool all_tell; /* every live node reports its MAC addresses */
};

static void find_node(const struct membership_peer *p, void *arg)
{
    struct search *s = arg;
    const struct stations_options *o = &s->stations->options;
    const struct member_interfaces *l = membership_interfaces(o->membership, p->node);

    if (!p->alive || str_eq(p->node, o->node))
        return;
    /* A full list may be truncated. */
    s->all_tell =
        s->all_tell && l != NULL && l->reach.mac_count > 0 && l->reach.mac_count < MEMBER_MACS_MAX;
    for (size_t i = 0; l != NULL && i < l->reach.mac_count; i++) {
        if (memcmp(l->reach.macs[i], s->mac, ETH_ALEN) == 0)
            s->found = p->node;
    }
}

static struct search search(const struct stations *s, const uint8_t mac[ETH_ALEN])
{
    struct search search = {.stations = s, .mac = mac, .all_tell = true};

    if (s->options.membership != NULL)
        membership_each(s->options.membership, find_node, &search);
    else
        search.all_tell = s->is_alone;
    return search;
}

bool stations_tell_apart(const struct stations *s)
{
    static const uint8_t none[ETH_ALEN];

    return search(s, none).all_tell;
}

enum station_kind stations_look(struct stations *s, const uint8_t mac[ETH_ALEN], struct ip ip,
                                const char **ret_node)
{
    const struct search found = search(s, mac);

    *ret_node = found.found;
    if (found.found != NULL)
        return STATION_NODE;
    return found.all_tell ? suspect(s, mac, ip) : STATION_UNKNOWN;
}

/* --- probes --- */

static bool name_one(struct stations *s, const char *expected, const struct probe_fsm *f,
                     unsigned i, struct probe_hosts *ret)
{
    switch (stations_look(s, f->stations[i], f->question.ip, &ret->names[i])) {
    case STATION_NODE:
        return !str_eq(ret->names[i], expected);
    case STATION_UNKNOWN:
        return false;
    case STATION_PROXY:
        ret->names[i] = "a router with proxy ARP";
        return false;
    case STATION_SUSPECT: /* if it is a router, only this one probe fails */
    case STATION_STRANGER:
        ret->names[i] = "an unknown host";
        (void)mac_vendor(ret->vendors[i], MAC_VENDORS, f->stations[i]);
        return true;
    }
    return false;
}

bool stations_name(struct stations *s, const char *expected, const struct probe_fsm *f,
                   struct probe_hosts *ret)
{
    bool is_contested = false;

    ret->expected = expected;
    for (unsigned i = 0; i < f->station_count; i++)
        is_contested = name_one(s, expected, f, i, ret) || is_contested;
    return is_contested && expected != NULL;
}

/* --- lifecycle --- */

void stations_set_alone(struct stations *s, bool is_alone)
{
    s->is_alone = is_alone;
}

struct stations *stations_new(const struct stations_options *options)
{
    struct stations *s = xcalloc(1, sizeof(*s));

    s->options = *options;
    return s;
}

struct stations *stations_free(struct stations *s)
{
    if (s == NULL)
        return NULL;
    prober_cancel(s->options.tools->prober, s);
    free(s);
    return NULL;
}
