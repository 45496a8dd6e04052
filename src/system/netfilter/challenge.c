/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/challenge.h"

#include "base/fd.h"
#include "net/sysctl.h"
#include "netfilter/conntrack.h"
#include "netfilter/relay_round.h"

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
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    e.expires_s = timeout_s;
    tcp_entry_write_timeout(&w, &e);
    if (netlink_exchange(nl, &w, NULL, NULL) == 0)
        relay_challenge_send(fd, &(struct relay_flow){.client = e.from.ip,
                                                      .service = e.to.ip,
                                                      .client_port = e.from.port,
                                                      .service_port = e.to.port});
}

static void on_entry(void *arg, const struct nlmsghdr *message)
{
    (void)tcp_entry_decode(arg, netlink_payload(message, 0)); /* else it has no timeout */
}

static uint32_t timeout_of(struct mnl_socket *nl, const struct tcp_entry *e)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    struct tcp_entry now = {0};

    tcp_entry_write_get(&w, e);
    return netlink_exchange(nl, &w, on_entry, &now) == 0 ? now.expires_s : 0;
}

void challenge_all(struct mnl_socket *nl, struct challenge *all, size_t count)
{
    const uint32_t full_s = sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_established", 86400);
    const uint32_t short_s = full_s - full_s / 8;

    for (size_t i = 0; i < count; i++)
        send_syn(nl, all[i].entry, short_s);
    for (int look = 0; look < LOOKS && count > 0; look++) {
        (void)poll(NULL, 0, PAUSE_MS);
        for (size_t i = 0; i < count; i++)
            all[i].is_answered = all[i].is_answered || timeout_of(nl, &all[i].entry) > short_s;
    }
}
