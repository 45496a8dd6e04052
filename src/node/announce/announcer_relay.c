/* SPDX-License-Identifier: Apache-2.0 */
/* Tells connection forwarding which IPs, links and nodes it is responsible for. */
#include "announce/announcer_int.h"
#include "announce/client_links.h"
#include "decide/decide_co_announcers.h"
#include "membership/member_features.h"

/* --- IPs --- */

struct address_filter {
    const struct announcer *announcer;
    struct ip_list of_nodes; /* sorted */
    const struct pool *pool; /* of the previous IP */
    relay_ip_fn fn;
    void *arg;
};

static void add_member(const struct membership_peer *p, void *arg)
{
    struct address_filter *f = arg;
    const struct member_report *r =
        &membership_interfaces(f->announcer->membership, p->node)->report;

    ip_list_add(&f->of_nodes, p->addr.ip);
    for (size_t i = 0; i < r->count; i++)
        ip_list_add(&f->of_nodes, r->addresses[i].ip);
}

/* IPVS gives the host every LoadBalancer IP, as an address without a subnet. */
static void add_host_address(const struct host_address *a, void *arg)
{
    if (a->prefix_len < ip_bits(a->ip.family))
        ip_list_add(arg, a->ip);
}

/* A node's IP never moves, and the rules would capture the connections of that host. */
static void filter_address(void *arg, struct ip ip)
{
    struct address_filter *f = arg;

    if (f->pool == NULL || !pool_contains(f->pool, ip))
        f->pool = snapshot_pool_of(f->announcer->cfg, &ip, 1);
    if (f->pool != NULL && !pool_spares(f->pool, ip) && !ip_list_has(&f->of_nodes, ip))
        f->fn(f->arg, ip);
}

static void each_address(void *arg, relay_ip_fn fn, void *fn_arg)
{
    const struct announcer *a = arg;
    struct address_filter f = {.announcer = a, .fn = fn, .arg = fn_arg};
    const struct ip own[] = {a->node.internal_v4, a->node.internal_v6};

    for (size_t i = 0; i < ARRAY_SIZE(own); i++)
        ip_list_add(&f.of_nodes, own[i]);
    interfaces_each_host_address(l2_interfaces(a->l2), add_host_address, &f.of_nodes);
    membership_each(a->membership, add_member, &f);
    ip_list_sort(&f.of_nodes);
    a->feed->each_own_address(a->feed->arg, filter_address, &f);
    ip_list_done(&f.of_nodes);
}

static bool announces(void *arg, struct ip ip)
{
    return l2_has(((const struct announcer *)arg)->l2, ip);
}

static const char *node_of_pod(void *arg, struct ip pod)
{
    const struct announcer *a = arg;

    return a->feed->node_of_pod(a->feed->arg, pod);
}

/* --- links --- */

static void each_link(void *arg, const struct ip_list *ips, relay_link_fn fn, void *fn_arg)
{
    const struct announcer *a = arg;
    const struct client_links_question q = {.cfg = a->cfg,
                                            .l2 = a->l2,
                                            .interfaces = l2_interfaces(a->l2),
                                            .pool_links = &a->pool_links,
                                            .peering = a->peering,
                                            .ips = ips->items,
                                            .count = ips->count};

    client_links_each(&q, fn, fn_arg);
}

/* --- nodes --- */

static bool is_co_announcer(void *arg, const char *node, const struct ip_list *ips)
{
    const struct announcer *a = arg;
    const struct decide_world *w = a->feed->world(a->feed->arg);

    return w == NULL || decide_is_co_announcer(w, a->options.node, node, ips);
}

static enum relay_drain drain_of(void *arg, const char *node)
{
    const struct announcer *a = arg;
    const struct decide_world *w = a->feed->world(a->feed->arg);
    const int at = w != NULL ? snapshot_node_index(w->cfg, node) : -1;

    if (at < 0 || w->nodes[at].drain == NODE_DRAIN_NO)
        return RELAY_IN_SERVICE;
    return w->nodes[at].drain == NODE_DRAIN_FORCE ? RELAY_DRAINED_BY_FORCE : RELAY_DRAINED;
}

static bool stands_aside(void *arg)
{
    const struct announcer *a = arg;
    const struct decide_world *w = a->feed->world(a->feed->arg);

    return w != NULL && decide_stands_aside(w, a->options.node);
}

void announcer_each_target(void *arg, struct ip ip, uint16_t port,
                           void (*fn)(void *fn_arg, const char *node), void *fn_arg)
{
    const struct announcer *a = arg;
    const struct relay_share *s = relay_find_balanced(a->relay, ip, port);

    for (size_t i = 0; s != NULL && i < s->nodes.count; i++) {
        if (s->is_fit[i])
            fn(fn_arg, s->nodes.items[i]);
    }
}

/* The tests run in both directions, so without an obstacle every co-announcer can forward to this
 * node. A speaker that has just started has no results yet, and follows the cluster. */
void announcer_choose_timeout(struct announcer *a)
{
    const bool is_safe = (a->relay != NULL && relay_obstacle(a->relay) == NULL) ||
                         feature_is_active(member_features(a->membership), FEATURE_FORWARDING);

    membership_set_forwarding(a->membership, is_safe);
}

static void on_adopted(void *arg, const char *node, struct ip ip, size_t count)
{
    adoption_log_add(&((struct announcer *)arg)->adoptions, node, ip, count);
}

void announcer_open_relay(struct announcer *a, void (*changed)(void *arg))
{
    const struct relay_options how = {
        .base = a->options.base,
        .node = a->options.node,
        .forwards_udp = a->options.forwards_udp,
        .protects = a->options.protects_connections,
        .membership = a->membership,
        .interfaces = l2_interfaces(a->l2),
        .returns = a->returns,
        .each_address = each_address,
        .each_link = each_link,
        .is_co_announcer = is_co_announcer,
        .drain_of = drain_of,
        .announces = announces,
        .node_of_pod = node_of_pod,
        .stands_aside = stands_aside,
        .changed = changed,
        .adopted = on_adopted,
        .arg = a,
    };

    adoption_log_init(&a->adoptions, a->options.base, &a->moves, a->feed);
    if (a->options.forwards_connections && a->membership != NULL)
        a->relay = relay_new(&how);
}
