/* SPDX-License-Identifier: Apache-2.0 */
/* Which features are active among the members, and which member blocks each of the others. */
#pragma once

#include "membership/membership.h"
#include "model/feature.h"

/* Visits every member. The names are valid during this callback. Fast detection can be inactive
 * without a blocker; membership_fast_obstacle has the reason. */
struct features member_features(const struct membership *m);
