/* SPDX-License-Identifier: Apache-2.0 */
/* What to do about the last error of a BGP session, if that error states a reason. */
#pragma once

#include "model/session_end.h"

/* NULL if the error has no reason. */
const char *session_remedy(struct session_end end);
