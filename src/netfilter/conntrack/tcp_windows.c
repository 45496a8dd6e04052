/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/tcp_windows.h"

#include "base/mem.h"
#include "tables/freeze_table.h"

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <stdlib.h>

/* --- the freeze --- */

/* The table of a hand-off must outlast ours. */
static char *table_owner(const struct tcp_windows *w)
{
    return xasprintf("%s/windows", w->owner);
}

int tcp_windows_freeze(struct tcp_windows *w, const struct tcp_entry *entries, size_t count)
{
    static const enum ip_family families[] = {IP_V4, IP_V6};
    CLEANUP(xfreep) char *owner = table_owner(w);
    int r = 0;

    w->has_frozen |= count > 0;
    for (size_t i = 0; i < ARRAY_SIZE(families) && r == 0; i++) {
        struct flow_keys k = {.family = families[i], .has_ports = true, .bytes = wr_growing()};

        for (size_t n = 0; n < count; n++) {
            flow_keys_add(&k, entries[n].from, entries[n].to);
            flow_keys_add(&k, entries[n].new_to, entries[n].new_from);
        }
        r = freeze_table_add(w->nl, owner, &k);
        wr_done(&k.bytes);
    }
    return r;
}

void tcp_windows_thaw(const struct tcp_windows *w)
{
    CLEANUP(xfreep) char *owner = table_owner(w);

    freeze_table_delete(w->nl, owner, true);
}

/* --- the stages --- */

/* This is a little less than a packet sets, so it shows whether one has passed in the last minute.
 */
static uint32_t quiet_timeout_s(const struct tcp_windows *w)
{
    return w->established_s - (w->established_s / 8 < 60 ? w->established_s / 8 : 60);
}

/* An entry that has missed ACKs has a timeout of only five minutes. */
static void set_stage(const struct tcp_windows *w, struct tcp_entry *e, enum tcp_stage stage)
{
    e->stage = e->lacks_scales ? TCP_SETTLED : stage;
    if (e->state == TCP_CONNTRACK_ESTABLISHED)
        e->expires_s = quiet_timeout_s(w);
}

void tcp_windows_begin(const struct tcp_windows *w, struct tcp_entry *e)
{
    set_stage(w, e, TCP_LEARNING);
}

int tcp_windows_loosen(const struct tcp_windows *w, struct tcp_entry e)
{
    set_stage(w, &e, !e.is_liberal || e.stage == TCP_LOOSENED ? TCP_LOOSENED : TCP_LEARNING);
    return tcp_entry_change(w->nl, tcp_entry_write_stage, &e);
}

static void restart(struct tcp_windows *w, const struct tcp_entry *e)
{
    w->restarts = array_grow(w->restarts, &w->cap, w->count + 1, sizeof(*e));
    w->restarts[w->count++] = *e;
}

/* If a change fails here or below, the next call of tcp_windows_advance tries again. */
void tcp_windows_resume(struct tcp_windows *w, struct tcp_entry e, bool has_missed_packets)
{
    if (e.stage == TCP_LOOSENED && !has_missed_packets)
        (void)tcp_entry_change(w->nl, tcp_entry_write_strict, &e);
    else if (e.stage != TCP_SETTLED)
        restart(w, &e);
}

/* Packets have passed, but those of at least one direction were outside the windows. Such packets
 * can also keep the short timeout in force. */
static bool is_outdated(const struct tcp_windows *w, const struct tcp_entry *e)
{
    return e->has_original_ack || e->has_reply_ack || e->expires_s > quiet_timeout_s(w) ||
           (e->stage == TCP_CHECKING && e->expires_s < quiet_timeout_s(w) / 2);
}

void tcp_windows_advance(struct tcp_windows *w, struct tcp_entry e)
{
    const bool fits = e.has_original_ack && e.has_reply_ack;

    if (e.stage == TCP_SETTLED)
        return;
    if (e.stage == TCP_LOOSENED ||
        (!fits && e.state == TCP_CONNTRACK_ESTABLISHED && is_outdated(w, &e))) {
        restart(w, &e);
    } else if (fits && e.stage == TCP_CHECKING) {
        (void)tcp_entry_change(w->nl, tcp_entry_write_strict, &e);
    } else if (fits) {
        set_stage(w, &e, TCP_CHECKING);
        (void)tcp_entry_change(w->nl, tcp_entry_write_stage, &e);
    }
}

/* The freeze can take seconds, so each entry is read again. A successor has no stage. */
void tcp_windows_finish(struct tcp_windows *w)
{
    CLEANUP(xfreep) struct tcp_entry *all = TAKE(w->restarts);
    const size_t count = w->count;

    w->count = w->cap = 0;
    if (count == 0 || tcp_windows_freeze(w, all, count) < 0)
        return;
    for (size_t i = 0; i < count; i++) {
        struct tcp_entry e;

        if (tcp_entry_find(w->nl, all[i].from, all[i].to, &e) < 0 || !e.is_open ||
            e.stage == TCP_SETTLED)
            continue;
        tcp_windows_begin(w, &e);
        (void)tcp_entry_replace(w->nl, &e, e.from, e.to, e.mark);
    }
}
