/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frames of a probe: address resolution (ARP, or Neighbor Discovery, RFC 4861), and a TCP
 * segment without options to one of its ports. Pure.
 *
 * The upper half of a segment's sequence number is a mark, by which the kernel's filter and
 * probe_read recognize the frames of a probe: an answer repeats it, and so does an ICMP error.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/macro.h"

enum { PROBE_FRAME_MAX = 86 }; /* a Neighbor Solicitation */

/* Where a probe is sent from. */
struct probe_source {
    uint8_t mac[MAC_LEN];
    struct ip ip; /* of the family of the target; 0.0.0.0 for an ARP probe */
};

/*
 * Writes a request that resolves `target`. Returns the length of the frame, which goes to all
 * stations (ARP) or to the solicited-node group.
 */
size_t probe_write_request(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                           struct ip target);

enum probe_segment_kind { PROBE_SYN, PROBE_RST };

struct probe_segment {
    enum probe_segment_kind kind;
    uint8_t to_mac[MAC_LEN];
    struct ip to;
    uint16_t from_port, to_port;
    uint32_t sequence;
    uint8_t ttl; /* 0: the usual one */
};

size_t probe_write_segment(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                           const struct probe_segment *s);

enum probe_heard_kind {
    PROBE_HEARD_STATION,  /* a station has the address */
    PROBE_HEARD_ACCEPT,   /* the port answers: SYN, ACK */
    PROBE_HEARD_RESET,    /* RST */
    PROBE_HEARD_REJECT,   /* ICMP: destination unreachable */
    PROBE_HEARD_OWN_PROBE /* a SYN of ours came back, perhaps with another destination */
};

/* What the code of an ICMP error says (RFC 792, RFC 1812 section 5.2.7.1, RFC 4443 section 3.1). */
enum probe_rejection { REJECTION_OTHER, REJECTION_NO_ROUTE, REJECTION_PROHIBITED };
enum { REJECTIONS = REJECTION_PROHIBITED + 1 };

struct probe_heard {
    enum probe_heard_kind kind;
    uint8_t mac[MAC_LEN]; /* of the sender */
    struct ip ip;         /* the address that was probed */
    /* Ports and sequence number of our SYN; 0 for PROBE_HEARD_STATION. */
    uint16_t from_port, to_port;
    uint32_t sequence;
    enum probe_rejection rejection; /* PROBE_HEARD_REJECT */
    struct ip source;               /* PROBE_HEARD_OWN_PROBE */
};

/*
 * 0; -ENOMSG for a frame that answers no probe with that mark; -EBADMSG for a truncated one.
 * Checksums are not checked: the kernel hands out frames of this host's other network namespaces
 * before they are computed.
 */
NODISCARD int probe_read(struct probe_heard *ret, uint16_t mark, const uint8_t *frame, size_t len);
