/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/shadow_kernel.h"

#include "base/mem.h"
#include "conntrack/conntrack.h"
#include "conntrack/give_back.h"
#include "conntrack/tcp_entry.h"
#include "returns/return_marks.h"
#include "tables/freeze_table.h"
#include "tables/relay_table.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_tcp.h>

enum { RESET_S = 10 }; /* conntrack's timeout after a reset */

static const enum ip_family families[] = {IP_V4, IP_V6};

/* --- the entry node --- */

struct listing {
    const struct ip_list *ips;
    struct wr *reply;
    size_t count;
};

/* It lists more than a speaker can keep, so that the rest is counted. */
static void list_entry(void *arg, const struct nlmsghdr *message)
{
    struct listing *l = arg;
    struct handoff_flow f;
    struct tcp_entry e;

    if (!tcp_entry_decode(&e, netlink_payload(message, 0)) || !e.is_open ||
        !ip_list_has(l->ips, e.to.ip) || l->count++ >= 4 * (size_t)SHADOWS_MAX)
        return;
    f = handoff_flow_of(e.from, e.to);
    handoff_flow_write(l->reply, &f);
}

/* Returns 0 or -errno. */
static int adjust_windows(struct tcp_windows *w, const struct handoff_flow *f,
                          const struct tcp_entry *e)
{
    if (!flow_end_eq(f->pod, e->new_to) || !flow_end_eq(f->source, e->new_from))
        return 0; /* the client has reused its port */
    if (f->result == HANDOFF_KNOWN)
        return tcp_windows_loosen(w, *e);
    if (handoff_is_returned(f->result))
        tcp_windows_resume(w, *e, f->result == HANDOFF_RETURNED);
    if (f->result == HANDOFF_OK)
        tcp_windows_advance(w, *e);
    return 0;
}

static enum handoff_result look_up(struct tcp_windows *w, struct handoff_flow *f,
                                   const struct return_wish *returns)
{
    struct tcp_entry e;
    const int r = tcp_entry_find(w->nl, f->client, f->service, &e);

    if (r < 0 && r != -ENOENT)
        return HANDOFF_KERNEL;
    if (r < 0 || !e.is_open || !flow_end_eq(e.from, f->client))
        return HANDOFF_UNTRACKED;
    if (adjust_windows(w, f, &e) < 0)
        return HANDOFF_KERNEL;
    f->pod = e.new_to;
    f->source = e.new_from;
    if (ip_eq(e.from.ip, e.new_from.ip))
        return HANDOFF_LOCAL_POD;
    return !return_marks_describe(returns, &e, &f->via) || e.has_zone || e.is_offloaded
               ? HANDOFF_MARKED
               : HANDOFF_OK;
}

/* --- the Pod's node --- */

static enum handoff_result verify(struct mnl_socket *nl, const struct handoff_flow *f, uint8_t tag,
                                  struct tcp_entry *ret)
{
    return tcp_entry_find_own(nl, f, ret) && ret->tag == tag && !ret->is_offloaded
               ? HANDOFF_OK
               : HANDOFF_UNTRACKED;
}

static enum handoff_result check(struct tcp_windows *w, const struct handoff_flow *f, uint8_t tag)
{
    struct tcp_entry e;
    const enum handoff_result result = verify(w->nl, f, tag, &e);

    if (result == HANDOFF_OK)
        tcp_windows_advance(w, e);
    return result;
}

/* A bypass proves that this node has adopted the connection. A hand-off creates none, so the entry
 * node never deletes an entry here that the hand-off may still need. */
static enum handoff_result put_tag(struct mnl_socket *nl, const struct handoff_flow *f, uint8_t tag)
{
    struct tcp_entry e;

    if (handoff_is_returned(f->result) || f->result == HANDOFF_KERNEL) /* by give_back_all */
        return f->result;
    if (!tcp_entry_find_own(nl, f, &e))
        return tcp_entry_find_bypass(nl, f, &e) ? HANDOFF_KNOWN : HANDOFF_UNTRACKED;
    if (e.is_offloaded)
        return HANDOFF_MARKED;
    if (e.tag == tag)
        return HANDOFF_OK;
    e.tag = tag;
    return tcp_entry_change(nl, tcp_entry_write_tag, &e) == 0 ? HANDOFF_UNCONFIRMED
                                                              : HANDOFF_KERNEL;
}

static bool has_same_ips_as_earlier(const struct handoff_flow *first, const struct handoff_flow *f)
{
    for (const struct handoff_flow *e = f; e-- > first;) {
        if (e->result == HANDOFF_OK && ip_eq(e->pod.ip, f->pod.ip) &&
            ip_eq(e->source.ip, f->source.ip))
            return true;
    }
    return false;
}

/* Freezing pairs of IPs is far quicker than freezing each flow. The bypass takes over from it. */
static int freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    int r = 0;

    for (size_t i = 0; i < ARRAY_SIZE(families) && r == 0; i++) {
        struct flow_keys k = {.family = families[i], .bytes = wr_growing()};

        for (struct handoff_flow *f = q->flows; f < q->flows + q->count; f++) {
            struct tcp_entry own;

            if (f->client.ip.family != k.family || has_same_ips_as_earlier(q->flows, f))
                continue;
            f->result = tcp_entry_find_own(nl, f, &own) ? HANDOFF_OK : HANDOFF_UNTRACKED;
            flow_keys_add(&k, f->source, f->pod);
            flow_keys_add(&k, f->pod, f->result == HANDOFF_OK ? own.new_from : f->source);
        }
        r = freeze_table_add(nl, owner, &k);
        wr_done(&k.bytes);
    }
    return r;
}

