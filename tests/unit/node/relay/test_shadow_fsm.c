/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An entry node and a Pod's node, over a network that loses, repeats, delays and reorders messages.
 * Clients open and close connections on a few source ports, so the ports are reused all the time.
 */
#include "relay/shadow_entry_fsm.h"
#include "relay/shadow_pod_fsm.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { ENTRY = 1, POD = 2, PORTS = 6, CLIENTS = 9, MESSAGES_MAX = 4096, STEP_MS = 20 };
#define SERVICE ((struct flow_end){ip_v4(0xc0000201), 80})

/* What the two kernels know about one source port. The client 0 is nobody. */
struct port {
    unsigned at_entry, at_pod;
    bool has_tag, has_entry_tag, is_adopted;
    bool is_liberal; /* the entry node has made its entry so since the last adoption */
    int64_t syn_ms, renewed_ms;
};

struct message {
    int64_t at_ms;
    unsigned to;
    struct handoff_flow flow;
};

static struct lab {
    struct shadow_entry entry;
    struct shadow_pod pod;
    struct shadow_work entry_work, pod_work;
    bool has_done[POD + 1]; /* the kernel has done the work, and its reply is on the way */
    struct port ports[PORTS];
    struct message messages[MESSAGES_MAX];
    size_t message_count, sent;
    int64_t now_ms;
    uint64_t random;
    unsigned loss_percent, late_percent, stall_percent;
    bool keeps_adopted; /* the Pod's node can give nothing back */
    enum shadow_health health;
    enum handoff_result admission;
} lab;

static struct mono now(void)
{
    return (struct mono){lab.now_ms * NS_PER_MS};
}

static unsigned below(unsigned limit)
{
    return (unsigned)random_below(&lab.random, limit);
}

static bool chance(unsigned percent)
{
    return below(100) < percent;
}

static struct flow_end client_end(unsigned client)
{
    return (struct flow_end){ip_v4(0xcb007100 + client), 5000};
}

static unsigned client_of(const struct handoff_flow *f)
{
    unsigned client = 1;

    while (!flow_end_eq(client_end(client), f->client))
        client++;
    return client;
}

/* --- hooks --- */

static void send_to(void *arg, uint64_t peer, const struct handoff_flow *f)
{
    (void)arg;
    lab.sent++;
    do {
        const unsigned delay_ms = chance(lab.late_percent) ? 30000 : 3 * STEP_MS;

        if (!chance(lab.loss_percent) && lab.message_count < MESSAGES_MAX)
            lab.messages[lab.message_count++] =
                (struct message){lab.now_ms + below(delay_ms), (unsigned)peer, *f};
    } while (chance(lab.late_percent));
}

static enum handoff_result place(void *arg, struct handoff_flow *f, uint64_t *ret_peer)
{
    (void)arg;
    (void)f;
    *ret_peer = POD;
    return HANDOFF_OK;
}

static bool is_keeper(void *arg, uint64_t peer)
{
    (void)arg;
    return peer == POD;
}

static enum handoff_result admit(void *arg, uint64_t peer, const struct handoff_flow *f)
{
    (void)arg;
    (void)peer;
    (void)f;
    return lab.admission;
}

static enum shadow_health health(void *arg, uint64_t peer)
{
    (void)arg;
    assert_int_equal(peer, ENTRY);
    return lab.health;
}

/* --- the kernels --- */

static struct port *entry_port_of(unsigned client)
{
    for (struct port *p = lab.ports; p < lab.ports + PORTS; p++) {
        if (p->at_entry == client)
            return p;
    }
    return NULL;
}

static enum handoff_result entry_kernel(enum handoff_step step, struct handoff_flow *f)
{
    struct port *p = entry_port_of(client_of(f));

    if (step == SHADOW_RELEASE) {
        if (p != NULL && (p != &lab.ports[f->source.port] || !p->has_entry_tag))
            return HANDOFF_NO_ANSWER;
        if (p != NULL && p->is_adopted)
            p->at_entry = 0;
        assert_true(p == NULL || p->at_entry == 0 || lab.now_ms - p->syn_ms < 2000);
        return HANDOFF_OK;
    }
    if (p == NULL)
        return HANDOFF_UNTRACKED;
    p->is_liberal |= step == SHADOW_LOOSEN && p->has_entry_tag;
    f->pod = (struct flow_end){ip_v4(0xc6336402), 8080};
    f->source = (struct flow_end){ip_v4(0xc6120001), (uint16_t)(p - lab.ports)};
    if (p->has_entry_tag)
        return HANDOFF_OK;
    p->has_entry_tag = true;
    return HANDOFF_UNCONFIRMED;
}

static enum handoff_result pod_kernel(enum handoff_step step, const struct handoff_flow *f)
{
    struct port *p = &lab.ports[f->source.port];
    const bool had_tag = p->has_tag;

