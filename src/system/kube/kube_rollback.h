/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects that etcd was restored from a backup. The API server then accepts a watch from a resource
 * version that it has not reached yet, and sends nothing. So after an outage, one small list
 * request reads the server's current version.
 */
#pragma once

#include "kube/kube_client.h"
#include "model/object.h"

struct kube_rollback {
    struct kube_client *client;
    void (*detected)(void *arg);
    void *arg;
    uint64_t expected;        /* the highest version seen before an outage; 0: no check is due */
    struct kube_fetch *fetch; /* NULL: no check is running */
};

/* A request has failed. `version` is the highest resource version seen so far. */
void kube_rollback_on_outage(struct kube_rollback *r, uint64_t version);
/* A request for all objects of that kind has succeeded. Starts the check if it is due. */
void kube_rollback_on_success(struct kube_rollback *r, enum object_kind kind,
                              const char *namespace);
void kube_rollback_done(struct kube_rollback *r);
