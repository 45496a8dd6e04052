/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --forward: forwards connections from the Service addresses to the endpoints. Open connections
 * survive when an address moves because its owner shuts down gracefully.
 */
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/source_ranges.h"
#include "net/loop.h"
#include "plan/plan_forward.h"
#include "run/run_int.h"
#include "tables/dnat_table.h"

#include <netinet/in.h>
#include <stdlib.h>

/* --- the rules for a plan --- */

struct collector {
    const struct run *run;
    const struct plan *plan;
    const char *node;
    /* For the present Service. */
    enum forward_mode mode;
    bool is_local_only, is_unfit;
    struct arena *arena;
    struct dnat_rule *all;
    size_t count;
};

static uint8_t protocol_of(const struct service_port *p)
{
    return str_eq(p->protocol, "UDP")   ? IPPROTO_UDP
           : str_eq(p->protocol, "TCP") ? IPPROTO_TCP
                                        : IPPROTO_SCTP;
}

static bool is_usable(const struct collector *c, const struct object *service,
                      const struct endpoint *e)
{
    int index = snapshot_node_index(c->plan->cfg, e->node);
    const struct decide_node *node = index >= 0 ? &c->plan->world.nodes[index] : NULL;

    if (c->mode == FORWARD_LOCAL && !str_eq(e->node, c->node))
        return false;
    if (node == NULL)
        return true;
    /* Local clients, and others that find this node, are served although it is not elected. */
    if (str_eq(e->node, c->node) &&
        run_endpoints_answers(c->run->endpoints, &service->meta) == TRI_TRUE)
        return true;
    /* A restarted process must not remove the only rule while clients still send to this node. */
    if (c->mode == FORWARD_LOCAL && run_endpoints_is_pending(c->run->endpoints, &service->meta))
        return true;
    /* The endpoints of a failed node are still in the folder. */
    return !decide_is_unready(node, service) &&
           (node->liveness == NODE_ALIVE || str_eq(e->node, c->node));
}

static size_t endpoint_count(struct object_list slices)
{
    size_t count = 0;

    for (size_t i = 0; i < slices.count; i++)
        count += slices.items[i]->slice.endpoint_count;
    return count;
}

/* Keeps the local endpoints alone, if there are any and the host cannot forward. If it may be
 * listed with the address of another, replies must come back through it. */
static void fit_to_host(const struct collector *c, struct dnat_endpoint *all, size_t *count)
{
    size_t local = 0;

    for (size_t i = 0; c->is_local_only && i < *count; i++) {
        if (!all[i].is_remote)
            all[local++] = all[i];
    }
    if (local > 0)
        *count = local;
    for (size_t i = 0; c->is_unfit && i < *count; i++)
        all[i].is_remote = true;
}

/* As with kube-proxy, terminating endpoints get new connections only if there is no other. */
static size_t prefer_ready(struct dnat_endpoint *all, size_t count)
{
    size_t ready = 0;

    for (size_t i = 0; i < count; i++) {
        if (all[i].is_ready)
            all[ready++] = all[i];
    }
    return ready > 0 ? ready : count;
}

static void add_endpoints(const struct collector *c, const struct decide_service *s,
                          const struct service_port *port, struct dnat_rule *f)
{
    struct dnat_endpoint *to = arena_calloc(c->arena, endpoint_count(s->slices), sizeof(*to));

    f->endpoints = to;
    f->is_closed = true;
    for (size_t i = 0; i < s->slices.count; i++) {
        const struct endpoint_slice *slice = &s->slices.items[i]->slice;
        const uint16_t target = plan_forward_port(slice, &s->service->service, port);

        for (size_t k = 0; target != 0 && k < slice->endpoint_count; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            struct ip ip;

            if (!endpoint_counts(e) || !endpoint_ip(&ip, e) || ip.family != f->ip.family)
                continue;
            f->is_closed = false;
            if (is_usable(c, s->service, e))
                to[f->count++] = (struct dnat_endpoint){.ip = ip,
                                                        .port = target,
                                                        .is_remote = !str_eq(e->node, c->node),
                                                        .is_ready = endpoint_is_ready(e)};
        }
    }
    f->count = run_servers_select(c->run->servers, s->service, to, f->count);
    fit_to_host(c, to, &f->count);
    f->count = prefer_ready(to, f->count);
}

