/* SPDX-License-Identifier: Apache-2.0 */
/* Serves GET /metrics, and the groups of metrics that are common to several commands. */
#pragma once

#include <event2/event.h>

#include "base/metrics.h"
#include "http/tls_identity.h"
#include "kube/kube_client.h"
#include "kube/kube_cluster.h"

struct metrics_server;

struct metrics_server_options {
    struct event_base *base;
    const char *address;                /* "": all addresses */
    uint16_t port;                      /* 0: no server, *ret is NULL */
    const struct metric_group *sources; /* copied */
    size_t source_count;
    const struct tls_identity_options *tls; /* NULL: plain HTTP */
    struct kube_client *client; /* for checking the clients' tokens; must outlive the server.
                                   NULL: no authentication */
};

NODISCARD int metrics_server_new(struct metrics_server **ret,
                                 const struct metrics_server_options *options, struct err *err);
struct metrics_server *metrics_server_free(struct metrics_server *s);

/* steellb_loop_busy_seconds: how long the event loop was busy between two polls. */
struct metric_group loop_metrics_group(void);

/* process_*: CPU time, memory and descriptors of this process, with the names of Prometheus' client
 * libraries, so that generic dashboards work. */
struct metric_group process_metrics_group(void);

/* metallb_k8s_client_*, as in MetalLB: processed changes of objects, and the state of the
 * configuration. */
struct config_facts {
    uint64_t updates; /* processed changes of objects */
    uint64_t errors;  /* those that failed */
    bool is_loaded;   /* a configuration was loaded at least once */
    bool is_stale;    /* the latest configuration failed to load */
};

struct config_metrics {
    void (*read)(const void *arg, struct config_facts *ret);
    const void *arg;
};

struct metric_group config_metrics_group(const struct config_metrics *owner);

/* steellb_kube_*: the connection to the API server and its watches; steellb_build_info. */
struct metric_group cluster_metrics_group(const struct cluster *owner);
struct metric_group build_metrics_group(void);

/* Number of changes received by watches, counted as in MetalLB: without the status objects that the
 * process itself writes. */
uint64_t cluster_updates(const struct cluster *c);
uint64_t cluster_undecodable(const struct cluster *c);
