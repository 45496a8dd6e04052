/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/conntrack.h"

#include "net/netlink_socket.h"
#include "net/sysctl.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

int conntrack_each(netlink_fn fn, void *arg)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    const struct nfgenmsg both_families = {0};

    if (nl == NULL)
        return -errno;
    netlink_begin(&w, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, NLM_F_DUMP, &both_families,
                  sizeof(both_families));
    return netlink_exchange(nl, &w, fn, arg);
}

/* --- deleting --- */

struct sweep {
    const struct flow_key *paths;
    size_t count;
    struct mnl_socket *deleter;
};

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct flow_key));
}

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

static void delete_if_stale(void *arg, const struct nlmsghdr *entry)
{
    const struct sweep *s = arg;
    struct flow_key k;
    struct flow f;

    if (!flow_decode(&f, netlink_payload(entry, 0)) ||
        (f.is_answered && f.path.protocol != IPPROTO_UDP))
        return;
    k = flow_key_of(&f.path);
    if (bsearch(&k, s->paths, s->count, sizeof(k), compare_keys) != NULL)
        delete_entry(s->deleter, entry);
}

int conntrack_delete_stale(struct flow_key *paths, size_t count)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);

    if (nl == NULL)
        return -errno;
    qsort(paths, count, sizeof(*paths), compare_keys);
    return conntrack_each(delete_if_stale, &(struct sweep){paths, count, nl});
}

struct closed_sweep {
    const struct ip *ips;
    size_t count;
    uint32_t time_wait_s, close_s; /* each packet sets an entry's timeout to these */
    struct mnl_socket *deleter;
};

/* After a retransmitted FIN, conntrack takes a half-closed connection for a closed one. */
static bool has_ended(const struct closed_sweep *s, const struct flow *f)
{
    return (f->is_time_wait || f->is_reset) && (uint64_t)f->expires_s + CONNTRACK_SILENT_S <=
                                                   (f->is_reset ? s->close_s : s->time_wait_s);
}

/* A packet has arrived before the proxy had its rules. Later ones would bypass NAT and forwarding.
 */
static bool is_stuck(const struct flow *f)
{
    return !f->is_answered && ip_eq(f->path.ip, f->path.endpoint);
}

static void delete_if_closed(void *arg, const struct nlmsghdr *entry)
{
    const struct closed_sweep *s = arg;
    struct flow f;

    if (flow_decode(&f, netlink_payload(entry, 0)) && (has_ended(s, &f) || is_stuck(&f)) &&
        bsearch(&f.path.ip, s->ips, s->count, sizeof(*s->ips), ip_cmp_ptr) != NULL)
        delete_entry(s->deleter, entry);
}

int conntrack_delete_closed(struct ip *ips, size_t count)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    struct closed_sweep s = {.ips = ips, .count = count, .deleter = nl};

    if (nl == NULL)
        return -errno;
    s.time_wait_s =
        sysctl_number("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_time_wait", 120);
    s.close_s = sysctl_number("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close", 10);
    qsort(ips, count, sizeof(*ips), ip_cmp_ptr);
    return conntrack_each(delete_if_closed, &s);
}

bool conntrack_adopts_connections(void)
{
    return !sysctl_is_off("/proc/sys/net/netfilter/nf_conntrack_tcp_loose");
}
