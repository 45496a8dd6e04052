/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a hand-off, with the real conntrack. */
#include "conntrack_lab.h"

#include "tables/relay_table.h"

#include <errno.h>

static bool is_unchanged(void)
{
    return lab_entry(lab.source, lab.pod).is_open &&
           lab_translates(lab.pod, lab.source, ACK, lab.pod, lab.source);
}

static bool serves_client_as(struct flow_end source)
{
    return lab_translates(lab.client, lab.service, ACK, source, lab.pod) &&
           lab_translates(lab.pod, source, ACK, lab.service, lab.client);
}

static int reject_changes(uint16_t type, int nth)
{
    (void)nth;
    return type == CHANGE ? ENOBUFS : 0;
}

static int reject_first_change(uint16_t type, int nth)
{
    return nth == 1 ? reject_changes(type, nth) : 0;
}

static int reject_deletions(uint16_t type, int nth)
{
    (void)nth;
    return type == DELETE ? ENOBUFS : 0;
}

static int reject_lookups(uint16_t type, int nth)
{
    (void)nth;
    return type == GET ? ENOBUFS : 0;
}

static int reject_transactions(uint16_t type, int nth)
{
    (void)nth;
    return type == TRANSACTION ? ENOBUFS : 0;
}

static int reset_during_the_freeze(uint16_t type, int nth)
{
    if (type == TRANSACTION && nth == 1)
        assert_true(lab_passes(lab.pod, lab.source, RST));
    return 0;
}

/* --- the entry node --- */

static enum handoff_result list_one(void)
{
    const struct handoff_request q = {.step = HANDOFF_LIST, .ips = {&lab.service.ip, 1, 1}};

    assert_int_equal(lab_request(q, &lab.reply, 1), 1);
    return lab.reply.result;
}

static void only_open_connections_are_listed_and_only_offered_ones_loosened(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab_open(lab.stranger, lab.pod, lab.stranger, lab.pod);
    assert_true(lab_passes(lab.stranger, lab.service, SYN));
    assert_false(lab_passes(lab.client, lab.service, ACK | OUT_OF_WINDOW));
    assert_int_equal(list_one(), HANDOFF_OK);
    assert_true(handoff_flow_is_same(&lab.reply, &lab.flow));
    lab.flow.pod.port++;
    (void)lab_step(HANDOFF_LOOSEN);
    assert_false(lab_entry(lab.client, lab.service).is_liberal);
    lab.flow.pod.port--;
    (void)lab_step(HANDOFF_LOOSEN);
    assert_true(lab_passes(lab.client, lab.service, ACK | OUT_OF_WINDOW));
    assert_true(lab_passes(lab.pod, lab.source, ACK | OUT_OF_WINDOW));
    assert_false(lab_entry(lab.stranger, lab.pod).is_liberal);
}

static void a_listing_says_why_a_connection_must_stay(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab.has_zone = true;
    assert_int_equal(list_one(), HANDOFF_MARKED);
    lab.has_zone = false;
    lab.is_offloaded = true;
    assert_int_equal(list_one(), HANDOFF_MARKED);
    assert_true(lab_passes(lab.client, lab.service, RST)); /* a flowtable hides the state */
    assert_int_equal(list_one(), HANDOFF_MARKED);
    lab.is_offloaded = false;
    lab_flush();
    lab_open_at_entry();
    lab_mark(lab.client, lab.service, 4);
    assert_int_equal(list_one(), HANDOFF_MARKED);
    assert_false(lab_entry(lab.client, lab.service).is_liberal);
    lab_flush();
    lab_open(lab.client, lab.service, lab.client, lab.pod);
    assert_int_equal(list_one(), HANDOFF_LOCAL_POD);
}

