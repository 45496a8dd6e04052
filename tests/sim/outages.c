/* SPDX-License-Identifier: Apache-2.0 */
#include "outages.h"

#include "cluster.h"
#include "forwarding.h"
#include "proxy.h"

#include <string.h>

#define FIRST_ANSWER_NS SECONDS(5) /* until a new IP was probed */

enum { ETH1_POOL = 3 }; /* that link carries no frames */

struct record {
    bool is_down, is_served;
    int64_t announced_at, steered_at, down_since, served_since, moved_at;
    struct ip ip, served_ip;
    unsigned nodes;
};

static struct {
    struct record records[SERVICES];
    int64_t answered_at[ADDRESSES_MAX], moved_at[ADDRESSES_MAX];
    bool has_answered[ADDRESSES_MAX];
    unsigned nodes[ADDRESSES_MAX][PROTOCOLS]; /* at the last look */
} state;

/* The nodes with a Pod that has an IP of that family, and that this node can reach. */
static unsigned pods_behind(int node, int service, enum ip_family family)
{
    unsigned nodes = facts()->endpoints[service].in_family[family_index(family)];

    for (int n = 0; n < cluster_shape()->nodes && cluster_shape()->is_for_diagnosis; n++)
        nodes &= n == node || network_is_in_cluster(n) ? ~0U : ~NODE_BIT(n);
    return nodes;
}

static bool reaches_pod(int node, int service, struct ip ip)
{
    const struct service_facts *s = &facts()->services[service];
    const unsigned serving = pods_behind(node, service, ip.family);
    int target;

    if (serving == 0 || network_host(node)->family_syns_lost[family_index(ip.family)] > 0)
        return false;
    if (!s->is_local)
        return network_is_in_cluster(node) || (serving & NODE_BIT(node)) != 0;
    if ((serving & NODE_BIT(node)) != 0)
        return true;
    target = s->takes_any_backends ? forwarding_target(node, ip, s->ports) : -1;
    return target >= 0 && (serving & NODE_BIT(target)) != 0 && network_is_in_cluster(target);
}

bool outages_has_path(int node, struct ip ip, uint16_t port)
{
    for (int i = 0; i < SERVICES; i++) {
        if (service_has(&facts()->services[i], ip) &&
            (facts()->services[i].ports & 1U << port % 32) != 0)
            return reaches_pod(node, i, ip);
    }
    return false;
}

static bool forwards(int node, int service, struct ip ip, enum protocol protocol)
{
    const struct host *h = network_host(node);

    if (h->family_frames_lost[family_index(ip.family)] > 0 || h->syns_lost > 0 ||
        h->frames_lost > (protocol == BGP ? h->services_lost : 0))
        return false;
    return network_is_attached(node) && proxy_forwards(node) && reaches_pod(node, service, ip);
}

static unsigned forwarding(unsigned nodes, int service, struct ip ip, enum protocol protocol)
{
    unsigned found = 0;

    for (; nodes != 0; nodes &= nodes - 1)
        found |= forwards(__builtin_ctz(nodes), service, ip, protocol) ? nodes & -nodes : 0;
    return found;
}

static bool is_down(const struct address *a, int service)
{
    return a == NULL || (forwarding(a->nodes[LAYER2], service, a->ip, LAYER2) |
                         forwarding(a->nodes[BGP], service, a->ip, BGP)) == 0;
}

static bool is_cached(const struct address *a)
{
    const int64_t stopped_at = a->neighbour >= 0 ? cluster_past(a->neighbour).stopped_at : 0;

    return a->neighbour >= 0 &&
           (a->nodes[LAYER2] != 0 || (stopped_at > 0 && clock_now() < stopped_at + CACHE_NS &&
                                      state.answered_at[a->index] >= stopped_at));
}

static bool is_served(const struct address *a, int service)
{
    const int pool = a != NULL ? pool_of_address(a->ip) : -1;
    bool by_layer2, by_bgp;

    if (pool < 0 || pool == ETH1_POOL)
        return false;
    by_layer2 = facts()->nodes[LAYER2][pool] != 0;
    by_bgp = facts()->nodes[BGP][pool] != 0;
    if (by_layer2 && !(is_cached(a) && forwards(a->neighbour, service, a->ip, LAYER2)))
        return false;
    if (by_bgp &&
        (a->nodes[BGP] == 0 || forwarding(a->nodes[BGP], service, a->ip, BGP) != a->nodes[BGP]))
        return false;
    return by_layer2 || by_bgp;
}

