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
    if (tcp_entry_change(nl, tcp_entry_write_timeout, &e) == 0)
        relay_challenge_send(fd, &(struct relay_flow){.client = e.from.ip,
                                                      .service = e.to.ip,
                                                      .client_port = e.from.port,
                                                      .service_port = e.to.port});
}

static uint32_t timeout_of(struct mnl_socket *nl, const struct tcp_entry *e)
{
    struct tcp_entry now;

    return tcp_entry_find(nl, e->from, e->to, &now) == 0 ? now.expires_s : 0;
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
            all[i].is_answered = all[i].is_answered || timeout_of(nl, &all[i].entry) > short_s;
    }
}
