/* SPDX-License-Identifier: Apache-2.0 */
/* Sends netlink requests, and reads the kernel's replies. */
#pragma once

#include <libmnl/libmnl.h>

#include "base/macro.h"
#include "net/netlink_wire.h"

typedef void (*netlink_fn)(void *arg, const struct nlmsghdr *message);

/* Opens a non-blocking socket for NETLINK_ROUTE or another bus. Returns NULL and sets errno if that
 * fails. */
struct mnl_socket *netlink_socket_new(int bus);
struct mnl_socket *netlink_socket_free(struct mnl_socket *nl); /* accepts and returns NULL */
DEFINE_CLEANUP(struct mnl_socket, netlink_socket_free);
/* Lets the kernel filter dumps by the fields of their requests. Linux before 4.20 does not. */
void netlink_socket_filter_dumps(struct mnl_socket *nl);

/*
 * Sends all messages of `request` at once, and calls `fn`, unless it is NULL, with each reply.
 * Returns 0, or the first error as -errno. The socket is empty afterwards.
 *
 * The kernel works inside these system calls. A transaction of nftables waits for those of other
 * programs, and a dump takes as long as its table is large.
 */
int netlink_exchange(struct mnl_socket *nl, const struct netlink_writer *request, netlink_fn fn,
                     void *arg);

/* Reads at most `max` datagrams of events in the same way. -ENOBUFS: some events were lost. */
int netlink_receive(struct mnl_socket *nl, size_t max, netlink_fn fn, void *arg);

/* The part of a message after the netlink header and `head_len` more bytes. */
struct rd netlink_payload(const struct nlmsghdr *message, size_t head_len);
/* IP_NONE unless the attribute has 4 or 16 bytes. */
struct ip netlink_ip(const struct nlattr *attr);
uint8_t netlink_family(enum ip_family family); /* AF_INET or AF_INET6 */
