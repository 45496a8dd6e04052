/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the counters in the status of IPAddressPools when they differ from the object's, whichever
 * side has changed; zeros for a pool that is not in use. A pool has one write in progress at a
 * time, and at most one starts per second, with the counters at that time.
 */
#pragma once

#include "ipam/ipam.h"
#include "kube/kube_watch.h"
#include "kube/kube_writer.h"

struct pool_status;

struct pool_status *pool_status_new(struct event_base *base, struct kube_writer *writer,
                                    const struct ipam *ipam);
struct pool_status *pool_status_free(struct pool_status *p);
DEFINE_CLEANUP(struct pool_status, pool_status_free);

/* For changes of an OBJ_IP_ADDRESS_POOL. Returns whether its spec may have changed: as in MetalLB,
 * changes of labels or status do not matter. */
bool pool_status_on_change(struct pool_status *p, const struct kube_change *change);

/* To be called when counters may have changed. Nothing is written before the first call. */
void pool_status_refresh(struct pool_status *p);

void pool_status_stop(struct pool_status *p);   /* starts no more writes */
void pool_status_resume(struct pool_status *p); /* starts writes again */
