/* SPDX-License-Identifier: Apache-2.0 */
#include "requests/relay_table_wire.h"

#include "base/ip_wire.h"
#include "base/mono.h"
#include "net/attribute_wire.h"

#include <linux/netfilter/nf_tables.h>
#include <string.h>

enum { PROTOCOL_TCP = 6, IP_LEN = 20, IPV6_LEN = 40, TCP_LEN = 20, ORDINARY_TTL = 64 };
enum { TCP_RST = 4, TCP_RST_ACK = 20, TCP_SYN_ONLY = 2, TCP_SYN_ACK = 18 };
#define JIFFIES_NS (20 * NS_PER_MS) /* the kernel's times are this coarse */

bool relay_host_eq(const struct relay_host *a, const struct relay_host *b)
{
    return ip_eq(a->ip, b->ip) && memcmp(a->mac, b->mac, MAC_LEN) == 0;
}

/* --- packets --- */

/* 203.0.113.253 (RFC 5737) and 2001:db8:ffff:ffff::fd (RFC 3849). */
struct ip relay_test_source(enum ip_family family)
{
    return family == IP_V4 ? ip_v4(0xcb0071fd)
                           : (struct ip){UINT64_C(0x20010db8ffffffff), 0xfd, IP_V6};
}

/* Writes the header up to the addresses. Returns the position of the checksum. */
static size_t write_v4_header(struct wr *w, uint16_t tcp_len, uint8_t ttl)
{
    wr_u16(w, 0x4500);
    wr_u16(w, (uint16_t)(IP_LEN + tcp_len));
    wr_u32(w, 0x4000); /* don't fragment */
    wr_u8(w, ttl);
    wr_u8(w, PROTOCOL_TCP);
    return wr_hole16(w);
}

static void write_v6_header(struct wr *w, uint16_t tcp_len, uint8_t ttl)
{
    wr_u32(w, 0x60000000);
    wr_u16(w, tcp_len);
    wr_u8(w, PROTOCOL_TCP);
    wr_u8(w, ttl);
}

static uint32_t sum_since(const struct wr *w, size_t at)
{
    return rd_sum(rd_from(w->start + at, w->len - at));
}

struct segment {
    struct ip from, to;
    uint16_t from_port, to_port;
    uint8_t ttl, flags;
};

static void write_segment(struct wr *w, const struct segment *s, size_t len)
{
    const struct ip to = s->to;
    const uint16_t tcp_len = (uint16_t)(len - (to.family == IP_V4 ? IP_LEN : IPV6_LEN));
    size_t start = w->len, checksum = 0, addresses;

    if (to.family == IP_V4)
        checksum = write_v4_header(w, tcp_len, s->ttl);
    else
        write_v6_header(w, tcp_len, s->ttl);
    addresses = w->len;
    wr_ip(w, s->from);
    wr_ip(w, to);
    if (to.family == IP_V4)
        wr_fill16(w, checksum, sum_to_checksum(sum_since(w, start)));
    wr_u16(w, s->from_port);
    wr_u16(w, s->to_port);
    wr_zeros(w, 8); /* sequence and acknowledgment numbers */
    wr_u8(w, (TCP_LEN / 4) << 4);
    wr_u8(w, s->flags);
    wr_u16(w, 0); /* window */
    checksum = wr_hole16(w);
    wr_u16(w, 0); /* urgent pointer */
    wr_zeros(w, tcp_len - TCP_LEN);
    wr_fill16(w, checksum, sum_to_checksum(sum_since(w, addresses) + PROTOCOL_TCP + tcp_len));
}

void relay_test_write(struct wr *w, struct ip to, size_t len, enum relay_ttl ttl)
{
    const struct segment s = {.from = relay_test_source(to.family),
                              .to = to,
                              .from_port = RELAY_TEST_PORT,
                              .to_port = RELAY_TEST_PORT,
                              .ttl = (uint8_t)ttl,
                              .flags = len > RELAY_TEST_MIN ? TCP_RST_ACK : TCP_RST};

    write_segment(w, &s, len);
}

