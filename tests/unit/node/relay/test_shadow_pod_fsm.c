/* SPDX-License-Identifier: Apache-2.0 */
/* The Pod's node alone. Each test plays the entry node and the kernel, one step at a time. */
#include "relay/shadow_pod_fsm.h"

#include "base/macro.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ENTRY = 1, OTHER = 2, ATTEMPT = 40, MANY = 5000 };

static struct lab {
    struct shadow_pod pod;
    struct shadow_work work;
    struct mono now;
    enum shadow_health health[OTHER + 1];
    enum handoff_result admission;
    size_t replies;
    struct handoff_flow reply; /* the last one */
    uint64_t replied_to;
} lab;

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
    return lab.health[peer];
}

static void send_reply(void *arg, uint64_t peer, const struct handoff_flow *f)
{
    (void)arg;
    lab.replies++;
    lab.reply = *f;
    lab.replied_to = peer;
}

static int begin(void **state)
{
    (void)state;
    lab = (struct lab){.now = {1000 * NS_PER_SEC},
                       .health = {[ENTRY] = SHADOW_PEER_ALIVE, [OTHER] = SHADOW_PEER_ALIVE}};
    shadow_pod_init(&lab.pod, (struct shadow_pod_hooks){admit, health, send_reply, NULL}, 100);
    return 0;
}

static int end(void **state)
{
    (void)state;
    shadow_work_done(&lab.work);
    shadow_pod_done(&lab.pod);
    return 0;
}

/* A connection of that client, which its entry node has given that source port. */
static struct handoff_flow flow(uint32_t client, uint16_t port)
{
    return (struct handoff_flow){.client = {ip_v4(0xc6130000 + client), 5000},
                                 .service = {ip_v4(0xc0000201), 80},
                                 .pod = {ip_v4(0xc6336402), 8080},
                                 .source = {ip_v4(0xc6120001), port},
                                 .via = ip_v4(0xc00002fe),
                                 .attempt = ATTEMPT,
                                 .result = HANDOFF_UNCONFIRMED};
}

static void hear(uint64_t peer, struct handoff_flow f)
{
    lab.replies = 0;
    shadow_pod_on_shadow(&lab.pod, lab.now, peer, &f);
}

static void answer(enum handoff_result result)
{
    for (size_t i = 0; i < lab.work.count; i++)
        lab.work.flows[i].result = result;
    shadow_pod_on_kernel(&lab.pod, lab.now, &lab.work);
    shadow_work_done(&lab.work);
}

static bool asks(void)
{
    shadow_pod_next(&lab.pod, lab.now, &lab.work);
    return lab.work.count > 0;
}

/* Does all work. The step has that result, and others succeed. Returns its number of flows. */
static size_t work(enum handoff_step step, enum handoff_result result)
{
    size_t count = 0;

    while (asks()) {
        count += lab.work.step == step ? lab.work.count : 0;
        assert_true(count <= 10 * (size_t)MANY);
        answer(lab.work.step == step                                             ? result
               : lab.work.step == SHADOW_RENEW || lab.work.step == SHADOW_RETIRE ? HANDOFF_KNOWN
                                                                                 : HANDOFF_OK);
    }
    return count;
}

static size_t work_for(int seconds, enum handoff_step step, enum handoff_result result)
{
    size_t count = 0;

    for (int i = 0; i < seconds; i++) {
        lab.now = mono_add(lab.now, NS_PER_SEC);
        count += work(step, result);
    }
    return count;
}

static void assert_reply(uint64_t peer, struct handoff_flow f, enum handoff_result result)
{
    assert_int_equal(lab.replies, 1);
    assert_int_equal(lab.replied_to, peer);
    assert_true(handoff_flow_is_same(&lab.reply, &f));
    assert_int_equal(lab.reply.result, result);
    if (result != HANDOFF_UNCONFIRMED)
        assert_int_equal(lab.reply.attempt, f.attempt);
}

/* Returns the flow with its token. */
static struct handoff_flow offer(uint64_t peer, struct handoff_flow f, enum handoff_result tagging)
{
    hear(peer, f);
    assert_int_equal(work(SHADOW_TAG, tagging), 1);
    assert_reply(peer, f, HANDOFF_UNCONFIRMED);
    assert_int_equal(lab.reply.attempt % 2, 1); /* so it is never an attempt of the entry node */
    return lab.reply;
}

