/* SPDX-License-Identifier: Apache-2.0 */
#include "net/nft.h"

#include "base/mem.h"
#include "base/wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdio.h>
#include <sys/socket.h>

enum { EDGE_ROOM = 1024 }; /* bytes for the batch begin and end messages, and for tables */

size_t netlink_write_ip(uint8_t ret[16], struct ip a)
{
    struct wr w = wr_to(ret, 4);

    if (a.family == IP_V4)
        wr_u32(&w, ip_to_v4(a));
    else
        ip_to_v6(a, ret);
    return ip_bits(a.family) / 8;
}

int netlink_exchange(struct mnl_socket *nl, const void *bytes, size_t len)
{
    _Alignas(struct nlmsghdr) uint8_t reply[4096];
    int result = 0, lost = 0;

    if (mnl_socket_sendto(nl, bytes, len) < 0)
        return -errno;
    for (;;) {
        ssize_t n = mnl_socket_recvfrom(nl, reply, sizeof(reply));
        const struct nlmsghdr *nlh = (const struct nlmsghdr *)(const void *)reply;
        const struct nlmsgerr *e = mnl_nlmsg_get_payload(nlh);

        /* After an overflow the first errors are still queued, and must not reach the next call. */
        if (n < 0 && errno == ENOBUFS)
            lost = -ENOBUFS;
        if (n < 0 && (errno == EINTR || errno == ENOBUFS))
            continue;
        if (n < 0)
            return errno != EAGAIN ? -errno : result < 0 ? result : lost;
        if (mnl_nlmsg_ok(nlh, (int)n) && nlh->nlmsg_type == NLMSG_ERROR &&
            mnl_nlmsg_get_payload_len(nlh) >= sizeof(*e) && result == 0)
            result = e->error;
    }
}

/* --- messages of one transaction --- */

static struct nlmsghdr *begin(struct nft_batch *b, uint16_t type, uint16_t flags)
{
    uint8_t *at = b->last == NULL ? b->bytes : mnl_nlmsg_get_payload_tail(b->last);
    struct nfgenmsg *g;

    b->last = mnl_nlmsg_put_header(at);
    b->last->nlmsg_type = type;
    b->last->nlmsg_flags = NLM_F_REQUEST | flags;
    g = mnl_nlmsg_put_extra_header(b->last, sizeof(*g));
    g->nfgen_family = b->family;
    g->version = NFNETLINK_V0;
    return b->last;
}

/* All our messages name the table in their first attribute, which has the same number in each. */
struct nlmsghdr *nft_begin(struct nft_batch *b, uint16_t type, uint16_t flags)
{
    struct nlmsghdr *nlh = begin(b, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), flags);

    _Static_assert(NFTA_TABLE_NAME == 1 && NFTA_SET_TABLE == 1 && NFTA_SET_ELEM_LIST_TABLE == 1 &&
                       NFTA_CHAIN_TABLE == 1 && NFTA_RULE_TABLE == 1,
                   "the attribute that names the table");
    mnl_attr_put_strz(nlh, NFTA_TABLE_NAME, b->table);
    return nlh;
}

static void put_edge(struct nft_batch *b, uint16_t type)
{
    struct nlmsghdr *nlh = begin(b, type, 0);
    struct nfgenmsg *g = mnl_nlmsg_get_payload(nlh);

    g->nfgen_family = AF_UNSPEC;
    g->res_id = htons(NFNL_SUBSYS_NFTABLES);
}

void nft_put_number(struct nlmsghdr *nlh, uint16_t type, uint32_t v)
{
    mnl_attr_put_u32(nlh, type, htonl(v));
}

static void put_table(struct nft_batch *b, uint32_t flags)
{
    nft_put_number(nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE), NFTA_TABLE_FLAGS, flags);
}

void nft_put_value(struct nlmsghdr *nlh, uint16_t type, const void *bytes, size_t len)
{
    struct nlattr *nest = mnl_attr_nest_start(nlh, type);

    mnl_attr_put(nlh, NFTA_DATA_VALUE, len, bytes);
    mnl_attr_nest_end(nlh, nest);
}

struct nft_expression nft_open(struct nlmsghdr *nlh, const char *name)
{
    struct nft_expression e = {.element = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM)};

    mnl_attr_put_strz(nlh, NFTA_EXPR_NAME, name);
    e.data = mnl_attr_nest_start(nlh, NFTA_EXPR_DATA);
    return e;
}

void nft_close(struct nlmsghdr *nlh, struct nft_expression e)
{
    mnl_attr_nest_end(nlh, e.data);
    mnl_attr_nest_end(nlh, e.element);
}

