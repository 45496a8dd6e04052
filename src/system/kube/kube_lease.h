/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leader election among several processes, by a coordination.k8s.io/v1 Lease. Without permission
 * for Leases (403), as with MetalLB's roles, the state is KUBE_LEASE_FORBIDDEN.
 */
#pragma once

#include <event2/event.h>

#include "kube/kube_client.h"

struct kube_lease;

enum kube_lease_state {
    KUBE_LEASE_WAITING, /* another process is or was the leader since we held the Lease; or
                           nothing is known yet */
    KUBE_LEASE_HELD,
    KUBE_LEASE_LOST, /* we held it and could not renew it in time: stop being active at once. The
                        election goes on: HELD follows if no other process took the Lease
                        meanwhile, else WAITING */
    KUBE_LEASE_FORBIDDEN, /* no permission for Leases: there is no leader election */
};

struct kube_lease_options {
    struct event_base *base;
    struct kube_client *client;
    const char *namespace, *name, *identity; /* copied; `identity`: unique, at most 253 bytes */
    int64_t duration_ns, renew_deadline_ns, retry_ns; /* 0: 15 s, 10 s, 2 s, as client-go */
    void (*changed)(void *arg, enum kube_lease_state state);
    void *arg;
};

struct kube_lease *kube_lease_new(const struct kube_lease_options *options);
/* Gives up leadership at once and releases the Lease with one request. Calls `left` when that has
 * ended, after two seconds at the latest. */
void kube_lease_release(struct kube_lease *l, void (*left)(void *arg), void *arg);
struct kube_lease *kube_lease_free(struct kube_lease *l);
DEFINE_CLEANUP(struct kube_lease, kube_lease_free);
/* The state at this moment. After the process was suspended it may be newer than what `changed` has
 * reported. */
enum kube_lease_state kube_lease_state(const struct kube_lease *l);
