/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The side of shadows.h on the Pod's node. It keeps the shadows, adopts their connections, and
 * gives them back. Pure.
 *
 * It waits for each result of the kernel before it decides again. An adoption therefore never
 * overtakes the request that has tagged another client's entry.
 */
#pragma once

#include "relay/relay_verdict.h"
#include "relay/shadow_table.h"

/* None of them may call this module. */
struct shadow_pod_hooks {
    enum handoff_result (*admit)(void *arg, uint64_t peer, const struct handoff_flow *f);
    enum shadow_health (*health)(void *arg, uint64_t peer);
    void (*send)(void *arg, uint64_t peer, const struct handoff_flow *f);
    void *arg;
};

struct shadow_pod {
    struct shadow_pod_hooks hooks;
    /* The shadows, whose result is HANDOFF_OK or HANDOFF_UNCONFIRMED. */
    struct shadow_table kept;
    /* The adopted connections, until the entry node has had time to claim them. */
    struct shadow_table adopted;
    /* Requests that wait for the kernel, by their steps. */
    struct shadow_work heard[3], renewals[2];
    uint32_t token;
    /* The longest time between renewals of an adopted entry. The caller sets it. */
    int64_t renew_ns;
    uint64_t adoptions, failures, returns; /* counts of connections */
};

void shadow_pod_init(struct shadow_pod *p, struct shadow_pod_hooks hooks, uint32_t random);
void shadow_pod_done(struct shadow_pod *p);

void shadow_pod_on_shadow(struct shadow_pod *p, struct mono now, uint64_t peer,
                          const struct handoff_flow *f);
void shadow_pod_on_death(struct shadow_pod *p); /* call it when any peer has died */

/* The first function fills the empty `ret` with the next request to the kernel, if there is work.
 * The second takes its results, and must follow before the next request. */
void shadow_pod_next(struct shadow_pod *p, struct mono now, struct shadow_work *ret);
void shadow_pod_on_kernel(struct shadow_pod *p, struct mono now, const struct shadow_work *w);
