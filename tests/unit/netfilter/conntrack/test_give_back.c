/* SPDX-License-Identifier: Apache-2.0 */
/* Giving a connection back, and the window checks afterwards, with the real conntrack. */
#include "conntrack_lab.h"

#include "conntrack/conntrack.h"

#include <errno.h>

static enum handoff_result step_with(enum handoff_step step, enum handoff_result result)
{
    enum handoff_result outcome;

    lab.flow.result = result;
    outcome = lab_step(step);
    lab.flow.result = HANDOFF_OK;
    return outcome;
}

static void adopt_opened(void)
{
    (void)lab_step(SHADOW_TAG);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
}

static void adopt(void)
{
    lab_open_own();
    adopt_opened();
}

static enum handoff_result give_back(void)
{
    return step_with(SHADOW_TAG, HANDOFF_KNOWN);
}

static struct tcp_entry own(void)
{
    return lab_entry(lab.source, lab.pod);
}

static bool stays_adopted(void)
{
    return lab_translates(lab.pod, lab.source, ACK, lab.service, lab.client);
}

static bool has_long_timeout(struct tcp_entry e)
{
    return e.expires_s > conntrack_established_s() - 100;
}

static int reject_changes(uint16_t type, int nth)
{
    return type == CHANGE && nth == 1 ? ENOBUFS : 0;
}

static int reject_deletions(uint16_t type, int nth)
{
    return type == DELETE && nth == 1 ? ENOBUFS : 0;
}

static int reject_transactions(uint16_t type, int nth)
{
    (void)nth;
    return type == TRANSACTION ? ENOBUFS : 0;
}

/* --- the Pod's node --- */

static void the_old_entry_returns_with_its_port_mark_scales_and_tag(void **state)
{
    lab_begin(state);
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    lab_mark(lab.source, lab.pod, 4);
    adopt_opened();
    lab_add_relay_table();
    assert_true(lab_passes(lab.pod, lab.remapped, ACK));
    lab_set_timeout(lab.client, lab.service, 100);
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    assert_true(lab.needs_thaw);
    assert_int_equal(lab_count_entries(), 1);
    assert_false(lab_has_elements("served"));
    assert_true(has_long_timeout(own()) && own().is_liberal);
    assert_int_equal(own().mark, 4);
    assert_int_equal(own().scales[0], CLIENT_SCALE);
    assert_int_equal(own().scales[1], POD_SCALE);
    assert_true(lab_translates(lab.pod, lab.remapped, ACK, lab.pod, lab.source));
    assert_true(lab_translates(lab.source, lab.pod, ACK, lab.remapped, lab.pod));
    assert_int_equal(give_back(), HANDOFF_OK);
    assert_false(lab.needs_thaw);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
}

/* The client retransmits one segment, and the Pod acknowledges more than that. */
static void a_silent_connection_may_have_data_in_flight(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(give_back(), HANDOFF_RETURNED_IDLE);
    assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
    assert_true(lab_passes(lab.pod, lab.source, ACK | OUT_OF_WINDOW));
}

static void an_entry_without_scales_stays_liberal(void **state)
{
    lab_begin(state);
    for (int i = 0; i < 2; i++) /* conntrack picks it up */
        assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
    adopt_opened();
    assert_int_equal(give_back(), HANDOFF_RETURNED_IDLE);
    assert_true(own().is_liberal);
    assert_int_equal(own().stage, TCP_SETTLED);
}

static void packets_during_an_earlier_adoption_count_too(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.client, lab.service, ACK));
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    adopt_opened();
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    for (int i = 0; i < 2; i++) {
        assert_true(own().is_liberal);
        assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
        assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_OK);
    }
    assert_false(own().is_liberal);
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_OK);
}

