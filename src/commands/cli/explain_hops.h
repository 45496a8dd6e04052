/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hop tests of `steellb explain`: by the speakers, from the announcing node straight to the
 * Pods, and from this machine.
 */
#pragma once

#include "base/err.h"
#include "cli/explain_exec.h"
#include "decide/decide_asker.h"
#include "diagnose/plan_steps.h"

struct port_list {
    uint16_t ports[DECIDE_PORTS_MAX];
    size_t count;
};

/* Refines `result`, which is that of a single probe. Its node is NULL if no node could probe.
 * `probe_error` is not set if that probe ran. If the speakers cannot be asked, this machine still
 * connects. */
void explain_hops(struct plan_steps *h, const struct plan *plan, size_t service,
                  struct explain_exec *exec, const struct port_list *unused,
                  struct witnessed *result, const struct err *probe_error);
