/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains one Service: every step from its manifest to the announcement, with what is right and
 * wrong.
 */
#pragma once

#include "diagnose/plan_steps.h"

/* `service` must be in the store of `p`. When that has the objects of a cluster, the reports of
 * speakers count, too. */
void plan_explain(struct plan_steps *ret, const struct plan *p, const struct object *service);
/* The same verdict without most steps, in a time that does not depend on the other Services. */
void plan_explain_verdict(struct plan_steps *ret, const struct plan *p,
                          const struct object *service);
