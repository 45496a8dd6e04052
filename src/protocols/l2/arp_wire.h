/* SPDX-License-Identifier: Apache-2.0 */
/* ARP for IPv4 over Ethernet (RFC 826): complete frames, and the decision how to answer one.
 * Pure. */
#pragma once

#include <linux/if_ether.h>
#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/macro.h"

enum { ARP_FRAME_LEN = 60 }; /* 14 + 28 bytes, padded to Ethernet's minimum */
enum { ARP_REQUEST = 1, ARP_REPLY = 2 };

struct arp_packet {
    uint8_t eth_to[ETH_ALEN], eth_from[ETH_ALEN];
    uint16_t op;
    uint8_t sender_mac[ETH_ALEN], target_mac[ETH_ALEN];
    struct ip sender_ip, target_ip;
};

/*
 * 0, or -EBADMSG for anything but untagged ARP with Ethernet and IPv4 addresses. Further bytes are
 * padding. VLAN tags are rejected, since the kernel removes those of our interfaces.
 */
NODISCARD int arp_read(struct arp_packet *ret, const uint8_t *frame, size_t len);
void arp_write(uint8_t ret[ARP_FRAME_LEN], const struct arp_packet *p);

/* The verdict on a received ARP frame. */
enum arp_result {
    ARP_ANSWER,
    ARP_DROP_MALFORMED,
    ARP_DROP_REPLY,           /* any operation but a request */
    ARP_DROP_ETH_DESTINATION, /* neither broadcast nor this interface */
    ARP_DROP_SENDER,          /* the sender address is invalid for a station, or our own */
    ARP_DROP_ANNOUNCE_IP,     /* the address is not announced */
    ARP_DROP_INTERFACE,       /* announced, but not on this interface */
};
enum { ARP_RESULTS = ARP_DROP_INTERFACE + 1 };

const char *arp_result_name(enum arp_result result); /* "announce IP", as in MetalLB's reasons */

/* Returns ARP_ANSWER when the address is announced on this interface, else ARP_DROP_ANNOUNCE_IP or
 * ARP_DROP_INTERFACE. */
typedef enum arp_result (*arp_lookup_fn)(void *arg, struct ip target);

struct arp_responder {
    uint8_t mac[ETH_ALEN];
    arp_lookup_fn lookup;
    void *arg;
};

/* *ret_request is set unless the frame is malformed, *ret_reply only with ARP_ANSWER. */
enum arp_result arp_respond(const struct arp_responder *a, const uint8_t *frame, size_t len,
                            struct arp_packet *ret_request, struct arp_packet *ret_reply);

/* True when the sender announces the address as its own. */
bool arp_is_gratuitous(const struct arp_packet *p);

/* Writes one frame of a gratuitous round, as MetalLB sends it: `op` is ARP_REQUEST, then
 * ARP_REPLY. */
void arp_write_gratuitous(uint8_t ret[ARP_FRAME_LEN], const uint8_t mac[ETH_ALEN], struct ip ip,
                          uint16_t op);
