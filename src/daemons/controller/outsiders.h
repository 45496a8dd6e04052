/* SPDX-License-Identifier: Apache-2.0 */
/* Events for an address that is allocated to one Service and used by another one
 * (ipam/ipam_outsiders.h), whichever of the two comes first. */
#pragma once

#include "ipam/ipam.h"
#include "kube/kube_cluster.h"

struct outsiders;

/* The arguments must outlive the object. */
struct outsiders *outsiders_new(const struct cluster *cluster, const struct ipam *ipam,
                                const char *lb_class);
struct outsiders *outsiders_free(struct outsiders *o); /* accepts and returns NULL */

/* After the store and the allocation have changed. `old` NULL: created; `new` NULL: deleted. */
void outsiders_on_service(struct outsiders *o, const struct object *old, const struct object *new);
void outsiders_on_verdict(struct outsiders *o, const struct ipam_verdict *v);
