/* SPDX-License-Identifier: Apache-2.0 */
#include "lan.h"

#include "base/mem.h"
#include "base/wire.h"
#include "client.h"
#include "cluster.h"
#include "fake_host.h"
#include "l2/arp_wire.h"
#include "l2/ndp_loopback.h"
#include "l2/ndp_wire.h"
#include "net/packet.h"
#include "outages.h"
#include "proxy.h"
#include "router.h"
#include "sockets.h"
#include "strangers.h"
#include "wire.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#define FRAME_NS (100 * NS_PER_US)

enum {
    ETHERTYPE_AT = 12,
    ARP_SENDER_AT = 28,
    ARP_TARGET_AT = 38,
    NEXT_HEADER_AT = 20,
    ICMP_AT = 54,
    ND_TARGET_AT = 62,
    SOLICIT_LEN = 86,
    TCP4_AT = 34,
    TCP_FLAGS_AT = 13,
    TCP_LEN = 20,
};

static const uint8_t broadcast[MAC_LEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

struct request {
    uint8_t bytes[SOLICIT_LEN];
    size_t len; /* 0: not built yet */
};

static struct {
    struct request requests[ADDRESSES_MAX];
    bool is_answered[ADDRESSES_MAX]; /* during lan_ask */
} client;

/* --- reading frames --- */

static uint16_t ethertype_of(const uint8_t *frame)
{
    return (uint16_t)(frame[ETHERTYPE_AT] << 8 | frame[ETHERTYPE_AT + 1]);
}

static struct ip v4_at(const uint8_t *bytes)
{
    struct rd r = rd_from(bytes, 4);

    return ip_v4(rd_u32(&r));
}

/* The address that an ARP or Neighbor Discovery frame is about; else IP_NONE. */
static struct ip target_of(const uint8_t *frame, size_t len)
{
    if (ethertype_of(frame) == ETH_P_ARP && len >= ARP_TARGET_AT + 4)
        return v4_at(frame + ARP_TARGET_AT);
    if (ethertype_of(frame) == ETH_P_IPV6 && len >= ND_TARGET_AT + 16 &&
        frame[NEXT_HEADER_AT] == IPPROTO_ICMPV6 &&
        (frame[ICMP_AT] == ND_NEIGHBOR_SOLICIT || frame[ICMP_AT] == ND_NEIGHBOR_ADVERT))
        return ip_v6(frame + ND_TARGET_AT);
    return (struct ip){0};
}

/* The address that a gratuitous frame claims; else IP_NONE. */
static struct ip claim_of(const uint8_t *frame, size_t len)
{
    struct arp_packet arp;
    struct ndp_unsolicited claim;

    if (arp_read(&arp, frame, len) == 0 && arp_is_gratuitous(&arp))
        return arp.sender_ip;
    return ndp_read_unsolicited(&claim, frame, len) == 0 ? claim.target : (struct ip){0};
}

/* --- filters --- */

struct addr_filter {
    enum ip_family family;
    struct address *addresses[ADDRESSES_MAX];
    size_t count;
};

struct addr_filter *addr_filter_new(enum filter_kind kind)
{
    struct addr_filter *f = xcalloc(1, sizeof(*f));

    f->family = kind == FILTER_ARP ? IP_V4 : IP_V6;
    return f;
}

struct addr_filter *addr_filter_free(struct addr_filter *f)
{
    free(f);
    return NULL;
}

static size_t filter_place(const struct addr_filter *f, struct ip ip)
{
    size_t i = 0;

    while (i < f->count && !ip_eq(f->addresses[i]->ip, ip))
        i++;
    return i;
}

/* Only taps that share a ring need these two. The simulated nodes have no ring. */
void addr_filter_detach(struct addr_filter *f, int fd)
{
    (void)f, (void)fd;
}

bool addr_filter_accepts(const struct addr_filter *f, const uint8_t *frame, size_t len)
{
    (void)f, (void)frame, (void)len;
    return true;
}

void addr_filter_add(struct addr_filter *f, struct ip ip)
{
    if (ip.family == f->family && filter_place(f, ip) == f->count)
        f->addresses[f->count++] = wire_address(ip);
}

void addr_filter_del(struct addr_filter *f, struct ip ip)
{
    size_t i = filter_place(f, ip);

    if (i < f->count)
        f->addresses[i] = f->addresses[--f->count];
}

enum addr_filter_mode addr_filter_mode(const struct addr_filter *f)
{
    (void)f;
    return ADDR_FILTER_CLASSIC;
}

/* --- the switch --- */

struct frame {
    int from;   /* HOSTS: a stranger */
    int origin; /* it differs from `from` if the router has forwarded the packet */
    size_t len;
    uint8_t bytes[];
};

static void transmit(int from, const uint8_t *bytes, size_t len);
static void on_frame(void *arg);

static bool link_carries(int host, const uint8_t *frame)
{
    return network_host(host)->family_frames_lost[ethertype_of(frame) == ETH_P_IPV6] == 0 &&
           network_is_attached(host) &&
           network_host(host)->frames_lost == network_host(host)->services_lost;
}

static bool has_frames(int host, const uint8_t *frame)
{
    return link_carries(host, frame) && !network_is_remote(host);
}

static struct frame *frame_new(int from, const uint8_t *bytes, size_t len)
{
    struct frame *f = xmalloc(sizeof(*f) + len);

    *f = (struct frame){from, from, len};
    memcpy(f->bytes, bytes, len);
    return f;
}

/* The kernel of a host answers for its own addresses. */
static void answer_for_host(int host, const struct frame *f, struct ip target)
{
    const struct host *h = network_host(host);
    uint8_t reply[NDP_ADVERT_LEN];
    struct arp_packet arp;
    struct ndp_solicit solicit;

    if (arp_read(&arp, f->bytes, f->len) == 0 && arp.op == ARP_REQUEST) {
        struct arp_packet p = {.op = ARP_REPLY, .sender_ip = h->v4, .target_ip = arp.sender_ip};

        memcpy(p.eth_to, arp.eth_from, MAC_LEN);
        memcpy(p.target_mac, arp.eth_from, MAC_LEN);
        memcpy(p.eth_from, h->mac, MAC_LEN);
        memcpy(p.sender_mac, h->mac, MAC_LEN);
        arp_write(reply, &p);
        transmit(host, reply, ARP_FRAME_LEN);
    } else if (ndp_read(&solicit, f->bytes, f->len) == 0) {
        struct ndp_advert a = {
            .from = target, .to = solicit.from, .target = target, .solicited = true};

        memcpy(a.eth_to, solicit.eth_from, MAC_LEN);
        memcpy(a.mac, h->mac, MAC_LEN);
        ndp_write(reply, &a);
        transmit(host, reply, NDP_ADVERT_LEN);
    }
}

static void swap_bytes(uint8_t *at, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        uint8_t first = at[i];

        at[i] = at[len + i];
        at[len + i] = first;
    }
}

