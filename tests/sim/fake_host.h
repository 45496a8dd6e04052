/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interfaces of a node. eth0 is on the LAN; eth1 leads nowhere, and only has a prefix. Both
 * prefixes are the same on all nodes, as if routers advertised them. `struct topology` can add
 * eth2 for the cluster network, and more interfaces that lead nowhere.
 */
#pragma once

#include "process.h"

enum { IFINDEX_LAN = 2, HOST_LINKS = 2 };

void host_on_carrier(int host); /* a carrier may have changed */
void host_forget(const struct process *p);

/* Link 0 gets 2001:db8:a:NUMBER::/64, link 1 2001:db8:b:NUMBER::/64. The first number is 0. */
void hosts_set_prefix(int link, unsigned number);
struct ip host_in_prefix(int host, int link); /* its address there */
