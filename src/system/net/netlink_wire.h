/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes netlink messages into a buffer that grows as needed. All requests to the kernel are
 * written here. Pure.
 *
 * An attribute can hold at most 64 KiB. A longer one sets `out.bad`, and nothing is sent.
 */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

/* Start with zeros. */
struct netlink_writer {
    struct wr out;
    size_t message; /* the offset of the current message */
};

void netlink_writer_done(struct netlink_writer *w);

/* Begins the next request. `head` is the fixed header of its protocol, such as struct rtmsg. */
void netlink_begin(struct netlink_writer *w, uint16_t type, uint16_t flags, const void *head,
                   size_t head_len);
/* Only a socket that also receives events needs a sequence number. */
void netlink_set_sequence(struct netlink_writer *w, uint32_t sequence);

/* Each appends an attribute to the current message. */
void netlink_put(struct netlink_writer *w, uint16_t type, const void *bytes, size_t len);
void netlink_put_u32(struct netlink_writer *w, uint16_t type, uint32_t v); /* in host order */
void netlink_put_text(struct netlink_writer *w, uint16_t type, const char *text);
void netlink_put_ip(struct netlink_writer *w, uint16_t type, struct ip ip);

/* The following attributes are nested in a new one, until netlink_close gets the result. */
size_t netlink_open(struct netlink_writer *w, uint16_t type);
/* The same for another header that starts with a length of 16 bits, such as struct rtnexthop. */
size_t netlink_open_head(struct netlink_writer *w, const void *head, size_t head_len);
void netlink_close(struct netlink_writer *w, size_t opened);

/* Stores the address in network order, and returns its length: 4 or 16. */
size_t netlink_write_ip(uint8_t ret[16], struct ip ip);
