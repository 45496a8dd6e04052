/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The addresses of the Pods with some labels, requested as a Table (as `kubectl get` does): a row
 * has 150 bytes, where a Pod has 5,000 to 10,000. Each speaker reads them, so the total traffic
 * grows with the square of the number of nodes.
 */
#pragma once

#include "base/err.h"
#include "base/ip.h"
#include "kube/kube_client.h"

struct kube_pods {
    struct ip *ips; /* of the Pods that have one; owned */
    char **nodes;   /* the node of each of them, or ""; owned */
    size_t count;
    size_t starting; /* Pods with a container that is not ready */
};

void kube_pods_done(struct kube_pods *p);

/* Lists the Pods from the server's watch cache, in one response, without load on etcd. */
struct kube_fetch *kube_pods_list(struct kube_client *c, const char *namespace,
                                  const char *label_selector, kube_reply_fn done, void *arg);

/* Reads that response. A PodList is accepted, too, with `starting` 0. -errno, with a text for the
 * log. */
NODISCARD int kube_pods_read(struct kube_pods *ret, const struct kube_reply *reply,
                             struct err *err);
