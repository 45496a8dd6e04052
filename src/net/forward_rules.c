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
 */
#include "net/forward_rules.h"

#include "base/hash.h"
#include "base/mem.h"
#include "net/nft.h"
#include "net/privileges.h"
#include "net/stale_flows.h"
#include "net/stray_packets.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/capability.h>
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FIXED_ROOM = 4096,
    RULE_ROOM = 1024, /* bytes */
    RULES_OF_ENDPOINT = 3,
    BEFORE_PROXY = -10, /* added to the usual priority */
    NAME_ROOM = 32,
};

struct forward_rules {
    struct mnl_socket *nl;
    char table[NAME_ROOM], stray[NAME_ROOM]; /* names of tables */
    struct stale_flows *stale;
    struct flow_path *paths; /* of the rules in the kernel; owned */
    size_t path_count;
};

/* Consecutive ports share their rules if the same endpoints serve them under the same numbers.
 * Rules for each of thousands of ports would stall the process for seconds. */
struct port_range {
    const struct forward *first;
    uint16_t last;
};

struct content {
    const struct port_range *all;
    size_t count;
};

/* --- one rule --- */

static bool fits(const struct forward *f, size_t i)
{
    return f->endpoints[i].ip.family == f->ip.family;
}

static void put_is_family(struct nlmsghdr *nlh, enum ip_family family)
{
    uint8_t protocol = family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6;

    nft_put_meta(nlh, NFT_META_NFPROTO, false);
    nft_put_equals(nlh, &protocol, sizeof(protocol));
}

/*
 * Matches one in `left` clients, by a hash of the source address. Each rule needs its own seed: the
 * kernel scales the hash to the modulus, so with one seed a rule would mostly select clients that
 * the previous rule has taken. All nodes use the same seeds, so that a client keeps its endpoint.
 */
static void put_is_share(struct nlmsghdr *nlh, enum ip_family family, uint32_t left)
{
    const uint32_t first = 0, len = ip_bits(family) / 8;
    struct nft_expression e;

    nft_put_payload(nlh, NFT_PAYLOAD_NETWORK_HEADER, family == IP_V4 ? 12 : 8, len);
    e = nft_open(nlh, "hash");
    nft_put_number(nlh, NFTA_HASH_SREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_HASH_DREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_HASH_LEN, len);
    nft_put_number(nlh, NFTA_HASH_MODULUS, left);
    nft_put_number(nlh, NFTA_HASH_SEED, left - 2); /* 0 for two endpoints, in all releases */
    nft_put_number(nlh, NFTA_HASH_TYPE, NFT_HASH_JENKINS);
    nft_close(nlh, e);
    nft_put_equals(nlh, &first, sizeof(first));
}

static void put_port_bound(struct nlmsghdr *nlh, uint32_t op, uint16_t port)
{
    const uint16_t bytes = htons(port);

    nft_put_compare(nlh, op, &bytes, sizeof(bytes));
}

static void put_is_to_range(struct nlmsghdr *nlh, const struct port_range *range)
{
    const struct forward *f = range->first;

    if (range->last == f->port) {
        nft_put_is_to_port(nlh, f->protocol, f->port);
        return;
    }
    nft_put_meta(nlh, NFT_META_L4PROTO, false);
    nft_put_equals(nlh, &f->protocol, sizeof(f->protocol));
    nft_put_payload(nlh, NFT_PAYLOAD_TRANSPORT_HEADER, 2, sizeof(f->port));
    put_port_bound(nlh, NFT_CMP_GTE, f->port);
    put_port_bound(nlh, NFT_CMP_LTE, range->last);
}

static void put_dnat(struct nlmsghdr *nlh, const struct forward_endpoint *to, bool sets_port)
{
    const uint8_t port[2] = {(uint8_t)(to->port >> 8), (uint8_t)to->port};
    struct nft_expression e;
    uint8_t bytes[16];
    size_t len = netlink_write_ip(bytes, to->ip);

    nft_put_load(nlh, NFT_REGISTER, bytes, len);
    if (sets_port)
        nft_put_load(nlh, NFT_REGISTER_2, port, sizeof(port));
    e = nft_open(nlh, "nat");
    nft_put_number(nlh, NFTA_NAT_TYPE, NFT_NAT_DNAT);
    nft_put_number(nlh, NFTA_NAT_FAMILY, to->ip.family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6);
    nft_put_number(nlh, NFTA_NAT_REG_ADDR_MIN, NFT_REGISTER);
    if (sets_port)
        nft_put_number(nlh, NFTA_NAT_REG_PROTO_MIN, NFT_REGISTER_2);
    nft_close(nlh, e);
}

