/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/capture_fsm.h"

#include "base/mem.h"
#include "model/finding.h"

#include <stdlib.h>
#include <string.h>

enum {
    FLOWS_MAX = 384,
    CLIENT_FLOWS_MAX = 256, /* a sample; the remaining room is for probes */
    STALL_REPEATS = 2,
    CLIENTS_ENOUGH = 8,
};
#define OVERDUE_NS (1200 * NS_PER_MS) /* TCP retransmits a SYN after a second */

/* One direction of a connection. A packet is captured on each of several stacked interfaces, so
 * only the copy on the first one counts. */
struct direction {
    uint32_t ifindex;
    uint32_t sent, acknowledged; /* the next sequence numbers */
    unsigned syns, repeats;      /* repeats: of the oldest unacknowledged data */
    bool has_data;
    bool has_gap; /* a later segment has arrived, so earlier data was lost before this node */
};

struct flow {
    struct ip client, endpoint; /* endpoint: where the first SYN went, or IP_NONE */
    uint16_t client_port, port, endpoint_port;
    uint32_t sequence;
    struct mono began, advanced; /* advanced: data was last acknowledged */
    struct direction in, out;
    uint32_t link; /* of the last copy of a SYN: the topmost of stacked interfaces */
    bool is_probe, is_masqueraded, has_endpoint_reply, is_refused;
    bool is_confirmed; /* the client has received the SYN-ACK */
    bool is_aborted;   /* by a RST before that, as when a port in TIME_WAIT is reused */
    bool awaits_response, has_ended;
    enum fate first_try; /* set when the client retransmits its SYN */
};

struct capture_fsm {
    struct capture_target target;
    bool is_partial;
    size_t count, client_count;
    struct flow flows[FLOWS_MAX];
};

struct capture_fsm *capture_fsm_new(const struct capture_target *target)
{
    struct capture_fsm *c = xcalloc(1, sizeof(*c));

    c->target = *target;
    return c;
}

void capture_fsm_overflow(struct capture_fsm *c)
{
    c->is_partial = true;
    c->count = c->client_count = 0;
}

/* The last place where an incomplete handshake was seen. */
static enum fate last_seen(const struct capture_fsm *c, const struct flow *f)
{
    if (f->out.syns > 0)
        return FATE_REPLY_LOST;
    if (f->has_endpoint_reply)
        return FATE_REPLY_DROPPED;
    if (f->endpoint.family == IP_NONE)
        return f->is_refused ? FATE_NODE_REFUSED : FATE_DROPPED;
    if (ip_eq(f->endpoint, c->target.ip))
        return FATE_UNTRANSLATED;
    return f->is_refused ? FATE_ENDPOINT_REFUSED : FATE_ENDPOINT_SILENT;
}

/* --- segments --- */

static bool is_after(uint32_t a, uint32_t b)
{
    return a != b && a - b < UINT32_C(1) << 31;
}

static void see_data(struct flow *f, struct direction *d, const struct segment *s, struct mono now)
{
    struct direction *back = d == &f->in ? &f->out : &f->in;

    f->has_ended |= (s->flags & (SEGMENT_FIN | SEGMENT_RST)) != 0;
    d->has_data |= s->payload_len > 0;
    if ((s->flags & SEGMENT_ACK) != 0 && is_after(s->acknowledged, back->acknowledged)) {
        back->acknowledged = s->acknowledged;
        back->repeats = 0;
        back->has_gap = false;
        back->sent = is_after(s->acknowledged, back->sent) ? s->acknowledged : back->sent;
        f->advanced = now;
    }
    d->has_gap |= d->syns > 0 && is_after(s->sequence, d->sent + 1); /* a FIN takes one number */
    if (s->payload_len == 0 || s->ifindex != d->ifindex)
        return;
    if (is_after(s->sequence + s->payload_len, d->sent))
        d->sent = s->sequence + s->payload_len;
    else if (s->sequence == d->acknowledged)
        d->repeats++;
}

static void see_syn(struct direction *d, const struct segment *s)
{
    if (d->syns == 0) {
        d->ifindex = s->ifindex;
        d->sent = d->acknowledged = s->sequence + 1;
    }
    d->syns += s->ifindex == d->ifindex;
}

