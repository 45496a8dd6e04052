/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the tables of dnat_table.h and handover_table.h up to date, through the rules process. */
#pragma once

#include <event2/event.h>

#include "base/mono.h"
#include "requests/rules_wire.h"

struct dnat_rules;

/* `changed` is called from the loop when the result of a query below may have changed. */
struct dnat_rules *dnat_rules_new(struct event_base *base, void (*changed)(void *arg), void *arg);
/* Removes all rules; connections that exist go on. Accepts and returns NULL. */
struct dnat_rules *dnat_rules_free(struct dnat_rules *d);

/* Both copy the rules, return at once, and log a failure. */

/* Replaces all rules in one step. Flows to endpoints that it removes are ended: stale_flows.h. */
void dnat_rules_set(struct dnat_rules *d, const struct dnat_rule *all, size_t count);
/* For the next few seconds, passes the packets of unknown connections to the previous owner. */
void dnat_rules_hand_over(struct dnat_rules *d, const struct dnat_rule *all, size_t count,
                          struct handover_target to);

/* Keeps open connections working between the exit of this process and the rules of the next. */
void dnat_rules_prepare_restart(struct dnat_rules *d);

/* Until when the caller should wait for a change that is under way; unset if there is none. */
struct mono dnat_rules_awaited_until(const struct dnat_rules *d);
/* Whether a change is so overdue that another node had better serve the IP. That is the case after
 * a second if the kernel has no rule for the IP, and otherwise after ten seconds. */
bool dnat_rules_are_late(const struct dnat_rules *d, struct ip ip);
