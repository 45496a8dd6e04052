/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_link.h"

#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RENEW_NS (30 * NS_PER_SEC)
#define GAP_NS ((RELAY_OPENED_MS - 1000) * NS_PER_MS)
#define RETRY_NS (30 * NS_PER_SEC)

struct relay_link *relay_link_new(const char *name, enum ip_family family)
{
    struct relay_link *l = xcalloc(1, sizeof(*l));
    struct relay_table *t = &l->round.table;

    l->family = t->family = family;
    (void)snprintf(l->name, sizeof(l->name), "%s", name);
    memcpy(t->interface, l->name, sizeof(t->interface));
    return l;
}

void relay_link_free(struct relay_link *l)
{
    ip_list_done(&l->pools);
    free(l);
}

/* --- the interface --- */

static void take_interface(const struct interface *i, void *arg)
{
    struct relay_link *l = arg;

    if (i->up && i->mtu > 0 && i->mtu < l->least_mtu)
        l->least_mtu = (uint16_t)i->mtu;
    if (strcmp(i->name, l->name) != 0 || !i->ethernet)
        return;
    l->mtu = i->mtu < UINT16_MAX ? (uint16_t)i->mtu : UINT16_MAX;
    l->ifindex = i->ifindex;
    l->carrier_ups = i->carrier_ups;
    memcpy(l->self.mac, i->mac, MAC_LEN);
}

struct address_search {
    const struct relay_link *link;
    struct ip preferred, found;
    bool has_preferred;
};

static void take_address(const struct host_address *a, void *arg)
{
    struct address_search *s = arg;

    if (a->ifindex == s->link->ifindex && ip_eq(a->ip, s->preferred))
        s->has_preferred = true;
    if (a->ifindex != s->link->ifindex || a->ip.family != s->link->family || !a->usable ||
        ip_is_link_local(a->ip) || a->prefix_len == ip_bits(a->ip.family))
        return;
    if (s->found.family == IP_NONE || ip_eq(a->ip, s->preferred))
        s->found = a->ip;
}

bool relay_link_refresh(struct relay_link *l, const struct interfaces *all, struct ip preferred)
{
    struct address_search s = {.link = l, .preferred = preferred};
    const struct relay_host before = l->self;
    const uint32_t carrier_ups = l->carrier_ups;

    l->ifindex = 0;
    l->least_mtu = UINT16_MAX;
    interfaces_each(all, take_interface, l);
    interfaces_each_host_address(all, take_address, &s);
    l->self.ip = s.found;
    l->fsm.has_gossip = s.has_preferred;
    if (relay_host_eq(&before, &l->self) && carrier_ups == l->carrier_ups)
        return false;
    relay_fsm_on_link(&l->fsm);
    return true;
}

struct subnet_search {
    struct ip ip;
    bool is_found;
};

static void check_subnet(struct prefix subnet, void *arg)
{
    struct subnet_search *s = arg;

    s->is_found = s->is_found || prefix_contains(subnet, s->ip);
}

bool relay_link_reaches(const struct relay_link *l, const struct interfaces *all,
                        const struct relay_host *host)
{
    struct subnet_search s = {.ip = host->ip};

    if (host->ip.family != l->self.ip.family || ip_eq(host->ip, l->self.ip) ||
        memcmp(host->mac, l->self.mac, MAC_LEN) == 0)
        return false;
    interfaces_each_network(all, l->ifindex, check_subnet, &s);
    return s.is_found;
}

const char *relay_link_obstacle(const struct relay_link *l)
{
    if (l->ifindex == 0)
        return "it is gone, or is not an Ethernet interface";
    if (l->self.ip.family == IP_NONE)
        return "this node has no address in a subnet there; give each node one, if need be from a "
               "private subnet, or leave a link without clients out of the L2Advertisement's interfaces";
    if (l->error == -EPERM)
        return "the speaker lacks the NET_ADMIN capability";
    if (l->error < 0)
        return "the kernel rejects the rules; load the modules nf_tables, nft_ct, nft_limit, "
               "nft_dup_ipv4 and nft_dup_ipv6 (or nft_compat and xt_TEE in place of the last two), "
               "and on older kernels nft_counter and nft_objref; Linux 5.4 is the minimum";
    if (!l->round.memory.has_proxy)
        return "kube-proxy does not run here in iptables, nftables or IPVS mode";
    return l->has_table ? NULL : "the rules are not written yet";
}

bool relay_link_was_never_usable(const struct relay_link *l)
{
    return l->self.ip.family == IP_NONE && !mono_is_set(l->fsm.read);
}

/* --- rounds --- */

