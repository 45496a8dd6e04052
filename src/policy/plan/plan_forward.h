/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What `steellb run` makes of the fields that decide who may connect to a Service, and where a
 * connection goes. In a cluster, kube-proxy implements them. steellb-run(1) lists them all.
 */
#pragma once

#include "plan/plan.h"

/* The port of the slice's endpoints that serves a port of the Service, or 0. */
uint16_t plan_forward_port(const struct endpoint_slice *slice, const struct service *s,
                           const struct service_port *port);

/* Whether the slices have endpoints that count, in a family in which none of them has the port. */
bool plan_forward_lacks_port(struct object_list slices, const struct service *s,
                             const struct service_port *port);

/* Adds a warning for each field of a Service from the store that the process does not honor. */
void plan_forward_warn(const struct plan *p, const struct object *service,
                       struct fault_list *warnings);

/*
 * Adds the faults and warnings about these fields to the plan, before its Services are split. In a
 * plan of `steellb run`, the field source_ranges of each allocation's Service then has the ranges
 * that are enforced: none without --forward, and those of the annotation if only that is set.
 */
void plan_forward_check(struct plan *p, bool is_for_run);
