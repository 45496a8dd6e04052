/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The next hop of a family is the local address of the connection, if that is of the family; else
 * an address of the interface that has it. For IPv6, a link-local address is added if the peer is
 * on the same link (RFC 2545 section 3). A link-local address alone, sent twice, is for unnumbered
 * peers only: routers other than FRR and BIRD reject it.
 */
#include "bgp/bgp_next_hop.h"

/* The local end of a session. */
struct place {
    const struct bgp_ends *ends;
    const struct bgp_local_address *addresses;
    size_t count;
    uint32_t ifindex;     /* the interface with the local address; 0: none */
    bool on_link;         /* the peer is in a network of that interface */
    struct ip link_local; /* to add; IP_NONE: none */
};

/* --- kinds of addresses --- */

static bool is_v4_loopback(struct ip a)
{
    return a.family == IP_V4 && ip_to_v4(a) >> 24 == 127;
}

/* 169.254/16 (RFC 3927) */
static bool is_v4_link_local(struct ip a)
{
    return a.family == IP_V4 && ip_to_v4(a) >> 16 == 0xa9fe;
}

/* Not link-local, loopback, unspecified or multicast. Unique local addresses count. */
static bool is_v6_global(struct ip a)
{
    return a.family == IP_V6 && !ip_is_link_local(a) && a.hi >> 56 != 0xff &&
           !(a.hi == 0 && a.lo <= 1);
}

static bool reaches(const struct bgp_local_address *a, struct ip peer)
{
    struct ip base = a->peer.family != IP_NONE ? a->peer : a->ip;

    return a->usable && base.family == peer.family &&
           prefix_contains(prefix_of(base, a->prefix_len), peer);
}

/* --- the interface of the local end --- */

/* Several interfaces may have the address, as loopback does. Prefer the one in the peer's
 * network. */
static uint32_t find_owner(const struct bgp_ends *ends, const struct bgp_local_address *addresses,
                           size_t count)
{
    uint32_t found = 0;

    if (ends->ifindex != 0)
        return ends->ifindex;
    for (size_t i = 0; i < count; i++) {
        if (!ip_eq(addresses[i].ip, ends->local))
            continue;
        if (reaches(&addresses[i], ends->remote))
            return addresses[i].ifindex;
        if (found == 0)
            found = addresses[i].ifindex;
    }
    return found;
}

static bool is_here(const struct place *p, const struct bgp_local_address *a)
{
    return a->usable && a->ifindex == p->ifindex;
}

static bool shares_link(const struct place *p)
{
    if (p->ends->unnumbered || ip_is_link_local(p->ends->remote))
        return true;
    for (size_t i = 0; i < p->count; i++) {
        if (is_here(p, &p->addresses[i]) && reaches(&p->addresses[i], p->ends->remote))
            return true;
    }
    return false;
}

/* The lowest one: the kernel's order of IPv6 addresses changes. */
static struct ip find_link_local(const struct place *p)
{
    struct ip found = {0};

    if (ip_is_link_local(p->ends->local))
        return p->ends->local;
    for (size_t i = 0; i < p->count; i++) {
        struct ip a = p->addresses[i].ip;

        if (is_here(p, &p->addresses[i]) && ip_is_link_local(a) &&
            (found.family == IP_NONE || ip_cmp(a, found) < 0))
            found = a;
    }
    return found;
}

/* The address of the Node object, if the interface has it; else the lowest, which puts unique local
 * addresses last. Never a temporary address, which expires. */
static struct ip find_v6_global(const struct place *p)
{
    struct ip found = {0};

    for (size_t i = 0; i < p->count; i++) {
        struct ip a = p->addresses[i].ip;

        if (!is_here(p, &p->addresses[i]) || !is_v6_global(a) || p->addresses[i].temporary)
            continue;
        if (ip_eq(a, p->ends->node_v6))
            return a;
        if (found.family == IP_NONE || ip_cmp(a, found) < 0)
            found = a;
    }
    return found;
}

/* The first one: the kernel lists primary addresses before secondary ones. A link-local address
 * (169.254/16) only if there is no other, since distant routers cannot resolve it. */
static struct ip find_v4(const struct place *p)
{
    struct ip link_local = {0};

    for (size_t i = 0; i < p->count; i++) {
        struct ip a = p->addresses[i].ip;

        if (!is_here(p, &p->addresses[i]) || a.family != IP_V4 || is_v4_loopback(a))
            continue;
        if (!is_v4_link_local(a))
            return a;
        if (link_local.family == IP_NONE)
            link_local = a;
    }
    return link_local;
}

/* The address of the Node object, unless this host has it in an unusable state. */
static struct ip find_node_v6(const struct place *p)
{
    bool known = false, usable = false;

    for (size_t i = 0; i < p->count; i++) {
        if (!ip_eq(p->addresses[i].ip, p->ends->node_v6))
            continue;
        known = true;
        usable = usable || p->addresses[i].usable;
    }
    return is_v6_global(p->ends->node_v6) && (usable || !known) ? p->ends->node_v6 : (struct ip){0};
}

/* --- the next hops --- */

