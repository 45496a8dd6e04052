/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/give_back.h"

#include "base/mem.h"
#include "net/netlink_socket.h"
#include "returns/return_marks.h"

#include <linux/netfilter/nf_conntrack_tcp.h>

/* A SYN from the entry node replaces the bypass, and a hand-off deletes it. So the bypass proves
 * that the entry node has neither given the ports to another client, nor given the connection up.
 */
static bool find(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret_taken,
                 struct tcp_entry *ret_bypass)
{
    return f->result == HANDOFF_KNOWN && tcp_entry_find_bypass(nl, f, ret_bypass) &&
           ret_bypass->state != TCP_CONNTRACK_CLOSE && tcp_entry_find_taken(nl, f, ret_taken) &&
           !ret_taken->is_offloaded;
}

static struct tcp_entry own_entry(struct tcp_entry taken, const struct handoff_flow *f,
                                  const struct handoff_request *q)
{
    taken.from = f->source;
    taken.to = f->pod;
    taken.tag = q->tag;
    taken.mark = return_marks_remove(q->returns, f, taken.mark);
    return taken;
}

/* The new entry is liberal even if no packet has passed. One side may be waiting to retransmit, and
 * the other would then acknowledge more than the entry has seen. */
static enum handoff_result give_back(const struct tcp_windows *w, const struct handoff_flow *f,
                                     const struct handoff_request *q)
{
    CLEANUP(netlink_writer_done) struct netlink_writer changes = {0};
    struct tcp_entry taken, bypass, own, found;

    if (!find(w->nl, f, &taken, &bypass))
        return f->result;
    own = own_entry(taken, f, q);
    tcp_windows_begin(w, &own);
    tcp_entry_write_delete(&changes, &taken);
    tcp_entry_write_delete_bypass(&changes, &bypass);
    tcp_entry_write_create(&changes, &own);
    if (netlink_exchange(w->nl, &changes, NULL, NULL) < 0 &&
        !tcp_entry_find_own(w->nl, f, &found)) {
        /* Nothing else can be tried if these fail. */
        (void)tcp_entry_change(w->nl, tcp_entry_write_create, &taken);
        (void)tcp_entry_change(w->nl, tcp_entry_write_bypass, &bypass);
        return HANDOFF_KERNEL;
    }
    return taken.has_original_ack || taken.has_reply_ack || taken.stage != TCP_SETTLED
               ? HANDOFF_RETURNED
               : HANDOFF_RETURNED_IDLE;
}

void give_back_all(struct tcp_windows *w, const struct handoff_request *q)
{
    CLEANUP(xfreep) struct tcp_entry *entries = xcalloc(q->count + 1, sizeof(*entries));
    CLEANUP(xfreep) size_t *flows = xcalloc(q->count + 1, sizeof(*flows));
    size_t count = 0;
    bool is_frozen;

    for (size_t i = 0; i < q->count; i++) {
        struct tcp_entry taken, bypass;

        if (!find(w->nl, &q->flows[i], &taken, &bypass))
            continue;
        entries[count] = own_entry(taken, &q->flows[i], q);
        flows[count++] = i;
    }
    if (count == 0)
        return;
    is_frozen = tcp_windows_freeze(w, entries, count) == 0;
    for (size_t i = 0; i < count; i++) {
        struct handoff_flow *f = &q->flows[flows[i]];

        f->result = is_frozen ? give_back(w, f, q) : HANDOFF_KERNEL;
    }
    handoff_forget_served(w->nl, w->owner, q, handoff_is_returned);
}
