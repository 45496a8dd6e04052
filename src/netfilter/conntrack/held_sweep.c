/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/held_sweep.h"

#include "base/fd.h"
#include "base/map.h"
#include "conntrack/challenge.h"
#include "conntrack/conntrack.h"
#include "net/routes.h"
#include "requests/tcp_entry_wire.h"
#include "tables/relay_round.h"

#include <errno.h>
#include <stdlib.h>

enum { PATH_BYTES_MAX = 2 * (16 + 2) + 2 };
enum { SAMPLES = 4 }; /* connections of one path that are challenged */

struct sweep {
    const struct held_request *request;
    struct wr *reply;
    struct routes *routes;
    struct mnl_socket *deleter;
    struct held_memory *deleted;
    struct arena *arena;
    struct map listed; /* the set of encoded paths, in the arena */
};

static bool ask_route(const struct sweep *s, struct ip to, struct route_reply *ret)
{
    return routes_ask(s->routes, &(struct route_question){.to = to}, ret);
}

/* The connections of this host and its Pods are never forwarded, and can lead to any node. */
static bool is_outside(const struct sweep *s, struct ip client)
{
    struct route_reply route;

    if (!ask_route(s, client, &route) || (!route.on_link && !route.local))
        return true;
    for (size_t i = 0; i < s->request->link_count && !route.local; i++) {
        if (s->request->links[i] == route.ifindex)
            return true;
    }
    return false;
}

static enum held_source source_of(const struct sweep *s, const struct tcp_entry *e)
{
    struct route_reply route;

    if (ip_eq(e->from.ip, e->new_from.ip))
        return HELD_CLIENT;
    return e->is_liberal && ask_route(s, e->new_from.ip, &route) && !route.local ? HELD_ENTRY_NODE
                                                                                 : HELD_THIS_NODE;
}

static bool read_path(const struct sweep *s, const struct nlmsghdr *entry, struct tcp_entry *ret,
                      struct held_path *ret_path)
{
    if (!tcp_entry_decode(ret, netlink_payload(entry, 0)) || ret->is_closed ||
        ip_eq(ret->to.ip, ret->new_to.ip))
        return false;
    *ret_path =
        (struct held_path){.service = ret->to, .pod = ret->new_to, .source = source_of(s, ret)};
    return true;
}

static const struct held_path *find_orphan(const struct held_request *q, const struct held_path *p)
{
    return q->orphan_count > 0 ? bsearch(p, q->orphans, q->orphan_count, sizeof(*p), held_path_cmp)
                               : NULL;
}

static bool is_orphan_path(const struct sweep *s, const struct held_path *p)
{
    const struct held_path any = {
        .service.ip = p->service.ip, .pod.ip = p->pod.ip, .source = p->source};
    const struct held_path *exact = find_orphan(s->request, p);

    return (exact != NULL && !exact->is_doubtful) || find_orphan(s->request, &any) != NULL;
}

static bool is_orphan(void *arg, const struct nlmsghdr *entry)
{
    struct held_path p;
    struct tcp_entry e;

    return read_path(arg, entry, &e, &p) && is_orphan_path(arg, &p) && is_outside(arg, e.from.ip);
}

static void remember(struct held_memory *m, const struct tcp_entry *e)
{
    m->flows = array_grow(m->flows, &m->cap, m->count + 1, sizeof(*m->flows));
    m->flows[m->count++] = (struct relay_flow){.client = e->from.ip,
                                               .service = e->to.ip,
                                               .client_port = e->from.port,
                                               .service_port = e->to.port};
}

/* A client that only receives would never reach the Pod's successor, or get its reset. This waits
 * for the next sweep, because the IP and the proxies must follow the Pod first. */
static void nudge(const struct held_memory *m, const struct return_wish *returns,
                  enum ip_family family)
{
    CLEANUP(fd_closep) int fd = m->count > 0 ? relay_nudge_open(family) : -1;

    for (size_t i = 0; fd >= 0 && i < m->count; i++) {
        if (m->flows[i].client.family == family)
            relay_nudge_send(fd, &m->flows[i], returns);
    }
}