void nft_put_meta(struct nlmsghdr *nlh, uint32_t key, bool writes)
{
    struct nft_expression e = nft_open(nlh, "meta");

    nft_put_number(nlh, NFTA_META_KEY, key);
    nft_put_number(nlh, writes ? NFTA_META_SREG : NFTA_META_DREG, NFT_REGISTER);
    nft_close(nlh, e);
}

void nft_put_ct(struct nlmsghdr *nlh, uint32_t key, bool writes)
{
    struct nft_expression e = nft_open(nlh, "ct");

    nft_put_number(nlh, NFTA_CT_KEY, key);
    nft_put_number(nlh, writes ? NFTA_CT_SREG : NFTA_CT_DREG, NFT_REGISTER);
    nft_close(nlh, e);
}

void nft_put_compare(struct nlmsghdr *nlh, uint32_t op, const void *value, size_t len)
{
    struct nft_expression e = nft_open(nlh, "cmp");

    nft_put_number(nlh, NFTA_CMP_SREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_CMP_OP, op);
    nft_put_value(nlh, NFTA_CMP_DATA, value, len);
    nft_close(nlh, e);
}

void nft_put_equals(struct nlmsghdr *nlh, const void *value, size_t len)
{
    nft_put_compare(nlh, NFT_CMP_EQ, value, len);
}

void nft_put_payload(struct nlmsghdr *nlh, uint32_t base, uint32_t offset, uint32_t len)
{
    struct nft_expression e = nft_open(nlh, "payload");

    nft_put_number(nlh, NFTA_PAYLOAD_DREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_PAYLOAD_BASE, base);
    nft_put_number(nlh, NFTA_PAYLOAD_OFFSET, offset);
    nft_put_number(nlh, NFTA_PAYLOAD_LEN, len);
    nft_close(nlh, e);
}

static void put_bitwise(struct nlmsghdr *nlh, const void *mask, const void *flip, uint32_t len)
{
    struct nft_expression e = nft_open(nlh, "bitwise");

    nft_put_number(nlh, NFTA_BITWISE_SREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_BITWISE_DREG, NFT_REGISTER);
    nft_put_number(nlh, NFTA_BITWISE_LEN, len);
    nft_put_value(nlh, NFTA_BITWISE_MASK, mask, len);
    nft_put_value(nlh, NFTA_BITWISE_XOR, flip, len);
    nft_close(nlh, e);
}

void nft_put_bitwise(struct nlmsghdr *nlh, uint32_t mask, uint32_t flip)
{
    put_bitwise(nlh, &mask, &flip, sizeof(mask));
}

/* The mask has the size of the field. Otherwise nft lists a rule that it cannot load. */
void nft_put_tcp_flags(struct nlmsghdr *nlh, uint8_t mask, uint8_t value)
{
    enum { FLAGS_OFFSET = 13 };

    nft_put_payload(nlh, NFT_PAYLOAD_TRANSPORT_HEADER, FLAGS_OFFSET, sizeof(mask));
    put_bitwise(nlh, &mask, &(uint8_t){0}, sizeof(mask));
    nft_put_equals(nlh, &value, sizeof(value));
}

void nft_put_lookup(struct nlmsghdr *nlh, const char *set, uint32_t key, uint32_t flags,
                    uint32_t result)
{
    struct nft_expression e = nft_open(nlh, "lookup");

    mnl_attr_put_strz(nlh, NFTA_LOOKUP_SET, set);
    nft_put_number(nlh, NFTA_LOOKUP_SREG, key);
    nft_put_number(nlh, NFTA_LOOKUP_FLAGS, flags);
    if (result != 0)
        nft_put_number(nlh, NFTA_LOOKUP_DREG, result);
    nft_close(nlh, e);
}

void nft_put_is_to(struct nlmsghdr *nlh, struct ip ip)
{
    uint8_t bytes[16];
    size_t len = netlink_write_ip(bytes, ip);

    nft_put_payload(nlh, NFT_PAYLOAD_NETWORK_HEADER, ip.family == IP_V4 ? 16 : 24, (uint32_t)len);
    nft_put_equals(nlh, bytes, len);
}

void nft_put_is_to_port(struct nlmsghdr *nlh, uint8_t protocol, uint16_t port)
{
    const uint8_t bytes[2] = {(uint8_t)(port >> 8), (uint8_t)port};

    nft_put_meta(nlh, NFT_META_L4PROTO, false);
    nft_put_equals(nlh, &protocol, sizeof(protocol));
    nft_put_payload(nlh, NFT_PAYLOAD_TRANSPORT_HEADER, 2, sizeof(bytes));
    nft_put_equals(nlh, bytes, sizeof(bytes));
}

