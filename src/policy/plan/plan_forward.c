/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_forward.h"

#include "base/excerpt.h"
#include "model/endpoint.h"
#include "model/source_ranges.h"

/* --- ports --- */

static bool has_namesake(const struct service_port *all, size_t count,
                         const struct service_port *port)
{
    size_t found = 0;

    for (size_t i = 0; i < count && found < 2; i++)
        found += str_eq(all[i].name, port->name) && str_eq(all[i].protocol, port->protocol);
    return found > 1;
}

/* The API server demands unique names, but files can have several ports without one. */
uint16_t plan_forward_port(const struct endpoint_slice *slice, const struct service *s,
                           const struct service_port *port)
{
    if (slice->port_count > 0 && !has_namesake(s->ports, s->port_count, port) &&
        !has_namesake(slice->ports, slice->port_count, port))
        return slice_find_port(slice, port);
    return port->target != 0 ? port->target : port->port;
}

static bool lacks_port_in(enum ip_family family, struct object_list slices, const struct service *s,
                          const struct service_port *port)
{
    bool has_endpoint = false;

    for (size_t i = 0; i < slices.count; i++) {
        const struct object_list one = {&slices.items[i], 1};

        if (endpoint_find_on(one, NULL, family, endpoint_counts) == NULL)
            continue;
        if (plan_forward_port(&slices.items[i]->slice, s, port) != 0)
            return false;
        has_endpoint = true;
    }
    return has_endpoint;
}

bool plan_forward_lacks_port(struct object_list slices, const struct service *s,
                             const struct service_port *port)
{
    return lacks_port_in(IP_V4, slices, s, port) || lacks_port_in(IP_V6, slices, s, port);
}

static void warn_about_ports(const struct object *o, struct object_list slices,
                             struct fault_list *warnings)
{
    for (size_t i = 0; i < o->service.port_count; i++) {
        const struct service_port *port = &o->service.ports[i];

        if (plan_forward_lacks_port(slices, &o->service, port))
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
                      p->forward != FORWARD_NO ? ", so no client may connect" : "");
    }
}

static bool may_have_ranges(const struct object *o)
{
    return o->service.source_ranges.count > 0 ||
           !str_empty(label_find(&o->meta.annotations, ANNOTATION_SOURCE_RANGES));
}

static const struct object *with_enforced_ranges(struct plan *p, const struct object *o)
{
    struct object *copy = arena_memdup(p->arena, o, object_size(o->kind));

    copy->service.source_ranges =
        p->forward != FORWARD_NO ? source_ranges_declared(o, p->arena) : (struct string_list){0};
    return copy;
}

/* --- fields without their usual effect --- */

static bool has_no_ip(const struct endpoint *e)
{
    return !endpoint_ip(&(struct ip){0}, e);
}

static void warn_about_slice(const struct object *o, const struct object *slice,
                             struct fault_list *warnings)
{
    const char *name = slice->meta.name;

    if (endpoint_find((struct object_list){&slice, 1}, has_no_ip) != NULL)
        fault_add(warnings, o,
                  "an endpoint of EndpointSlice %s is not used, because its first address is not "
                  "an IP; write the IP",
                  name);
    if (slice->slice.has_hints)
        fault_add(warnings, o, "the hints of EndpointSlice %s have no effect; remove them", name);
    if (slice->slice.port_count == 0 && o->service.target_names.count > 0)
        fault_add(warnings, o,
                  "a targetPort that is a name has no effect, because EndpointSlice %s has no "
                  "ports; list them there, or write a number",
                  name);
}

static void warn_about_fields(const struct plan *p, const struct object *o,
                              struct fault_list *warnings)
{
    const struct service *s = &o->service;
    /* A health check needs the policy Local for the election. */
    const bool wants_local = str_eq(s->external_traffic_policy, "Local") &&
                             label_find(&o->meta.annotations, ANNOTATION_PROBE) == NULL;
    const struct {
        bool applies;
        const char *text;
    } all[] = {
        {s->external_ips.count > 0,
         "spec.externalIPs is not forwarded; request these IPs from a pool instead"},
        {s->has_node_ports, "nodePort is not forwarded; connect to the IP of the Service instead"},
        {s->has_distribution,
         "spec.trafficDistribution has no effect; to use only local endpoints, pass --forward=local"},
        {service_has_affinity(s),
         "spec.sessionAffinity keeps a client on its endpoint only while the set of ready endpoints "
         "stays the same, and has no timeout; it can be removed"},
        {wants_local && p->forward == FORWARD_ALL,
         "externalTrafficPolicy: Local only selects the announcing node, and connections go to all "
         "endpoints; to keep them on that node, pass --forward=local"},
        {label_find(&o->meta.labels, LABEL_PROXY_NAME) != NULL,
         "label " LABEL_PROXY_NAME " has no effect; to leave the Service to another program, set "
         "spec.loadBalancerClass"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if (all[i].applies)
            fault_add(warnings, o, "%s", all[i].text);
    }
    for (size_t i = 0; i < s->port_count; i++) {
        if (str_eq(s->ports[i].protocol, "SCTP"))
            fault_add(warnings, o,
                      "port %u/SCTP is not forwarded; to serve it, assign the IP to the server's "
                      "loopback interface",
                      s->ports[i].port);
    }
}

/* --- the plan --- */

void plan_forward_warn(const struct plan *p, const struct object *service,
                       struct fault_list *warnings)
{
    struct object_list slices;

    if (p->forward == FORWARD_NO) {
        if (may_have_ranges(service))
            fault_add(warnings, service,
                      "%s has no effect without --forward, so any client may connect; pass that "
                      "option, or use a firewall",
                      ranges_field(service));
        return;
    }
    if (may_have_ranges(service))
        check_ranges(p, service, warnings);
    slices = store_slices(p->store, service->meta.namespace, service->meta.name);
    warn_about_ports(service, slices, warnings);
    warn_about_fields(p, service, warnings);
    for (size_t i = 0; i < slices.count; i++)
        warn_about_slice(service, slices.items[i], warnings);
}

/* An invalid range is an error for the commands. `steellb run` must not reject the files for it,
 * because the previous ones may admit everybody. The API server checks the ranges of a cluster. */
void plan_forward_check(struct plan *p, bool is_for_run)
{
    for (size_t i = 0; i < p->count && !p->is_cluster; i++) {
        const struct object *o = p->allocations[i].service;

        if (is_for_run) {
            plan_forward_warn(p, o, &p->warnings);
            if (may_have_ranges(o))
                p->allocations[i].service = with_enforced_ranges(p, o);
            continue;
        }
        if (may_have_ranges(o))
            check_ranges(p, o, &p->faults);
        if (o->service.selector.count == 0)
            warn_about_ports(o, store_slices(p->store, o->meta.namespace, o->meta.name),
                             &p->warnings);
    }
}
