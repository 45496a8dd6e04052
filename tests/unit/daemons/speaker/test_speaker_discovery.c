/* SPDX-License-Identifier: Apache-2.0 */
/* The speaker lists the Pods of the others again when Nodes come and go, and after a failure. */
#include "base/mem.h"
#include "base/mono.h"
#include "membership/membership.h"
#include "scene.h"

#define POD(ip, node) "{\"spec\":{\"nodeName\":\"" node "\"},\"status\":{\"podIP\":\"" ip "\"}}"
#define PODS POD("127.0.0.1", "iris1") "," POD("127.0.0.2", "iris2")

static size_t peers;    /* as the membership was last told */
static size_t answered; /* lists of Pods */

void __wrap_membership_set_peers(struct membership *m, const struct gossip_addr *all, size_t count);

void __wrap_membership_set_peers(struct membership *m, const struct gossip_addr *all, size_t count)
{
    (void)m;
    (void)all;
    peers = count;
}

static void with_two_speakers(void)
{
    put_node("iris2", NULL, NULL, NULL);
    fake_server.pods = PODS;
    peers = answered = 0;
}

/* Waits for the next list. The result is false if there is none in that time. */
static bool lists_within(int64_t ms)
{
    fake_server.holds = "/pods?";
    for (; ms > 0 && fake_server.count == answered; ms -= 250) {
        fake_clock.ns += 250 * NS_PER_MS;
        speaker_run();
    }
    return fake_server.count > answered;
}

static void answer(unsigned status)
{
    server_answer(answered++, 0, status, "{\"items\":[" PODS "]}");
    speaker_run();
}

/* A Pod outlives its Node by a minute. */
static void a_node_that_is_created_again_brings_its_speaker_back(void)
{
    assert_int_equal(peers, 2);
    scene_delete(OBJ_NODE, "iris2");
    assert_true(lists_within(1000));
    answer(200);
    assert_int_equal(peers, 1);
    put_node("iris2", NULL, NULL, NULL);
    assert_true(lists_within(1000));
    answer(200);
    assert_int_equal(peers, 2);
}

/* Its speaker joins by itself. */
static void a_new_node_causes_no_list(void)
{
    put_node("iris3", NULL, NULL, NULL);
    put_node("iris2", "\"a\":\"b\"", NULL, NULL);
    assert_false(lists_within(3000));
}

static void a_deletion_during_a_list_starts_no_second_one(void)
{
    put_node("iris3", NULL, NULL, NULL);
    scene_delete(OBJ_NODE, "iris3");
    assert_true(lists_within(1000));
    scene_delete(OBJ_NODE, "iris2");
    speaker_pass(1000);
    answer(200);
    assert_int_equal(fake_server.count, 1);
    assert_int_equal(peers, 1);
}

static void a_failed_list_is_repeated_with_growing_pauses(void)
{
    for (int round = 0; round < 2; round++) {
        put_node("iris3", NULL, NULL, NULL);
        scene_delete(OBJ_NODE, "iris3");
        assert_true(lists_within(1000));
        for (int64_t ms = 1000; ms <= 4000; ms *= 2) {
            answer(500);
            assert_int_equal(peers, 2);
            assert_false(lists_within(ms - 250));
            assert_true(lists_within(500));
        }
        answer(200);
    }
}

static void the_pods_are_listed_every_few_minutes(void)
{
    assert_false(lists_within(295000));
    assert_true(lists_within(160000));
}

int main(void)
{
    CLEANUP(xfreep) char *flags = scene_gossip_flags("");
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(a_node_that_is_created_again_brings_its_speaker_back, with_two_speakers,
                        flags),
        SCENE_TEST_WITH(a_new_node_causes_no_list, with_two_speakers, flags),
        SCENE_TEST_WITH(a_deletion_during_a_list_starts_no_second_one, with_two_speakers, flags),
        SCENE_TEST_WITH(a_failed_list_is_repeated_with_growing_pauses, with_two_speakers, flags),
        SCENE_TEST_WITH(the_pods_are_listed_every_few_minutes, with_two_speakers, flags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
