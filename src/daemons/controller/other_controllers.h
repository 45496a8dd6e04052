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

struct other_controllers;

struct other_controllers_options {
    struct kube_writer *writer; /* all members are borrowed */
    struct kube_events *events;
    const struct store *store;
};

struct other_controllers *other_controllers_new(const struct other_controllers_options *options);
struct other_controllers *other_controllers_free(struct other_controllers *r);
DEFINE_CLEANUP(struct other_controllers, other_controllers_free);

/* To be called when another controller has changed the addresses that we had written. */
void other_controllers_note(struct other_controllers *r, const struct object *service,
                            struct mono now);

/* How long to delay the next write of the Service: 0 unless our writes keep being reverted. */
int64_t other_controllers_pause(const struct other_controllers *r, const struct object *service);
