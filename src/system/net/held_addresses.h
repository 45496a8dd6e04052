/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Addresses that a process of this host serves though no interface has them. Other processes of
 * SteelLB here learn of them by names of UNIX sockets in the abstract namespace, which end with
 * the process and belong to the network namespace.
 */
#pragma once

#include <stddef.h>

#include "base/ip.h"
#include "base/macro.h"

struct held_addresses;

enum { HELD_ADDRESSES_MAX = 16 };

struct held_addresses *held_addresses_new(void);
struct held_addresses *held_addresses_free(struct held_addresses *h); /* accepts NULL */

/*
 * Replaces the addresses of this process; more than HELD_ADDRESSES_MAX are left out. Returns an
 * address that another process holds, or IP_NONE.
 */
struct ip held_addresses_set(struct held_addresses *h, const struct ip *ips, size_t count);

/* Lists the addresses held by all processes of this host. Returns their number. */
size_t held_addresses_list(struct ip ret[HELD_ADDRESSES_MAX]);
