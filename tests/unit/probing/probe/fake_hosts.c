/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_hosts.h"

#include "../../system/net/fake_packet.h"
#include "base/wire.h"
#include "l2/arp_wire.h"
#include "l2/ndp_wire.h"

#include <linux/if_ether.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { IP4 = 20, IP6 = 40, TCP_FLAGS = 13, SYN = 2, RST = 4, ACK = 16 };

static bool has(const struct fake_host *h, struct ip ip)
{
    for (size_t i = 0; i < FAKE_HOST_IPS; i++) {
        if (ip_eq(h->ips[i], ip))
            return true;
    }
    return h->is_proxy || (h->proxied.len > 0 && prefix_contains(h->proxied, ip));
}

static enum arp_result lookup_arp(void *arg, struct ip target)
{
    return has(arg, target) ? ARP_ANSWER : ARP_DROP_ANNOUNCE_IP;
}

static enum ndp_result lookup_ndp(void *arg, struct ip target)
{
    return has(arg, target) ? NDP_ANSWER : NDP_DROP_ANNOUNCE_IP;
}

static void answer_arp(struct fake_host *h, const struct fake_frame *f)
{
    const struct arp_responder a = {.mac = {2, 0, 0, 0, 0, h->mac}, .lookup = lookup_arp, .arg = h};
    struct fake_frame answer = {.ifindex = f->ifindex, .len = ARP_FRAME_LEN};
    struct arp_packet request, reply;

    if (arp_respond(&a, f->bytes, f->len, &request, &reply) != ARP_ANSWER)
        return;
    arp_write(answer.bytes, &reply);
    fake_packet_put(&answer);
}

static void answer_ndp(struct fake_host *h, const struct fake_frame *f)
{
    struct ndp_responder n = {.mac = {2, 0, 0, 0, 0, h->mac}, .lookup = lookup_ndp, .arg = h};
    struct fake_frame answer = {.ifindex = f->ifindex, .len = NDP_ADVERT_LEN};
    struct ndp_advert advert;

    if (ndp_respond(&n, f->bytes, f->len, &advert) != NDP_ANSWER)
        return;
    ndp_write(answer.bytes, &advert);
    fake_packet_put(&answer);
}

static void exchange(uint8_t *a, uint8_t *b, size_t len)
{
    uint8_t was[16];

    memcpy(was, a, len);
    memcpy(a, b, len);
    memcpy(b, was, len);
}

/* Builds the reply by swapping the segment's source and destination. */
static void answer_syn(const struct fake_frame *f, uint8_t *ip, uint8_t *tcp, uint8_t flags)
{
    bool is_v4 = ip[0] >> 4 == 4;
    struct rd sequence = rd_from(tcp + 4, 4);
    struct wr acknowledged = wr_to(tcp + 8, 4);

    if (is_v4)
        exchange(ip + 12, ip + 16, 4);
    else
        exchange(ip + 8, ip + 24, 16);
    exchange(tcp, tcp + 2, 2); /* ports */
    wr_u32(&acknowledged, rd_u32(&sequence) + 1);
    tcp[TCP_FLAGS] = flags;
    fake_packet_put(f);
}

static void answer_segment(struct fake_host *h, struct fake_frame *f, size_t ip_len)
{
    const uint8_t mac[ETH_ALEN] = {2, 0, 0, 0, 0, h->mac};
    uint8_t *ip = f->bytes + ETH_HLEN, *tcp = ip + ip_len;
    struct rd ports = rd_from(tcp, 4);
    uint16_t port;

    if (memcmp(f->bytes, mac, ETH_ALEN) != 0)
        return;
    h->syns += tcp[TCP_FLAGS] == SYN;
    h->resets += tcp[TCP_FLAGS] == RST;
    if (tcp[TCP_FLAGS] != SYN)
        return;
    rd_skip(&ports, 2);
    port = rd_u16(&ports);
    exchange(f->bytes, f->bytes + ETH_ALEN, ETH_ALEN);
    if (h->returns || h->returns_next > 0 || port == h->returns_port)
        fake_packet_put(f);
    else if (port == h->port)
        answer_syn(f, ip, tcp, h->refuses ? RST | ACK : SYN | ACK);
    else if (h->refuses_others)
        answer_syn(f, ip, tcp, RST | ACK);
    h->returns_next -= h->returns_next > 0;
}

static void answer(struct fake_host *h, struct fake_frame f)
{
    struct rd type = rd_from(f.bytes + 2 * ETH_ALEN, 2);
    uint16_t ethertype = rd_u16(&type);
    struct ndp_solicit solicit;

    if (ethertype == ETH_P_ARP)
        answer_arp(h, &f);
    else if (ethertype == ETH_P_IPV6 && ndp_read(&solicit, f.bytes, f.len) == 0)
        answer_ndp(h, &f);
    else
        answer_segment(h, &f, ethertype == ETH_P_IP ? IP4 : IP6);
}

bool fake_hosts_serve(struct fake_host *hosts, size_t count)
{
    struct fake_frame f;
    bool any = false;

    while (fake_packet_take(&f)) {
        any = true;
        for (size_t i = 0; i < count; i++)
            answer(&hosts[i], f);
    }
    return any;
}