static void only_a_claim_for_an_open_connection_gives_it_back(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(step_with(SHADOW_TAG, HANDOFF_UNCONFIRMED), HANDOFF_KNOWN);
    lab.is_offloaded = true;
    assert_int_equal(give_back(), HANDOFF_KNOWN);
    lab.is_offloaded = false;
    assert_true(lab_passes(lab.source, lab.pod, RST));
    assert_int_equal(give_back(), HANDOFF_KNOWN);
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.client, lab.service, RST));
    assert_int_equal(give_back(), HANDOFF_KNOWN);
}

static void a_reused_source_port_gets_no_old_connection(void **state)
{
    lab_begin(state);
    adopt();
    (void)lab_passes(lab.source, lab.pod, SYN);
    assert_int_equal(give_back(), HANDOFF_UNTRACKED);
    assert_true(stays_adopted());
}

/* Otherwise a late claim would return the connection to a node that has just deleted its entry. */
static void a_hand_off_ends_the_adoption(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(lab_step(HANDOFF_FIND), HANDOFF_OK);
    lab_intercept(reject_transactions);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_KERNEL);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    assert_int_equal(give_back(), HANDOFF_UNTRACKED);
    assert_true(stays_adopted());
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_OK);
    assert_true(own().is_open);
}

static void a_failure_leaves_both_paths(void **state)
{
    int (*const faults[])(uint16_t, int) = {reject_transactions, reject_deletions};

    lab_begin(state);
    adopt();
    for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
        lab_intercept(faults[i]);
        assert_int_equal(give_back(), HANDOFF_KERNEL);
        assert_true(stays_adopted());
        assert_true(lab_translates(lab.source, lab.pod, ACK, lab.source, lab.pod));
    }
    assert_int_equal(give_back(), HANDOFF_RETURNED);
}

static int take_the_place_of_the_new_entry(uint16_t type, int nth)
{
    const struct tcp_entry rival = {.from = lab.source,
                                    .to = lab.pod,
                                    .new_from = lab.source,
                                    .new_to = lab_end(lab.family, 6, 1),
                                    .expires_s = 100};

    if (type == DELETE && nth == 1) {
        lab_flush();
        assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_create, &rival), 0);
    }
    if (type == GET && flow_end_eq(lab_entry(rival.from, rival.to).new_to, rival.new_to))
        assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_delete, &rival), 0);
    return 0;
}

static void both_paths_are_restored_if_the_new_entry_is_rejected(void **state)
{
    lab_begin(state);
    adopt();
    lab_intercept(take_the_place_of_the_new_entry);
    assert_int_equal(give_back(), HANDOFF_KERNEL);
    assert_true(stays_adopted());
    assert_true(lab_translates(lab.source, lab.pod, ACK, lab.source, lab.pod));
}

static int flush_before_the_deletion(uint16_t type, int nth)
{
    if (type == DELETE && nth == 1)
        lab_flush();
    return 0;
}

static void a_failed_deletion_does_not_matter_if_the_new_entry_exists(void **state)
{
    lab_begin(state);
    adopt();
    lab_intercept(flush_before_the_deletion);
    assert_int_equal(give_back(), HANDOFF_RETURNED_IDLE);
    assert_true(own().is_open);
}

static void no_packet_creates_an_entry_between_the_two(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(give_back(), HANDOFF_RETURNED_IDLE);
    lab_flush();
    assert_false(lab_passes(lab.source, lab.pod, ACK) || lab_passes(lab.pod, lab.source, ACK));
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
    assert_true(lab_passes(lab.source, lab.pod, ACK));
}

/* --- the entry node --- */

static struct tcp_entry entry(void)
{
    return lab_entry(lab.client, lab.service);
}

static void look_up(enum handoff_result with)
{
    assert_int_equal(step_with(SHADOW_LOOK_UP, with), HANDOFF_OK);
}

static void loosen(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    look_up(HANDOFF_KNOWN);
}

