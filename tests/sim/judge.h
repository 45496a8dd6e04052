/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the rules of bounds.h after every change that is visible from outside. */
#pragma once

#include "api_store.h"
#include "step.h"

void judge_start(bool asks); /* `asks`: it runs the commands of the diagnosis */

/* Steps tell the judge what it cannot see. */
void judge_on_step(const struct step *s);
void judge_on_prefix(void);
void judge_on_host(int host);                       /* its process or its link has changed */
void judge_on_split(unsigned nodes, int64_t until); /* of those nodes from others */
void judge_on_closed_port(int64_t until);           /* of heartbeats */
void judge_on_degraded(void); /* before judge_on_split: nodes may fail many times in it */
void judge_on_write_fault(int host, int64_t duration, bool is_forbidden);

/* Runs `status`, `explain` and the web UI now, and applies the rules D1 to D5. */
void judge_ask(void);

/* Whether there is nothing left to wait for: no fault, and the controller is at rest. */
bool judge_is_settled(void);
