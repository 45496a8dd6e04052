/* SPDX-License-Identifier: Apache-2.0 */
/* The requests that the rules process refuses. Each is a valid one with a single change. */
#include "requests/rules_wire.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const struct ip v4 = {0, 0xc0000200, IP_V4};

static bool takes_addresses(struct address_change change, size_t count)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct address_change *all = arena_calloc(a, count, sizeof(*all));
    struct address_request q = {all, count, false};

    for (size_t i = 0; i < count; i++)
        all[i] = change;
    address_request_write(&w, &q);
    return address_request_read(&q, rd_from(w.start, w.len), a);
}

static void changes_of_the_address_table(void **state)
{
    const struct address_change live = {SET_LIVE, IP_V6, ADDRESS_SLOTS_MAX - 1, false, 24, 20, {0}};
    struct address_change c;

    (void)state;
    assert_true(takes_addresses(live, ADDRESS_CHANGES_MAX));
    assert_false(takes_addresses(live, ADDRESS_CHANGES_MAX + 1));
    c = live;
    c.slot++;
    assert_false(takes_addresses(c, 1));
    c = live;
    c.value_len++;
    assert_false(takes_addresses(c, 1));
    c = live;
    c.family = IP_NONE;
    assert_false(takes_addresses(c, 1));
    assert_true(takes_addresses((struct address_change){SET_DEAD, IP_V4, .key_len = 20}, 1));
    assert_false(takes_addresses((struct address_change){SET_CLIENTS, IP_V4, .key_len = 16}, 1));
}

static bool takes_round(const char *interface, size_t count, size_t asked, uint32_t hold_ms)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct relay_round *round = arena_alloc(a, sizeof(*round));
    struct relay_table *t = &round->table;
    const size_t count_at = 2 + strlen(interface) + 4;

    round->writes = true;
    round->test_to = v4;
    t->family = IP_V4;
    t->hold_ms = hold_ms;
    memcpy(t->interface, interface, strlen(interface) + 1);
    t->peers.asked = asked;
    for (; t->peers.count < count && t->peers.count < RELAY_PEERS_MAX; t->peers.count++)
        t->peers.hosts[t->peers.count].ip = v4;
    relay_request_write(&w, round);
    w.start[count_at] = (uint8_t)count;
    return relay_request_read(round, rd_from(w.start, w.len), a);
}

static void rounds(void **state)
{
    (void)state;
    assert_true(takes_round("eth0", RELAY_PEERS_MAX, RELAY_PEERS_MAX, 1));
    assert_false(takes_round("eth0", 255, 0, 1));
    assert_false(takes_round("eth0", 1, 2, 1));
    assert_false(takes_round("", 1, 1, 1));
    assert_false(takes_round("eth0", 1, 1, 0));
    assert_false(takes_round("eth0", 1, 1, RELAY_LEASE_MS + 1));
}

static bool takes_dnat(uint8_t protocol, struct ip endpoint, struct handover_target to)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(wr_done) struct wr w = wr_growing();
    const struct dnat_endpoint target = {.ip = endpoint, .port = 80, .is_remote = true};
    const struct dnat_rule rule = {
        .ip = v4, .port = 80, .protocol = protocol, .endpoints = &target, .count = 1};
    struct dnat_request q = {&rule, 1, DNAT_HANDOVER, to};

    dnat_request_write(&w, &q);
    return dnat_request_read(&q, rd_from(w.start, w.len), a);
}

/* Two rules share the range. The first one is for `v4`. */
static bool takes_clients(struct prefix range, struct ip second)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(wr_done) struct wr w = wr_growing();
    const struct dnat_clients clients = {&range, 1};
    const struct dnat_rule rules[] = {
        {.ip = v4, .protocol = IPPROTO_TCP, .clients = &clients},
        {.ip = second, .protocol = IPPROTO_SCTP, .clients = &clients}};
    struct dnat_request q = {.rules = rules, .count = ARRAY_SIZE(rules)};

    dnat_request_write(&w, &q);
    return dnat_request_read(&q, rd_from(w.start, w.len), a) &&
           q.rules[0].clients == q.rules[1].clients &&
           prefix_eq(q.rules[1].clients->ranges[0], range);
}

