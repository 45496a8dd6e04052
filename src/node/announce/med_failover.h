/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when the routes for peers with ANNOTATION_FAILOVER have the MED 1 instead of 0.
 *
 * They have it only while no speaker misses a node or a router. After a failure the survivors
 * return to 0, and the routes of the dead node are no longer among the best.
 *
 * No route is better than 0, and every speaker in doubt uses it. So a dead node can at worst tie
 * with the survivors, whatever has restarted or lost contact. A counter would also help against a
 * second failure, but the two sides of a partition could not keep it equal.
 */
#pragma once

#include "base/timer.h"
#include "membership/membership.h"
#include "peering/peering.h"

/* It must not move after med_failover_init. */
struct med_failover {
    bool misses_node;      /* this speaker does; the other members must be told */
    bool is_ready;         /* the routes have the MED 1 */
    char *obstacle;        /* why it is not ready; NULL if it is, or if no peer asks for it */
    struct mono confirmed; /* when the routers last had all our updates */
    struct timer look;
};

/* `again` is called when med_failover_update is due without another change. */
void med_failover_init(struct med_failover *f, struct event_base *base, void (*again)(void *arg),
                       void *arg);
void med_failover_done(struct med_failover *f);

/* Call it after each change of the members or the configuration. `m` NULL: gossip is off. */
void med_failover_update(struct med_failover *f, const struct membership *m,
                         const struct peering *peering, const struct snapshot *cfg);
