/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts of one LAN, and what becomes of a packet between two of them. */
#pragma once

#include "base/ip.h"
#include "clock.h"

enum {
    NODES_MAX = 7,
    HOST_ROUTER = NODES_MAX, /* also the client */
    HOST_CONTROLLER,         /* and the next one; they only talk to the API server */
    CONTROLLERS_MAX = 2,
    HOSTS = HOST_CONTROLLER + CONTROLLERS_MAX,
};

enum { HEARTBEAT_PORT = 7947 };

#define NODE_BIT(n) (1U << (n))

/* Faults may overlap, so each is counted. */
struct host {
    struct ip v4, v6;
    uint8_t mac[MAC_LEN];
    bool is_off, is_frozen;
    int no_carrier, unplugged; /* the host notices only the first */
    int frames_lost;           /* ARP and NDP frames and probes are lost; IP packets pass */
    int services_lost;         /* of those faults, the ones that hit only frames for Service IPs */
    int syns_lost;             /* its proxy accepts no connection */
    int cut_to[HOSTS];         /* IP packets are lost; ARP and NDP pass */
    int closed_to[HOSTS];      /* datagrams to HEARTBEAT_PORT are lost */
    int loss_percent;          /* of IP packets to and from other nodes */
    int64_t delay;             /* the same */
};

void network_start(void);
struct host *network_host(int host);
void network_renumber(int host); /* to the other one of its two pairs of addresses */
int network_find(struct ip ip);  /* the host, or -1 */
struct ip network_address(int host, enum ip_family family);

bool network_is_attached(int host);
bool network_passes(int from, int to); /* by chance, if packets are lost */
int64_t network_delay(int from, int to);
