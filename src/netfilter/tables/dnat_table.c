/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table, for an address with an endpoint on this node and one on another:
 *
 *     table inet steellb_forward_HASH {
 *         chain arriving {
 *             type nat hook prerouting priority dstnat - 10;
 *             ip daddr 192.0.2.10 tcp dport 6443 jhash ip saddr mod 2 == 0 dnat to 192.0.2.1:6443
 *             ip daddr 192.0.2.10 tcp dport 6443 dnat to 192.0.2.2:6443
 *         }
 *         chain local {
 *             type nat hook output priority dstnat - 10;
 *             (the same rules)
 *         }
 *         chain leaving {
 *             type nat hook postrouting priority srcnat - 10;
 *             ct original ip daddr 192.0.2.10 ip daddr 192.0.2.2 masquerade
 *         }
 *     }
 *
 * The hash is that of the owner. Its chains come before those of kube-proxy, which does not know
 * these addresses.
 *
 * A port that only some clients may use has this rule before its others:
 *
 *     ip daddr 192.0.2.10 tcp dport 6443 ip saddr != @clients_0 drop
 *
 * The filter chains `admit_arriving` and `admit_local` have it too. They also see what NAT chains
 * do not: the later packets of a UDP flow, and untracked ones. The copy in the NAT chains covers
 * the moment in which a packet passes the filter of one table and the NAT of its replacement.
 * The filter chain `closed` refuses ports without endpoints before the host's own listeners.
 */
#include "tables/dnat_table.h"

#include "base/hash.h"
#include "base/mem.h"
#include "net/privileges.h"
#include "tables/nft_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/capability.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BEFORE_PROXY = -10, BEFORE_NAT = -20 }; /* added to the usual priority */

/* A range of consecutive ports that share their rules, because the same endpoints serve them under
 * the same numbers. Rules for each of thousands of ports would take seconds to write. */
struct port_range {
    const struct dnat_rule *first;
    uint16_t last;
    size_t set; /* the index of the first range in a row of those with the same clients */
};

struct content {
    const struct port_range *all;
    size_t count;
};

/* --- one rule --- */

static bool fits(const struct dnat_rule *f, size_t i)
{
    return f->endpoints[i].ip.family == f->ip.family;
}

/*
 * Matches one in `left` clients, by a hash of the source address. Each rule needs its own seed: the
 * kernel scales the hash to the modulus, so with one seed a rule would mostly select clients that
 * the previous rule has taken. All nodes use the same seeds, so that a client keeps its endpoint.
 */
static void if_share(struct nft_batch *b, enum ip_family family, uint32_t left)
{
    const uint32_t first = 0;

    nft_hash_source(b, family, left,
                    left - 2); /* the seed is 0 for two endpoints, in all releases */
    nft_if_equal(b, &first, sizeof(first));
}

static void if_to_range(struct nft_batch *b, const struct port_range *range)
{
    const struct dnat_rule *f = range->first;

    nft_if_family(b, f->ip.family);
    nft_if_to(b, f->ip);
    if (range->last == f->port) {
        nft_if_to_port(b, f->protocol, f->port);
        return;
    }
    nft_if_protocol(b, f->protocol);
    nft_load_destination_port(b, NFT_KEY);
    nft_if_port(b, NFT_CMP_GTE, f->port);
    nft_if_port(b, NFT_CMP_LTE, range->last);
}

static void put_dnat(struct nft_batch *b, const struct dnat_endpoint *to, bool sets_port)
{
    const uint16_t port = htons(to->port);

    nft_load_ip(b, NFT_KEY, to->ip);
    if (sets_port)
        nft_load(b, NFT_RESULT, &port, sizeof(port));
    nft_dnat(b, to->ip.family, NFT_KEY, sets_port ? NFT_RESULT : 0);
}

/* --- clients --- */

static struct nft_name set_name(size_t index)
{
    struct nft_name name;

    (void)snprintf(name.s, sizeof(name.s), "clients_%zu", index);
    return name;
}

static void put_sets(struct nft_batch *b, const struct content *c)
{
    for (size_t i = 0; i < c->count; i++) {
        const struct dnat_rule *f = c->all[i].first;
        struct nft_name name;

        if (f->clients == NULL || c->all[i].set != i)
            continue;
        name = set_name(i);
        nft_add_set(b, &(struct nft_set){.name = name.s, .key = "a", .flags = NFT_SET_INTERVAL},
                    f->ip.family);
        for (size_t k = 0; k < f->clients->count; k++)
            nft_add_prefix(b, name.s, f->clients->ranges[k], 0);
    }
}

static void put_exclusion(struct nft_batch *b, const struct port_range *range)
{
    if (range->first->clients == NULL)
        return;
    if_to_range(b, range);
    nft_load_source(b, NFT_KEY, range->first->ip.family);
    nft_if_not_in(b, set_name(range->set).s);
    nft_verdict(b, NF_DROP);
}

