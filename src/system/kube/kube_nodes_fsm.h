/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether Nodes are watched in full or as metadata. Pure.
 *
 * Most events of Nodes are periodic writes of kubelets, and most of their bytes are the status. Of
 * that, only the addresses and the condition NetworkUnavailable are read. metadata.managedFields
 * shows that a write has left them alone: the server gives the writer's entry the current time, and
 * adds to it every field that the write has set. Any other event is requested again, in full. So
 * the store goes through the same states and resource versions as with a full watch.
 *
 * An entry does not show what its write has removed. That is why a Node with NetworkUnavailable is
 * always read in full. A write that removes all addresses of one type, and also sets another field,
 * is missed until the Node is next read in full.
 *
 * Every write of a kubelet touches the condition Ready, so its entry says nothing about that. When
 * Ready becomes Unknown, Kubernetes also taints the Node. That write is read in full, and so is the
 * Node until its kubelet reports again. A cordoned Node is read in full, too.
 */
#pragma once

#include "base/mono.h"
#include "model/object.h"
#include "model/value.h"

/* The latest entry of metadata.managedFields. */
struct kube_node_write {
    int64_t time_ns;      /* since 1970 UTC, in whole seconds; 0: there is no entry */
    bool may_have_status; /* it may have set the addresses, NetworkUnavailable or taints */
};

/* `doc`: a Node or its metadata, as kube_proto reads them. */
struct kube_node_write kube_node_last_write(const struct value *doc);

/* True if the write that follows the version `stored` has kept its status. NULL: a new Node. */
bool kube_node_keeps_status(const struct node *stored, struct kube_node_write write);
void kube_node_copy_status(struct node *to, const struct node *from);

/* A full watch lasts at least this long, and up to twice as long, after the last event that needed
 * it. That limits the requests of all speakers, which see such an event at the same moment. */
#define KUBE_NODES_FULL_NS (30 * NS_PER_SEC)

/* Zeroed, with a seed: watch whole objects. */
struct kube_nodes_fsm {
    uint64_t random;
    bool metadata_suffices;
    struct mono full_until; /* unset: no Node was needed in full yet */
};

/* A Node was listed. */
void kube_nodes_on_item(struct kube_nodes_fsm *f, struct mono now, struct kube_node_write write);
/* A Node was added or modified. */
void kube_nodes_on_event(struct kube_nodes_fsm *f, struct mono now, bool keeps_status);
