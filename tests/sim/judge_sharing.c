/* SPDX-License-Identifier: Apache-2.0 */
/* The rules L4-unsteered and L4-detour, for Services with ANNOTATION_SHARE on one IP. */
#include "base/text.h"
#include "cluster.h"
#include "forwarding.h"
#include "judge_int.h"
#include "verdict.h"

static unsigned sharers_of(struct ip ip)
{
    unsigned found = 0;

    for (int i = 0; i < SERVICES; i++) {
        const struct service_facts *s = &facts()->services[i];

        if (s->takes_any_backends && !str_empty(s->sharing_key) && service_has(s, ip))
            found |= 1U << i;
    }
    return found;
}

unsigned sharing_group_of(struct ip ip)
{
    unsigned group = sharers_of(ip), before = 0;

    while (group != before) {
        before = group;
        for (int i = 0; i < SERVICES; i++) {
            for (size_t k = 0; (group >> i & 1) != 0 && k < facts()->services[i].ip_count; k++)
                group |= sharers_of(facts()->services[i].ips[k]);
        }
    }
    return __builtin_popcount(group) > 1 ? group : 0;
}

static void check_steering(const struct address *a, const struct service_facts *s, unsigned serving)
{
    const unsigned announcers = a->nodes[LAYER2] | a->nodes[BGP];

    for (int n = 0; n < cluster_shape()->nodes && !cluster_shape()->no_forwarding; n++) {
        const int to = forwarding_target(n, a->ip, s->ports);

        if ((announcers & NODE_BIT(n)) != 0 && (serving & NODE_BIT(to >= 0 ? to : n)) == 0)
            verdict_fail("L4-unsteered", "%s: %s announces it, and leaves %s without an endpoint",
                         ip_format(a->ip).s, host_name(n), s->app);
    }
}

void sharing_check_calm(const struct address *a, unsigned preferred)
{
    unsigned with_all = preferred, serving_all = ~0U, count = 0;
    bool is_plain = network_topology()->remote == 0, is_late = false;

    for (int i = 0; i < SERVICES; i++) {
        const struct service_facts *s = &facts()->services[i];

        count += service_has(s, a->ip);
        if (service_has(s, a->ip) && !s->takes_any_backends)
            return;
        is_late = is_late || (service_has(s, a->ip) && s->is_local && s->is_late);
        is_plain = is_plain && (!service_has(s, a->ip) || s->ip_count == 1);
    }
    for (int i = 0; i < SERVICES && count > 1; i++) {
        const struct service_facts *s = &facts()->services[i];
        const struct endpoint_facts *e = &facts()->endpoints[i];

        if (!service_has(s, a->ip) || !s->is_local || e->serving == 0)
            continue;
        check_steering(a, s, e->serving);
        with_all &= e->ready;
        serving_all &= e->serving;
        if (!is_late && (e->healthy | e->ending) != 0) {
            with_all &= e->healthy | e->ending;
            serving_all &= e->healthy | e->ending;
        }
    }
    if (is_plain && with_all != 0 && (a->nodes[LAYER2] & ~serving_all) != 0)
        verdict_fail("L4-detour", "%s: %s has endpoints of all its Services, but %s answers",
                     ip_format(a->ip).s, nodes_format(with_all).s,
                     nodes_format(a->nodes[LAYER2]).s);
}
