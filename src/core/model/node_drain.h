/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a node is drained, for programs that learn --drain-on-cordon from the speakers' reports.
 */
#pragma once

#include "model/store.h"

/* A flag among the capabilities in ANNOTATION_INTERFACES. */
#define REPORT_DRAINS_ON_CORDON "drain-on-cordon"

bool state_drains_on_cordon(const struct object *configuration_state);
/* node_drain_of, with the setting that the store's ConfigurationStates report. */
enum node_drain node_drain_in(struct store *store, const struct object *node);