static struct handoff_flow protect(uint64_t peer, struct handoff_flow f)
{
    f = offer(peer, f, HANDOFF_UNCONFIRMED);
    hear(peer, f);
    assert_reply(peer, f, HANDOFF_OK);
    return f;
}

static void declare(uint64_t peer, enum shadow_health verdict)
{
    lab.health[peer] = verdict;
    shadow_pod_on_death(&lab.pod);
}

static size_t adoptions_at_death(uint64_t peer)
{
    declare(peer, SHADOW_PEER_DEAD);
    return work(SHADOW_ADOPT, HANDOFF_OK);
}

static struct handoff_flow adopt_one(void)
{
    const struct handoff_flow f = protect(ENTRY, flow(1, 1));

    assert_int_equal(adoptions_at_death(ENTRY), 1);
    return f;
}

/* --- keeping a shadow --- */

static void a_refused_shadow_gets_the_reason_and_no_tag(void **state)
{
    (void)state;
    lab.admission = HANDOFF_NO_ROUTE;
    hear(ENTRY, flow(1, 1));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_OK), 0);
    assert_reply(ENTRY, flow(1, 1), HANDOFF_NO_ROUTE);
}

static void a_failed_tag_is_reported_and_ends_the_shadow(void **state)
{
    static const enum handoff_result results[] = {HANDOFF_UNTRACKED, HANDOFF_MARKED,
                                                  HANDOFF_KERNEL};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
        const struct handoff_flow f = protect(ENTRY, flow(1, (uint16_t)(1 + i)));

        hear(ENTRY, f);
        assert_int_equal(work(SHADOW_TAG, results[i]), 1);
        assert_reply(ENTRY, f, results[i]);
    }
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void a_repeated_shadow_does_not_confirm_itself(void **state)
{
    const struct handoff_flow first = offer(ENTRY, flow(1, 1), HANDOFF_UNCONFIRMED);

    (void)state;
    assert_int_equal(offer(ENTRY, flow(1, 1), HANDOFF_OK).attempt, first.attempt);
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void the_token_of_an_earlier_entry_confirms_nothing(void **state)
{
    const struct handoff_flow stale = offer(ENTRY, flow(1, 1), HANDOFF_UNCONFIRMED);
    const struct handoff_flow fresh = offer(ENTRY, flow(1, 1), HANDOFF_UNCONFIRMED);

    (void)state;
    assert_int_not_equal(stale.attempt, fresh.attempt);
    assert_int_equal(offer(ENTRY, stale, HANDOFF_OK).attempt, fresh.attempt);
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void a_token_confirms_only_its_own_connection_and_peer(void **state)
{
    struct handoff_flow other_client = offer(ENTRY, flow(1, 1), HANDOFF_UNCONFIRMED);
    struct handoff_flow other_service = offer(ENTRY, flow(2, 2), HANDOFF_UNCONFIRMED);

    (void)state;
    other_client.client.port++;
    other_service.service.port++;
    (void)offer(ENTRY, other_client, HANDOFF_OK);
    (void)offer(ENTRY, other_service, HANDOFF_OK);
    (void)offer(OTHER, offer(ENTRY, flow(3, 3), HANDOFF_UNCONFIRMED), HANDOFF_OK);
    assert_int_equal(adoptions_at_death(ENTRY) + adoptions_at_death(OTHER), 0);
}

static void an_entry_that_has_lost_its_tag_needs_a_new_token(void **state)
{
    const struct handoff_flow f = protect(ENTRY, flow(1, 1));

    (void)state;
    assert_int_not_equal(offer(ENTRY, f, HANDOFF_UNCONFIRMED).attempt, f.attempt);
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void a_shadow_outlasts_the_listing_of_its_pod_and_its_peers_restart(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    lab.admission = HANDOFF_NO_ENDPOINT;
    hear(ENTRY, flow(1, 1));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_OK), 1);
    assert_reply(ENTRY, flow(1, 1), HANDOFF_OK);
    hear(ENTRY, flow(2, 1));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_OK), 0);
    assert_reply(ENTRY, flow(2, 1), HANDOFF_NO_ENDPOINT);
    assert_int_equal(adoptions_at_death(ENTRY), 1);
}