static void dnat_rules(void **state)
{
    (void)state;
    assert_true(takes_dnat(IPPROTO_UDP, v4, (struct handover_target){.v4 = v4}));
    assert_true(takes_clients(prefix_of(v4, 24), v4));
    assert_false(takes_clients((struct prefix){v4, 33}, v4));
    assert_false(takes_clients((struct prefix){.addr.family = IP_V6}, v4));
    assert_false(takes_clients(prefix_of(v4, 24), (struct ip){.family = IP_V6}));
    assert_false(takes_dnat(IPPROTO_SCTP, v4, (struct handover_target){.v4 = v4}));
    assert_false(takes_dnat(IPPROTO_ICMP, v4, (struct handover_target){.v4 = v4}));
    assert_false(takes_dnat(IPPROTO_UDP, (struct ip){0}, (struct handover_target){.v4 = v4}));
    assert_false(takes_dnat(IPPROTO_UDP, v4, (struct handover_target){.v6 = v4}));
}

static bool takes_return(uint32_t ifindex, uint8_t prefix_len, size_t used_count, size_t family)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct return_wish q = {0};
    const struct prefix addresses = {v4, prefix_len};

    q.ways[family][1] = (struct return_way){ifindex, true, &v4, 1, used_count, &addresses, 1};
    return_request_write(&w, &q);
    return return_request_read(&q, rd_from(w.start, w.len), a);
}

static void return_routes(void **state)
{
    (void)state;
    assert_true(takes_return(2, 24, 1, 0));
    assert_false(takes_return(UINT32_MAX, 24, 1, 0));
    assert_false(takes_return(2, 24, 0, 0));
    assert_false(takes_return(2, 24, 2, 0));
    assert_false(takes_return(2, 24, 1, 1));
    assert_false(takes_return(2, 33, 1, 0));
    assert_false(takes_return(2, 16, 1, 0)); /* it has host bits */
}

static void a_count_cannot_exceed_its_request(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct ip *ips;
    size_t count;

    (void)state;
    assert_true(ips_request_read(&ips, &count, rd_from("\0\0\0\1\4abcd", 9), a));
    assert_false(ips_request_read(&ips, &count, rd_from("\xff\xff\xff\xff\4abcd", 9), a));
    assert_int_equal(count, 0);
}

static void the_last_byte_of_a_flow_has_fins_use_and_result(void **state)
{
    struct handoff_flow f = handoff_flow_of((struct flow_end){v4, 1}, (struct flow_end){v4, 2});
    uint8_t bytes[HANDOFF_FLOW_MIN];
    struct wr w = wr_to(bytes, sizeof(bytes));
    struct rd r;

    (void)state;
    f.fins = FIN_OF_POD;
    f.is_unused = true;
    f.result = HANDOFF_CLOSED;
    handoff_flow_write(&w, &f);
    assert_int_equal(bytes[w.len - 1], 0x80 | 0x20 | 20);
    r = rd_from(bytes, w.len);
    f = handoff_flow_read(&r);
    assert_true(f.fins == FIN_OF_POD && f.is_unused && f.result == HANDOFF_CLOSED);
    bytes[w.len - 1] = HANDOFF_RESULTS;
    r = rd_from(bytes, w.len);
    (void)handoff_flow_read(&r);
    assert_true(r.bad);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_of_the_address_table),
        cmocka_unit_test(rounds),
        cmocka_unit_test(dnat_rules),
        cmocka_unit_test(return_routes),
        cmocka_unit_test(a_count_cannot_exceed_its_request),
        cmocka_unit_test(the_last_byte_of_a_flow_has_fins_use_and_result),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