static void a_release_deletes_the_entry_and_its_element_in_served(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab_add_relay_table();
    assert_int_equal(lab_step(HANDOFF_CHECK), HANDOFF_NO_ANSWER);
    assert_true(serves_client_as(lab.source));
    assert_true(lab_has_elements(RELAY_SERVED_SET));
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_OK);
    assert_int_equal(lab_count_entries(), 0);
    assert_false(lab_has_elements(RELAY_SERVED_SET));
    assert_int_equal(lab_step(HANDOFF_CHECK), HANDOFF_OK);
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_OK);
}

static void a_late_or_rejected_release_keeps_the_entry_and_says_so(void **state)
{
    const struct handoff_request late = {
        .step = HANDOFF_RELEASE, .flows = &lab.flow, .count = 1, .deadline = mono_now()};

    lab_begin(state);
    lab_open_at_entry();
    assert_int_equal(lab_request(late, &lab.reply, 1), 1);
    assert_int_equal(lab.reply.result, HANDOFF_NO_ANSWER);
    lab_intercept(reject_lookups);
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_NO_ANSWER);
    lab_intercept(reject_deletions);
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_NO_ANSWER);
    assert_true(serves_client_as(lab.source));
}

static int expire_before_the_deletion(uint16_t type, int nth)
{
    if (type == DELETE && nth == 1)
        lab_flush();
    return 0;
}

static void an_entry_that_expires_meanwhile_counts_as_released(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab_intercept(expire_before_the_deletion);
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_OK);
}

static void a_release_spares_the_clients_next_connection(void **state)
{
    lab_begin(state);
    lab_open(lab.client, lab.service, lab.remapped, lab.pod);
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_NO_ANSWER);
    assert_true(serves_client_as(lab.remapped));
    lab.flow.source = lab.remapped;
    lab.flow.pod.ip = lab.stranger.ip;
    assert_int_equal(lab_step(HANDOFF_RELEASE), HANDOFF_NO_ANSWER);
    assert_true(serves_client_as(lab.remapped));
}

/* --- the Pod's node --- */

static void a_connection_is_taken_once_and_can_be_given_up(void **state)
{
    lab_begin(state);
    assert_int_equal(lab_step(HANDOFF_FIND), HANDOFF_UNTRACKED);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_UNTRACKED);
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    assert_int_equal(lab_step(HANDOFF_FIND), HANDOFF_OK);
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_UNTRACKED);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    assert_true(serves_client_as(lab.remapped));
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_KNOWN);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_NO_BYPASS); /* it is no adoption */
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_OK);
    assert_true(lab_translates(lab.source, lab.pod, ACK, lab.remapped, lab.pod));
    assert_true(lab_translates(lab.pod, lab.remapped, ACK, lab.pod, lab.source));
    assert_int_equal(lab_count_entries(), 1);
}

static void the_freeze_drops_only_the_untracked_packets_of_the_flow(void **state)
{
    lab_begin(state);
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    lab_flush();
    assert_false(lab_passes(lab.source, lab.pod, ACK));
    assert_false(lab_passes(lab.pod, lab.remapped, ACK));
    assert_false(lab_passes_from_node(lab.pod, lab.remapped));
    assert_true(lab_passes(lab_flow(lab.family, 1).source, lab.pod, ACK));
    assert_true(lab_passes(lab.source, lab.pod, SYN));
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
    assert_false(lab_passes(lab.pod, lab.remapped, ACK));
    (void)lab_request((struct handoff_request){.step = HANDOFF_THAW}, NULL, 0);
    assert_true(lab_passes_from_node(lab.pod, lab.remapped));
}

static void a_repeated_offer_and_an_undo_freeze_the_flow_again(void **state)
{
    lab_begin(state);
    lab_open_own();
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    (void)lab_request((struct handoff_request){.step = HANDOFF_THAW}, NULL, 0);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_KNOWN);
    lab_flush();
    assert_false(lab_passes(lab.source, lab.pod, ACK) || lab_passes(lab.pod, lab.source, ACK));
    lab_open_own();
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    (void)lab_request((struct handoff_request){.step = HANDOFF_THAW}, NULL, 0);
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_OK);
    lab_flush();
    assert_false(lab_passes(lab.source, lab.pod, ACK));
}

