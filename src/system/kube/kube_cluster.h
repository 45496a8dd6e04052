/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access to the cluster for `steellb speaker` and `steellb controller`: the API client with its
 * writer and Event recorder, the store with the watch that fills it, and the identity of our own
 * Pod.
 */
#pragma once

#include "kube/kube_events.h"
#include "kube/kube_pods.h"
#include "kube/kube_watch.h"
#include "kube/kube_writer.h"
#include "model/store.h"

struct cluster_options {
    const char *kubeconfig; /* --kubeconfig */
    const char *namespace;  /* --namespace; "": read from the service-account volume, untrimmed */
    const char *pod_name;   /* "": not in a Pod; created objects then have no owner reference */
    const char *component;  /* of Events: "metallb-controller" */
    const char *host;       /* of Events: the node's name, or "" */
    const char *user_agent;
    /* Label selector for the Pods of this role, if there may be thousands; NULL: there are few.
     * When more than a hundred of them start together, as after a power failure, cluster_open
     * returns after a random delay of up to 20 seconds, so that not all read the cluster at
     * once. */
    const char *pod_labels;
    /* Installs the seccomp filter; NULL: none. cluster_open calls it after it has read the
     * kubeconfig, and before it runs the loop. With a credential plugin, it logs a warning
     * instead. */
    void (*confine)(void);
};

struct cluster {
    struct event_base *base;
    struct kube_config *config;
    struct kube_client *client;
    struct kube_writer *writer;
    struct kube_events *events;
    struct store *store;
    struct kube_watch *watch; /* NULL until cluster_watch */
    const char *namespace;
    const char *pod_name, *pod_uid; /* for owner references; "" outside a Pod */
    int64_t grace_s;                /* terminationGracePeriodSeconds of our Pod */
    bool has_grace;
    const char *identity;   /* unique to this process, for Leases */
    struct kube_pods peers; /* the Pods with pod_labels, when this one started */
    bool has_peers;         /* false: the list failed, or we do not run in a Pod */
};

/*
 * Connects and reads our own Pod, running the loop meanwhile. Retries as long as the API server is
 * unreachable, and for two minutes while it refuses both the Pod and the IPAddressPools. Goes
 * without the Pod when only the Pod is refused (403) or missing (404). When it returns -errno, the
 * error has been logged in MetalLB's words ("unable to get own pod for owner references").
 */
NODISCARD int cluster_open(struct cluster *ret, struct event_base *base,
                           const struct cluster_options *options);
void cluster_close(struct cluster *c);

/* Starts the watch. The caller sets `selections`, `changed`, `synced` and `arg` in `options`. */
void cluster_watch(struct cluster *c, struct kube_watch_options options);
