/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A capture of trace/capture_fsm.h. The script has the segments of a few connections in any order,
 * lost packets, and the time. It also adds whole connections of other clients, which must count as
 * passed whatever happens around them. check_summary() has the invariants.
 */
#include "trace/capture_fsm.h"

#include "base/mem.h"
#include "model/finding.h"
#include "script.h"

enum {
    SERVICE = 1,
    NODE,
    POD,
    PROBER = POD + 32,
    CLIENT,
    GOOD_CLIENT = CLIENT + 4,
    BURST = 7,
    SAMPLE = 256, /* the capture follows at least so many connections of clients */
    SYN_ACK = SEGMENT_SYN | SEGMENT_ACK,
};

enum shape { SYN, FORWARDED, POD_REPLY, REPLY, REQUEST, RESPONSE };

struct connection {
    unsigned client, pod;
    uint16_t port;
    uint32_t sequence;
};

struct script {
    struct rd in;
    struct mono now;
    struct capture_fsm *fsm;
    struct connection current;
    bool is_partial;
    /* Since the last overflow. `good` counts the whole connections that fit into the sample. */
    unsigned client_syns, probe_syns, good;
    uint16_t good_port;
};

static struct ip host(unsigned n)
{
    return ip_v4(0xc0000200 + n);
}

static struct segment segment_of(const struct connection *c, enum shape shape)
{
    const uint32_t ours = c->sequence, theirs = ~c->sequence;
    const struct {
        unsigned from, to, flags;
        uint32_t sequence, acknowledged, ifindex;
        bool is_outgoing;
    } all[] = {
        [SYN] = {c->client, SERVICE, SEGMENT_SYN, ours, 0, 1, false},
        [FORWARDED] = {NODE, c->pod, SEGMENT_SYN, ours, 0, 2, true},
        [POD_REPLY] = {c->pod, NODE, SYN_ACK, theirs, ours + 1, 2, false},
        [REPLY] = {SERVICE, c->client, SYN_ACK, theirs, ours + 1, 1, true},
        [REQUEST] = {c->client, SERVICE, SEGMENT_ACK, ours + 1, theirs + 1, 1, false},
        [RESPONSE] = {SERVICE, c->client, SEGMENT_ACK, theirs + 1, ours + 1, 1, true},
    };
    const bool is_to_server = shape == SYN || shape == FORWARDED || shape == REQUEST;

    return (struct segment){.from = host(all[shape].from),
                            .to = host(all[shape].to),
                            .from_port = is_to_server ? c->port : 80,
                            .to_port = is_to_server ? 80 : c->port,
                            .sequence = all[shape].sequence,
                            .acknowledged = all[shape].acknowledged,
                            .flags = (uint8_t)all[shape].flags,
                            .ttl = 64,
                            .has_options = c->client != PROBER,
                            .ifindex = all[shape].ifindex,
                            .is_outgoing = all[shape].is_outgoing};
}

/* After an overflow, the socket's filter passes only SYNs and RSTs. */
static void see(struct script *s, const struct segment *g)
{
    if (s->is_partial && (g->flags & (SEGMENT_SYN | SEGMENT_RST)) == 0)
        return;
    if ((g->flags & SYN_ACK) == SEGMENT_SYN && !g->is_outgoing && ip_eq(g->to, host(SERVICE)))
        *(g->has_options ? &s->client_syns : &s->probe_syns) += 1;
    capture_fsm_see(s->fsm, g, s->now);
}

static void see_changed(struct script *s, enum shape shape, unsigned arg)
{
    struct segment g = segment_of(&s->current, shape);
    const unsigned more = bit(arg, 4) ? rd_u8(&s->in) : 0;

    if (shape >= REQUEST) {
        g.payload_len = bit(arg, 0) ? 100 : 0;
        g.is_request = bit(arg, 0) && bit(arg, 1);
        g.flags |= (bit(arg, 2) ? SEGMENT_FIN : 0) | (bit(arg, 3) ? SEGMENT_RST : 0);
    } else if (shape == FORWARDED) {
        g.from = bit(arg, 0) ? host(s->current.client) : g.from;
        g.to = bit(arg, 1) ? host(SERVICE) : g.to;
    }
    g.sequence += 100 * (more & 3);
    g.acknowledged += 100 * (more >> 2 & 3);
    g.ifindex += bit(more, 4) ? 8 : 0; /* the copy on a bond */
    g.ttl = bit(more, 5) ? FINDING_OWN_TTL : g.ttl;
    g.flags ^= bit(more, 6) ? SEGMENT_ACK : 0;
    g.has_options ^= bit(more, 7);
    see(s, &g);
}

