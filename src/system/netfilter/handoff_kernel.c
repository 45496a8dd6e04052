/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/handoff_kernel.h"

#include "base/fd.h"
#include "base/hash.h"
#include "base/ip_wire.h"
#include "base/mem.h"
#include "netfilter/conntrack.h"
#include "netfilter/relay_round.h"
#include "netfilter/relay_rule.h"
#include "netfilter/tcp_entry_wire.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>

#define FROZEN_SET "frozen"

static const enum ip_family families[] = {IP_V4, IP_V6};

/* --- conntrack entries --- */

static int change(struct mnl_socket *nl,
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

/* The kernel also finds an entry by its reply tuple, so check `from` and `to` of the result. */
static int find(struct mnl_socket *nl, struct flow_end from, struct flow_end to,
                struct tcp_entry *ret)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    *ret = (struct tcp_entry){.from = from, .to = to};
    tcp_entry_write_get(&w, ret);
    return netlink_exchange(nl, &w, on_found, ret);
}

static bool leads(const struct tcp_entry *e, struct flow_end from, struct flow_end pod)
{
    return flow_end_eq(e->from, from) && flow_end_eq(e->new_to, pod);
}

/* Both entries have the same reply tuple, so they cannot exist together. */
static bool replace(struct mnl_socket *nl, const struct tcp_entry *old, struct flow_end from,
                    struct flow_end to)
{
    struct tcp_entry e = *old;

    e.from = from;
    e.to = to;
    if (old->is_offloaded) /* its state is unknown */
        return false;
    if (change(nl, tcp_entry_write_delete, old) < 0)
        return false;
    if (change(nl, tcp_entry_write_create, &e) == 0)
        return true;
    (void)change(nl, tcp_entry_write_create, old); /* nothing else can be tried */
    return false;
}

/* --- sets of flows --- */

struct keys {
    enum ip_family family;
    const char *set;
    struct wr bytes;
    uint32_t timeout_ms; /* 0: delete them */
};

static void add_key(struct keys *k, struct flow_end from, struct flow_end to)
{
    if (from.ip.family != k->family)
        return;
    wr_ip(&k->bytes, from.ip);
    wr_ip(&k->bytes, to.ip);
    wr_u32(&k->bytes, (uint32_t)from.port << 16);
    wr_u32(&k->bytes, (uint32_t)to.port << 16);
}

/* Adding an element that exists would not renew it, and deleting one that does not would fail. */
static void put_keys(struct nft_batch *b, const void *arg)
{
    const struct keys *k = arg;
    const size_t len = nft_fields_len("aapp", k->family);

    for (size_t at = 0; at < k->bytes.len; at += len) {
        const struct nft_element e = {
            .key = k->bytes.start + at, .key_len = len, .timeout_ms = k->timeout_ms};

        nft_add_elements(b, k->set, &e, 1);
        nft_delete_element(b, k->set, &e);
        if (k->timeout_ms > 0)
            nft_add_elements(b, k->set, &e, 1);
    }
}

/* --- the freeze --- */

static struct nft_name freeze_table(const char *owner)
{
    struct nft_name name;

    (void)snprintf(name.s, sizeof(name.s), "steellb_freeze_%08x",
                   (uint32_t)hash_text(HASH_START, owner));
    return name;
}

/*
 * Drops the packets of a frozen flow that belong to no conntrack entry. They would create one that
 * conflicts with ours, or make the Pod reset the connection. All others pass, so a connection
 * continues as soon as it has an entry again, and nothing has to end the freeze.
 */
static void put_freeze_table(struct nft_batch *b, const void *arg)
{
    static const struct {
        const char *name;
        uint32_t hook;
    } chains[] = {{"arriving", NF_INET_PRE_ROUTING}, {"leaving", NF_INET_LOCAL_OUT}};
    const struct keys *k = arg;

    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_begin(b, NFT_MSG_DELRULE, 0);
    nft_add_set(b, &(struct nft_set){FROZEN_SET, "aapp", NULL, NFT_SET_TIMEOUT, 0, 0}, k->family);
    for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
        nft_add_base_chain(b, chains[i].name, "filter", chains[i].hook, NF_IP_PRI_MANGLE - 10);
        nft_if_ct_any(b, NFT_CT_STATUS, IPS_CONFIRMED);
        nft_verdict(b, NF_ACCEPT);

        relay_if_flags(b, TCP_SYN, 0); /* the entry node may use the port again */
        relay_load_tuple(b, k->family, IPPROTO_TCP);
        nft_if_in(b, FROZEN_SET);
        nft_verdict(b, NF_DROP);
    }
    put_keys(b, k);
}

