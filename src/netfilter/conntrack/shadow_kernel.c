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

enum {
    FEW_FLOWS = 512,
    /* Conntrack allows 300 s while it misses an ACK, and after a reset that it doubts. In the first
     * 20 s, the Pod's node can still say that the connection has ended. */
    SHORT_S = 280,
    RETIRED_S = 240, /* of a bypass; a late claim still finds it */
};

static const enum ip_family families[] = {IP_V4, IP_V6};

struct job {
    struct mnl_socket *nl;
    const struct handoff_request *request;
    uint32_t established_s;
    int error; /* of the last adoption that has failed */
};

static enum handoff_result put_tag(const struct job *j, struct tcp_entry e)
{
    e.tag = j->request->tag;
    return tcp_entry_change(j->nl, tcp_entry_write_tag, &e) == 0 ? HANDOFF_UNCONFIRMED
                                                                 : HANDOFF_KERNEL;
}

/* --- the entry node --- */

/* A liberal entry may never catch up with the windows, and then keeps missing the ACKs. */
static bool needs_loosening(const struct job *j, const struct tcp_entry *e, bool is_unused)
{
    return (j->request->step == SHADOW_LOOSEN && !is_unused) ||
           (j->request->step == SHADOW_REFRESH && e->is_liberal && e->expires_s <= SHORT_S);
}

static enum handoff_result look_up(const struct job *j, struct handoff_flow *f)
{
    const struct handoff_flow told = *f;
    struct tcp_entry e;
    const int r = tcp_entry_find(j->nl, f->client, f->service, &e);
    /* Only a new handshake makes a strict entry without the tag. */
    const bool is_successor =
        e.state != TCP_CONNTRACK_NONE && !e.is_liberal && e.tag != j->request->tag;

    /* That or a reset proves the end, whereas a missing entry may have been lost. */
    f->fins = is_successor || e.state == TCP_CONNTRACK_CLOSE || e.state == TCP_CONNTRACK_SYN_SENT
                  ? FINS_OF_BOTH
                  : 0;
    if (r < 0 || !flow_end_eq(e.from, f->client))
        return r < 0 && r != -ENOENT ? HANDOFF_KERNEL : HANDOFF_UNTRACKED;
    if (e.state == TCP_CONNTRACK_CLOSE) /* in TIME_WAIT, a FIN may still be retransmitted */
        tcp_entry_disarm(j->nl, &e);
    if (e.is_liberal)
        tcp_entry_delete_silent(j->nl, &e);
    if (!e.is_open)
        return HANDOFF_UNTRACKED;
    /* Delete an entry without a handshake if the Pod's node says that its connection has closed.
     * The proxy has given a lost connection the source port of a socket in TIME-WAIT. That socket
     * answers with ACKs instead of a reset, so the client would wait for ever. */
    if (e.lacks_scales && e.fins == 0 && told.fins == FINS_OF_BOTH && e.tag == j->request->tag &&
        tcp_entry_change(j->nl, tcp_entry_write_delete, &e) == 0)
        return HANDOFF_UNTRACKED;
    *f = handoff_describe(&e, j->request->returns);
    if (e.is_liberal) /* the previous speaker of this node may have adopted it */
        (void)adoption_inspect(j->nl, f, &(struct adoption){0});
    if (f->result == HANDOFF_OK && e.tag != j->request->tag)
        f->result = put_tag(j, e);
    if (f->result == HANDOFF_OK && needs_loosening(j, &e, told.is_unused) &&
        tcp_entry_loosen(j->nl, e, j->established_s) < 0)
        return HANDOFF_KERNEL;
    if (f->result == HANDOFF_OK)
        tcp_entry_add_fins(j->nl, &e, told.fins);
    f->fins = e.fins | (e.state == TCP_CONNTRACK_LAST_ACK ? FIN_OF_CLIENT : 0);
    return f->result;
}

/* --- the Pod's node --- */

static enum handoff_result verify(const struct job *j, struct handoff_flow *f)
{
    struct tcp_entry own;
    const bool has_any = tcp_entry_find(j->nl, f->source, f->pod, &own) == 0;
    const bool has_own = has_any && tcp_entry_is_own(&own, f);
    enum handoff_result adoption;
    struct adoption a;

    if (has_own && own.is_offloaded)
        return HANDOFF_MARKED;
    if (has_own && own.tag == j->request->tag) {
        tcp_entry_add_fins(j->nl, &own, f->fins);
        f->fins = own.fins;
        return HANDOFF_OK;
    }
    adoption = adoption_inspect_with(j->nl, f, has_any ? &own : NULL, &a);
    /* The entry node may have missed a FIN. A bypass looks closed too, but leads elsewhere. */
    if (own.is_closed && tcp_entry_leads(&own, f->source, f->pod))
        f->fins = FINS_OF_BOTH;
    if (!has_own || j->request->step != SHADOW_TAG)
        return has_own ? HANDOFF_UNTRACKED : adoption;
    /* The client has connected again, so an entry that we have made for its port has missed the
     * end. */
    if (!own.is_liberal && a.taken.is_open && a.taken.is_liberal && !a.taken.lacks_scales &&
        (ip_eq(a.taken.new_from.ip, f->source.ip) || !a.taken.has_original_ack))
        (void)tcp_entry_change(j->nl, tcp_entry_write_delete, &a.taken);
    return put_tag(j, own);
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

/* Freezing pairs of IPs is far quicker than freezing each flow, but delays the new connections of
 * an entry node that still runs. The bypass takes over from the freeze. */
static int freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    int r = 0;

