/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack_lab.h"

#include "base/fd.h"
#include "base/ip_wire.h"
#include "cannot_run.h"
#include "conntrack/conntrack.h"
#include "conntrack/shadow_kernel.h"
#include "net/attribute_wire.h"
#include "net/tcp.h"
#include "tables/freeze_table.h"
#include "tables/nft_rule.h"
#include "tables/relay_table.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netfilter_ipv4.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

enum { NODE_INDEX = 10, WIRE_INDEX = 11, POD_PORT = 8080, SEEN_MAX = 16, PACKET_MAX = 128 };
#define NODE_MAC {2, 0, 0, 0, 0, 1}

struct ends {
    struct flow_end from, to;
};

struct conntrack_lab lab;

static struct {
    bool has_tried;
    int error; /* why there is no namespace */
    int wire_fd;
    int requests[4];
    uint16_t marker;
    struct ends seen[SEEN_MAX];
    size_t seen_count;
} state;

/* --- the netlink socket --- */

ssize_t __real_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __real_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const uint16_t type = ((const struct nlmsghdr *)req)->nlmsg_type;
    int (*before)(uint16_t, int) = TAKE(lab.before); /* it may send requests itself */
    const int error = before != NULL
                          ? before(type, ++state.requests[type == TRANSACTION ? 3 : type - CHANGE])
                          : 0;

    lab.before = before;
    errno = error;
    return error != 0 ? -1 : __real_mnl_socket_sendto(nl, req, siz);
}

static void imitate_offload(struct nlmsghdr *message)
{
    const struct rd status =
        attribute_find(netlink_payload(message, sizeof(struct nfgenmsg)), CTA_STATUS);

    ((uint8_t *)message)[status.pos + 2 - (uint8_t *)message] |= IPS_OFFLOAD >> 8;
}

/* Every entry has an ID, which no step reads. */
static void imitate_zone(struct nlmsghdr *message)
{
    const struct rd id = attribute_find(netlink_payload(message, sizeof(struct nfgenmsg)), CTA_ID);

    memcpy((uint8_t *)message + (id.pos - 2 - (uint8_t *)message), &(uint16_t){CTA_ZONE}, 2);
}

ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz)
{
    const ssize_t n = __real_mnl_socket_recvfrom(nl, buf, siz);
    int left = (int)n;

    for (struct nlmsghdr *m = buf; mnl_nlmsg_ok(m, left); m = mnl_nlmsg_next(m, &left)) {
        if (m->nlmsg_type == CHANGE && lab.is_offloaded)
            imitate_offload(m);
        if (m->nlmsg_type == CHANGE && lab.has_zone)
            imitate_zone(m);
    }
    return n;
}

void lab_intercept(int (*before)(uint16_t type, int nth))
{
    lab.before = before;
    memset(state.requests, 0, sizeof(state.requests));
}

/* --- packets --- */

static const struct lab_numbers *numbers; /* or NULL */

/* A TCP segment or a UDP datagram. The namespace ignores their checksums. */
static void write_packet(struct wr *w, struct ends e, uint8_t protocol, unsigned flags)
{
    const uint16_t len = protocol == IPPROTO_TCP ? 24 + (numbers != NULL ? numbers->len : 0) : 8;
    const bool is_pod = e.from.port == POD_PORT;
    const uint32_t ours = is_pod ? 9000 : 1000, theirs = is_pod ? 1000 : 9000;
    const struct lab_numbers n =
        numbers != NULL ? *numbers
                        : (struct lab_numbers){ours + ((flags & SYN) == 0), theirs + 1, 1000, 0};

    wr_u32(w, e.from.ip.family == IP_V4 ? 0x45000014u + len : 0x60000000);
    if (e.from.ip.family == IP_V4) {
        wr_u32(w, 0);
        wr_u32(w, 64u << 24 | (uint32_t)protocol << 16);
    } else {
        wr_u32(w, (uint32_t)len << 16 | (uint32_t)protocol << 8 | 64);
    }
    wr_ip(w, e.from.ip);
    wr_ip(w, e.to.ip);
    if (e.from.ip.family == IP_V4)
        wr_fill16(w, 10, sum_to_checksum(rd_sum(rd_from(w->start, w->len))));
    wr_u16(w, e.from.port);
    wr_u16(w, e.to.port);
    if (protocol == IPPROTO_UDP) {
        wr_u32(w, (uint32_t)len << 16 | 1);
        return;
    }
    wr_u32(w, n.seq + ((flags & OUT_OF_WINDOW) != 0 ? 1u << 30 : 0));
    wr_u32(w, (flags & ACK) != 0 ? n.ack : 0);
    wr_u32(w, 6u << 28 | (flags & 0xff) << 16 | n.window);
    wr_u32(w, 0);
    wr_u32(w, (flags & SYN) == 0 ? 0x01010101 : 0x01030300 + (is_pod ? POD_SCALE : CLIENT_SCALE));
    wr_bytes(w, (uint8_t[UINT8_MAX]){0}, n.len);
}

