/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets Services keep their IPs while a reinstallation has removed their pools.
 *
 * The wait begins when the controller starts with no pool or only new ones, or when a pool is
 * deleted together with its CRD. It ends for a Service when its pool is back. Pools are applied one
 * by one, so the other Services wait until no pool has been added for 30 seconds.
 */
#pragma once

#include "kube/kube_cluster.h"
#include "model/snapshot.h"

struct pool_wait;

/* `again` is called when all Services have to be decided again. */
struct pool_wait *pool_wait_new(struct cluster *cluster, void (*again)(void *arg), void *arg);
void pool_wait_free(struct pool_wait *w);

/* Asks the API server whether the CRD is being deleted, too. Decide nothing while it is asking. */
void pool_wait_on_deletion(struct pool_wait *w);
bool pool_wait_is_asking(const struct pool_wait *w);

/* `before` is NULL for the first configuration. */
void pool_wait_on_snapshot(struct pool_wait *w, const struct snapshot *before,
                           const struct snapshot *cfg);

/* Whether to leave the Service as it is. A result of false ends its wait. */
bool pool_wait_keeps(struct pool_wait *w, const struct snapshot *cfg, const struct object *service);