static void see_from_client(const struct capture_fsm *c, struct flow *f, const struct segment *s,
                            struct mono now)
{
    if ((s->flags & SEGMENT_SYN) != 0) {
        see_syn(&f->in, s);
        f->link = s->ifindex;
        if (f->in.syns > 1 && f->first_try == FATE_UNKNOWN && !f->is_probe)
            f->first_try = last_seen(c, f);
        return;
    }
    f->is_aborted |= (s->flags & SEGMENT_RST) != 0 && !f->is_confirmed && f->out.syns == 0;
    f->is_confirmed = true; /* a probe confirms with a RST */
    f->awaits_response |= s->is_request && !f->in.has_data;
    see_data(f, &f->in, s, now);
}

static void see_to_client(struct flow *f, const struct segment *s, struct mono now)
{
    if ((s->flags & SEGMENT_SYN) != 0)
        see_syn(&f->out, s);
    else if (f->out.syns == 0 && !f->is_confirmed)
        f->is_refused |= (s->flags & SEGMENT_RST) != 0;
    else
        see_data(f, &f->out, s, now);
}

static void see_forwarded(struct flow *f, const struct segment *s)
{
    if (f->endpoint.family != IP_NONE || f->first_try != FATE_UNKNOWN)
        return;
    f->endpoint = s->to;
    f->endpoint_port = s->to_port;
    f->is_masqueraded = !ip_eq(s->from, f->client);
}

/* False if the segment belongs to another connection. */
static bool see_in_flow(const struct capture_fsm *c, struct flow *f, const struct segment *s,
                        struct mono now)
{
    int kind = s->flags & (SEGMENT_SYN | SEGMENT_ACK);

    if (kind == SEGMENT_SYN && s->sequence != f->sequence)
        return false;
    if (kind == SEGMENT_SYN && s->is_outgoing)
        see_forwarded(f, s);
    else if (!s->is_outgoing && s->from_port == f->client_port && s->to_port == f->port &&
             ip_eq(s->from, f->client) && ip_eq(s->to, c->target.ip))
        see_from_client(c, f, s, now);
    else if (s->is_outgoing && s->to_port == f->client_port && s->from_port == f->port &&
             ip_eq(s->to, f->client) && ip_eq(s->from, c->target.ip))
        see_to_client(f, s, now);
    else if (kind == (SEGMENT_SYN | SEGMENT_ACK) && s->acknowledged == f->sequence + 1)
        f->has_endpoint_reply = true;
    else
        return false;
    return true;
}

static bool has_port(const struct capture_target *t, uint16_t port)
{
    for (size_t i = 0; i < t->port_count; i++) {
        if (t->ports[i] == port)
            return true;
    }
    return false;
}

static bool is_of_burst(const struct capture_target *t, const struct segment *s)
{
    return ip_eq(s->from, t->prober) && (uint8_t)(s->sequence >> 8) == t->burst;
}

/* Other SYNs without options are from a port scanner or from another probe. */
static void begin_flow(struct capture_fsm *c, const struct segment *s, struct mono now)
{
    if ((s->flags & (SEGMENT_SYN | SEGMENT_ACK)) != SEGMENT_SYN || s->is_outgoing ||
        !ip_eq(s->to, c->target.ip) || !has_port(&c->target, s->to_port) || c->count == FLOWS_MAX ||
        (s->has_options ? c->client_count == CLIENT_FLOWS_MAX : !is_of_burst(&c->target, s)))
        return;
    if (s->ttl <= FINDING_OWN_TTL && s->ttl >= FINDING_OWN_TTL - FINDING_OWN_HOPS_MAX &&
        !c->target.is_requested)
        return;
    c->client_count += s->has_options;
    c->flows[c->count] = (struct flow){.client = s->from,
                                       .client_port = s->from_port,
                                       .port = s->to_port,
                                       .sequence = s->sequence,
                                       .began = now,
                                       .advanced = now,
                                       .link = s->ifindex,
                                       .is_probe = !s->has_options};
    see_syn(&c->flows[c->count++].in, s);
}