    if (p->is_adopted && p->at_pod == client_of(f) && step == SHADOW_GIVE_BACK &&
        !lab.keeps_adopted) {
        assert_true(p->at_entry == p->at_pod && p->is_liberal); /* otherwise it is reset */
        p->is_adopted = false;
        p->has_tag = true;
        return HANDOFF_RETURNED;
    }
    if (p->is_adopted && p->at_pod == client_of(f)) {
        if (step == SHADOW_RENEW)
            p->renewed_ms = lab.now_ms;
        return step == SHADOW_ADOPT       ? HANDOFF_UNTRACKED
               : step == SHADOW_GIVE_BACK ? HANDOFF_NO_BYPASS
                                          : HANDOFF_KNOWN;
    }
    if (p->is_adopted || p->at_pod == 0 || step == SHADOW_RENEW || step == SHADOW_RETIRE ||
        (step != SHADOW_TAG && !had_tag))
        return HANDOFF_UNTRACKED;
    p->has_tag = true;
    if (step == SHADOW_ADOPT) {
        assert_int_equal(client_of(f), p->at_pod); /* otherwise it gets another client's data */
        p->is_adopted = true;
        p->is_liberal = false;
    }
    return had_tag ? HANDOFF_OK : HANDOFF_UNCONFIRMED;
}

/* Other events can come before the kernel acts, and before its reply. */
static void run_kernel(unsigned node, struct shadow_work *w)
{
    if (w->count == 0 || chance(lab.stall_percent))
        return;
    lab.has_done[node] = !lab.has_done[node];
    if (lab.has_done[node]) {
        for (struct handoff_flow *f = w->flows; f < w->flows + w->count; f++)
            f->result = node == ENTRY ? entry_kernel(w->step, f) : pod_kernel(w->step, f);
        return;
    }
    if (node == ENTRY)
        shadow_entry_on_kernel(&lab.entry, now(), w);
    else
        shadow_pod_on_kernel(&lab.pod, now(), w);
    shadow_work_done(w);
}

/* --- the lab --- */

static void start_entry(void)
{
    shadow_entry_init(&lab.entry, (struct shadow_entry_hooks){place, is_keeper, send_to, NULL},
                      below(UINT32_MAX));
}

static void start_pod(void)
{
    shadow_pod_init(&lab.pod, (struct shadow_pod_hooks){admit, health, send_to, NULL},
                    below(UINT32_MAX));
}

static void stop(unsigned node)
{
    lab.has_done[node] = false;
    shadow_work_done(node == ENTRY ? &lab.entry_work : &lab.pod_work);
    if (node == ENTRY)
        shadow_entry_done(&lab.entry);
    else
        shadow_pod_done(&lab.pod);
}

static void begin(uint64_t seed)
{
    stop(ENTRY);
    stop(POD);
    memset(&lab, 0, sizeof(lab));
    lab.random = seed;
    lab.now_ms = 1000000;
    lab.health = SHADOW_PEER_ALIVE;
    start_entry();
    start_pod();
}

/* As the set does for 6 s after a SYN, or as a listing does. */
static void report_opened(bool lists_all)
{
    for (const struct port *p = lab.ports; p < lab.ports + PORTS; p++) {
        const struct handoff_flow f = handoff_flow_of(client_end(p->at_entry), SERVICE);

        if (p->at_entry != 0 && (lists_all || lab.now_ms - p->syn_ms < 6000))
            assert_true(shadow_entry_on_opened(
                &lab.entry, &f, (struct mono){lists_all ? 0 : p->syn_ms * NS_PER_MS}));
    }
}

static void deliver(void)
{
    for (size_t i = lab.message_count; i-- > 0;) {
        const struct message m = lab.messages[i];

        if (m.at_ms > lab.now_ms)
            continue;
        lab.messages[i] = lab.messages[--lab.message_count];
        if (m.to == POD)
            shadow_pod_on_shadow(&lab.pod, now(), ENTRY, &m.flow);
        else
            shadow_entry_on_reply(&lab.entry, now(), POD, &m.flow);
    }
}

static void run_for(int64_t ms)
{
    for (const int64_t end = lab.now_ms + ms; lab.now_ms < end;) {
        lab.now_ms += STEP_MS;
        if (lab.now_ms % 1000 == 0)
            report_opened(false);
        deliver();
        run_kernel(ENTRY, &lab.entry_work);
        run_kernel(POD, &lab.pod_work);
        (void)shadow_entry_tick(&lab.entry, now());
        if (lab.entry_work.count == 0)
            shadow_entry_next(&lab.entry, now(), &lab.entry_work);
        if (lab.pod_work.count == 0)
            shadow_pod_next(&lab.pod, now(), &lab.pod_work);
    }
}

/* The client 0 only closes the port's connection. */
static void reuse(size_t port, unsigned client)
{
    for (struct port *p = lab.ports; p < lab.ports + PORTS; p++) {
        if (p->at_pod == client)
            *p = (struct port){0};
    }
    lab.ports[port] = (struct port){client, client, .syn_ms = lab.now_ms};
}

static void declare(enum shadow_health verdict)
{
    lab.health = verdict;
    if (verdict == SHADOW_PEER_DEAD)
        shadow_pod_on_death(&lab.pod);
}

static size_t protected(void)
{
    return lab.entry.table.results[HANDOFF_OK];
}

