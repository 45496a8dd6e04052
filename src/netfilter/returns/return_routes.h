/* SPDX-License-Identifier: Apache-2.0 */
/* The part of return_path.h that runs in the rules process. All functions wait for the kernel. */
#pragma once

#include "requests/rules_wire.h"

struct return_routes;

/* `owner` names the installation. `is_kept`: the rules outlive this process, and its successor
 * continues them. Returns 0 or -errno. */
NODISCARD int return_routes_new(struct return_routes **ret, const char *owner, bool is_kept);
struct return_routes *return_routes_free(struct return_routes *p); /* accepts and returns NULL */
DEFINE_CLEANUP(struct return_routes, return_routes_free);

/* Makes the kernel match the wish, whatever other programs or an earlier process have done. It also
 * renews the lease, so call it regularly while there are ways. */
struct return_state return_routes_set(struct return_routes *p, const struct return_wish *wish);