/* One invalid range admits nobody, in either family. */
static const struct dnat_clients *clients_of(struct string_list ranges, enum ip_family family,
                                             struct arena *a)
{
    struct prefix *all;
    size_t count = 0, kept = 0;

    if (source_ranges_find_invalid(ranges) != NULL)
        return arena_calloc(a, 1, sizeof(struct dnat_clients));
    if (!source_ranges_restrict(ranges, family))
        return NULL;
    all = arena_calloc(a, ranges.count, sizeof(*all));
    for (size_t i = 0; i < ranges.count; i++)
        count +=
            source_range_parse(&all[count], ranges.items[i]) && all[count].addr.family == family;
    qsort(all, count, sizeof(*all), prefix_cmp_ptr);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !prefix_overlaps(all[kept - 1], all[i]))
            all[kept++] = all[i];
    }
    return arena_memdup(a, &(struct dnat_clients){all, kept}, sizeof(struct dnat_clients));
}

static void add_service(struct collector *c, const struct decide_service *s)
{
    const struct service *service = &s->service->service;

    for (size_t i = 0; i < s->addr_count; i++) {
        const struct dnat_clients *clients =
            clients_of(service->source_ranges, s->addrs[i].family, c->arena);

        for (size_t k = 0; k < service->port_count; k++) {
            struct dnat_rule f = {.ip = s->addrs[i],
                                  .port = service->ports[k].port,
                                  .protocol = protocol_of(&service->ports[k]),
                                  .clients = clients};

            if (f.protocol != IPPROTO_SCTP)
                add_endpoints(c, s, &service->ports[k], &f);
            if (f.count > 0 || f.is_closed || clients != NULL)
                c->all[c->count++] = f;
        }
    }
}

/* A host that has the address on an interface gets connections whether it is elected or not. */
static enum forward_mode mode_for(const struct run *run, size_t i)
{
    const struct meta *service = &run->state->plan->services[i].service->meta;

    return run_host_has(run->host, i, HOST_LAST_RESORT) &&
                   run_endpoints_answers(run->endpoints, service) == TRI_FALSE
               ? FORWARD_ALL
               : run->options->forward;
}

/* The result is in the arena; *ret_count is its length. */
static struct dnat_rule *run_forward_of(const struct run *run, struct arena *a, size_t *ret_count)
{
    const struct plan *p = run->state->plan;
    struct collector c = {.run = run, .plan = p, .node = run->options->node_name, .arena = a};
    size_t room = 0;

    for (size_t i = 0; i < p->count; i++)
        room += p->services[i].addr_count * p->services[i].service->service.port_count;
    c.all = arena_calloc(a, room, sizeof(*c.all));
    for (size_t i = 0; i < p->count; i++) {
        c.mode = mode_for(run, i);
        c.is_local_only = run_host_has(run->host, i, HOST_LOCAL_ONLY);
        c.is_unfit = run_host_has(run->host, i, HOST_UNFIT);
        add_service(&c, &p->services[i]);
    }
    run_servers_sweep(run->servers);
    *ret_count = c.count;
    return c.all;
}

/* Registers all addresses of the plan, regardless of which node announces them. */
static void hold_addresses(const struct run *run)
{
    const struct plan *p = run->state->plan;
    struct ip ips[HELD_ADDRESSES_MAX], other;
    size_t count = 0, total = 0;

    for (size_t i = 0; i < p->count; i++) {
        for (size_t k = 0; k < p->services[i].addr_count && count < HELD_ADDRESSES_MAX; k++)
            ips[count++] = p->services[i].addrs[k];
        total += p->services[i].addr_count;
    }
    if (total > count)
        log_info(
            "a speaker on this host learns only the first IPs of this process; keep the others out of its pools",
            F_U("ips", total), F_U("limit", HELD_ADDRESSES_MAX));
    other = held_addresses_set(run->held, ips, count);
    if (other.family != IP_NONE)
        log_warn("another process on this host serves the address, too",
                 F_S("ip", ip_format(other).s));
}

