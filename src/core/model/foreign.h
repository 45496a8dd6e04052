/* SPDX-License-Identifier: Apache-2.0 */
/* Annotations of Services that kube-vip and Cilium obey, and SteelLB does not. */
#pragma once

#include "model/fault.h"
#include "model/object.h"

/* The first such annotation that is not empty, or NULL. `of`: text that its key has, such as
 * "cilium". */
const struct label *foreign_request(const struct meta *service, const char *of);
const struct label *foreign_sharing_key(const struct meta *service, const char *of);

bool foreign_is_key(const char *key); /* of one of those */

/* Warns about each one for which the Service lacks the annotation that SteelLB obeys. */
void foreign_warn(const struct object *service, struct fault_list *warnings);
