/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/stale_flows.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/timer.h"
#include "net/worker.h"
#include "netfilter/conntrack.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

/* The pause between two sweeps. The first one is in time for a SYN that is repeated after 1 s. */
#define PAUSE_NS (200 * NS_PER_MS)
/* A UDP flow may have state in its Pod, as with QUIC. A node that is briefly silent keeps it. */
#define UDP_DELAY_NS (2 * NS_PER_SEC)

enum { DUE_MAX = 20000 /* paths of one sweep */ };

struct key {
    uint8_t bytes[2 * 16 + 4];
};

struct stale_path {
    struct key key;
    struct mono due;
};

struct stale_flows {
    struct map waiting; /* key -> struct stale_path, owned */
    struct timer timer;
    struct worker *worker;

    /* These belong to the thread while it runs. */
    struct map due; /* like `waiting` */
    int result;
};

static struct key key_of(const struct flow_path *p)
{
    struct key k = {
        {(uint8_t)p->ip.family, p->protocol, (uint8_t)(p->port >> 8), (uint8_t)p->port}};

    (void)netlink_write_ip(k.bytes + 4, p->ip); /* the rest stays zero */
    (void)netlink_write_ip(k.bytes + 4 + 16, p->endpoint);
    return k;
}

static void paths_done(struct map *paths)
{
    MAP_EACH (paths, e)
        free(e->value);
    map_done(paths);
}

/* --- in the thread, because a large conntrack table takes seconds to list --- */

struct sweep {
    const struct map *paths;
    struct mnl_socket *deleter;
};

/* The entry itself is the request: it has the tuple, the zone, and an ID that protects a successor.
 */
static void delete_entry(struct mnl_socket *nl, const struct nlmsghdr *entry)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct rd payload = netlink_payload(entry, 0);

    netlink_begin(&w, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, 0, payload.pos,
                  payload.left);
    (void)netlink_exchange(nl, &w, NULL, NULL); /* it may have expired */
}

static void on_entry(void *arg, const struct nlmsghdr *entry)
{
    const struct sweep *w = arg;
    struct flow f;
    struct key k;

    if (!flow_decode(&f, netlink_payload(entry, 0)) ||
        (f.is_answered && f.path.protocol != IPPROTO_UDP))
        return;
    k = key_of(&f.path);
    if (map_find(w->paths, &k, sizeof(k)) != NULL)
        delete_entry(w->deleter, entry);
}

static void sweep(void *arg)
{
    struct stale_flows *s = arg;
    struct sweep w = {.paths = &s->due, .deleter = netlink_socket_new(NETLINK_NETFILTER)};

    s->result = w.deleter != NULL ? conntrack_list(on_entry, &w) : -errno;
    netlink_socket_free(w.deleter);
}

/* --- in the loop --- */

static void schedule(struct stale_flows *s)
{
    if (s->waiting.count > 0 && !timer_is_pending(&s->timer) && !worker_is_busy(s->worker))
        timer_in(&s->timer, PAUSE_NS);
}

static void on_swept(void *arg)
{
    struct stale_flows *s = arg;

    paths_done(&s->due);
    if (s->result < 0)
        log_warn("UDP flows stay on endpoints that are gone: check that the kernel has "
                 "nf_conntrack_netlink",
                 F_S("op", "staleFlows"), F_S("error", strerror(-s->result)));
    schedule(s);
}

static void on_timer(void *arg)
{
    struct stale_flows *s = arg;
    const struct mono now = mono_now();

    MAP_EACH (&s->waiting, e) {
        struct stale_path *p = e->value;

        if (s->due.count < DUE_MAX && mono_is_due(p->due, now)) {
            (void)map_del(&s->waiting, &p->key, sizeof(p->key)); /* it is `p` */
            (void)map_put(&s->due, &p->key, sizeof(p->key), p);  /* it is new */
        }
    }
    if (s->due.count > 0)
        worker_do(s->worker, sweep, on_swept, s);
    schedule(s);
}

void stale_flows_set(struct stale_flows *s, const struct flow_path *path, bool is_stale)
{
    const struct key k = key_of(path);
    struct stale_path *p;

    free(map_del(&s->waiting, &k, sizeof(k)));
    if (!is_stale)
        return;
    p = xcalloc(1, sizeof(*p));
    p->key = k;
    p->due = mono_add(mono_now(), path->protocol == IPPROTO_UDP ? UDP_DELAY_NS : 0);
    (void)map_put(&s->waiting, &p->key, sizeof(p->key), p); /* it is new */
    schedule(s);
}

int stale_flows_new(struct stale_flows **ret, struct event_base *base, struct err *err)
{
    CLEANUP(xfreep) struct stale_flows *s = xcalloc(1, sizeof(*s));
    const int r = worker_new(&s->worker, base, err);

    if (r < 0)
        return r;
    timer_init(&s->timer, base, LOOP_PRIORITY_USUAL, on_timer, s);
    *ret = TAKE(s);
    return 0;
}

struct stale_flows *stale_flows_free(struct stale_flows *s)
{
    if (s == NULL)
        return NULL;
    paths_done(&s->waiting);
    worker_free(s->worker);
    timer_stop(&s->timer);
    free(s);
    return NULL;
}
