/* SPDX-License-Identifier: Apache-2.0 */
/* Giving a connection back, with the real conntrack. */
#include "conntrack_lab.h"

#include "conntrack/conntrack.h"

#include <errno.h>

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
    return lab_step(SHADOW_GIVE_BACK);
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
    assert_int_equal(lab_count_entries(), 1);
    assert_false(lab_has_elements("served"));
    assert_true(has_long_timeout(own()) && own().is_liberal);
    assert_int_equal(own().mark, 4);
    assert_int_equal(own().scales[0], CLIENT_SCALE);
    assert_int_equal(own().scales[1], POD_SCALE);
    assert_true(lab_translates(lab.pod, lab.remapped, ACK, lab.pod, lab.source));
    assert_true(lab_translates(lab.source, lab.pod, ACK, lab.remapped, lab.pod));
    assert_int_equal(give_back(), HANDOFF_OK);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
}

/* The client retransmits one segment, and the Pod acknowledges more than that. */
static void a_silent_connection_may_have_data_in_flight(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
    assert_true(lab_passes(lab.pod, lab.source, ACK | OUT_OF_WINDOW));
}

static void an_entry_without_scales_stays_liberal(void **state)
{
    lab_begin(state);
    for (int i = 0; i < 2; i++) /* conntrack picks it up */
        assert_true(lab_passes(lab.source, lab.pod, ACK) && lab_passes(lab.pod, lab.source, ACK));
    adopt_opened();
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    assert_true(own().is_liberal);
}

static void a_returned_entry_stays_liberal_and_can_be_adopted_again(void **state)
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
    assert_true(own().is_liberal);
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_OK);
}

static void only_a_claim_for_an_open_connection_gives_it_back(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_KNOWN);
    lab.is_offloaded = true;
    assert_int_equal(give_back(), HANDOFF_NO_BYPASS);
    lab.is_offloaded = false;
    assert_true(lab_passes(lab.source, lab.pod, RST));
    assert_int_equal(give_back(), HANDOFF_CLOSED);
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.client, lab.service, RST));
    assert_int_equal(give_back(), HANDOFF_CLOSED);
}

static void a_reused_source_port_gets_no_old_connection(void **state)
{
    lab_begin(state);
    adopt();
    (void)lab_passes(lab.source, lab.pod, SYN);
    assert_int_equal(give_back(), HANDOFF_NO_BYPASS);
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
    assert_int_equal(give_back(), HANDOFF_NO_BYPASS);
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
    const struct tcp_entry intruder = {.from = lab.source,
                                       .to = lab.pod,
                                       .new_from = lab.source,
                                       .new_to = lab_end(lab.family, 6, 1),
                                       .expires_s = 100};

    if (type == DELETE && nth == 1) {
        lab_flush();
        assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_create, &intruder), 0);
    }
    if (type == GET && flow_end_eq(lab_entry(intruder.from, intruder.to).new_to, intruder.new_to))
        assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_delete, &intruder), 0);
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
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    assert_true(own().is_open);
}

static void no_packet_creates_an_entry_between_the_two(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(give_back(), HANDOFF_RETURNED);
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

static void look_up(enum handoff_step step)
{
    assert_int_equal(lab_step(step), HANDOFF_OK);
}

static void open_and_tag(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
}

static void loosen(void **state)
{
    open_and_tag(state);
    look_up(SHADOW_LOOSEN);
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
    /* Without the tag, the claim is for the client's previous connection. */
    assert_int_equal(lab_step(SHADOW_LOOSEN), HANDOFF_UNCONFIRMED);
    assert_false(entry().is_liberal);
    lab_intercept(reject_changes);
    assert_int_equal(lab_step(SHADOW_LOOSEN), HANDOFF_KERNEL);
    look_up(SHADOW_LOOSEN);
    assert_true(has_long_timeout(entry()));
    assert_true(exchanges(OUT_OF_WINDOW));
}

static void an_entry_that_has_missed_nothing_keeps_its_windows(void **state)
{
    open_and_tag(state);
    lab.flow.is_unused = true;
    look_up(SHADOW_LOOSEN);
    look_up(SHADOW_REFRESH);
    assert_false(lab_passes(lab.client, lab.service, ACK | OUT_OF_WINDOW));
    assert_true(exchanges(0));
}

static void an_idle_entry_expires_once_it_has_no_shadow(void **state)
{
    loosen(state);
    look_up(SHADOW_REFRESH);
    lab_set_timeout(lab.client, lab.service, 100);
    look_up(SHADOW_LOOK_UP);
    assert_false(has_long_timeout(entry()));
}

static void a_closing_entry_keeps_its_short_timeout(void **state)
{
    open_and_tag(state);
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    look_up(SHADOW_LOOSEN);
    look_up(SHADOW_REFRESH);
    assert_false(has_long_timeout(entry()));
}

static void an_entry_that_was_never_claimed_is_left_alone(void **state)
{
    open_and_tag(state);
    lab_set_timeout(lab.client, lab.service, 100);
    look_up(SHADOW_LOOK_UP);
    look_up(SHADOW_REFRESH);
    assert_false(entry().is_liberal || has_long_timeout(entry()));
}

static void only_a_short_timeout_is_refreshed(void **state)
{
    loosen(state);
    lab_set_timeout(lab.client, lab.service, 300); /* as just after a doubtful reset */
    look_up(SHADOW_REFRESH);
    assert_false(has_long_timeout(entry()));
    lab_set_timeout(lab.client, lab.service, 280);
    look_up(SHADOW_REFRESH);
    assert_true(has_long_timeout(entry()));
}

/* --- what the nodes tell each other --- */

static void a_strict_entry_node_gets_only_an_unused_connection_back(void **state)
{
    enum { NOBODY, CLIENT, POD };

    for (int sender = NOBODY; sender <= POD; sender++) {
        lab_begin(state);
        adopt();
        if (sender != NOBODY)
            assert_true(sender == POD ? stays_adopted() : lab_passes(lab.client, lab.service, ACK));
        lab.flow.is_unused = true;
        assert_int_equal(give_back(), sender == NOBODY ? HANDOFF_RETURNED : HANDOFF_KNOWN);
        assert_int_equal(lab.reply.is_unused, sender == NOBODY);
    }
}

static void a_returned_entry_keeps_its_fin_and_gets_the_other_one(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_int_equal(give_back(), HANDOFF_RETURNED);
    assert_false(has_long_timeout(own()));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_OK);
    assert_int_equal(lab.reply.fins, FIN_OF_POD);
    lab.flow.fins = FIN_OF_CLIENT;
    (void)lab_step(SHADOW_TAG);
    assert_true(own().is_closed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_old_entry_returns_with_its_port_mark_scales_and_tag),
        TEST(a_silent_connection_may_have_data_in_flight),
        TEST(an_entry_without_scales_stays_liberal),
        TEST(a_returned_entry_stays_liberal_and_can_be_adopted_again),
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
        TEST(an_idle_entry_expires_once_it_has_no_shadow),
        TEST(a_closing_entry_keeps_its_short_timeout),
        TEST(an_entry_that_was_never_claimed_is_left_alone),
        TEST(only_a_short_timeout_is_refreshed),
        TEST(a_strict_entry_node_gets_only_an_unused_connection_back),
        TEST(a_returned_entry_keeps_its_fin_and_gets_the_other_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
