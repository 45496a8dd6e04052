/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects what the gossip metadata says about the interfaces of this node. However many interfaces
 * and addresses the node has, the result fits, so that the node elects from the same data as its
 * peers. Entries that no pool depends on are dropped first.
 */
#pragma once

#include "announce/node_report.h"

/* Sets the lists of `l`, except `unreachable`, and the address families. `cfg` may be NULL. Returns
 * how many of the unserved IPs fit. */
size_t node_survey(struct member_interfaces *l, const struct l2 *l2, const struct snapshot *cfg,
                   const struct node_report_addresses *more);

/* Whether an L2Advertisement names the interface. `cfg` may be NULL. */
bool node_survey_is_named(const struct snapshot *cfg, const char *name);
