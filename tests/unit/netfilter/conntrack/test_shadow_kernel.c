/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of shadows and adoption, with the real conntrack. */
#include "conntrack_lab.h"

#include "conntrack/conntrack.h"
#include "tables/nft_rule.h"
#include "tables/relay_table.h"

#include <errno.h>

static void protect(void)
{
    lab_open_own();
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
}

static void thaw(void)
{
    (void)lab_request((struct handoff_request){.step = SHADOW_THAW}, NULL, 0);
}

static void adopt(void)
{
    protect();
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    thaw();
}

/* Whether the Pod's packets still go to the entry node. */
static bool is_unchanged(void)
{
    return lab_entry(lab.source, lab.pod).is_open &&
           lab_translates(lab.pod, lab.source, ACK, lab.pod, lab.source);
}

static bool is_adopted(struct handoff_flow f, struct flow_end seen_by_pod)
{
    return lab_translates(f.client, f.service, ACK, seen_by_pod, f.pod) &&
           lab_translates(f.pod, seen_by_pod, ACK, f.service, f.client);
}

static bool has_bypass(void)
{
    return flow_end_eq(lab_entry(lab.source, lab.pod).new_to, lab.client);
}

static bool has_long_timeout(struct flow_end from, struct flow_end to)
{
    return lab_entry(from, to).expires_s > conntrack_established_s() - 100;
}

static int reject_all(uint16_t type, int nth)
{
    (void)type;
    (void)nth;
    return ENOBUFS;
}

static int reject_changes(uint16_t type, int nth)
{
    return type == CHANGE ? reject_all(type, nth) : 0;
}

static int reject_transactions(uint16_t type, int nth)
{
    return type == TRANSACTION ? reject_all(type, nth) : 0;
}

/* --- the entry node --- */

static void a_listing_has_only_open_connections_to_our_ips(void **state)
{
    struct handoff_request q = {.step = SHADOW_LIST, .ips = {&lab.service.ip, 1, 1}};
    struct handoff_flow found[4];

    lab_begin(state);
    lab_open_at_entry();
    lab_open(lab.stranger, lab.pod, lab.stranger, lab.pod);
    assert_true(lab_passes(lab.stranger, lab.service, SYN));
    assert_int_equal(lab_request(q, found, 4), 1);
    assert_true(flow_end_eq(found[0].client, lab.client));
    assert_true(flow_end_eq(found[0].service, lab.service));
}

static void a_lookup_finds_the_pod_and_the_source_until_both_sides_have_closed(void **state)
{
    lab_begin(state);
    lab.flow = handoff_flow_of(lab.client, lab.service);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNTRACKED);
    lab_open_at_entry();
    lab_intercept(reject_changes);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_KERNEL);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_OK);
    assert_true(flow_end_eq(lab.reply.pod, lab.pod));
    assert_true(flow_end_eq(lab.reply.source, lab.source));
    lab_intercept(reject_all);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_KERNEL);
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_OK);
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, ACK));
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNTRACKED);
}

static void a_lookup_ignores_an_entry_in_the_other_direction(void **state)
{
    lab_begin(state);
    lab_open_own();
    lab.flow = handoff_flow_of(lab.pod, lab.source);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNTRACKED);
}

static void a_lookup_says_why_a_connection_cannot_be_protected(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    lab.has_zone = true;
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_MARKED);
    lab.has_zone = false;
    lab.is_offloaded = true;
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_MARKED);
    lab.is_offloaded = false;
    lab_mark(lab.client, lab.service, 4);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_MARKED);
    lab_flush();
    lab_open(lab.client, lab.service, lab.client, lab.pod);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_LOCAL_POD);
}

/* --- tags --- */