static void a_pass_ends_only_the_shadows_of_closed_connections(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    assert_int_equal(work_for(60, SHADOW_VERIFY, HANDOFF_OK), 4);
    assert_int_equal(work_for(60, SHADOW_VERIFY, HANDOFF_KERNEL), 4);
    assert_int_equal(work_for(60, SHADOW_VERIFY, HANDOFF_UNTRACKED), 1);
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void a_flood_of_shadows_is_dropped_while_the_kernel_is_busy(void **state)
{
    (void)state;
    for (int i = 0; i < 2 * MANY; i++)
        hear(ENTRY, flow((uint32_t)i, (uint16_t)(1 + i)));
    assert_in_range(work(SHADOW_TAG, HANDOFF_UNTRACKED), 1000, MANY);
}

static void a_repeated_message_waits_only_once(void **state)
{
    struct handoff_flow closing = flow(1, 1);

    (void)state;
    closing.fins = FIN_OF_CLIENT;
    for (int i = 0; i < 5; i++) {
        hear(ENTRY, flow(1, 1));
        hear(ENTRY, flow(2, 2));
        hear(ENTRY, closing);
    }
    assert_int_equal(work(SHADOW_TAG, HANDOFF_UNTRACKED), 3);
}

static void a_full_table_says_so(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < SHADOWS_MAX; i++) {
        struct handoff_flow f = flow(i, 1);

        f.source.ip = f.client.ip;
        assert_non_null(shadow_add(&lab.pod.kept, &f));
    }
    hear(ENTRY, flow(1, 2));
    assert_true(asks());
    answer(HANDOFF_UNCONFIRMED);
    assert_reply(ENTRY, flow(1, 2), HANDOFF_FULL);
}

/* --- adoption --- */

static void only_the_connections_of_a_dead_peer_are_adopted(void **state)
{
    const struct handoff_flow f = protect(ENTRY, flow(1, 1));

    (void)state;
    (void)protect(OTHER, flow(2, 2));
    declare(ENTRY, SHADOW_PEER_UNSURE);
    assert_int_equal(work_for(100, SHADOW_ADOPT, HANDOFF_OK), 0);
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_true(asks());
    assert_int_equal(lab.work.step, SHADOW_ADOPT);
    assert_int_equal(lab.work.count, 1);
    assert_true(handoff_flow_is_same(&lab.work.flows[0], &f));
    answer(HANDOFF_OK);
    assert_int_equal(lab.pod.adoptions, 1);
    assert_int_equal(lab.pod.failures, 0);
    assert_int_equal(adoptions_at_death(ENTRY), 0);
}

static void a_peer_that_is_back_before_its_turn_keeps_its_connections(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    declare(ENTRY, SHADOW_PEER_DEAD);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_OK), 0);
    assert_int_equal(adoptions_at_death(ENTRY), 1);
}

static void a_token_that_arrives_after_the_death_still_counts(void **state)
{
    const struct handoff_flow f = offer(ENTRY, flow(1, 1), HANDOFF_UNCONFIRMED);

    (void)state;
    assert_int_equal(adoptions_at_death(ENTRY), 0);
    hear(ENTRY, f);
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_OK), 1);
}

static void a_death_during_a_pass_loses_no_shadow(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    lab.now = mono_add(lab.now, SHADOW_PASS_NS);
    assert_true(asks());
    declare(ENTRY, SHADOW_PEER_DEAD);
    answer(HANDOFF_OK);
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_OK), 1);
}

static void a_rejected_adoption_is_tried_three_times_and_counted_once(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_int_equal(work_for(60, SHADOW_ADOPT, HANDOFF_KERNEL), 3);
    assert_int_equal(lab.pod.failures, 1);
    assert_int_equal(lab.pod.adoptions, 0);
    assert_int_equal(work_for(60, SHADOW_RENEW, HANDOFF_KNOWN), 0);
}

