/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the owner checks (l2/l2_guard.h) what they need to know about nodes and Services. */
#include "announce/announcer_int.h"
#include "base/mem.h"
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

/* After its leave message, a speaker answers until it sees its successor (shutdown.h). */
#define LEAVING_NS (2 * NS_PER_SEC)

enum { KNOWN_MAX = 8192 }; /* Kubernetes supports 5,000 nodes */
enum { UNUSED_TRIES = 16 };
enum { TRUNCATED_FROM = 8 }; /* earlier releases report no more MAC addresses than this */

/* --- the MAC addresses of other nodes --- */

/* It is kept after gossip has forgotten the node, because an outage can last for days. */
struct known_node {
    char *name; /* owned */
    struct gossip_addr addr;
    struct mono left; /* unset: it has not left gracefully */
    size_t mac_count;
    uint8_t macs[MEMBER_MACS_MAX][MAC_LEN];
};

static void forget_node(struct announcer *a, struct known_node *n)
{
    (void)map_del_str(&a->known_nodes, n->name); /* which is n */
    free(n->name);
    free(n);
}

static void note_node(const struct membership_peer *p, void *arg)
{
    struct announcer *a = arg;
    const struct member_interfaces *told = membership_interfaces(a->membership, p->node);
    struct known_node *n = map_find_str(&a->known_nodes, p->node);
    bool has_left = false;
    int64_t silent_ns;

    if (str_eq(p->node, a->options.node))
        return;
    if (n == NULL) {
        if (a->known_nodes.count == KNOWN_MAX)
            forget_node(a, map_next(&a->known_nodes, NULL)->value);
        n = xcalloc(1, sizeof(*n));
        n->name = xstrdup(p->node);
        (void)map_put_str(&a->known_nodes, n->name, n); /* it is new */
    }
    n->addr = p->addr;
    if (!membership_loss(a->membership, p->node, &has_left, &silent_ns) || !has_left)
        n->left = (struct mono){0};
    else if (!mono_is_set(n->left))
        n->left = mono_now();
    if (told != NULL && told->report.mac_count > 0) {
        n->mac_count = told->report.mac_count;
        memcpy(n->macs, told->report.macs, sizeof(n->macs));
    }
}

struct hearing {
    size_t heard, silent;
};

static void count_heard(const struct membership_peer *p, void *arg)
{
    struct hearing *h = arg;

    if (p->fast && p->last_heartbeat_age_ns > p->timeout_ns / 2)
        h->silent++;
    else if (p->fast)
        h->heard++;
}

/* A node may have stood in during a stall, and failed since. Then no peer is left to report it. */
static bool has_resumed_alone(const struct announcer *a)
{
    struct hearing h = {0};

    if (membership_has_resumed(a->membership, NS_PER_SEC))
        membership_each(a->membership, count_heard, &h);
    return h.silent > 0 && h.heard == 0;
}

void announcer_guard_on_members(struct announcer *a)
{
    membership_each(a->membership, note_node, a);
    l2_on_members(a->l2);
    if (has_resumed_alone(a))
        l2_again(a->l2);
}

void announcer_guard_done(struct announcer *a)
{
    MAP_EACH (&a->known_nodes, e)
        forget_node(a, e->value);
    map_done(&a->known_nodes);
}

static const struct known_node *node_with(const struct announcer *a, const uint8_t mac[MAC_LEN])
{
    MAP_EACH (&a->known_nodes, e) {
        const struct known_node *n = e->value;

        for (size_t i = 0; i < n->mac_count; i++) {
            if (memcmp(n->macs[i], mac, MAC_LEN) == 0)
                return n;
        }
    }
    return NULL;
}

const char *announcer_node_with(const struct announcer *a, const uint8_t mac[MAC_LEN])
{
    const struct known_node *n = node_with(a, mac);

    return n != NULL ? n->name : NULL;
}

/* --- who has sent a frame --- */

static void note_missing(void *arg, struct gossip_addr addr, bool has_left)
{
    (void)addr, (void)has_left;
    *(bool *)arg = true;
}

/* During a key rotation, both groups can believe that they have the majority. The old group has
 * seen the others shut down gracefully, so it does not count them. */
static bool is_split_by_key(const struct membership *m)
{
    bool any_missing = false;

    if (membership_hears_other_key(m))
        membership_each_missing(m, note_missing, &any_missing);
    return any_missing;
}

static enum l2_standing standing(void *arg)
{
    const struct announcer *a = arg;
    const struct self_health self = membership_self(a->membership);

    if (self.state != SELF_ISOLATED && a->known_nodes.count > 0 &&
        membership_has_resumed(a->membership, L2_RESUMED_NS))
        return L2_RESUMED;
    if (self.state == SELF_CONNECTED)
        return self.has_majority && !is_split_by_key(a->membership) ? L2_MAJORITY : L2_NO_MAJORITY;
    return self.state == SELF_ISOLATED ? L2_ISOLATED : L2_JUST_BACK;
}

/* An isolated node may not have noticed yet that a peer is gone. A node that is just back waits for
 * a handover, if the speakers exchange statements. */
