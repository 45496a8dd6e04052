/* SPDX-License-Identifier: Apache-2.0 */
/* Which node announces a Service by Layer 2, according to the ServiceL2Status objects. */
#pragma once

#include "kube/kube_cluster.h"
#include "kube/kube_watch.h"

struct l2_reports;

struct l2_reports_options {
    const struct cluster *cluster; /* borrowed */
    /* More is certain about the Service, "namespace/name", than before. */
    void (*settled)(void *arg, const char *service);
    void *arg;
};

struct l2_reports *l2_reports_new(const struct l2_reports_options *options);
struct l2_reports *l2_reports_free(struct l2_reports *r);

void l2_reports_on_change(struct l2_reports *r, const struct kube_change *change);

/* The node of the newest report; NULL if there is none. Valid until the next change. */
const char *l2_reports_newest(const struct l2_reports *r, const char *service);

/* The node that has the address in place of `home`, once that is certain; else NULL. If the home is
 * no node, any node has. Valid until the next change. */
const char *l2_reports_stand_in(struct l2_reports *r, const char *service, const char *home,
                                bool is_node);
