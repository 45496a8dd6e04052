/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/ip_forward_check.h"

#include "base/mem.h"
#include "net/attribute_wire.h"
#include "net/sysctl.h"
#include "tables/iptables_legacy.h"
#include "tables/nft.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

enum { READ_BATCH = 16 };

#define OR_BY_RULE ", or add --firewall-accepts if a rule accepts the connections"

/* --- chains of nftables --- */

struct chain {
    struct rd table, name; /* both point into the message */
    uint8_t family;
};

static bool has_number(struct rd attributes, uint16_t type, uint32_t number)
{
    struct rd value = attribute_find(attributes, type);

    return rd_u32(&value) == number && rd_done(&value);
}

/* Whether the message describes a chain that drops forwarded packets by default. */
static bool read_dropping_chain(struct chain *ret, const struct nlmsghdr *nlh)
{
    const struct rd attributes = nft_attributes(nlh);
    struct rd head = netlink_payload(nlh, 0);

    *ret = (struct chain){attribute_find(attributes, NFTA_CHAIN_TABLE),
                          attribute_find(attributes, NFTA_CHAIN_NAME), rd_u8(&head)};
    return nlh->nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWCHAIN) &&
           has_number(attribute_find(attributes, NFTA_CHAIN_HOOK), NFTA_HOOK_HOOKNUM,
                      NF_INET_FORWARD) &&
           has_number(attributes, NFTA_CHAIN_POLICY, NF_DROP) && ret->table.left > 0 &&
           ret->name.left > 0;
}

struct search {
    uint8_t family; /* NFPROTO_IPV4 or NFPROTO_IPV6 */
    struct err *err;
    int result;
};

static void find_dropping_chain(void *arg, const struct nlmsghdr *nlh)
{
    struct search *s = arg;
    const char *family = s->family == NFPROTO_IPV4 ? "ip" : "ip6";
    struct chain c;

    if (s->result < 0 || !read_dropping_chain(&c, nlh) ||
        (c.family != s->family && c.family != NFPROTO_INET))
        return;
    s->result = err_set(
        s->err, -ENETUNREACH,
        "the chain %.*s of the table %s %.*s has the policy drop, as Docker and ufw "
        "set it; make it accept" OR_BY_RULE,
        (int)c.name.left, (const char *)c.name.pos, c.family == NFPROTO_INET ? "inet" : family,
        (int)c.table.left, (const char *)c.table.pos);
}

static int check_chains(enum ip_family family, struct err *err)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_NETFILTER);
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    struct search s = {.family = nft_family(family), .err = err};
    const struct nfgenmsg all_families = {0};

    if (nl == NULL)
        return 0;
    netlink_begin(&w, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, NLM_F_DUMP, &all_families,
                  sizeof(all_families));
    /* After an error, no firewall is seen. */
    (void)netlink_exchange(nl, &w, find_dropping_chain, &s);
    return s.result;
}

/* --- the check --- */

int ip_forward_check(enum ip_family family, bool firewall_accepts, struct err *err)
{
    if (family == IP_V4 && sysctl_is_off("/proc/sys/net/ipv4/ip_forward"))
        return err_set(err, -ENETUNREACH, "net.ipv4.ip_forward is 0; set it to 1");
    if (family == IP_V6 && sysctl_is_off("/proc/sys/net/ipv6/conf/all/forwarding"))
        return err_set(err, -ENETUNREACH, "net.ipv6.conf.all.forwarding is 0; set it to 1");
    if (firewall_accepts)
        return 0;
    if (iptables_legacy_drops_forwarded(family))
        return err_set(err, -ENETUNREACH,
                       "the chain FORWARD of %s-legacy has the policy DROP, as Docker and ufw set "
                       "it; make it ACCEPT" OR_BY_RULE,
                       family == IP_V4 ? "iptables" : "ip6tables");
    return check_chains(family, err);
}

/* --- changes --- */

struct source {
    struct ip_forward_watch *watch;
    struct mnl_socket *nl; /* NULL: not available */
    bool is_nftables;
    bool matters; /* an event of this batch may change the result */
    struct event readable;
};

struct ip_forward_watch {
    void (*fn)(void *arg);
    void *arg;
    struct source sysctls, nftables;
};

static void on_event(void *arg, const struct nlmsghdr *nlh)
{
    struct source *s = arg;
    struct chain c;

    s->matters = s->matters || !s->is_nftables || read_dropping_chain(&c, nlh);
}

static void on_readable(evutil_socket_t, short, void *arg)
{
    struct source *s = arg;

    s->matters = false;
    /* An error means that events were lost, which may have mattered too. */
    if (netlink_receive(s->nl, READ_BATCH, on_event, s) < 0 || s->matters)
        s->watch->fn(s->watch->arg);
}

static void source_open(struct source *s, struct event_base *base, int bus, unsigned groups)
{
    s->nl = netlink_socket_new(bus);
    if (s->nl != NULL && mnl_socket_bind(s->nl, groups, MNL_SOCKET_AUTOPID) < 0)
        mnl_socket_close(TAKE(s->nl));
    if (s->nl == NULL)
        return;
    s->is_nftables = bus == NETLINK_NETFILTER;
    event_assign(&s->readable, base, mnl_socket_get_fd(s->nl), EV_READ | EV_PERSIST, on_readable,
                 s);
    (void)event_add(&s->readable, NULL); /* fails only without memory */
}

static void source_close(struct source *s)
{
    if (s->nl == NULL)
        return;
    event_del(&s->readable);
    mnl_socket_close(s->nl);
}

struct ip_forward_watch *ip_forward_watch_new(struct event_base *base, void (*fn)(void *arg),
                                              void *arg)
{
    struct ip_forward_watch *w = xcalloc(1, sizeof(*w));

    w->fn = fn;
    w->arg = arg;
    w->sysctls.watch = w->nftables.watch = w;
    source_open(&w->sysctls, base, NETLINK_ROUTE,
                1u << (RTNLGRP_IPV4_NETCONF - 1) | 1u << (RTNLGRP_IPV6_NETCONF - 1));
    source_open(&w->nftables, base, NETLINK_NETFILTER, 1u << (NFNLGRP_NFTABLES - 1));
    return w;
}

struct ip_forward_watch *ip_forward_watch_free(struct ip_forward_watch *w)
{
    if (w == NULL)
        return NULL;
    source_close(&w->sysctls);
    source_close(&w->nftables);
    free(w);
    return NULL;
}
