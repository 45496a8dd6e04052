/* SPDX-License-Identifier: Apache-2.0 */
/* What to do about the last error of a BGP session, if that error states a reason. */
#pragma once

/* `error` is struct session_down.why, from a speaker of any release. NULL if it has no reason. */
const char *session_remedy(const char *error);
