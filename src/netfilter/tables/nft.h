/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and sends transactions of nftables: tables, chains and sets. nft_rule.h adds the rules. */
#pragma once

#include <linux/netfilter/nf_tables.h>

#include "net/netlink_socket.h"

/* The messages about one table. For a query, set the first two fields and leave the rest zero. */
struct nft_batch {
    const char *table;
    uint8_t family; /* NFPROTO_IPV4 ... */
    struct netlink_writer w;
    const char *chain; /* borrowed; new rules are appended to it */
    size_t rule;       /* the open list of expressions; 0 between rules */
    size_t expression, expression_data;
    uint32_t set_count;
};

void nft_batch_done(struct nft_batch *b);

uint8_t nft_family(enum ip_family family); /* NFPROTO_IPV4 or NFPROTO_IPV6 */

/* Begins a message that names the table. */
void nft_begin(struct nft_batch *b, uint16_t type, uint16_t flags);

/* Each appends an attribute. Numbers are converted to network order. */
void nft_put_u8(struct nft_batch *b, uint16_t type, uint8_t v);
void nft_put_u32(struct nft_batch *b, uint16_t type, uint32_t v);
void nft_put_u64(struct nft_batch *b, uint16_t type, uint64_t v);
void nft_put_text(struct nft_batch *b, uint16_t type, const char *text);
void nft_put_value(struct nft_batch *b, uint16_t type, const void *bytes, size_t len);

/* Adds the table of the batch, without an owner and under exactly that name. */
void nft_add_table(struct nft_batch *b);
/* Deletes the table without an owner that has exactly this name, if it exists. */
void nft_delete_table(struct nft_batch *b, const char *table);

/* These also select the chain for the following rules. */
void nft_add_chain(struct nft_batch *b, const char *name);
void nft_add_base_chain(struct nft_batch *b, const char *name, const char *type, uint32_t hook,
                        int32_t priority);
void nft_add_device_chain(struct nft_batch *b, const char *name, uint32_t hook, const char *device);

/*
 * Keys and values have one letter for each field: 'a' is an IP address, 'e' an Ethernet address,
 * 't' a transport protocol, 'p' a port, 'm' a mark and 'c' a packet's priority.
 */
struct nft_set {
    const char *name;
    const char *key, *value;       /* only a map has a value */
    uint32_t flags;                /* NFT_SET_TIMEOUT ... */
    uint32_t timeout_ms, size_max; /* both for a set that the rules fill; otherwise 0 */
};

void nft_add_set(struct nft_batch *b, const struct nft_set *s, enum ip_family family);
/* The length of a key or value in bytes. If it has several fields, each is padded to 4 bytes. */
uint32_t nft_fields_len(const char *fields, enum ip_family family);

struct nft_element {
    const void *key, *value;
    size_t key_len, value_len;
    uint32_t timeout_ms; /* 0: it does not expire */
    uint32_t flags;      /* NFT_SET_ELEM_INTERVAL_END */
};

void nft_add_elements(struct nft_batch *b, const char *set, const struct nft_element *all,
                      size_t count);
/* For a set with NFT_SET_INTERVAL, whose prefixes must not overlap. */
void nft_add_prefix(struct nft_batch *b, const char *set, struct prefix p, uint32_t timeout_ms);
/* Deletes one element, or all of them if `e` is NULL. */
void nft_delete_element(struct nft_batch *b, const char *set, const struct nft_element *e);

struct nft_name {
    char s[64];
};

/*
 * Returns the kernel's name for an owned table, which is `table` with a space appended. The kernel
 * rejects a whole ruleset that names a table of another process, so a firewall that was saved with
 * "nft list ruleset" could not be reloaded. nft drops the space when it reads the file. It then
 * creates a separate table, which the kernel deletes when nft exits.
 */
struct nft_name nft_owned_name(const char *table);

typedef void (*nft_fill_fn)(struct nft_batch *b, const void *arg);

/*
 * Atomically replaces the table with the content that `fill` writes; NULL deletes it. Only `nl`, a
 * NETLINK_NETFILTER socket, can change the table, and closing it deletes the table (Linux 5.12).
 * Its name in the kernel is nft_owned_name(table). 0 or -errno.
 */
int nft_replace_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                      const void *arg);

/* Like nft_replace_table, but it fails before Linux 5.12. */
int nft_replace_owned_table(struct mnl_socket *nl, const char *table, uint8_t family,
                            nft_fill_fn fill, const void *arg);

/* Like nft_replace_table, but the table has no owner, so it outlives the process. */
int nft_replace_unowned_table(struct mnl_socket *nl, const char *table, uint8_t family,
                              nft_fill_fn fill, const void *arg);

/* Deletes the table. If another socket owns it, this waits up to a second: the rules process of a
 * killed predecessor ends a moment after its parent. 0 or -errno. */
int nft_take_over_table(struct mnl_socket *nl, const char *table, uint8_t family);

/* Like nft_replace_table, but the kernel only checks the transaction, and changes nothing. */
int nft_try_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                  const void *arg);

/* Changes an existing table by what `fill` writes, in one transaction. 0 or -errno. */
int nft_change_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                     const void *arg);

/* Sends the message that nft_begin has begun, such as NFT_MSG_GETCHAIN, and empties the batch. A
 * query does not wait for transactions. Returns like netlink_exchange. */
int nft_query(struct mnl_socket *nl, struct nft_batch *b, netlink_fn fn, void *arg);
/* The attributes of a reply. */
struct rd nft_attributes(const struct nlmsghdr *reply);
