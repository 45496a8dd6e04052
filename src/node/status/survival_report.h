/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a speaker's report that is about the death of nodes, past and future. */
#pragma once

#include "announce/announcer.h"
#include "model/speaker_report.h"

/* The result is valid until the history changes. */
void survival_report_fill(struct speaker_report *r, const struct announcer *announcer,
                          struct arena *a);
