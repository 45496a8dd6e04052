/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the schedule about the subnets of addresses, and about those that other nodes probe. */
#include "base/mem.h"
#include "monitor/monitor_int.h"

/* --- subnets --- */

static void add_subnet(const struct host_address *a, void *arg)
{
    struct monitor *m = arg;

    if (a->prefix_len >= ip_bits(a->ip.family) || ip_is_link_local(a->ip))
        return;
    m->subnets = array_grow(m->subnets, &m->subnet_cap, m->subnet_count + 1, sizeof(*m->subnets));
    m->subnets[m->subnet_count++] = prefix_of(a->ip, a->prefix_len);
}

void monitor_on_interfaces(struct monitor *m)
{
    if (m != NULL)
        m->knows_subnets = false;
}

/* The subnets are cached, because listing them is slow with IPVS, where a node has the addresses of
 * all Services. */
struct prefix monitor_subnet_of(struct monitor *m, struct ip ip)
{
    struct prefix found = {0};

    if (!m->knows_subnets) {
        m->knows_subnets = true;
        m->subnet_count = 0;
        interfaces_each_host_address(m->tools.interfaces, add_subnet, m);
    }
    for (size_t i = 0; i < m->subnet_count; i++) {
        if (m->subnets[i].len > found.len && prefix_contains(m->subnets[i], ip))
            found = m->subnets[i];
    }
    return found;
}

/* --- the addresses of other probers --- */

static const struct ip *first_of(const struct monitor_others *o, enum ip_family family)
{
    for (size_t i = 0; o->announcer != 0 && i < o->ip_count; i++) {
        if (o->ips[i].family == family)
            return &o->ips[i];
    }
    return NULL;
}

/* An address is counted anew when its prober changes, because it then takes a turn just as a new
 * address does. */
void monitor_count(struct monitor *m, struct monitor_share *of, const struct monitor_others *o)
{
    const bool is_same = of->announcer == o->announcer && of->prober == (uint16_t)o->prober;

    for (size_t k = 0; k < ARRAY_SIZE(of->numbers); k++) {
        const struct ip *ip = first_of(o, k == 0 ? IP_V4 : IP_V6);
        const uint8_t before = of->numbers[k];

        of->numbers[k] = 0;
        if (ip != NULL) {
            const struct schedule_place at = {o->announcer, monitor_subnet_of(m, *ip)};

            if (is_same && before != 0 && schedule_counts_in(&m->schedule, at, before)) {
                of->numbers[k] = before;
                continue;
            }
            of->numbers[k] = schedule_count(&m->schedule, at, mono_now());
        }
        if (before != 0)
            schedule_uncount(&m->schedule, of->announcer, before);
    }
    of->announcer = o->announcer;
    of->prober = (uint16_t)o->prober;
}
