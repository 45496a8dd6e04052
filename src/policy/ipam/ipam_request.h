/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that the allocator refuses for good. */
#pragma once

#include "ipam/ipam.h"

/*
 * Could the configuration meet what the Service requests, if no other Service had an address? If
 * not, the Service keeps the addresses that it has. Changes nothing, and needs a snapshot.
 */
NODISCARD enum ipam_code ipam_check_request(const struct ipam *m, const struct object *service,
                                            struct arena *a, struct ipam_reason *why);