static void each_speaker_knows_its_own_tag(void **state)
{
    lab_begin(state);
    lab_open_own();
    for (int tag = 1; tag <= TCP_TAG_MAX; tag++) {
        lab.tag = (uint8_t)tag;
        assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
        assert_true(is_unchanged());
        assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_OK);
        for (int other = 1; other <= TCP_TAG_MAX; other++) {
            lab.tag = (uint8_t)other;
            assert_int_equal(lab_step(SHADOW_VERIFY),
                             other == tag ? HANDOFF_OK : HANDOFF_UNTRACKED);
        }
    }
    assert_false(lab_passes(lab.source, lab.pod, ACK | OUT_OF_WINDOW));
}

static void only_an_open_entry_that_leads_to_the_pod_gets_a_tag(void **state)
{
    lab_begin(state);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
    assert_true(lab_passes(lab.source, lab.pod, ACK)); /* conntrack picks it up, without a reply */
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
    lab_flush();
    lab_open(lab.source, lab.pod, lab.source, lab_end(lab.family, 6, lab.pod.port));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
    lab_flush();
    lab_open_at_entry(); /* its reply tuple has the same ends */
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
    lab_flush();
    lab_open_own();
    lab_intercept(reject_changes);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_KERNEL);
    assert_true(lab_passes(lab.source, lab.pod, RST));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
}

static void the_next_connection_with_the_same_ports_is_not_adopted(void **state)
{
    lab_begin(state);
    protect();
    assert_true(lab_passes(lab.source, lab.pod, RST));
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_UNTRACKED);
    lab_open_own();
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_UNTRACKED);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_UNTRACKED);
    assert_true(is_unchanged());
}

static void an_entry_in_a_flowtable_is_left_alone(void **state)
{
    lab_begin(state);
    protect();
    lab.is_offloaded = true;
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_MARKED);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_UNTRACKED);
    assert_true(is_unchanged());
}

/* --- adoption --- */

static void an_adopted_connection_works_on_both_paths(void **state)
{
    struct tcp_entry e;

    lab_begin(state);
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    lab_mark(lab.source, lab.pod, 4);
    lab_set_timeout(lab.source, lab.pod, 1000);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    e = lab_entry(lab.client, lab.service);
    assert_true(e.is_open && e.is_liberal);
    assert_int_equal(e.mark, 4);
    assert_int_equal(e.scales[0], CLIENT_SCALE);
    assert_int_equal(e.scales[1], POD_SCALE);
    assert_in_range(e.expires_s, 900, 1000);
    assert_true(is_adopted(lab.flow, lab.remapped));
    assert_true(lab_translates(lab.source, lab.pod, ACK | OUT_OF_WINDOW, lab.remapped, lab.pod));
    assert_true(has_long_timeout(lab.source, lab.pod));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_KNOWN);
}

/* Adds so many closed connections that the step freezes pairs of IPs. */
static void adopt_among_many(const struct handoff_flow *flows, size_t count,
                             struct handoff_flow *ret)
{
    static struct handoff_flow all[1000];

    for (size_t i = 0; i < ARRAY_SIZE(all); i++)
        all[i] = i < count ? flows[i] : lab_flow(lab.family, (uint16_t)(1000 + i));
    assert_int_equal(
        lab_request((struct handoff_request){SHADOW_ADOPT, all, ARRAY_SIZE(all), .tag = 1}, all,
                    ARRAY_SIZE(all)),
        ARRAY_SIZE(all));
    for (size_t i = 0; i < count; i++)
        ret[i] = all[i];
}

static void one_request_adopts_several_connections_of_both_families(void **state)
{
    struct handoff_flow flows[4], results[4];
    struct handoff_request q = {.step = SHADOW_TAG, .flows = flows, .count = 4, .tag = 1};

    lab_begin(state);
    for (uint16_t i = 0; i < 4; i++)
        flows[i] = lab_flow((i < 3) == (lab.family == IP_V4) ? IP_V4 : IP_V6, i);
    flows[1].pod = lab_end(lab.family, 6, lab.pod.port);
    flows[2].source = lab.stranger;
    for (size_t i = 0; i < 4; i++)
        lab_open(flows[i].source, flows[i].pod, flows[i].source, flows[i].pod);
    assert_int_equal(lab_request(q, results, 4), 4);
    for (size_t i = 0; i < 4; i++)
        flows[i].result = HANDOFF_OK;
    adopt_among_many(flows, 4, results);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(results[i].result, HANDOFF_OK);
        assert_true(is_adopted(flows[i], flows[i].source));
        flows[i].source.port += 100;
        assert_false(lab_passes(flows[i].source, flows[i].pod, SYN));
    }
}

