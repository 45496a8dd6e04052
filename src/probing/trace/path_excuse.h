/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the refusals of Pods that are starting out of the evidence of a hop test. Pure. */
#pragma once

#include "trace/grace_fsm.h"
#include "trace/path_verdict.h"

/* Their fate becomes FATE_UNKNOWN, and e->excused counts them. `g` may be NULL. */
void path_excuse(struct path_evidence *e, const struct grace *g, struct mono now);
