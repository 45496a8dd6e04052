/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/relay_round.h"

#include "base/fd.h"
#include "base/hash.h"
#include "base/ip_wire.h"
#include "base/mem.h"
#include "net/tcp.h"
#include "tables/node_proxy_rules.h"
#include "tables/relay_balancing.h"
#include "tables/relay_opened.h"
#include "tables/relay_rule.h"
#include "tables/relay_steering.h"
#include "tables/restamp_table.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <stdlib.h>
#include <string.h>

/* Room for the tests of one round on 16 links with the most peers. */
enum { SEND_BUFFER = 16 * RELAY_PEERS_MAX * RELAY_TEST_MAX };
#define BALANCE_RETRY_NS (10 * NS_PER_SEC)

static void on_rule(void *arg, const struct nlmsghdr *nlh)
{
    const struct rd rule = nft_attributes(nlh);
    uint64_t *hash = arg;

    *hash = hash_bytes(*hash, rule.pos, rule.left);
}

/* Returns a hash of the table's rules in the kernel, or 0 if they cannot be read. It changes when
 * another program adds, replaces or deletes a rule. */
static uint64_t hash_rules(struct mnl_socket *nl, const struct relay_table *t)
{
    struct nft_batch b = {.table = t->name, .family = nft_family(t->family)};
    uint64_t hash = HASH_START;

    nft_begin(&b, NFT_MSG_GETRULE, NLM_F_DUMP);
    return nft_query(nl, &b, on_rule, &hash) < 0 || hash == HASH_START ? 0 : hash;
}

/* Writes the table, or only renews its sets if the rules are up to date. Rewriting is avoided
 * because the kernel validates each new rule under a global lock. */
static int write_table(struct mnl_socket *nl, struct relay_round *round)
{
    const struct relay_table *t = &round->table;
    struct relay_memory *m = &round->memory;
    const uint64_t inputs = relay_table_hash(t);
    int r;

    if (m->inputs_hash == inputs && m->rules_hash != 0 && m->rules_hash == hash_rules(nl, t) &&
        relay_table_renew(nl, t) == 0)
        return 0;
    r = relay_table_write(nl, t);
    if (r < 0)
        return r;
    m->inputs_hash = inputs;
    m->rules_hash = hash_rules(nl, t);
    return 0;
}

static void omit_balanced_ports(struct relay_table *t)
{
    size_t count = 0;

    for (size_t i = 0; i < t->port_count; i++) {
        if (t->ports[i].buckets == NULL)
            t->ports[count++] = t->ports[i];
    }
    t->port_count = count;
}

/* Writes the table, without the balanced ports if the kernel rejects them. Balancing needs more of
 * the kernel than the other rules, which must work without it. A rejected transaction is slow, so
 * balancing is tried again only after BALANCE_RETRY_NS. */
static int write_what_works(struct mnl_socket *nl, struct relay_round *round)
{
    struct mono *retry_at = &round->memory.balance_retry_at;
    int r;

    if (!mono_before(mono_now(), *retry_at)) {
        *retry_at = (struct mono){0};
        r = write_table(nl, round);
        if (r == 0 || !relay_has_balancing(&round->table))
            return r;
        *retry_at = mono_add(mono_now(), BALANCE_RETRY_NS);
    }
    omit_balanced_ports(&round->table);
    r = write_table(nl, round);
    if (r < 0)
        *retry_at = (struct mono){0}; /* balancing was not the cause */
    return r;
}

struct key_walk {
    void (*fn)(void *arg, struct rd key);
    void *arg;
};

static void on_keys(void *arg, const struct nlmsghdr *nlh)
{
    const struct key_walk *w = arg;

    relay_keys_read(nft_attributes(nlh), w->fn, w->arg);
}

static int read_set(struct mnl_socket *nl, const struct relay_table *t, const char *set,
                    netlink_fn fn, void *arg)
{
    struct nft_batch b = {.table = t->name, .family = nft_family(t->family)};

    nft_begin(&b, NFT_MSG_GETSETELEM, NLM_F_DUMP);
    nft_put_text(&b, NFTA_SET_ELEM_LIST_SET, set);
    return nft_query(nl, &b, fn, arg);
}

static void on_target(void *arg, struct rd key)
{
    relay_steering_keep(arg, key);
}

static void on_bucket(void *arg, struct rd key, struct rd value)
{
    relay_balancing_keep(arg, key, value);
}

static void on_buckets(void *arg, const struct nlmsghdr *nlh)
{
    relay_map_read(nft_attributes(nlh), on_bucket, arg);
}