static void send_packet(struct ends e, uint8_t protocol, unsigned flags)
{
    const struct sockaddr_ll to = {.sll_family = AF_PACKET,
                                   .sll_protocol =
                                       htons(e.from.ip.family == IP_V4 ? ETH_P_IP : ETH_P_IPV6),
                                   .sll_ifindex = WIRE_INDEX,
                                   .sll_halen = ETH_ALEN,
                                   .sll_addr = NODE_MAC};
    uint8_t bytes[PACKET_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    write_packet(&w, e, protocol, flags);
    /* It fails until the link is up. The caller notices a packet that is missing. */
    (void)sendto(state.wire_fd, bytes, w.len, 0, (const struct sockaddr *)&to, sizeof(to));
}

/* Returns the protocol. */
static uint8_t receive_packet(struct ends *ret)
{
    uint8_t bytes[PACKET_MAX] = {0};
    const ssize_t n = recv(state.wire_fd, bytes, sizeof(bytes), 0);
    const enum ip_family family = bytes[0] >> 4 == 4 ? IP_V4 : IP_V6;
    struct rd r = rd_from(bytes, n > 0 ? (size_t)n : 0);

    rd_skip(&r, family == IP_V4 ? 12 : 8);
    ret->from.ip = rd_ip(&r, family);
    ret->to.ip = rd_ip(&r, family);
    ret->from.port = rd_u16(&r);
    ret->to.port = rd_u16(&r);
    return bytes[family == IP_V4 ? 9 : 6];
}

/* Collects the segments that leave the node before a datagram that is sent now. No freeze may drop
 * that datagram. It also shows that the steps ignore the entries of UDP. */
static bool collect(struct ip from, struct ip to, int patience_ms)
{
    const struct ends marker = {{from, (uint16_t)(1 + state.marker++ % 999)}, {to, 80}};
    struct ends e;

    state.seen_count = 0;
    send_packet(marker, IPPROTO_UDP, 0);
    while (poll(&(struct pollfd){state.wire_fd, POLLIN, 0}, 1, patience_ms) == 1) {
        const uint8_t protocol = receive_packet(&e);

        if (protocol == IPPROTO_UDP && flow_end_eq(e.from, marker.from))
            return true;
        if (protocol == IPPROTO_TCP && state.seen_count < SEEN_MAX)
            state.seen[state.seen_count++] = e;
    }
    return false;
}

size_t lab_count_sent(struct flow_end from, struct flow_end to)
{
    size_t count = 0;

    assert_true(collect(from.ip, to.ip, 10000));
    for (size_t i = 0; i < state.seen_count; i++)
        count += flow_end_eq(state.seen[i].from, from) && flow_end_eq(state.seen[i].to, to);
    return count;
}

bool lab_translates(struct flow_end from, struct flow_end to, unsigned flags,
                    struct flow_end new_from, struct flow_end new_to)
{
    send_packet((struct ends){from, to}, IPPROTO_TCP, flags);
    return lab_count_sent(new_from, new_to) == 1;
}

bool lab_passes(struct flow_end from, struct flow_end to, unsigned flags)
{
    (void)lab_translates(from, to, flags, from, to);
    return state.seen_count > 0;
}

bool lab_forwards(struct flow_end *from, struct flow_end *to, unsigned flags, struct lab_numbers n)
{
    numbers = &n;
    send_packet((struct ends){*from, *to}, IPPROTO_TCP, flags);
    numbers = NULL;
    assert_true(collect(from->ip, to->ip, 10000));
    *from = state.seen[0].from;
    *to = state.seen[0].to;
    return state.seen_count > 0;
}

bool lab_passes_from_node(struct flow_end from, struct flow_end to)
{
    CLEANUP(fd_closep)
    int fd = socket(lab.family == IP_V4 ? AF_INET : AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    socklen_t len;
    const struct sockaddr_storage address =
        endpoint_to_sockaddr((struct endpoint){.ip = to.ip}, &len);
    uint8_t bytes[PACKET_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    write_packet(&w, (struct ends){from, to}, IPPROTO_TCP, ACK);
    if (sendto(fd, bytes, w.len, 0, (const struct sockaddr *)&address, len) < 0)
        assert_int_equal(errno, EPERM);
    return lab_count_sent(from, to) == 1;
}

/* --- rules --- */

static void put_nat(struct nft_batch *b, uint32_t type, struct flow_end to)
{
    const uint16_t port = htons(to.port);

    nft_if_protocol(b, IPPROTO_TCP);
    (void)nft_load_ip(b, NFT_KEY, to.ip);
    (void)nft_load(b, NFT_RESULT, &port, sizeof(port));
    nft_open(b, "nat");
    nft_put_u32(b, NFTA_NAT_TYPE, type);
    nft_put_u32(b, NFTA_NAT_FAMILY, b->family);
    nft_put_u32(b, NFTA_NAT_REG_ADDR_MIN, NFT_KEY);
    nft_put_u32(b, NFTA_NAT_REG_PROTO_MIN, NFT_RESULT);
    nft_close(b);
    nft_end(b);
}

/* `arg`: NULL, or the ends that all new connections get. */
static void fill_proxy(struct nft_batch *b, const void *arg)
{
    const struct ends *e = arg;

    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_begin(b, NFT_MSG_DELRULE, 0);
    nft_add_base_chain(b, "forward", "filter", NF_INET_FORWARD, 0);
    nft_if_ct_any(b, NFT_CT_STATE, NF_CT_STATE_INVALID_BIT);
    nft_verdict(b, NF_DROP);
    nft_add_base_chain(b, "services", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST);
    if (e != NULL)
        put_nat(b, NFT_NAT_DNAT, e->to);
    nft_add_base_chain(b, "masquerading", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC);
    if (e != NULL)
        put_nat(b, NFT_NAT_SNAT, e->from);
}

static int write_proxy(enum ip_family family, const struct ends *e)
{
    return nft_change_table(lab.nl, "proxy", nft_family(family), fill_proxy, e);
}

void lab_open(struct flow_end from, struct flow_end to, struct flow_end new_from,
              struct flow_end new_to)
{
    const bool has_nat = !flow_end_eq(from, new_from) || !flow_end_eq(to, new_to);

    if (has_nat)
        assert_int_equal(write_proxy(from.ip.family, &(struct ends){new_from, new_to}), 0);
    assert_true(lab_translates(from, to, SYN, new_from, new_to));
    assert_true(lab_translates(new_to, new_from, SYN | ACK, to, from));
    assert_true(lab_translates(from, to, ACK, new_from, new_to));
    if (has_nat)
        assert_int_equal(write_proxy(from.ip.family, NULL), 0);
}

void lab_pick_up(struct flow_end new_from, bool does_reply_match)
{
    assert_int_equal(write_proxy(lab.family, &(struct ends){new_from, lab.pod}), 0);
    assert_true(lab_translates(lab.client, lab.service, ACK, new_from, lab.pod));
    numbers = does_reply_match ? NULL : &(struct lab_numbers){1u << 30, 1u << 30, 1000, 0};
    assert_true(lab_translates(lab.pod, new_from, ACK, lab.service, lab.client));
    numbers = NULL;
    assert_true(lab_translates(lab.client, lab.service, ACK, new_from, lab.pod));
    assert_int_equal(write_proxy(lab.family, NULL), 0);
}

void lab_open_own(void)
{
    lab_open(lab.source, lab.pod, lab.source, lab.pod);
}

void lab_open_at_entry(void)
{
    lab_open(lab.client, lab.service, lab.source, lab.pod);
}

static void fill_relay(struct nft_batch *b, const void *keys)
{
    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_add_set(b, &(struct nft_set){RELAY_SERVED_SET, "aapp", NULL, NFT_SET_TIMEOUT, 0, 0},
                lab.family);
    nft_add_set(b, &(struct nft_set){"hold", "t", NULL, NFT_SET_TIMEOUT, 0, 0}, lab.family);
    flow_keys_put(b, keys);
}

void lab_add_relay_table(void)
{
    struct flow_keys k = {lab.family, true, wr_growing(), RELAY_SERVED_SET, 600000, false};

    flow_keys_add(&k, lab.client, lab.service);
    assert_int_equal(nft_change_table(lab.nl, relay_table_name(LAB_OWNER, LAB_LINK).s,
                                      nft_family(lab.family), fill_relay, &k),
                     0);
    wr_done(&k.bytes);
}

static void count_element(void *count, const struct nlmsghdr *reply)
{
    *(size_t *)count += attribute_find(nft_attributes(reply), NFTA_SET_ELEM_LIST_ELEMENTS).left > 0;
}

bool lab_has_elements(const char *set)
{
    const struct relay_name name = relay_table_name(LAB_OWNER, LAB_LINK);
    CLEANUP(nft_batch_done)
    struct nft_batch b = {.table = name.s, .family = nft_family(lab.family)};
    size_t count = 0;

    nft_begin(&b, NFT_MSG_GETSETELEM, NLM_F_DUMP);
    nft_put_text(&b, NFTA_SET_ELEM_LIST_SET, set);
    assert_int_equal(nft_query(lab.nl, &b, count_element, &count), 0);
    return count > 0;
}

/* --- entries --- */

struct tcp_entry lab_entry(struct flow_end from, struct flow_end to)
{
    struct tcp_entry e;

    return tcp_entry_find(lab.nl, from, to, &e) == 0 && flow_end_eq(e.from, from)
               ? e
               : (struct tcp_entry){0};
}

static void count_entry(void *count, const struct nlmsghdr *message)
{
    *(size_t *)count += tcp_entry_decode(&(struct tcp_entry){0}, netlink_payload(message, 0));
}

size_t lab_count_entries(void)
{
    size_t count = 0;

    assert_int_equal(conntrack_each(count_entry, &count), 0);
    return count;
}

static void write_mark(struct netlink_writer *w, const struct tcp_entry *e)
{
    tcp_entry_write_tag(w, e);
    netlink_put_u32(w, CTA_MARK, htonl(e->mark));
}

void lab_mark(struct flow_end from, struct flow_end to, uint32_t mark)
{
    struct tcp_entry e = lab_entry(from, to);

    e.mark = mark;
    assert_int_equal(tcp_entry_change(lab.nl, write_mark, &e), 0);
}

void lab_set_timeout(struct flow_end from, struct flow_end to, uint32_t seconds)
{
    const struct tcp_entry e = {.from = from, .to = to, .expires_s = seconds};

    assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_timeout, &e), 0);
}

static int flush(void)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    netlink_begin(&w, DELETE, 0, &(struct nfgenmsg){0}, sizeof(struct nfgenmsg));
    return netlink_exchange(lab.nl, &w, NULL, NULL);
}