static void list_path(struct sweep *s, const struct held_path *p, struct ip client)
{
    uint8_t bytes[PATH_BYTES_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));
    void *key;

    held_path_write(&w, p);
    if (s->listed.count == HELD_PATHS_MAX || map_find(&s->listed, bytes, w.len) != NULL ||
        !is_outside(s, client))
        return;
    key = arena_memdup(s->arena, bytes, w.len);
    (void)map_put(&s->listed, key, w.len, key); /* it is new */
    wr_bytes(s->reply, bytes, w.len);
}

static void on_entry(void *arg, const struct nlmsghdr *entry)
{
    struct sweep *s = arg;
    struct held_path p;
    struct tcp_entry e;

    if (!read_path(s, entry, &e, &p))
        return;
    if (!is_orphan_path(s, &p)) {
        p.is_doubtful = find_orphan(s->request, &p) != NULL;
        list_path(s, &p, e.from.ip);
    } else if (conntrack_delete_if(s->deleter, entry, is_orphan, s)) {
        remember(s->deleted, &e);
    }
}

/* --- live Pods that a firewall hides from the probes --- */

struct sampling {
    const struct sweep *sweep;
    uint8_t *counts; /* for each orphan */
    struct challenge *all;
    size_t *orphans; /* for each challenge */
    size_t count;
};

static void sample(void *arg, const struct nlmsghdr *entry)
{
    struct sampling *s = arg;
    const struct held_request *q = s->sweep->request;
    const struct held_path *found;
    struct held_path p;
    struct tcp_entry e;

    if (!read_path(s->sweep, entry, &e, &p) || !challenge_suits(&e))
        return;
    found = find_orphan(q, &p);
    if (found == NULL || s->counts[found - q->orphans] == SAMPLES)
        return;
    s->counts[found - q->orphans]++;
    s->orphans[s->count] = (size_t)(found - q->orphans);
    s->all[s->count++].entry = e;
}

/* Removes the orphans whose Pod answers. A moved Pod must not be asked, because its reply would
 * pass another node and end the connection. */
static int spare_live_pods(const struct sweep *sweep, struct held_request *q)
{
    struct arena *a = sweep->arena;
    bool *is_alive = arena_calloc(a, q->orphan_count, sizeof(*is_alive)), has_silent = false;
    struct sampling s = {.sweep = sweep, .counts = arena_calloc(a, q->orphan_count, 1)};
    size_t kept = 0;
    int r;

    for (size_t i = 0; i < q->orphan_count; i++)
        has_silent |= q->orphans[i].pod.port != 0;
    if (!has_silent)
        return 0;
    s.all = arena_calloc(a, SAMPLES * q->orphan_count, sizeof(*s.all));
    s.orphans = arena_calloc(a, SAMPLES * q->orphan_count, sizeof(*s.orphans));
    r = conntrack_each(sample, &s);
    challenge_all(sweep->deleter, s.all, s.count);
    /* A live Pod renews all samples. Its clients can renew some, even if it is gone. */
    for (size_t i = 0; i < s.count; i++) {
        if (s.all[i].is_answered || (s.all[i].is_renewed && --s.counts[s.orphans[i]] == 0))
            is_alive[s.orphans[i]] = true;
    }
    for (size_t i = 0; i < q->orphan_count; i++) {
        if (!is_alive[i])
            q->orphans[kept++] = q->orphans[i];
    }
    q->orphan_count = kept;
    return r;
}

int held_sweep(struct held_memory *m, struct held_request *q, struct wr *reply)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct sweep s = {q, reply, .deleter = nl, .deleted = m, .arena = a};
    int r = nl != NULL ? routes_new(&s.routes, NULL, NULL, NULL, &err) : -errno;

    if (r < 0)
        return r;
    nudge(m, q->returns, IP_V4);
    nudge(m, q->returns, IP_V6);
    free(m->flows);
    *m = (struct held_memory){0};
    qsort(q->orphans, q->orphan_count, sizeof(*q->orphans), held_path_cmp);
    r = spare_live_pods(&s, q);
    if (r == 0)
        r = conntrack_delete_closed(q->ips, q->ip_count, on_entry, &s);
    map_done(&s.listed);
    routes_free(s.routes);
    return r;
}