static void open_all(void)
{
    for (unsigned i = 0; i < PORTS; i++)
        reuse(i, i + 1);
}

/* --- tests --- */

static void disturb(void)
{
    const unsigned event = below(100);

    if (event < 70) {
        reuse(below(PORTS), below(CLIENTS + 1));
    } else if (event < 90) {
        declare(chance(30) ? SHADOW_PEER_DEAD : SHADOW_PEER_ALIVE);
    } else if (event < 93) {
        stop(ENTRY);
        start_entry();
        report_opened(true);
    } else if (event < 96) {
        stop(POD);
        start_pod();
        shadow_entry_on_peer(&lab.entry, POD);
    } else { /* someone has flushed conntrack, which has picked the connection up again */
        lab.ports[below(PORTS)].has_tag = false;
    }
}

/* pod_kernel checks each adoption. */
static void no_client_gets_another_ones_connection_and_all_recover(void **state)
{
    uint64_t adoptions = 0, returns = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        size_t open = 0;

        begin(seed);
        lab.loss_percent = below(40);
        lab.late_percent = below(40);
        lab.stall_percent = below(70);
        lab.keeps_adopted = chance(25);
        for (int i = 0; i < 400; i++) {
            disturb();
            run_for(below(400));
        }
        adoptions += lab.pod.adoptions;
        returns += lab.pod.returns;
        declare(SHADOW_PEER_ALIVE);
        lab.loss_percent = lab.late_percent = lab.stall_percent = 0;
        run_for(70000);
        for (const struct port *p = lab.ports; p < lab.ports + PORTS; p++) {
            assert_false(p->at_entry != 0 && p->is_adopted);
            open += p->at_entry != 0;
        }
        assert_int_equal(protected(), open);
        assert_int_equal(lab.pod.kept.records.count, open);
        declare(SHADOW_PEER_DEAD);
        run_for(200);
        for (const struct port *p = lab.ports; p < lab.ports + PORTS; p++)
            assert_true(p->at_pod == 0 || p->is_adopted);
    }
    assert_true(adoptions > 500 && returns > 20);
}

static void a_quiet_connection_costs_two_messages_in_a_pass(void **state)
{
    (void)state;
    begin(1);
    open_all();
    run_for(2000);
    assert_int_equal(protected(), PORTS);
    lab.sent = 0;
    run_for(10 * SHADOW_PASS_NS / NS_PER_MS);
    assert_in_range(lab.sent, 2 * PORTS * 9, 2 * PORTS * 11);
    for (size_t i = 0; i < PORTS; i++)
        reuse(i, 0);
    run_for(SHADOW_PASS_NS / NS_PER_MS + 1000);
    assert_int_equal(lab.entry.table.records.count + lab.pod.kept.records.count, 0);
}

static void a_refused_or_lost_shadow_is_not_counted_and_is_sent_again(void **state)
{
    (void)state;
    begin(1);
    lab.admission = HANDOFF_NO_ENDPOINT;
    open_all();
    run_for(1400);
    assert_int_equal(lab.entry.table.results[HANDOFF_NO_ENDPOINT], PORTS);
    lab.admission = HANDOFF_OK;
    run_for(1000);
    assert_int_equal(protected(), PORTS);
    lab.loss_percent = 100;
    run_for(SHADOW_PASS_NS / NS_PER_MS + 2000);
    assert_int_equal(lab.entry.table.results[HANDOFF_NO_ANSWER], PORTS);
}

static void an_adopted_entry_is_renewed_until_its_entry_node_is_back(void **state)
{
    (void)state;
    begin(1);
    open_all();
    run_for(2000);
    lab.loss_percent = 100;
    declare(SHADOW_PEER_DEAD);
    run_for(600000);
    assert_true(lab.now_ms - lab.ports[0].renewed_ms <= lab.pod.renew_ns / NS_PER_MS);
    assert_int_equal(lab.ports[0].at_entry, 1);
    lab.loss_percent = 0;
    declare(SHADOW_PEER_ALIVE);
    shadow_entry_on_peer(&lab.entry, POD);
    run_for(2000);
    assert_int_equal(lab.ports[0].at_entry, 1);
    assert_false(lab.ports[0].is_adopted);
    assert_int_equal(protected(), PORTS);
    assert_int_equal(lab.pod.adopted.records.count, 0);
}

static void the_table_is_capped(void **state)
{
    struct handoff_flow f = handoff_flow_of(client_end(1), SERVICE);

    (void)state;
    begin(1);
    for (uint32_t i = 0; i <= SHADOWS_MAX; i++) {
        f.client.ip = ip_v4(0xc6120000 + i);
        assert_int_equal(shadow_entry_on_opened(&lab.entry, &f, now()), i < SHADOWS_MAX);
    }
    begin(1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_client_gets_another_ones_connection_and_all_recover),
        cmocka_unit_test(a_quiet_connection_costs_two_messages_in_a_pass),
        cmocka_unit_test(a_refused_or_lost_shadow_is_not_counted_and_is_sent_again),
        cmocka_unit_test(an_adopted_entry_is_renewed_until_its_entry_node_is_back),
        cmocka_unit_test(the_table_is_capped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
