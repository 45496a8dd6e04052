/* SPDX-License-Identifier: Apache-2.0 */
/* `status bgp` for all nodes. It uses the speakers' reports, so read access is enough. */
#pragma once

#include "cli/input.h"

int status_bgp(const struct input *in, bool as_json); /* returns the exit status */