struct syn {
    struct ip to; /* IP_NONE: the frame is no SYN */
    uint16_t from_port, port;
    size_t at; /* of the TCP header */
};

static struct syn syn_of(const struct frame *f)
{
    const bool is_v4 = ethertype_of(f->bytes) == ETH_P_IP;
    struct syn s = {.at = is_v4 ? TCP4_AT : ICMP_AT};
    struct rd ports;

    if (f->len < s.at + TCP_LEN || f->bytes[s.at + TCP_FLAGS_AT] != TH_SYN ||
        (!is_v4 &&
         (ethertype_of(f->bytes) != ETH_P_IPV6 || f->bytes[NEXT_HEADER_AT] != IPPROTO_TCP)))
        return s;
    ports = rd_from(f->bytes + s.at, 4);
    s.to = is_v4 ? v4_at(f->bytes + s.at - 4) : ip_v6(f->bytes + s.at - 16);
    s.from_port = rd_u16(&ports);
    s.port = rd_u16(&ports);
    return s;
}

/* The reply to a routed probe goes straight to its node, or through the router if this host is
 * remote. Probes ignore checksums. */
static void accept_syn(int host, const struct frame *f, struct syn s)
{
    const size_t address_len = s.to.family == IP_V4 ? 4 : 16;
    uint8_t reply[SOLICIT_LEN];
    struct rd sequence;
    struct wr ack;

    if (network_host(host)->syns_lost > 0 || !proxy_forwards(host) ||
        (cluster_shape()->is_for_diagnosis && !outages_has_path(host, s.to, s.port)))
        return;
    memcpy(reply, f->bytes, f->len);
    swap_bytes(reply, MAC_LEN);
    swap_bytes(reply + s.at - 2 * address_len, address_len);
    swap_bytes(reply + s.at, 2);
    sequence = rd_from(reply + s.at + 4, 4);
    ack = wr_to(reply + s.at + 8, 4);
    wr_u32(&ack, rd_u32(&sequence) + 1);
    reply[s.at + TCP_FLAGS_AT] = TH_SYN | TH_ACK;
    if (f->from == HOST_ROUTER) {
        memcpy(reply, network_host(f->origin)->mac, MAC_LEN);
        wire_address(s.to)->is_probed = true;
    }
    transmit(network_is_remote(host) ? HOST_ROUTER : host, reply, f->len);
}

