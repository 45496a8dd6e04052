/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_socket.h"

#include "base/fd.h"
#include "base/mem.h"
#include "net/legacy_filter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>

#define IPTABLES_CHAIN "KUBE-EXTERNAL-SERVICES" /* the IPVS mode does not have it */

struct query {
    _Alignas(struct nlmsghdr) uint8_t bytes[8192]; /* the request, then each reply */
    struct nlmsghdr *request;
};

static void query_begin(struct query *q, const char *table, enum ip_family family, uint16_t type,
                        uint16_t flags)
{
    struct nft_batch b = {
        .table = table, .family = relay_table_protocol(family), .bytes = q->bytes};

    memset(q->bytes, 0, sizeof(q->bytes));
    q->request = nft_begin(&b, type, flags);
}

/* Calls `fn`, unless it is NULL, with each reply. Returns 0 or -errno. */
static int query_run(struct mnl_socket *nl, struct query *q, mnl_cb_t fn, void *arg)
{
    int result = 0;
    ssize_t n;

    if (mnl_socket_sendto(nl, q->request, q->request->nlmsg_len) < 0)
        return -errno;
    while ((n = mnl_socket_recvfrom(nl, q->bytes, sizeof(q->bytes))) > 0) {
        if (mnl_cb_run(q->bytes, (size_t)n, 0, 0, fn, arg) < 0)
            result = -errno;
    }
    return result;
}

static struct rd attributes_of(const struct nlmsghdr *nlh)
{
    struct rd r = rd_from(mnl_nlmsg_get_payload(nlh), mnl_nlmsg_get_payload_len(nlh));

    rd_skip(&r, sizeof(struct nfgenmsg));
    return r;
}

static int find_chain(struct mnl_socket *nl, enum ip_family family, const char *table,
                      const char *chain)
{
    CLEANUP(xfreep) struct query *q = xmalloc(sizeof(*q));

    query_begin(q, table, family, NFT_MSG_GETCHAIN, 0);
    mnl_attr_put_strz(q->request, NFTA_CHAIN_NAME, chain);
    return query_run(nl, q, NULL, NULL);
}

/* Returns 0 if kube-proxy translates with conntrack here, -ENOENT if not, or another -errno. */
static int find_proxy(struct mnl_socket *nl, enum ip_family family)
{
    int r = find_chain(nl, family, "kube-proxy", "services");

    if (r == -ENOENT)
        r = find_chain(nl, family, "filter", IPTABLES_CHAIN);
    return r == -ENOENT && legacy_filter_has_chain(family, IPTABLES_CHAIN) ? 0 : r;
}

static int on_echoes(const struct nlmsghdr *nlh, void *arg)
{
    struct relay_round *round = arg;

    round->echo_count += relay_echoes_read(round->echoes + round->echo_count,
                                           ARRAY_SIZE(round->echoes) - round->echo_count,
                                           attributes_of(nlh), round->table.family);
    return MNL_CB_OK;
}

static int on_counter(const struct nlmsghdr *nlh, void *arg)
{
    uint64_t *packets = arg;

    *packets = relay_counter_read(attributes_of(nlh));
    return MNL_CB_OK;
}

