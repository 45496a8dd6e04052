/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_forward.h"

#include "base/excerpt.h"
#include "model/endpoint.h"
#include "model/source_ranges.h"

/* --- ports --- */

uint16_t plan_forward_port(const struct endpoint_slice *slice, const struct service_port *port)
{
    if (slice->port_count > 0)
        return slice_find_port(slice, port);
    return port->target != 0 ? port->target : port->port;
}

static bool lacks_port_in(enum ip_family family, struct object_list slices,
                          const struct service_port *port)
{
    bool has_endpoint = false;

    for (size_t i = 0; i < slices.count; i++) {
        const struct object_list one = {&slices.items[i], 1};

        if (endpoint_find_on(one, NULL, family, endpoint_counts) == NULL)
            continue;
        if (plan_forward_port(&slices.items[i]->slice, port) != 0)
            return false;
        has_endpoint = true;
    }
    return has_endpoint;
}

bool plan_forward_lacks_port(struct object_list slices, const struct service_port *port)
{
    return lacks_port_in(IP_V4, slices, port) || lacks_port_in(IP_V6, slices, port);
}

static void warn_about_ports(const struct object *o, struct object_list slices,
                             struct fault_list *warnings)
{
    for (size_t i = 0; i < o->service.port_count; i++) {
        const struct service_port *port = &o->service.ports[i];

        if (plan_forward_lacks_port(slices, port))
            fault_add(warnings, o,
                      "port %u lacks endpoints, because their EndpointSlice lists no %s port with "
                      "the name \"%s\" and a number; add that port to the EndpointSlice",
                      port->port, port->protocol, excerpt_of(port->name).s);
    }
}

/* --- source ranges --- */

static const char *ranges_field(const struct object *o)
{
    return o->service.source_ranges.count > 0 ? "spec.loadBalancerSourceRanges"
                                              : "annotation " ANNOTATION_SOURCE_RANGES;
}

static void check_ranges(const struct plan *p, const struct object *o, struct fault_list *to)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct string_list ranges = source_ranges_declared(o, a);

    for (size_t i = 0; i < ranges.count; i++) {
        const char *text = ranges.items[i];

        if (!source_range_parse(&(struct prefix){0}, text) &&
            !unrendered_has_placeholder(p->unrendered, text))
            fault_add(to, o, "%s: \"%s\" is not a CIDR%s; write it like 192.0.2.0/24",
                      ranges_field(o), excerpt_of(text).s,
                      to == &p->warnings ? ", so no client may connect" : "");
    }
}

static bool may_have_ranges(const struct object *o)
{
    return o->service.source_ranges.count > 0 ||
           !str_empty(label_find(&o->meta.annotations, ANNOTATION_SOURCE_RANGES));
}

/* An invalid range is an error for the commands. `steellb run` must not reject the files for it,
 * because the previous ones may admit everybody. The API server checks the ranges of a cluster. */
void plan_forward_check(struct plan *p, bool is_for_run)
{
    for (size_t i = 0; i < p->count && !p->is_cluster; i++) {
        const struct object *o = p->allocations[i].service;

        if (may_have_ranges(o))
            check_ranges(p, o, is_for_run ? &p->warnings : &p->faults);
        if (o->service.selector.count == 0)
            warn_about_ports(o, store_slices(p->store, o->meta.namespace, o->meta.name),
                             &p->warnings);
    }
}
