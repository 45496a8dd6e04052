/* SPDX-License-Identifier: Apache-2.0 */
#include "strangers.h"

#include "base/text.h"
#include "facts.h"
#include "judge_holds.h"
#include "l2/arp_wire.h"
#include "l2/ndp_wire.h"
#include "lan.h"
#include "script.h"

#include <string.h>

enum { STRANGERS_MAX = 100, RANGES_MAX = 4 };

#define CLUSTER_MOVES_NS SECONDS(7) /* between two moves of its IPs to its other node */

/* In the order of their names in a step. */
enum way { WAY_SERVER, WAY_CLUSTER, WAY_PROXY, WAY_GATEWAY };

/* One step, which lasts from `since` to `until`. */
struct stranger {
    enum way way;
    uint8_t number;
    struct {
        struct ip first, last;
    } ranges[RANGES_MAX];
    size_t range_count; /* 0: it answers for every IP */
    int64_t since, until, delay;
};

static struct stranger strangers[STEPS_MAX];
static size_t count;

/* --- steps --- */

/* "IP,FIRST-LAST,..." */
static bool read_ranges(struct stranger *h, const char *text)
{
    CLEANUP(xfreep) char *copy = str_empty(text) ? NULL : xstrdup(text);

    for (char *rest = copy; rest != NULL; h->range_count++) {
        char *last = strsep(&rest, ",");
        const char *first = strsep(&last, "-");

        if (h->range_count == RANGES_MAX || !ip_parse(&h->ranges[h->range_count].first, first) ||
            !ip_parse(&h->ranges[h->range_count].last, last != NULL ? last : first))
            return false;
    }
    return true;
}

bool strangers_apply(const struct step *s)
{
    const int number = index_of_name(s->target, STRANGERS_MAX);
    struct stranger h = {
        .way = (enum way)step_choice(s, "how", "server|cluster|proxy|gateway"),
        .number = (uint8_t)number,
        .since = clock_now(),
        .until = clock_now() + MS(step_number(s, "for", 1000)),
        .delay = MS(step_number(s, "delay", 1)),
    };

    if (!str_eq(s->verb, "host") || number < 0 || !read_ranges(&h, step_text(s, "has")))
        return false;
    strangers[count++] = h;
    return true;
}

/* --- answers --- */

static bool covers(const struct stranger *h, struct ip ip)
{
    for (size_t i = 0; i < h->range_count; i++) {
        if (ip_cmp(h->ranges[i].first, ip) <= 0 && ip_cmp(ip, h->ranges[i].last) <= 0)
            return true;
    }
    return h->range_count == 0 && network_find(ip) < 0;
}

static void write_mac(uint8_t ret[MAC_LEN], const struct stranger *h, struct ip ip)
{
    const uint64_t node =
        h->way == WAY_CLUSTER ? (ip.lo + (uint64_t)(clock_now() / CLUSTER_MOVES_NS)) % 2 : 0;
    const uint8_t own[MAC_LEN] = {2, 0, 0, (uint8_t)(1 + h->way), (uint8_t)node, h->number};

    memcpy(ret, h->way == WAY_GATEWAY ? network_host(HOST_ROUTER)->mac : own, MAC_LEN);
}

static enum arp_result has_v4(void *arg, struct ip target)
{
    (void)arg, (void)target;
    return ARP_ANSWER;
}

static enum ndp_result has_v6(void *arg, struct ip target)
{
    (void)arg, (void)target;
    return NDP_ANSWER;
}

static void answer(const struct stranger *h, const uint8_t *frame, size_t len, struct ip target)
{
    struct arp_responder v4 = {.lookup = has_v4};
    struct ndp_responder v6 = {.lookup = has_v6};
    uint8_t bytes[NDP_ADVERT_LEN];
    struct arp_packet request, reply;
    struct ndp_advert advert;

    write_mac(v4.mac, h, target);
    write_mac(v6.mac, h, target);
    if (arp_respond(&v4, frame, len, &request, &reply) == ARP_ANSWER &&
        !arp_is_gratuitous(&request)) {
        arp_write(bytes, &reply);
        lan_send_from_stranger(bytes, ARP_FRAME_LEN, h->delay);
    }
    /* MetalLB ignores duplicate address detection. */
    if (ndp_respond(&v6, frame, len, &advert) == NDP_ANSWER &&
        (advert.solicited || h->way != WAY_CLUSTER)) {
        advert.override = h->way == WAY_SERVER;
        ndp_write(bytes, &advert);
        lan_send_from_stranger(bytes, NDP_ADVERT_LEN, h->delay);
    }
}

void strangers_hear(const uint8_t *frame, size_t len, struct ip target)
{
    for (const struct stranger *h = strangers; h < strangers + count; h++) {
        if (clock_now() < h->until && covers(h, target) &&
            (h->way != WAY_GATEWAY || network_host(HOST_ROUTER)->gateway_down == 0))
            answer(h, frame, len, target);
    }
}

/* --- the truth --- */

struct stranger_claim strangers_claim(struct ip ip)
{
    struct stranger_claim c = {
        .owned_since = INT64_MAX, .answered_at = LONG_AGO, .routed_at = LONG_AGO};

    for (const struct stranger *h = strangers; h < strangers + count; h++) {
        if (!covers(h, ip))
            continue;
        if (h->range_count > 0 && h->way == WAY_GATEWAY)
            c.routed_at = later_of(c.routed_at, earlier_of(h->until, clock_now()));
        if (h->range_count == 0 || h->way == WAY_GATEWAY) {
            c.is_proxied = c.is_proxied || clock_now() < h->until + h->delay;
            continue;
        }
        c.answered_at = later_of(c.answered_at, earlier_of(h->until, clock_now()));
        if (h->way != WAY_PROXY && h->delay < IN_TIME_NS && clock_now() < h->until)
            c.owned_since = earlier_of(c.owned_since, h->since);
    }
    return c;
}

bool strangers_proxy_changes(int64_t from, int64_t to)
{
    for (const struct stranger *h = strangers; h < strangers + count; h++) {
        if (h->range_count == 0 &&
            ((h->since > from && h->since < to) || (h->until > from && h->until < to)))
            return true;
    }
    return false;
}
