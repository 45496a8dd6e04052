/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles Services whose addresses another controller also writes: another load balancer, or a
 * second installation. One Event names the other controller. If it keeps reverting our writes at
 * once, they are delayed, each time twice as long. ServiceLB of k3s only writes when endpoints
 * change, so its delay does not grow.
 */
#pragma once

#include "base/mono.h"
#include "kube/kube_events.h"
#include "kube/kube_writer.h"
#include "model/store.h"

struct service_rivals;

struct service_rivals_options {
    struct kube_writer *writer; /* all members are borrowed */
    struct kube_events *events;
    const struct store *store;
};

struct service_rivals *service_rivals_new(const struct service_rivals_options *options);
struct service_rivals *service_rivals_free(struct service_rivals *r);
DEFINE_CLEANUP(struct service_rivals, service_rivals_free);

/* To be called when another controller has changed the addresses that we had written. */
void service_rivals_note(struct service_rivals *r, const struct object *service, struct mono now);

/* How long to delay the next write of the Service: 0 unless our writes keep being reverted. */
int64_t service_rivals_pause(const struct service_rivals *r, const struct object *service);