static void a_closed_connection_is_neither_adopted_nor_a_failure(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_UNTRACKED), 1);
    assert_int_equal(lab.pod.failures + lab.pod.adoptions, 0);
    assert_int_equal(work_for(60, SHADOW_RENEW, HANDOFF_KNOWN), 0);
}

static void a_large_adoption_comes_in_batches_and_can_stop_between_them(void **state)
{
    size_t first;

    (void)state;
    for (uint32_t i = 1; i <= MANY; i++)
        (void)protect(ENTRY, flow(i, (uint16_t)i));
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_true(asks());
    first = lab.work.count;
    assert_in_range(first, 500, MANY / 2);
    answer(HANDOFF_OK);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_OK), 0);
    assert_int_equal(adoptions_at_death(ENTRY), MANY - first);
}

static void adoptions_come_first_and_renewals_before_tags(void **state)
{
    static const enum handoff_step steps[] = {SHADOW_ADOPT, SHADOW_RENEW, SHADOW_TAG};

    (void)state;
    (void)adopt_one();
    (void)protect(OTHER, flow(2, 2));
    lab.now = mono_add(lab.now, lab.pod.renew_ns);
    hear(OTHER, flow(3, 3));
    declare(OTHER, SHADOW_PEER_DEAD);
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        assert_true(asks());
        assert_int_equal(lab.work.step, steps[i]);
        answer(HANDOFF_OK);
    }
}

/* --- after an adoption --- */

static void renewals_go_on_until_the_peer_has_had_time_for_a_claim(void **state)
{
    (void)state;
    lab.pod.renew_ns = 5 * NS_PER_SEC;
    (void)adopt_one();
    assert_int_equal(work_for(300, SHADOW_RENEW, HANDOFF_KNOWN), 60);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    assert_int_equal(work_for(10, SHADOW_RENEW, HANDOFF_KNOWN), 2);
    lab.health[ENTRY] = SHADOW_PEER_UNSURE;
    assert_int_equal(work_for(300, SHADOW_RENEW, HANDOFF_KNOWN), 60);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    assert_int_equal(work_for(300, SHADOW_RENEW, HANDOFF_KNOWN), 3);
}

static void that_time_also_holds_if_the_peer_is_back_at_once(void **state)
{
    (void)state;
    (void)protect(ENTRY, flow(1, 1));
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_true(asks());
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    answer(HANDOFF_OK);
    assert_int_equal(work_for(300, SHADOW_RENEW, HANDOFF_KNOWN), 1);
}

static void an_adoption_retires_once_its_peer_is_back_and_does_not_ask(void **state)
{
    const struct handoff_flow f = adopt_one();

    (void)state;
    assert_int_equal(work_for(60, SHADOW_RETIRE, HANDOFF_KNOWN), 0);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    for (int i = 0; i < 5; i++) {
        assert_int_equal(work_for(15, SHADOW_RETIRE, HANDOFF_KNOWN), 0);
        hear(ENTRY, f);
        assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    }
    assert_int_equal(work_for(60, SHADOW_RETIRE, HANDOFF_KERNEL), 3);
    assert_int_equal(work_for(60, SHADOW_RETIRE, HANDOFF_KNOWN), 1);
    assert_int_equal(lab.pod.adopted.records.count, 0);
}

static void renewals_end_with_the_connection_but_not_with_an_error(void **state)
{
    (void)state;
    (void)adopt_one();
    assert_int_equal(work_for(60, SHADOW_RENEW, HANDOFF_KERNEL), 4);
    assert_int_equal(work_for(60, SHADOW_RENEW, HANDOFF_UNTRACKED), 1);
}

static void a_clients_next_adopted_connection_outlasts_the_first_record(void **state)
{
    (void)state;
    (void)adopt_one();
    (void)protect(OTHER, flow(1, 2));
    assert_int_equal(adoptions_at_death(OTHER), 1);
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    assert_int_equal(work_for(30, SHADOW_RETIRE, HANDOFF_CLOSED), 1);
    assert_int_equal(work_for(300, SHADOW_RENEW, HANDOFF_KNOWN), 20);
}

