/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests that the rules process accepts, and its replies. Pure.
 *
 * A request never contains netlink bytes or the name of a table. The rules process does not trust
 * its parent, so each reader checks every field, and returns false for anything unexpected. Arrays
 * are allocated in the arena. Both ends are the same program, so the format can change freely.
 */
#pragma once

#include "base/mem.h"
#include "netfilter/address_table.h"
#include "netfilter/conntrack_wire.h"
#include "netfilter/dnat_table.h"
#include "netfilter/handoff_kernel.h"
#include "netfilter/held_sweep.h"
#include "netfilter/host_kernel.h"
#include "netfilter/relay_round.h"
#include "netfilter/return_routes.h"

/* Each job has its own pipes and thread, so a slow conntrack dump does not delay a failover. */
enum rules_job {
    RULES_ADDRESSES, /* address_table.h */
    RULES_RELAY,     /* relay_round.h */
    RULES_DNAT,      /* dnat_table.h and handover_table.h */
    RULES_RETURN,    /* return_routes.h */
    RULES_HOST,      /* host_kernel.h */
    RULES_SWEEP,     /* conntrack_delete_stale */
    RULES_COUNT,     /* flow_groups.h */
    RULES_CLOSED,    /* held_sweep.h */
    RULES_HANDOFF,   /* handoff_kernel.h */
    RULES_LISTING,   /* the same requests, for SHADOW_LIST */
};
enum { RULES_JOBS = RULES_LISTING + 1 };

/*
 * A request is a length of 32 bits and that many bytes. An empty request ends the job, and removes
 * its rules. A reply is a length, a result of 32 bits (-errno on failure), and further bytes.
 */
enum { RULES_REQUEST_MAX = 64 << 20 };

/* Creates the table if it is missing. Without changes, the result is the supported features. */
struct address_request {
    const struct address_change *changes;
    size_t count;
    bool deletes_table; /* after the changes */
};

void address_request_write(struct wr *w, const struct address_request *q);
NODISCARD bool address_request_read(struct address_request *ret, struct rd r, struct arena *a);

/* The request has the input and the memory of a round. The reply has the memory and the output. */
void relay_request_write(struct wr *w, const struct relay_round *round);
NODISCARD bool relay_request_read(struct relay_round *ret, struct rd r, struct arena *a);
void relay_reply_write(struct wr *w, const struct relay_round *round);
void relay_reply_read(struct relay_round *round, struct rd r);

enum dnat_kind { DNAT_FORWARD, DNAT_HANDOVER, DNAT_RESTART };

struct dnat_request {
    const struct dnat_rule *rules;
    size_t count;
    enum dnat_kind kind; /* the table that it replaces */
    struct handover_target to;
};

void dnat_request_write(struct wr *w, const struct dnat_request *q);
NODISCARD bool dnat_request_read(struct dnat_request *ret, struct rd r, struct arena *a);

void return_request_write(struct wr *w, const struct return_wish *q);
NODISCARD bool return_request_read(struct return_wish *ret, struct rd r, struct arena *a);
void return_reply_write(struct wr *w, const struct return_state *s);
struct return_state return_reply_read(struct rd r);

/* `tries_rules`: call host_kernel_try_rules, too. */
void host_request_write(struct wr *w, bool tries_rules);
NODISCARD bool host_request_read(bool *ret_tries_rules, struct rd r);
void host_reply_write(struct wr *w, const struct host_kernel *k);
struct host_kernel host_reply_read(struct rd r); /* release it with host_kernel_done */

struct sweep_request {
    struct flow_key *paths;
    size_t count;
};

void sweep_request_write(struct wr *w, const struct sweep_request *q);
NODISCARD bool sweep_request_read(struct sweep_request *ret, struct rd r, struct arena *a);

void held_request_write(struct wr *w, const struct held_request *q);
NODISCARD bool held_request_read(struct held_request *ret, struct rd r, struct arena *a);

/* For RULES_COUNT. */
void ips_request_write(struct wr *w, const struct ip *ips, size_t count);
NODISCARD bool ips_request_read(struct ip **ret, size_t *ret_count, struct rd r, struct arena *a);

void handoff_request_write(struct wr *w, const struct handoff_request *q);
NODISCARD bool handoff_request_read(struct handoff_request *ret, struct rd r, struct arena *a);
