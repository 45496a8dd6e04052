/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes the headers of a captured TCP segment. Pure. */
#pragma once

#include "base/ip.h"

enum { SEGMENT_CAPTURED = 128 }; /* bytes: the longest headers, and the start of the payload */
enum { SEGMENT_FIN = 1, SEGMENT_SYN = 2, SEGMENT_RST = 4, SEGMENT_ACK = 16 };

struct segment {
    struct ip from, to;
    uint16_t from_port, to_port;
    uint32_t sequence, acknowledged;
    uint32_t payload_len;
    uint8_t flags;
    uint8_t ttl;
    /* Besides the MSS, which a router may add. The SYNs of probes and port scanners have none. */
    bool has_options;
    bool is_request; /* the payload starts like HTTP or TLS, so the sender expects a response */
    /* Where it was captured. The caller sets these. */
    uint32_t ifindex;
    bool is_outgoing;
};

/* `packet` begins with the IP header, and may be truncated after the TCP header. */
bool segment_read(struct segment *ret, const uint8_t *packet, size_t len);