/* Sorts the ports, and reads the kernel's current targets for those that keep theirs. */
static void keep_targets(struct mnl_socket *nl, struct relay_table *t)
{
    size_t i = 0;

    if (t->port_count > 1)
        qsort(t->ports, t->port_count, sizeof(*t->ports), relay_port_cmp);
    while (i < t->port_count && !t->ports[i].target.keeps)
        i++;
    if (i == t->port_count)
        return;
    (void)read_set(nl, t, RELAY_TARGET_SET, on_keys, &(struct key_walk){on_target, t});
    if (relay_has_balancing(t))
        (void)read_set(nl, t, RELAY_BUCKET_MAP, on_buckets, t);
}

static void on_used(void *arg, struct rd key)
{
    struct relay_round *round = arg;
    uint32_t mark = 0;

    rd_copy(&key, &mark, sizeof(mark));
    for (size_t i = 0; i < round->table.peers.count; i++) {
        if (relay_mark_of(&round->table.peers.hosts[i]) == mark)
            round->work[i] |= RELAY_USED;
    }
}

static void on_moved(void *arg, struct rd key)
{
    struct relay_round *round = arg;

    ip_list_add(&round->moved, rd_ip(&key, round->table.family));
}

static void on_echoes(void *arg, const struct nlmsghdr *nlh)
{
    struct relay_round *round = arg;

    round->echo_count += relay_echoes_read(round->echoes + round->echo_count,
                                           ARRAY_SIZE(round->echoes) - round->echo_count,
                                           nft_attributes(nlh), round->table.family);
}

static void on_counter(void *arg, const struct nlmsghdr *nlh)
{
    uint64_t *packets = arg;

    *packets = relay_counter_read(nft_attributes(nlh));
}

