/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/give_back.h"

#include "base/mem.h"
#include "conntrack/conntrack.h"
#include "returns/return_marks.h"
#include "tables/freeze_table.h"

#include <linux/netfilter/nf_conntrack_tcp.h>

#define TABLE_OWNER "%s/windows" /* the table of a hand-off must outlast ours */

enum { DOUBT_S = 30 }; /* as conntrack waits for the last ACK */

enum handoff_result adoption_inspect(struct mnl_socket *nl, struct handoff_flow *f,
                                     struct adoption *ret)
{
    struct tcp_entry e;

    return adoption_inspect_with(nl, f, tcp_entry_find(nl, f->source, f->pod, &e) == 0 ? &e : NULL,
                                 ret);
}

enum handoff_result adoption_inspect_with(struct mnl_socket *nl, struct handoff_flow *f,
                                          const struct tcp_entry *found, struct adoption *ret)
{
    struct tcp_entry *taken = &ret->taken, *bypass = &ret->bypass;
    const bool has_any = found != NULL;
    const bool has_bypass = has_any && tcp_entry_leads(found, f->source, f->client);

    *bypass = has_any ? *found : (struct tcp_entry){.from = f->source, .to = f->pod};
    /* The client's next connection has another source port, or its SYN has made the entry strict.
     */
    if (tcp_entry_find(nl, f->client, f->service, taken) < 0 || !tcp_entry_was_taken(taken, f) ||
        (has_bypass && !flow_end_eq(taken->new_from, bypass->new_from)) ||
        !(taken->is_liberal || taken->is_closed || taken->is_offloaded))
        return has_bypass ? HANDOFF_CLOSED : HANDOFF_UNTRACKED;
    tcp_entry_delete_silent(nl, taken);
    /* The client has sent a reset. Or a SYN has replaced the bypass, and the entry node has seen
     * the end. */
    if ((has_bypass
             ? bypass->state == TCP_CONNTRACK_CLOSE
             : has_any && f->fins == FINS_OF_BOTH && flow_end_eq(taken->new_from, f->source)) &&
        tcp_entry_change(nl, tcp_entry_write_delete, taken) == 0)
        return has_bypass ? HANDOFF_CLOSED : HANDOFF_UNTRACKED;
    /* The client's FIN may have taken the bypass. But the entry node may also have rebooted, and
     * given the port to another client. The next packet of an open connection undoes this. */
    if (has_any && !has_bypass && !taken->is_closed && (taken->fins & FIN_OF_POD) != 0 &&
        taken->expires_s > DOUBT_S) {
        taken->expires_s = DOUBT_S;
        (void)tcp_entry_change(nl, tcp_entry_write_timeout, taken);
    }
    if (!has_bypass || taken->is_offloaded)
        return HANDOFF_NO_BYPASS;
    tcp_entry_add_fins(nl, taken, f->fins | (bypass->has_original_fin ? FIN_OF_CLIENT : 0));
    f->is_unused = !taken->has_original_ack && !taken->has_reply_ack && !bypass->has_original_ack;
    f->fins = taken->fins | (taken->state == TCP_CONNTRACK_LAST_ACK ? FIN_OF_POD : 0);
    return taken->is_open ? HANDOFF_KNOWN : HANDOFF_CLOSED;
}

/* The bypass proves that the entry node has neither given the ports to another client, nor given
 * the connection up. The freeze can take seconds, so the entries are read again. */
static enum handoff_result give_back(struct mnl_socket *nl, struct handoff_flow *f,
                                     const struct handoff_request *q, uint32_t established_s)
{
    CLEANUP(netlink_writer_done) struct netlink_writer changes = {0};
    const bool is_strict = f->is_unused; /* on the entry node */
    struct adoption a;
    const enum handoff_result found = adoption_inspect(nl, f, &a);
    struct tcp_entry own = a.taken;

    if (found != HANDOFF_KNOWN || (is_strict && !f->is_unused))
        return found;
    own.from = f->source;
    own.to = f->pod;
    own.tag = q->tag;
    own.mark = return_marks_remove(q->returns, f, own.mark);
    if (own.state == TCP_CONNTRACK_ESTABLISHED)
        own.expires_s = established_s;
    tcp_entry_write_delete(&changes, &a.taken);
    tcp_entry_write_delete_bypass(&changes, &a.bypass);
    tcp_entry_write_create(&changes, &own);
    if (netlink_exchange(nl, &changes, NULL, NULL) == 0 || tcp_entry_find_own(nl, f, &own))
        return HANDOFF_RETURNED;
    /* Nothing else can be tried if these fail. */
    (void)tcp_entry_change(nl, tcp_entry_write_create, &a.taken);
    (void)tcp_entry_change(nl, tcp_entry_write_bypass, &a.bypass);
    return HANDOFF_KERNEL;
}

int adoption_freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    CLEANUP(xfreep) struct tcp_entry *entries = xcalloc(q->count + 1, sizeof(*entries));
    CLEANUP(xfreep) char *table_owner = xasprintf(TABLE_OWNER, owner);

    for (size_t i = 0; i < q->count; i++) {
        q->flows[i].result = HANDOFF_OK;
        if (tcp_entry_find(nl, q->flows[i].source, q->flows[i].pod, &entries[i]) < 0)
            entries[i].new_from = q->flows[i].source;
    }
    return handoff_freeze(nl, table_owner, q, entries);
}

void give_back_all(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    const uint32_t established_s = conntrack_established_s();
    const bool is_frozen = adoption_freeze(nl, owner, q) == 0;

    for (struct handoff_flow *f = q->flows; f < q->flows + q->count; f++)
        f->result = is_frozen ? give_back(nl, f, q, established_s) : HANDOFF_KERNEL;
    handoff_forget_served(nl, owner, q, HANDOFF_RETURNED);
}

void adoption_thaw(struct mnl_socket *nl, const char *owner)
{
    CLEANUP(xfreep) char *table_owner = xasprintf(TABLE_OWNER, owner);

    freeze_table_delete(nl, table_owner, true);
}
