/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates types and roles for the speakers' reports in a cluster whose MetalLB lacks them. Created
 * objects have the label steellb.io/adopted. They belong to MetalLB's Helm release, if there is
 * one, so that a later upgrade of that release can take them over.
 */
#pragma once

#include "adopt/adopt_change.h"
#include "cli/sync_api.h"

/* Creates missing objects. Roles that cannot be created are reported on standard output. A type
 * that cannot be created is an error, unless the change is forced; without it, announcements cannot
 * be checked. */
NODISCARD int adopt_prepare(const struct adopt_change *c, const json_t *speaker,
                            const json_t *controller, struct err *err);

/* Removes the objects of adopt_prepare, except types that others have changed since. */
NODISCARD int adopt_clean(const struct adopt_change *c, struct err *err);

/* --- why a speaker fails --- */

/*
 * Returns the error in the speaker's ConfigurationState, else the last error in its log, else the
 * last warning; NULL when there is none or it cannot be read. The caller frees it.
 */
char *adopt_reason(const struct adopt_change *c, const struct adopt_pod *p);

/* The same for the text of a log with JSON lines: "message: error; advice". Pure. */
char *adopt_reason_in_log(const char *log);

/* --- webhooks --- */

/* Finds the Service of the webhooks in their configuration, or else in the definition of BGPPeer;
 * NULL when neither names one or may be read. The caller frees it. */
NODISCARD int adopt_webhook_service(char **ret, struct sync_api *api, struct err *err);
