/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that edit objects, and what Kubernetes does in turn. */
#pragma once

#include "step.h"

void edits_start(int nodes); /* creates the Namespaces and Nodes */

/* False: the step is none of these, or has no such target. */
bool edit_apply(const struct step *s);

const char *service_namespace(int service);