static struct bgp_next_hop next_hop_v4(struct ip a)
{
    struct bgp_next_hop h = {0};
    struct wr w = wr_to(h.bytes, sizeof(h.bytes));

    wr_u32(&w, ip_to_v4(a));
    h.len = (uint8_t)w.len;
    return h;
}

/* 32 bytes with a link-local address, else 16. */
static struct bgp_next_hop next_hop_v6(struct ip a, struct ip link_local)
{
    struct bgp_next_hop h = {.len = 16};

    ip_to_v6(a, h.bytes);
    if (link_local.family == IP_NONE)
        return h;
    ip_to_v6(link_local, h.bytes + 16);
    h.len = 32;
    return h;
}

static const char *choose_v6(const struct place *p, struct bgp_next_hop *ret)
{
    struct ip local = p->ends->local;
    struct ip chosen = is_v6_global(local) ? local : find_v6_global(p);

    if (chosen.family == IP_NONE && !ip_is_link_local(local))
        chosen = find_node_v6(p);
    if (chosen.family == IP_NONE && p->ends->unnumbered)
        chosen = p->link_local;
    if (chosen.family == IP_NONE)
        return "neither the interface of the session nor the Node has a global IPv6 address";
    *ret = next_hop_v6(chosen, p->link_local);
    return NULL;
}

/*
 * An IPv6 next hop, if agreed (RFC 8950), goes before an IPv4 address of the interface: the peer
 * may have no route to the latter.
 */
static const char *choose_v4(const struct place *p, struct bgp_next_hop *ret)
{
    struct ip chosen = p->ends->local;

    if (chosen.family == IP_V6 && p->ends->v4_over_v6)
        return choose_v6(p, ret);
    if (ip_is_link_local(chosen))
        return "the peer does not support IPv6 next hops for IPv4 (RFC 8950)";
    if (chosen.family == IP_V6)
        chosen = find_v4(p);
    if (chosen.family == IP_NONE)
        return "the interface of the session has no IPv4 address";
    *ret = next_hop_v4(chosen);
    return NULL;
}

void bgp_next_hop_choose(struct bgp_next_hop ret[BGP_FAMILIES], const char *ret_why[BGP_FAMILIES],
                         const struct bgp_ends *ends, const struct bgp_local_address *addresses,
                         size_t count)
{
    struct place p = {.ends = ends, .addresses = addresses, .count = count};

    p.ifindex = find_owner(ends, addresses, count);
    p.on_link = p.ifindex != 0 && shares_link(&p);
    if (p.on_link)
        p.link_local = find_link_local(&p);
    for (int i = 0; i < BGP_FAMILIES; i++)
        ret[i] = (struct bgp_next_hop){0};
    ret_why[BGP_IPV4] = choose_v4(&p, &ret[BGP_IPV4]);
    ret_why[BGP_IPV6] = choose_v6(&p, &ret[BGP_IPV6]);
}

/* --- router identifier --- */

/* CRC-32 of IEEE 802.3, as in Go's hash/crc32, which MetalLB uses here. */
static uint32_t crc32_of(const char *text)
{
    uint32_t crc = UINT32_MAX;

    for (; *text != '\0'; text++) {
        crc ^= (uint8_t)*text;
        for (int bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ ((crc & 1) != 0 ? UINT32_C(0xedb88320) : 0);
    }
    return ~crc;
}

/* Addresses of 127/8 and 169.254/16 are not unique: node-local DNS caches and cloud images put the
 * latter on `lo`. 0/8, multicast and 240/4 are not addresses of hosts. */
static bool may_identify(struct ip a)
{
    return a.family == IP_V4 && !is_v4_loopback(a) && !is_v4_link_local(a) &&
           ip_to_v4(a) >> 24 != 0 && ip_to_v4(a) >> 29 != 7;
}

/* RFC 4271 6.2 requires the address of a unicast host, and some routers still check that. Any other
 * hash moves into 10/8. */
static uint32_t hashed_id(const char *node)
{
    const uint32_t id = __builtin_bswap32(crc32_of(node)); /* the lowest byte comes first */

    if (may_identify(ip_v4(id)) || is_v4_link_local(ip_v4(id)))
        return id;
    return UINT32_C(10) << 24 | (id & 0xffffff);
}

uint32_t bgp_router_id(uint32_t loopback_ifindex, const struct bgp_local_address *addresses,
                       size_t count, struct ip node_v4, const char *node)
{
    uint32_t highest = 0;

    /* Unusable addresses count, too: the ID must not change with the state of an interface. */
    for (size_t i = 0; i < count; i++) {
        struct ip a = addresses[i].ip;

        if (addresses[i].ifindex != loopback_ifindex || !may_identify(a))
            continue;
        if (ip_eq(a, node_v4))
            return ip_to_v4(a);
        if (ip_to_v4(a) > highest)
            highest = ip_to_v4(a);
    }
    if (highest != 0)
        return highest;
    if (node_v4.family == IP_V4 && ip_to_v4(node_v4) != 0)
        return ip_to_v4(node_v4);
    return hashed_id(node);
}
