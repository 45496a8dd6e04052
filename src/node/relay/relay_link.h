/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding on one interface, for one address family: its peers and its table. */
#pragma once

#include "net/interfaces.h"
#include "relay/relay_shares.h"
#include "requests/rules_wire.h"

struct relay_link {
    char name[IFNAMSIZ];
    enum ip_family family;
    struct mono needed;   /* when clients could last arrive here */
    struct ip test_to;    /* one of their LoadBalancer IPs */
    struct ip_list pools; /* sorted IPs that stand for those of their pools that we may announce */

    uint32_t ifindex; /* 0: it is gone, or not Ethernet */
    uint32_t carrier_ups;
    uint16_t mtu, least_mtu; /* as in struct relay_table */
    struct relay_host self;  /* IP_NONE: it has no address in a subnet */
    struct relay_fsm fsm;
    struct relay_shares shares; /* borrowed */
    uint64_t shares_hash;       /* at the last write */
    struct mono hold_until;     /* likewise */

    struct mono renew_at; /* unset: the table must be written now */
    struct mono retry_at; /* after an error */
    int error;
    bool has_table;
    bool has_new_ips;  /* the last round has written them */
    bool has_gap;      /* the last round may have missed connections in RELAY_OPENED_SET */
    bool has_run;      /* a round has ended */
    bool is_inherited; /* the first one has found the table of an earlier speaker */

    bool is_running; /* the rules process has not answered yet */
    struct relay_round round;
};

struct relay_link *relay_link_new(const char *name, enum ip_family family);
void relay_link_free(struct relay_link *l);

/* Reads the interface's index and addresses. Uses `preferred` if the interface has that address.
 * Returns whether the interface has changed. */
bool relay_link_refresh(struct relay_link *l, const struct interfaces *all, struct ip preferred);
/* Whether the host is another one in a subnet of this link. */
bool relay_link_reaches(const struct relay_link *l, const struct interfaces *all,
                        const struct relay_host *host);
/* Why this node cannot forward here, as a constant; NULL if it can. */
const char *relay_link_obstacle(const struct relay_link *l);
bool relay_link_was_never_usable(const struct relay_link *l); /* since it has no address */
/* Whether a round would write the table or send packets. */
bool relay_link_has_work(const struct relay_link *l, struct mono now);

/* Writes the request for a round and sets `is_running`, unless there is nothing to do. */
void relay_link_begin_round(struct relay_link *l, struct mono now, const struct ip *addresses,
                            size_t count, struct wr *request);
void relay_link_end_round(struct relay_link *l, struct mono now, int result, struct rd reply);
