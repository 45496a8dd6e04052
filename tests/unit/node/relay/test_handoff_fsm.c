/* SPDX-License-Identifier: Apache-2.0 */
/* Two nodes hand off one connection, over a network that loses, delays and repeats messages. */
#include "relay/handoff_fsm.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ENTRY, POD, NODES, EVENTS_MAX = 512, STEP_MS = 10 };

/* A message on its way, or work for a kernel. */
struct event_slot {
    int64_t at_ms; /* 0: the slot is free */
    unsigned node;
    bool is_kernel;
    unsigned what; /* enum handoff_kind or handoff_action */
    struct handoff_flow flow;
    struct mono deadline;
};

static struct lab {
    struct handoff_fsm fsms[NODES];
    unsigned names[NODES];
    bool has_client[NODES]; /* the kernel has the client's entry */
    bool is_stopped[NODES], entry_is_dead, entry_has_left;
    struct event_slot events[EVENTS_MAX];
    int64_t now_ms;
    uint64_t random;
    unsigned loss_percent, delay_ms, lost_kinds;
    unsigned results[HANDOFF_RESULTS];
    uint32_t attempt;
} lab;

static struct mono now(void)
{
    return (struct mono){lab.now_ms * NS_PER_MS};
}

static void add_event(struct event_slot e)
{
    size_t i = 0;

    while (i < EVENTS_MAX && lab.events[i].at_ms != 0)
        i++;
    assert_true(i < EVENTS_MAX);
    e.at_ms = lab.now_ms + 1 + (int64_t)random_below(&lab.random, lab.delay_ms + 1);
    lab.events[i] = e;
}

static void on_send(void *arg, uint64_t peer, enum handoff_kind kind, const struct handoff_flow *f)
{
    (void)arg;
    if ((lab.lost_kinds & 1U << kind) == 0 && random_below(&lab.random, 100) >= lab.loss_percent)
        add_event((struct event_slot){.node = (unsigned)peer, .what = kind, .flow = *f});
}

static void on_act(void *arg, enum handoff_action action, const struct handoff_flow *f,
                   struct mono deadline)
{
    add_event((struct event_slot){.node = *(unsigned *)arg,
                                  .is_kernel = true,
                                  .what = action,
                                  .flow = *f,
                                  .deadline = deadline});
}

static void on_ended(void *arg, enum handoff_result result)
{
    (void)arg;
    lab.results[result]++;
}

static bool is_dead(void *arg, uint64_t peer)
{
    (void)arg, (void)peer;
    return lab.entry_is_dead;
}

static bool has_left(void *arg, uint64_t peer)
{
    (void)arg, (void)peer;
    return lab.entry_has_left;
}

/* The kernel keeps its entries. */
static void restart(unsigned node)
{
    handoff_fsm_done(&lab.fsms[node]);
    lab.names[node] = node;
    lab.fsms[node] = (struct handoff_fsm){
        .hooks = {on_send, on_act, on_ended, is_dead, has_left, &lab.names[node]}};
    for (struct event_slot *e = lab.events; e < lab.events + EVENTS_MAX; e++)
        e->at_ms = e->is_kernel && e->node == node ? 0 : e->at_ms;
}

static void begin(uint64_t seed)
{
    restart(ENTRY);
    restart(POD);
    lab = (struct lab){.now_ms = 1000, .random = seed, .has_client = {[ENTRY] = true}};
    restart(ENTRY);
    restart(POD);
}

static void run_kernel(struct event_slot *e)
{
    bool *has = &lab.has_client[e->node];

    if (e->what == HANDOFF_DO_TAKE || e->what == HANDOFF_DO_UNDO) {
        e->flow.result = *has && e->what == HANDOFF_DO_TAKE ? HANDOFF_KNOWN : HANDOFF_OK;
        *has = e->what == HANDOFF_DO_TAKE;
    } else {
        *has = *has && !(e->what == HANDOFF_DO_RELEASE && mono_before(now(), e->deadline));
        e->flow.result = *has ? HANDOFF_NO_ANSWER : HANDOFF_OK;
    }
    handoff_fsm_on_kernel(&lab.fsms[e->node], now(), &e->flow);
}

static void pass(int64_t ms)
{
    for (int64_t end = lab.now_ms + ms; lab.now_ms < end; lab.now_ms += STEP_MS) {
        for (unsigned node = 0; node < NODES; node++) {
            if (!lab.is_stopped[node])
                handoff_fsm_tick(&lab.fsms[node], now());
        }
        for (size_t i = 0; i < EVENTS_MAX; i++) {
            struct event_slot e = lab.events[i];

            if (e.at_ms == 0 || e.at_ms > lab.now_ms || lab.is_stopped[e.node])
                continue;
            lab.events[i].at_ms = 0;
            if (e.is_kernel)
                run_kernel(&e);
            else
                handoff_fsm_on_note(&lab.fsms[e.node], 1 - e.node, (enum handoff_kind)e.what,
                                    &e.flow);
        }
    }
}

static void offer(void)
{
    const struct handoff_flow f = {.client = {ip_v4(0xc0000201), 40000},
                                   .service = {ip_v4(0xc6120001), 80},
                                   .attempt = ++lab.attempt};

    handoff_fsm_offer(&lab.fsms[ENTRY], now(), POD, &f);
}

