/* SPDX-License-Identifier: Apache-2.0 */
/* The effect of an edit on a running system: the difference between two plans. */
#pragma once

#include "model/fault.h"
#include "plan/plan.h"
#include "plan/plan_edits.h"
#include "repository/unrendered_plan.h"

/* Sets of addresses; either may be empty. */
struct address_change {
    const char *namespace, *name;
    const struct ip *from, *to;
    size_t from_count, to_count;
};

/* A node that announces an address by layer 2 is replaced. NULL: no node. */
struct owner_change {
    const char *namespace, *name;
    struct ip address;
    const char *from, *to;
};

struct address_of_service {
    const char *namespace, *name;
    struct ip address;
};

struct lost_gateway {
    const char *namespace, *name;
    struct ip address, gateway;
};

/* A route as a router sees it, regardless of the Services behind it. NULL: no such route. */
struct route_change {
    const char *node;
    const struct bgp_route *from, *to;
};

/* Borrows from the two plans. Changes of addresses are sorted by namespace, name and address, those
 * of routes by node, peer and prefix. */
struct diff {
    struct arena *arena;
    const struct plan *old, *new;
    bool comparable; /* neither plan has faults, except that a cluster's old one may */
    bool disturbs; /* an address in use moves, is lost, is no longer announced or loses its gateway
                    */
    struct edits edits;
    struct unrendered_diff unrendered;
    struct string_list unevaluated; /* why the result may be incomplete */
    struct address_change *addresses;
    size_t address_count, address_cap;
    struct owner_change *owners;
    size_t owner_count, owner_cap;
    /* Addresses that Services keep, but that no node announces any more. */
    struct address_of_service *unannounced;
    size_t unannounced_count, unannounced_cap;
    struct lost_gateway *lost_gateways;
    size_t lost_gateway_count, lost_gateway_cap;
    struct route_change *routes;
    size_t route_count, route_cap;
    size_t retired_count;  /* Services with an IP that are deleted, or get another type */
    size_t unserved_count; /* new Services that get no IP or are not announced, as warnings say */
    size_t failed_count;   /* Services with an IP whose request begins to fail, as warnings say */
    struct fault_list warnings; /* of the new plan, without those of the old one */
};

void diff_compute(struct diff *ret, const struct plan *old, const struct plan *new);
/* Whether nothing that SteelLB reads has changed. The plans must be comparable. */
bool diff_is_empty(const struct diff *d);
/* The same, but two versions of files must not differ at all. */
bool diff_changes_nothing(const struct diff *d);
void diff_done(struct diff *d); /* accepts a zeroed one */