static void a_returning_peer_learns_of_the_adoption_even_without_a_bypass(void **state)
{
    const struct handoff_flow f = adopt_one();

    (void)state;
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    lab.admission = HANDOFF_NO_ENDPOINT;
    hear(ENTRY, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    assert_reply(ENTRY, f, HANDOFF_KNOWN);
    hear(ENTRY, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_NO_BYPASS), 1);
    assert_reply(ENTRY, f, HANDOFF_CLOSED);
}

static void no_other_connection_of_the_client_counts_as_adopted(void **state)
{
    const struct handoff_flow f = adopt_one();

    (void)state;
    hear(ENTRY, flow(1, 2));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_UNTRACKED), 1);
    assert_reply(ENTRY, flow(1, 2), HANDOFF_UNTRACKED);
    hear(OTHER, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_UNTRACKED), 1);
    assert_reply(OTHER, f, HANDOFF_UNTRACKED);
}

/* --- giving back --- */

static struct handoff_flow as_claim(struct handoff_flow f)
{
    f.result = SHADOW_CLAIM;
    return f;
}

/* Returns the claim with its token. */
static struct handoff_flow claim(struct handoff_flow f)
{
    lab.health[ENTRY] = SHADOW_PEER_ALIVE;
    hear(ENTRY, as_claim(f));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    assert_reply(ENTRY, f, HANDOFF_UNCONFIRMED);
    assert_int_not_equal(lab.reply.attempt, f.attempt);
    return as_claim(lab.reply);
}

static void ask_to_give_back(struct handoff_flow f)
{
    hear(ENTRY, f);
    assert_true(asks());
    assert_int_equal(lab.work.step, SHADOW_GIVE_BACK);
}

static void a_connection_that_is_given_back_is_protected_at_once(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    ask_to_give_back(f);
    answer(HANDOFF_RETURNED);
    assert_reply(ENTRY, f, HANDOFF_RETURNED);
    hear(ENTRY, f); /* the reply was lost */
    assert_int_equal(work(SHADOW_GIVE_BACK, HANDOFF_OK), 0);
    assert_reply(ENTRY, f, HANDOFF_OK);
    assert_int_equal(lab.pod.returns, 1);
    assert_int_equal(work_for(60, SHADOW_RENEW, HANDOFF_KNOWN), 0);
    assert_int_equal(adoptions_at_death(ENTRY), 1);
}

static void a_death_during_the_give_back_causes_another_adoption(void **state)
{
    (void)state;
    ask_to_give_back(claim(adopt_one()));
    declare(ENTRY, SHADOW_PEER_DEAD);
    answer(HANDOFF_RETURNED);
    assert_int_equal(work(SHADOW_ADOPT, HANDOFF_OK), 1);
}

static void only_a_live_entry_node_gets_its_own_connection_back(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    hear(OTHER, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_UNTRACKED), 1);
    assert_reply(OTHER, f, HANDOFF_UNTRACKED);
    lab.health[ENTRY] = SHADOW_PEER_UNSURE;
    hear(ENTRY, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    assert_reply(ENTRY, f, HANDOFF_NO_PEER);
    (void)offer(ENTRY, flow(2, 2), HANDOFF_UNCONFIRMED);
    hear(ENTRY, as_claim(flow(2, 2)));
    assert_int_equal(work(SHADOW_GIVE_BACK, HANDOFF_OK), 0);
    assert_reply(ENTRY, flow(2, 2), HANDOFF_UNCONFIRMED);
}

static void a_token_ends_after_a_second_and_with_the_next_adoption(void **state)
{
    struct handoff_flow f = claim(adopt_one());

    (void)state;
    lab.now = mono_add(lab.now, NS_PER_SEC);
    f = claim(f);
    ask_to_give_back(f);
    answer(HANDOFF_RETURNED);
    assert_int_equal(adoptions_at_death(ENTRY), 1);
    (void)claim(f);
}

static void a_shadow_is_no_claim_whatever_its_result(void **state)
{
    struct handoff_flow f = claim(adopt_one());

    (void)state;
    f.result = HANDOFF_KERNEL;
    hear(ENTRY, f);
    assert_true(asks());
    assert_int_equal(lab.work.step, SHADOW_TAG);
}

static void a_new_speaker_gives_back_what_its_predecessor_has_adopted(void **state)
{
    (void)state;
    hear(ENTRY, flow(1, 1));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    ask_to_give_back(claim(flow(1, 1)));
}

