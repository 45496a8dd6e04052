/* SPDX-License-Identifier: Apache-2.0 */
/* UPDATE messages: first writing them (bgp_update.h), then checking received ones (bgp_wire.h). */
#include "bgp/bgp_update.h"

#include "base/macro.h"
#include "bgp/bgp_wire.h"

#include <assert.h>
#include <string.h>

enum { ORIGIN_IGP = 0, LOCAL_PREF_DEFAULT = 100 };

enum { SEGMENT_MAX = 255 }; /* AS numbers (RFC 4271 4.3) */

enum { NLRI_MAX = 17 }; /* prefix length and IPv6 address */

enum { END_OF_RIB_MAX = 30 };

/* Types and subtype of the extended community; bytes per second for a weight of 1. */
#define LINK_BANDWIDTH_TRANSITIVE UINT32_C(0x0004)
#define LINK_BANDWIDTH_NON_TRANSITIVE UINT32_C(0x4004)
#define WEIGHT_RATE 125000.0F

/* --- attributes --- */

/* The header of an attribute; its length has 16 bits only if 8 are not enough (RFC 4271 4.3). */
static void write_attr(struct wr *w, uint8_t flags, enum bgp_attr_type type, size_t len)
{
    bool extended = len > UINT8_MAX;

    wr_u8(w, extended ? flags | BGP_ATTR_EXTENDED : flags);
    wr_u8(w, (uint8_t)type);
    if (extended)
        wr_u16(w, (uint16_t)len);
    else
        wr_u8(w, (uint8_t)len);
}

static void write_u32_attr(struct wr *w, uint8_t flags, enum bgp_attr_type type, uint32_t value)
{
    write_attr(w, flags, type, 4);
    wr_u32(w, value);
}

/* One segment of AS numbers with `width` bytes each. */
static void write_sequence(struct wr *w, uint32_t asn, size_t count, size_t width)
{
    wr_u8(w, BGP_AS_SEQUENCE);
    wr_u8(w, (uint8_t)count);
    for (size_t i = 0; i < count; i++) {
        if (width == 4)
            wr_u32(w, asn);
        else
            wr_u16(w, asn > UINT16_MAX ? BGP_AS_TRANS : (uint16_t)asn);
    }
}

/* AS numbers in our AS_PATH. */
static size_t path_count(const struct bgp_attrs *a)
{
    return a->prepend < SEGMENT_MAX ? a->prepend + 1U : SEGMENT_MAX;
}

static void write_as_path(struct wr *w, const struct bgp_attrs *a, const struct bgp_path *path)
{
    size_t count = path_count(a), width = path->as4 ? 4 : 2;

    if (path->ibgp) {
        write_attr(w, BGP_ATTR_TRANSITIVE, BGP_ATTR_AS_PATH, 0);
        return;
    }
    write_attr(w, BGP_ATTR_TRANSITIVE, BGP_ATTR_AS_PATH, 2 + count * width);
    write_sequence(w, path->local_as, count, width);
}

/* For a peer without 4-byte AS numbers, which gets AS_TRANS in AS_PATH (RFC 6793 section 4.2.2). */
static void write_as4_path(struct wr *w, const struct bgp_attrs *a, const struct bgp_path *path)
{
    size_t count = path_count(a);

    if (path->ibgp || path->as4 || path->local_as <= UINT16_MAX)
        return;
    write_attr(w, BGP_ATTR_OPTIONAL | BGP_ATTR_TRANSITIVE, BGP_ATTR_AS4_PATH, 2 + count * 4);
    write_sequence(w, path->local_as, count, 4);
}

/* Each kind of community has its attribute (RFC 1997, RFC 4360 section 2, RFC 8092 section 3). */
static const struct {
    enum bgp_attr_type type;
    size_t size; /* of a community */
} community_attrs[] = {
    [BGP_COMMUNITY_STANDARD] = {BGP_ATTR_COMMUNITIES, 4},
    [BGP_COMMUNITY_LARGE] = {BGP_ATTR_LARGE_COMMUNITIES, 12},
    [BGP_COMMUNITY_EXTENDED] = {BGP_ATTR_EXTENDED_COMMUNITIES, 8},
};

static void write_community(struct wr *w, struct bgp_community c)
{
    wr_u32(w, c.a);
    if (c.kind != BGP_COMMUNITY_STANDARD)
        wr_u32(w, c.b);
    if (c.kind == BGP_COMMUNITY_LARGE)
        wr_u32(w, c.c);
}

