/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the Gateway for which a Gateway API implementation created a Service. */
#pragma once

#include "model/object.h"

struct gateway_name {
    const char *namespace, *name; /* borrowed from the Service; `name` NULL: no Gateway */
};

struct gateway_name gateway_of_service(const struct meta *service);
