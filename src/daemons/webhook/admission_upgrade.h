/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the result of a Helm upgrade from its notice (model/chart_upgrade.h). Pure. */
#pragma once

#include "model/fault.h"
#include "model/snapshot.h"
#include "model/store.h"

/* Replaces the chart's objects in the store with those of the notice. Adds a fault for each one
 * that violates its schema. */
void admission_upgrade_apply(struct store *store, const struct object *notice,
                             struct fault_list *faults);

/* Adds a fault for each object that the upgrade should have deleted. */
void admission_upgrade_leftovers(struct fault_list *faults, struct store *live,
                                 const struct object *notice);

/* A hook can delete an object only by creating it once more. Is this such an object? */
bool admission_upgrade_is_deletion(const struct object *o);

/* Adds a fault for each Service or advertisement in `result` that a renamed, split or merged object
 * or a mistyped pool name would leave behind. Merely deleting a pool, a peer or an advertisement is
 * no fault, except with CHART_LABEL_FIRST. */
void admission_upgrade_losses(struct fault_list *faults, struct store *result,
                              const struct object *notice, const struct snapshot *before,
                              const struct snapshot *after);