static void a_repeated_shadow_does_not_end_the_token(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    hear(ENTRY, flow(1, 1));
    assert_int_equal(work(SHADOW_TAG, HANDOFF_KNOWN), 1);
    ask_to_give_back(f);
}

/* It would otherwise send this client's data to the other one. */
static void a_give_back_replaces_the_shadow_of_another_client(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    (void)protect(ENTRY, flow(2, 1));
    ask_to_give_back(claim(f));
    answer(HANDOFF_RETURNED);
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_true(asks());
    assert_int_equal(lab.work.count, 1);
    assert_true(handoff_flow_is_same(&lab.work.flows[0], &f));
}

/* --- the states --- */

enum state { NONE, TAGGED, CONFIRMED, ADOPTED, ENDED, STATES };

static void ask_and_find(enum handoff_result found)
{
    hear(ENTRY, flow(1, 1));
    assert_true(asks());
    answer(found);
}

static void reach(enum state s)
{
    (void)end(NULL);
    (void)begin(NULL);
    assert_false(asks());
    if (s == CONFIRMED)
        (void)protect(ENTRY, flow(1, 1));
    else if (s != NONE)
        ask_and_find(s == TAGGED    ? HANDOFF_UNCONFIRMED
                     : s == ADOPTED ? HANDOFF_KNOWN
                                    : HANDOFF_CLOSED);
}

