/* SPDX-License-Identifier: Apache-2.0 */
#include "model/gateway.h"

#include "base/text.h"

#include <string.h>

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

bool gateway_is_envoy_service(const char *name)
{
    static const char end[] = "envoy-gateway";
    size_t len = strlen(name);

    return len >= strlen(end) && str_eq(name + len - strlen(end), end);
}

struct string_list gateway_envoy_namespaces(struct object_list services, struct arena *a)
{
    struct string_list all = {.count = 1};
    size_t room = 1;

    for (size_t i = 0; i < services.count; i++)
        room += gateway_is_envoy_service(services.items[i]->meta.name) ? 1 : 0;
    all.items = arena_calloc(a, room, sizeof(*all.items));
    all.items[0] = ENVOY_NAMESPACE;
    for (size_t i = 0; i < services.count; i++) {
        if (gateway_is_envoy_service(services.items[i]->meta.name))
            all.items[all.count++] = arena_strdup(a, services.items[i]->meta.namespace);
    }
    return all;
}