/* --- chains --- */

static void put_destinations(struct nft_batch *b, const char *chain, const struct port_range *range)
{
    const struct forward *f = range->first;
    uint32_t left = 0;

    for (size_t i = 0; i < f->count; i++)
        left += fits(f, i) ? 1 : 0;
    for (size_t i = 0; i < f->count; i++) {
        struct nlattr *list;

        if (!fits(f, i))
            continue;
        list = nft_begin_rule(b, chain);
        put_is_family(b->last, f->ip.family);
        nft_put_is_to(b->last, f->ip);
        put_is_to_range(b->last, range);
        if (left > 1)
            put_is_share(b->last, f->ip.family, left);
        put_dnat(b->last, &f->endpoints[i], range->last == f->port);
        mnl_attr_nest_end(b->last, list);
        left--;
    }
}

static void put_is_originally_to(struct nlmsghdr *nlh, struct ip ip)
{
    struct nft_expression e = nft_open(nlh, "ct");
    uint8_t bytes[16];
    size_t len = netlink_write_ip(bytes, ip);

    nft_put_number(nlh, NFTA_CT_KEY, ip.family == IP_V4 ? NFT_CT_DST_IP : NFT_CT_DST_IP6);
    mnl_attr_put_u8(nlh, NFTA_CT_DIRECTION, 0); /* original */
    nft_put_number(nlh, NFTA_CT_DREG, NFT_REGISTER);
    nft_close(nlh, e);
    nft_put_equals(nlh, bytes, len);
}

static void put_sources(struct nft_batch *b, const struct forward *f)
{
    for (size_t i = 0; i < f->count; i++) {
        struct nlattr *list;

        if (!f->endpoints[i].is_remote || !fits(f, i))
            continue;
        list = nft_begin_rule(b, "leaving");
        put_is_family(b->last, f->ip.family);
        put_is_originally_to(b->last, f->ip);
        nft_put_is_to(b->last, f->endpoints[i].ip);
        nft_close(b->last, nft_open(b->last, "masq"));
        mnl_attr_nest_end(b->last, list);
    }
}

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    nft_put_chain(b, "arriving", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + BEFORE_PROXY);
    nft_put_chain(b, "local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST + BEFORE_PROXY);
    nft_put_chain(b, "leaving", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC + BEFORE_PROXY);
    for (size_t i = 0; i < c->count; i++) {
        put_destinations(b, "arriving", &c->all[i]);
        put_destinations(b, "local", &c->all[i]);
        put_sources(b, c->all[i].first);
    }
}

/* --- port ranges --- */

static int compare_ranges(const void *a, const void *b)
{
    const struct forward *x = ((const struct port_range *)a)->first;
    const struct forward *y = ((const struct port_range *)b)->first;
    const int order = ip_cmp(x->ip, y->ip);

    if (order != 0)
        return order;
    return x->protocol != y->protocol ? x->protocol - y->protocol : x->port - y->port;
}

static bool extends(const struct port_range *range, const struct forward *next)
{
    const struct forward *f = range->first;

    if (!ip_eq(f->ip, next->ip) || f->protocol != next->protocol || next->port != range->last + 1 ||
        f->count != next->count)
        return false;
    for (size_t i = 0; i < f->count; i++) {
        const struct forward_endpoint *x = &f->endpoints[i], *y = &next->endpoints[i];

        if (!ip_eq(x->ip, y->ip) || x->is_remote != y->is_remote || x->port != f->port ||
            y->port != next->port)
            return false;
    }
    return true;
}

/* `ret` has room for `count` ranges. Returns their number. */
static size_t find_ranges(struct port_range *ret, const struct forward *all, size_t count)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++)
        ret[i] = (struct port_range){&all[i], all[i].port};
    qsort(ret, count, sizeof(*ret), compare_ranges);
    for (size_t i = 0; i < count; i++) {
        if (n > 0 && extends(&ret[n - 1], ret[i].first))
            ret[n - 1].last++;
        else
            ret[n++] = ret[i];
    }
    return n;
}

/* --- the table --- */

static int replace(const struct forward_rules *f, const struct forward *all, size_t count)
{
    CLEANUP(xfreep) struct port_range *ranges = xcalloc(count + 1, sizeof(*ranges));
    const struct content c = {ranges, find_ranges(ranges, all, count)};
    size_t room = FIXED_ROOM;

    for (size_t i = 0; i < c.count; i++)
        room += ranges[i].first->count * RULES_OF_ENDPOINT * RULE_ROOM;
    return nft_replace_table(f->nl, f->table, NFPROTO_INET, room, count > 0 ? fill : NULL, &c);
}