static void a_refused_flow_is_not_frozen(void **state)
{
    lab_begin(state);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_UNTRACKED);
    assert_true(lab_passes(lab.source, lab.pod, ACK));
}

static void the_clients_other_connection_is_replaced_only_if_it_is_closed(void **state)
{
    lab_begin(state);
    lab_open(lab.client, lab.service, lab.stranger, lab.pod);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_UNTRACKED);
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_UNTRACKED);
    lab_open_own();
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_UNTRACKED);
    assert_true(serves_client_as(lab.stranger));
    assert_true(lab_passes(lab.client, lab.service, RST));
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    assert_true(serves_client_as(lab.source));
}

/* The kernel also finds an entry by its reply tuple. */
static void a_connection_from_the_service_ip_to_the_client_is_never_deleted(void **state)
{
    lab_begin(state);
    lab_open_own();
    assert_true(lab_passes(lab.service, lab.client, SYN));
    assert_int_not_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    assert_int_equal(lab_count_entries(), 2);
    assert_true(is_unchanged());
}

static void a_failure_leaves_the_connection_as_it_was(void **state)
{
    int (*const failures[])(uint16_t, int) = {reject_transactions, reject_deletions,
                                              reject_first_change};

    lab_begin(state);
    lab_open_own();
    for (size_t i = 0; i < 3; i++) {
        lab_intercept(failures[i]);
        assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_KERNEL);
        assert_true(is_unchanged());
    }
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    lab_intercept(reject_first_change);
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_KERNEL);
    assert_true(serves_client_as(lab.source));
}

static void an_entry_in_a_flowtable_is_left_alone(void **state)
{
    lab_begin(state);
    lab_open_own();
    lab.is_offloaded = true;
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_MARKED);
    lab.is_offloaded = false;
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    lab.is_offloaded = true;
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_KERNEL);
    assert_true(serves_client_as(lab.source));
}

static void a_connection_that_ends_during_the_freeze_is_not_revived(void **state)
{
    lab_begin(state);
    lab_open_own();
    lab_intercept(reset_during_the_freeze);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_UNTRACKED);
    assert_false(lab_entry(lab.client, lab.service).is_open);
    lab_open_own();
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    lab_intercept(reset_during_the_freeze);
    assert_int_not_equal(lab_step(HANDOFF_UNDO), HANDOFF_OK);
    assert_false(lab_entry(lab.source, lab.pod).is_open);
}

/* --- any node --- */

static void a_nudge_reaches_the_client_once(void **state)
{
    lab_begin(state);
    (void)lab_step(HANDOFF_NUDGE);
    assert_int_equal(lab_count_sent(lab.service, lab.client), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_open_connections_are_listed_and_only_offered_ones_loosened),
        TEST(a_listing_says_why_a_connection_must_stay),
        TEST(a_release_deletes_the_entry_and_its_element_in_served),
        TEST(a_late_or_rejected_release_keeps_the_entry_and_says_so),
        TEST(an_entry_that_expires_meanwhile_counts_as_released),
        TEST(a_release_spares_the_clients_next_connection),
        TEST(a_connection_is_taken_once_and_can_be_given_up),
        TEST(the_freeze_drops_only_the_untracked_packets_of_the_flow),
        TEST(a_repeated_offer_and_an_undo_freeze_the_flow_again),
        TEST(a_refused_flow_is_not_frozen),
        TEST(the_clients_other_connection_is_replaced_only_if_it_is_closed),
        TEST(a_connection_from_the_service_ip_to_the_client_is_never_deleted),
        TEST(a_failure_leaves_the_connection_as_it_was),
        TEST(an_entry_in_a_flowtable_is_left_alone),
        TEST(a_connection_that_ends_during_the_freeze_is_not_revived),
        TEST(a_nudge_reaches_the_client_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
