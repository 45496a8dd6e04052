/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of `steellb explain` that need a running speaker. */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "cli/cli.h"
#include "cli/explain_exec.h"
#include "diagnose/plan_explain.h"

/* The routes that the speaker at that socket sends. -errno with `err` if none answers there. */
NODISCARD int explain_sent(struct plan_steps *h, const struct decide_service *s,
                           const char *control_socket, struct err *err);

/*
 * With externalTrafficPolicy Local, asks the nodes whether they wait for their proxy
 * (announce/proxy_health.h). Then probes each TCP port of each address from the speaker that does
 * so periodically (monitor/monitor.h). Where that is not allowed, its last results stand in.
 */
void explain_asked(struct plan_steps *h, const struct plan *plan, struct explain_exec *exec);

/* Without a cluster: adds what the speaker on this machine knows of whether the addresses answer.
 */
NODISCARD int explain_asked_here(struct plan_steps *h, const struct plan *plan,
                                 const char *control_socket, struct err *err);

/* The status of the speaker on this machine; NULL if it does not answer. The caller releases it. */
json_t *explain_status(const char *control_socket);

/* If `steellb run` answers on this machine, makes the options name its folder and its socket, with
 * strings in `a`. Fails only if the process runs as another user. */
NODISCARD int explain_find_run(struct cli_options *o, struct arena *a, struct err *err);

/* As explain_asked_here, from the member "asking" of the status of that node; it may be NULL. */
void explain_asked_by(struct plan_steps *h, const struct plan *plan, const char *node,
                      const json_t *asking);