/* --- connections established through the previous owner --- */

/* Fills the families that `to` lacks with the Service's endpoints on the node. */
static void complete_target(struct handover_target *to, const struct decide_service *s,
                            const char *node)
{
    for (size_t i = 0; i < s->slices.count; i++) {
        const struct endpoint_slice *slice = &s->slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            struct ip ip, *slot;

            if (!str_eq(e->node, node) || !endpoint_ip(&ip, e))
                continue;
            slot = ip.family == IP_V4 ? &to->v4 : &to->v6;
            if (slot->family == IP_NONE)
                *slot = ip;
        }
    }
}

/* If addresses have just moved here because their owner shut down gracefully, returns endpoints of
 * their Services on that node. */
static struct handover_target last_owner(const struct run *run, const struct plan *old)
{
    const struct plan *new = run->state->plan;
    const struct membership *members = announcer_membership(run->announcer);
    struct handover_target to = {0};

    for (size_t i = 0; members != NULL && old != NULL && i < new->count; i++) {
        const struct meta *m = &new->services[i].service->meta;
        int k = plan_find(old, m->namespace, m->name);
        const char *before = k >= 0 ? plan_owner(old, (size_t)k) : NULL;
        bool has_left = false;
        int64_t silent_ns;

        if (str_eq(plan_owner(new, i), run->options->node_name) && before != NULL &&
            membership_loss(members, before, &has_left, &silent_ns) && has_left)
            complete_target(&to, &new->services[i], before);
    }
    return to;
}

static void pass_on(struct run *run, const struct plan *old, const struct dnat_rule *all,
                    size_t count)
{
    struct handover_target to = last_owner(run, old);

    if (to.v4.family != IP_NONE || to.v6.family != IP_NONE)
        dnat_rules_hand_over(run->forward, all, count, to);
}

void run_connections_follow(struct run *run, const struct plan *old)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct dnat_rule *all;
    size_t count;

    if (run->forward == NULL)
        return;
    (void)run_host_check(run->host); /* the rules are made in any case */
    all = run_forward_of(run, a, &count);
    dnat_rules_set(run->forward, all, count);
    hold_addresses(run);
    pass_on(run, old, all, count);
}

static void on_server_changed(void *arg)
{
    run_connections_follow(arg, NULL);
}

int run_connections_keep(struct run *run, struct err *err)
{
    const struct run_options *o = run->options;
    CLEANUP(xfreep) char *folder = realpath(o->folder, NULL);

    return o->forward == FORWARD_NO || run->dnat_socket.nl != NULL
               ? 0
               : dnat_socket_open(&run->dnat_socket, folder != NULL ? folder : o->folder, err);
}

void run_connections_open(struct run *run, void (*changed)(void *run))
{
    if (run->options->forward == FORWARD_NO)
        return;
    run->held = held_addresses_new();
    run->servers = run_servers_new(run->base, on_server_changed, run);
    run->forward = dnat_rules_new(run->base, changed, run);
}

/* Delays the exit. The next owner relays packets of connections established here; our rules
 * translate them, and disappear when the process exits. */
static void let_connections_end(void)
{
    const struct timeval wait = {.tv_sec = 2};
    struct event_base *idle = loop_new(); /* the main loop has events of freed modules */

    if (idle == NULL)
        return;
    (void)event_base_loopexit(idle, &wait); /* without it, the loop ends at once */
    (void)event_base_dispatch(idle);
    event_base_free(idle);
}

void run_connections_close(struct run *run)
{
    run->servers = run_servers_free(run->servers);
    if (run->forward != NULL && run->is_restarting)
        dnat_rules_prepare_restart(run->forward);
    else if (run->forward != NULL && announcer_is_leaving(run->announcer))
        let_connections_end();
    run->forward = dnat_rules_free(run->forward);
    run->held = held_addresses_free(run->held);
}
