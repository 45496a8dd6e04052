/* SPDX-License-Identifier: Apache-2.0 */
/* What to do about the last error of a BGP session. */
#pragma once

#include "model/session_end.h"

const char *session_remedy(struct session_end end);