static void assert_ends_on(unsigned node)
{
    pass(5000);
    assert_true(lab.has_client[node]);
    assert_false(lab.has_client[1 - node]);
    assert_int_equal(
        lab.fsms[ENTRY].items.count + lab.fsms[POD].items.count + lab.fsms[ENTRY].offers, 0);
}

static void exactly_one_node_has_it_after_losses_and_delays(void **state)
{
    unsigned ended[NODES] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        begin(seed);
        lab.loss_percent = 30;
        lab.delay_ms = seed % 2 == 0 ? 50 : 600;
        for (int i = 0; i < 2 && lab.has_client[ENTRY]; i++) {
            offer();
            pass(1300);
        }
        pass(3000);
        ended[lab.has_client[POD]]++;
        assert_ends_on(lab.has_client[POD]);
        assert_int_equal(lab.results[HANDOFF_OK], lab.has_client[POD]);
    }
    assert_true(ended[ENTRY] > 0 && ended[POD] > ended[ENTRY]);
}

static void without_a_reply_it_stays_unless_the_entry_node_is_dead(void **state)
{
    (void)state;
    begin(1);
    lab.lost_kinds = 1U << HANDOFF_TAKEN;
    offer();
    assert_ends_on(ENTRY);
    assert_int_equal(lab.results[HANDOFF_NO_ANSWER], 1);

    offer();
    pass(100);
    lab.entry_is_dead = true;
    lab.has_client[ENTRY] = false;
    assert_ends_on(POD);
}

static void an_exit_leaves_no_connection_on_both_nodes(void **state)
{
    (void)state;
    for (unsigned dies = 0; dies < 2; dies++) {
        begin(1);
        lab.entry_has_left = true;
        lab.lost_kinds = 1U << HANDOFF_TAKEN;
        offer();
        pass(10000);
        assert_true(lab.has_client[POD]);
        restart(ENTRY);
        lab.entry_has_left = lab.entry_is_dead = dies;
        lab.has_client[ENTRY] = !dies;
        lab.lost_kinds = dies ? lab.lost_kinds : 0;
        assert_ends_on(dies ? POD : ENTRY);
    }
}

static void repetitions_come_in_no_burst(void **state)
{
    unsigned sent = 0;

    (void)state;
    begin(1);
    lab.lost_kinds = 1U << HANDOFF_OFFER;
    for (uint16_t port = 0; port < 256; port++)
        handoff_fsm_offer(&lab.fsms[ENTRY], now(), POD,
                          &(struct handoff_flow){.client = {ip_v4(0xc0000201), port},
                                                 .service = {ip_v4(0xc6120001), 80}});
    lab.lost_kinds = 0;
    handoff_fsm_tick(&lab.fsms[ENTRY], mono_add(now(), HANDOFF_REPEAT_NS));
    for (size_t i = 0; i < EVENTS_MAX; i++)
        sent += lab.events[i].at_ms != 0;
    assert_in_range(sent, 13, 20);
}

static void a_stalled_node_does_not_act_on_old_messages(void **state)
{
    (void)state;
    begin(1);
    offer();
    lab.is_stopped[ENTRY] = true;
    pass(4000);
    lab.is_stopped[ENTRY] = false;
    assert_ends_on(ENTRY);

    offer();
    while (!lab.has_client[POD])
        pass(STEP_MS);
    lab.is_stopped[POD] = true;
    pass(10000);
    lab.is_stopped[POD] = false;
    assert_ends_on(POD);
}

static void either_speaker_can_restart_at_any_step(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 8 * NODES; run++) {
        begin(run + 1);
        offer();
        pass((int64_t)(run / NODES) * STEP_MS);
        restart(run % NODES);
        pass(1500);
        if (lab.has_client[ENTRY])
            offer();
        assert_ends_on(POD);
    }
}

static void a_replayed_offer_does_not_undo_a_finished_handoff(void **state)
{
    (void)state;
    begin(1);
    offer();
    assert_ends_on(POD);
    offer();
    restart(ENTRY);
    lab.lost_kinds = 1U << HANDOFF_TAKEN;
    assert_ends_on(POD);
}

static void a_peer_is_silent_from_an_expired_offer_to_its_next_message(void **state)
{
    (void)state;
    begin(1);
    lab.is_stopped[POD] = true;
    offer();
    pass(900);
    assert_false(handoff_fsm_is_silent(&lab.fsms[ENTRY], POD));
    pass(300);
    assert_true(handoff_fsm_is_silent(&lab.fsms[ENTRY], POD));
    lab.is_stopped[POD] = false;
    pass(100);
    assert_false(handoff_fsm_is_silent(&lab.fsms[ENTRY], POD));
}

static int end(void **state)
{
    (void)state;
    handoff_fsm_done(&lab.fsms[ENTRY]);
    handoff_fsm_done(&lab.fsms[POD]);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exactly_one_node_has_it_after_losses_and_delays),
        cmocka_unit_test(without_a_reply_it_stays_unless_the_entry_node_is_dead),
        cmocka_unit_test(an_exit_leaves_no_connection_on_both_nodes),
        cmocka_unit_test(repetitions_come_in_no_burst),
        cmocka_unit_test(a_stalled_node_does_not_act_on_old_messages),
        cmocka_unit_test(either_speaker_can_restart_at_any_step),
        cmocka_unit_test(a_replayed_offer_does_not_undo_a_finished_handoff),
        cmocka_unit_test(a_peer_is_silent_from_an_expired_offer_to_its_next_message),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