void nft_put_load(struct nlmsghdr *nlh, uint32_t reg, const void *bytes, size_t len)
{
    struct nft_expression e = nft_open(nlh, "immediate");

    nft_put_number(nlh, NFTA_IMMEDIATE_DREG, reg);
    nft_put_value(nlh, NFTA_IMMEDIATE_DATA, bytes, len);
    nft_close(nlh, e);
}

void nft_put_verdict(struct nlmsghdr *nlh, int32_t code, const char *chain)
{
    struct nft_expression e = nft_open(nlh, "immediate");
    struct nlattr *data, *verdict;

    nft_put_number(nlh, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    data = mnl_attr_nest_start(nlh, NFTA_IMMEDIATE_DATA);
    verdict = mnl_attr_nest_start(nlh, NFTA_DATA_VERDICT);
    nft_put_number(nlh, NFTA_VERDICT_CODE, (uint32_t)code);
    if (chain != NULL)
        mnl_attr_put_strz(nlh, NFTA_VERDICT_CHAIN, chain);
    mnl_attr_nest_end(nlh, verdict);
    mnl_attr_nest_end(nlh, data);
    nft_close(nlh, e);
}

struct nlattr *nft_begin_rule(struct nft_batch *b, const char *chain)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND);

    mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, chain);
    return mnl_attr_nest_start(nlh, NFTA_RULE_EXPRESSIONS);
}

void nft_put_chain(struct nft_batch *b, const char *name, const char *type, uint32_t hook,
                   int32_t priority)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
    struct nlattr *nest;

    mnl_attr_put_strz(nlh, NFTA_CHAIN_NAME, name);
    nest = mnl_attr_nest_start(nlh, NFTA_CHAIN_HOOK);
    nft_put_number(nlh, NFTA_HOOK_HOOKNUM, hook);
    nft_put_number(nlh, NFTA_HOOK_PRIORITY, (uint32_t)priority);
    mnl_attr_nest_end(nlh, nest);
    mnl_attr_put_strz(nlh, NFTA_CHAIN_TYPE, type);
}

/* --- the transaction --- */

static int send_batch(struct mnl_socket *nl, struct nft_batch *b, size_t room)
{
    const int size = (int)(2 * room);

    if (!b->is_trial) /* a transaction without an end is aborted */
        put_edge(b, NFNL_MSG_BATCH_END);
    /* A transaction must fit into the socket's buffer. */
    (void)setsockopt(mnl_socket_get_fd(nl), SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size));
    return netlink_exchange(nl, b->bytes,
                            (size_t)((uint8_t *)mnl_nlmsg_get_payload_tail(b->last) - b->bytes));
}

struct nft_name nft_owned_name(const char *table)
{
    struct nft_name name;

    (void)snprintf(name.s, sizeof(name.s), "%s ", table);
    return name;
}

/* A table can only be deleted if it exists, so it is made first. */
static void put_deletion(struct nft_batch *b, uint32_t flags)
{
    put_table(b, flags);
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

static int replace_table(struct mnl_socket *nl, struct nft_batch b, size_t room, uint32_t flags,
                         void (*fill)(struct nft_batch *b, const void *arg), const void *arg)
{
    CLEANUP(xfreep) uint8_t *bytes = xcalloc(room, 1);
    const struct nft_name owned = nft_owned_name(b.table);

    b.bytes = bytes;
    put_edge(&b, NFNL_MSG_BATCH_BEGIN);
    put_deletion(&b, 0); /* a saved copy stays if nft or the kernel does not know owners */
    b.table = owned.s;
    put_deletion(&b, flags);
    if (fill != NULL) {
        put_table(&b, flags);
        fill(&b, arg);
    }
    return send_batch(nl, &b, room);
}

int nft_replace_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                      void (*fill)(struct nft_batch *b, const void *arg), const void *arg)
{
    const struct nft_batch b = {.table = table, .family = family};
    int r = replace_table(nl, b, EDGE_ROOM + room, NFT_TABLE_F_OWNER, fill, arg);

    return r == -EINVAL || r == -EOPNOTSUPP /* before Linux 5.12 */
               ? replace_table(nl, b, EDGE_ROOM + room, 0, fill, arg)
               : r;
}

int nft_try_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                  void (*fill)(struct nft_batch *b, const void *arg), const void *arg)
{
    const struct nft_batch b = {.table = table, .family = family, .is_trial = true};

    return replace_table(nl, b, EDGE_ROOM + room, 0, fill, arg);
}

int nft_change_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                     void (*fill)(struct nft_batch *b, const void *arg), const void *arg)
{
    CLEANUP(xfreep) uint8_t *bytes = xcalloc(EDGE_ROOM + room, 1);
    struct nft_batch b = {.table = table, .family = family, .bytes = bytes};

    put_edge(&b, NFNL_MSG_BATCH_BEGIN);
    fill(&b, arg);
    return send_batch(nl, &b, EDGE_ROOM + room);
}
