/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ICMPv6 socket for router discovery, one for all interfaces. Opening it needs NET_RAW. It
 * receives Router Solicitations and Advertisements from other hosts, independent of the kernel's
 * settings accept_ra and forwarding.
 */
#pragma once

#include "peering/ra_fsm.h"

/* Returns a non-blocking descriptor, or -errno. */
NODISCARD int ra_socket_open(void);

/* Joins or leaves the group of all routers on an interface, which solicitations are sent to. */
NODISCARD int ra_socket_join(int fd, uint32_t ifindex);
void ra_socket_leave(int fd, uint32_t ifindex);

/* Sends an advertisement to all nodes, a solicitation to all routers. Returns 0 or -errno. */
NODISCARD int ra_socket_send(int fd, const struct ra_packet *p, enum ra_kind kind);

/* Returns 1; 0 for a packet that is too long; or -errno, which is -EAGAIN if there is none. */
NODISCARD int ra_socket_recv(int fd, struct ra_packet *ret);
