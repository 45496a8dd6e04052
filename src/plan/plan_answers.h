/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of an explanation, in a cluster: whether the addresses answer. */
#pragma once

#include "plan/plan_explain.h"
#include "plan/plan_reports.h"

struct answer_sources {
    const struct node_reports *reports;
    const struct witnessed *probed; /* just now, by the command */
    size_t probed_count;
    const char *not_probed; /* why an address is not among them; NULL: it was not tried */
    int64_t now_s;          /* since 1970 UTC */
};

/* Adds a step for each address of the Service of `h`, and completes the verdict. */
void plan_explain_answers(struct plan_steps *h, const struct plan *e,
                          const struct answer_sources *from);

/* The node that probes a Service or one of its parts; NULL with the reason in *ret_why_not. */
const char *plan_asker(const struct plan *e, size_t service, const char **ret_why_not);
/* "namespace/name", also for a part. */
const char *plan_service_key(const struct plan *e, size_t service, struct arena *a);