static void put_closure(struct nft_batch *b, const struct port_range *range)
{
    if (!range->first->is_closed)
        return;
    if_to_range(b, range);
    nft_if_ct_bits(b, NFT_CT_STATE, NF_CT_STATE_BIT(IP_CT_ESTABLISHED), 0);
    nft_refuse(b, range->first->protocol == IPPROTO_TCP);
}

/* An open TCP connection outlives a change of the ranges. A UDP flow would never end. */
static void put_filter(struct nft_batch *b, const struct content *c, const char *name,
                       uint32_t hook,
                       void (*put)(struct nft_batch *b, const struct port_range *range))
{
    nft_add_base_chain(b, name, "filter", hook, NF_IP_PRI_NAT_DST + BEFORE_NAT);
    nft_if_protocol(b, IPPROTO_TCP);
    nft_if_ct_any(b, NFT_CT_STATE, NF_CT_STATE_BIT(IP_CT_ESTABLISHED));
    nft_verdict(b, NF_ACCEPT);
    for (size_t i = 0; i < c->count; i++)
        put(b, &c->all[i]);
}

static void put_filters(struct nft_batch *b, const struct content *c)
{
    bool restricts = false, closes = false;

    for (size_t i = 0; i < c->count; i++) {
        restricts |= c->all[i].first->clients != NULL;
        closes |= c->all[i].first->is_closed;
    }
    if (restricts) {
        put_sets(b, c);
        put_filter(b, c, "admit_arriving", NF_INET_PRE_ROUTING, put_exclusion);
        put_filter(b, c, "admit_local", NF_INET_LOCAL_OUT, put_exclusion);
    }
    if (closes)
        put_filter(b, c, "closed", NF_INET_LOCAL_IN, put_closure);
}

/* --- NAT --- */

static void put_destinations(struct nft_batch *b, const struct port_range *range)
{
    const struct dnat_rule *f = range->first;
    uint32_t left = 0;

    put_exclusion(b, range);
    for (size_t i = 0; i < f->count; i++)
        left += fits(f, i) ? 1 : 0;
    for (size_t i = 0; i < f->count; i++) {
        if (!fits(f, i))
            continue;
        if_to_range(b, range);
        if (left > 1)
            if_share(b, f->ip.family, left);
        put_dnat(b, &f->endpoints[i], range->last == f->port);
        nft_end(b);
        left--;
    }
}

static void put_sources(struct nft_batch *b, const struct dnat_rule *f)
{
    for (size_t i = 0; i < f->count; i++) {
        if (!f->endpoints[i].is_remote || !fits(f, i))
            continue;
        nft_if_family(b, f->ip.family);
        nft_load_original_destination(b, NFT_KEY, f->ip.family);
        nft_if_ip(b, f->ip);
        nft_if_to(b, f->endpoints[i].ip);
        nft_open(b, "masq");
        nft_close(b);
        nft_end(b);
    }
}

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    put_filters(b, c);
    nft_add_base_chain(b, "arriving", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + BEFORE_PROXY);
    for (size_t i = 0; i < c->count; i++)
        put_destinations(b, &c->all[i]);
    nft_add_base_chain(b, "local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST + BEFORE_PROXY);
    for (size_t i = 0; i < c->count; i++)
        put_destinations(b, &c->all[i]);
    nft_add_base_chain(b, "leaving", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC + BEFORE_PROXY);
    for (size_t i = 0; i < c->count; i++)
        put_sources(b, c->all[i].first);
}

/* --- port ranges --- */

static int compare_ranges(const void *a, const void *b)
{
    const struct dnat_rule *x = ((const struct port_range *)a)->first;
    const struct dnat_rule *y = ((const struct port_range *)b)->first;
    const int order = ip_cmp(x->ip, y->ip);

    if (order != 0)
        return order;
    return x->protocol != y->protocol ? x->protocol - y->protocol : x->port - y->port;
}

static bool extends(const struct port_range *range, const struct dnat_rule *next)
{
    const struct dnat_rule *f = range->first;

    if (!ip_eq(f->ip, next->ip) || f->protocol != next->protocol || next->port != range->last + 1 ||
        f->count != next->count || f->clients != next->clients || f->is_closed != next->is_closed)
        return false;
    for (size_t i = 0; i < f->count; i++) {
        const struct dnat_endpoint *x = &f->endpoints[i], *y = &next->endpoints[i];

        if (!ip_eq(x->ip, y->ip) || x->is_remote != y->is_remote || x->port != f->port ||
            y->port != next->port)
            return false;
    }
    return true;
}