int forward_rules_new(struct forward_rules **ret, const char *owner, struct err *err)
{
    CLEANUP(forward_rules_freep) struct forward_rules *f = xcalloc(1, sizeof(*f));
    const uint32_t hash = (uint32_t)hash_text(HASH_START, owner);
    int r;

    (void)snprintf(f->table, sizeof(f->table), "steellb_forward_%08x", hash);
    (void)snprintf(f->stray, sizeof(f->stray), "steellb_stray_%08x", hash);
    f->nl = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (f->nl == NULL)
        return err_set(err, -errno, "no socket for nftables: %s", strerror(errno));
    if (mnl_socket_bind(f->nl, 0, MNL_SOCKET_AUTOPID) < 0)
        return err_set(err, -errno, "no socket for nftables: %s", strerror(errno));
    r = replace(f, NULL, 0);
    if (r == -EPERM && caps_has(CAP_NET_ADMIN))
        return err_set(err, -EBUSY, "another process forwards connections for %s", owner);
    if (r == -EPERM)
        return err_set(err, r, "forwarding needs the capability NET_ADMIN");
    if (r < 0)
        return err_set(err, r, "forwarding needs nftables in the kernel: %s", strerror(-r));
    *ret = TAKE(f);
    return 0;
}

int forward_rules_start(struct forward_rules *f, struct event_base *base, struct err *err)
{
    return stale_flows_new(&f->stale, base, err);
}

struct forward_rules *forward_rules_free(struct forward_rules *f)
{
    if (f == NULL)
        return NULL;
    if (f->nl != NULL) {
        (void)replace(f, NULL, 0); /* closing the socket also deletes the table */
        mnl_socket_close(f->nl);
    }
    stale_flows_free(f->stale);
    free(f->paths);
    free(f);
    return NULL;
}

static void follow_paths(struct forward_rules *f, const struct forward *all, size_t count)
{
    size_t room = 1;

    for (size_t i = 0; i < f->path_count; i++)
        stale_flows_set(f->stale, &f->paths[i], true);
    for (size_t i = 0; i < count; i++)
        room += all[i].count;
    f->paths = xreallocarray(f->paths, room, sizeof(*f->paths));
    f->path_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct flow_path path = {all[i].ip, all[i].protocol, all[i].port, all[i].ip};

        /* A flow that began while the port had no rule is not translated at all. */
        if (path.protocol == IPPROTO_UDP)
            stale_flows_set(f->stale, &path, true);
        for (size_t k = 0; k < all[i].count; k++) {
            path.endpoint = all[i].endpoints[k].ip;
            stale_flows_set(f->stale, &path, false);
            f->paths[f->path_count++] = path;
        }
    }
}

int forward_rules_set(struct forward_rules *f, const struct forward *all, size_t count,
                      struct err *err)
{
    int r = replace(f, all, count);

    if (r >= 0)
        follow_paths(f, all, count);
    return r < 0 ? err_set(err, r, "nftables rejected the forwarding rules: %s", strerror(-r)) : 0;
}

int forward_rules_check(enum ip_family family, bool spreads, struct err *err)
{
    const struct forward_endpoint any = {.ip = {.family = family}, .port = 1, .is_remote = spreads};
    const struct forward_endpoint endpoints[] = {any, any};
    const struct forward f = {any.ip, 1, IPPROTO_TCP, endpoints, spreads ? 2 : 1};
    struct mnl_socket *nl = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int r = nl == NULL ? -errno
                       : nft_try_table(nl, "steellb_check", NFPROTO_INET,
                                       FIXED_ROOM + f.count * RULES_OF_ENDPOINT * RULE_ROOM, fill,
                                       &(struct content){&(struct port_range){&f, f.port}, 1});

    if (nl != NULL)
        mnl_socket_close(nl);
    if (r == -EPERM)
        return err_set(err, r, "forwarding needs root, or the capability NET_ADMIN");
    if (r < 0)
        return err_set(err, r,
                       "nftables rejects the forwarding rules (%s); the kernel needs nf_tables, "
                       "nft_chain_nat and nft_nat%s",
                       strerror(-r), spreads ? ", with nft_ct, nft_hash and nft_masq" : "");
    return 0;
}

int forward_rules_pass_on(struct forward_rules *f, const struct forward *all, size_t count,
                          struct relay_target to)
{
    return stray_packets_set(f->nl, f->stray, all, count, to);
}
