/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the Gateway for which a Gateway API implementation created a Service. */
#pragma once

#include "model/object.h"

struct gateway_name {
    const char *namespace, *name; /* borrowed from the Service; `name` NULL: no Gateway */
};

struct gateway_name gateway_of_service(const struct meta *service);

/* Since 2.7, NGINX Gateway Fabric gives this loadBalancerClass to the Service of a Gateway with
 * spec.addresses, and writes those into its status. Nothing announces them. */
#define NGINX_GATEWAY_CLASS "gateway.nginx.org/nginx-gateway-controller"
#define NGINX_GATEWAY_REMEDY                                                                       \
    "remove spec.addresses from the Gateway and request the address with the annotation "          \
    "metallb.io/" ANNOTATION_IPS                                                                   \
    " in its spec.infrastructure.annotations; then delete the Service, which is created again"

/*
 * Only Envoy Gateway makes a Service for a Gateway of another namespace, in the namespace of its
 * controller. A cluster may have several controllers. They are found by their own Service, whose
 * name ends in "envoy-gateway"; the default namespace always counts.
 */
bool gateway_is_envoy_service(const char *name);
struct string_list gateway_envoy_namespaces(struct object_list services, struct arena *a);
