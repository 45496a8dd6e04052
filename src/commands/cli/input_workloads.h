/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the objects of diagnose/workloads.h. A list that cannot be read is left out. */
#pragma once

#include "diagnose/workloads.h"
#include "kube/kube_client.h"

struct workload_reading;

/* Reads them for the Services that `word` names by name or IP, or else for all that are not known
 * to be healthy. The plan is not used after the call. `done` is called from the loop, and may free
 * the reading. */
struct workload_reading *workload_reading_new(struct kube_client *client, const struct plan *p,
                                              const char *word,
                                              void (*done)(void *arg, json_t *lists_take),
                                              void *arg);
struct workload_reading *workload_reading_free(struct workload_reading *r); /* accepts NULL */