/* `entries`: those of the Pod's node, one for each flow. */
static int freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                  const struct tcp_entry *entries)
{
    int r = 0;

    for (size_t f = 0; f < ARRAY_SIZE(families) && r == 0; f++) {
        struct keys k = {families[f], FROZEN_SET, wr_growing(), HANDOFF_FREEZE_MS};

        for (size_t i = 0; i < q->count; i++) {
            if (q->flows[i].result > HANDOFF_KNOWN)
                continue;
            add_key(&k, q->flows[i].source, q->flows[i].pod);
            add_key(&k, q->flows[i].pod, entries[i].new_from);
        }
        if (k.bytes.len > 0)
            r = nft_change_table(nl, freeze_table(owner).s, nft_family(k.family), put_keys, &k);
        if (r == -ENOENT)
            r = nft_change_table(nl, freeze_table(owner).s, nft_family(k.family), put_freeze_table,
                                 &k);
        wr_done(&k.bytes);
    }
    return r;
}

static void put_deletion(struct nft_batch *b, const void *arg)
{
    (void)arg;
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

static void thaw(struct mnl_socket *nl, const char *owner)
{
    for (size_t f = 0; f < ARRAY_SIZE(families); f++) /* a table may not exist */
        (void)nft_change_table(nl, freeze_table(owner).s, nft_family(families[f]), put_deletion,
                               NULL);
}

/* --- the Pod's node --- */

static bool has_own(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret)
{
    return find(nl, f->source, f->pod, ret) == 0 && leads(ret, f->source, f->pod) && ret->is_open;
}

/* Whether it is the entry that a hand-off of this connection has created. */
static bool was_taken(const struct tcp_entry *e, const struct handoff_flow *f)
{
    return leads(e, f->client, f->pod) && ip_eq(e->new_from.ip, f->source.ip);
}

/* The port that the Pod sees comes from this entry, since this node may have changed it again. */
static enum handoff_result find_own(struct mnl_socket *nl, const struct handoff_flow *f,
                                    struct tcp_entry *ret)
{
    struct tcp_entry other;
    const bool has_other = find(nl, f->client, f->service, &other) == 0;

    if (!has_own(nl, f, ret)) {
        *ret = other;
        return has_other && was_taken(&other, f) ? HANDOFF_KNOWN : HANDOFF_UNTRACKED;
    }
    if (ret->is_offloaded)
        return HANDOFF_MARKED;
    if (!has_other || !flow_end_eq(other.from, f->client))
        return HANDOFF_OK;
    /* The client has used the same ports through this node. If that connection is open, the offered
     * one is probably the one that the client has abandoned. */
    if (other.is_open)
        return HANDOFF_UNTRACKED;
    (void)change(nl, tcp_entry_write_delete, &other);
    return HANDOFF_OK;
}

static void take(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    CLEANUP(xfreep) struct tcp_entry *entries = xcalloc(q->count + 1, sizeof(*entries));
    bool is_frozen;

    for (size_t i = 0; i < q->count; i++)
        q->flows[i].result = find_own(nl, &q->flows[i], &entries[i]);
    is_frozen = freeze(nl, owner, q, entries) == 0;
    for (size_t i = 0; i < q->count; i++) {
        struct handoff_flow *f = &q->flows[i];

        if (f->result != HANDOFF_OK)
            continue;
        if (!has_own(nl, f, &entries[i])) /* the freeze can take seconds */
            f->result = HANDOFF_UNTRACKED;
        else if (!is_frozen || !replace(nl, &entries[i], f->client, f->service))
            f->result = HANDOFF_KERNEL;
    }
}

static bool has_taken(struct mnl_socket *nl, const struct handoff_flow *f, struct tcp_entry *ret)
{
    return find(nl, f->client, f->service, ret) == 0 && was_taken(ret, f) && ret->is_open;
}

static void undo(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    CLEANUP(xfreep) struct tcp_entry *entries = xcalloc(q->count + 1, sizeof(*entries));

    for (size_t i = 0; i < q->count; i++)
        q->flows[i].result =
            has_taken(nl, &q->flows[i], &entries[i]) ? HANDOFF_OK : HANDOFF_UNTRACKED;
    (void)freeze(nl, owner, q, entries); /* the first freeze probably still holds */
    for (size_t i = 0; i < q->count; i++) {
        struct handoff_flow *f = &q->flows[i];

        if (f->result == HANDOFF_OK &&
            !(has_taken(nl, f, &entries[i]) && replace(nl, &entries[i], f->source, f->pod)))
            f->result = HANDOFF_KERNEL;
    }
}

/* --- the entry node --- */

struct listing {
    const struct handoff_request *request;
    struct mnl_socket *nl;
    struct wr *reply;
    size_t counts[2]; /* by whether they can be offered */
};

static void list_entry(void *arg, const struct nlmsghdr *message)
{
    struct listing *l = arg;
    struct handoff_flow f;
    struct tcp_entry e;

    if (!tcp_entry_decode(&e, netlink_payload(message, 0)) || !e.is_open ||
        !ip_list_has(&l->request->ips, e.to.ip))
        return;
    f = (struct handoff_flow){e.from, e.to, e.new_to, e.new_from, .via = e.from.ip};
    if (ip_eq(e.from.ip, e.new_from.ip))
        f.result = HANDOFF_LOCAL_POD;
    else if (e.mark != 0 || e.has_zone || e.is_offloaded)
        f.result = HANDOFF_MARKED;
    else if (!e.is_liberal && change(l->nl, tcp_entry_write_liberal, &e) < 0)
        f.result = HANDOFF_KERNEL;
    if (l->counts[f.result == HANDOFF_OK]++ < HANDOFF_LIST_MAX)
        handoff_flow_write(l->reply, &f);
}

/* The relay drops an invalid packet of a connection that it has served, such as a lone FIN. */
static void forget_served(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
        struct keys k = {families[f], RELAY_SERVED_SET, wr_growing(), 0};

        for (size_t i = 0; i < q->count; i++) {
            if (q->flows[i].result == HANDOFF_OK)
                add_key(&k, q->flows[i].client, q->flows[i].service);
        }
        for (size_t i = 0; i < q->link_count && k.bytes.len > 0;
             i++) /* the link may lack the family */
            (void)nft_change_table(nl, relay_table_name(owner, q->links[i]).s, nft_family(k.family),
                                   put_keys, &k);
        wr_done(&k.bytes);
    }
}