/* Merges the rules into ranges, and returns their number. `ret` has room for `count` of them. */
static size_t find_ranges(struct port_range *ret, const struct dnat_rule *all, size_t count)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++)
        ret[i] = (struct port_range){.first = &all[i], .last = all[i].port};
    qsort(ret, count, sizeof(*ret), compare_ranges);
    for (size_t i = 0; i < count; i++) {
        if (n > 0 && extends(&ret[n - 1], ret[i].first))
            ret[n - 1].last++;
        else
            ret[n++] = ret[i];
    }
    for (size_t i = 1; i < n; i++)
        ret[i].set = ret[i].first->clients == ret[i - 1].first->clients ? ret[i - 1].set : i;
    return n;
}

/* --- the table --- */

int dnat_table_write(const struct dnat_socket *s, const struct dnat_rule *all, size_t count)
{
    CLEANUP(xfreep) struct port_range *ranges = xcalloc(count + 1, sizeof(*ranges));
    const struct content c = {ranges, find_ranges(ranges, all, count)};

    return nft_replace_table(s->nl, s->table, NFPROTO_INET, count > 0 ? fill : NULL, &c);
}

static bool exists(const struct dnat_socket *s, const char *table)
{
    const struct nft_name name = nft_owned_name(table);
    struct nft_batch b = {.table = name.s, .family = NFPROTO_INET};

    nft_begin(&b, NFT_MSG_GETTABLE, 0);
    return nft_query(s->nl, &b, NULL, NULL) == 0;
}

bool dnat_table_exists(const struct dnat_socket *s)
{
    return exists(s, s->table);
}

/* Writes the restart table. Its chain registers the NAT hooks, and its rule turns connection
 * tracking on. */
static void fill_restart(struct nft_batch *b, const void *)
{
    nft_add_base_chain(b, "arriving", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + BEFORE_PROXY);
    nft_if_ct_any(b, NFT_CT_STATUS, IPS_DST_NAT);
    nft_end(b);
}

int dnat_restart_table_add(const struct dnat_socket *s)
{
    return nft_replace_unowned_table(s->nl, s->restart_table, NFPROTO_INET, fill_restart, NULL);
}

void dnat_restart_table_delete(const struct dnat_socket *s)
{
    if (exists(s, s->restart_table))
        (void)nft_replace_unowned_table(s->nl, s->restart_table, NFPROTO_INET, NULL, NULL);
}

int dnat_socket_open(struct dnat_socket *ret, const char *owner, struct err *err)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    const uint32_t hash = (uint32_t)hash_text(HASH_START, owner);
    int r;

    (void)snprintf(ret->table, sizeof(ret->table), "steellb_forward_%08x", hash);
    (void)snprintf(ret->handover_table, sizeof(ret->handover_table), "steellb_stray_%08x", hash);
    (void)snprintf(ret->restart_table, sizeof(ret->restart_table), "steellb_restart_%08x", hash);
    if (nl == NULL || mnl_socket_bind(nl, 0, MNL_SOCKET_AUTOPID) < 0)
        return err_set(err, -errno, "no socket for nftables: %s", strerror(errno));
    r = nft_take_over_table(nl, ret->table, NFPROTO_INET);
    if (r == -EPERM && caps_has(CAP_NET_ADMIN))
        return err_set(err, -EBUSY, "another process forwards connections for %s", owner);
    if (r == -EPERM)
        return err_set(err, r, "forwarding needs the capability NET_ADMIN");
    if (r < 0)
        return err_set(err, r, "forwarding needs nftables in the kernel: %s", strerror(-r));
    ret->nl = TAKE(nl);
    return 0;
}

/* Deletes the table explicitly, because before Linux 5.12 it outlives the socket. That needs
 * NET_ADMIN, which the parent of --respawn still has. */
void dnat_socket_close(struct dnat_socket *s)
{
    if (s->nl != NULL && caps_has(CAP_NET_ADMIN))
        (void)dnat_table_write(s, NULL, 0);
    s->nl = netlink_socket_free(s->nl);
}

int dnat_table_check(enum ip_family family, bool spreads, struct err *err)
{
    const struct dnat_endpoint any = {.ip = {.family = family}, .port = 1, .is_remote = spreads};
    const struct dnat_endpoint endpoints[] = {any, any};
    const struct dnat_rule f = {.ip = any.ip,
                                .port = 1,
                                .protocol = IPPROTO_TCP,
                                .endpoints = endpoints,
                                .count = spreads ? 2 : 1,
                                .is_closed = true};
    struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    int r = nl == NULL ? -errno
                       : nft_try_table(nl, "steellb_check", NFPROTO_INET, fill,
                                       &(struct content){&(struct port_range){&f, f.port, 0}, 1});

    if (nl != NULL)
        mnl_socket_close(nl);
    if (r == -EPERM)
        return err_set(err, r, "forwarding needs root, or the capability NET_ADMIN");
    if (r < 0)
        return err_set(err, r,
                       "nftables rejects the forwarding rules (%s); the kernel needs nf_tables, "
                       "nft_chain_nat, nft_nat, nft_ct and nft_reject_inet%s",
                       strerror(-r), spreads ? ", with nft_hash and nft_masq" : "");
    return 0;
}
