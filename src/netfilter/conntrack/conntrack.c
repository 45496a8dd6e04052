/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/conntrack.h"

#include "conntrack/tcp_entry.h"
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

/* --- single entries --- */

static int exchange(struct mnl_socket *nl, uint8_t type, const struct nlmsghdr *entry,
                    uint32_t timeout_s, netlink_fn fn, void *arg)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    flow_write_request(&w, type, netlink_payload(entry, 0), timeout_s);
    return netlink_exchange(nl, &w, fn, arg);
}

struct second_look {
    conntrack_test_fn test;
    void *arg;
    bool holds;
};

static void look_again(void *arg, const struct nlmsghdr *entry)
{
    struct second_look *l = arg;

    l->holds = l->test(l->arg, entry);
}

/* Reads the entry that has the same addresses and ports now. Returns false if there is none. */
static bool holds_now(struct mnl_socket *nl, const struct nlmsghdr *entry, conntrack_test_fn test,
                      void *arg)
{
    struct second_look l = {test, arg, false};

    return exchange(nl, IPCTNL_MSG_CT_GET, entry, 0, look_again, &l) == 0 && l.holds;
}

bool conntrack_delete_if(struct mnl_socket *nl, const struct nlmsghdr *entry,
                         conntrack_test_fn test, void *arg)
{
    return test(arg, entry) && holds_now(nl, entry, test, arg) &&
           exchange(nl, IPCTNL_MSG_CT_DELETE, entry, 0, NULL, NULL) == 0;
}

/* --- flows to endpoints that are no longer used --- */

struct sweep {
    const struct flow_key *paths;
    size_t count;
    struct mnl_socket *deleter;
};

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct flow_key));
}

static bool is_stale(void *arg, const struct nlmsghdr *entry)
{
    const struct sweep *s = arg;
    struct flow_key k;
    struct flow f;

    if (!flow_decode(&f, netlink_payload(entry, 0)) ||
        (f.is_answered && f.path.protocol != IPPROTO_UDP))
        return false;
    k = flow_key_of(&f.path);
    return bsearch(&k, s->paths, s->count, sizeof(k), compare_keys) != NULL;
}

static void delete_if_stale(void *arg, const struct nlmsghdr *entry)
{
    const struct sweep *s = arg;

    (void)conntrack_delete_if(s->deleter, entry, is_stale, arg);
}

int conntrack_delete_stale(struct flow_key *paths, size_t count)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);

    if (nl == NULL)
        return -errno;
    qsort(paths, count, sizeof(*paths), compare_keys);
    return conntrack_each(delete_if_stale, &(struct sweep){paths, count, nl});
}

/* --- closed connections --- */

enum { EXPIRE_S = 1 }; /* the shortest timeout, since 0 would delete the entry */

struct closed_sweep {
    const struct ip *ips;
    size_t count;
    uint32_t time_wait_s, close_s, syn_sent_s, established_s; /* the timeouts of these states */
    bool is_liberal;                                          /* conntrack checks no TCP windows */
    struct mnl_socket *changer;
    netlink_fn other;
    void *arg;
};

/* The Pod may have missed the reset and go on sending, so no other client may get the source port
 * early. Only a liberal entry does too much harm to stay. */
static bool reserves_port(const struct closed_sweep *s, const struct nlmsghdr *entry)
{
    struct tcp_entry e;

    return !s->is_liberal && tcp_entry_decode(&e, netlink_payload(entry, 0)) && !e.is_liberal &&
           !ip_eq(e.from.ip, e.new_from.ip);
}

/* Without labels, a half-closed connection can look closed (tcp_state_read). */
static bool has_ended(void *arg, const struct nlmsghdr *entry)
{
    const struct closed_sweep *s = arg;
    struct flow f;

    return flow_decode(&f, netlink_payload(entry, 0)) &&
           (f.is_time_wait || (f.is_reset && !reserves_port(s, entry))) &&
           (uint64_t)f.expires_s + CONNTRACK_SILENT_S <= (f.is_reset ? s->close_s : s->time_wait_s);
}