static void the_state_follows_conntrack(void **state)
{
    static const enum handoff_result replies[STATES] = {HANDOFF_UNTRACKED, HANDOFF_UNCONFIRMED,
                                                        HANDOFF_OK, HANDOFF_KNOWN, HANDOFF_CLOSED};
    static const struct {
        enum handoff_result found;
        enum state next[STATES];
    } cases[] = {
        {HANDOFF_UNTRACKED, {NONE, NONE, NONE, NONE, NONE}},
        {HANDOFF_UNCONFIRMED, {TAGGED, TAGGED, TAGGED, TAGGED, TAGGED}},
        {HANDOFF_OK, {TAGGED, TAGGED, CONFIRMED, TAGGED, TAGGED}},
        {HANDOFF_KNOWN, {ADOPTED, ADOPTED, ADOPTED, ADOPTED, ADOPTED}},
        {HANDOFF_CLOSED, {ENDED, ENDED, ENDED, ENDED, ENDED}},
        {HANDOFF_NO_BYPASS, {NONE, NONE, NONE, ENDED, ENDED}},
        {HANDOFF_KERNEL, {NONE, NONE, NONE, ADOPTED, ENDED}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        for (enum state s = NONE; s < STATES; s++) {
            const enum state next = cases[i].next[s];

            reach(s);
            ask_and_find(cases[i].found);
            assert_reply(ENTRY, flow(1, 1),
                         cases[i].found == HANDOFF_KERNEL ? HANDOFF_KERNEL : replies[next]);
            assert_int_equal(lab.pod.kept.records.count + lab.pod.adopted.records.count,
                             next != NONE);
            assert_int_equal(
                (next < ADOPTED ? &lab.pod.kept : &lab.pod.adopted)->results[replies[next]],
                next != NONE);
        }
    }
}

static void a_refusal_ends_a_shadow_but_hides_no_adoption(void **state)
{
    (void)state;
    reach(CONFIRMED);
    lab.admission = HANDOFF_NO_PEER;
    ask_and_find(HANDOFF_OK);
    assert_reply(ENTRY, flow(1, 1), HANDOFF_NO_PEER);
    assert_int_equal(lab.pod.kept.records.count, 0);
    hear(ENTRY, as_claim(flow(1, 1)));
    assert_int_equal(work(SHADOW_VERIFY, HANDOFF_OK), 1);
    assert_reply(ENTRY, flow(1, 1), HANDOFF_UNTRACKED);
    ask_and_find(HANDOFF_KNOWN);
    assert_reply(ENTRY, flow(1, 1), HANDOFF_KNOWN);
}

static void a_give_back_that_was_put_off_needs_a_new_token(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    ask_to_give_back(f);
    answer(HANDOFF_KNOWN);
    assert_reply(ENTRY, f, HANDOFF_UNCONFIRMED);
    assert_int_not_equal(lab.reply.attempt, f.attempt);
}

static void a_shadow_follows_the_next_hop_and_stores_no_fins(void **state)
{
    struct handoff_flow f = protect(ENTRY, flow(1, 1));

    (void)state;
    f.via = f.client.ip;
    f.fins = FIN_OF_CLIENT;
    hear(ENTRY, f);
    assert_int_equal(work(SHADOW_TAG, HANDOFF_OK), 1);
    declare(ENTRY, SHADOW_PEER_DEAD);
    assert_true(asks() && ip_eq(lab.work.flows[0].via, f.via));
    assert_int_equal(lab.work.flows[0].fins, 0);
}

static void a_claim_that_waits_for_the_kernel_ends_with_the_next_adoption(void **state)
{
    const struct handoff_flow f = claim(adopt_one());

    (void)state;
    ask_to_give_back(f);
    hear(ENTRY, f); /* a repetition */
    declare(ENTRY, SHADOW_PEER_DEAD);
    answer(HANDOFF_RETURNED);
    assert_true(asks() && lab.work.step == SHADOW_ADOPT);
    answer(HANDOFF_OK);
    assert_int_equal(work(SHADOW_GIVE_BACK, HANDOFF_RETURNED), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refused_shadow_gets_the_reason_and_no_tag),
        TEST(a_failed_tag_is_reported_and_ends_the_shadow),
        TEST(a_repeated_shadow_does_not_confirm_itself),
        TEST(the_token_of_an_earlier_entry_confirms_nothing),
        TEST(a_token_confirms_only_its_own_connection_and_peer),
        TEST(an_entry_that_has_lost_its_tag_needs_a_new_token),
        TEST(a_shadow_outlasts_the_listing_of_its_pod_and_its_peers_restart),
        TEST(a_pass_ends_only_the_shadows_of_closed_connections),
        TEST(a_flood_of_shadows_is_dropped_while_the_kernel_is_busy),
        TEST(a_repeated_message_waits_only_once),
        TEST(a_full_table_says_so),
        TEST(only_the_connections_of_a_dead_peer_are_adopted),
        TEST(a_peer_that_is_back_before_its_turn_keeps_its_connections),
        TEST(a_token_that_arrives_after_the_death_still_counts),
        TEST(a_death_during_a_pass_loses_no_shadow),
        TEST(a_rejected_adoption_is_tried_three_times_and_counted_once),
        TEST(a_closed_connection_is_neither_adopted_nor_a_failure),
        TEST(a_large_adoption_comes_in_batches_and_can_stop_between_them),
        TEST(adoptions_come_first_and_renewals_before_tags),
        TEST(renewals_go_on_until_the_peer_has_had_time_for_a_claim),
        TEST(that_time_also_holds_if_the_peer_is_back_at_once),
        TEST(an_adoption_retires_once_its_peer_is_back_and_does_not_ask),
        TEST(renewals_end_with_the_connection_but_not_with_an_error),
        TEST(a_clients_next_adopted_connection_outlasts_the_first_record),
        TEST(a_returning_peer_learns_of_the_adoption_even_without_a_bypass),
        TEST(no_other_connection_of_the_client_counts_as_adopted),
        TEST(a_connection_that_is_given_back_is_protected_at_once),
        TEST(a_death_during_the_give_back_causes_another_adoption),
        TEST(only_a_live_entry_node_gets_its_own_connection_back),
        TEST(a_token_ends_after_a_second_and_with_the_next_adoption),
        TEST(a_shadow_is_no_claim_whatever_its_result),
        TEST(a_new_speaker_gives_back_what_its_predecessor_has_adopted),
        TEST(a_repeated_shadow_does_not_end_the_token),
        TEST(a_give_back_replaces_the_shadow_of_another_client),
        TEST(the_state_follows_conntrack),
        TEST(a_refusal_ends_a_shadow_but_hides_no_adoption),
        TEST(a_give_back_that_was_put_off_needs_a_new_token),
        TEST(a_shadow_follows_the_next_hop_and_stores_no_fins),
        TEST(a_claim_that_waits_for_the_kernel_ends_with_the_next_adoption),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
