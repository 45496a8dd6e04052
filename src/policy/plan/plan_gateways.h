/* SPDX-License-Identifier: Apache-2.0 */
/* Finds why steellb.io/gateway does not work for a Service. */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

/* From the objects, or else from a report: that of the announcing node comes first. Or NULL. */
const struct problem *plan_gateway_problem(const struct view *v, struct arena *a);

/* Why the announcing node of a cluster has no working gateway for an IP of the Service, or NULL. */
const struct problem *plan_gateway_defect(const struct view *v, struct arena *a);
/* Why the gateway fails on any node that has its link, or NULL. */
const struct problem *plan_gateway_failure(const struct plan *p, const char *advertisement,
                                           struct arena *a);

/* A hop test does not know the annotation. Returns a closer cause than the one that it has `seen`,
 * or NULL. The plan needs a valid configuration. */
const struct problem *plan_gateway_cause(const struct plan *p, size_t service, struct ip ip,
                                         const struct problem *seen, struct arena *a);

/* Why the packets after a handshake are lost, if the client is in another subnet of the nodes than
 * the Layer 2 IP, and the pool has no usable gateway. Otherwise NULL. */
const struct problem *plan_gateway_advice(const struct view *v, struct ip ip, struct ip client,
                                          struct arena *a);
