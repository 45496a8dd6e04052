/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/shadow_sources.h"

#include "base/mem.h"

struct search {
    const struct interfaces *all;
    struct host_address wanted; /* the index 0 matches any interface */
    uint32_t candidate, found;
};

static void check_interface(const struct interface *i, void *arg)
{
    struct search *s = arg;

    if (i->ifindex == s->candidate && i->up)
        s->found = i->ifindex;
}

/* Looks for the address on an interface that is up. It need not be `usable`, because a deprecated
 * address keeps its conntrack entries. */
static void check_address(const struct host_address *a, void *arg)
{
    struct search *s = arg;

    if (!ip_eq(a->ip, s->wanted.ip) || (s->wanted.ifindex != 0 && s->wanted.ifindex != a->ifindex))
        return;
    s->candidate = a->ifindex;
    interfaces_each(s->all, check_interface, s);
}

/* Returns the index of the interface, or 0. */
static uint32_t find(const struct interfaces *all, struct host_address wanted)
{
    struct search s = {.all = all, .wanted = wanted};

    interfaces_each_host_address(all, check_address, &s);
    return s.found;
}

void shadow_sources_add(struct shadow_sources *s, const struct interfaces *all, struct ip ip)
{
    struct host_address a = {.ip = ip};

    for (size_t i = 0; i < s->count; i++) {
        if (ip_eq(s->items[i].ip, ip))
            return;
    }
    a.ifindex = find(all, a);
    if (a.ifindex == 0)
        return;
    s->items = array_grow(s->items, &s->cap, s->count + 1, sizeof(a));
    s->items[s->count++] = a;
}

bool shadow_sources_take_lost(struct shadow_sources *s, const struct interfaces *all,
                              struct ip *ret)
{
    for (size_t i = 0; i < s->count; i++) {
        if (find(all, s->items[i]) != 0)
            continue;
        *ret = s->items[i].ip;
        s->items[i] = s->items[--s->count];
        return true;
    }
    return false;
}