static void a_newer_connection_of_the_client_stays(void **state)
{
    lab_begin(state);
    protect();
    lab_open(lab.client, lab.service, lab.stranger, lab.pod);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_UNTRACKED);
    assert_true(is_adopted(lab.flow, lab.stranger));
    assert_true(is_unchanged());
}

static void a_stray_entry_of_the_client_is_replaced(void **state)
{
    lab_begin(state);
    protect();
    assert_true(lab_passes(lab.client, lab.service, ACK));
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    assert_true(is_adopted(lab.flow, lab.source));
}

static int let_the_client_come_first(uint16_t type, int nth)
{
    if (type == DELETE && nth == 1)
        assert_true(lab_passes(lab.client, lab.service, ACK));
    return 0;
}

static void a_failed_adoption_restores_the_entry(void **state)
{
    lab_begin(state);
    protect();
    lab_intercept(let_the_client_come_first);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_KERNEL);
    assert_int_equal(lab.adoption_error, EEXIST);
    assert_true(is_unchanged());
    assert_false(has_bypass());
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK); /* it still has its tag */
}

static int expire_the_stray_entry(uint16_t type, int nth)
{
    const struct tcp_entry e = {.from = lab.client, .to = lab.service};

    if (type == DELETE && nth == 1)
        assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_delete, &e), 0);
    return 0;
}

static void a_harmless_error_does_not_fail_an_adoption(void **state)
{
    lab_begin(state);
    protect();
    assert_true(lab_passes(lab.client, lab.service, ACK));
    lab_intercept(expire_the_stray_entry);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    assert_true(is_adopted(lab.flow, lab.source));
    assert_true(has_bypass());
}

static void nothing_is_adopted_without_the_freeze(void **state)
{
    lab_begin(state);
    protect();
    lab_intercept(reject_transactions);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_KERNEL);
    assert_true(is_unchanged());
}

static void the_freeze_stops_new_entries_between_the_two_ips_until_the_thaw(void **state)
{
    lab_begin(state);
    protect();
    adopt_among_many(&lab.flow, 1, &lab.reply);
    assert_int_equal(lab.reply.result, HANDOFF_OK);
    assert_false(lab_passes(lab.remapped, lab.pod, SYN));
    assert_false(lab_passes(lab.pod, lab.remapped, ACK));
    assert_false(lab_passes_from_node(lab.pod, lab.remapped));
    assert_true(lab_passes(lab.stranger, lab.pod, SYN));
    thaw();
    assert_true(lab_passes(lab.remapped, lab.pod, SYN));
}

static void a_small_adoption_freezes_only_its_own_ports(void **state)
{
    lab_begin(state);
    protect();
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    lab_flush();
    assert_false(lab_passes(lab.source, lab.pod, SYN) || lab_passes(lab.pod, lab.source, ACK));
    assert_true(lab_passes(lab.remapped, lab.pod, SYN));
    thaw();
    assert_true(lab_passes(lab.source, lab.pod, SYN));
}

static void a_renewal_forgets_the_ack_that_would_hide_a_reset(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(is_adopted(lab.flow, lab.source));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_KNOWN);
    assert_true(lab_passes(lab.client, lab.service, RST | OUT_OF_WINDOW));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_CLOSED);
}