    if (q->count <= FEW_FLOWS)
        return adoption_freeze(nl, owner, q);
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
static enum handoff_result adopt(struct job *j, const struct handoff_flow *f)
{
    struct mnl_socket *nl = j->nl;
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    struct tcp_entry own, other, taken, bypass;
    const bool has_other = tcp_entry_find(nl, f->client, f->service, &other) == 0;
    int r;

    /* An open entry belongs to a newer connection, unless it came through the same entry node. */
    if ((has_other && other.is_open && !tcp_entry_was_taken(&other, f)) ||
        !tcp_entry_find_own(nl, f, &own) || own.tag != j->request->tag || own.is_offloaded)
        return HANDOFF_UNTRACKED;
    taken = bypass = own;
    taken.from = bypass.new_to = f->client;
    taken.to = f->service;
    taken.mark = return_marks_add(j->request->returns, f, own.mark);
    bypass.expires_s = j->established_s;
    if (has_other)
        tcp_entry_write_delete(&w, &other);
    tcp_entry_write_delete(&w, &own);
    tcp_entry_write_create(&w, &taken);
    tcp_entry_write_bypass(&w, &bypass);
    r = netlink_exchange(nl, &w, NULL, NULL);
    if (r == 0 || tcp_entry_find_taken(nl, f, &taken))
        return HANDOFF_OK;
    j->error = -r;
    /* Nothing else can be tried if these fail. */
    (void)tcp_entry_change(nl, tcp_entry_write_delete, &own);
    (void)tcp_entry_change(nl, tcp_entry_write_create, &own);
    return HANDOFF_KERNEL;
}

/* While the client's packets take the bypass, the entry sees no ACK or FIN from it. A change that
 * fails only leaves an entry to its earlier timeout. */
static enum handoff_result renew(const struct job *j, struct handoff_flow *f)
{
    const bool retires = j->request->step == SHADOW_RETIRE;
    struct adoption a;
    const enum handoff_result result = adoption_inspect(j->nl, f, &a);

    /* Without labels, only the missing claim shows that the client's FIN has taken the bypass. */
    if (result == HANDOFF_KNOWN && retires && a.taken.fins == FIN_OF_POD &&
        a.bypass.has_original_ack && !a.taken.has_original_ack)
        tcp_entry_add_fins(j->nl, &a.taken, FIN_OF_CLIENT);
    if (result == HANDOFF_KNOWN && a.taken.state == TCP_CONNTRACK_ESTABLISHED)
        a.taken.expires_s = j->established_s;
    /* With an outdated ACK of the Pod, the entry would ignore the client's reset. */
    if (result == HANDOFF_KNOWN)
        (void)tcp_entry_change(j->nl,
                               a.taken.has_original_ack || a.bypass.has_original_ack
                                   ? tcp_entry_write_unheard
                                   : tcp_entry_write_timeout,
                               &a.taken);
    if (retires || a.taken.state == TCP_CONNTRACK_CLOSE)
        tcp_entry_disarm(j->nl, &a.taken);
    if (!retires)
        return result;
    a.bypass.expires_s = RETIRED_S; /* since Linux 6.0, a fixed timeout cannot be changed */
    if ((result == HANDOFF_KNOWN || result == HANDOFF_CLOSED) &&
        tcp_entry_change(j->nl, tcp_entry_write_delete_bypass, &a.bypass) == 0)
        (void)tcp_entry_change(j->nl, tcp_entry_write_bypass, &a.bypass);
    return result;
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

static enum handoff_result do_step(struct job *j, enum handoff_step step, struct handoff_flow *f)
{
    if (step == SHADOW_LOOK_UP || step == SHADOW_LOOSEN || step == SHADOW_REFRESH)
        return look_up(j, f);
    if (step == SHADOW_RENEW || step == SHADOW_RETIRE)
        return renew(j, f);
    if (step == SHADOW_GIVE_BACK && (f->result == HANDOFF_RETURNED || f->result == HANDOFF_KERNEL))
        return f->result;
    return step == SHADOW_ADOPT ? adopt(j, f) : verify(j, f);
}

int shadow_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                     struct wr *reply)
{
    struct job j = {nl, q, .established_s = conntrack_established_s()};
    const int r = q->step == SHADOW_ADOPT ? freeze(nl, owner, q) : 0;

    if (q->step == SHADOW_LIST || q->step == SHADOW_RELEASE)
        return handoff_kernel_do(nl, owner, q, reply);
    if (q->step == SHADOW_HOLD)
        hold(nl, owner, q);
    if (q->step == SHADOW_THAW) {
        freeze_table_delete(nl, owner, false);
        adoption_thaw(nl, owner);
    }
    if (q->step == SHADOW_GIVE_BACK)
        give_back_all(nl, owner, q);
    for (struct handoff_flow *f = q->flows; r == 0 && f < q->flows + q->count; f++) {
        f->result = do_step(&j, q->step, f);
        handoff_flow_write(reply, f);
    }
    if (q->step == SHADOW_ADOPT)
        wr_u8(reply, (uint8_t)j.error);
    return r;
}
