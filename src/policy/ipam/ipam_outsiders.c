/* SPDX-License-Identifier: Apache-2.0 */
#include "ipam/ipam_outsiders.h"

#include "ipam/ipam.h"
#include "model/gateway.h"

void outsider_each(const struct object *service, const char *lb_class, outsider_fn fn, void *arg)
{
    const struct service *s = &service->service;
    struct outsider o = {.service = service};

    for (size_t i = 0; i < s->external_ips.count; i++) {
        if (ip_parse(&o.ip, s->external_ips.items[i]))
            fn(arg, &o);
    }
    if (!str_eq(s->type, "LoadBalancer") || ipam_class_is_ours(s, lb_class))
        return;
    o.is_in_status = true;
    for (size_t i = 0; i < s->ingress_count; i++) {
        if (ip_parse(&o.ip, s->ingress[i].ip))
            fn(arg, &o);
    }
}

static const char *remedy_of(const struct outsider *o)
{
    if (o->is_in_status && str_eq(o->service->service.load_balancer_class, NGINX_GATEWAY_CLASS))
        return NGINX_GATEWAY_REMEDY;
    if (o->is_in_status)
        return "take it out of the pool, or create the Service with SteelLB's loadBalancerClass";
    return str_eq(o->service->service.type, "LoadBalancer")
               ? "request it with the annotation metallb.io/" ANNOTATION_IPS " instead"
               : "take it out of the pool";
}

void outsider_add_text(struct text *t, const struct outsider *o, const char *pool,
                       const char *holder)
{
    text_printf(t, "%s has %s, which IPAddressPool %s ",
                o->is_in_status
                    ? "it is not announced, since it has another loadBalancerClass, but its status"
                    : "spec.externalIPs",
                ip_format(o->ip).s, pool);
    if (holder != NULL)
        text_printf(t, "gives to Service %s; on a port that both have, only one is reached",
                    holder);
    else
        text_add(t, "may give to another Service");
    text_printf(t, ": %s", remedy_of(o));
}