/* The newest connection comes first, because clients reuse their ports. */
void capture_fsm_see(struct capture_fsm *c, const struct segment *s, struct mono now)
{
    for (size_t i = c->count; i > 0; i--) {
        if (see_in_flow(c, &c->flows[i - 1], s, now))
            return;
    }
    begin_flow(c, s, now);
}

/* --- the summary --- */

/* With direct server return, a Pod on the probing node answers a probe where nobody sees it. */
static enum fate fate_of_probe(const struct capture_fsm *c, const struct flow *f)
{
    enum fate fate = f->is_confirmed ? FATE_PASSED : last_seen(c, f);

    return fate == FATE_ENDPOINT_SILENT && !f->is_masqueraded && !c->target.keeps_source
               ? FATE_UNKNOWN
               : fate;
}

/* The client has connected, and neither got data nor left without sending any. */
static bool is_waiting(const struct capture_fsm *c, const struct flow *f)
{
    return !c->is_partial && f->is_confirmed && f->out.syns > 0 && !f->out.has_data &&
           (f->in.has_data || !f->has_ended);
}

static enum fate fate_of_established(const struct flow *f, struct mono now)
{
    if (f->out.syns == 0)
        return FATE_PASSED; /* the responses do not pass this node */
    if (f->in.repeats >= STALL_REPEATS || f->out.repeats >= STALL_REPEATS || f->in.has_gap ||
        f->out.has_gap)
        return mono_sub(now, f->advanced) >= OVERDUE_NS ? FATE_STALLED : FATE_UNKNOWN;
    if (f->awaits_response && !f->out.has_data)
        return f->has_ended ? FATE_NO_RESPONSE : FATE_UNKNOWN;
    return FATE_PASSED;
}

/* Young connections do not count even if they have succeeded, since that would bias the ratio. */
static enum fate fate_of(const struct capture_fsm *c, const struct flow *f, struct mono now)
{
    if (f->is_probe)
        return fate_of_probe(c, f);
    if (f->is_aborted || mono_sub(now, f->began) < OVERDUE_NS)
        return FATE_UNKNOWN;
    if (f->first_try != FATE_UNKNOWN)
        return f->first_try;
    if (f->is_confirmed)
        return c->is_partial ? FATE_PASSED : fate_of_established(f, now);
    if (c->is_partial && !f->is_refused && f->out.syns < 2)
        return f->out.syns == 1 ? FATE_PASSED : FATE_UNKNOWN;
    return last_seen(c, f);
}

static bool is_served(const struct capture_fsm *c, const struct flow *f, struct mono now)
{
    return !is_waiting(c, f) && fate_of(c, f, mono_add(now, OVERDUE_NS)) == FATE_PASSED;
}

bool capture_fsm_needs_time(const struct capture_fsm *c, struct mono now)
{
    unsigned judged = 0, doubtful = 0;

    for (const struct flow *f = c->flows; f < c->flows + c->count; f++) {
        judged += !f->is_probe && fate_of(c, f, now) != FATE_UNKNOWN;
        doubtful += !f->is_probe && !is_served(c, f, now);
    }
    return doubtful > 0 && judged < CLIENTS_ENOUGH;
}

static int by_failures(const void *x, const void *y)
{
    const struct endpoint_tally *a = x, *b = y;
    int more = (b->tried - b->passed) - (a->tried - a->passed);

    if (more != 0)
        return more;
    return ip_eq(a->ip, b->ip) ? a->port - b->port : ip_cmp(a->ip, b->ip);
}

static void tally_endpoints(struct capture_summary *s, const struct capture_fsm *c,
                            const enum fate *fates)
{
    CLEANUP(xfreep) struct endpoint_tally *all = xcalloc(c->count + 1, sizeof(*all));

    for (size_t i = 0; i < c->count; i++) {
        const struct flow *f = &c->flows[i];
        struct endpoint_tally *e = all;

        if (fates[i] == FATE_UNKNOWN || f->endpoint.family == IP_NONE ||
            ip_eq(f->endpoint, c->target.ip))
            continue;
        while (e->tried > 0 && !(ip_eq(e->ip, f->endpoint) && e->port == f->endpoint_port))
            e++;
        e->ip = f->endpoint;
        e->port = f->endpoint_port;
        if (e->tried++ == 0)
            s->endpoints_seen++;
        if (!fate_is_at_endpoint(fates[i]) && e->passed++ == 0)
            s->endpoints_passing++;
    }
    qsort(all, s->endpoints_seen, sizeof(*all), by_failures);
    s->endpoint_count =
        s->endpoints_seen < SUMMARY_ENDPOINTS_MAX ? s->endpoints_seen : SUMMARY_ENDPOINTS_MAX;
    memcpy(s->endpoints, all, s->endpoint_count * sizeof(*all));
}

