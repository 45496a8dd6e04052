/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/path_verdict.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct path_evidence e;
static struct capture_summary *const oak = &e.nodes[0].summary;

/* Oak announces the IP by Layer 2, and has captured all 64 probes. */
static void probes(uint16_t failed, enum fate fate)
{
    memset(&e, 0, sizeof(e));
    e.target = (struct capture_target){.ip = ip_v4(0xc00002f0), .ports = {80}, .port_count = 1};
    e.front = (struct probe_tally){.passed = 64u - failed, .failed = failed};
    e.nodes[e.node_count++] = (struct node_evidence){.name = "oak", .has_summary = true};
    oak->probes[fate] = failed;
    oak->probes[FATE_PASSED] = (uint16_t)(64 - failed);
}

static void clients(uint16_t passed, uint16_t failed, uint16_t of_one)
{
    oak->clients[FATE_PASSED] = passed;
    oak->clients[FATE_DROPPED] = failed;
    oak->client = ip_v4(0xc6336401);
    oak->client_failures = of_one;
}

static void expect(enum cause cause, const char *words)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct finding f = path_judge(&e, a).finding;

    if (f.cause != cause || strstr(f.text, words) == NULL)
        fail_msg("%s: %s", cause_name(f.cause), f.text);
}

static void one_lost_probe_only_keeps_a_service_degraded(void **state)
{
    (void)state;
    probes(1, FATE_ENDPOINT_SILENT);
    expect(CAUSE_ACCEPTED, "63 of 64");
    e.was_degraded = true;
    expect(CAUSE_DEGRADED, "1 of 64");
    probes(2, FATE_ENDPOINT_SILENT);
    expect(CAUSE_DEGRADED, "gets no reply");
    oak->has_dsr = true;
    expect(CAUSE_ACCEPTED, "62 of 62");
}

static void dropped_probes_need_more_evidence(void **state)
{
    (void)state;
    probes(64, FATE_DROPPED);
    expect(CAUSE_NOT_PROBED, "Node oak receives");
    clients(3, 0, 0);
    expect(CAUSE_NEVER_ANSWERED, "3 of 3 client connections succeeded");
    clients(0, 3, 3);
    expect(CAUSE_SILENT, "Node oak receives");
    clients(0, 0, 0);
    oak->cannot_forward = true;
    expect(CAUSE_NOT_PROBED, "net.ipv4.ip_forward is 0");
    probes(64, FATE_UNTRANSLATED);
    expect(CAUSE_SILENT, "kube-proxy");
}

static void only_the_policy_local_lets_a_pod_tell_probes_from_clients(void **state)
{
    (void)state;
    probes(64, FATE_ENDPOINT_SILENT);
    expect(CAUSE_SILENT, "gets no reply");
    e.target.keeps_source = true;
    expect(CAUSE_NOT_PROBED, "gets no reply");
}

static void a_balancing_node_is_not_blamed_for_the_pods_of_others(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct finding f;

    (void)state;
    probes(20, FATE_UNTRANSLATED);
    e.targets[e.target_count++].name = "elm";
    e.targets[e.target_count++].name = "fir";
    oak->has_dsr = e.target.keeps_source = true;
    expect(CAUSE_DEGRADED, "not accepted by elm, fir");
    e.targets[0].direct = (struct probe_tally){.passed = 1, .failed = 1};
    expect(CAUSE_DEGRADED, "not accepted by elm.");
    e.targets[1].direct.failed = 2;
    expect(CAUSE_DEGRADED, "not accepted by fir.");
    f = path_judge(&e, a).finding;
    for (size_t i = 0; i < f.edge_count; i++)
        assert_int_equal(f.edges[i].passed, 64);
    probes(64, FATE_UNTRANSLATED); /* a NetworkPolicy may block only the probes */
    e.targets[e.target_count++].name = "elm";
    expect(CAUSE_NOT_PROBED, "not accepted by elm");
    probes(0, FATE_UNTRANSLATED);
    e.targets[e.target_count++] = (struct target_evidence){.name = "elm", .is_known_to_fail = true};
    expect(CAUSE_DEGRADED, "not accepted by elm;");
}

