/* SPDX-License-Identifier: Apache-2.0 */
/* The messages of ctnetlink about a single TCP connection. Pure. */
#pragma once

#include "net/netlink_wire.h"
#include "netfilter/handoff_wire.h"

/* A conntrack entry. */
struct tcp_entry {
    struct flow_end from, to;         /* of the packets that arrive from the side that opened it */
    struct flow_end new_from, new_to; /* of the same packets after NAT */
    uint32_t mark, expires_s;
    uint8_t scales[2]; /* of the TCP windows, in both directions */
    uint8_t state;     /* enum tcp_conntrack */
    bool has_zone;
    bool is_offloaded; /* as in struct flow */
    bool is_open;      /* tcp_state_is_open and assured, or offloaded */
    bool is_closed;    /* in TIME_WAIT, or reset */
    bool is_liberal;   /* its TCP windows are not checked */
};

/* `payload` follows the netlink header. Returns false if it is malformed or not TCP. */
bool tcp_entry_decode(struct tcp_entry *ret, struct rd payload);

/* Each writes one request. The first four identify the entry by `from` and `to`. */
void tcp_entry_write_get(struct netlink_writer *w, const struct tcp_entry *e);
void tcp_entry_write_delete(struct netlink_writer *w, const struct tcp_entry *e);
void tcp_entry_write_liberal(struct netlink_writer *w, const struct tcp_entry *e);
void tcp_entry_write_timeout(struct netlink_writer *w, const struct tcp_entry *e);
/* The new entry is liberal, because it has not seen the handshake. */
void tcp_entry_write_create(struct netlink_writer *w, const struct tcp_entry *e);
