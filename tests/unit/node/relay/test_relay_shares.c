/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_shares.h"

#include "base/mem.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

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

/* The Pods are on "b", "c" and this node. Counts the buckets of "a", "b", "c" and this node. */
static bool count_buckets(size_t ret[4], const struct relay_fsm *f, struct mono now, uint64_t *hash)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *names[] = {"b", "c", "self"};
    const struct relay_port ports[] = {{.port = 443, .protocol = IPPROTO_UDP},
                                       {.port = 443, .protocol = IPPROTO_TCP}};
    const struct ip ip = ip_v4(0xc00002f0);
    const struct relay_share share = {.ips = &ip,
                                      .ip_count = 1,
                                      .ports = ports,
                                      .port_count = 2,
                                      .nodes = {names, 3},
                                      .self = "self",
                                      .pods = (const uint32_t[]){1, 2, 1},
                                      .is_fit = (const bool[]){true, true, true}};
    const struct relay_shares all = {&share, 1};
    const uint64_t before = *hash;
    struct relay_order order;
    size_t count;
    const struct relay_port *p = relay_shares_ports(all, f, IP_V4, now, a, &count);

    relay_fsm_order(f, &order);
    assert_int_equal(count, 1);
    assert_int_equal(p->protocol, IPPROTO_TCP);
    memset(ret, 0, 4 * sizeof(*ret));
    for (size_t i = 0; i < RELAY_BUCKETS; i++)
        ret[p->buckets[i] == RELAY_NO_PEER ? 3 : order.hosts[p->buckets[i]].mac[5]]++;
    *hash = relay_shares_hash(all, f, now);
    assert_int_not_equal(*hash, before);
    return p->target.keeps;
}

static void only_live_peers_get_buckets(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = three_peers();
    uint64_t hash = 0;
    size_t n[4];

    (void)state;
    assert_false(count_buckets(n, f, start, &hash));
    assert_memory_equal(n, ((size_t[]){0, RELAY_BUCKETS / 4, RELAY_BUCKETS / 2, RELAY_BUCKETS / 4}),
                        sizeof(n));
    f->peers[1].shuts_down = true;
    assert_false(count_buckets(n, f, start, &hash));
    assert_int_equal(n[2] + n[3], RELAY_BUCKETS);
    f->peers[2].member = RELAY_MEMBER_DEAD;
    assert_false(count_buckets(n, f, start, &hash));
    assert_int_equal(n[3], RELAY_BUCKETS);
}

static void lost_tests_count_only_on_a_link_without_gossip(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = three_peers();
    uint64_t hash = 0;
    size_t n[4];

    (void)state;
    f->peers[1].silent_ns = 3 * RELAY_ROUND_NS;
    f->peers[2].silent_ns = 4 * RELAY_ROUND_NS;
    assert_false(count_buckets(n, f, start, &hash));
    assert_true(n[1] > 0 && n[2] == 0);
    f->has_gossip = true;
    assert_false(count_buckets(n, f, start, &hash));
    assert_int_equal(n[2], RELAY_BUCKETS / 2);
    f->peers[2].is_verified = false;
    assert_false(count_buckets(n, f, start, &hash));
    assert_int_equal(n[2], 0);
}

static void a_new_speaker_keeps_the_buckets_for_a_while(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = three_peers();
    uint64_t hash = 0;
    size_t n[4];

    (void)state;
    f->hold_until = mono_add(start, NS_PER_SEC);
    f->peers[2].node[0] = '\0';
    assert_true(count_buckets(n, f, start, &hash));
    assert_int_equal(n[3], RELAY_BUCKETS);
    assert_false(count_buckets(n, f, f->hold_until, &hash));
    assert_in_range(n[1], RELAY_BUCKETS / 4, 3 * RELAY_BUCKETS / 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_peer_is_the_last_resort),
        cmocka_unit_test(a_new_speaker_keeps_the_targets_until_it_knows_better),
        cmocka_unit_test(only_live_peers_get_buckets),
        cmocka_unit_test(lost_tests_count_only_on_a_link_without_gossip),
        cmocka_unit_test(a_new_speaker_keeps_the_buckets_for_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
