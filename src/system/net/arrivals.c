/* SPDX-License-Identifier: Apache-2.0 */
#include "net/arrivals.h"

#include "base/mem.h"
#include "base/wire.h"
#include "net/tap.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <linux/if_ether.h>
#include <stdlib.h>
#include <string.h>

#define REBIND_NS (60 * NS_PER_SEC) /* changing the interface blocks for some milliseconds */

enum { RECORDS = 64, COMPARED = 64, UDP_HEADER = 8 };

struct record {
    int64_t ns;
    size_t len;
    uint8_t bytes[COMPARED];
};

struct arrivals {
    struct taps *taps;
    uint16_t ethertype;
    uint32_t protocol_at, payload_at; /* in a packet without IP options or extension headers */
    struct record records[RECORDS];
    size_t oldest, count;
    uint32_t ifindex;
    struct mono kept_until;
};

static bool record(void *arg, const struct packet_ring_frame *f)
{
    struct arrivals *a = arg;
    struct rd r = rd_from(f->bytes, f->len);
    struct record *new;

    rd_skip(&r, f->ip_at + a->protocol_at);
    if (f->ethertype != a->ethertype || rd_u8(&r) != IPPROTO_UDP)
        return false;
    rd_skip(&r, a->payload_at - a->protocol_at - 1);
    if (r.bad || a->count == RECORDS)
        return true;
    new = &a->records[(a->oldest + a->count++) % RECORDS];
    new->ns = f->wall_ns;
    new->len = r.left < COMPARED ? r.left : COMPARED;
    rd_copy(&r, new->bytes, new->len);
    return true;
}

struct arrivals *arrivals_new(struct taps *taps, enum ip_family family, uint16_t port)
{
    CLEANUP(xfreep) struct arrivals *a = xcalloc(1, sizeof(*a));
    struct taps_recorder recorder = {.take = record, .arg = a};

    a->taps = taps;
    a->ethertype = family == IP_V4 ? ETH_P_IP : ETH_P_IPV6;
    a->protocol_at = family == IP_V4 ? 9 : 6;
    a->payload_at = (family == IP_V4 ? 20 : 40) + UDP_HEADER;
    recorder.udp = (struct packet_ring_port){a->ethertype, port};
    return taps_start_recording(taps, &recorder) ? TAKE(a) : NULL;
}

struct arrivals *arrivals_free(struct arrivals *a)
{
    if (a != NULL)
        taps_stop_recording(a->taps);
    free(a);
    return NULL;
}

/* Drops the records up to that of the datagram. The others belong to datagrams that were dropped,
 * or that went to another socket. */
static int64_t find(struct arrivals *a, const uint8_t *datagram, size_t len)
{
    const size_t compared = len < COMPARED ? len : COMPARED;

    taps_collect(a->taps);
    while (a->count > 0) {
        const struct record *r = &a->records[a->oldest];

        a->oldest = (a->oldest + 1) % RECORDS;
        a->count--;
        if (r->len >= compared && memcmp(r->bytes, datagram, compared) == 0)
            return r->ns;
    }
    return 0;
}

int64_t arrivals_take(struct arrivals *a, uint32_t ifindex, const uint8_t *datagram, size_t len)
{
    const struct mono now = mono_now();

    if (ifindex == a->ifindex) {
        a->kept_until = mono_add(now, REBIND_NS);
        return find(a, datagram, len);
    }
    if (ifindex != 0 && !mono_before(now, a->kept_until)) {
        a->kept_until = mono_add(now, REBIND_NS);
        a->ifindex = taps_record_on(a->taps, ifindex) == 0 ? ifindex : 0;
    }
    return 0;
}

void arrivals_doze(struct arrivals *a, bool is_dozing)
{
    taps_doze(a->taps, is_dozing);
}