static void add_good_connections(struct script *s, unsigned count)
{
    for (unsigned i = 0; i < count && s->good_port < SAMPLE + 8; i++) {
        const uint16_t port = s->good_port++;
        const struct connection c = {GOOD_CLIENT, POD + port % 32, port,
                                     0x40000000U + port * 4096U};

        s->good += s->client_syns < SAMPLE && s->probe_syns < SAMPLE / 2;
        for (enum shape shape = SYN; shape <= RESPONSE; shape++) {
            struct segment g = segment_of(&c, shape);

            g.payload_len = shape >= REQUEST ? 100 : 0;
            see(s, &g);
        }
    }
}

static unsigned failures_of(const struct endpoint_tally *e)
{
    assert(e->tried > 0 && e->passed <= e->tried && !ip_eq(e->ip, host(SERVICE)));
    return e->tried - e->passed;
}

static void check_summary(const struct script *s, bool are_all_old)
{
    const struct capture_summary m = capture_fsm_summary(s->fsm, s->now);
    unsigned clients = 0, probes = 0, failed = 0, at_endpoints = 0, listed = 0;

    for (enum fate fate = FATE_UNKNOWN; fate <= FATE_NO_RESPONSE; fate++) {
        clients += m.clients[fate];
        probes += m.probes[fate];
        failed += fate_is_failure(fate) ? m.clients[fate] : 0;
        at_endpoints += fate_is_at_endpoint(fate) ? m.clients[fate] + m.probes[fate] : 0;
    }
    assert(clients <= s->client_syns && probes <= s->probe_syns && m.is_partial == s->is_partial);
    assert(m.clients_served >= s->good && m.clients_served + m.clients_waiting <= clients);
    assert(!are_all_old || m.clients[FATE_PASSED] >= s->good);
    assert(failed + s->good <= clients && !ip_eq(m.client, host(GOOD_CLIENT)));
    assert((m.client.family != IP_NONE) == (failed > 0));
    assert(m.clients_served < clients || !capture_fsm_needs_time(s->fsm, s->now));
    /* Without the segments that carry data, nothing can be said about them. */
    assert(!m.is_partial || m.clients[FATE_STALLED] + m.clients[FATE_NO_RESPONSE] == 0);
    assert(m.endpoint_count <= SUMMARY_ENDPOINTS_MAX && m.endpoint_count <= m.endpoints_seen);
    assert(m.endpoints_passing <= m.endpoints_seen);
    for (size_t i = 0; i < m.endpoint_count; i++) {
        listed += failures_of(&m.endpoints[i]);
        assert(i == 0 || failures_of(&m.endpoints[i]) <= failures_of(&m.endpoints[i - 1]));
    }
    assert(listed <= at_endpoints);
}

static void change_capture(struct script *s, unsigned arg)
{
    if (arg == 0) {
        capture_fsm_overflow(s->fsm);
        s->is_partial = true;
        s->client_syns = s->probe_syns = s->good = 0;
    } else if (arg < 8) {
        add_good_connections(s, arg * arg);
    } else {
        check_summary(s, false);
        s->now = mono_add(s->now, (arg - 8) * (100 * NS_PER_MS));
    }
}

/* The sequence numbers of some connections wrap around. */
static struct connection connection_of(unsigned arg)
{
    const uint32_t sequence = bit(arg, 4) ? UINT32_MAX - 50 - (arg << 16 & 0xe0000) : arg << 16;

    return (struct connection){.client = PROBER + arg % 4,
                               .pod = POD + (arg >> 2 & 3),
                               .port = 5000 + bit(arg, 2),
                               .sequence = arg % 4 == 0 ? arg << 16 | BURST << 8 : sequence};
}

void play_capture(struct rd in)
{
    const unsigned flags = rd_u8(&in);
    const struct capture_target target = {.ip = host(SERVICE),
                                          .prober = host(PROBER),
                                          .burst = BURST,
                                          .ports = {443, 80},
                                          .port_count = 2,
                                          .keeps_source = bit(flags, 0),
                                          .is_requested = bit(flags, 1)};
    CLEANUP(xfreep) struct capture_fsm *fsm = capture_fsm_new(&target);
    struct script s = {.in = in, .now = SCRIPT_START, .fsm = fsm, .current = connection_of(1)};

    for (int i = 0; i < SCRIPT_STEPS && s.in.left > 0; i++) {
        const struct script_step e = script_next(&s.in);

        if (e.event <= RESPONSE)
            see_changed(&s, e.event, e.arg);
        else if (e.event == 6)
            s.current = connection_of(e.arg);
        else
            change_capture(&s, e.arg);
    }
    s.now = mono_add(s.now, 2 * NS_PER_SEC);
    check_summary(&s, true);
}