static void find_worst_client(struct capture_summary *s, const struct capture_fsm *c,
                              const enum fate *fates)
{
    for (size_t i = 0; i < c->count; i++) {
        unsigned failures = 0;
        const struct flow *answered = NULL;

        for (size_t k = i; k < c->count && fate_is_failure(fates[i]); k++) {
            const struct flow *f = &c->flows[k];

            if (f->is_probe || !fate_is_failure(fates[k]) || !ip_eq(f->client, c->flows[i].client))
                continue;
            failures += fates[k] >= FATE_STALLED ? 2 : f->in.syns;
            if (answered == NULL && f->out.syns > 0)
                answered = f;
        }
        if (failures > s->client_failures) {
            s->client_failures = (uint16_t)failures;
            s->client = c->flows[i].client;
            s->client_link = c->flows[i].link;
            s->is_asymmetric = answered != NULL && answered->out.ifindex != answered->link;
        }
    }
}

/* A SYN scanner ignores the reply, and unlike a client that got none, it does not retransmit. */
static bool is_scan(const struct capture_fsm *c, const struct flow *f, enum fate fate)
{
    bool serves_others = false;

    for (size_t i = 0; i < c->count && fate == FATE_REPLY_LOST && !f->is_probe; i++) {
        const struct flow *other = &c->flows[i];

        if (ip_eq(other->client, f->client) && (other->is_confirmed || other->in.syns > 1))
            return false;
        serves_others |= other->is_confirmed && !other->is_probe;
    }
    return serves_others;
}

/* A client that never gets through while all others do is probably excluded by a policy. Returns
 * its IP, or IP_NONE. */
static struct ip excluded_client(const struct capture_fsm *c, struct mono now)
{
    struct ip failing = {0};
    bool serves_others = false;

    for (const struct flow *f = c->flows; f < c->flows + c->count; f++) {
        const enum fate fate = f->is_probe ? FATE_UNKNOWN : fate_of(c, f, now);

        if (!fate_is_failure(fate))
            continue;
        if (fate > FATE_ENDPOINT_REFUSED ||
            (failing.family != IP_NONE && !ip_eq(failing, f->client)))
            return (struct ip){0};
        failing = f->client;
    }
    for (const struct flow *f = c->flows; f < c->flows + c->count; f++) {
        if (f->is_probe || !f->is_confirmed)
            continue;
        if (ip_eq(f->client, failing))
            return (struct ip){0};
        serves_others = true;
    }
    return serves_others ? failing : (struct ip){0};
}

struct capture_summary capture_fsm_summary(const struct capture_fsm *c, struct mono now)
{
    struct capture_summary s = {.is_partial = c->is_partial};
    const struct ip excluded = c->target.is_requested ? (struct ip){0} : excluded_client(c, now);
    enum fate fates[FLOWS_MAX] = {FATE_UNKNOWN};

    for (size_t i = 0; i < c->count; i++) {
        const struct flow *f = &c->flows[i];

        fates[i] = fate_of(c, f, now);
        if (is_scan(c, f, fates[i]) || (!f->is_probe && ip_eq(f->client, excluded)))
            fates[i] = FATE_UNKNOWN;
        (f->is_probe ? s.probes : s.clients)[fates[i]]++;
        if (!f->is_probe && is_waiting(c, f) && mono_sub(now, f->began) >= OVERDUE_NS)
            s.clients_waiting++;
        if (!f->is_probe && is_served(c, f, now))
            s.clients_served++;
        if (f->is_probe && fates[i] == FATE_DROPPED)
            s.probe_link = f->link;
        s.has_dsr |= fates[i] == FATE_PASSED && f->out.syns == 0;
    }
    tally_endpoints(&s, c, fates);
    find_worst_client(&s, c, fates);
    return s;
}
