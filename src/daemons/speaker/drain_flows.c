/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/drain_flows.h"

#include "base/hash.h"
#include "relay/relay.h"
#include "rules/connection_count.h"
#include "speaker/gone_pods.h"
#include "speaker/speaker_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { FORMER_MAX = 1024 };
enum { LOST_MIN = 4 }; /* probes of a Pod that is gone */

/* An endpoint that a Service has had on this node. */
struct former_pod {
    struct ip ip;
    uint16_t port;
    uint64_t service; /* the hash of its key */
};

struct drain_flows {
    struct speaker *sp;
    void (*counted)(void *arg);
    void *arg;
    struct connection_count flows; /* on_counted keeps only the groups that have not entered here */
    struct gone_pods *gone;
    struct ip_list node_ips, live_pods; /* sorted */
    size_t entered;
    struct former_pod *former; /* the oldest comes first */
    size_t former_count, former_cap;
};

/* --- Pods that have left their Service --- */

static void add_former(struct drain_flows *d, struct former_pod p)
{
    size_t i = 0;

    while (i < d->former_count && !(ip_eq(d->former[i].ip, p.ip) && d->former[i].port == p.port &&
                                    d->former[i].service == p.service))
        i++;
    i %= FORMER_MAX;
    if (i < d->former_count)
        memmove(d->former + i, d->former + i + 1, (--d->former_count - i) * sizeof(p));
    d->former = array_grow(d->former, &d->former_cap, d->former_count + 1, sizeof(p));
    d->former[d->former_count++] = p;
}

static void remember_slice(struct drain_flows *d, const struct endpoint_slice *slice,
                           uint64_t service)
{
    struct ip ip;

    for (size_t i = 0; i < slice->endpoint_count; i++) {
        const struct endpoint *e = &slice->endpoints[i];

        if (!str_eq(e->node, d->sp->options->node) || !endpoint_ip(&ip, e))
            continue;
        for (size_t k = 0; k < slice->port_count; k++)
            add_former(d, (struct former_pod){ip, slice->ports[k].port, service});
    }
}

void drain_flows_remember(struct drain_flows *d, const struct speaker_service *s)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct object_list slices;

    if (d == NULL || s == NULL || !service_record_has_class(s->record, d->sp->options->lb_class))
        return;
    slices = service_slices(&d->sp->services, s, a);
    for (size_t i = 0; i < slices.count; i++)
        remember_slice(d, &slices.items[i]->slice, hash_text(HASH_START, s->key));
}

static bool is_former(const struct drain_flows *d, const struct flow_path *p)
{
    for (size_t i = 0; i < d->former_count; i++) {
        if (ip_eq(d->former[i].ip, p->endpoint) && d->former[i].port == p->port)
            return true;
    }
    return false;
}

/* --- clients in the Pods of this node --- */

struct link_search {
    const struct drain_flows *d;
    uint32_t ifindex;
    bool has_pod, has_others;
};

static void check_interface(const struct interface *i, void *arg)
{
    struct link_search *s = arg;

    s->has_pod |= i->leads_elsewhere && (i->ifindex == s->ifindex || i->master == s->ifindex);
    s->has_others |= !i->leads_elsewhere && i->master == s->ifindex;
}

static void check_address(const struct host_address *a, void *arg)
{
    struct link_search *s = arg;

    s->has_others |= a->ifindex == s->ifindex && (ip_list_has(&s->d->node_ips, a->ip) ||
                                                  ip_eq(a->ip, s->d->sp->options->bind.ip));
}

/* Pods are behind a veth, or a bridge of veths. If the node is a container, its own links look the
 * same, but they have one of its IPs or are used for forwarding. */
static bool leads_to_pods(const struct drain_flows *d, uint32_t ifindex)
{
    const struct interfaces *interfaces = l2_interfaces(announcer_l2(d->sp->announcer));
    struct link_search s = {.d = d, .ifindex = ifindex};
    const struct relay_link *l;

    if (ifindex == 0)
        return false;
    for (size_t i = 0; (l = relay_link_at(announcer_relay(d->sp->announcer), i)) != NULL; i++) {
        if (l->ifindex == ifindex)
            return false;
    }
    interfaces_each(interfaces, check_interface, &s);
    if (s.has_pod)
        interfaces_each_host_address(interfaces, check_address, &s);
    return s.has_pod && !s.has_others;
}

/* --- counting --- */

/* Connections to the host itself, such as SSH, have no destination NAT. */
static bool has_entered(const struct drain_flows *d, const struct flow_path *p)
{
    return !ip_eq(p->ip, p->endpoint) &&
           (ip_list_has(relay_addresses(announcer_relay(d->sp->announcer)), p->ip) ||
            (d->sp->config.cfg->has_node_pools && ip_list_has(&d->node_ips, p->ip)));
}

/* A NetworkPolicy may drop the probe, unless the connections also come from this node's IP, or
 * the Pod is on this node. */