void relay_nudge_write(struct wr *w, const struct relay_flow *flow)
{
    const struct segment s = {.from = flow->service,
                              .to = flow->client,
                              .from_port = flow->service_port,
                              .to_port = flow->client_port,
                              .ttl = ORDINARY_TTL,
                              .flags = TCP_SYN_ACK};

    write_segment(w, &s, (s.to.family == IP_V4 ? IP_LEN : IPV6_LEN) + TCP_LEN);
}

void relay_challenge_write(struct wr *w, const struct relay_flow *flow)
{
    const struct segment s = {.from = flow->client,
                              .to = flow->service,
                              .from_port = flow->client_port,
                              .to_port = flow->service_port,
                              .ttl = ORDINARY_TTL,
                              .flags = TCP_SYN_ONLY};

    write_segment(w, &s, (s.to.family == IP_V4 ? IP_LEN : IPV6_LEN) + TCP_LEN);
}

/* --- replies of the kernel --- */

static struct rd key_of(const struct attribute *element)
{
    return attribute_find(attribute_find(element->value, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE);
}

void relay_keys_read(struct rd r, void (*fn)(void *arg, struct rd key), void *arg)
{
    struct rd list = attribute_find(r, NFTA_SET_ELEM_LIST_ELEMENTS);
    struct attribute element;

    while (attribute_next(&list, &element))
        fn(arg, key_of(&element));
}

void relay_map_read(struct rd r, void (*fn)(void *arg, struct rd key, struct rd value), void *arg)
{
    struct rd list = attribute_find(r, NFTA_SET_ELEM_LIST_ELEMENTS);
    struct attribute element;

    while (attribute_next(&list, &element))
        fn(arg, key_of(&element),
           attribute_find(attribute_find(element.value, NFTA_SET_ELEM_DATA), NFTA_DATA_VALUE));
}

/* Each field of a key is padded to four bytes. A mark is in the byte order of the host. */
bool relay_flow_read(struct relay_flow *ret, struct rd key, enum ip_family family)
{
    struct relay_flow f = {0};

    f.client = rd_ip(&key, family);
    f.service = rd_ip(&key, family);
    f.client_port = (uint16_t)(rd_u32(&key) >> 16);
    f.service_port = (uint16_t)(rd_u32(&key) >> 16);
    rd_copy(&key, &f.mark, sizeof(f.mark));
    if (rd_done(&key))
        *ret = f;
    return rd_done(&key);
}

size_t relay_echoes_read(struct relay_echo *ret, size_t room, struct rd r, enum ip_family family)
{
    struct rd list = attribute_find(r, NFTA_SET_ELEM_LIST_ELEMENTS);
    struct attribute element;
    size_t count = 0;

    while (count < room && attribute_next(&list, &element)) {
        struct rd key = key_of(&element);
        struct rd expires = attribute_find(element.value, NFTA_SET_ELEM_EXPIRATION);
        struct relay_echo e = {.expires_ms = (uint32_t)rd_u64(&expires)};

        rd_copy(&key, e.host.mac, MAC_LEN);
        rd_skip(&key, 2); /* each field of a key is padded to four bytes */
        e.host.ip = rd_ip(&key, family);
        if (rd_done(&key) && rd_done(&expires))
            ret[count++] = e;
    }
    return count;
}

uint64_t relay_counter_read(struct rd r)
{
    struct rd packets = attribute_find(attribute_find(r, NFTA_OBJ_DATA), NFTA_COUNTER_PACKETS);

    return rd_u64(&packets);
}

uint64_t relay_handle_read(struct rd r)
{
    struct rd handle = attribute_find(r, NFTA_TABLE_HANDLE);

    return rd_u64(&handle);
}

int64_t relay_echo_age_ns(const struct relay_echo *e)
{
    return (RELAY_LEASE_MS - (int64_t)e->expires_ms) * NS_PER_MS;
}

bool relay_has_echo(const struct relay_echo *echoes, size_t count, const struct relay_host *host,
                    int64_t within_ns)
{
    for (size_t i = 0; i < count; i++) {
        if (relay_host_eq(&echoes[i].host, host))
            return relay_echo_age_ns(&echoes[i]) <= within_ns + JIFFIES_NS;
    }
    return false;
}

const char *relay_counter_name(enum relay_counter c)
{
    static const char *const names[RELAY_COUNTERS] = {"forwarded", "unknown", "dropped"};

    return names[c];
}