/* `more`: communities in addition to those of `a`. */
static void write_communities(struct wr *w, const struct bgp_attrs *a, enum bgp_community_kind kind,
                              const struct bgp_community *more, size_t more_count)
{
    size_t n = more_count;

    for (size_t i = 0; i < a->community_count; i++)
        n += a->communities[i].kind == kind;
    if (n == 0)
        return;
    write_attr(w, BGP_ATTR_OPTIONAL | BGP_ATTR_TRANSITIVE, community_attrs[kind].type,
               n * community_attrs[kind].size);
    for (size_t i = 0; i < a->community_count; i++) {
        if (a->communities[i].kind == kind)
            write_community(w, a->communities[i]);
    }
    for (size_t i = 0; i < more_count; i++)
        write_community(w, more[i]);
}

/* The link bandwidth: our AS in 2 bytes, and bytes per second as an IEEE 754 number (RFC 10005).
 * Many routers know only one of its two types, so both are sent, with the same value. */
static void write_extended_communities(struct wr *w, const struct bgp_attrs *a,
                                       const struct bgp_path *path)
{
    const uint32_t asn = path->local_as > UINT16_MAX ? BGP_AS_TRANS : path->local_as;
    const float rate = (float)a->weight * WEIGHT_RATE;
    struct bgp_community both[] = {
        {.kind = BGP_COMMUNITY_EXTENDED, .a = LINK_BANDWIDTH_TRANSITIVE << 16 | asn},
        {.kind = BGP_COMMUNITY_EXTENDED, .a = LINK_BANDWIDTH_NON_TRANSITIVE << 16 | asn},
    };

    static_assert(sizeof(rate) == sizeof(both[0].b), "an IEEE 754 number of 32 bits");
    memcpy(&both[0].b, &rate, sizeof(rate));
    both[1].b = both[0].b;
    write_communities(w, a, BGP_COMMUNITY_EXTENDED, both, a->weight > 0 ? ARRAY_SIZE(both) : 0);
}

/* All but MP_REACH_NLRI. `hop` is NULL if MP_REACH_NLRI has the next hop (RFC 4760 section 3). */
static void write_attrs(struct wr *w, const struct bgp_attrs *a, const struct bgp_path *path,
                        const struct bgp_next_hop *hop)
{
    write_attr(w, BGP_ATTR_TRANSITIVE, BGP_ATTR_ORIGIN, 1);
    wr_u8(w, ORIGIN_IGP);
    write_as_path(w, a, path);
    if (hop != NULL) {
        write_attr(w, BGP_ATTR_TRANSITIVE, BGP_ATTR_NEXT_HOP, hop->len);
        wr_bytes(w, hop->bytes, hop->len);
    }
    write_u32_attr(w, BGP_ATTR_OPTIONAL, BGP_ATTR_MED, a->med);
    if (path->ibgp)
        write_u32_attr(w, BGP_ATTR_TRANSITIVE, BGP_ATTR_LOCAL_PREF,
                       a->has_local_pref ? a->local_pref : LOCAL_PREF_DEFAULT);
    write_communities(w, a, BGP_COMMUNITY_STANDARD, NULL, 0);
    write_extended_communities(w, a, path);
    write_as4_path(w, a, path);
    write_communities(w, a, BGP_COMMUNITY_LARGE, NULL, 0);
}

/* --- MP_REACH_NLRI and MP_UNREACH_NLRI --- */

/* Begins with a length of 16 bits; end_mp shortens it if 8 are enough. */
static void begin_mp(struct bgp_update *u, enum bgp_attr_type type)
{
    wr_u8(&u->w, BGP_ATTR_OPTIONAL | BGP_ATTR_EXTENDED);
    wr_u8(&u->w, (uint8_t)type);
    u->mp_at = wr_hole16(&u->w);
    wr_u16(&u->w, bgp_family_afi(u->family));
    wr_u8(&u->w, BGP_SAFI_UNICAST);
}

static void begin_reach(struct bgp_update *u, const struct bgp_next_hop *hop)
{
    begin_mp(u, BGP_ATTR_MP_REACH);
    wr_u8(&u->w, hop->len);
    wr_bytes(&u->w, hop->bytes, hop->len);
    wr_u8(&u->w, 0); /* reserved */
}

