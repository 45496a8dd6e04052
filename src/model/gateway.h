/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the Gateway for which a Gateway API implementation created a Service. */
#pragma once

#include "model/object.h"

struct gateway_name {
    const char *namespace, *name; /* borrowed from the Service; `name` NULL: no Gateway */
};

struct gateway_name gateway_of_service(const struct meta *service);

/*
 * Anyone who may create a Service can set its labels. So a Service counts for a Gateway of another
 * namespace only in the namespace of Envoy Gateway itself. That is the one with its Service
 * ENVOY_SERVICE: of several the default namespace or else the oldest, without any the default.
 */
#define ENVOY_SERVICE "envoy-gateway"
const char *gateway_envoy_namespace(struct object_list services); /* borrowed from the Service */
