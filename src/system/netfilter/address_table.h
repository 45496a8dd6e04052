/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of nftables behind address_rules.h. Its rules never change; all that depends on
 * Services is in sets. The functions that take a socket wait for the kernel, and run in the rules
 * process.
 */
#pragma once

#include "base/ip.h"

struct mnl_socket;

enum address_feature {
    ADDRESS_PING = 1 << 0,   /* announced addresses answer echo requests */
    ADDRESS_REFUSE = 1 << 1, /* their other ports are refused, unless the host has the address */
    ADDRESS_DIVERT = 1 << 2, /* new connections avoid dead endpoints */
};

/* Each exists once for each family. They can be filled in this order without harm. A "port" is an
 * address, a protocol and a port number. */
enum address_set {
    SET_HOST,      /* the protocol of ping -> the address of this host that answers */
    SET_PORTS,     /* ports of Services */
    SET_LIVE,      /* port -> address and port number of an endpoint; one map for each slot */
    SET_STICKY,    /* ports at which a client always gets the same endpoint */
    SET_DIRECT,    /* ports whose connections are all diverted */
    SET_DIVERTED,  /* ports with an endpoint on a dead node */
    SET_DEAD,      /* port and the address of an endpoint */
    SET_ADDRESSES, /* announced addresses */
    SET_CLIENTS,   /* client and port; filled by the kernel */
};
enum { ADDRESS_SETS = SET_CLIENTS + 1 };

enum { ADDRESS_SLOTS_MAX = 32 }; /* endpoints of a port in SET_LIVE */

bool address_table_has_set(unsigned features, enum address_set set);

enum { ADDRESS_ELEMENT_MAX = 48 };   /* bytes of key and value */
enum { ADDRESS_CHANGES_MAX = 1000 }; /* of a transaction; they fit into a default socket buffer */

struct address_change {
    enum address_set set;
    enum ip_family family;
    uint8_t slot; /* 0 except in SET_LIVE */
    bool deletes; /* else it adds */
    uint8_t key_len, value_len;
    uint8_t bytes[ADDRESS_ELEMENT_MAX]; /* key, then value; each field padded to 4 bytes */
};

void address_change_set_lengths(struct address_change *c); /* from its set and family */

/* Replaces the table with one whose sets are empty. `features`: enum address_feature. Those that
 * the kernel does not support are left out. Returns the others, or -errno. Diverted packets get
 * `mark`, for which kube-proxy masquerades them. */
int address_table_create(struct mnl_socket *nl, const char *table, unsigned features,
                         uint32_t mark);
void address_table_delete(struct mnl_socket *nl, const char *table);
/* In one transaction. 0 or -errno. */
int address_table_change(struct mnl_socket *nl, const char *table,
                         const struct address_change *changes, size_t count);
