/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/challenge.h"

#include "base/fd.h"
#include "conntrack/conntrack.h"
#include "conntrack/tcp_entry.h"
#include "net/sysctl.h"
#include "tables/relay_round.h"

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <poll.h>

/* Unacknowledged data shortens the timeout again, so one look at the end could miss the renewal. */
enum { LOOKS_PER_SYN = 14, PAUSE_MS = 20 };
/* After a keepalive, a Linux socket ignores a SYN for 0.5 s (tcp_invalid_ratelimit). The last SYN
 * comes later than that. */
enum { SYNS = 3 };

bool challenge_suits(const struct tcp_entry *e)
{
    return e->state == TCP_CONNTRACK_ESTABLISHED && e->is_open && !e->has_zone && !e->is_offloaded;
}

/* The shorter timeout makes a renewal visible. */
static bool prepare(struct mnl_socket *nl, struct tcp_entry e, uint32_t timeout_s)
{
    e.expires_s = timeout_s;
    return tcp_entry_change(nl, tcp_entry_write_unheard, &e) == 0;
}

static void send_syn(const struct tcp_entry *e)
{
    CLEANUP(fd_closep) int fd = relay_nudge_open(e->from.ip.family);

    relay_challenge_send(fd, &(struct relay_flow){.client = e->from.ip,
                                                  .service = e->to.ip,
                                                  .client_port = e->from.port,
                                                  .service_port = e->to.port});
}

/* Returns whether the entry still awaits its answer. */
static bool look_at(struct mnl_socket *nl, struct challenge *c, uint32_t short_s, bool is_liberal)
{
    struct tcp_entry now;

    if (tcp_entry_find(nl, c->entry.from, c->entry.to, &now) < 0 || !now.is_open)
        return false;
    c->is_answered = now.has_reply_ack;
    c->is_renewed |= (is_liberal || now.is_liberal) && now.expires_s > short_s;
    return !c->is_answered;
}

void challenge_all(struct mnl_socket *nl, struct challenge *all, size_t count)
{
    const uint32_t full_s = conntrack_established_s();
    const uint32_t short_s = full_s - full_s / 8;
    const bool is_liberal = sysctl_digit(CONNTRACK_SYSCTL "tcp_be_liberal") == '1';
    bool has_pending = count > 0;

    for (size_t i = 0; i < count; i++)
        all[i].is_pending = prepare(nl, all[i].entry, short_s);
    for (int look = 0; look < SYNS * LOOKS_PER_SYN && has_pending; look++) {
        for (size_t i = 0; i < count && look % LOOKS_PER_SYN == 0; i++) {
            if (all[i].is_pending)
                send_syn(&all[i].entry);
        }
        (void)poll(NULL, 0, PAUSE_MS);
        has_pending = false;
        for (struct challenge *c = all; c < all + count; c++) {
            c->is_pending = c->is_pending && look_at(nl, c, short_s, is_liberal);
            has_pending |= c->is_pending;
        }
    }
}
