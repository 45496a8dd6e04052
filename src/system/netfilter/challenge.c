/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/challenge.h"

#include "base/fd.h"
#include "netfilter/conntrack.h"
#include "netfilter/relay_round.h"
#include "netfilter/tcp_entry.h"

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <poll.h>

/* Unacknowledged data shortens the timeout again, so one look at the end could miss the renewal. */
enum { LOOKS = 15, PAUSE_MS = 20 };

bool challenge_suits(const struct tcp_entry *e)
{
    return e->state == TCP_CONNTRACK_ESTABLISHED && e->is_open && !e->has_zone && !e->is_offloaded;
}

/* The shorter timeout makes a renewal visible. */
static void send_syn(struct mnl_socket *nl, struct tcp_entry e, uint32_t timeout_s)
{
    CLEANUP(fd_closep) int fd = relay_nudge_open(e.from.ip.family);

    e.expires_s = timeout_s;
    if (tcp_entry_change(nl, tcp_entry_write_unheard, &e) == 0)
        relay_challenge_send(fd, &(struct relay_flow){.client = e.from.ip,
                                                      .service = e.to.ip,
                                                      .client_port = e.from.port,
                                                      .service_port = e.to.port});
}

static void look_at(struct mnl_socket *nl, struct challenge *c, uint32_t short_s)
{
    struct tcp_entry now;

    if (c->is_answered || tcp_entry_find(nl, c->entry.from, c->entry.to, &now) < 0)
        return;
    c->is_answered = now.has_reply_ack && now.is_open;
    c->is_renewed |= now.expires_s > short_s;
}

void challenge_all(struct mnl_socket *nl, struct challenge *all, size_t count)
{
    const uint32_t full_s = conntrack_established_s();
    const uint32_t short_s = full_s - full_s / 8;

    for (size_t i = 0; i < count; i++)
        send_syn(nl, all[i].entry, short_s);
    for (int look = 0; look < LOOKS && count > 0; look++) {
        (void)poll(NULL, 0, PAUSE_MS);
        for (size_t i = 0; i < count; i++)
            look_at(nl, &all[i], short_s);
    }
}