static void read_counter(struct mnl_socket *nl, struct query *q, const struct relay_table *t,
                         const char *name, uint64_t *packets)
{
    query_begin(q, t->name, t->family, NFT_MSG_GETOBJ, 0);
    mnl_attr_put_strz(q->request, NFTA_OBJ_NAME, name);
    nft_put_number(q->request, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
    (void)query_run(nl, q, on_counter, packets);
}

static int on_table(const struct nlmsghdr *nlh, void *arg)
{
    struct relay_round *round = arg;
    const uint64_t handle = relay_handle_read(attributes_of(nlh));

    round->is_replaced = !round->writes && handle != round->handle;
    round->handle = handle;
    return MNL_CB_OK;
}

/* A failed read counts as one lost test, and leaves the counters as they were. */
static void read_table(struct mnl_socket *nl, struct relay_round *round)
{
    const struct relay_table *t = &round->table;
    const uint64_t arrivals = round->arrivals;
    CLEANUP(xfreep) struct query *q = xmalloc(sizeof(*q));

    query_begin(q, t->name, t->family, NFT_MSG_GETTABLE, 0);
    round->is_replaced = false;
    (void)query_run(nl, q, on_table, round);
    round->echo_count = 0;
    query_begin(q, t->name, t->family, NFT_MSG_GETSETELEM, NLM_F_DUMP);
    mnl_attr_put_strz(q->request, NFTA_SET_ELEM_LIST_SET, RELAY_ECHO_SET);
    round->has_table = query_run(nl, q, on_echoes, round) != -ENOENT;
    round->read_at = mono_now();
    read_counter(nl, q, t, RELAY_ARRIVALS, &round->arrivals);
    for (int c = 0; round->arrivals != arrivals && c < RELAY_COUNTERS; c++)
        read_counter(nl, q, t, relay_counter_name((enum relay_counter)c), &round->counters[c]);
}

/* A peer with a smaller MTU must fail the test, or searches with full-size packets would end there.
 * The route has the MTU that counts, since a router advertisement can lower that of the interface.
 */
static size_t full_size(const char *interface, struct ip peer)
{
    const bool is_v4 = peer.family == IP_V4;
    CLEANUP(fd_closep) int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } to = {.v6 = {.sin6_family = AF_INET6}};
    int mtu = 0;

    if (is_v4)
        to.v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(ip_to_v4(peer))}};
    else
        ip_to_v6(peer, to.v6.sin6_addr.s6_addr);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface, IFNAMSIZ) < 0 ||
        connect(fd, &to.any, sizeof(to)) < 0 ||
        getsockopt(fd, is_v4 ? IPPROTO_IP : IPPROTO_IPV6, is_v4 ? IP_MTU : IPV6_MTU, &mtu,
                   &(socklen_t){sizeof(mtu)}) < 0)
        return ETH_DATA_LEN;
    return mtu >= RELAY_TEST_MIN && mtu < RELAY_TEST_MAX ? (size_t)mtu : RELAY_TEST_MAX;
}

/* A packet that cannot be sent is a failed test. */
static void send_test(int fd, uint32_t ifindex, const struct relay_host *peer, size_t size)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(size);
    struct wr w = wr_to(bytes, size);
    struct sockaddr_ll to = {
        .sll_family = AF_PACKET,
        .sll_protocol = htons(peer->ip.family == IP_V4 ? ETH_P_IP : ETH_P_IPV6),
        .sll_ifindex = (int)ifindex,
        .sll_halen = MAC_LEN,
    };

    memcpy(to.sll_addr, peer->mac, MAC_LEN);
    relay_test_write(&w, peer->ip, size);
    (void)sendto(fd, bytes, w.len, 0, (const struct sockaddr *)&to, sizeof(to));
}

/* Tests are small while they pass. Each write of the table checks the MTU again. */
static void send_tests(int fd, const struct relay_round *round, int64_t since_last_ns)
{
    for (size_t i = 0; i < round->table.peers.count; i++) {
        const struct relay_host *peer = &round->table.peers.hosts[i];
        const bool is_small =
            !round->writes && relay_has_echo(round->echoes, round->echo_count, peer, since_last_ns);

        send_test(fd, round->ifindex, peer,
                  is_small ? RELAY_TEST_MIN : full_size(round->table.interface, peer->ip));
    }
}

static int run(struct mnl_socket *nl, struct relay_round *round, int packet_fd)
{
    const struct mono last = round->read_at;
    int r = round->has_proxy ? 0 : find_proxy(nl, round->table.family);

    if (r < 0)
        return r == -ENOENT ? 0 : r;
    round->has_proxy = true;
    r = round->writes ? relay_table_write(nl, &round->table) : 0;
    if (r < 0)
        return r;
    read_table(nl, round);
    if (round->has_table)
        send_tests(packet_fd, round, mono_sub(round->read_at, last));
    return 0;
}

/* Each round has its own socket, so it never reads the leftovers of a failed transaction. */
void relay_round_run(struct relay_round *round, int packet_fd)
{
    struct mnl_socket *nl = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (nl == NULL) {
        round->error = -errno;
        return;
    }
    round->error = run(nl, round, packet_fd);
    mnl_socket_close(nl);
}
