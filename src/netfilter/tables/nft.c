/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/nft.h"

#include "net/privileges.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <linux/capability.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <poll.h>
#include <stdio.h>

/* --- messages and attributes --- */

void nft_batch_done(struct nft_batch *b)
{
    netlink_writer_done(&b->w);
}

uint8_t nft_family(enum ip_family family)
{
    return family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
}

/* All our messages name the table in their first attribute, which has the same number in each. */
void nft_begin(struct nft_batch *b, uint16_t type, uint16_t flags)
{
    const struct nfgenmsg head = {.nfgen_family = b->family, .version = NFNETLINK_V0};

    static_assert(NFTA_TABLE_NAME == 1 && NFTA_SET_TABLE == 1 && NFTA_SET_ELEM_LIST_TABLE == 1 &&
                      NFTA_CHAIN_TABLE == 1 && NFTA_RULE_TABLE == 1 && NFTA_OBJ_TABLE == 1,
                  "the attribute that names the table");
    assert(b->rule == 0);
    netlink_begin(&b->w, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), flags, &head, sizeof(head));
    nft_put_text(b, NFTA_TABLE_NAME, b->table);
}

void nft_put_u8(struct nft_batch *b, uint16_t type, uint8_t v)
{
    netlink_put(&b->w, type, &v, sizeof(v));
}

void nft_put_u32(struct nft_batch *b, uint16_t type, uint32_t v)
{
    netlink_put_u32(&b->w, type, htonl(v));
}

void nft_put_u64(struct nft_batch *b, uint16_t type, uint64_t v)
{
    netlink_put(&b->w, type, &(uint64_t){htobe64(v)}, sizeof(v));
}

void nft_put_text(struct nft_batch *b, uint16_t type, const char *text)
{
    netlink_put_text(&b->w, type, text);
}

void nft_put_value(struct nft_batch *b, uint16_t type, const void *bytes, size_t len)
{
    const size_t nest = netlink_open(&b->w, type);

    netlink_put(&b->w, NFTA_DATA_VALUE, bytes, len);
    netlink_close(&b->w, nest);
}

/* --- chains --- */

