/* SPDX-License-Identifier: Apache-2.0 */
/* A connection that moves to another node keeps its return path, with the real conntrack. */
#include "../conntrack/conntrack_lab.h"

#include "returns/return_marks.h"

enum { PLACE = 1, OUR_MARK = 0x2000, OTHER_WAY = 0x1000, FOREIGN_MARK = 4 };

static struct return_wish wish;
static struct prefix pool;
static struct ip router;

static struct return_way *way_at(size_t place)
{
    return &wish.ways[return_family_index(lab.family)][place];
}

static void begin(void **state)
{
    lab_begin(state);
    router = lab.flow.via;
    pool = prefix_of(lab.service.ip, lab.family == IP_V4 ? 32 : 128);
    wish = (struct return_wish){0};
    *way_at(PLACE) = (struct return_way){.ifindex = 1,
                                         .routers = &router,
                                         .router_count = 1,
                                         .used_count = 1,
                                         .addresses = &pool,
                                         .address_count = 1};
}

static enum handoff_result run(enum handoff_step step)
{
    struct handoff_flow f = lab.flow;
    const struct handoff_request q = {.step = step,
                                      .flows = &f,
                                      .count = step != HANDOFF_LIST,
                                      .ips = {&lab.service.ip, 1, 1},
                                      .tag = lab.tag,
                                      .returns = &wish,
                                      .deadline = mono_add(mono_now(), 60 * NS_PER_SEC)};

    assert_int_equal(lab_request(q, &lab.reply, 1), 1);
    return lab.reply.result;
}

static void expect_at_entry(uint32_t mark, enum handoff_result result, struct ip via)
{
    lab_mark(lab.client, lab.service, mark);
    lab.flow = handoff_flow_of(lab.client, lab.service);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(run(i == 0 ? SHADOW_LOOK_UP : HANDOFF_LIST), result);
        assert_true(ip_eq(lab.reply.via, via));
    }
}

static void the_entry_node_names_the_router_of_the_mark(void **state)
{
    begin(state);
    lab_open_at_entry();
    assert_int_equal(run(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    expect_at_entry(0, HANDOFF_OK, lab.client.ip);
    expect_at_entry(OUR_MARK, HANDOFF_OK, router);
    expect_at_entry(OUR_MARK | FOREIGN_MARK, HANDOFF_MARKED, router);
    expect_at_entry(OTHER_WAY, HANDOFF_MARKED, lab.client.ip);
    router = lab_end(lab.family == IP_V4 ? IP_V6 : IP_V4, 9, 0).ip;
    expect_at_entry(OUR_MARK, HANDOFF_MARKED, lab.client.ip);
}

static void an_adopted_connection_has_the_mark_until_it_is_given_back(void **state)
{
    begin(state);
    lab_open_own();
    lab_mark(lab.source, lab.pod, FOREIGN_MARK);
    assert_int_equal(run(SHADOW_TAG), HANDOFF_UNCONFIRMED);
    assert_int_equal(run(SHADOW_ADOPT), HANDOFF_OK);
    assert_int_equal(lab_entry(lab.client, lab.service).mark, OUR_MARK | FOREIGN_MARK);
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
    assert_int_equal(run(SHADOW_GIVE_BACK), HANDOFF_RETURNED);
    assert_int_equal(lab_entry(lab.source, lab.pod).mark, FOREIGN_MARK);
}

static void a_connection_has_the_mark_until_its_hand_off_is_undone(void **state)
{
    begin(state);
    lab_open_own();
    lab_mark(lab.source, lab.pod, FOREIGN_MARK);
    assert_int_equal(run(HANDOFF_TAKE), HANDOFF_OK);
    assert_int_equal(lab_entry(lab.client, lab.service).mark, OUR_MARK | FOREIGN_MARK);
    assert_int_equal(run(HANDOFF_UNDO), HANDOFF_OK);
    assert_int_equal(lab_entry(lab.source, lab.pod).mark, FOREIGN_MARK);
}

static void the_mark_changes_only_for_the_router_and_the_pool_of_a_way(void **state)
{
    begin(state);
    assert_int_equal(return_marks_add(&wish, &lab.flow, OTHER_WAY), OUR_MARK);
    assert_int_equal(return_marks_remove(&wish, &lab.flow, OTHER_WAY), OTHER_WAY);
    lab.flow.via = lab.client.ip;
    assert_int_equal(return_marks_add(&wish, &lab.flow, OTHER_WAY), OTHER_WAY);
    lab.flow.via = router;
    lab.flow.service = lab.stranger;
    assert_int_equal(return_marks_add(&wish, &lab.flow, 0), 0);
    assert_int_equal(return_marks_remove(&wish, &lab.flow, OUR_MARK), OUR_MARK);
}

static void a_gateway_comes_before_a_router_with_its_address(void **state)
{
    begin(state);
    *way_at(0) = *way_at(2) = *way_at(PLACE);
    way_at(PLACE)->is_gateway = true;
    assert_int_equal(return_marks_add(&wish, &lab.flow, 0), OUR_MARK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_entry_node_names_the_router_of_the_mark),
        TEST(an_adopted_connection_has_the_mark_until_it_is_given_back),
        TEST(a_connection_has_the_mark_until_its_hand_off_is_undone),
        TEST(the_mark_changes_only_for_the_router_and_the_pool_of_a_way),
        TEST(a_gateway_comes_before_a_router_with_its_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
