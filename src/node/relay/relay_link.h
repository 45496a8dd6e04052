/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding on one interface, for one address family: its peers and its table. */
#pragma once

#include "net/interfaces.h"
#include "relay/relay_shares.h"
#include "requests/rules_wire.h"

struct relay_link {
    char name[IFNAMSIZ];
    enum ip_family family;
    struct mono needed; /* when a survey last found that clients can arrive here */
    struct ip test_to;  /* a LoadBalancer IP of this link, to which tests go */
    /* One IP for each pool of this link that this node may announce; sorted. */
    struct ip_list pools;

    uint32_t ifindex; /* 0: it is gone, or not Ethernet */
    uint32_t carrier_ups;
    uint16_t mtu, least_mtu; /* as in struct relay_table */
    /* This node on the link. The IP is IP_NONE if the interface has no address in a subnet. */
    struct relay_host self;
    struct relay_fsm fsm;
    struct relay_shares shares; /* borrowed */
    uint64_t shares_hash;       /* relay_shares_hash at the last write */
    struct mono hold_until;     /* relay_fsm_hold_until at the last write */

    struct mono renew_at; /* unset: the table must be written now */
    struct mono retry_at; /* after an error */
    int error;
    bool has_table;
    bool has_new_ips;  /* the last round has written a changed list of IPs */
    bool has_gap;      /* the last round may have missed connections in RELAY_OPENED_SET */
    bool has_run;      /* a round has ended */
    bool is_inherited; /* the first round has found the table of an earlier speaker */

    bool is_running; /* the rules process has not answered yet */
    struct relay_round round;
};

struct relay_link *relay_link_new(const char *name, enum ip_family family);
void relay_link_free(struct relay_link *l);

/* Reads the interface's index and addresses. Uses `preferred` if the interface has that address.
 * Returns whether the interface has changed. */
bool relay_link_refresh(struct relay_link *l, const struct interfaces *all, struct ip preferred);
/* Whether the host is in a subnet of this link, and is not this node itself. */
bool relay_link_reaches(const struct relay_link *l, const struct interfaces *all,
                        const struct relay_host *host);
/* Returns a constant text that says why this node cannot forward here, or NULL if it can. */
const char *relay_link_obstacle(const struct relay_link *l);
/* Whether the link has no address, and has never had a round. */
bool relay_link_was_never_usable(const struct relay_link *l);
/* Whether a round would write the table or send packets. */
bool relay_link_has_work(const struct relay_link *l, struct mono now);

/* Writes the request for a round and sets `is_running`, unless there is nothing to do. */
void relay_link_begin_round(struct relay_link *l, struct mono now, const struct ip *addresses,
                            size_t count, struct wr *request);
void relay_link_end_round(struct relay_link *l, struct mono now, int result, struct rd reply);
