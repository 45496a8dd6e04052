/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip.h"

#include "base/system.h"
#include "base/wire.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

uint8_t ip_bits(enum ip_family family)
{
    return family == IP_V4 ? 32 : 128;
}

static uint64_t low_bits(int count)
{
    if (count <= 0)
        return 0;
    return count >= 64 ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}

/* The host bits below a prefix of `len` bits. Arithmetic is done on the two halves, because
 * compilers for 32-bit machines have no 128-bit type. */
static struct ip host_mask(enum ip_family family, uint8_t len)
{
    int host = ip_bits(family) - len;

    return (struct ip){.hi = low_bits(host - 64), .lo = low_bits(host), .family = family};
}

struct ip ip_v4(uint32_t host_order)
{
    return (struct ip){.lo = host_order, .family = IP_V4};
}

struct ip ip_v6(const uint8_t bytes[16])
{
    struct rd r = rd_from(bytes, 16);
    struct ip a = {.family = IP_V6};

    a.hi = rd_u64(&r);
    a.lo = rd_u64(&r);
    return a;
}

uint32_t ip_to_v4(struct ip a)
{
    return (uint32_t)a.lo;
}

void ip_to_v6(struct ip a, uint8_t bytes[16])
{
    struct wr w = wr_to(bytes, 16);

    wr_u64(&w, a.hi);
    wr_u64(&w, a.lo);
}

static bool is_v4_mapped(struct ip a)
{
    return a.family == IP_V6 && a.hi == 0 && a.lo >> 32 == 0xffff;
}

/* Keeps an IPv4-mapped address as IPv6. */
static bool parse_literal(struct ip *ret, const char *text)
{
    uint8_t bytes[16];

    if (system_parse_address(bytes, AF_INET, text)) {
        struct rd r = rd_from(bytes, 4);

        *ret = ip_v4(rd_u32(&r));
        return true;
    }
    if (!system_parse_address(bytes, AF_INET6, text))
        return false;
    *ret = ip_v6(bytes);
    return true;
}

bool ip_parse(struct ip *ret, const char *text)
{
    struct ip a;

    if (!parse_literal(&a, text))
        return false;
    *ret = is_v4_mapped(a) ? ip_v4((uint32_t)a.lo) : a;
    return true;
}

bool ip_text_is_v4_mapped(const char *text)
{
    struct ip a;

    return parse_literal(&a, text) && is_v4_mapped(a);
}

/* RFC 5952 4.2: the longest run of two or more zero groups, the first one on a tie. */
static void longest_zero_run(const uint16_t groups[8], int *ret_start, int *ret_len)
{
    int best = -1, best_len = 1;

    for (int i = 0; i < 8; i++) {
        int n = 0;

        while (i + n < 8 && groups[i + n] == 0)
            n++;
        if (n > best_len) {
            best = i;
            best_len = n;
        }
        i += n;
    }
    *ret_start = best;
    *ret_len = best < 0 ? 0 : best_len;
}

/* Both formats avoid printf, for speed: metrics and logs contain tens of thousands of addresses. */
static struct ip_text format_v6(struct ip a)
{
    struct ip_text t = {""};
    uint16_t groups[8];
    size_t at = 0;
    int run, run_len;

    for (int i = 0; i < 8; i++)
        groups[i] = (uint16_t)(i < 4 ? a.hi >> (48 - 16 * i) : a.lo >> (112 - 16 * i));
    longest_zero_run(groups, &run, &run_len);
    for (int i = 0; i < 8; i++) {
        if (i == run) {
            t.s[at++] = ':';
            t.s[at++] = ':';
            i += run_len - 1;
            continue;
        }
        if (i > 0 && i != run + run_len)
            t.s[at++] = ':';
        for (int shift = 12; shift >= 0; shift -= 4) {
            if (groups[i] >> shift != 0 || shift == 0)
                t.s[at++] = "0123456789abcdef"[groups[i] >> shift & 15];
        }
    }
    return t;
}

static struct ip_text format_v4(uint32_t a)
{
    struct ip_text t = {""};
    char *to = t.s;

    for (int shift = 24; shift >= 0; shift -= 8) {
        unsigned byte = a >> shift & 255;

        if (byte >= 100)
            *to++ = (char)('0' + byte / 100);
        if (byte >= 10)
            *to++ = (char)('0' + byte / 10 % 10);
        *to++ = (char)('0' + byte % 10);
        *to++ = shift > 0 ? '.' : '\0';
    }
    return t;
}

struct ip_text ip_format(struct ip a)
{
    struct ip_text t = {""};

    switch (a.family) {
    case IP_V4:
        return format_v4(ip_to_v4(a));
    case IP_V6:
        return format_v6(a);
    case IP_NONE:
        snprintf(t.s, sizeof(t.s), "<nil>");
        return t;
    }
    return t;
}

struct ip_text ip_format_host(struct ip a)
{
    struct ip_text plain = ip_format(a), t;

    if (a.family != IP_V6)
        return plain;
    snprintf(t.s, sizeof(t.s), "[%.39s]", plain.s); /* 39: eight groups of four digits */
    return t;
}

struct ip_key ip_key(struct ip a)
{
    struct ip_key key;
    struct wr w = wr_to(key.bytes, sizeof(key.bytes));

    wr_u8(&w, (uint8_t)a.family);
    wr_u64(&w, a.hi);
    wr_u64(&w, a.lo);
    return key;
}

bool ip_eq(struct ip a, struct ip b)
{
    return a.lo == b.lo && a.hi == b.hi && a.family == b.family;
}

