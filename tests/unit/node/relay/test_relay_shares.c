/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_shares.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct mono start = {NS_PER_SEC};

/* The verified peers "a", "b" and "c". */
static struct relay_fsm *three_peers(void)
{
    struct relay_fsm *f = xcalloc(1, sizeof(*f));

    for (uint8_t i = 0; i < 3; i++)
        f->peers[f->count++] = (struct relay_peer){
            .host = {ip_v4(0xc0000201 + i), {2, 0, 0, 0, 0, i}},
            .node = {(char)('a' + i)},
            .is_verified = true,
        };
    return f;
}

/* The Pods are on "c" and "b". Returns the letter of the target, or '-'. */
static int target(const struct relay_fsm *f, struct mono now, bool keeps)
{
    const char *names[] = {"elsewhere", "c", "b"};
    struct relay_order order;
    struct relay_target t;

    relay_fsm_order(f, &order);
    t = relay_target_of(f, &order, &(struct string_list){names, ARRAY_SIZE(names)}, now);
    assert_int_equal(t.keeps, keeps);
    return t.peer == RELAY_NO_PEER ? '-' : 'a' + order.hosts[t.peer].mac[5];
}

static void a_silent_peer_is_the_last_resort(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = three_peers();

    (void)state;
    assert_int_equal(target(f, start, false), 'c');
    f->peers[2].member = RELAY_MEMBER_NO_SPEAKER;
    assert_int_equal(target(f, start, false), 'c');
    f->peers[2].member = RELAY_MEMBER_DEAD;
    assert_int_equal(target(f, start, false), 'b');
    f->peers[1].is_verified = false;
    assert_int_equal(target(f, start, false), 'c');
    f->peers[2].is_verified = false;
    assert_int_equal(target(f, start, false), '-');
}

static void a_new_speaker_keeps_the_targets_until_it_knows_better(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = three_peers();

    (void)state;
    f->hold_until = mono_add(start, NS_PER_SEC);
    f->peers[2].node[0] = '\0';
    assert_int_equal(target(f, start, true), 'b');
    assert_int_equal(target(f, f->hold_until, false), 'b');
    f->peers[1].node[0] = '\0';
    assert_int_equal(target(f, f->hold_until, true), '-');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_peer_is_the_last_resort),
        cmocka_unit_test(a_new_speaker_keeps_the_targets_until_it_knows_better),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