static bool exchanges(unsigned flags)
{
    return lab_translates(lab.client, lab.service, ACK | flags, lab.source, lab.pod) &&
           lab_translates(lab.pod, lab.source, ACK | flags, lab.service, lab.client);
}

static void a_claimed_entry_passes_all_packets_and_does_not_expire(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab_set_timeout(lab.client, lab.service, 100);
    lab_intercept(reject_changes);
    assert_int_equal(step_with(SHADOW_LOOK_UP, HANDOFF_KNOWN), HANDOFF_KERNEL);
    lab.flow.source.port++; /* the claim is for the client's previous connection */
    look_up(HANDOFF_KNOWN);
    assert_false(entry().is_liberal);
    lab.flow.source.port--;
    lab.flow.pod.port++;
    look_up(HANDOFF_KNOWN);
    assert_false(entry().is_liberal);
    lab.flow.pod.port--;
    look_up(HANDOFF_KNOWN);
    assert_true(has_long_timeout(entry()));
    assert_true(exchanges(OUT_OF_WINDOW));
}

static void an_entry_that_has_missed_nothing_keeps_its_windows(void **state)
{
    loosen(state);
    look_up(HANDOFF_KNOWN);
    look_up(HANDOFF_RETURNED_IDLE);
    assert_false(lab_passes(lab.client, lab.service, ACK | OUT_OF_WINDOW));
    assert_true(exchanges(0));
}

/* The last result is that of a speaker that has restarted, or has missed the reply. */
static void an_entry_that_has_missed_packets_learns_the_new_windows(void **state)
{
    static const enum handoff_result results[] = {HANDOFF_RETURNED, HANDOFF_OK};

    for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
        loosen(state);
        look_up(results[i]);
        assert_true(lab.needs_thaw);
        assert_int_equal(entry().scales[1], POD_SCALE);
        for (int pass = 0; pass < 2; pass++) {
            look_up(HANDOFF_OK); /* without packets, nothing is known */
            assert_false(lab.needs_thaw);
            assert_true(entry().is_liberal && has_long_timeout(entry()));
            assert_true(exchanges(0));
            look_up(HANDOFF_OK);
        }
        assert_false(lab_passes(lab.client, lab.service, ACK | OUT_OF_WINDOW));
        assert_true(exchanges(0));
    }
}

static void an_entry_that_loses_track_again_starts_over(void **state)
{
    for (int fault = 0; fault < 3; fault++) {
        loosen(state);
        look_up(HANDOFF_RETURNED);
        assert_true(exchanges(0));
        look_up(HANDOFF_OK);
        if (fault == 0)
            assert_true(exchanges(OUT_OF_WINDOW));
        if (fault == 1)
            assert_true(lab_passes(lab.client, lab.service, ACK));
        if (fault > 0)
            lab_set_timeout(lab.client, lab.service,
                            fault == 1 ? conntrack_established_s() - 200 : 100);
        look_up(HANDOFF_OK);
        assert_true(entry().is_liberal && has_long_timeout(entry()));
        assert_int_equal(entry().stage, TCP_LEARNING);
    }
}

static void evidence_from_before_a_second_adoption_does_not_count(void **state)
{
    loosen(state);
    look_up(HANDOFF_RETURNED);
    assert_true(exchanges(0));
    look_up(HANDOFF_OK);
    assert_true(exchanges(0));
    look_up(HANDOFF_KNOWN);
    look_up(HANDOFF_OK);
    look_up(HANDOFF_RETURNED_IDLE);
    assert_true(entry().is_liberal);
}

