/* SPDX-License-Identifier: Apache-2.0 */
/* Relates the results of a hop test to the objects: endpoints become Pods on their nodes. */
#pragma once

#include "diagnose/plan_steps.h"

const struct endpoint *plan_endpoint_with(struct object_list slices, struct ip ip); /* or NULL */
const char *plan_endpoint_pod(struct object_list slices, struct ip ip); /* its name, "" or NULL */
/* "Pod web-7c9 on fir (198.18.2.7:8080)" */
const char *plan_endpoint_name(struct object_list slices, struct ip ip, uint16_t port,
                               struct arena *a);
/* Puts such names into the finding, and adds the Pods that a lossy node never reached. */
void plan_hops_name(struct finding *f, const struct decide_service *s, struct arena *a);
void plan_explain_hops(struct plan_steps *h, const struct finding *f,
                       const struct decide_service *s);

/* Suspects the hand-written endpoints outside the cluster that may explain the finding. A host that
 * does not respond to ARP or NDP looks like a node that drops or rejects the packets. */
void plan_suspect_external(struct plan_steps *h, const struct finding *f,
                           const struct decide_service *s);

/* A port of a Pod that may be probed directly. */
struct pod_port {
    struct ip ip;
    uint16_t port, service_port;
    const char *node;
    bool may_refuse; /* the Pod is not ready */
};

/*
 * The TCP ports of the ready endpoints of one IP family, with those that fail in `f` first. Anybody
 * can write an EndpointSlice, so the IP must belong to a Pod that the Service selects, and the port
 * must be its targetPort. `pods` is the JSON array of those Pods.
 */
size_t plan_pod_ports(struct pod_port *ret, size_t max, const struct decide_service *s,
                      const json_t *pods, const struct finding *f);