static void the_freeze_covers_the_ip_that_the_pod_sees_even_after_a_closed_connection(void **state)
{
    struct handoff_flow flows[2], results[2];

    lab_begin(state);
    lab_open(lab.source, lab.pod, lab.stranger, lab.pod);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
    flows[0] = lab_flow(lab.family, 1);
    flows[1] = lab.flow;
    adopt_among_many(flows, 2, results);
    assert_int_equal(results[1].result, HANDOFF_OK);
    lab_flush();
    assert_false(lab_passes(lab.pod, lab.stranger, ACK));
    assert_false(lab_passes(lab.pod, lab.source, ACK));
}

/* --- after an adoption --- */

static void a_renewal_keeps_an_established_entry(void **state)
{
    lab_begin(state);
    adopt();
    lab_set_timeout(lab.client, lab.service, 100);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_KNOWN);
    assert_true(has_long_timeout(lab.client, lab.service));
    assert_true(has_bypass());
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_KNOWN);
    assert_false(has_long_timeout(lab.client, lab.service));
}

static void an_entry_that_has_missed_the_clients_fin_ends_without_a_claim(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, ACK) && lab_passes(lab.source, lab.pod, ACK));
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_KNOWN);
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.source, lab.pod, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_KNOWN);
    assert_true(lab_entry(lab.client, lab.service).is_open);
    (void)lab_step(SHADOW_RETIRE);
    assert_false(lab_entry(lab.client, lab.service).is_open);
}

static void a_closed_entry_ends_once_it_is_silent(void **state)
{
    struct tcp_entry e;

    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    assert_true(lab_passes(lab.pod, lab.source, ACK));
    lab_set_timeout(lab.client, lab.service, 1000);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_CLOSED);
    assert_true(lab_entry(lab.client, lab.service).is_closed);
    lab_set_timeout(lab.client, lab.service, 100);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_CLOSED);
    assert_int_not_equal(tcp_entry_find(lab.nl, lab.client, lab.service, &e), 0);
}

static void a_half_closed_entry_stays_if_it_hears_the_client(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, ACK));
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_KNOWN);
    assert_true(lab_entry(lab.client, lab.service).is_open);
}

static void a_half_closed_entry_stays_if_it_has_been_idle(void **state)
{
    lab_begin(state);
    protect();
    assert_true(lab_passes(lab.source, lab.pod, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_KNOWN);
    assert_true(lab_entry(lab.client, lab.service).is_open);
}

static void a_reset_through_the_bypass_ends_the_entry(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.source, lab.pod, RST));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_CLOSED);
    assert_in_range(lab_entry(lab.client, lab.service).expires_s, 0, 10);
    assert_true(has_bypass());
}

static void the_bypass_outlasts_the_connection_until_it_retires(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.client, lab.service, RST));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_CLOSED);
    assert_true(has_bypass());
    assert_false(has_long_timeout(lab.client, lab.service));
    assert_true(has_long_timeout(lab.source, lab.pod));
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_CLOSED);
    assert_true(has_bypass());
    assert_in_range(lab_entry(lab.source, lab.pod).expires_s, 200, 240);
    assert_false(lab_entry(lab.client, lab.service).is_liberal);
}

static int reuse_the_port(uint16_t type, int nth)
{
    if (type == DELETE && nth == 1)
        lab_open_own();
    return 0;
}

static void a_renewal_spares_the_next_connection_with_the_same_source(void **state)
{
    lab_begin(state);
    adopt();
    assert_int_equal(tcp_entry_change(lab.nl, tcp_entry_write_delete,
                                      &(struct tcp_entry){.from = lab.client, .to = lab.service}),
                     0);
    lab_intercept(reuse_the_port);
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_CLOSED);
    assert_true(is_unchanged());
    assert_int_equal(lab_step(SHADOW_RETIRE), HANDOFF_UNTRACKED);
    assert_true(is_unchanged());
}

