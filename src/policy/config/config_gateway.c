/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the addresses that Gateways request for their generated Services. */
#include "config/config_int.h"
#include "model/gateway.h"

/* The first address of each family; the others are reported. */
static void add_address(struct subject *s, struct gateway_request *g,
                        const struct gateway_address *a)
{
    struct ip ip;

    if (!str_eq(a->type, "IPAddress"))
        return; /* a host name, or the name of an address at a cloud provider */
    if (!ip_parse(&ip, a->value)) {
        subject_warn(s, "spec.addresses has %s, which is not an IP address",
                     config_quote(s->b, a->value));
        return;
    }
    for (size_t i = 0; i < g->ip_count; i++) {
        if (g->ips[i].family != ip.family)
            continue;
        subject_warn(s,
                     "spec.addresses has %s and %s: a Service has one address of each family, and "
                     "gets the first",
                     ip_format(g->ips[i]).s, ip_format(ip).s);
        return;
    }
    g->ips[g->ip_count++] = ip;
}

void config_add_gateways(struct builder *b)
{
    const struct object_list *all = &b->in.gateways;
    struct gateway_request *requests = arena_calloc(b->arena, all->count, sizeof(*requests));

    b->snap->gateways = requests;
    b->snap->envoy_namespaces = gateway_envoy_namespaces(b->in.services, b->arena);
    for (size_t i = 0; i < all->count; i++) {
        const struct object *o = all->items[i];
        struct subject s = {.b = b, .o = o, .wrapper = ""};
        struct gateway_request *g = &requests[b->snap->gateway_count];

        for (size_t k = 0; k < o->gateway.address_count; k++)
            add_address(&s, g, &o->gateway.addresses[k]);
        if (g->ip_count == 0)
            continue;
        g->namespace = arena_strdup(b->arena, o->meta.namespace);
        g->name = arena_strdup(b->arena, o->meta.name);
        b->snap->gateway_count++;
    }
}
