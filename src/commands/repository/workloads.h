/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A workload is an object of any kind with a Pod template, or the manifest of a Pod. It stands for
 * ready Pods of each Service whose selector matches that template. A Service that never had a
 * workload in the files is assumed to get its Pods in another way, such as from a chart.
 */
#pragma once

#include "manifest/manifest.h"
#include "plan/slice_rewrite.h"

/* The Pod template, borrowed from the document. NULL if that is no workload. */
json_t *workloads_template(json_t *doc);

/* Both are finished. `now` is a repository, and `old` is one or has the objects of a cluster. */
struct workload_change {
    const struct manifest *now, *old;
};

/* The function of a struct pod_source whose `arg` is a struct workload_change. It adds Pods
 * without a status for each workload of the Service. It fails if the API server would refuse all
 * of those workloads for their new selectors. */
NODISCARD int workloads_read_pods(void *arg, const struct object *service, struct store *into,
                                  struct err *err);

/* A range of the workloads of `old`. Those outside of it are the same in the new files. */
struct edited_workloads {
    const struct manifest *old;
    size_t from, to;
};

struct edited_workloads workloads_edited(const struct workload_change *c);
/* Like workloads_read_pods, for a struct edited_workloads. It does not fail. */
NODISCARD int workloads_read_edited_pods(void *arg, const struct object *service,
                                         struct store *into, struct err *err);

/* Adds a warning with is_doubt for each load balancer in the store of `m` whose Pods in the cluster
 * would all be replaced by Pods that it does not select. */
void workloads_check_cluster(struct manifest *m, const struct pod_source *cluster);