int ip_cmp(struct ip a, struct ip b)
{
    if (a.family != b.family)
        return a.family < b.family ? -1 : 1;
    if (a.hi != b.hi)
        return a.hi < b.hi ? -1 : 1;
    return (a.lo > b.lo) - (a.lo < b.lo);
}

int ip_cmp_ptr(const void *a, const void *b)
{
    return ip_cmp(*(const struct ip *)a, *(const struct ip *)b);
}

bool ip_is_link_local(struct ip a)
{
    return a.family == IP_V6 && a.hi >> 54 == 0x3fa;
}

struct mac_text mac_format(const uint8_t mac[MAC_LEN])
{
    struct mac_text t;

    (void)snprintf(t.s, sizeof(t.s), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
                   mac[3], mac[4], mac[5]);
    return t;
}

bool ip_next(struct ip *ret, struct ip a)
{
    if (ip_eq(a, host_mask(a.family, 0)))
        return false;
    *ret = (struct ip){.hi = a.hi + (a.lo == UINT64_MAX), .lo = a.lo + 1, .family = a.family};
    return true;
}

bool ip_prev(struct ip *ret, struct ip a)
{
    if (a.hi == 0 && a.lo == 0)
        return false;
    *ret = (struct ip){.hi = a.hi - (a.lo == 0), .lo = a.lo - 1, .family = a.family};
    return true;
}

bool ip_is_buggy(struct ip a)
{
    uint8_t last = (uint8_t)a.lo;

    return a.family == IP_V4 && (last == 0 || last == 255);
}

struct prefix prefix_of(struct ip a, uint8_t len)
{
    struct ip host = host_mask(a.family, len);

    return (struct prefix){
        .addr = {.hi = a.hi & ~host.hi, .lo = a.lo & ~host.lo, .family = a.family}, .len = len};
}

/* Decimal without sign or blanks, as Go's dtoi: leading zeros are fine. */
static bool parse_length(uint8_t *ret, const char *text, uint8_t max)
{
    unsigned n = 0;

    if (*text == '\0')
        return false;
    for (; *text != '\0'; text++) {
        if (*text < '0' || *text > '9')
            return false;
        n = n * 10 + (unsigned)(*text - '0');
        if (n > max)
            return false;
    }
    *ret = (uint8_t)n;
    return true;
}

bool prefix_parse(struct prefix *ret, const char *text)
{
    const char *slash = strchr(text, '/');
    char addr[IP_TEXT_MAX];
    struct ip a;
    uint8_t len;

    if (slash == NULL || (size_t)(slash - text) >= sizeof(addr))
        return false;
    memcpy(addr, text, (size_t)(slash - text));
    addr[slash - text] = '\0';
    if (!parse_literal(&a, addr) || is_v4_mapped(a))
        return false;
    if (!parse_length(&len, slash + 1, ip_bits(a.family)))
        return false;
    *ret = prefix_of(a, len);
    return true;
}

bool prefix_parse_or_address(struct prefix *ret, const char *text)
{
    struct ip ip;

    if (prefix_parse(ret, text))
        return true;
    if (!ip_parse(&ip, text))
        return false;
    *ret = prefix_of(ip, ip_bits(ip.family));
    return true;
}

struct prefix_text prefix_format(struct prefix p)
{
    struct prefix_text t;

    snprintf(t.s, sizeof(t.s), "%s/%u", ip_format(p.addr).s, p.len);
    return t;
}

struct ip prefix_first(struct prefix p)
{
    return p.addr;
}

struct ip prefix_last(struct prefix p)
{
    struct ip host = host_mask(p.addr.family, p.len);

    return (struct ip){.hi = p.addr.hi | host.hi, .lo = p.addr.lo | host.lo, .family = host.family};
}

bool prefix_contains(struct prefix p, struct ip a)
{
    return a.family == p.addr.family && ip_eq(prefix_of(a, p.len).addr, p.addr);
}

bool prefix_overlaps(struct prefix a, struct prefix b)
{
    return a.len <= b.len ? prefix_contains(a, b.addr) : prefix_contains(b, a.addr);
}

bool prefix_eq(struct prefix a, struct prefix b)
{
    return a.len == b.len && ip_eq(a.addr, b.addr);
}

int prefix_cmp(struct prefix a, struct prefix b)
{
    int c = ip_cmp(a.addr, b.addr);

    return c != 0 ? c : (a.len > b.len) - (a.len < b.len);
}

int prefix_cmp_ptr(const void *a, const void *b)
{
    return prefix_cmp(*(const struct prefix *)a, *(const struct prefix *)b);
}

/* The shortest prefix that starts at `at` and does not pass `last`. */
static struct prefix widest_prefix(struct ip at, struct ip last)
{
    struct prefix p = {.addr = at, .len = ip_bits(at.family)};

    while (p.len > 0) {
        struct prefix wider = prefix_of(at, (uint8_t)(p.len - 1));

        if (!ip_eq(wider.addr, at) || ip_cmp(prefix_last(wider), last) > 0)
            break;
        p = wider;
    }
    return p;
}

size_t prefix_cover(struct prefix ret[PREFIX_RANGE_MAX], struct ip first, struct ip last)
{
    struct ip at = first;
    size_t n = 0;

    while (n < PREFIX_RANGE_MAX) {
        struct prefix p = widest_prefix(at, last);

        ret[n++] = p;
        if (ip_cmp(prefix_last(p), last) >= 0 || !ip_next(&at, prefix_last(p)))
            break;
    }
    return n;
}
