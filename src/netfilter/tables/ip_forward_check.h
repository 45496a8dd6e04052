/* SPDX-License-Identifier: Apache-2.0 */
/* Whether this host forwards packets to other hosts: the sysctl, and the policies of firewalls. */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"

/*
 * Returns 0 if this host forwards packets, or else -ENETUNREACH with the cause and its remedy.
 * Rules are not evaluated: unless `firewall_accepts`, a chain whose policy is drop is an obstacle,
 * whatever it accepts. Firewalls are only seen with the capability NET_ADMIN. It takes long if
 * there are many thousand chains.
 */
NODISCARD int ip_forward_check(enum ip_family family, bool firewall_accepts, struct err *err);

struct ip_forward_watch;

/*
 * Calls `fn` from the loop when the sysctl may have changed, or a chain of nftables begins to drop.
 * The kernel does not report changes of iptables-legacy. Never NULL: without the privileges, it
 * reports less.
 */
struct ip_forward_watch *ip_forward_watch_new(struct event_base *base, void (*fn)(void *arg),
                                              void *arg);
struct ip_forward_watch *ip_forward_watch_free(struct ip_forward_watch *w); /* accepts NULL */