static void a_second_link_is_named_only_on_evidence(void **state)
{
    (void)state;
    probes(0, FATE_DROPPED);
    clients(0, 5, 5);
    expect(CAUSE_DEGRADED, "a firewall rule or a NetworkPolicy on that node");
    oak->is_filtered = true;
    expect(CAUSE_DEGRADED, "because rp_filter is 1");
    oak->clients[FATE_DROPPED] = 0;
    oak->clients[FATE_REPLY_LOST] = 5;
    expect(CAUSE_SILENT, "but do not reach the client");
    oak->is_asymmetric = true;
    expect(CAUSE_SILENT, "steellb.io/gateway");
}

static void two_interfaces_in_one_subnet(void **state)
{
    (void)state;
    probes(64, FATE_DROPPED);
    expect(CAUSE_NOT_PROBED, "Check that the firewall of that node");
    oak->filters_probes = true;
    expect(CAUSE_NOT_PROBED, "rp_filter drops them, and a firewall may also do so");
    expect(CAUSE_NOT_PROBED, "INTERFACE.rp_filter=2 for each interface");
    clients(0, 5, 5);
    expect(CAUSE_SILENT, "rp_filter drops them, and a firewall may also do so");
    oak->is_filtered = true;
    expect(CAUSE_SILENT, "If two interfaces are in that subnet, set it for both");
    probes(32, FATE_DROPPED); /* the filter would drop all of them */
    expect(CAUSE_DEGRADED, "does not forward all of them");
}

static void stray_clients_are_no_outage(void **state)
{
    (void)state;
    probes(0, FATE_DROPPED);
    clients(0, 50, 1); /* forged source IPs */
    expect(CAUSE_ACCEPTED, "");
    clients(90, 10, 10);
    expect(CAUSE_ACCEPTED, "");
    clients(0, 1, 2); /* a scanner */
    expect(CAUSE_ACCEPTED, "");
    clients(0, 5, 5); /* a banned client must not raise the critical alert */
    expect(CAUSE_DEGRADED, "5 of 5");
    clients(10, 10, 10);
    expect(CAUSE_DEGRADED, "from 198.51.100.1");
    e.is_restricted = true;
    expect(CAUSE_ACCEPTED, "");
}

static void loss_before_the_node_needs_a_complete_capture(void **state)
{
    (void)state;
    probes(20, FATE_DROPPED);
    oak->probes[FATE_DROPPED] = 0;
    expect(CAUSE_DEGRADED, "lost before they reach node oak");
    e.nodes[e.node_count++].name = "elm";
    expect(CAUSE_DEGRADED, "both the network and node elm");
    e.nodes[0] = (struct node_evidence){.name = "oak"};
    expect(CAUSE_NEVER_ANSWERED, "20 of 64 test connections");
    e.target.prober = ip_v4(0xc0000201);
    e.front = (struct probe_tally){0}; /* the ARP requests were lost too */
    clients(4, 0, 0);
    expect(CAUSE_NOT_PROBED, "");
}

static void a_node_without_a_session_is_no_next_hop(void **state)
{
    (void)state;
    probes(0, FATE_DROPPED);
    e.is_bgp = oak->is_next_hop = true;
    e.nodes[e.node_count++] = (struct node_evidence){.name = "elm",
                                                     .direct.failed = 16,
                                                     .has_summary = true,
                                                     .summary.probes[FATE_DROPPED] = 16};
    expect(CAUSE_ACCEPTED, "");
    e.nodes[1].summary.is_next_hop = true;
    expect(CAUSE_DEGRADED, "Node elm receives");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_lost_probe_only_keeps_a_service_degraded),
        cmocka_unit_test(dropped_probes_need_more_evidence),
        cmocka_unit_test(only_the_policy_local_lets_a_pod_tell_probes_from_clients),
        cmocka_unit_test(a_balancing_node_is_not_blamed_for_the_pods_of_others),
        cmocka_unit_test(a_second_link_is_named_only_on_evidence),
        cmocka_unit_test(two_interfaces_in_one_subnet),
        cmocka_unit_test(stray_clients_are_no_outage),
        cmocka_unit_test(loss_before_the_node_needs_a_complete_capture),
        cmocka_unit_test(a_node_without_a_session_is_no_next_hop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