static bool can_run(const struct relay_link *l, struct mono now)
{
    return l->self.ip.family != IP_NONE && !mono_before(now, l->retry_at);
}

/* Whether the next round writes the table. The first round only reads, to learn the peers of the
 * previous speaker. */
static bool must_write(const struct relay_link *l, struct mono now)
{
    const struct relay_table *t = &l->round.table;
    struct relay_order peers;

    if (!can_run(l, now) || !mono_is_set(l->fsm.read))
        return false;
    relay_fsm_order(&l->fsm, &peers);
    return !l->has_table || l->round.is_replaced || !mono_before(now, l->renew_at) ||
           !relay_order_eq(&peers, &t->peers) || memcmp(t->mac, l->self.mac, MAC_LEN) != 0 ||
           relay_shares_hash(l->shares, &l->fsm, now) != l->shares_hash ||
           mono_before(l->hold_until, relay_fsm_hold_until(&l->fsm));
}

bool relay_link_has_work(const struct relay_link *l, struct mono now)
{
    uint8_t work[RELAY_PEERS_MAX];

    return must_write(l, now) || (can_run(l, now) && l->has_table &&
                                  relay_fsm_plan(&l->fsm, now, &l->round.table.peers, work));
}

void relay_link_begin_round(struct relay_link *l, struct mono now, const struct ip *addresses,
                            size_t count, struct wr *request)
{
    CLEANUP(arena_freep) struct arena *a = NULL;
    struct relay_table *t = &l->round.table;

    l->is_running = can_run(l, now);
    l->round.ifindex = l->ifindex;
    l->round.test_to = l->test_to;
    l->round.writes = must_write(l, now);
    l->has_new_ips = l->round.writes && !mono_is_set(l->renew_at);
    if (l->round.writes) {
        memcpy(t->mac, l->self.mac, MAC_LEN);
        t->mtu = l->mtu;
        t->least_mtu = l->least_mtu;
        t->addresses = addresses;
        t->address_count = count;
        a = arena_new();
        t->ports = relay_shares_ports(l->shares, &l->fsm, l->family, now, a, &t->port_count);
        l->fsm.balances = false;
        for (size_t i = 0; i < t->port_count; i++)
            l->fsm.balances |= t->ports[i].buckets != NULL;
        l->shares_hash = relay_shares_hash(l->shares, &l->fsm, now);
        l->hold_until = relay_fsm_hold_until(&l->fsm);
        t->hold_ms = relay_fsm_hold_ms(&l->fsm, now);
        t->reset_ms = relay_fsm_reset_ms(&l->fsm, now);
        relay_fsm_order(&l->fsm, &t->peers);
        l->renew_at = mono_add(now, RENEW_NS);
    }
    (void)relay_fsm_plan(&l->fsm, now, &t->peers, l->round.work);
    if (l->is_running)
        relay_request_write(request, &l->round);
    t->ports = NULL;
    t->port_count = 0;
}

void relay_link_end_round(struct relay_link *l, struct mono now, int result, struct rd reply)
{
    const struct relay_round *round = &l->round;
    const struct relay_memory *m = &round->memory;
    const struct relay_memory before = *m;

    l->is_running = false;
    relay_reply_read(&l->round, reply);
    if (m->drops_copies && !before.drops_copies)
        log_warn("the fq qdisc may drop forwarded packets; use fq_codel, or Linux 5.19 or later "
                 "with the module nft_fwd_netdev",
                 F_S("op", "forwarding"), F_S("interface", l->name));
    if (result < 0 && l->error == 0)
        log_warn("cannot write the rules for connection forwarding", F_S("op", "forwarding"),
                 F_S("interface", l->name), F_S("error", strerror(-result)));
    else if (result < 0) /* the first retry comes at once, and starts without a table */
        l->retry_at = mono_add(now, RETRY_NS);
    l->error = result;
    l->has_gap = result == 0 && round->has_table &&
                 (!l->has_table || round->is_replaced || m->unnoted != before.unnoted ||
                  mono_sub(m->read_at, before.read_at) > GAP_NS || l->has_new_ips);
    l->has_table = result == 0 && round->has_table;
    if (!l->has_run)
        l->is_inherited = l->has_table && m->has_synced;
    l->has_run = true;
    if (result < 0 || !m->has_proxy)
        return;
    relay_fsm_on_round(&l->fsm, m->read_at, round->echoes, round->echo_count);
    relay_fsm_on_traffic(&l->fsm, m->traffic);
    if (l->has_table)
        relay_fsm_on_work(&l->fsm, &round->table.peers, round->work);
}