void nft_add_chain(struct nft_batch *b, const char *name)
{
    nft_begin(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
    nft_put_text(b, NFTA_CHAIN_NAME, name);
    b->chain = name;
}

static void put_hook(struct nft_batch *b, const char *type, uint32_t hook, int32_t priority,
                     const char *device)
{
    const size_t nest = netlink_open(&b->w, NFTA_CHAIN_HOOK);

    nft_put_u32(b, NFTA_HOOK_HOOKNUM, hook);
    nft_put_u32(b, NFTA_HOOK_PRIORITY, (uint32_t)priority);
    if (device != NULL)
        nft_put_text(b, NFTA_HOOK_DEV, device);
    netlink_close(&b->w, nest);
    nft_put_text(b, NFTA_CHAIN_TYPE, type);
}

void nft_add_base_chain(struct nft_batch *b, const char *name, const char *type, uint32_t hook,
                        int32_t priority)
{
    nft_add_chain(b, name);
    put_hook(b, type, hook, priority, NULL);
}

void nft_add_device_chain(struct nft_batch *b, const char *name, uint32_t hook, const char *device)
{
    nft_add_chain(b, name);
    put_hook(b, "filter", hook, 0, device);
}

/* --- sets --- */

struct field {
    char letter;
    enum ip_family family; /* IP_NONE: both */
    uint32_t type, len;
};

/* The kernel only stores the types. nft(8) defines their numbers, and needs them to list a set. */
static const struct field *field_of(char letter, enum ip_family family)
{
    static const struct field all[] = {
        {'a', IP_V4, 7, 4},    {'a', IP_V6, 8, 16},   {'e', IP_NONE, 9, MAC_LEN},
        {'t', IP_NONE, 12, 1}, {'p', IP_NONE, 13, 2}, {'m', IP_NONE, 19, 4},
        {'c', IP_NONE, 23, 4},
    };
    size_t i = 0;

    while (i + 1 < ARRAY_SIZE(all) &&
           (all[i].letter != letter || (all[i].family != IP_NONE && all[i].family != family)))
        i++;
    assert(all[i].letter == letter);
    return &all[i];
}

static uint32_t fields_type(const char *fields, enum ip_family family)
{
    enum { TYPE_BITS = 6 };
    uint32_t type = 0;

    for (const char *f = fields; *f != '\0'; f++)
        type = type << TYPE_BITS | field_of(*f, family)->type;
    return type;
}

uint32_t nft_fields_len(const char *fields, enum ip_family family)
{
    uint32_t len = 0;

    for (const char *f = fields; *f != '\0'; f++)
        len += fields[1] == '\0' ? field_of(*f, family)->len : NLA_ALIGN(field_of(*f, family)->len);
    return len;
}

void nft_add_set(struct nft_batch *b, const struct nft_set *s, enum ip_family family)
{
    size_t nest;

    nft_begin(b, NFT_MSG_NEWSET, NLM_F_CREATE);
    nft_put_text(b, NFTA_SET_NAME, s->name);
    nft_put_u32(b, NFTA_SET_ID, ++b->set_count);
    nft_put_u32(b, NFTA_SET_FLAGS, s->flags | (s->value != NULL ? NFT_SET_MAP : 0));
    nft_put_u32(b, NFTA_SET_KEY_TYPE, fields_type(s->key, family));
    nft_put_u32(b, NFTA_SET_KEY_LEN, nft_fields_len(s->key, family));
    if (s->value != NULL) {
        nft_put_u32(b, NFTA_SET_DATA_TYPE, fields_type(s->value, family));
        nft_put_u32(b, NFTA_SET_DATA_LEN, nft_fields_len(s->value, family));
    }
    if (s->size_max == 0)
        return;
    nft_put_u64(b, NFTA_SET_TIMEOUT, s->timeout_ms);
    nest = netlink_open(&b->w, NFTA_SET_DESC);
    nft_put_u32(b, NFTA_SET_DESC_SIZE, s->size_max);
    netlink_close(&b->w, nest);
}

static void put_elements(struct nft_batch *b, const struct nft_element *all, size_t count)
{
    const size_t list = netlink_open(&b->w, NFTA_SET_ELEM_LIST_ELEMENTS);

    for (size_t i = 0; i < count; i++) {
        const struct nft_element *e = &all[i];
        const size_t nest = netlink_open(&b->w, NFTA_LIST_ELEM);

        nft_put_value(b, NFTA_SET_ELEM_KEY, e->key, e->key_len);
        if (e->value_len > 0)
            nft_put_value(b, NFTA_SET_ELEM_DATA, e->value, e->value_len);
        if (e->timeout_ms != 0)
            nft_put_u64(b, NFTA_SET_ELEM_TIMEOUT, e->timeout_ms);
        if (e->flags != 0)
            nft_put_u32(b, NFTA_SET_ELEM_FLAGS, e->flags);
        netlink_close(&b->w, nest);
    }
    netlink_close(&b->w, list);
}

void nft_add_elements(struct nft_batch *b, const char *set, const struct nft_element *all,
                      size_t count)
{
    nft_begin(b, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
    nft_put_text(b, NFTA_SET_ELEM_LIST_SET, set);
    put_elements(b, all, count);
}

/* Increments the address; false on overflow. */
static bool step(uint8_t bytes[16], size_t len)
{
    while (len > 0 && ++bytes[len - 1] == 0)
        len--;
    return len > 0;
}

/* An interval is two elements: its first address, and the one after its last with an end flag. */
void nft_add_prefix(struct nft_batch *b, const char *set, struct prefix p, uint32_t timeout_ms)
{
    uint8_t first[16], end[16];
    const size_t len = netlink_write_ip(first, prefix_first(p));
    const struct nft_element interval[] = {
        {.key = first, .key_len = len, .timeout_ms = timeout_ms},
        {.key = end, .key_len = len, .flags = NFT_SET_ELEM_INTERVAL_END},
    };

    (void)netlink_write_ip(end, prefix_last(p)); /* same length */
    nft_add_elements(b, set, interval, step(end, len) ? 2 : 1);
}

void nft_delete_element(struct nft_batch *b, const char *set, const struct nft_element *e)
{
    nft_begin(b, NFT_MSG_DELSETELEM, 0);
    nft_put_text(b, NFTA_SET_ELEM_LIST_SET, set);
    if (e != NULL)
        put_elements(b, &(struct nft_element){.key = e->key, .key_len = e->key_len}, 1);
}

/* --- transactions --- */

static void put_edge(struct nft_batch *b, uint16_t type)
{
    const struct nfgenmsg head = {.version = NFNETLINK_V0, .res_id = htons(NFNL_SUBSYS_NFTABLES)};

    assert(b->rule == 0);
    netlink_begin(&b->w, type, 0, &head, sizeof(head));
}

struct nft_name nft_owned_name(const char *table)
{
    struct nft_name name;

    (void)snprintf(name.s, sizeof(name.s), "%s ", table);
    return name;
}

static void add_table(struct nft_batch *b, uint32_t flags)
{
    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_put_u32(b, NFTA_TABLE_FLAGS, flags);
}

/* Deletes the table whether or not it exists. It is created first, because deleting a missing table
 * fails. */
static void delete_table(struct nft_batch *b, uint32_t flags)
{
    add_table(b, flags);
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

void nft_add_table(struct nft_batch *b)
{
    add_table(b, 0);
}

void nft_delete_table(struct nft_batch *b, const char *table)
{
    const char *selected = b->table;

    b->table = table;
    delete_table(b, 0);
    b->table = selected;
}

struct replacement {
    uint32_t flags; /* of the table */
    nft_fill_fn fill;
    const void *arg;
};

static void fill_replacement(struct nft_batch *b, const void *arg)
{
    const struct replacement *r = arg;
    const char *table = b->table;
    const struct nft_name owned = nft_owned_name(table);

    /* Delete a copy from a saved ruleset, which stays if nft or the kernel does not know owners. */
    delete_table(b, 0);
    b->table = owned.s;
    delete_table(b, r->flags);
    if (r->fill != NULL) {
        add_table(b, r->flags);
        r->fill(b, r->arg);
    }
    b->table = table;
}

int nft_change_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                     const void *arg)
{
    CLEANUP(nft_batch_done) struct nft_batch b = {.table = table, .family = family};

    put_edge(&b, NFNL_MSG_BATCH_BEGIN);
    fill(&b, arg);
    put_edge(&b, NFNL_MSG_BATCH_END);
    return netlink_exchange(nl, &b.w, NULL, NULL);
}

int nft_replace_owned_table(struct mnl_socket *nl, const char *table, uint8_t family,
                            nft_fill_fn fill, const void *arg)
{
    return nft_change_table(nl, table, family, fill_replacement,
                            &(struct replacement){NFT_TABLE_F_OWNER, fill, arg});
}

int nft_replace_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                      const void *arg)
{
    const int r = nft_replace_owned_table(nl, table, family, fill, arg);

    if (r != -EINVAL && r != -EOPNOTSUPP)
        return r;
    return nft_replace_unowned_table(nl, table, family, fill, arg); /* before Linux 5.12 */
}

int nft_replace_unowned_table(struct mnl_socket *nl, const char *table, uint8_t family,
                              nft_fill_fn fill, const void *arg)
{
    return nft_change_table(nl, table, family, fill_replacement,
                            &(struct replacement){0, fill, arg});
}

int nft_take_over_table(struct mnl_socket *nl, const char *table, uint8_t family)
{
    enum { TRIES = 50, PAUSE_MS = 20 };
    int r = nft_replace_table(nl, table, family, NULL, NULL);

    for (int i = 0; i < TRIES && r == -EPERM && caps_has(CAP_NET_ADMIN); i++) {
        (void)poll(NULL, 0, PAUSE_MS);
        r = nft_replace_table(nl, table, family, NULL, NULL);
    }
    return r;
}

/* Sends the transaction without its end, so the kernel checks it and then aborts it. */
int nft_try_table(struct mnl_socket *nl, const char *table, uint8_t family, nft_fill_fn fill,
                  const void *arg)
{
    CLEANUP(nft_batch_done) struct nft_batch b = {.table = table, .family = family};

    put_edge(&b, NFNL_MSG_BATCH_BEGIN);
    fill_replacement(&b, &(struct replacement){0, fill, arg});
    return netlink_exchange(nl, &b.w, NULL, NULL);
}

/* --- queries --- */

int nft_query(struct mnl_socket *nl, struct nft_batch *b, netlink_fn fn, void *arg)
{
    const int r = netlink_exchange(nl, &b->w, fn, arg);

    nft_batch_done(b);
    return r;
}

struct rd nft_attributes(const struct nlmsghdr *reply)
{
    return netlink_payload(reply, sizeof(struct nfgenmsg));
}
