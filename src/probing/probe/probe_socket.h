/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Packet sockets for the answers to probes on one interface. They see frames before netfilter does:
 * connection tracking knows nothing of a SYN from a packet socket, and may drop its answer. They
 * also see a SYN that comes back to this node before an eBPF proxy such as Cilium takes it.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"
#include "probe/probe_wire.h"

struct probe_socket;

typedef void (*probe_socket_fn)(void *arg, const struct probe_heard *h);

struct probe_socket_options {
    struct event_base *base;
    struct taps *taps; /* net/tap.h; may be NULL */
    uint32_t ifindex;
    enum ip_family family;
    uint16_t mark; /* see probe_wire.h */
};

NODISCARD int probe_socket_new(struct probe_socket **ret,
                               const struct probe_socket_options *options);
struct probe_socket *probe_socket_free(struct probe_socket *sock);
DEFINE_CLEANUP(struct probe_socket, probe_socket_free);
void probe_socket_await(struct probe_socket *sock, bool is_awaited); /* tap_await, for IP frames */
/* The function must not free the object. */
void probe_socket_listen(struct probe_socket *sock, probe_socket_fn fn, void *arg);
/* 0 or -errno */
NODISCARD int probe_socket_send(const struct probe_socket *sock, const uint8_t *frame, size_t len);

/*
 * Keeps the kernel from resetting the answer to a SYN from this port. For that RST it would resolve
 * the probed address again, which doubles the ARP frames. Returns a descriptor to close, or -errno.
 */
NODISCARD int probe_socket_hold_port(struct ip source, uint16_t port);