/* If the client has reused its port, the entry is that of another connection. It counts as kept, so
 * the Pod's node gives up its claim to these ports. */
static bool release_one(struct mnl_socket *nl, const struct handoff_flow *f, bool deletes)
{
    struct tcp_entry e;
    int r = find(nl, f->client, f->service, &e);

    if (r < 0)
        return r == -ENOENT;
    if (!deletes || !leads(&e, f->client, f->pod) || !flow_end_eq(e.new_from, f->source))
        return false;
    r = change(nl, tcp_entry_write_delete, &e);
    return r == 0 || r == -ENOENT;
}

static void release(struct mnl_socket *nl, const char *owner, const struct handoff_request *q)
{
    for (struct handoff_flow *f = q->flows; f < q->flows + q->count; f++) {
        const bool deletes = q->step == HANDOFF_RELEASE && mono_before(mono_now(), q->deadline);

        f->result = release_one(nl, f, deletes) ? HANDOFF_OK : HANDOFF_NO_ANSWER;
    }
    forget_served(nl, owner, q);
}

static void nudge(const struct handoff_request *q, enum ip_family family)
{
    CLEANUP(fd_closep) int fd = relay_nudge_open(family);

    for (const struct handoff_flow *f = q->flows; fd >= 0 && f < q->flows + q->count; f++) {
        if (f->client.ip.family == family)
            relay_nudge_send(fd, &(struct relay_flow){.client = f->client.ip,
                                                      .service = f->service.ip,
                                                      .client_port = f->client.port,
                                                      .service_port = f->service.port});
    }
}

int handoff_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                      struct wr *reply)
{
    switch (q->step) {
    case HANDOFF_LIST:
        return conntrack_each(list_entry,
                              &(struct listing){.request = q, .nl = nl, .reply = reply});
    case HANDOFF_TAKE:
        take(nl, owner, q);
        break;
    case HANDOFF_UNDO:
        undo(nl, owner, q);
        break;
    case HANDOFF_FIND:
        for (struct handoff_flow *f = q->flows; f < q->flows + q->count; f++)
            f->result = has_own(nl, f, &(struct tcp_entry){0}) ? HANDOFF_OK : HANDOFF_UNTRACKED;
        break;
    case HANDOFF_NUDGE:
        nudge(q, IP_V4);
        nudge(q, IP_V6);
        return 0;
    case HANDOFF_THAW:
        thaw(nl, owner);
        break;
    case HANDOFF_RELEASE:
    case HANDOFF_CHECK:
        release(nl, owner, q);
        break;
    }
    for (size_t i = 0; i < q->count; i++)
        handoff_flow_write(reply, &q->flows[i]);
    return 0;
}
