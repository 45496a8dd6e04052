/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A list of addresses with prefix lengths, for the report of a node. The report has little room, so
 * the list is ordered by what matters to the election, and can be summarized like a routing table.
 */
#pragma once

#include "base/ip.h"

struct subnet_list {
    struct host_ip *items; /* owned */
    size_t count, cap;
    /* Results of subnet_list_order. */
    size_t needed; /* the first entries: one for each subnet that overlaps a pool */
    size_t useful; /* those, and further addresses that are inside a pool */
};

void subnet_list_add(struct subnet_list *l, struct ip ip, uint8_t len);
void subnet_list_done(struct subnet_list *l);

bool subnet_list_overlaps(const struct subnet_list *l, struct prefix p);

/* Puts the needed entries first, then the useful ones, then one for each other subnet. */
void subnet_list_order(struct subnet_list *l, const struct subnet_list *pools);

/* Replaces the needed entries of an ordered list by fewer and larger subnets, which contain exactly
 * the same addresses of the pools. */
void subnet_list_summarize(struct subnet_list *l, const struct subnet_list *pools);
