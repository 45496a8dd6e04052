/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers for all speakers which probe targets have ever responded.
 *
 * The set is an annotation of one ConfigurationState. Speakers may already write that kind, and the
 * object has no owner, so it outlives their Pods. Nobody watches it. A speaker reads it when a
 * target responds that it has no record of, and when such a target is silent. The result arrives
 * while the monitor repeats the probe, so before the silence counts.
 */
#pragma once

#include "kube/kube_writer.h"
#include "speaker/response_set.h"

struct response_memory_options {
    struct event_base *base;
    struct kube_writer *writer; /* outlives the memory, like `namespace` */
    const char *namespace;
    size_t speakers; /* roughly; they spread their writes over time */
    /* Adds the response_service_key of every monitored Service. Other keys are dropped. */
    void (*services)(void *arg, struct response_set *to);
    void *arg;
};

struct response_memory *response_memory_new(const struct response_memory_options *options);
void response_memory_free(struct response_memory *m); /* accepts NULL */

void response_memory_add(struct response_memory *m, uint64_t key);
/* If the key is unknown, this reads the object in the background, so a later call may find it. */
bool response_memory_has(struct response_memory *m, uint64_t key);
/* Roughly how many keys the Service of that key has. */
size_t response_memory_count(const struct response_memory *m, uint64_t key);
/* Call this when a Service is no longer monitored. */
void response_memory_forget(struct response_memory *m, uint64_t service_key);