static void a_renewal_spares_the_clients_next_connection(void **state)
{
    lab_begin(state);
    lab_open(lab.client, lab.service, lab.stranger, lab.pod);
    lab_set_timeout(lab.client, lab.service, 100);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_UNTRACKED);
    lab.flow.source = lab.stranger;
    lab.flow.pod.port++;
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_UNTRACKED);
    assert_false(has_long_timeout(lab.client, lab.service));
}

static void the_bypass_of_another_client_proves_no_adoption(void **state)
{
    lab_begin(state);
    adopt();
    lab.flow.client.port++;
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNTRACKED);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_UNTRACKED);
    assert_true(has_bypass());
}

/* --- any node --- */

static bool holds_for(int64_t seconds)
{
    const struct mono deadline = mono_add(mono_now(), seconds * NS_PER_SEC);

    (void)lab_request((struct handoff_request){.step = SHADOW_HOLD, .deadline = deadline}, NULL, 0);
    return lab_has_elements("hold");
}

static void a_hold_always_ends_before_the_lease(void **state)
{
    lab_begin(state);
    lab_add_relay_table();
    assert_false(holds_for(-1));
    assert_false(holds_for(3600));
    assert_true(holds_for(10));
}

/* --- reused ports --- */

static void only_an_entry_with_the_tag_is_released(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_int_equal(lab_step(SHADOW_RELEASE), HANDOFF_NO_ANSWER);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_step(SHADOW_RELEASE), HANDOFF_OK);
    assert_int_equal(lab_count_entries(), 0);
}

static void a_strict_entry_was_never_adopted(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_UNTRACKED);
}

static void the_next_connection_through_the_same_entry_node_replaces_an_adopted_one(void **state)
{
    lab_begin(state);
    adopt();
    lab.flow.source = lab.remapped;
    lab_open(lab.remapped, lab.pod, lab.remapped, lab.pod);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
    assert_false(lab_entry(lab.client, lab.service).is_open);
    assert_int_equal(lab_step(SHADOW_ADOPT), HANDOFF_OK);
    lab.flow.source = lab.source;
    assert_int_equal(lab_step(SHADOW_GIVE_BACK), HANDOFF_CLOSED);
    assert_true(is_adopted(lab.flow, lab.remapped));
}

static void a_reused_source_port_ends_an_adoption_if_the_entry_node_says_so(void **state)
{
    lab_begin(state);
    adopt();
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    lab.flow.fins = FINS_OF_BOTH;
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_UNTRACKED);
    assert_int_equal(lab_count_entries(), 1);
}

static void a_reused_source_port_ends_a_silent_adoption_after_the_pods_fin(void **state)
{
    lab_begin(state);
    adopt();
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_NO_BYPASS);
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_NO_BYPASS);
    assert_in_range(lab_entry(lab.client, lab.service).expires_s, 25, 30);
    assert_true(lab_translates(lab.client, lab.service, ACK, lab.source, lab.pod));
    assert_true(lab_entry(lab.client, lab.service).expires_s > 30);
    lab_set_timeout(lab.client, lab.service, 10);
    assert_int_equal(lab_step(SHADOW_RENEW), HANDOFF_NO_BYPASS);
    assert_in_range(lab_entry(lab.client, lab.service).expires_s, 1, 10);
}

/* A shorter timeout would look like silence, and the next renewal would delete the entry. */
static void a_reused_source_port_leaves_a_closed_adoption_its_timeout(void **state)
{
    lab_begin(state);
    adopt();
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    assert_true(lab_passes(lab.pod, lab.source, ACK));
    (void)lab_step(SHADOW_RENEW);
    assert_true(lab_entry(lab.client, lab.service).is_closed);
    assert_true(lab_entry(lab.client, lab.service).expires_s > 30);
}

static void the_same_client_on_the_same_source_port_ends_an_adoption(void **state)
{
    lab_begin(state);
    adopt();
    lab_open(lab.source, lab.pod, lab.remapped, lab.pod);
    assert_int_equal(lab_step(SHADOW_VERIFY), HANDOFF_UNTRACKED);
    assert_int_equal(lab_count_entries(), 2);
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_count_entries(), 1);
}

