/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The IPs that Services have been given, and that no node has announced by Layer 2 yet, as far as
 * this node knows. Only these are probed for other hosts, and can be held.
 *
 * A node that is not elected asks the elected one until that one announces the IP. So it does not
 * probe in a later failover, even if nothing else has told it.
 */
#pragma once

#include "announce/announced.h"
#include "base/map.h"
#include "base/timer.h"

/* A new IP of one Service. */
struct new_ip {
    struct new_ip *next;   /* of the same Service: announced.new_ips */
    struct new_ip *sharer; /* the same IP of another Service */
    struct announced *holder;
    struct ip ip;
    struct ip_key key;
    uint32_t elected; /* the node to ask, as its decide_announcer_hash; 0: none */
    unsigned ticks;   /* since that node was elected */
    bool was_held;    /* this node has found another host, or the elected node has waited */
    bool has_host;    /* the same, but the elected node has said that it waits for a host */
    bool is_resumed;  /* an earlier process on this node has found another host */
    bool has_withheld_route;
};

struct new_ips {
    struct map by_ip; /* struct ip_key -> the first struct new_ip, owned */
    struct timer tick;
    void (*ask)(void *arg, uint32_t node, struct ip ip);
    void *arg;
};

void new_ips_init(struct new_ips *n, struct event_base *base,
                  void (*ask)(void *arg, uint32_t node, struct ip ip), void *arg);
void new_ips_done(struct new_ips *n); /* does not touch the Services, which may be gone */

void new_ips_add(struct new_ips *n, struct announced *s, struct ip ip); /* may be repeated */
void new_ips_del(struct new_ips *n, struct new_ip *entry_take);
struct new_ip *new_ips_find(const struct announced *s, struct ip ip);
struct new_ip *new_ips_first(const struct new_ips *n, struct ip ip); /* of any Service, or NULL */
void new_ips_set_elected(struct new_ips *n, struct new_ip *entry, uint32_t node);
