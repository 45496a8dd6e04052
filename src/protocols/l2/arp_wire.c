/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/arp_wire.h"

#include "base/wire.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

enum { ARP_HARDWARE_ETHERNET = 1 };

int arp_read(struct arp_packet *ret, const uint8_t *frame, size_t len)
{
    struct rd r = rd_from(frame, len);
    struct arp_packet p = {0};
    uint16_t ethertype, hardware, protocol, lengths;

    rd_copy(&r, p.eth_to, ETH_ALEN);
    rd_copy(&r, p.eth_from, ETH_ALEN);
    ethertype = rd_u16(&r);
    hardware = rd_u16(&r);
    protocol = rd_u16(&r);
    lengths = rd_u16(&r);
    p.op = rd_u16(&r);
    rd_copy(&r, p.sender_mac, ETH_ALEN);
    p.sender_ip = ip_v4(rd_u32(&r));
    rd_copy(&r, p.target_mac, ETH_ALEN);
    p.target_ip = ip_v4(rd_u32(&r));
    if (r.bad || ethertype != ETH_P_ARP || hardware != ARP_HARDWARE_ETHERNET ||
        protocol != ETH_P_IP || lengths != (ETH_ALEN << 8 | 4))
        return -EBADMSG;
    *ret = p;
    return 0;
}

void arp_write(uint8_t ret[ARP_FRAME_LEN], const struct arp_packet *p)
{
    struct wr w = wr_to(ret, ARP_FRAME_LEN);

    wr_bytes(&w, p->eth_to, ETH_ALEN);
    wr_bytes(&w, p->eth_from, ETH_ALEN);
    wr_u16(&w, ETH_P_ARP);
    wr_u16(&w, ARP_HARDWARE_ETHERNET);
    wr_u16(&w, ETH_P_IP);
    wr_u8(&w, ETH_ALEN);
    wr_u8(&w, 4);
    wr_u16(&w, p->op);
    wr_bytes(&w, p->sender_mac, ETH_ALEN);
    wr_u32(&w, ip_to_v4(p->sender_ip));
    wr_bytes(&w, p->target_mac, ETH_ALEN);
    wr_u32(&w, ip_to_v4(p->target_ip));
    wr_zeros(&w, ARP_FRAME_LEN - w.len);
    assert(!w.bad);
}

/* --- the responder --- */

/*
 * Every valid request for an announced address is answered, from any sender. This includes the
 * probes of RFC 5227 (sender 0.0.0.0), which defends the address against a second owner, and
 * unicast requests, with which neighbours refresh their caches (RFC 1122 section 2.3.2.1).
 *
 * The reply goes to the sender hardware address, as in MetalLB. If that is a group address or zero,
 * the reply would become a broadcast, so there is none.
 */

static const uint8_t broadcast[ETH_ALEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const uint8_t zero_mac[ETH_ALEN] = {0};

const char *arp_result_name(enum arp_result result)
{
    switch (result) {
    case ARP_ANSWER:
        return "answer";
    case ARP_DROP_MALFORMED:
        return "malformed";
    case ARP_DROP_REPLY:
        return "ARP reply";
    case ARP_DROP_ETH_DESTINATION:
        return "ethernet destination";
    case ARP_DROP_SENDER:
        return "sender address";
    case ARP_DROP_ANNOUNCE_IP:
        return "announce IP";
    case ARP_DROP_INTERFACE:
        return "not-match-interface";
    }
    return "";
}

static bool mac_eq(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, ETH_ALEN) == 0;
}

/* False for our own address, too: then it is our own gratuitous request, looped back. */
static bool is_station(const uint8_t *mac, const uint8_t *own)
{
    return (mac[0] & 1) == 0 && !mac_eq(mac, zero_mac) && !mac_eq(mac, own);
}

enum arp_result arp_respond(const struct arp_responder *a, const uint8_t *frame, size_t len,
                            struct arp_packet *ret_request, struct arp_packet *ret_reply)
{
    struct arp_packet request, reply = {.op = ARP_REPLY};
    enum arp_result result;

    if (arp_read(&request, frame, len) < 0)
        return ARP_DROP_MALFORMED;
    *ret_request = request;
    if (request.op != ARP_REQUEST)
        return ARP_DROP_REPLY;
    if (!mac_eq(request.eth_to, broadcast) && !mac_eq(request.eth_to, a->mac))
        return ARP_DROP_ETH_DESTINATION;
    if (!is_station(request.sender_mac, a->mac))
        return ARP_DROP_SENDER;
    result = a->lookup(a->arg, request.target_ip);
    if (result != ARP_ANSWER)
        return result;

    memcpy(reply.eth_to, request.sender_mac, ETH_ALEN);
    memcpy(reply.eth_from, a->mac, ETH_ALEN);
    memcpy(reply.sender_mac, a->mac, ETH_ALEN);
    memcpy(reply.target_mac, request.sender_mac, ETH_ALEN);
    reply.sender_ip = request.target_ip;
    reply.target_ip = request.sender_ip;
    *ret_reply = reply;
    return ARP_ANSWER;
}

bool arp_is_gratuitous(const struct arp_packet *p)
{
    return ip_eq(p->sender_ip, p->target_ip);
}

void arp_write_gratuitous(uint8_t ret[ARP_FRAME_LEN], const uint8_t mac[ETH_ALEN], struct ip ip,
                          uint16_t op)
{
    struct arp_packet p = {.op = op, .sender_ip = ip, .target_ip = ip};

    memcpy(p.eth_to, broadcast, ETH_ALEN);
    memcpy(p.eth_from, mac, ETH_ALEN);
    memcpy(p.sender_mac, mac, ETH_ALEN);
    memcpy(p.target_mac, broadcast, ETH_ALEN); /* not zeros, as in MetalLB */
    arp_write(ret, &p);
}
