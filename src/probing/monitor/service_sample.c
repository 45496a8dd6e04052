/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/service_sample.h"

#include "base/random.h"
#include "monitor/link_hosts.h"

struct search {
    const struct reachability_options *options;
    struct prefix subnet;
    uint64_t random;
    size_t other_count;
    struct service_sample sample;
};

static void add_own(struct service_sample *s, struct ip ip)
{
    if (s->lowest.family == IP_NONE || ip_cmp(ip, s->lowest) < 0)
        s->lowest = ip;
    if (s->highest.family == IP_NONE || ip_cmp(ip, s->highest) > 0)
        s->highest = ip;
}

/* Adds an IP to `others` by reservoir sampling. It skips a Service IP that is a node's own, because
 * that passes every filter. */
static void add_other(struct search *s, struct ip ip)
{
    size_t at = s->other_count < TARGET_HOSTS_MAX
                    ? s->other_count
                    : (size_t)random_below(&s->random, s->other_count + 1);

    if (at < TARGET_HOSTS_MAX) {
        if (link_hosts_is_node(s->options->membership, ip))
            return;
        s->sample.others[at] = ip;
    }
    s->other_count++;
}

static void add(void *arg, struct ip ip)
{
    struct search *s = arg;

    if (!prefix_contains(s->subnet, ip))
        return;
    if (s->options->announces(s->options->arg, ip))
        add_own(&s->sample, ip);
    else
        add_other(s, ip);
}

struct service_sample service_sample_take(const struct reachability_options *o,
                                          struct prefix subnet, uint64_t seed)
{
    struct search s = {.options = o, .subnet = subnet, .random = seed};

    o->each_address(o->arg, add, &s);
    return s.sample;
}
