/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Releases the connections to a Pod that has gone without closing them, such as a migrated VM.
 *
 * While this node has their conntrack entries, its peers forward their packets here. Without the
 * entries, the packets reach the Pod's successor. A VM continues each connection there, and any
 * other Pod resets it.
 *
 * The sweeps of rules/closed_flows.h list the Pods, so this costs nothing until traffic or a
 * Pod has moved. speaker/pod_fate.h selects the suspects, speaker/gone_pods.h probes them, and
 * speaker/pod_trial_fsm.h weighs the evidence.
 */
#pragma once

struct arena;
struct orphan_flows;
struct speaker;
struct speaker_service;

struct orphan_flows *orphan_flows_new(struct speaker *sp);      /* needs connection forwarding */
struct orphan_flows *orphan_flows_free(struct orphan_flows *o); /* accepts and returns NULL */

/* Call it whenever the Service is evaluated. `o` may be NULL. */
void orphan_flows_on_service(struct orphan_flows *o, const struct speaker_service *s,
                             struct arena *a);
/* Call these around a change of the Service's EndpointSlices. Both arguments may be NULL. */
void orphan_flows_before_slice(struct orphan_flows *o, const struct speaker_service *s);
void orphan_flows_after_slice(struct orphan_flows *o, const struct speaker_service *s);
