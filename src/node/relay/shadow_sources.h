/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The addresses to which this node masquerades its protected connections. Linux deletes their
 * conntrack entries when such an address is removed, or its interface goes down. For example,
 * flannel deletes its WireGuard interface when it stops.
 */
#pragma once

#include "net/interfaces.h"

/* Start with zeros, and free `items`. */
struct shadow_sources {
    struct host_address *items;
    size_t count, cap;
};

/* Adds an address, unless this node does not have it. */
void shadow_sources_add(struct shadow_sources *s, const struct interfaces *all, struct ip ip);
/* Removes one address that is gone, or whose interface was replaced. Returns false without one. */
bool shadow_sources_take_lost(struct shadow_sources *s, const struct interfaces *all,
                              struct ip *ret);