static bool is_rival(struct announcer *a, const struct known_node *n)
{
    enum l2_standing own = standing(a);

    if (mono_is_set(n->left))
        return mono_sub(mono_now(), n->left) >= LEAVING_NS;
    return own == L2_ISOLATED || (own >= L2_RESUMED && handover_has_messages(a->handover)) ||
           !handover_is_alive(a->handover, decide_announcer_hash(n->name));
}

struct unmet_search {
    const struct announcer *announcer;
    bool found;
};

static void find_unmet(void *arg, struct gossip_addr addr, bool has_left)
{
    struct unmet_search *s = arg;

    MAP_EACH (&s->announcer->known_nodes, e) {
        if (gossip_addr_eq(((const struct known_node *)e->value)->addr, addr))
            return;
    }
    s->found = s->found || !has_left;
}

static void find_unreported(void *arg, const struct l2_interface_view *i)
{
    bool *found = arg;

    *found = *found || (i->leads_to_pod && i->address_count == 0);
}

/* MetalLB reports no MAC addresses, and a full list may be truncated. Nodes also omit interfaces
 * that look like those of Pods. If this node has one, the others probably do, too. */
static bool has_unknown_rival(struct announcer *a)
{
    struct unmet_search unmet = {.announcer = a};
    bool omits = false;

    l2_each_interface(a->l2, find_unreported, &omits);
    MAP_EACH (&a->known_nodes, e) {
        const struct known_node *n = e->value;

        if ((omits || n->mac_count == 0 || n->mac_count >= TRUNCATED_FROM) && is_rival(a, n))
            return true;
    }
    membership_each_missing(a->membership, find_unmet, &unmet);
    return unmet.found;
}

static enum l2_sender sender(void *arg, const uint8_t mac[MAC_LEN])
{
    struct announcer *a = arg;
    const struct known_node *n = node_with(a, mac);

    if (n != NULL)
        return is_rival(a, n) ? SENDER_RIVAL : SENDER_PEER;
    return has_unknown_rival(a) ? SENDER_UNKNOWN : SENDER_HOST;
}

/* --- an IP that no Service has --- */

struct candidates {
    struct ip ips[2 * UNUSED_TRIES];
    size_t count;
};

static void strike_used(void *arg, struct ip ip)
{
    struct candidates *c = arg;

    for (size_t i = 0; i < c->count; i++) {
        if (ip_eq(c->ips[i], ip))
            c->ips[i] = (struct ip){0};
    }
}

/* The contiguous part of the pool around the IP, which may consist of several prefixes. */
static void find_range(const struct pool *p, struct ip *first, struct ip *last)
{
    struct ip next;

    for (size_t i = 0; i < p->prefix_count; i++) {
        const struct prefix up = p->prefixes[i], down = p->prefixes[p->prefix_count - 1 - i];

        if (ip_next(&next, *last) && prefix_contains(up, next))
            *last = prefix_last(up);
        if (ip_prev(&next, *first) && prefix_contains(down, next))
            *first = down.addr;
    }
}

/* Prefers the end of the pool, which is allocated last. The very last IP may be the broadcast
 * address. If the pool is full, returns an IP just below it. */
static struct ip unused_ip(void *arg, struct ip ip)
{
    const struct announcer *a = arg;
    const struct pool *p = a->cfg != NULL ? snapshot_pool_of(a->cfg, &ip, 1) : NULL;
    struct ip first = ip, last = ip;
    struct candidates c = {0};

    if (p != NULL)
        find_range(p, &first, &last);
    while (c.count < UNUSED_TRIES && ip_prev(&last, last))
        c.ips[c.count++] = last;
    while (c.count < ARRAY_SIZE(c.ips) && ip_prev(&first, first))
        c.ips[c.count++] = first;
    a->feed->each_address(a->feed->arg, strike_used, &c);
    for (size_t i = 0; i < c.count; i++) {
        if (c.ips[i].family != IP_NONE)
            return c.ips[i];
    }
    return (struct ip){0};
}

/* --- the handover --- */

static bool wants(void *arg, struct ip ip)
{
    const struct announcer *a = arg;

    return handover_wants(a->handover, ip);
}

static void checked(void *arg, struct ip ip, bool is_free)
{
    const struct announcer *a = arg;

    handover_on_check(a->handover, ip, is_free);
    if (!is_free)
        l2_withdraw(a->l2, ip); /* the handover does not do it during a shutdown */
}

bool announcer_may_begin(void *arg, const struct node_verdict *verdict, struct ip ip)
{
    struct announcer *a = arg;
    struct rule *rule =
        rule_ref(&a->rules, verdict->all_interfaces || verdict->is_elsewhere, &verdict->interfaces);
    bool may = l2_may_begin(a->l2, ip, rule);

    rule_unref(rule);
    return may;
}

struct l2_guard_options announcer_guard_options(const struct announcer *a)
{
    const struct l2_guard_options options = {
        .node = decide_announcer_hash(a->options.node),
        .standing = standing,
        .sender = sender,
        .unused_ip = unused_ip,
        .wants = wants,
        .checked = checked,
    };

    return a->membership != NULL ? options : (struct l2_guard_options){0};
}