static void end_mp(struct bgp_update *u)
{
    struct wr *w = &u->w;
    size_t value = u->mp_at + 2, len = w->len - value;

    if (len > UINT8_MAX) {
        wr_fill16(w, u->mp_at, (uint16_t)len);
        return;
    }
    w->start[u->mp_at - 2] = BGP_ATTR_OPTIONAL;
    w->start[u->mp_at] = (uint8_t)len;
    memmove(w->start + value - 1, w->start + value, len);
    w->len--;
}

/*
 * MP_REACH_NLRI comes first and grows with each prefix. So the attributes that follow it are
 * written once, moved to the end of the buffer, and moved back when it is complete.
 */
static void put_tail_aside(struct bgp_update *u, size_t tail_at)
{
    struct wr *w = &u->w;

    if (w->bad)
        return;
    u->tail_len = w->len - tail_at;
    w->cap -= u->tail_len;
    memmove(w->start + w->cap, w->start + tail_at, u->tail_len);
    w->len = tail_at;
}

static void fetch_tail(struct bgp_update *u)
{
    struct wr *w = &u->w;

    memmove(w->start + w->len, w->start + w->cap, u->tail_len);
    w->len += u->tail_len;
    w->cap += u->tail_len;
}

/* --- messages --- */

/* Offsets of the length fields; of attributes: in a message without withdrawn routes. */
enum { MESSAGE_LEN_AT = 16, WITHDRAWN_LEN_AT = 19, ATTRS_LEN_AT = 21, ATTRS_AT = 23 };

static void begin_message(struct wr *w)
{
    (void)bgp_message_begin(w, BGP_UPDATE); /* the hole is at MESSAGE_LEN_AT */
    wr_u16(w, 0);                           /* withdrawn routes */
    wr_u16(w, 0);                           /* attributes */
}

bool bgp_update_begin(struct bgp_update *ret, uint8_t *bytes, size_t max, enum bgp_family family,
                      const struct bgp_attrs *attrs, const struct bgp_path *path)
{
    const struct bgp_next_hop *hop = &path->next_hop[family];
    struct bgp_update u = {.w = wr_to(bytes, max), .family = family};

    assert(hop->len == 16 || hop->len == 32 || (hop->len == 4 && family == BGP_IPV4));
    begin_message(&u.w);
    if (hop->len == 4) {
        write_attrs(&u.w, attrs, path, hop);
        wr_fill16(&u.w, ATTRS_LEN_AT, (uint16_t)(u.w.len - ATTRS_AT));
    } else {
        size_t tail_at;

        u.mp = true;
        begin_reach(&u, hop);
        tail_at = u.w.len;
        write_attrs(&u.w, attrs, path, NULL);
        put_tail_aside(&u, tail_at);
    }
    if (u.w.bad || u.w.cap - u.w.len < NLRI_MAX)
        return false;
    *ret = u;
    return true;
}

void bgp_update_begin_withdraw(struct bgp_update *ret, uint8_t *bytes, size_t max,
                               enum bgp_family family, bool mp)
{
    struct bgp_update u = {.w = wr_to(bytes, max), .family = family, .withdraws = true};

    u.mp = mp || family == BGP_IPV6;
    begin_message(&u.w);
    if (u.mp) {
        begin_mp(&u, BGP_ATTR_MP_UNREACH);
    } else {
        u.w.len -= 2; /* the length of the attributes, here 0, follows the prefixes */
        u.w.cap -= 2;
    }
    *ret = u;
}

/* Runs for each route and peer, so it checks the room once instead of using wr_*(). */
bool bgp_update_add(struct bgp_update *u, struct prefix p)
{
    uint64_t word = p.addr.family == IP_V4 ? p.addr.lo << 32 : p.addr.hi;
    size_t n = (p.len + 7U) / 8;
    uint8_t *to = u->w.start + u->w.len;

    if (u->w.cap - u->w.len < n + 1)
        return false;
    *to++ = p.len;
    for (size_t i = 0; i < n; i++) {
        *to++ = (uint8_t)(word >> 56);
        word = i == 7 ? p.addr.lo : word << 8;
    }
    u->w.len += n + 1;
    u->prefix_count++;
    return true;
}

