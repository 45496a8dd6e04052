/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes a table of nftables: the messages of one transaction, for the modules that have a table of
 * their own. Each function that begins a message ends the one before.
 */
#pragma once

#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>

#include "base/ip.h"
#include "base/macro.h"

enum { NFT_REGISTER = NFT_REG_1, NFT_REGISTER_2 = NFT_REG_2 };

struct nft_batch {
    const char *table;
    uint8_t family; /* NFPROTO_IPV4 ... */
    uint8_t *bytes;
    struct nlmsghdr *last; /* being written */
    bool is_trial;         /* nft_try_table */
};

/* Begins a message that names the table. */
struct nlmsghdr *nft_begin(struct nft_batch *b, uint16_t type, uint16_t flags);

void nft_put_number(struct nlmsghdr *nlh, uint16_t type, uint32_t v);
void nft_put_value(struct nlmsghdr *nlh, uint16_t type, const void *bytes, size_t len);

void nft_put_chain(struct nft_batch *b, const char *name, const char *type, uint32_t hook,
                   int32_t priority);

/* The expressions of a rule follow, then mnl_attr_nest_end with the result. */
struct nlattr *nft_begin_rule(struct nft_batch *b, const char *chain);

struct nft_expression {
    struct nlattr *element, *data;
};

struct nft_expression nft_open(struct nlmsghdr *nlh, const char *name);
void nft_close(struct nlmsghdr *nlh, struct nft_expression e);

/* Each uses NFT_REGISTER. "meta" and "ct" read a value into it, or write it. */
void nft_put_meta(struct nlmsghdr *nlh, uint32_t key, bool writes);
void nft_put_ct(struct nlmsghdr *nlh, uint32_t key, bool writes);
void nft_put_compare(struct nlmsghdr *nlh, uint32_t op, const void *value, size_t len);
void nft_put_equals(struct nlmsghdr *nlh, const void *value, size_t len);
void nft_put_payload(struct nlmsghdr *nlh, uint32_t base, uint32_t offset, uint32_t len);
/* The register becomes (register & mask) ^ flip. */
void nft_put_bitwise(struct nlmsghdr *nlh, uint32_t mask, uint32_t flip);
/* Matches if (TCP flags & mask) == value. The rule must already have matched TCP. */
void nft_put_tcp_flags(struct nlmsghdr *nlh, uint8_t mask, uint8_t value);
/* Matches if the key in register `key` is in the set, or with NFT_LOOKUP_F_INV if it is not. A map
 * writes its value to register `result`; pass 0 for a plain set. */
void nft_put_lookup(struct nlmsghdr *nlh, const char *set, uint32_t key, uint32_t flags,
                    uint32_t result);
/* Match the destination address, or the protocol and destination port. */
void nft_put_is_to(struct nlmsghdr *nlh, struct ip ip);
void nft_put_is_to_port(struct nlmsghdr *nlh, uint8_t protocol, uint16_t port);

/* NF_DROP ..., or NFT_JUMP with a chain. */
void nft_put_verdict(struct nlmsghdr *nlh, int32_t code, const char *chain);

/* Writes a value into that register. */
void nft_put_load(struct nlmsghdr *nlh, uint32_t reg, const void *bytes, size_t len);

struct nft_name {
    char s[64];
};

/*
 * Appends a space. The kernel rejects a whole ruleset that names a table of another process, so a
 * firewall that was saved with "nft list ruleset" could not be reloaded. nft drops the space when
 * it reads the file. It then creates a separate table, which the kernel deletes when nft exits.
 */
struct nft_name nft_owned_name(const char *table);

/*
 * Atomically replaces the table with the content that `fill` writes; NULL deletes it. `room`: the
 * maximum size of that content in bytes. Only `nl`, a NETLINK_NETFILTER socket, can change the
 * table, and closing it deletes the table (Linux 5.12). Its name in the kernel is
 * nft_owned_name(table). 0 or -errno.
 */
int nft_replace_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                      void (*fill)(struct nft_batch *b, const void *arg), const void *arg);

/* The same, but the kernel only checks the transaction, and changes nothing. */
int nft_try_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                  void (*fill)(struct nft_batch *b, const void *arg), const void *arg);

/* Changes an existing table by what `fill` writes, in one transaction. 0 or -errno. */
int nft_change_table(struct mnl_socket *nl, const char *table, uint8_t family, size_t room,
                     void (*fill)(struct nft_batch *b, const void *arg), const void *arg);

/* The address in network order; returns its length, 4 or 16. */
size_t netlink_write_ip(uint8_t ret[16], struct ip a);

/* Sends messages and reads the responses, which the kernel queues before `send` returns. Returns
 * the first error as -errno, or 0. */
int netlink_exchange(struct mnl_socket *nl, const void *bytes, size_t len);