static bool is_announced(struct ip ip)
{
    const struct address *a = wire_find(ip);

    return ip.family == IP_NONE || (a != NULL && (a->nodes[LAYER2] | a->nodes[BGP]) != 0);
}

/* The Service has Pods, but none on the nodes that announce its shared IP. */
static bool needs_steering(int service, struct ip ip)
{
    const struct service_facts *s = &facts()->services[service];
    const struct address *a = wire_find(ip);
    const unsigned nodes = a != NULL ? a->nodes[LAYER2] | a->nodes[BGP] : 0;
    const unsigned serving = facts()->endpoints[service].serving;

    return s->is_local && s->takes_any_backends && nodes != 0 && serving != 0 &&
           (nodes & serving) == 0;
}

static bool lacks_ip(const struct service_facts *s)
{
    return s->ip_count + s->node_ip_count == 0;
}

static bool has_all_ips(const struct service_facts *s)
{
    return s->ip_count == (size_t)s->wanted * (s->has_v4 + s->has_v6);
}

static void look_at_service(int service)
{
    const struct service_facts *s = &facts()->services[service];
    struct record *r = &state.records[service];
    struct record now = {0};

    if (s->object == NULL) {
        *r = now;
        return;
    }
    now.is_down = lacks_ip(s) || facts()->endpoints[service].serving == 0;
    now.is_served = !now.is_down && has_all_ips(s);
    for (size_t i = 0; i < s->ip_count; i++) {
        const struct address *a = wire_find(s->ips[i]);

        now.is_served = now.is_served && is_served(a, service);
        now.moved_at = later_of(now.moved_at, a != NULL ? state.moved_at[a->index] : 0);
        if (a != NULL && r->is_served && clock_now() > r->served_since + FIRST_ANSWER_NS &&
            (a->nodes[LAYER2] != 0 || a->is_probed))
            state.has_answered[a->index] = true;
        now.nodes |= a != NULL ? a->nodes[LAYER2] | a->nodes[BGP] : 0;
        if (is_served(a, service))
            now.served_ip = s->ips[i];
        if (!is_down(a, service))
            continue;
        now.is_down = true;
        if (now.ip.family == IP_NONE || ip_eq(s->ips[i], r->ip))
            now.ip = s->ips[i];
    }
    now.down_since = r->is_down && ip_eq(now.ip, r->ip) ? r->down_since : clock_now();
    now.announced_at =
        is_announced(now.ip) || !ip_eq(now.ip, r->ip) ? clock_now() : r->announced_at;
    now.steered_at = needs_steering(service, now.ip) && ip_eq(now.ip, r->ip)
                         ? later_of(r->steered_at, now.moved_at)
                         : clock_now();
    now.served_since = r->is_served ? r->served_since : clock_now();
    *r = now;
}

void outages_look(void)
{
    for (size_t i = 0; i < wire_count(); i++) {
        const struct address *a = wire_at(i);

        if ((a->nodes[LAYER2] | state.nodes[i][LAYER2]) != 0)
            state.answered_at[i] = clock_now();
        if (memcmp(state.nodes[i], a->nodes, sizeof(a->nodes)) != 0)
            state.moved_at[i] = clock_now();
        memcpy(state.nodes[i], a->nodes, sizeof(a->nodes));
    }
    for (int i = 0; i < SERVICES; i++)
        look_at_service(i);
}

struct outage outage_of(int service)
{
    const struct record *r = &state.records[service];
    const struct address *a = wire_find(r->ip);

    return (struct outage){.down_for = r->is_down ? clock_now() - r->down_since : -1,
                           .served_for = r->is_served ? clock_now() - r->served_since : -1,
                           .unannounced_for = r->is_down ? clock_now() - r->announced_at : 0,
                           .unsteered_for = r->is_down && needs_steering(service, r->ip)
                                                ? clock_now() - r->steered_at
                                                : -1,
                           .moved_ago = clock_now() - r->moved_at,
                           .lacks_ip = r->is_down && lacks_ip(&facts()->services[service]),
                           .has_answered = a != NULL && state.has_answered[a->index],
                           .nodes = r->nodes,
                           .ip = r->ip,
                           .served_ip = r->served_ip};
}
