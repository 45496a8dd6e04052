/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announces a set of addresses on this node's interfaces (Layer 2): answers ARP requests and
 * Neighbor Solicitations, and sends gratuitous frames. Which addresses to announce is decided by
 * the caller.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/ip.h"
#include "l2/arp_budget.h"
#include "l2/l2_guard.h"
#include "l2/l2_rule.h"
#include "model/object.h"
#include "net/interfaces.h"

struct l2;

struct l2_options {
    struct event_base *base;
    struct taps *taps;              /* net/tap.h; may be NULL */
    struct string_list exclude;     /* POSIX extended regular expressions that match anywhere in the
                                       name; empty:     none */
    int64_t gratuitous_interval_ns; /* --gratuitous-arp-interval; 0: off */
    /* A request for the address was answered on another interface than the previous one. May be
     * NULL; must not change the object. */
    void (*asked)(void *arg, struct ip ip, const char *interface);
    int64_t gratuitous_rate; /* --gratuitous-arp-rate, in frames a second; 0: no limit */
    /* Interfaces, their addresses or their carrier have changed. Not called from l2_new. May be
     * NULL; must not free the object. */
    void (*interfaces_changed)(void *arg);
    /* Another station has announced one of our addresses, of which `holder` is one of the holders.
     * May be NULL; must not free the object. */
    void (*rival)(void *arg, const void *holder, struct ip ip, const uint8_t mac[ETH_ALEN]);
    /* Whether another host may take the IPv6 address: its duplicate address detection then gets no
     * answer. May be NULL; must not change the object. */
    bool (*yields)(void *arg, struct ip ip);
    struct l2_guard_options guard; /* its callbacks get `arg`, too */
    void *arg;
};

NODISCARD int l2_new(struct l2 **ret, const struct l2_options *options, struct err *err);
struct l2 *l2_free(struct l2 *l2); /* stops answering; sends nothing */

/*
 * Adds or removes one address for a holder (a Service). An address with several holders is
 * announced on the interfaces of all of them, until the last one drops it. The cost does not depend
 * on the number of addresses. Gratuitous rounds are sent by l2_flush.
 *
 * The rule has the interfaces, and comes from a map that outlives the object. Another l2_put of the
 * same holder and address replaces it. Returns false when this node has none of the interfaces, up
 * or down, or only excluded ones and members of bridges, bonds and VRFs; they may come later.
 */
bool l2_put(struct l2 *l2, const void *holder, struct ip ip, struct rule *rule);
void l2_drop(struct l2 *l2, const void *holder, struct ip ip); /* no effect for an unknown holder
                                                                 or address */
void l2_flush(struct l2 *l2);

/* Stops answering for one address, for all its holders. No effect when it is not announced. */
void l2_withdraw(struct l2 *l2, struct ip ip);
void l2_withdraw_all(struct l2 *l2);
size_t l2_count(const struct l2 *l2); /* number of addresses */
bool l2_has(const struct l2 *l2, struct ip ip);
bool l2_has_on(const struct l2 *l2, struct ip ip, const char *interface); /* its rule allows that */
void l2_each_holder(const struct l2 *l2, struct ip ip, void (*fn)(void *arg, const void *holder),
                    void *arg);

/* Starts a new burst for one address at once, after another node has announced it. */
void l2_repeat(struct l2 *l2, struct ip ip);

/* Sends no more gratuitous frames: they could arrive after those of the next owner. */
void l2_quiet(struct l2 *l2);

/* Starts a burst for every address, in case another node has announced some of them. */
void l2_again(struct l2 *l2);

/* Returns an unset time if an ARP request for `target` may leave now, and counts it. Otherwise it
 * returns when to ask again. Without --gratuitous-arp-rate, no request has to wait. */
struct mono l2_take_arp_turn(struct l2 *l2, uint32_t ifindex, enum arp_use use, struct ip target);
/* Sends an ARP probe (RFC 5227), whose answer updates the kernel's entry for that host. */
void l2_refresh_neighbor(struct l2 *l2, uint32_t ifindex, struct ip host);

/* The monitor of interfaces, for use by other components; valid as long as the object. */
const struct interfaces *l2_interfaces(const struct l2 *l2);

/*
 * The networks that this node can no longer reach: those of interfaces without carrier, unless an
 * interface with carrier has an overlapping network. Ignores excluded interfaces and members of
 * bridges, bonds and VRFs. Sorted, at most `max`; returns their number.
 */
size_t l2_cut_off(const struct l2 *l2, struct prefix *ret, size_t max);

/* The state of an interface: absent, without carrier, or with carrier. Excluded ones and members of
 * bridges, bonds and VRFs count as absent. */
enum l2_interface_use { L2_INTERFACE_ABSENT, L2_INTERFACE_NO_CARRIER, L2_INTERFACE_UP };
enum l2_interface_use l2_interface_state(const struct l2 *l2, const char *name);

/* An Ethernet interface that is neither excluded nor a member of a bridge, bond or VRF. */
struct l2_interface_view {
    const char *name;
    bool v4, v6;                     /* it can answer for addresses of that family, or soon will */
    const uint8_t *mac;              /* ETH_ALEN bytes */
    bool leads_to_pod;               /* its peer is in another network namespace */
    const struct host_ip *addresses; /* sorted; without link-local and single-host addresses */
    size_t address_count;
    struct prefix prefix; /* of struct interface */
};

/* Called in the order of the names. */
typedef void (*l2_interface_view_fn)(void *arg, const struct l2_interface_view *i);
void l2_each_interface(const struct l2 *l2, l2_interface_view_fn fn, void *arg);

/* --- for `steellb status` and tests --- */

struct l2_address_status {
    struct ip ip;
    int64_t since_ns;                                            /* time since it was announced */
    uint64_t gratuitous_sent, requests_received, responses_sent; /* frames */
    bool all_interfaces;
    struct string_list interfaces;
};

#define L2_REASON_NO_SOCKET "cannot open a socket"

struct l2_interface_status {
    const char *name;
    uint32_t ifindex;
    bool arp, ndp;      /* has a session of that kind */
    const char *reason; /* why a session is missing, a constant ("down", "no link-local
                           address"); NULL: both exist */
    bool is_transient;  /* it was added for a Pod while this process was running */
    uint64_t dropped;   /* received frames that were not answered */
    uint64_t failed;    /* gratuitous frames that could not be sent in time */
};

typedef void (*l2_address_fn)(const struct l2_address_status *s, void *arg);
typedef void (*l2_interface_status_fn)(const struct l2_interface_status *s, void *arg);
void l2_each_address(const struct l2 *l2, l2_address_fn fn, void *arg);
void l2_each_interface_status(const struct l2 *l2, l2_interface_status_fn fn, void *arg);