/* --- FINs --- */

static void an_adopted_entry_closes_with_the_fin_that_the_entry_node_has_seen(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_KNOWN);
    assert_int_equal(lab.reply.fins, FIN_OF_POD);
    lab.flow.fins = FIN_OF_CLIENT;
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_CLOSED);
    assert_true(lab_entry(lab.client, lab.service).is_closed);
}

static void only_a_liberal_entry_gets_the_fin_that_the_pods_node_has_seen(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    lab.flow.fins = FIN_OF_POD;
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_OK);
    assert_int_equal(lab.reply.fins, FIN_OF_CLIENT);
    assert_int_equal(lab_step(SHADOW_LOOSEN), HANDOFF_OK);
    (void)lab_step(SHADOW_REFRESH);
    assert_true(lab_entry(lab.client, lab.service).is_closed);
    lab_set_timeout(lab.client, lab.service, 100);
    assert_int_equal(lab_step(SHADOW_REFRESH), HANDOFF_UNTRACKED);
    assert_int_equal(lab_count_entries(), 0);
}

static int write_relay_table(void)
{
    static struct relay_table t;

    t = (struct relay_table){
        "labels",           lab.family,   LAB_LINK,    .addresses = &lab.service.ip,
        .address_count = 1, .hold_ms = 1, .mtu = 1500, .least_mtu = 1500};
    return relay_table_write(lab.nl, &t);
}

static void delete_table(struct nft_batch *b, const void *arg)
{
    (void)arg;
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

static void repeat_a_fin(struct flow_end from, struct flow_end to)
{
    lab_flush();
    lab_open_own();
    for (int i = 0; i < 2; i++)
        assert_true(lab_passes(from, to, FIN | ACK));
    assert_true(lab_passes(to, from, ACK));
}

static void a_retransmitted_fin_closes_only_one_side(void **state)
{
    lab_begin(state);
    assert_int_equal(write_relay_table(), 0);
    for (int i = 0; i < 2; i++) {
        const struct flow_end ends[] = {lab.source, lab.pod};

        repeat_a_fin(ends[i], ends[1 - i]);
        assert_true(lab_entry(lab.source, lab.pod).is_open);
        assert_true(lab_passes(ends[1 - i], ends[i], FIN | ACK));
        assert_true(lab_passes(ends[i], ends[1 - i], ACK));
        assert_true(lab_entry(lab.source, lab.pod).is_closed);
    }
    assert_int_equal(nft_change_table(lab.nl, "labels", nft_family(lab.family), delete_table, NULL),
                     0);
}

static int reject_labels(uint16_t type, int nth)
{
    return type == TRANSACTION && nth == 1 ? EOPNOTSUPP : 0;
}

static void a_kernel_without_labels_gets_a_table_without_them(void **state)
{
    lab_begin(state);
    lab_intercept(reject_labels);
    assert_int_equal(write_relay_table(), 0);
    lab_intercept(NULL);
    repeat_a_fin(lab.source, lab.pod);
    assert_true(lab_entry(lab.source, lab.pod).is_closed);
    assert_int_equal(nft_change_table(lab.nl, "labels", nft_family(lab.family), delete_table, NULL),
                     0);
}

static void a_half_closed_entry_stays_if_the_client_has_left_the_bypass(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.source, lab.pod, ACK));
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, ACK));
    (void)lab_step(SHADOW_RETIRE);
    assert_true(lab_entry(lab.client, lab.service).is_open);
}

static void an_entry_that_closes_as_it_retires_becomes_strict(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.source, lab.pod, FIN | ACK));
    (void)lab_step(SHADOW_RETIRE);
    assert_false(lab_entry(lab.client, lab.service).is_liberal);
}

