/* SPDX-License-Identifier: Apache-2.0 */
#include "rules_server/rules_server.h"

#include "base/fd.h"
#include "base/hash.h"
#include "conntrack/conntrack.h"
#include "conntrack/flow_groups.h"
#include "conntrack/held_sweep.h"
#include "conntrack/shadow_kernel.h"
#include "returns/return_routes.h"
#include "tables/address_table.h"
#include "tables/handover_table.h"
#include "tables/host_kernel.h"
#include "tables/nat_anchor.h"
#include "tables/nft.h"
#include "tables/node_proxy_rules.h"
#include "tables/relay_round.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct rules_server {
    const struct rules_options *options;
    enum rules_job job;

    /* The socket stays open between requests. Closing it would delete the tables that it owns, and
     * would wait for the transactions of other programs. */
    struct mnl_socket *nl;

    /* RULES_ADDRESSES */
    char table[32];
    unsigned features; /* without those that the kernel does not support */
    bool has_table;

    bool has_proxy;               /* RULES_COUNT: kube-proxy's rules were seen */
    struct held_memory held;      /* RULES_CLOSED */
    int packet_fd;                /* RULES_RELAY */
    struct nat_anchor anchor;     /* RULES_RELAY */
    struct wr last_dnat;          /* RULES_DNAT: the request whose rules are in the kernel */
    struct return_routes *routes; /* RULES_RETURN; NULL before the first request */
};

bool rules_has_job(const struct rules_options *o, enum rules_job job)
{
    switch (job) {
    case RULES_ADDRESSES:
        return o->address_features != 0;
    case RULES_RELAY:
    case RULES_COUNT:
    case RULES_CLOSED:
    case RULES_HANDOFF:
    case RULES_LISTING:
        return o->forwards_connections;
    case RULES_DNAT:
    case RULES_HOST:
        return o->dnat != NULL;
    case RULES_RETURN:
        return o->return_path;
    case RULES_SWEEP:
        return o->dnat != NULL || (o->address_features & ADDRESS_DIVERT) != 0;
    }
    return false;
}

/* --- the jobs --- */

static int open_netlink(struct rules_server *s)
{
    if (s->nl == NULL)
        s->nl = netlink_socket_new(NETLINK_NETFILTER);
    return s->nl == NULL ? -errno : 0;
}

static const struct return_wish *read_returns(const struct rules_server *s, struct arena *a)
{
    struct rules_board *b = s->options->board;

    return b != NULL ? b->get(b, a) : NULL;
}

static int create_address_table(struct rules_server *s)
{
    int r = open_netlink(s);

    if (r < 0)
        return r;
    r = address_table_create(s->nl, s->table, s->features, s->options->masquerade_mark);
    if (r == -EPERM && nft_take_over_table(s->nl, s->table, NFPROTO_INET) == 0)
        r = address_table_create(s->nl, s->table, s->features, s->options->masquerade_mark);
    if (r >= 0)
        s->features = (unsigned)r;
    return r;
}

/* A table that has missed changes could divert to endpoints that are gone, so it is deleted. */
static int change_addresses(struct rules_server *s, struct rd request, struct arena *a)
{
    struct address_request q;
    int r;

    if (!address_request_read(&q, request, a))
        return -EINVAL;
    r = s->has_table ? (int)s->features : create_address_table(s);
    if (r < 0)
        return r;
    if (q.count > 0)
        r = address_table_change(s->nl, s->table, q.changes, q.count);
    s->has_table = r >= 0 && !q.deletes_table;
    if (!s->has_table)
        address_table_delete(s->nl, s->table);
    return r;
}

static int run_round(struct rules_server *s, struct rd request, struct wr *reply, struct arena *a)
{
    struct relay_round *round = arena_alloc(a, sizeof(*round));
    struct relay_table *t = &round->table;
    int r;

    if (!relay_request_read(round, request, a))
        return -EINVAL;
    memcpy(t->name, relay_table_name(s->options->owner, t->interface).s, sizeof(t->name));
    round->returns = read_returns(s, a);
    round->opened = wr_growing();
    t->adopts_connections = round->writes && conntrack_adopts_connections();
    r = open_netlink(s);
    if (r == 0)
        r = relay_round_run(s->nl, round, s->packet_fd);
    if (r == 0 && round->writes && round->has_table && t->notes_opened) /* with protection */
        nat_anchor_hold(&s->anchor, s->nl, s->options->owner, t->family);
    relay_reply_write(reply, round);
    ip_list_done(&round->moved);
    wr_done(&round->opened);
    return r;
}

/* Before Linux 5.12, another program can delete the table, so this also checks that it exists.
 * That query does not wait for transactions. */
static bool has_same_dnat(const struct rules_server *s, struct rd request, size_t rule_count)
{
    return s->last_dnat.len == request.left &&
           memcmp(s->last_dnat.start, request.pos, request.left) == 0 &&
           (rule_count == 0 || dnat_table_exists(s->options->dnat));
}

