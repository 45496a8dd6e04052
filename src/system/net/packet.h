/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AF_PACKET sockets: complete Ethernet frames of one EtherType on one interface. Requires NET_RAW.
 * The interface's own receive filter is not changed: no promiscuous mode, no multicast membership.
 *
 * IPv4 and IPv6 frames of one interface arrive before programs of tc can take or change them.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/macro.h"
#include "net/addr_filter.h"

enum { PACKET_FRAME_MAX = 2048 }; /* longer frames are ignored; ARP and ND are much shorter */

/*
 * Returns a non-blocking descriptor, to be closed with packet_close, or -errno. The filter is
 * attached before the socket is bound, so that no unfiltered frame is queued. With `ethertype` 0,
 * the socket only sends until packet_listen, and costs the traffic of the interface nothing.
 * A socket that only sends needs no filter.
 */
NODISCARD int packet_open(uint32_t ifindex, uint16_t ethertype, struct addr_filter *filter);
NODISCARD int packet_listen(int fd, uint32_t ifindex, uint16_t ethertype); /* 0 or -errno */
void packet_close(int fd, struct addr_filter *filter);                     /* accepts -1 */

/* The same with a program that does not change; closed with close(2). */
NODISCARD int packet_open_classic(uint32_t ifindex, uint16_t ethertype,
                                  const struct sock_fprog *program);

/* As packet_open_classic. Frames of any EtherType arrive before tc and nftables can drop them. */
NODISCARD int packet_open_tap(uint32_t ifindex, uint16_t ethertype,
                              const struct sock_fprog *program);

/* As packet_open_classic, for IPv4 packets without their link-layer header. */
NODISCARD int packet_open_ip(uint32_t ifindex, const struct sock_fprog *program);

/* As packet_open_classic, for the packets of all interfaces, which begin with their IP header. */
NODISCARD int packet_open_all(uint16_t ethertype, const struct sock_fprog *program);

/*
 * Returns the length of the frame; 0 when it is to be ignored: sent by this host, addressed to
 * another one, for an interface above this one, or too long. Frames of a VLAN without an interface
 * here also count as addressed to another host: the kernel marks them so. Else -errno; -EAGAIN:
 * none.
 */
NODISCARD int packet_recv(int fd, uint8_t frame[PACKET_FRAME_MAX]);

/* 0 or -errno. After -EAGAIN and -ENOBUFS the frame can be sent again later. */
NODISCARD int packet_send(int fd, const uint8_t *frame, size_t len);
