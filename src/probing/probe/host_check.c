/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/host_check.h"

#include "base/text.h"

#include <stdlib.h>

/* --- interfaces and addresses --- */

struct viewing {
    struct host_view *view;
    struct map by_index; /* struct interface */
};

static void add_interface(const struct interface *iface, void *arg)
{
    struct viewing *v = arg;
    struct interface *copy = arena_memdup(v->view->arena, iface, sizeof(*iface));

    (void)map_put_str(&v->view->interfaces, copy->name, copy); /* both keys are unique */
    (void)map_put(&v->by_index, &copy->ifindex, sizeof(copy->ifindex), copy);
}

static void add_address(const struct host_address *address, void *arg)
{
    struct viewing *v = arg;
    struct interface *iface = map_find(&v->by_index, &address->ifindex, sizeof(address->ifindex));
    const struct ip_key key = ip_key(address->ip);

    if (iface != NULL) /* of several interfaces with the address, the last one is named */
        (void)map_put(&v->view->addresses, arena_memdup(v->view->arena, &key, sizeof(key)),
                      sizeof(key), iface->name);
}

void host_view_init(struct host_view *v, const struct interfaces *interfaces)
{
    struct viewing viewing = {.view = v};

    *v = (struct host_view){.arena = arena_new()};
    interfaces_each(interfaces, add_interface, &viewing);
    interfaces_each_host_address(interfaces, add_address, &viewing);
    map_done(&viewing.by_index);
}

void host_view_done(struct host_view *v)
{
    map_done(&v->interfaces);
    map_done(&v->addresses);
    v->arena = arena_free(v->arena);
}

const char *host_view_find(const struct host_view *v, struct ip ip)
{
    const struct ip_key key = ip_key(ip);

    return map_find(&v->addresses, &key, sizeof(key));
}

/* --- the checks: each appends its sentence if it finds a fault --- */

struct facts {
    const struct host_needs *needs;
    const struct host_view *view;
    const struct host_limits *limits;
};

static enum host_effect check_name(struct text *t, const struct facts *f)
{
    if (f->needs->own.family == IP_NONE || host_view_find(f->view, f->needs->own) != NULL)
        return HOST_FINE;
    text_printf(t,
                "the node %s is listed with the address %s, which this host does not have; correct "
                "the list of nodes, or the host's name or address",
                f->needs->node, ip_format(f->needs->own).s);
    return HOST_UNFIT;
}

static const char *why_unusable(const struct interface *i)
{
    if (i == NULL)
        return "does not exist";
    if (i->master != 0)
        return "is a member of a bridge, bond or VRF";
    if (!i->ethernet)
        return "is not an Ethernet interface";
    return i->up && i->carrier ? NULL : "is down";
}

/* The election knows of missing interfaces by itself: announce/node_report.h. */
static enum host_effect check_interfaces(struct text *t, const struct facts *f)
{
    const struct string_list *names = &f->needs->interfaces;

    for (size_t i = 0; i < names->count; i++) {
        const char *why = why_unusable(map_find_str(&f->view->interfaces, names->items[i]));

        if (why == NULL)
            return HOST_FINE;
        text_printf(t, "%s%s %s", i > 0 ? ", " : "the interface ", names->items[i], why);
    }
    if (names->count == 0)
        return HOST_FINE;
    text_printf(t, ", so this node cannot answer for %s; name an interface of each node, or none",
                ip_format(f->needs->address).s);
    return HOST_NOTED;
}

static enum host_effect check_address(struct text *t, const struct facts *f)
{
    const char *interface = host_view_find(f->view, f->needs->address);
    const struct ip_text ip = ip_format(f->needs->address);

    if (interface == NULL)
        return HOST_FINE;
    text_printf(t,
                "%s is on the interface %s, so this host answers for it even when it should not; "
                "end the program that put it there, then run `ip address flush to %s`",
                ip.s, interface, ip.s);
    return f->needs->is_layer2 ? HOST_LAST_RESORT : HOST_NOTED; /* routers follow the routes */
}

static enum host_effect check_rules(struct text *t, const struct facts *f)
{
    if (f->limits->rules == NULL)
        return HOST_FINE;
    text_add(t, f->limits->rules);
    return HOST_UNFIT;
}

static enum host_effect check_forwarding(struct text *t, const struct facts *f)
{
    if (!f->needs->has_remote || f->limits->forwarding == NULL)
        return HOST_FINE;
    text_printf(t, "connections cannot be forwarded to other hosts%s: %s",
                f->needs->has_local ? ", so the server on this node gets all of them" : "",
                f->limits->forwarding);
    return f->needs->has_local ? HOST_LOCAL_ONLY : HOST_UNFIT;
}

enum host_effect host_check(const struct host_needs *needs, const struct host_view *view,
                            const struct host_kernel *kernel, host_fault_fn fn, void *arg)
{
    static enum host_effect (*const checks[])(struct text *t, const struct facts *f) = {
        check_name, check_interfaces, check_address, check_rules, check_forwarding};
    const struct facts f = {needs, view,
                            needs->address.family == IP_V4 ? &kernel->v4 : &kernel->v6};
    enum host_effect worst = HOST_FINE;

    for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
        CLEANUP(text_done) struct text t = {0};
        enum host_effect effect = checks[i](&t, &f);

        if (effect != HOST_FINE)
            fn(arg, effect, text_str(&t));
        worst = effect > worst ? effect : worst;
    }
    return worst;
}
