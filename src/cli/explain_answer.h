/* SPDX-License-Identifier: Apache-2.0 */
/* The last steps of an explanation: do the nodes announce the addresses yet, and do these answer a
 * client? */
#pragma once

#include "cli/cli.h"
#include "plan/plan_explain.h"

/*
 * With externalTrafficPolicy Local, asks the nodes whether they wait for their proxy
 * (announce/proxy_health.h). Then, if the Service is announced, probes its addresses from the
 * speaker of a node that does not announce it, as the speakers do periodically
 * (announce/answers.h).
 */
void explain_asked(struct plan_steps *h, const struct plan *plan,
                   const struct cluster_access *access);