/* Without a route of a node, the packet leaves by the default route. */
static void route_syn(const struct frame *f, struct syn s)
{
    const int node = router_next_hop(s.to, s.from_port);
    struct frame *on;

    if (node < 0)
        return;
    if (node == f->from)
        wire_address(s.to)->returned_at = clock_now();
    on = frame_new(HOST_ROUTER, f->bytes, f->len);
    on->origin = f->from;
    memcpy(on->bytes, network_host(node)->mac, MAC_LEN);
    memcpy(on->bytes + MAC_LEN, network_host(HOST_ROUTER)->mac, MAC_LEN);
    clock_after(FRAME_NS, on_frame, on);
}

/* The proxy of a node takes every SYN, unless the node has sent it. */
static void handle_syn(int host, const struct frame *f)
{
    const struct syn s = syn_of(f);

    if (s.to.family != IP_NONE && host == HOST_ROUTER)
        route_syn(f, s);
    else if (s.to.family != IP_NONE && host != f->origin)
        accept_syn(host, f, s);
}

static bool is_on_lan(const struct socket *s)
{
    return s->type == SOCKET_FRAMES && s->ifindex == IFINDEX_LAN && !network_is_remote(s->host);
}

static void deliver(int host, const struct frame *f, struct ip target)
{
    if (target.family == IP_NONE)
        handle_syn(host, f);
    else if (host == HOST_ROUTER && network_host(host)->gateway_down > 0)
        return;
    else if (ip_eq(target, network_address(host, target.family)) ||
             ip_eq(target, host_in_prefix(host, 0)))
        answer_for_host(host, f, target);
    for (struct socket *s = NULL; (s = socket_next(host, s)) != NULL;) {
        if (is_on_lan(s) && s->ethertype == ethertype_of(f->bytes) &&
            (s->filter == NULL || filter_place(s->filter, target) < s->filter->count))
            socket_put_frame(s, f->bytes, f->len);
    }
}

static void on_frame(void *arg)
{
    CLEANUP(xfreep) struct frame *f = arg;
    struct ip target = target_of(f->bytes, f->len), claim = claim_of(f->bytes, f->len);
    bool is_for_all = (f->bytes[0] & 1) != 0;
    const bool is_routed = f->origin != f->from; /* it also reaches a remote node */

    if (target.family != IP_NONE && f->from < NODES_MAX)
        strangers_hear(f->bytes, f->len, target);
    if (claim.family != IP_NONE && is_for_all && f->from != HOSTS) {
        struct address *a = wire_address(claim);

        if (a->neighbour != f->from)
            TRACE(TRACE_EFFECTS, "client", "%s is at n%d", ip_format(claim).s, f->from);
        client_on_claim(a, f->from);
        a->neighbour = f->from;
        a->claimed |= NODE_BIT(f->from);
    }
    for (int host = 0; host <= HOST_ROUTER; host++) {
        const bool arrives = is_routed ? link_carries(host, f->bytes) : has_frames(host, f->bytes);

        if (host != f->from && arrives &&
            (is_for_all || memcmp(f->bytes, network_host(host)->mac, MAC_LEN) == 0))
            deliver(host, f, target);
    }
}

/* Frames of one sender keep their order. */
static void transmit(int from, const uint8_t *bytes, size_t len)
{
    if (has_frames(from, bytes))
        clock_after(FRAME_NS, on_frame, frame_new(from, bytes, len));
}

void lan_send_from_stranger(const uint8_t *frame, size_t len, int64_t delay)
{
    clock_after(delay, on_frame, frame_new(HOSTS, frame, len));
}

/* --- packet sockets --- */

int packet_open(uint32_t ifindex, uint16_t ethertype, struct addr_filter *filter)
{
    struct socket *s = socket_open(process_current()->options.host, SOCKET_FRAMES, IP_NONE);

    s->ifindex = ifindex;
    s->ethertype = ethertype;
    s->filter = filter;
    return s->fd;
}

int packet_listen(int fd, uint32_t ifindex, uint16_t ethertype)
{
    (void)ifindex;
    socket_find(fd)->ethertype = ethertype;
    return 0;
}

/* The program is not run: its users check each frame again. */
int packet_open_classic(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    (void)program;
    return packet_open(ifindex, ethertype, NULL);
}

int packet_open_tap(uint32_t ifindex, uint16_t ethertype, const struct sock_fprog *program)
{
    return packet_open_classic(ifindex, ethertype, program);
}

int packet_open_ip(uint32_t ifindex, const struct sock_fprog *program)
{
    (void)ifindex;
    (void)program;
    return -EAFNOSUPPORT;
}

int packet_open_all(uint16_t ethertype, const struct sock_fprog *program)
{
    return ethertype == ETH_P_ALL ? -EOPNOTSUPP : packet_open_classic(0, ethertype, program);
}

void packet_close(int fd, struct addr_filter *filter)
{
    (void)filter;
    if (fd >= 0)
        socket_close(socket_find(fd));
}

int packet_recv(int fd, uint8_t frame[PACKET_FRAME_MAX])
{
    return (int)socket_read(socket_find(fd), frame, PACKET_FRAME_MAX, NULL);
}

