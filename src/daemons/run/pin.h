/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb pin`: evaluate a folder once and write the addresses back into it. */
#pragma once

#include "base/err.h"
#include "manifest/manifest.h"
#include "plan/plan.h"

struct folder_state {
    struct store *store; /* owned */
    struct plan *plan;   /* owned; borrows the store's objects */
};

struct folder_state *folder_state_free(struct folder_state *f);
DEFINE_CLEANUP(struct folder_state, folder_state_free);

/* Takes the store and the faults of the manifest, which is finished, and evaluates. */
struct folder_state *folder_state_new(struct manifest *m, const struct plan_options *how);

/* Allocated addresses, written back into the folder as Services that have a status and nothing
 * else. */

/*
 * Replaces FOLDER/pins.yaml with the allocated addresses: written beside it, fsynced, renamed over
 * it. On failure the old file is untouched. Returns the number of pinned Services, or -errno. An
 * unchanged file is not rewritten, so that watchers of the folder are not triggered.
 */
NODISCARD int pins_write(const char *folder, const struct plan *p, struct err *err);

/* Does the folder (a status of its own, or the pins) hold exactly the addresses that the Service
 * was given? */
bool pins_hold(const struct ipam_service *s);
