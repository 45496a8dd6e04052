/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack/tcp_entry.h"

#include "net/netlink_socket.h"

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

bool tcp_entry_find_own(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret)
{
    return tcp_entry_find(nl, f->source, f->pod, ret) == 0 &&
           tcp_entry_leads(ret, f->source, f->pod) && ret->is_open;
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