static void read_counter(struct mnl_socket *nl, struct nft_batch *b, const char *name,
                         uint64_t *packets)
{
    nft_begin(b, NFT_MSG_GETOBJ, 0);
    nft_put_text(b, NFTA_OBJ_NAME, name);
    nft_put_u32(b, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
    (void)nft_query(nl, b, on_counter, packets);
}

static void on_table(void *arg, const struct nlmsghdr *nlh)
{
    struct relay_round *round = arg;
    const uint64_t handle = relay_handle_read(nft_attributes(nlh));

    round->is_replaced = !round->writes && handle != round->memory.handle;
    round->memory.handle = handle;
}

static void on_opened(void *arg, const struct nlmsghdr *nlh)
{
    struct relay_round *round = arg;

    round->memory.has_opened |=
        relay_opened_read(&round->opened, nft_attributes(nlh), round->table.family, mono_now());
}

static void read_opened(struct mnl_socket *nl, struct relay_round *round, struct nft_batch *b)
{
    round->memory.has_opened = false;
    (void)read_set(nl, &round->table, RELAY_OPENED_SET, on_opened, round);
    if (round->memory.has_opened)
        read_counter(nl, b, RELAY_UNNOTED, &round->memory.unnoted);
}

/* Reads the test results, the counters and the sets that the speaker needs. A failed read counts as
 * one lost test, and leaves the counters as they were. */
static void read_table(struct mnl_socket *nl, struct relay_round *round)
{
    const struct relay_table *t = &round->table;
    struct relay_traffic *traffic = &round->memory.traffic;
    const uint64_t arrivals = traffic->arrivals;
    struct nft_batch b = {.table = t->name, .family = nft_family(t->family)};

    nft_begin(&b, NFT_MSG_GETTABLE, 0);
    round->is_replaced = false;
    (void)nft_query(nl, &b, on_table, round);
    round->echo_count = 0;
    round->has_table = read_set(nl, t, RELAY_ECHO_SET, on_echoes, round) != -ENOENT;
    round->memory.read_at = mono_now();
    read_counter(nl, &b, RELAY_ARRIVALS, &traffic->arrivals);
    if (t->notes_opened && (traffic->arrivals != arrivals || round->memory.has_opened))
        read_opened(nl, round, &b);
    if (traffic->arrivals == arrivals)
        return;
    read_counter(nl, &b, RELAY_SEARCHES, &traffic->searches);
    read_counter(nl, &b, RELAY_RESULTS, &traffic->results);
    for (int c = 0; c < RELAY_COUNTERS; c++)
        read_counter(nl, &b, relay_counter_name((enum relay_counter)c), &round->memory.counters[c]);
    (void)read_set(nl, t, RELAY_USED_SET, on_keys, &(struct key_walk){on_used, round});
    (void)read_set(nl, t, RELAY_MOVED_SET, on_keys, &(struct key_walk){on_moved, round});
}

/* --- forgetting --- */

struct marks {
    uint32_t items[RELAY_PEERS_MAX];
    size_t count;
};

static struct marks marks_with(const struct relay_round *round, enum relay_work work)
{
    struct marks m = {0};

    for (size_t i = 0; i < round->table.peers.count; i++) {
        if ((round->work[i] & work) != 0)
            m.items[m.count++] = relay_mark_of(&round->table.peers.hosts[i]);
    }
    return m;
}

static bool marks_have(const struct marks *m, uint32_t mark)
{
    for (size_t i = 0; i < m->count; i++) {
        if (m->items[i] == mark)
            return true;
    }
    return false;
}

struct forgetting {
    const struct relay_round *round;
    struct marks peers;
    struct wr keys; /* all of the same length */
    size_t key_len;
};

static void note_withdrawn(void *arg, struct rd key)
{
    struct forgetting *f = arg;
    struct relay_flow flow;

    if (!relay_flow_read(&flow, key, f->round->table.family) ||
        !(ip_list_has(&f->round->withdrawn, flow.service) || marks_have(&f->peers, flow.mark)))
        return;
    f->key_len = key.left;
    wr_bytes(&f->keys, key.pos, key.left);
}

/* Adding each element first makes the deletion succeed, even if it has expired meanwhile. */
static void delete_flows(struct nft_batch *b, const void *arg)
{
    const struct forgetting *f = arg;

    for (size_t at = 0; at < f->keys.len; at += f->key_len) {
        const struct nft_element e = {.key = f->keys.start + at, .key_len = f->key_len};

        nft_add_elements(b, RELAY_FLOW_SET, &e, 1);
        nft_delete_element(b, RELAY_FLOW_SET, &e);
    }
}

/* Deletes the learned flows of withdrawn IPs, and those of peers with RELAY_FORGET, so that their
 * clients get no nudge. A flow that still arrives here is learned again. */
static void forget_flows(struct mnl_socket *nl, const struct relay_round *round)
{
    const struct relay_table *t = &round->table;
    struct forgetting f = {
        .round = round, .peers = marks_with(round, RELAY_FORGET), .keys = wr_growing()};

    if (round->withdrawn.count + f.peers.count > 0)
        (void)read_set(nl, t, RELAY_FLOW_SET, on_keys, &(struct key_walk){note_withdrawn, &f});
    if (f.keys.len > 0)
        (void)nft_change_table(nl, t->name, nft_family(t->family), delete_flows, &f);
    wr_done(&f.keys);
}

/* --- sending --- */

/* Returns the size of a full test packet, which is the MTU of the route to the peer. A peer with a
 * smaller MTU must fail the test, or searches with full-size packets would end there. The route's
 * MTU counts because a router advertisement can set it below that of the interface. */
static size_t full_size(const char *interface, struct ip peer)
{
    const bool is_v4 = peer.family == IP_V4;
    CLEANUP(fd_closep) int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t to_len;
    const struct sockaddr_storage to = endpoint_to_sockaddr((struct endpoint){.ip = peer}, &to_len);
    int mtu = 0;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface, IFNAMSIZ) < 0 ||
        connect(fd, (const struct sockaddr *)&to, to_len) < 0 ||
        getsockopt(fd, is_v4 ? IPPROTO_IP : IPPROTO_IPV6, is_v4 ? IP_MTU : IPV6_MTU, &mtu,
                   &(socklen_t){sizeof(mtu)}) < 0)
        return ETH_DATA_LEN;
    return mtu >= RELAY_TEST_MIN && mtu < RELAY_TEST_MAX ? (size_t)mtu : RELAY_TEST_MAX;
}

/* Sends one test packet. If that fails, the test simply fails too. */
static void send_test(int fd, const struct relay_round *round, const struct relay_host *peer,
                      size_t size, enum relay_ttl ttl)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(size);
    struct wr w = wr_to(bytes, size);
    struct sockaddr_ll to = {
        .sll_family = AF_PACKET,
        .sll_protocol = htons(peer->ip.family == IP_V4 ? ETH_P_IP : ETH_P_IPV6),
        .sll_ifindex = (int)round->ifindex,
        .sll_halen = MAC_LEN,
    };

    memcpy(to.sll_addr, peer->mac, MAC_LEN);
    relay_test_write(&w, round->test_to, size, ttl);
    (void)sendto(fd, bytes, w.len, 0, (const struct sockaddr *)&to, sizeof(to));
}

struct nudging {
    int fd;
    enum ip_family family;
    struct marks peers;
    const struct return_wish *returns;
};

/* The socket does not block, because packets can wait seconds for a neighbor that is gone. */
int relay_nudge_open(enum ip_family family)
{
    const int fd = socket(family == IP_V4 ? AF_INET : AF_INET6,
                          SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW);

    if (fd >= 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){SEND_BUFFER}, sizeof(int));
    return fd;
}