void lab_flush(void)
{
    assert_int_equal(flush(), 0);
}

/* --- steps --- */

size_t lab_request(struct handoff_request q, struct handoff_flow *ret, size_t max)
{
    struct wr reply = wr_growing();
    struct handoff_flow none = {0};
    size_t count = 0;

    if (q.flows == NULL) /* a decoded request always has an array */
        q.flows = &none;
    memcpy(q.links[q.link_count++], LAB_LINK, sizeof(LAB_LINK));
    lab.error = (q.step >= SHADOW_HOLD ? shadow_kernel_do : handoff_kernel_do)(lab.nl, LAB_OWNER,
                                                                               &q, &reply);
    lab.before = NULL;
    lab.adoption_error = q.step == SHADOW_ADOPT ? reply.start[reply.len - 1] : 0;
    for (struct rd r = rd_from(reply.start, reply.len); r.left > 1; count++) {
        assert_true(count < max);
        ret[count] = handoff_flow_read(&r);
    }
    wr_done(&reply);
    return count;
}

enum handoff_result lab_step(enum handoff_step step)
{
    struct handoff_flow f = lab.flow;
    const struct handoff_request q = {.step = step,
                                      .flows = &f,
                                      .count = 1,
                                      .tag = lab.tag,
                                      .deadline = mono_add(mono_now(), 60 * NS_PER_SEC)};

