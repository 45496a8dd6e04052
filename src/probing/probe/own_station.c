/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/own_station.h"

#include "base/mem.h"
#include "base/text.h"
#include "net/sysctl.h"

#include <string.h>

/* Values of the sysctl arp_ignore. The others depend on the scope of an address, or mean never. */
enum { ANSWER_ANY, ANSWER_OWN_INTERFACE, ANSWER_OWN_SUBNET, ANSWER_UNKNOWN };

struct search {
    struct ip ip;
    const struct probe_path *path;
    uint32_t other;    /* ifindex of another interface that has the IP; 0: none */
    bool is_on_link;   /* the interface of the path has it */
    bool is_in_subnet; /* with a prefix that includes the other hosts */
    bool is_apart;     /* one of the two interfaces is in a VRF, which has its own addresses */
};

static void find_address(const struct host_address *a, void *arg)
{
    struct search *s = arg;

    if (!ip_eq(a->ip, s->ip) || a->tentative)
        return;
    if (a->ifindex != s->path->ifindex) {
        s->other = a->ifindex;
        return;
    }
    s->is_on_link = true;
    s->is_in_subnet |= prefix_contains(prefix_of(a->ip, a->prefix_len), s->path->source.ip);
}

static void find_vrf(const struct interface *i, void *arg)
{
    struct search *s = arg;

    s->is_apart |=
        (i->vrf || i->in_vrf) && (i->ifindex == s->other || i->ifindex == s->path->ifindex);
}

static uint64_t arp_ignore_of(const char *interface)
{
    CLEANUP(xfreep) char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/arp_ignore", interface);
    const char digit = sysctl_digit(path);

    return digit != '\0' ? (uint64_t)(digit - '0') : ANSWER_UNKNOWN;
}

/* With strictARP, IPVS keeps the IPs of all Services on another interface, and sets arp_ignore. */
static bool answers_arp(const struct search *s)
{
    const uint64_t all = arp_ignore_of("all"), own = arp_ignore_of(s->path->interface);
    const uint64_t mode = all > own ? all : own;

    if (mode == ANSWER_ANY)
        return s->is_on_link || !s->is_apart;
    return mode == ANSWER_OWN_INTERFACE ? s->is_on_link
                                        : mode == ANSWER_OWN_SUBNET && s->is_in_subnet;
}

void own_station_add(struct probe_fsm *f, const struct probe_path *path,
                     const struct interfaces *interfaces)
{
    struct search s = {.ip = f->question.ip, .path = path};

    if (!ip_eq(f->question.via, s.ip) || f->station_count == 0 ||
        f->station_count == PROBE_STATIONS_MAX)
        return;
    interfaces_each_host_address(interfaces, find_address, &s);
    if (!s.is_on_link && s.other == 0)
        return;
    interfaces_each(interfaces, find_vrf, &s);
    if (s.ip.family == IP_V4 ? answers_arp(&s) : s.is_on_link)
        memcpy(f->stations[f->station_count++], path->source.mac, MAC_LEN);
}