static bool is_gone(struct drain_flows *d, const struct flow_group *g)
{
    const struct flow_path *p = &g->path;

    if (ip_list_has(&d->live_pods, p->endpoint) || (g->masqueraded == 0 && !is_former(d, p)))
        return false;
    gone_pods_probe(d->gone, p->endpoint, p->port);
    return gone_pods_silence(d->gone, p->endpoint) > LOST_MIN;
}

static void on_counted(void *arg)
{
    struct drain_flows *d = arg;
    size_t kept = 0;

    d->entered = 0;
    for (size_t i = 0; d->flows.result == 0 && i < d->flows.count; i++) {
        const struct flow_group g = d->flows.groups[i];

        if (leads_to_pods(d, g.client_link))
            continue;
        if (has_entered(d, &g.path))
            d->entered += is_gone(d, &g) ? 0 : g.open;
        else if (!is_former(d, &g.path) || !is_gone(d, &g))
            d->flows.groups[kept++] = g;
    }
    d->flows.count = kept;
    gone_pods_sweep(d->gone);
    d->counted(d->arg);
}

struct pod_search {
    struct drain_flows *d;
    struct ip_list *own;
};

static void add_pod(void *arg, struct ip ip, const char *node)
{
    const struct pod_search *s = arg;

    if (str_eq(node, s->d->sp->options->node))
        ip_list_add(s->own, ip);
    if (membership_is_alive(announcer_membership(s->d->sp->announcer), node))
        ip_list_add(&s->d->live_pods, ip);
}

static const char *why_not_count(const struct speaker *sp)
{
    return sp->passed ? relay_other_proxy(announcer_relay(sp->announcer))
                      : "its speaker is still starting";
}

bool drain_flows_count(struct drain_flows *d)
{
    const struct speaker *sp = d->sp;
    const struct object *me;
    const struct ip_list *forwarded = relay_addresses(announcer_relay(sp->announcer));
    CLEANUP(ip_list_done) struct ip_list all = {0};
    struct ip own[NODE_IPS_MAX];

    d->flows.result = -EAGAIN;
    if (!announcer_is_draining(sp->announcer) || why_not_count(sp) != NULL)
        return false;
    me = store_find(sp->cluster.store, OBJ_NODE, "", sp->options->node);
    d->node_ips.count = d->live_pods.count = 0;
    for (size_t i = me != NULL ? node_ips(own, &me->node) : 0; i-- > 0;) {
        ip_list_add(&d->node_ips, own[i]);
        ip_list_add(&all, own[i]);
    }
    for (size_t i = 0; i < forwarded->count; i++)
        ip_list_add(&all, forwarded->items[i]);
    for (size_t i = 0; i < d->former_count; i++)
        ip_list_add(&all, d->former[i].ip);
    sp->feed.each_endpoint(sp, add_pod, &(struct pod_search){d, &all});
    ip_list_sort(&d->node_ips);
    ip_list_sort(&d->live_pods);
    connection_count_ask(&d->flows, all.items, all.count, on_counted, d);
    return true;
}

/* --- results --- */

const char *drain_flows_obstacle(const struct drain_flows *d)
{
    if (why_not_count(d->sp) != NULL || d->flows.result == 0)
        return why_not_count(d->sp);
    return d->flows.result == -ESRCH
               ? "kube-proxy does not run there in iptables, nftables or IPVS mode"
               : "its speaker cannot read conntrack";
}

size_t drain_flows_entered(const struct drain_flows *d)
{
    return d->entered;
}

bool drain_flows_reach(const struct drain_flows *d, struct ip pod, uint16_t port)
{
    for (size_t i = 0; i < d->flows.count; i++) {
        const struct flow_path *p = &d->flows.groups[i].path;

        if (ip_eq(p->endpoint, pod) && (port == 0 || port == p->port))
            return true;
    }
    return false;
}

bool drain_flows_reach_former(const struct drain_flows *d, const struct speaker_service *s)
{
    const uint64_t service = hash_text(HASH_START, s->key);

    for (size_t i = 0; i < d->former_count; i++) {
        if (d->former[i].service == service &&
            drain_flows_reach(d, d->former[i].ip, d->former[i].port))
            return true;
    }
    return false;
}

struct drain_flows *drain_flows_new(struct speaker *sp, void (*counted)(void *arg), void *arg)
{
    struct drain_flows *d = xcalloc(1, sizeof(*d));

    *d = (struct drain_flows){
        .sp = sp, .counted = counted, .arg = arg, .gone = gone_pods_new(sp->base, NS_PER_SEC)};
    connection_count_init(&d->flows, sp->base);
    return d;
}

struct drain_flows *drain_flows_free(struct drain_flows *d)
{
    if (d == NULL)
        return NULL;
    connection_count_done(&d->flows);
    gone_pods_free(d->gone);
    ip_list_done(&d->node_ips);
    ip_list_done(&d->live_pods);
    free(d->former);
    free(d);
    return NULL;
}