    return lab_request(q, &lab.reply, 1) == 1 && lab.error == 0 ? lab.reply.result : HANDOFF_KERNEL;
}

/* --- the namespace --- */

static int write_sysctl(const char *path, char digit)
{
    CLEANUP(fd_closep) int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, &digit, 1) == 1 ? 0 : -errno;
}

/* Without ARP, the node sends its packets to its own MAC. The wire's end then ignores them. */
static void write_links(struct netlink_writer *w)
{
    const struct ifinfomsg node = {.ifi_index = NODE_INDEX}, wire = {.ifi_index = WIRE_INDEX};
    size_t info, data, peer;

    netlink_begin(w, RTM_NEWLINK, NLM_F_CREATE, &node, sizeof(node));
    netlink_put_text(w, IFLA_IFNAME, LAB_LINK);
    netlink_put(w, IFLA_ADDRESS, (uint8_t[])NODE_MAC, ETH_ALEN);
    info = netlink_open(w, IFLA_LINKINFO);
    netlink_put_text(w, IFLA_INFO_KIND, "veth");
    data = netlink_open(w, IFLA_INFO_DATA);
    peer = netlink_open(w, VETH_INFO_PEER);
    wr_bytes(&w->out, &wire, sizeof(wire));
    netlink_put_text(w, IFLA_IFNAME, "wire");
    netlink_close(w, peer);
    netlink_close(w, data);
    netlink_close(w, info);
    for (int i = WIRE_INDEX; i >= NODE_INDEX; i--) {
        const struct ifinfomsg up = {
            .ifi_index = i, .ifi_flags = IFF_UP | IFF_NOARP, .ifi_change = IFF_UP | IFF_NOARP};

        netlink_begin(w, RTM_NEWLINK, 0, &up, sizeof(up));
    }
    for (int i = 0; i < 2; i++) {
        const struct rtmsg route = {.rtm_family = i == 0 ? AF_INET : AF_INET6,
                                    .rtm_table = RT_TABLE_MAIN,
                                    .rtm_scope = RT_SCOPE_LINK,
                                    .rtm_type = RTN_UNICAST};

        netlink_begin(w, RTM_NEWROUTE, NLM_F_CREATE, &route, sizeof(route));
        netlink_put_u32(w, RTA_OIF, NODE_INDEX);
    }
}

