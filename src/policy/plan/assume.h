/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adds to manifests what a cluster would have: cluster IPs, EndpointSlices of Services with a
 * selector, Nodes, and labels of Namespaces. Existing values take precedence.
 *
 * Only Services without `clusterIPs` are completed. The API server sets that field, so a Service
 * that has it comes from a cluster, where nothing needs to be assumed.
 */
#pragma once

#include "model/fault.h"
#include "model/store.h"
#include "plan/plan.h"

/* The API server adds this label to each Namespace. */
#define LABEL_NAMESPACE_NAME "kubernetes.io/metadata.name"

/*
 * Adds what the API server sets by itself, which is correct without a cluster, too. A Namespace
 * gets the label with its name. A load balancer gets cluster IPs, of which only the families
 * matter: those in ipFamilies, those of the addresses that it holds, or else that of the other
 * Services, the Nodes, the pools, or the addresses that Services request. `in_force` has addresses
 * that Services hold, and may be NULL.
 */
void assume_defaults(struct store *s, const struct plan *in_force);

/* Adds cluster IPs to one Service, which must not be shared. */
void assume_cluster_ips_of(struct object *service, const char *first_family);

/* Adds an EndpointSlice with a ready endpoint on each Node. */
void assume_ready_pods(struct store *s, const struct object *service);

/*
 * Does to the Services what the API server does when it updates those of `old`. Each gets the
 * number of cluster IPs that a new ipFamilyPolicy demands. An edited one gets the latest resource
 * version, which decides who loses a shared IP.
 */
void assume_updates(struct store *now, const struct store *old);

/*
 * Adds everything, for `plan` and the like on files. `old` is the state before an edit, or NULL.
 * Both are taken to be the same cluster: what `old` has and `now` lacks was removed. `notes` gets a
 * sentence for each assumption.
 */
void assume_cluster(struct store *now, struct store *old, struct fault_list *notes);
