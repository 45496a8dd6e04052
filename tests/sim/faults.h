/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that disturb processes, links, proxies and the API server. Each ends by itself. */
#pragma once

#include "step.h"

/* False: the step is none of these, or has no such target. */
bool fault_apply(const struct step *s);

int64_t faults_end(void); /* of the last one */
