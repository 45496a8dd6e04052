/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services that use an address which was not allocated to them: in spec.externalIPs, or in the
 * status of a load balancer of another class. Proxies forward such an address, but the allocation
 * ignores it, as MetalLB's does.
 */
#pragma once

#include "base/ip.h"
#include "base/text.h"
#include "model/object.h"

struct outsider {
    const struct object *service;
    struct ip ip;
    bool is_in_status; /* else in spec.externalIPs */
};

typedef void (*outsider_fn)(void *arg, const struct outsider *o);

/* Calls `fn` for each such address of the Service. `lb_class`: --lb-class. */
void outsider_each(const struct object *service, const char *lb_class, outsider_fn fn, void *arg);

/* "spec.externalIPs has 192.0.2.240, which IPAddressPool home gives to Service default/web; ...",
 * with the remedy. `holder`: "namespace/name", or NULL if no Service has the address. */
void outsider_add_text(struct text *t, const struct outsider *o, const char *pool,
                       const char *holder);