static int set_up(void)
{
    const struct sockaddr_ll wire = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = WIRE_INDEX};
    CLEANUP(netlink_socket_freep) struct mnl_socket *routing = NULL;
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    cpu_set_t cpus;
    int r;

    CPU_ZERO(&cpus); /* packets keep their order on one CPU */
    CPU_SET((size_t)sched_getcpu(), &cpus);
    if ((unshare(CLONE_NEWNET) < 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) < 0) ||
        sched_setaffinity(0, sizeof(cpus), &cpus) < 0 ||
        (routing = netlink_socket_new(NETLINK_ROUTE)) == NULL ||
        (lab.nl = netlink_socket_new(NETLINK_NETFILTER)) == NULL)
        return -errno;
    write_links(&w);
    if ((r = netlink_exchange(routing, &w, NULL, NULL)) < 0 || (r = write_proxy(IP_V4, NULL)) < 0 ||
        (r = write_proxy(IP_V6, NULL)) < 0 || (r = flush()) < 0 ||
        (r = write_sysctl("/proc/sys/net/ipv4/ip_forward", '1')) < 0 ||
        (r = write_sysctl("/proc/sys/net/ipv6/conf/all/forwarding", '1')) < 0 ||
        (r = write_sysctl(CONNTRACK_SYSCTL "checksum", '0')) < 0)
        return r;
    state.wire_fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (state.wire_fd < 0 ||
        setsockopt(state.wire_fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &(int){1}, sizeof(int)) < 0 ||
        bind(state.wire_fd, (const struct sockaddr *)&wire, sizeof(wire)) < 0)
        return -errno;
    return 0;
}

struct flow_end lab_end(enum ip_family family, uint8_t host, uint16_t port)
{
    const uint8_t v6[16] = {0x20, 0x01, 0x0d, 0xb8, [15] = host};

    return (struct flow_end){family == IP_V4 ? ip_v4(0xc6120000u + host) : ip_v6(v6), port};
}

struct handoff_flow lab_flow(enum ip_family family, uint16_t number)
{
    return (struct handoff_flow){lab_end(family, 1, 5000 + number), lab_end(family, 2, 80),
                                 lab_end(family, 3, POD_PORT), lab_end(family, 4, 40000 + number),
                                 .via = lab_end(family, 9, 0).ip};
}

void lab_begin(void **test)
{
    const enum ip_family family = *test == NULL ? IP_V4 : IP_V6;
    const struct handoff_flow f = lab_flow(family, 0);

    if (!state.has_tried)
        state.error = set_up();
    state.has_tried = true;
    if (state.error < 0)
        CANNOT_RUN("no network namespace with conntrack: %s", strerror(-state.error));
    lab = (struct conntrack_lab){lab.nl,
                                 family,
                                 f.client,
                                 f.service,
                                 f.pod,
                                 f.source,
                                 lab_end(family, 4, 50000),
                                 lab_end(family, 5, 40000),
                                 f,
                                 .tag = 1};
    for (int tries = 0; !collect(f.client.ip, f.service.ip, 100); tries++) /* the link comes up */
        assert_true(tries < 100);
    freeze_table_delete(lab.nl, LAB_OWNER, true);
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
    lab_flush();
}
