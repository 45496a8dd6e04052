/* SPDX-License-Identifier: Apache-2.0 */
/* The clients that may connect to a Service: loadBalancerSourceRanges, as kube-proxy reads it. */
#pragma once

#include "base/ip.h"
#include "model/object.h"

/* The API server allows blanks around a range. */
bool source_range_parse(struct prefix *ret, const char *text);

/* The field, or if that is empty, the entries of ANNOTATION_SOURCE_RANGES, which live in `a`.
 * kube-proxy ignores the annotation. */
struct string_list source_ranges_declared(const struct object *service, struct arena *a);

/* The first entry that is no range, or NULL. */
const char *source_ranges_find_invalid(struct string_list ranges);

/* Every client is admitted in a family that has no range. */
bool source_ranges_restrict(struct string_list ranges, enum ip_family family);
bool source_ranges_admit(struct string_list ranges, struct ip client);
