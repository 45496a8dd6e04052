/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the usable part of an invalid configuration, for a process that has no valid one. */
#pragma once

#include "config/config.h"

/*
 * Skips each object that has an error, and each one that then lacks a dependency. An object is
 * used whole or not at all, so a BGPPeer is never used without its password. Of two pools that
 * overlap, the older one is used. Adds the errors of the skipped objects to `skipped`. Returns a
 * snapshot with one reference, or NULL if an error belongs to no object.
 */
struct snapshot *config_build_usable(const struct config_input *all, struct fault_list *skipped);

/* Whether the list has an error about that object. */
bool config_has_fault_of(const struct fault_list *faults, const char *kind, const char *name);