size_t bgp_update_end(struct bgp_update *u)
{
    struct wr *w = &u->w;

    if (u->mp) {
        end_mp(u);
        fetch_tail(u);
        wr_fill16(w, ATTRS_LEN_AT, (uint16_t)(w->len - ATTRS_AT));
    } else if (u->withdraws) {
        wr_fill16(w, WITHDRAWN_LEN_AT, (uint16_t)(w->len - WITHDRAWN_LEN_AT - 2));
        w->cap += 2;
        wr_u16(w, 0);
    }
    bgp_message_end(w, MESSAGE_LEN_AT);
    return w->len;
}

size_t bgp_update_end_of_rib(uint8_t *bytes, enum bgp_family family)
{
    struct bgp_update u;

    bgp_update_begin_withdraw(&u, bytes, END_OF_RIB_MAX, family, family == BGP_IPV6);
    return bgp_update_end(&u);
}

/*
 * --- received UPDATEs ---
 *
 * They are checked as in RFC 7606, counted and discarded, in one pass over the bytes: a peer may
 * send a full table.
 */

enum {
    UPDATE_MALFORMED_LIST = 1,
    UPDATE_UNKNOWN_WELL_KNOWN = 2,
    UPDATE_MISSING = 3,
    UPDATE_BAD_FLAGS = 4,
    UPDATE_BAD_LENGTH = 5,
    UPDATE_BAD_ORIGIN = 6,
    UPDATE_BAD_OPTIONAL = 9,
    UPDATE_BAD_NETWORK = 10,
    UPDATE_BAD_AS_PATH = 11,
};

enum { ORIGIN_INCOMPLETE = 2 }; /* the last of three */

/* --- rules for each attribute --- */

enum {
    WELL_KNOWN = BGP_ATTR_TRANSITIVE,
    NON_TRANSITIVE = BGP_ATTR_OPTIONAL,
    TRANSITIVE = BGP_ATTR_OPTIONAL | BGP_ATTR_TRANSITIVE,
};

enum length_rule {
    LENGTH_ANY,  /* or checked by value_fault */
    LENGTH_IS,   /* `len` */
    LENGTH_LIST, /* one or more elements of `len` bytes */
};

struct rule {
    const char *problem; /* NULL: unknown attribute */
    uint8_t flags;
    enum length_rule length;
    uint8_t len;
    bool internal_only; /* discarded if an external peer sends it */
    enum bgp_update_verdict verdict;
};

/* RFC 7606 sections 3 and 7; AS4_*: RFC 6793 section 6; large communities: RFC 8092 section 6;
 * ONLY_TO_CUSTOMER: RFC 9234 section 5. */
static const struct rule rules[] = {
    [BGP_ATTR_ORIGIN] = {"bad ORIGIN", WELL_KNOWN, LENGTH_IS, 1, false, BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_AS_PATH] = {"bad AS_PATH", WELL_KNOWN, LENGTH_ANY, 0, false, BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_NEXT_HOP] = {"bad NEXT_HOP", WELL_KNOWN, LENGTH_IS, 4, false, BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_MED] = {"bad MULTI_EXIT_DISC", NON_TRANSITIVE, LENGTH_IS, 4, false,
                      BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_LOCAL_PREF] = {"bad LOCAL_PREF", WELL_KNOWN, LENGTH_IS, 4, true,
                             BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_ATOMIC_AGGREGATE] = {"bad ATOMIC_AGGREGATE", WELL_KNOWN, LENGTH_IS, 0, false,
                                   BGP_UPDATE_DISCARD},
    [BGP_ATTR_AGGREGATOR] = {"bad AGGREGATOR", TRANSITIVE, LENGTH_ANY, 0, false,
                             BGP_UPDATE_DISCARD},
    [BGP_ATTR_COMMUNITIES] = {"bad COMMUNITIES", TRANSITIVE, LENGTH_LIST, 4, false,
                              BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_ORIGINATOR_ID] = {"bad ORIGINATOR_ID", NON_TRANSITIVE, LENGTH_IS, 4, true,
                                BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_CLUSTER_LIST] = {"bad CLUSTER_LIST", NON_TRANSITIVE, LENGTH_LIST, 4, true,
                               BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_MP_REACH] = {"bad MP_REACH_NLRI", NON_TRANSITIVE, LENGTH_ANY, 0, false,
                           BGP_UPDATE_RESET},
    [BGP_ATTR_MP_UNREACH] = {"bad MP_UNREACH_NLRI", NON_TRANSITIVE, LENGTH_ANY, 0, false,
                             BGP_UPDATE_RESET},
    [BGP_ATTR_EXTENDED_COMMUNITIES] = {"bad EXTENDED COMMUNITIES", TRANSITIVE, LENGTH_LIST, 8,
                                       false, BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_AS4_PATH] = {"bad AS4_PATH", TRANSITIVE, LENGTH_ANY, 0, false, BGP_UPDATE_DISCARD},
    [BGP_ATTR_AS4_AGGREGATOR] = {"bad AS4_AGGREGATOR", TRANSITIVE, LENGTH_IS, 8, false,
                                 BGP_UPDATE_DISCARD},
    [BGP_ATTR_IPV6_COMMUNITIES] = {"bad IPv6 EXTENDED COMMUNITIES", TRANSITIVE, LENGTH_LIST, 20,
                                   false, BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_LARGE_COMMUNITIES] = {"bad LARGE_COMMUNITY", TRANSITIVE, LENGTH_LIST, 12, false,
                                    BGP_UPDATE_AS_WITHDRAW},
    [BGP_ATTR_ONLY_TO_CUSTOMER] = {"bad ONLY_TO_CUSTOMER", TRANSITIVE, LENGTH_IS, 4, false,
                                   BGP_UPDATE_AS_WITHDRAW},
};