/* Two kinds of entries without a reply do harm. One from before kube-proxy's rules lets later
 * packets bypass NAT and forwarding. One for an old SYN makes conntrack reject a newer connection
 * with the same ports, so this node drops its packets instead of passing the search on. */
static bool is_stuck(void *arg, const struct nlmsghdr *entry)
{
    const struct closed_sweep *s = arg;
    struct flow f;

    return flow_decode(&f, netlink_payload(entry, 0)) && !f.is_answered &&
           (ip_eq(f.path.ip, f.path.endpoint) ||
            (f.is_syn_sent && (uint64_t)f.expires_s + CONNTRACK_SILENT_S <= s->syn_sent_s));
}

/* Whether only another connection's socket has answered the entry. It must be deleted, because it
 * would take the packets of the real connection, and of every later one with the same ports.
 * Entries in other zones are skipped, because OVN uses the same label bits there. */
static bool has_false_reply(void *, const struct nlmsghdr *entry)
{
    struct tcp_entry e;

    return tcp_entry_decode(&e, netlink_payload(entry, 0)) && e.has_false_reply && !e.has_zone;
}

static bool is_successor(void *, const struct nlmsghdr *entry)
{
    struct flow f;

    return flow_decode(&f, netlink_payload(entry, 0)) && !f.is_time_wait && !f.is_reset &&
           f.expires_s <= EXPIRE_S;
}

/* A client's SYN can replace a closed entry between any two of our requests. A deletion would then
 * hit the new connection, but a short timeout can be taken back. */
static void expire(struct closed_sweep *s, const struct nlmsghdr *entry)
{
    if (holds_now(s->changer, entry, has_ended, s) &&
        exchange(s->changer, IPCTNL_MSG_CT_NEW, entry, EXPIRE_S, NULL, NULL) == 0 &&
        holds_now(s->changer, entry, is_successor, NULL))
        (void)exchange(s->changer, IPCTNL_MSG_CT_NEW, entry, s->established_s, NULL, NULL);
}

/* A short timeout would not remove a liberal entry that a newer connection renews. */
static void sweep_entry(void *arg, const struct nlmsghdr *entry)
{
    struct closed_sweep *s = arg;
    struct tcp_entry e = {0};
    struct flow f;

    if (!flow_decode(&f, netlink_payload(entry, 0)) ||
        bsearch(&f.path.ip, s->ips, s->count, sizeof(*s->ips), ip_cmp_ptr) == NULL)
        return;
    /* With both FINs, the last one may still be under way. */
    if ((f.is_time_wait || f.is_reset) && tcp_entry_decode(&e, netlink_payload(entry, 0)) &&
        (f.is_reset || (e.fins != FINS_OF_BOTH && !has_ended(s, entry))))
        tcp_entry_disarm(s->changer, &e);
    if (has_ended(s, entry) && (s->is_liberal || e.is_liberal))
        (void)conntrack_delete_if(s->changer, entry, has_ended, s);
    else if (has_ended(s, entry))
        expire(s, entry);
    else if (!conntrack_delete_if(s->changer, entry, is_stuck, s) &&
             !conntrack_delete_if(s->changer, entry, has_false_reply, NULL))
        s->other(s->arg, entry);
}

int conntrack_delete_closed(struct ip *ips, size_t count, netlink_fn other, void *arg)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    struct closed_sweep s = {.ips = ips, .count = count, .changer = nl, .other = other, .arg = arg};

    if (nl == NULL)
        return -errno;
    s.time_wait_s = sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_time_wait", 120);
    s.close_s = sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_close", 10);
    s.syn_sent_s = sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_syn_sent", 120);
    s.established_s = conntrack_established_s();
    s.is_liberal = sysctl_digit(CONNTRACK_SYSCTL "tcp_be_liberal") == '1';
    qsort(ips, count, sizeof(*ips), ip_cmp_ptr);
    return conntrack_each(sweep_entry, &s);
}

bool conntrack_adopts_connections(void)
{
    return !sysctl_is_off(CONNTRACK_SYSCTL "tcp_loose");
}

uint32_t conntrack_established_s(void)
{
    return sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_established", 86400);
}
