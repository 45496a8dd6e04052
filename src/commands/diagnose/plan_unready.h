/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods that get connections only because of publishNotReadyAddresses. Such a Pod explains its own
 * refusals for ENDPOINT_START_S, and no other failure. One that has been ready explains nothing.
 */
#pragma once

#include <jansson.h>

#include "diagnose/plan_steps.h"

/* Adds the evidence about such Pods. `pods` is NULL if they are not known, as with files. */
void plan_explain_unready(struct plan_steps *h, const struct view *v, const json_t *pods);

/* Changes the cause to CAUSE_STARTING if such Pods explain the result, and to a failure if they
 * have been unready for too long. `reported` is the finding of the speakers for the same IP. */
void plan_judge_refusal(struct witnessed *w, const struct finding *reported,
                        const struct plan_steps *h, const struct plan *p, size_t part);