static const struct rule unknown_rule = {.problem = NULL};

static const struct rule *rule_of(uint8_t type)
{
    return type < ARRAY_SIZE(rules) ? &rules[type] : &unknown_rule;
}

/* --- the state of one check --- */

struct check {
    bool as4, ibgp;
    struct bgp_update_sum sum;
    uint64_t seen[256 / 64]; /* a bit for each type of attribute */
    bool unreach_known, unreach_empty;
    enum bgp_family unreach_family;

    enum bgp_update_verdict verdict; /* of the most severe error, with: */
    uint8_t subcode;
    struct rd quote; /* the part of the message that the NOTIFICATION returns */
};

struct attr {
    uint8_t flags, type;
    struct rd value;
    struct rd whole; /* with its header */
};

static const struct rd no_quote = {.bad = true};

/* Keeps the most severe error (RFC 7606 section 3, h). */
static void judge(struct check *c, enum bgp_update_verdict verdict, uint8_t subcode,
                  const char *problem, struct rd quote)
{
    if (verdict <= c->verdict)
        return;
    c->verdict = verdict;
    c->subcode = subcode;
    c->quote = quote;
    c->sum.problem = problem;
}

static bool has(const struct check *c, uint8_t type)
{
    return (c->seen[type / 64] >> (type % 64) & 1) != 0;
}

static bool is_mp(uint8_t type)
{
    return type == BGP_ATTR_MP_REACH || type == BGP_ATTR_MP_UNREACH;
}

/* --- values --- */

/* RFC 7606 section 5.3. */
static bool count_prefixes(struct rd r, enum bgp_family f, uint32_t *count)
{
    uint8_t bits_max = f == BGP_IPV6 ? 128 : 32;
    uint32_t n = 0;

    while (r.left > 0) {
        uint8_t bits = rd_u8(&r);

        if (bits > bits_max)
            return false;
        rd_skip(&r, (bits + 7U) / 8);
        n++;
    }
    *count += n;
    return !r.bad;
}

/* RFC 7606 section 7.2. `width`: bytes of an AS number. */
static bool is_path(struct rd r, size_t width)
{
    while (r.left > 0) {
        uint8_t type = rd_u8(&r), count = rd_u8(&r);

        if (type < BGP_AS_SET || type > BGP_AS_CONFED_SET || count == 0)
            return false;
        rd_skip(&r, count * width);
    }
    return !r.bad;
}

static bool hop_len_fits(enum bgp_family f, uint8_t len)
{
    return len == 16 || len == 32 || (len == 4 && f == BGP_IPV4);
}

/* The contents of unknown families are ignored. */
static bool check_reach(struct check *c, struct rd r)
{
    uint16_t afi = rd_u16(&r);
    uint8_t safi = rd_u8(&r), hop_len = rd_u8(&r);
    enum bgp_family f;

    rd_skip(&r, hop_len);
    rd_skip(&r, 1); /* reserved */
    if (r.bad)
        return false;
    if (!bgp_family_find(&f, afi, safi))
        return true;
    return hop_len_fits(f, hop_len) && count_prefixes(r, f, &c->sum.announced[f]);
}