static int change_dnat(struct rules_server *s, struct rd request, struct arena *a)
{
    const struct dnat_socket *d = s->options->dnat;
    struct dnat_request q;
    int r;

    if (!dnat_request_read(&q, request, a))
        return -EINVAL;
    if (q.kind == DNAT_RESTART)
        return dnat_restart_table_add(d);
    if (q.kind == DNAT_HANDOVER)
        return handover_table_write(d->nl, d->handover_table, q.rules, q.count, q.to);
    if (has_same_dnat(s, request, q.count))
        return 0;
    wr_done(&s->last_dnat);
    r = dnat_table_write(d, q.rules, q.count);
    if (r >= 0)
        wr_bytes(&s->last_dnat, request.pos, request.left);
    if (r >= 0 && q.count > 0)
        dnat_restart_table_delete(d);
    return r;
}

static int change_return_path(struct rules_server *s, struct rd request, struct wr *reply,
                              struct arena *a)
{
    const struct rules_options *o = s->options;
    struct return_state state;
    struct return_wish q;
    int r;

    if (!return_request_read(&q, request, a))
        return -EINVAL;
    if (o->board != NULL)
        o->board->put(o->board, request);
    r = s->routes == NULL ? return_routes_new(&s->routes, o->owner, o->keeps_return_path) : 0;
    if (r < 0)
        return r;
    state = return_routes_set(s->routes, &q);
    return_reply_write(reply, &state);
    return 0;
}

static int read_host(const struct rules_server *s, struct rd request, struct wr *reply)
{
    CLEANUP(host_kernel_done) struct host_kernel k = {0};
    bool tries_rules;

    if (!host_request_read(&tries_rules, request))
        return -EINVAL;
    if (tries_rules)
        host_kernel_try_rules(&k, s->options->spreads);
    if (s->options->spreads)
        host_kernel_read_forwarding(&k, s->options->firewall_accepts);
    host_reply_write(reply, &k);
    return 0;
}

static int sweep(struct rd request, struct arena *a)
{
    struct sweep_request q;

    return sweep_request_read(&q, request, a) ? conntrack_delete_stale(q.paths, q.count) : -EINVAL;
}

static int sweep_held(struct rules_server *s, struct rd request, struct wr *reply, struct arena *a)
{
    struct held_request q;

    if (!held_request_read(&q, request, a))
        return -EINVAL;
    q.returns = read_returns(s, a);
    return held_sweep(&s->held, &q, reply);
}

/* Without kube-proxy, an empty conntrack table would prove nothing. */
static int count_flows(struct rules_server *s, struct rd request, struct wr *reply, struct arena *a)
{
    struct ip_list ips = {0};
    const int r = ips_request_read(&ips.items, &ips.count, request, a) ? open_netlink(s) : -EINVAL;
    bool use_ipvs;

    if (r < 0)
        return r;
    s->has_proxy = s->has_proxy || node_proxy_find_rules(s->nl, IP_V4, &use_ipvs) == 0 ||
                   node_proxy_find_rules(s->nl, IP_V6, &use_ipvs) == 0;
    ip_list_sort(&ips);
    return s->has_proxy ? flow_groups_list(&ips, reply) : -ESRCH;
}

static int hand_off(struct rules_server *s, struct rd request, struct wr *reply, struct arena *a)
{
    struct handoff_request q;
    int r = handoff_request_read(&q, request, a) ? open_netlink(s) : -EINVAL;

    if (r < 0)
        return r;
    q.returns = read_returns(s, a);
    return q.step >= SHADOW_HOLD ? shadow_kernel_do(s->nl, s->options->owner, &q, reply)
                                 : handoff_kernel_do(s->nl, s->options->owner, &q, reply);
}

int rules_server_do(struct rules_server *s, struct rd request, struct wr *reply)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    switch (s->job) {
    case RULES_ADDRESSES:
        return change_addresses(s, request, a);
    case RULES_RELAY:
        return run_round(s, request, reply, a);
    case RULES_DNAT:
        return change_dnat(s, request, a);
    case RULES_RETURN:
        return change_return_path(s, request, reply, a);
    case RULES_HOST:
        return read_host(s, request, reply);
    case RULES_SWEEP:
        return sweep(request, a);
    case RULES_COUNT:
        return count_flows(s, request, reply, a);
    case RULES_CLOSED:
        return sweep_held(s, request, reply, a);
    case RULES_HANDOFF:
    case RULES_LISTING:
        return hand_off(s, request, reply, a);
    }
    return -EINVAL;
}

/* --- start and end --- */

struct rules_server *rules_server_new(const struct rules_options *o, enum rules_job job)
{
    struct rules_server *s = xcalloc(1, sizeof(*s));

    s->options = o;
    s->job = job;
    (void)snprintf(s->table, sizeof(s->table), "steellb_addresses_%08x",
                   (uint32_t)hash_text(HASH_START, o->owner));
    s->features = o->address_features;
    s->packet_fd = job == RULES_RELAY ? relay_round_open_socket() : -1;
    s->last_dnat = wr_growing();
    return s;
}

/* Before Linux 5.12, a table outlives its socket. */
void rules_server_free(struct rules_server *s)
{
    if (s->has_table)
        address_table_delete(s->nl, s->table);
    if (s->job == RULES_DNAT)
        (void)dnat_table_write(s->options->dnat, NULL, 0);
    netlink_socket_free(s->nl);
    return_routes_free(s->routes);
    fd_closep(&s->packet_fd);
    wr_done(&s->last_dnat);
    free(s->held.flows);
    free(s);
}