/* A hand-off can be undone, and the entries have then missed packets. */
static void evidence_from_before_a_hand_off_does_not_count(void **state)
{
    struct handoff_flow offered;

    loosen(state);
    look_up(HANDOFF_RETURNED);
    assert_true(exchanges(0));
    look_up(HANDOFF_OK);
    assert_true(exchanges(0));
    (void)lab_request(
        (struct handoff_request){.step = HANDOFF_LIST, .ips = {&lab.service.ip, 1, 1}}, &offered,
        1);
    look_up(HANDOFF_OK);
    assert_true(entry().is_liberal);
    lab_begin(state);
    adopt();
    (void)give_back();
    assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
    (void)lab_step(SHADOW_VERIFY);
    assert_int_equal(lab_step(HANDOFF_TAKE), HANDOFF_OK);
    assert_int_equal(lab_step(HANDOFF_UNDO), HANDOFF_OK);
    assert_int_equal(own().stage, TCP_LEARNING);
}

static void an_idle_entry_still_expires(void **state)
{
    loosen(state);
    look_up(HANDOFF_RETURNED);
    lab_set_timeout(lab.client, lab.service, 100);
    look_up(HANDOFF_OK);
    assert_false(has_long_timeout(entry()));
}

static void a_closing_entry_keeps_its_short_timeout(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    look_up(HANDOFF_KNOWN);
    look_up(HANDOFF_RETURNED);
    assert_false(has_long_timeout(entry()));
}

static int reconnect(uint16_t type, int nth)
{
    if (type == TRANSACTION && nth == 1) {
        lab_flush();
        lab_open_at_entry();
    }
    return 0;
}

static void the_clients_next_connection_is_not_replaced(void **state)
{
    loosen(state);
    lab_intercept(reconnect);
    look_up(HANDOFF_RETURNED);
    assert_false(entry().is_liberal);
}

static void an_entry_that_was_never_claimed_is_left_alone(void **state)
{
    static const enum handoff_result results[] = {HANDOFF_OK, HANDOFF_RETURNED};

    lab_begin(state);
    lab_open_at_entry();
    for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
        assert_true(exchanges(0));
        look_up(results[i]);
        assert_false(lab.needs_thaw || entry().is_liberal);
    }
}

static void packets_of_only_one_side_are_no_evidence(void **state)
{
    for (int is_pod = 0; is_pod < 2; is_pod++) {
        loosen(state);
        look_up(HANDOFF_RETURNED);
        for (int pass = 0; pass < 2; pass++) {
            assert_true(is_pod ? lab_passes(lab.pod, lab.source, ACK)
                               : lab_passes(lab.client, lab.service, ACK));
            lab_set_timeout(lab.client, lab.service, 100);
            look_up(HANDOFF_OK);
            assert_true(entry().is_liberal && has_long_timeout(entry()));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_old_entry_returns_with_its_port_mark_scales_and_tag),
        TEST(a_silent_connection_may_have_data_in_flight),
        TEST(an_entry_without_scales_stays_liberal),
        TEST(packets_during_an_earlier_adoption_count_too),
        TEST(only_a_claim_for_an_open_connection_gives_it_back),
        TEST(a_reused_source_port_gets_no_old_connection),
        TEST(a_hand_off_ends_the_adoption),
        TEST(a_failure_leaves_both_paths),
        TEST(both_paths_are_restored_if_the_new_entry_is_rejected),
        TEST(a_failed_deletion_does_not_matter_if_the_new_entry_exists),
        TEST(no_packet_creates_an_entry_between_the_two),
        TEST(loosen),
        TEST(a_claimed_entry_passes_all_packets_and_does_not_expire),
        TEST(an_entry_that_has_missed_nothing_keeps_its_windows),
        TEST(an_entry_that_has_missed_packets_learns_the_new_windows),
        TEST(an_entry_that_loses_track_again_starts_over),
        TEST(evidence_from_before_a_second_adoption_does_not_count),
        TEST(evidence_from_before_a_hand_off_does_not_count),
        TEST(an_idle_entry_still_expires),
        TEST(a_closing_entry_keeps_its_short_timeout),
        TEST(the_clients_next_connection_is_not_replaced),
        TEST(an_entry_that_was_never_claimed_is_left_alone),
        TEST(packets_of_only_one_side_are_no_evidence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