static bool check_unreach(struct check *c, struct rd r)
{
    uint16_t afi = rd_u16(&r);
    uint8_t safi = rd_u8(&r);

    if (r.bad)
        return false;
    c->unreach_known = bgp_family_find(&c->unreach_family, afi, safi);
    c->unreach_empty = r.left == 0;
    return !c->unreach_known ||
           count_prefixes(r, c->unreach_family, &c->sum.withdrawn[c->unreach_family]);
}

static bool length_fits(const struct rule *rule, size_t len)
{
    switch (rule->length) {
    case LENGTH_ANY:
        return true;
    case LENGTH_IS:
        return len == rule->len;
    case LENGTH_LIST:
        return len > 0 && len % rule->len == 0;
    }
    return false;
}

/* The subcode of the error; 0: none. */
static uint8_t value_fault(struct check *c, const struct attr *a)
{
    struct rd r = a->value;

    switch (a->type) {
    case BGP_ATTR_ORIGIN:
        return rd_u8(&r) > ORIGIN_INCOMPLETE ? UPDATE_BAD_ORIGIN : 0;
    case BGP_ATTR_AS_PATH:
        return is_path(r, c->as4 ? 4 : 2) ? 0 : UPDATE_BAD_AS_PATH;
    case BGP_ATTR_AS4_PATH:
        return r.left > 0 && is_path(r, 4) ? 0 : UPDATE_BAD_OPTIONAL;
    case BGP_ATTR_AGGREGATOR:
        return r.left == (c->as4 ? 8 : 6) ? 0 : UPDATE_BAD_LENGTH;
    case BGP_ATTR_MP_REACH:
        return check_reach(c, r) ? 0 : UPDATE_BAD_OPTIONAL;
    case BGP_ATTR_MP_UNREACH:
        return check_unreach(c, r) ? 0 : UPDATE_BAD_OPTIONAL;
    default:
        return 0;
    }
}

/* --- attributes --- */

static uint8_t attr_fault(struct check *c, const struct attr *a, const struct rule *rule)
{
    if ((a->flags & TRANSITIVE) != rule->flags)
        return UPDATE_BAD_FLAGS;
    if (!length_fits(rule, a->value.left))
        return UPDATE_BAD_LENGTH;
    return value_fault(c, a);
}

/* RFC 7606 section 3, g. */
static void check_repeated(struct check *c, const struct attr *a)
{
    if (is_mp(a->type))
        judge(c, BGP_UPDATE_RESET, UPDATE_MALFORMED_LIST, "MP attribute twice", no_quote);
    else
        judge(c, BGP_UPDATE_DISCARD, UPDATE_MALFORMED_LIST, "attribute twice", no_quote);
}

static void check_unknown(struct check *c, const struct attr *a)
{
    if ((a->flags & BGP_ATTR_OPTIONAL) == 0)
        judge(c, BGP_UPDATE_RESET, UPDATE_UNKNOWN_WELL_KNOWN, "unknown well-known attribute",
              a->whole);
}

static void check_attr(struct check *c, const struct attr *a)
{
    const struct rule *rule = rule_of(a->type);
    uint8_t subcode;

    if (has(c, a->type)) {
        check_repeated(c, a);
        return;
    }
    c->seen[a->type / 64] |= 1ULL << (a->type % 64);
    if (rule->problem == NULL) {
        check_unknown(c, a);
        return;
    }
    if (rule->internal_only && !c->ibgp) {
        judge(c, BGP_UPDATE_DISCARD, 0, "attribute of internal peers from an external one",
              no_quote);
        return;
    }
    if (c->as4 && (a->type == BGP_ATTR_AS4_PATH || a->type == BGP_ATTR_AS4_AGGREGATOR)) {
        judge(c, BGP_UPDATE_DISCARD, 0, "AS4 attribute from a peer with 4-byte AS numbers",
              no_quote); /* RFC 6793 section 4.1 */
        return;
    }
    subcode = attr_fault(c, a, rule);
    if (subcode != 0)
        judge(c, rule->verdict, subcode, rule->problem, a->whole);
}

/* False if the attribute is longer than the rest of the field. */
static bool next_attr(struct attr *ret, struct rd *r)
{
    struct rd start = *r;

    ret->flags = rd_u8(r);
    ret->type = rd_u8(r);
    ret->value = rd_sub(r, (ret->flags & BGP_ATTR_EXTENDED) != 0 ? rd_u16(r) : rd_u8(r));
    if (r->bad)
        return false;
    ret->whole = rd_sub(&start, start.left - r->left);
    return true;
}