static void spare(void *arg, const struct nlmsghdr *entry)
{
    (void)arg;
    (void)entry;
}

static void a_sweep_makes_a_closed_entry_strict_unless_its_last_fin_may_be_under_way(void **state)
{
    for (int is_told = 0; is_told < 2; is_told++) {
        lab_begin(state);
        adopt();
        assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
        if (is_told)
            lab.flow.fins = FIN_OF_CLIENT;
        else
            assert_true(lab_passes(lab.client, lab.service, FIN | ACK) &&
                        lab_passes(lab.pod, lab.source, ACK));
        assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_CLOSED);
        lab_set_timeout(lab.client, lab.service, 1000);
        assert_true(conntrack_delete_closed(&lab.service.ip, 1, spare, NULL) >= 0);
        assert_true(lab_entry(lab.client, lab.service).is_closed);
        assert_int_equal(lab_entry(lab.client, lab.service).is_liberal, is_told);
    }
}

static void a_sweep_leaves_a_reset_entry_its_source_port(void **state)
{
    for (int is_liberal = 0; is_liberal < 2; is_liberal++) {
        lab_begin(state);
        lab_open_at_entry();
        assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
        assert_int_equal(lab_step(is_liberal ? SHADOW_LOOSEN : SHADOW_LOOK_UP), HANDOFF_OK);
        assert_true(lab_passes(lab.client, lab.service, RST));
        lab_set_timeout(lab.client, lab.service, 6);
        assert_true(conntrack_delete_closed(&lab.service.ip, 1, spare, NULL) >= 0);
        assert_in_range(lab_entry(lab.client, lab.service).expires_s, 2, 6);
        assert_false(lab_entry(lab.client, lab.service).is_liberal);
    }
}

static void a_sweep_removes_a_reset_entry_that_is_not_masqueraded(void **state)
{
    lab_begin(state);
    lab_open(lab.client, lab.service, lab.client, lab.pod);
    assert_true(lab_passes(lab.client, lab.service, RST));
    lab_set_timeout(lab.client, lab.service, 6);
    assert_true(conntrack_delete_closed(&lab.service.ip, 1, spare, NULL) >= 0);
    assert_in_range(lab_entry(lab.client, lab.service).expires_s, 0, 1);
}

static void a_lookup_makes_a_closed_entry_strict(void **state)
{
    lab_begin(state);
    lab_open_at_entry();
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab_step(SHADOW_LOOSEN), HANDOFF_OK);
    assert_int_equal(lab_step(SHADOW_REFRESH), HANDOFF_OK);
    assert_true(lab_entry(lab.client, lab.service).is_liberal);
    assert_true(lab_passes(lab.client, lab.service, RST));
    assert_int_equal(lab_step(SHADOW_REFRESH), HANDOFF_UNTRACKED);
    assert_true(lab_entry(lab.client, lab.service).is_closed);
    assert_false(lab_entry(lab.client, lab.service).is_liberal);
}

static void a_closed_successor_proves_the_end_and_a_missing_entry_does_not(void **state)
{
    for (int is_successor = 0; is_successor < 2; is_successor++) {
        lab_begin(state);
        assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNTRACKED);
        assert_int_equal(lab.reply.fins, 0);
        lab_open_at_entry();
        if (!is_successor)
            assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
        assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
        assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
        assert_true(lab_passes(lab.client, lab.service, ACK));
        assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNTRACKED);
        assert_int_equal(lab.reply.fins, is_successor ? FINS_OF_BOTH : 0);
    }
}

