/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_interfaces.h"

#include "base/mem.h"
#include "net/routes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { FAKE_MAX = 64 };

struct fake_interface {
    struct interface iface;
    struct host_address addresses[FAKE_MAX];
    size_t address_count;
};

/* Global, since the functions get no argument from the test. */
static struct {
    struct fake_interface interfaces[FAKE_MAX];
    size_t count;
    uint64_t generation;
    interfaces_fn changed;
    void *changed_arg;
    routes_fn routes_changed;
    void *routes_arg;
    uint32_t unrouted;
    struct ip gateway;
    uint32_t gateway_ifindex;
    struct ip unresolved;
    unsigned unresolved_count;
    struct ip neighbour;
    unsigned neighbour_count;
} host;

void fake_interfaces_reset(void)
{
    memset(&host, 0, sizeof(host));
}

/* --- interfaces --- */

static size_t interface_at(const char *name)
{
    size_t i = 0;

    while (i < host.count && strcmp(host.interfaces[i].iface.name, name) != 0)
        i++;
    assert_true(i < host.count);
    return i;
}

struct interface *fake_interface(const char *name)
{
    return &host.interfaces[interface_at(name)].iface;
}

void fake_interface_put(const char *name, uint32_t ifindex, const char *addresses)
{
    struct fake_interface *l = &host.interfaces[host.count++];
    CLEANUP(xfreep) char *copy = xstrdup(addresses);
    char *rest = addresses[0] != '\0' ? copy : NULL, *w;

    assert_true(host.count <= FAKE_MAX);
    *l = (struct fake_interface){0};
    l->iface = (struct interface){
        .ifindex = ifindex,
        .generation = ++host.generation,
        .mac = {2, 0, 0, 0, 0, (uint8_t)ifindex},
        .ethernet = true,
        .up = true,
        .carrier = true,
        .broadcast = true,
    };
    snprintf(l->iface.name, sizeof(l->iface.name), "%s", name);
    while ((w = strsep(&rest, " ")) != NULL) {
        struct host_address *a = &l->addresses[l->address_count++];
        size_t len = strcspn(w, "/");

        assert_true(w[len] == '/');
        w[len] = '\0';
        assert_true(ip_parse(&a->ip, w));
        a->prefix_len = (uint8_t)strtoul(w + len + 1, NULL, 10);
        a->ifindex = ifindex;
        if (ip_is_link_local(a->ip))
            l->iface.link_local = a->ip;
    }
}

void fake_interface_del(const char *name)
{
    size_t at = interface_at(name);

    host.interfaces[at] = host.interfaces[--host.count];
}

int interfaces_new(struct interfaces **ret, struct event_base *base, interfaces_fn fn, void *arg,
                   struct err *err)
{
    (void)base;
    (void)err;
    host.changed = fn;
    host.changed_arg = arg;
    *ret = NULL;
    return 0;
}

struct interfaces *interfaces_free(struct interfaces *l)
{
    (void)l;
    return NULL;
}

void fake_interfaces_changed(void)
{
    host.changed(host.changed_arg);
}

void interfaces_each(const struct interfaces *l, interface_fn fn, void *arg)
{
    (void)l;
    for (size_t i = 0; i < host.count; i++)
        fn(&host.interfaces[i].iface, arg);
}

void interfaces_each_network(const struct interfaces *l, uint32_t ifindex, interface_network_fn fn,
                             void *arg)
{
    (void)l;
    for (size_t i = 0; i < host.count; i++) {
        const struct fake_interface *f = &host.interfaces[i];

        for (size_t k = 0; f->iface.ifindex == ifindex && k < f->address_count; k++) {
            struct ip ip = f->addresses[k].ip;

            if (f->addresses[k].prefix_len < ip_bits(ip.family) && !ip_is_link_local(ip))
                fn(prefix_of(ip, f->addresses[k].prefix_len), arg);
        }
    }
}

void interfaces_each_host_address(const struct interfaces *l, host_address_fn fn, void *arg)
{
    (void)l;
    for (size_t i = 0; i < host.count; i++) {
        for (size_t k = 0; k < host.interfaces[i].address_count; k++) {
            struct host_address a = host.interfaces[i].addresses[k];

            a.usable = host.interfaces[i].iface.up;
            fn(&a, arg);
        }
    }
}

/* --- routes: to the networks of the interfaces that are up --- */

int routes_new(struct routes **ret, struct event_base *base, routes_fn fn, void *arg,
               struct err *err)
{
    (void)base;
    (void)err;
    host.routes_changed = fn;
    host.routes_arg = arg;
    *ret = xcalloc(1, 1);
    return 0;
}

struct routes *routes_free(struct routes *r)
{
    free(r);
    return NULL;
}

static bool is_in_device(const struct interface *l, uint32_t device)
{
    bool in_vrf = l->master != 0;

    return device == 0 ? !in_vrf && !l->vrf : l->master == device || l->ifindex == device;
}

void fake_gateway_put(struct ip gateway)
{
    host.gateway = gateway;
}

void fake_default_route_put(struct ip gateway, uint32_t ifindex)
{
    host.gateway = gateway;
    host.gateway_ifindex = ifindex;
    if (host.routes_changed != NULL)
        host.routes_changed(host.routes_arg);
}

bool routes_ask(struct routes *r, const struct route_question *q, struct route_reply *ret)
{
    uint8_t best = 0;

    (void)r;
    if (q->to.family == host.gateway.family && ip_eq(q->to, routes_far_address(q->to.family))) {
        *ret = (struct route_reply){.ifindex = q->device != 0 ? q->device : host.gateway_ifindex,
                                    .gateway = host.gateway};
        return true;
    }
    for (size_t i = 0; i < host.count; i++) {
        const struct fake_interface *l = &host.interfaces[i];

        if (!l->iface.up || !is_in_device(&l->iface, q->device) ||
            l->iface.ifindex == host.unrouted)
            continue;
        for (size_t k = 0; k < l->address_count; k++) {
            const struct host_address *a = &l->addresses[k];

            if (a->prefix_len <= best || !prefix_contains(prefix_of(a->ip, a->prefix_len), q->to))
                continue;
            best = a->prefix_len;
            *ret = (struct route_reply){.ifindex = a->ifindex, .source = a->ip, .on_link = true};
        }
    }
    return best > 0;
}

void fake_unresolved_set(struct ip ip, unsigned count)
{
    host.unresolved = ip;
    host.unresolved_count = count;
}

void routes_each_unresolved(struct routes *r, uint32_t ifindex, neighbour_fn fn, void *arg)
{
    (void)r, (void)ifindex;
    for (unsigned i = 0; i < host.unresolved_count; i++)
        fn(arg, host.unresolved, 0);
}

void fake_neighbours_set(struct ip first, unsigned count)
{
    host.neighbour = first;
    host.neighbour_count = count;
}

void routes_each_neighbour(struct routes *r, uint32_t ifindex, enum ip_family family,
                           neighbour_fn fn, void *arg)
{
    struct ip ip = host.neighbour;

    (void)r, (void)ifindex;
    for (unsigned i = 0; ip.family == family && i < host.neighbour_count; i++, ip.lo++)
        fn(arg, ip, 0);
}

void routes_each_gateway(enum ip_family family, gateway_fn fn, void *arg)
{
    (void)family, (void)fn, (void)arg; /* routes_ask finds the only one */
}

void fake_route_del(uint32_t ifindex)
{
    host.unrouted = ifindex;
    host.routes_changed(host.routes_arg);
}