static void check_attrs(struct check *c, struct rd r)
{
    while (r.left > 0) {
        struct attr a;

        if (next_attr(&a, &r)) {
            check_attr(c, &a);
            continue;
        }
        /* RFC 7606 section 4. The prefixes of an MP attribute are lost, hence a reset (3, j). */
        judge(c, is_mp(a.type) ? BGP_UPDATE_RESET : BGP_UPDATE_AS_WITHDRAW, UPDATE_MALFORMED_LIST,
              "attributes longer than their field", no_quote);
    }
}

/* --- the message --- */

static bool lacks_mandatory(const struct check *c, bool nlri)
{
    return !has(c, BGP_ATTR_ORIGIN) || !has(c, BGP_ATTR_AS_PATH) ||
           (nlri && !has(c, BGP_ATTR_NEXT_HOP)) || (c->ibgp && !has(c, BGP_ATTR_LOCAL_PREF));
}

/* Checks that concern all attributes together. */
static void check_together(struct check *c, bool nlri)
{
    if (nlri || has(c, BGP_ATTR_MP_REACH)) {
        if (lacks_mandatory(c, nlri)) /* RFC 7606 section 3, d */
            judge(c, BGP_UPDATE_AS_WITHDRAW, UPDATE_MISSING, "mandatory attribute is missing",
                  no_quote);
    } else if (c->verdict == BGP_UPDATE_AS_WITHDRAW) {
        c->verdict = BGP_UPDATE_RESET; /* no prefixes to withdraw (RFC 7606 section 5.2) */
    }
}

/* RFC 4724 section 2. Accepts the form with MP_UNREACH_NLRI for IPv4, too. */
static void find_end_of_rib(struct check *c, bool attrs)
{
    if (!attrs)
        c->sum.end_of_rib[BGP_IPV4] = true;
    else if (c->unreach_known && c->unreach_empty && c->seen[0] == 1ULL << BGP_ATTR_MP_UNREACH &&
             (c->seen[1] | c->seen[2] | c->seen[3]) == 0)
        c->sum.end_of_rib[c->unreach_family] = true;
}

static void check_message(struct check *c, struct rd r)
{
    struct rd withdrawn = rd_sub(&r, rd_u16(&r));
    struct rd attrs = rd_sub(&r, rd_u16(&r)), nlri = r;

    if (r.bad) {
        judge(c, BGP_UPDATE_RESET, UPDATE_MALFORMED_LIST, "lengths beyond the message", no_quote);
        return;
    }
    if (!count_prefixes(withdrawn, BGP_IPV4, &c->sum.withdrawn[BGP_IPV4]) ||
        !count_prefixes(nlri, BGP_IPV4, &c->sum.announced[BGP_IPV4])) {
        judge(c, BGP_UPDATE_RESET, UPDATE_BAD_NETWORK, "bad prefix", no_quote);
        return;
    }
    check_attrs(c, attrs);
    check_together(c, nlri.left > 0);
    if (withdrawn.left == 0 && nlri.left == 0)
        find_end_of_rib(c, attrs.left > 0);
}

static struct bgp_error error_of(const struct check *c)
{
    struct bgp_error e = bgp_error_of(BGP_ERR_UPDATE, c->subcode);
    struct rd quote = c->quote;

    e.data_len = (uint16_t)(quote.left < sizeof(e.data) ? quote.left : sizeof(e.data));
    rd_copy(&quote, e.data, e.data_len);
    return e;
}

static void withdraw_all(struct bgp_update_sum *s)
{
    for (size_t i = 0; i < BGP_FAMILIES; i++) {
        s->withdrawn[i] += s->announced[i];
        s->announced[i] = 0;
    }
}

enum bgp_update_verdict bgp_update_check(struct bgp_update_sum *ret, const uint8_t *body,
                                         size_t len, bool as4, bool ibgp, struct bgp_error *ret_err)
{
    struct check c = {.as4 = as4, .ibgp = ibgp};

    check_message(&c, rd_from(body, len));
    if (c.verdict == BGP_UPDATE_RESET) {
        c.sum = (struct bgp_update_sum){.problem = c.sum.problem};
        *ret_err = error_of(&c);
    } else if (c.verdict == BGP_UPDATE_AS_WITHDRAW) {
        withdraw_all(&c.sum);
    }
    *ret = c.sum;
    return c.verdict;
}