/* The simulated nodes have no neighbor cache. */
void ndp_loopback_send(int *fd, uint32_t ifindex, const struct ndp_advert *a)
{
    (void)ifindex;
    (void)a;
    *fd = -1;
}

/* Only the sockets that answer for Service IPs have a filter. Replies to lan_ask always pass. */
static bool is_filtered(const struct socket *s, const uint8_t *frame)
{
    return s->filter != NULL && network_host(s->host)->services_lost > 0 &&
           memcmp(frame, network_host(HOST_ROUTER)->mac, MAC_LEN) != 0;
}

int packet_send(int fd, const uint8_t *frame, size_t len)
{
    const struct socket *s = socket_find(fd);
    struct ip ip;

    if (!is_on_lan(s) || is_filtered(s, frame))
        return 0;
    if (s->filter == NULL || memcmp(frame, network_host(HOST_ROUTER)->mac, MAC_LEN) != 0) {
        transmit(s->host, frame, len);
        return 0;
    }
    ip = s->ethertype == ETH_P_ARP ? v4_at(frame + ARP_SENDER_AT) : target_of(frame, len);
    client.is_answered[wire_address(ip)->index] = true;
    return 0;
}

/* --- the client --- */

static void wr_v6(struct wr *w, struct ip ip)
{
    wr_u64(w, ip.hi);
    wr_u64(w, ip.lo);
}

/* RFC 4861 section 4.3 */
static void write_solicit(struct request *r, struct ip ip)
{
    const struct host *h = network_host(HOST_ROUTER);
    struct wr w = wr_to(r->bytes, sizeof(r->bytes));
    struct ip group = ndp_group(ip);
    size_t checksum;

    wr_u16(&w, 0x3333);
    wr_u32(&w, (uint32_t)group.lo);
    wr_bytes(&w, h->mac, MAC_LEN);
    wr_u16(&w, ETH_P_IPV6);
    wr_u32(&w, UINT32_C(6) << 28);
    wr_u16(&w, SOLICIT_LEN - ICMP_AT);
    wr_u8(&w, IPPROTO_ICMPV6);
    wr_u8(&w, 255);
    wr_v6(&w, h->v6);
    wr_v6(&w, group);
    wr_u16(&w, ND_NEIGHBOR_SOLICIT << 8);
    checksum = wr_hole16(&w);
    wr_u32(&w, 0);
    wr_v6(&w, ip);
    wr_u16(&w, ND_OPT_SOURCE_LINKADDR << 8 | 1);
    wr_bytes(&w, h->mac, MAC_LEN);
    wr_fill16(&w, checksum, ndp_checksum(h->v6, group, r->bytes + ICMP_AT, w.len - ICMP_AT));
    r->len = w.len;
}

static void write_arp_request(struct request *r, struct ip ip)
{
    const struct host *h = network_host(HOST_ROUTER);
    struct arp_packet p = {.op = ARP_REQUEST, .sender_ip = h->v4, .target_ip = ip};

    memcpy(p.eth_to, broadcast, MAC_LEN);
    memcpy(p.eth_from, h->mac, MAC_LEN);
    memcpy(p.sender_mac, h->mac, MAC_LEN);
    arp_write(r->bytes, &p);
    r->len = ARP_FRAME_LEN;
}

/* A node that waits for any frame also gets the request, or else it would hold back its reply. */
static void tell_listeners(const struct socket *responder, const struct request *r)
{
    const struct host *h = network_host(responder->host);

    if (!network_is_attached(responder->host) ||
        (h->frames_lost == h->services_lost && network_host(HOST_ROUTER)->gateway_down == 0))
        return;
    for (struct socket *s = NULL; (s = socket_next(responder->host, s)) != NULL;) {
        if (is_on_lan(s) && s->filter == NULL && s->ethertype == responder->ethertype)
            socket_put_frame(s, r->bytes, r->len);
    }
}

static void ask(struct socket *s, const struct address *a)
{
    struct request *r = &client.requests[a->index];

    if (r->len == 0 && a->ip.family == IP_V4)
        write_arp_request(r, a->ip);
    else if (r->len == 0)
        write_solicit(r, a->ip);
    tell_listeners(s, r);
    socket_put_frame(s, r->bytes, r->len);
}

void lan_ask(struct process *speaker)
{
    int node = speaker->options.host;

    memset(client.is_answered, 0, sizeof(client.is_answered));
    for (struct socket *s = NULL; (s = socket_next(node, s)) != NULL;) {
        for (size_t i = 0; is_on_lan(s) && s->filter != NULL && i < s->filter->count; i++)
            ask(s, s->filter->addresses[i]);
    }
    process_turn(speaker);
    for (size_t i = 0; i < wire_count(); i++)
        wire_set(wire_at(i), LAYER2, node, client.is_answered[i]);
}