/* The entry node may only seem dead. The bypass then delivers what it still sends. All changes are
 * one system call, which halves the time. */
static enum handoff_result adopt(struct mnl_socket *nl, struct handoff_flow *f,
                                 const struct handoff_request *q, uint32_t established_s)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    struct tcp_entry own, other, taken, bypass;
    const bool has_other = tcp_entry_find(nl, f->client, f->service, &other) == 0;
    int r;

    /* An open entry belongs to a newer connection of the client. */
    if ((has_other && other.is_open) || verify(nl, f, q->tag, &own) != HANDOFF_OK)
        return HANDOFF_UNTRACKED;
    taken = bypass = own;
    taken.from = bypass.new_to = f->client;
    taken.to = f->service;
    taken.mark = return_marks_add(q->returns, f, own.mark);
    bypass.expires_s = established_s;
    if (has_other)
        tcp_entry_write_delete(&w, &other);
    tcp_entry_write_delete(&w, &own);
    tcp_entry_write_create(&w, &taken);
    tcp_entry_write_bypass(&w, &bypass);
    r = netlink_exchange(nl, &w, NULL, NULL);
    if (r == 0 || tcp_entry_find_taken(nl, f, &taken))
        return HANDOFF_OK;
    f->attempt = (uint32_t)-r;
    /* Nothing else can be tried if these fail. */
    (void)tcp_entry_change(nl, tcp_entry_write_delete, &own);
    (void)tcp_entry_change(nl, tcp_entry_write_create, &own);
    return HANDOFF_KERNEL;
}

/* The Pod has closed its side, and the client's answer has taken the bypass. The entry node would
 * have claimed the connection if it were still open there. */
static bool has_closed_unseen(const struct tcp_entry *e, const struct handoff_flow *f)
{
    return f->result == HANDOFF_KNOWN && e->state != TCP_CONNTRACK_ESTABLISHED &&
           e->has_reply_ack && !e->has_original_ack;
}

/* A closed entry is liberal too, and would capture the client's next connection. A sweep can come
 * too late for that. Returns whether the entry is still there. */
static bool awaits_silence(struct mnl_socket *nl, const struct tcp_entry *e,
                           const struct handoff_flow *f)
{
    return tcp_entry_was_taken(e, f) && e->state == TCP_CONNTRACK_TIME_WAIT &&
           ((uint64_t)e->expires_s + CONNTRACK_SILENT_S > conntrack_time_wait_s() ||
            tcp_entry_change(nl, tcp_entry_write_delete, e) < 0);
}

/* While the client's packets take the bypass, the entry sees no ACK, FIN or reset from it. */
static enum handoff_result renew(struct mnl_socket *nl, const struct handoff_flow *f,
                                 uint32_t established_s)
{
    struct tcp_entry e, bypass;
    bool is_open = tcp_entry_find_taken(nl, f, &e);
    const bool has_bypass = tcp_entry_find_bypass(nl, f, &bypass);
    const bool is_reset = has_bypass && bypass.state == TCP_CONNTRACK_CLOSE;

    if (is_open && has_closed_unseen(&e, f))
        is_open = tcp_entry_change(nl, tcp_entry_write_delete, &e) < 0;
    if (is_open && e.state == TCP_CONNTRACK_ESTABLISHED) {
        e.expires_s = is_reset ? RESET_S : established_s;
        (void)tcp_entry_change(nl, tcp_entry_write_timeout, &e); /* the next call tries again */
    }
    if (has_bypass && (!is_open || is_reset))
        (void)tcp_entry_change(nl, tcp_entry_write_delete_bypass, &bypass); /* or it expires */
    if (is_reset) /* without the bypass, the next renewal would revive the entry */
        return HANDOFF_UNTRACKED;
    return is_open || awaits_silence(nl, &e, f) ? HANDOFF_OK : HANDOFF_UNTRACKED;
}

/* --- any node --- */

static void hold(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    const int64_t ms = mono_sub(q->deadline, mono_now()) / NS_PER_MS;

    for (size_t i = 0; i < q->link_count && ms > 0 && ms < RELAY_LEASE_MS; i++) {
        for (size_t k = 0; k < ARRAY_SIZE(families); k++) /* the link may lack the family */
            (void)relay_table_hold(nl, relay_table_name(owner, q->links[i]).s, families[k],
                                   (uint32_t)ms);
    }
}

int shadow_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                     struct wr *reply)
{
    struct tcp_windows w = {.nl = nl, .owner = owner, .established_s = conntrack_established_s()};
    const int r = q->step == SHADOW_ADOPT ? freeze(nl, owner, q) : 0;

    if (q->step == SHADOW_LIST)
        return conntrack_each(list_entry, &(struct listing){&q->ips, reply, 0});
    if (q->step == SHADOW_HOLD)
        hold(nl, owner, q);
    if (q->step == SHADOW_THAW) {
        freeze_table_delete(nl, owner, false);
        tcp_windows_thaw(&w);
    }
    if (q->step == SHADOW_TAG)
        give_back_all(&w, q);
    for (struct handoff_flow *f = q->flows; r == 0 && f < q->flows + q->count; f++) {
        f->result = q->step == SHADOW_LOOK_UP ? look_up(&w, f, q->returns)
                    : q->step == SHADOW_TAG   ? put_tag(nl, f, q->tag)
                    : q->step == SHADOW_ADOPT ? adopt(nl, f, q, w.established_s)
                    : q->step == SHADOW_RENEW ? renew(nl, f, w.established_s)
                                              : check(&w, f, q->tag);
        handoff_flow_write(reply, f);
    }
    tcp_windows_finish(&w);
    if (w.has_frozen)
        wr_u8(reply, 1);
    return r;
}
