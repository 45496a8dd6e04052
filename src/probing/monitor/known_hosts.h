/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes the hosts whose answer for a new IP does not show that it is in use. It asks for some
 * IPs on one link, and remembers the MAC addresses that answer:
 *
 *   - A default router, or a node without a speaker, answers for its own IP.
 *   - A proxy answers for two IPs of the subnet that are far from each other and from all pools.
 *     A subnet without such IPs has no proxy.
 *
 * The results belong to the link, so any number of other hosts can share them.
 */
#pragma once

#include "base/ip_list.h"
#include "monitor/mac_owners.h"

struct known_hosts;

enum host_identity { HOST_PENDING, HOST_PROXY, HOST_KNOWN, HOST_OTHER };

struct known_hosts_options {
    const struct asking_tools *tools;
    void (*list)(void *arg, struct ip_list *to); /* adds the IPs of the routers and nodes */
    const struct pool *(*pool_of)(void *arg, struct ip ip); /* NULL: the IP is in no pool */
    void (*found_out)(void *arg); /* a link may no longer be HOST_PENDING */
    void *arg;
};

struct known_hosts *known_hosts_new(const struct known_hosts_options *options);
/* Call it before the prober is freed. Accepts and returns NULL. */
struct known_hosts *known_hosts_free(struct known_hosts *k);

/* Identifies a host that has answered for `ip` on that interface. It asks again if the results are
 * old. Those about proxies must be younger than `since`, unless they show this host to be one. */
enum host_identity known_hosts_look(struct known_hosts *k, uint32_t ifindex, struct ip ip,
                                    const uint8_t mac[ETH_ALEN], struct mono since);