static void send_segment(int fd, void (*write)(struct wr *w, const struct relay_flow *flow),
                         const struct relay_flow *flow, struct ip ip)
{
    uint8_t bytes[RELAY_TEST_MIN];
    struct wr w = wr_to(bytes, sizeof(bytes));
    socklen_t to_len;
    const struct sockaddr_storage to = endpoint_to_sockaddr((struct endpoint){.ip = ip}, &to_len);

    write(&w, flow);
    /* A packet that cannot be sent is like one that is lost. */
    (void)sendto(fd, bytes, w.len, 0, (const struct sockaddr *)&to, to_len);
}

static bool set_mark(int fd, uint32_t mark)
{
    return setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark)) == 0;
}

void relay_nudge_send(int fd, const struct relay_flow *flow, const struct return_wish *returns)
{
    send_segment(fd, relay_nudge_write, flow, flow->client);
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        const struct return_way *way = return_way_at(returns, i, flow->service);

        if (way == NULL || !set_mark(fd, return_packet_mark(i, way->is_gateway)))
            continue;
        send_segment(fd, relay_nudge_write, flow, flow->client);
        (void)set_mark(fd, 0); /* cannot fail, since it has just worked */
    }
}

void relay_challenge_send(int fd, const struct relay_flow *flow)
{
    send_segment(fd, relay_challenge_write, flow, flow->service);
}

static void nudge_flow(void *arg, struct rd key)
{
    const struct nudging *n = arg;
    struct relay_flow flow;

    if (relay_flow_read(&flow, key, n->family) && marks_have(&n->peers, flow.mark))
        relay_nudge_send(n->fd, &flow, n->returns);
}

static void nudge_clients(struct mnl_socket *nl, const struct relay_round *round)
{
    const struct relay_table *t = &round->table;
    struct nudging n = {
        .family = t->family, .peers = marks_with(round, RELAY_NUDGE), .returns = round->returns};
    CLEANUP(fd_closep) int fd = -1;

    if (n.peers.count == 0)
        return;
    n.fd = fd = relay_nudge_open(t->family);
    if (fd < 0)
        return;
    (void)read_set(nl, t, RELAY_FLOW_SET, on_keys, &(struct key_walk){nudge_flow, &n});
}

int relay_round_run(struct mnl_socket *nl, struct relay_round *round, int packet_fd)
{
    struct relay_memory *m = &round->memory;
    const uint64_t arrivals = m->traffic.arrivals;
    int r = 0;

    /* Look for the proxy's rules, but remember that they have existed. They are missing for a while
     * after a firewall has reloaded. */
    if (!round->memory.has_proxy || round->writes)
        r = node_proxy_find_rules(nl, round->table.family, &round->memory.has_ipvs);
    round->memory.has_proxy |= r == 0;
    if (!round->memory.has_proxy)
        return r == -ENOENT ? 0 : r;
    if (!round->memory.has_synced)
        round->memory.has_synced = node_proxy_has_synced(nl, round->table.family);
    round->table.has_ipvs = round->memory.has_ipvs;
    if (round->writes)
        keep_targets(nl, &round->table);
    r = round->writes ? write_what_works(nl, round) : 0;
    if (r < 0)
        return r;
    read_table(nl, round);
    if (!round->has_table)
        return 0;
    /* Update the table for fq whenever there is traffic, because the qdisc can change at any time.
     * After a failure, wait for the next write, because a rejected transaction is slow. */
    if (round->writes || (m->traffic.arrivals != arrivals && !m->drops_copies))
        m->drops_copies = restamp_table_update(nl, round->table.name, round->table.interface) < 0;
    for (size_t i = 0; i < round->table.peers.count; i++) {
        const struct relay_host *peer = &round->table.peers.hosts[i];
        const bool is_small = (round->work[i] & RELAY_SMALL) != 0;

        if ((round->work[i] & RELAY_TEST) == 0)
            continue;
        if (!is_small)
            send_test(packet_fd, round, peer, full_size(round->table.interface, peer->ip),
                      RELAY_TTL_ASK);
        send_test(packet_fd, round, peer, RELAY_TEST_MIN,
                  is_small ? RELAY_TTL_ASK : RELAY_TTL_DONE);
    }
    forget_flows(nl, round);
    nudge_clients(nl, round);
    return 0;
}

int relay_round_open_socket(void)
{
    const int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    /* It fails only without NET_ADMIN, and then no tests are sent. */
    if (fd >= 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){SEND_BUFFER}, sizeof(int));
    return fd;
}