static void a_connection_is_open_until_its_last_ack(void **state)
{
    lab_begin(state);
    adopt();
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_TAG), HANDOFF_KNOWN);
    assert_int_equal(lab.reply.fins, FINS_OF_BOTH);
    lab_flush();
    lab_open_at_entry();
    assert_true(lab_passes(lab.pod, lab.source, FIN | ACK));
    assert_true(lab_passes(lab.client, lab.service, FIN | ACK));
    assert_int_equal(lab_step(SHADOW_LOOK_UP), HANDOFF_UNCONFIRMED);
    assert_int_equal(lab.reply.fins, FINS_OF_BOTH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_listing_has_only_open_connections_to_our_ips),
        TEST(a_lookup_finds_the_pod_and_the_source_until_both_sides_have_closed),
        TEST(a_lookup_ignores_an_entry_in_the_other_direction),
        TEST(a_lookup_says_why_a_connection_cannot_be_protected),
        TEST(each_speaker_knows_its_own_tag),
        TEST(only_an_open_entry_that_leads_to_the_pod_gets_a_tag),
        TEST(the_next_connection_with_the_same_ports_is_not_adopted),
        TEST(an_entry_in_a_flowtable_is_left_alone),
        TEST(an_adopted_connection_works_on_both_paths),
        TEST(one_request_adopts_several_connections_of_both_families),
        TEST(a_newer_connection_of_the_client_stays),
        TEST(a_stray_entry_of_the_client_is_replaced),
        TEST(a_failed_adoption_restores_the_entry),
        TEST(a_harmless_error_does_not_fail_an_adoption),
        TEST(nothing_is_adopted_without_the_freeze),
        TEST(the_freeze_stops_new_entries_between_the_two_ips_until_the_thaw),
        TEST(a_small_adoption_freezes_only_its_own_ports),
        TEST(a_renewal_forgets_the_ack_that_would_hide_a_reset),
        TEST(the_freeze_covers_the_ip_that_the_pod_sees_even_after_a_closed_connection),
        TEST(a_renewal_keeps_an_established_entry),
        TEST(an_entry_that_has_missed_the_clients_fin_ends_without_a_claim),
        TEST(a_closed_entry_ends_once_it_is_silent),
        TEST(a_half_closed_entry_stays_if_it_hears_the_client),
        TEST(a_half_closed_entry_stays_if_it_has_been_idle),
        TEST(a_reset_through_the_bypass_ends_the_entry),
        TEST(the_bypass_outlasts_the_connection_until_it_retires),
        TEST(a_renewal_spares_the_next_connection_with_the_same_source),
        TEST(a_renewal_spares_the_clients_next_connection),
        TEST(the_bypass_of_another_client_proves_no_adoption),
        TEST(a_hold_always_ends_before_the_lease),
        TEST(only_an_entry_with_the_tag_is_released),
        TEST(a_strict_entry_was_never_adopted),
        TEST(the_next_connection_through_the_same_entry_node_replaces_an_adopted_one),
        TEST(a_reused_source_port_ends_an_adoption_if_the_entry_node_says_so),
        TEST(a_reused_source_port_ends_a_silent_adoption_after_the_pods_fin),
        TEST(a_reused_source_port_leaves_a_closed_adoption_its_timeout),
        TEST(the_same_client_on_the_same_source_port_ends_an_adoption),
        TEST(an_adopted_entry_closes_with_the_fin_that_the_entry_node_has_seen),
        TEST(only_a_liberal_entry_gets_the_fin_that_the_pods_node_has_seen),
        TEST(a_retransmitted_fin_closes_only_one_side),
        TEST(a_kernel_without_labels_gets_a_table_without_them),
        TEST(a_half_closed_entry_stays_if_the_client_has_left_the_bypass),
        TEST(an_entry_that_closes_as_it_retires_becomes_strict),
        TEST(a_sweep_makes_a_closed_entry_strict_unless_its_last_fin_may_be_under_way),
        TEST(a_sweep_leaves_a_reset_entry_its_source_port),
        TEST(a_sweep_removes_a_reset_entry_that_is_not_masqueraded),
        TEST(a_lookup_makes_a_closed_entry_strict),
        TEST(a_closed_successor_proves_the_end_and_a_missing_entry_does_not),
        TEST(a_connection_is_open_until_its_last_ack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
