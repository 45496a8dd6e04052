/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by l2.c and l2_interfaces.c. */
#pragma once

#include "base/log.h"
#include "base/map.h"
#include "base/mono.h"
#include "base/timer.h"
#include "l2/arp.h"
#include "l2/l2.h"
#include "l2/l2_burst.h"
#include "l2/l2_interfaces.h"
#include "l2/l2_rule.h"
#include "l2/ndp.h"
#include "net/interfaces.h"

/* A holder of an address, and the interfaces that it has requested. */
struct holder {
    struct holder *next;
    const void *holder;
    struct rule *rule;
};

struct address {
    struct ip_key key;
    struct ip ip;
    struct rule *rule; /* the interfaces of all holders; NULL before the first */
    uint32_t asked_on; /* ifindex of the last request that was answered */
    struct mono since;
    uint64_t gratuitous_sent, requests_received, responses_sent;
    struct mono defend_at;     /* when to announce it again, after another node has announced it */
    uint8_t rival[ETH_ALEN];   /* the MAC address of that node */
    struct mono defend_before; /* earliest time of the next defence */
    struct holder *holders;    /* added by l2_put */
};

/* An interface of this network namespace, usable or not. */
struct l2_interface {
    struct l2 *l2;
    struct interface iface; /* as of the last refresh */
    bool seen, excluded;
    const char *reason; /* why a session is missing; a constant, or NULL */
    struct arp_session *arp;
    struct ndp_session *ndp;
    uint64_t dropped;  /* dropped frames of sessions that have ended */
    uint64_t failed;   /* gratuitous frames that could not be sent in time */
    struct map outbox; /* ip_key -> struct address: pending gratuitous rounds */
    struct map hears;  /* ifindex -> struct l2_interface: others of this node on the same link */
    bool blocked;      /* the socket is full, in this turn of the loop */
};

struct l2 {
    struct event_base *base;
    void (*asked)(void *arg, struct ip ip, const char *interface);
    void (*interfaces_changed)(void *arg);
    void (*rival)(void *arg, const void *holder, struct ip ip, const uint8_t mac[ETH_ALEN]);
    void *arg;          /* of both callbacks */
    struct timer timer; /* the only timer */
    struct mono armed;  /* its time; unset when it is off */
    struct exclude *exclude;
    struct addr_filter *arp_filter, *nd_filter;
    struct interfaces *monitor;
    struct map addresses;  /* ip_key -> struct address */
    struct map interfaces; /* uint32_t ifindex -> struct l2_interface */
    struct burst *burst;
    struct mono send_at;   /* when to continue sending; set while an outbox is not empty */
    struct mono reopen_at; /* when to retry opening sessions */
    struct mono defend_at; /* the earliest defend_at of all addresses */
    bool is_quiet;         /* l2_quiet */
    struct log_limit limit_send, limit_open;
};

/* NULL: it is not announced. */
static inline struct address *address_find(const struct l2 *l2, struct ip ip)
{
    struct ip_key key = ip_key(ip);

    return map_find(&l2->addresses, &key, sizeof(key));
}

/* Whether it has a session for that family. */
static inline bool l2_interface_serves(const struct l2_interface *i, enum ip_family family)
{
    return family == IP_V4 ? i->arp != NULL : i->ndp != NULL;
}

/* --- l2_interfaces.c --- */

/* Updates interfaces and their sessions from the monitor. */
void l2_interfaces_refresh(struct l2 *l2, struct mono now);
struct l2_interface *l2_interface_free(struct l2_interface *i);
/* Whether the address is announced on this interface. */
bool l2_interface_announces(const struct l2_interface *i, const struct address *address);
/* Whether it has a usable IPv6 address. Without one, IPv6 is off there or not ready yet. */
bool l2_interface_has_v6(const struct interface *iface);
