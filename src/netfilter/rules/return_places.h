/* SPDX-License-Identifier: Apache-2.0 */
/* Groups routes into ways, and gives each way a mark. Pure. */
#pragma once

#include "base/mem.h"
#include "rules/return_path.h"

struct return_routes_of {
    const struct return_route *items;
    size_t count;
};

/* A way of `before` keeps its place, because open connections carry its mark. A way for which there
 * is no room is left out. The arrays of the result are in the arena. */
struct return_wish return_places_assign(const struct return_wish *before,
                                        const struct return_routes_of sources[RETURN_SOURCES],
                                        struct arena *a);

/* Whether the route belongs to one of the ways. */
bool return_places_have(const struct return_wish *w, enum return_source source,
                        const struct return_route *route);
/* The place of that way, or RETURN_WAYS_MAX. */
size_t return_places_find(const struct return_wish *w, enum return_source source,
                          const struct return_route *route);
