/* SPDX-License-Identifier: Apache-2.0 */
/* The rule N5 of bounds.h, and the times at which a node may count as unreachable. */
#include "judge_int.h"

#include "base/text.h"
#include "cluster.h"
#include "fake_host.h"
#include "model/annotations.h"
#include "verdict.h"

struct failures {
    unsigned kinds; /* at the last look: 1 frames, 2 ports, 4 frames for Service IPs */
    unsigned count;
    bool had_service_filter; /* since its speaker started */
    int64_t doubted_until;
    int64_t recovers_at; /* the earliest time; 0: the first failure lasts */
};

static struct {
    struct failures nodes[NODES_MAX];
    bool ports_count; /* an object has had MONITOR_MOVE */
    int64_t calm_since[ADDRESSES_MAX];
    unsigned owners[ADDRESSES_MAX];
} state;

static bool has_monitor(const struct api_object *o, const char *value)
{
    return o != NULL && str_eq(json_annotation(o->json, ANNOTATION_MONITOR), value);
}

void filters_on_change(const struct api_change *c)
{
    state.ports_count = state.ports_count || has_monitor(c->after, MONITOR_MOVE);
}

static bool is_another_failing(int node)
{
    for (int n = 0; n < cluster_shape()->nodes; n++) {
        if (n != node && (network_host(n)->frames_lost > 0 || network_host(n)->no_carrier > 0))
            return true;
    }
    return false;
}

static void look_at_node(struct circumstances *c, int n)
{
    const struct host *h = network_host(n);
    unsigned kinds = (h->frames_lost > h->services_lost ? 1 : 0) | (h->services_lost > 0 ? 4 : 0) |
                     (h->syns_lost > 0 && state.ports_count ? 2 : 0);
    struct failures *r = &state.nodes[n];
    bool is_failing = kinds != 0, was_failing = r->kinds != 0;
    bool has_speaker = cluster_process(n) != NULL;
    int64_t now = clock_now();

    if (is_failing && now >= r->doubted_until)
        r->recovers_at = 0;
    if ((r->kinds & ~kinds) != 0 && r->recovers_at == 0)
        r->recovers_at = now + RECOVERY_NS - PROBE_NS;
    /* A node cannot see that a filter of Service IPs has ended. It tries again after a restart of
     * its speaker, and when other nodes fail, too. */
    if (r->had_service_filter && (!has_speaker || is_another_failing(n)))
        r->recovers_at = now;
    r->had_service_filter = h->services_lost > 0 || (r->had_service_filter && has_speaker);
    r->count += is_failing && !was_failing && r->count < RECOVERY_DOUBLINGS;
    /* Without replies of witnesses, it does not recover. */
    if (is_failing || was_failing || r->had_service_filter ||
        (now < r->doubted_until &&
         ((c->healthy & NODE_BIT(n)) == 0 || (c->healthy & ~NODE_BIT(n)) == 0 ||
          c->unnoticed != 0 || now < c->split_until + AFTER_SPLIT_NS)))
        r->doubted_until = now + (RECOVERY_NS << (r->count - 1)) + RECOVERY_ROUNDS_NS;
    r->kinds = kinds;
    c->filtered |= h->frames_lost > 0 ? NODE_BIT(n) : 0;
    c->doubted |= now < r->doubted_until ? NODE_BIT(n) : 0;
    c->recovered |=
        now < r->doubted_until && r->recovers_at != 0 && now >= r->recovers_at ? NODE_BIT(n) : 0;
}

void filters_look_at_nodes(struct circumstances *c)
{
    c->filtered = c->doubted = c->recovered = 0;
    for (int n = 0; n < cluster_shape()->nodes; n++)
        look_at_node(c, n);
}

static bool is_probed(struct ip ip)
{
    int pool = pool_of_address(ip);

    for (int i = 0; i < SERVICES; i++) {
        if (service_has(&facts()->services[i], ip) &&
            has_monitor(facts()->services[i].object, MONITOR_OFF))
            return false;
    }
    return pool >= 0 && !has_monitor(facts()->pools[pool].object, MONITOR_OFF);
}

/* The router has no address in the prefix of eth0, and eth1 leads nowhere. */
static bool has_witnesses(const struct circumstances *c, struct ip ip)
{
    if (ip.family == IP_V4 || ip.hi == network_host(HOST_ROUTER)->v6.hi)
        return true;
    return ip.hi == host_in_prefix(0, 0).hi && __builtin_popcount(c->healthy) >= 3;
}

/* Whether an IP of another node in the subnet shows that not all ports filter. */
static bool has_open_port(struct ip ip, unsigned owners)
{
    for (size_t i = 0; i < wire_count(); i++) {
        const struct address *other = wire_at(i);

        if (other->ip.family == ip.family && (ip.family == IP_V4 || other->ip.hi == ip.hi) &&
            (other->nodes[LAYER2] & ~owners) != 0)
            return true;
    }
    return false;
}

void filters_look(const struct circumstances *c, const struct address *a, unsigned owners,
                  unsigned standbys)
{
    int64_t now = clock_now();
    bool is_dark = owners != 0 && owners == state.owners[a->index] && owners == c->filtered &&
                   (owners & (owners - 1)) == 0 && c->doubted == owners;
    bool is_calm = c->healthy == c->running && (c->behind | c->unnoticed) == 0 &&
                   now > c->split_until + AFTER_SPLIT_NS && now > c->unclear_until &&
                   facts()->is_valid;
    bool is_of_services = is_dark && network_host(__builtin_ctz(owners))->services_lost > 0;

    state.owners[a->index] = owners;
    if (!is_dark || !is_calm || (standbys & ~owners) == 0 || !is_probed(a->ip) ||
        !has_witnesses(c, a->ip) || (is_of_services && !has_open_port(a->ip, owners)))
        state.calm_since[a->index] = now;
    if (now - state.calm_since[a->index] > (is_of_services ? 2 : 1) * DARK_NS)
        verdict_fail("N5-dark", "%s stays on %s, whose frames are lost", ip_format(a->ip).s,
                     nodes_format(owners).s);
}
