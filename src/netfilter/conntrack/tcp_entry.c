/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/tcp_entry.h"

#include "net/netlink_socket.h"
#include "net/sysctl.h"
#include "requests/conntrack_wire.h"

#include <linux/netfilter/nf_conntrack_tcp.h>

static uint32_t time_wait_s(void)
{
    return sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_time_wait", 120);
}

int tcp_entry_change(struct mnl_socket *nl,
                     void (*write)(struct netlink_writer *w, const struct tcp_entry *e),
                     const struct tcp_entry *e)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    write(&w, e);
    return netlink_exchange(nl, &w, NULL, NULL);
}

static void on_found(void *arg, const struct nlmsghdr *message)
{
    (void)tcp_entry_decode(arg, netlink_payload(message, 0)); /* else it is not open */
}

int tcp_entry_find(struct mnl_socket *nl, struct flow_end from, struct flow_end to,
                   struct tcp_entry *ret)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    *ret = (struct tcp_entry){.from = from, .to = to};
    tcp_entry_write_get(&w, ret);
    return netlink_exchange(nl, &w, on_found, ret);
}

bool tcp_entry_leads(const struct tcp_entry *e, struct flow_end from, struct flow_end pod)
{
    return flow_end_eq(e->from, from) && flow_end_eq(e->new_to, pod);
}

/* Both entries have the same reply tuple, so they cannot exist together. */
bool tcp_entry_replace(struct mnl_socket *nl, const struct tcp_entry *old, struct flow_end from,
                       struct flow_end to, uint32_t mark)
{
    struct tcp_entry e = *old;

    e.from = from;
    e.to = to;
    e.mark = mark;
    if (old->is_offloaded) /* its state is unknown */
        return false;
    if (tcp_entry_change(nl, tcp_entry_write_delete, old) < 0)
        return false;
    if (tcp_entry_change(nl, tcp_entry_write_create, &e) == 0)
        return true;
    (void)tcp_entry_change(nl, tcp_entry_write_create, old); /* nothing else can be tried */
    return false;
}

int tcp_entry_loosen(struct mnl_socket *nl, struct tcp_entry e, uint32_t established_s)
{
    if (e.state == TCP_CONNTRACK_ESTABLISHED)
        e.expires_s = established_s;
    return tcp_entry_change(nl, tcp_entry_write_liberal, &e);
}

/* If a change fails in the next three functions, their next call repeats it. */
void tcp_entry_add_fins(struct mnl_socket *nl, struct tcp_entry *e, uint8_t fins)
{
    fins |= e->fins;
    if (!e->is_liberal || !tcp_state_is_open(e->state) || (fins == e->fins && fins != FINS_OF_BOTH))
        return;
    e->fins = fins;
    e->is_open = fins != FINS_OF_BOTH;
    e->is_closed = !e->is_open;
    e->state = e->is_open ? TCP_CONNTRACK_CLOSE_WAIT : TCP_CONNTRACK_TIME_WAIT;
    e->expires_s =
        e->is_open ? sysctl_number(CONNTRACK_SYSCTL "tcp_timeout_close_wait", 3600) : time_wait_s();
    (void)tcp_entry_change(nl, tcp_entry_write_state, e);
}

void tcp_entry_delete_silent(struct mnl_socket *nl, const struct tcp_entry *e)
{
    if (e->state == TCP_CONNTRACK_TIME_WAIT &&
        (uint64_t)e->expires_s + CONNTRACK_SILENT_S <= time_wait_s())
        (void)tcp_entry_change(nl, tcp_entry_write_delete, e);
}

void tcp_entry_disarm(struct mnl_socket *nl, const struct tcp_entry *e)
{
    if (e->is_closed && e->is_liberal && !e->lacks_scales && !e->has_zone)
        (void)tcp_entry_change(nl, tcp_entry_write_strict, e);
}

bool tcp_entry_is_own(const struct tcp_entry *e, const struct handoff_flow *f)
{
    return tcp_entry_leads(e, f->source, f->pod) && e->is_open;
}

bool tcp_entry_find_own(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret)
{
    return tcp_entry_find(nl, f->source, f->pod, ret) == 0 && tcp_entry_is_own(ret, f);
}

bool tcp_entry_find_taken(struct mnl_socket *nl, const struct handoff_flow *f,
                          struct tcp_entry *ret)
{
    return tcp_entry_find(nl, f->client, f->service, ret) == 0 && tcp_entry_was_taken(ret, f) &&
           ret->is_open;
}

bool tcp_entry_find_bypass(struct mnl_socket *nl, const struct handoff_flow *f,
                           struct tcp_entry *ret)
{
    return tcp_entry_find(nl, f->source, f->pod, ret) == 0 &&
           tcp_entry_leads(ret, f->source, f->client);
}

bool tcp_entry_was_taken(const struct tcp_entry *e, const struct handoff_flow *f)
{
    return tcp_entry_leads(e, f->client, f->pod) && ip_eq(e->new_from.ip, f->source.ip);
}
