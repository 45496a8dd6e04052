/* SPDX-License-Identifier: Apache-2.0 */
#include "model/gateway.h"

#include "base/text.h"

/*
 * The labels that Gateway implementations put on the Services they create. GEP-1762 defines the
 * first one: Istio, NGINX Gateway Fabric 2, Cilium, Contour, kgateway and Kong's operator use it.
 * Traefik creates no Services: the one that its chart installs serves all Gateways.
 */
static const struct {
    const char *name_label;
    const char *namespace_label; /* NULL: the Gateway is in the namespace of the Service */
} labels[] = {
    /* Envoy Gateway, whose Services are in a namespace of its own */
    {"gateway.envoyproxy.io/owning-gateway-name", "gateway.envoyproxy.io/owning-gateway-namespace"},
    {"gateway.networking.k8s.io/gateway-name", NULL},
    {"io.cilium.gateway/owning-gateway", NULL},      /* earlier releases of Cilium */
    {"projectcontour.io/owning-gateway-name", NULL}, /* earlier releases of Contour */
};

struct gateway_name gateway_of_service(const struct meta *service)
{
    for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
        const char *name = label_find(&service->labels, labels[i].name_label);
        const char *namespace = labels[i].namespace_label != NULL
                                    ? label_find(&service->labels, labels[i].namespace_label)
                                    : NULL;

        if (name != NULL)
            return (struct gateway_name){namespace != NULL ? namespace : service->namespace, name};
    }
    return (struct gateway_name){0};
}

#define ENVOY_NAMESPACE "envoy-gateway-system"

const char *gateway_envoy_namespace(struct object_list services)
{
    const struct meta *oldest = NULL;

    for (size_t i = 0; i < services.count; i++) {
        const struct meta *m = &services.items[i]->meta;

        if (!str_eq(m->name, ENVOY_SERVICE))
            continue;
        if (str_eq(m->namespace, ENVOY_NAMESPACE))
            return ENVOY_NAMESPACE;
        if (oldest == NULL || m->created_ns < oldest->created_ns)
            oldest = m;
    }
    return oldest != NULL ? oldest->namespace : ENVOY_NAMESPACE;
}
