/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of a running kube-vip, from the variables and arguments of its container. */
#pragma once

#include "migrate/kube_vip_reader.h"
#include "migrate/move.h"

struct kube_vip_workload {
    const json_t *owner; /* a DaemonSet, or the Pod of a static one */
    bool is_static;
    const char *what; /* "DaemonSet kube-system/kube-vip-ds" */
    const char *namespace, *name;
    const json_t *pod_spec, *container;
    json_t *values;     /* by the name of the variable; null: it is not known */
    json_t *readers;    /* likewise: a command that prints it, for passwords */
    json_t *references; /* the readers of variables that others refer to, by the inserted text */
    json_t *nodes;      /* selectors of the nodes on which it runs */
};

/* Fills in `values`, `readers` and `references`. */
void kube_vip_read_settings(struct move *m, struct kube_vip_workload *k);
const char *kube_vip_text(const struct kube_vip_workload *k, const char *name); /* "" if unset */
bool kube_vip_is_on(const struct kube_vip_workload *k, const char *name);

/* Adds a loss for each setting without an equivalent. Values are never printed. */
void kube_vip_judge_settings(struct move *m, const struct kube_vip_workload *k);

/* Adds its BGPPeers; returns their names. */
json_t *kube_vip_add_peers(struct move *m, const struct kube_vip_workload *k);
