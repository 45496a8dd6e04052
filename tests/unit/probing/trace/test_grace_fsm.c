/* SPDX-License-Identifier: Apache-2.0 */
/* For how long, and for which refusals, unready endpoints are excused. */
#include "trace/path_excuse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { OAK, ELM, FIR, PODS };

static struct grace *grace;
static bool publishes;
static struct path_evidence e;
static struct capture_summary *const oak = &e.nodes[0].summary;

static struct mono at(int64_t seconds)
{
    return (struct mono){(1 + seconds) * NS_PER_SEC};
}

static struct ip pod(uint32_t i)
{
    return ip_v4(0xc6120001 + i);
}

/* A letter for the Pod on each node: h is healthy, u is unready, t terminates, and n is an
 * unready successor with the same IP. */
static bool put(const char *states, bool is_local, int64_t seconds)
{
    const char *addresses[PODS] = {"198.18.0.1", "198.18.0.2", "198.18.0.3"};
    const char *const nodes[PODS] = {"oak", "elm", "fir"};
    struct endpoint endpoints[PODS] = {0};
    struct object slice = {.slice = {.address_type = "IPv4",
                                     .endpoints = endpoints,
                                     .endpoint_count = strlen(states)}};
    struct object *items[] = {&slice};

    for (size_t i = 0; i < PODS && states[i] != '\0'; i++) {
        endpoints[i].node = nodes[i];
        endpoints[i].addresses = (struct string_list){&addresses[i], 1};
        endpoints[i].conditions.serving = strchr("un", states[i]) != NULL ? TRI_FALSE : TRI_TRUE;
        endpoints[i].uid = states[i] == 'n' ? "second" : "first";
        endpoints[i].conditions.terminating = states[i] == 't' ? TRI_TRUE : TRI_FALSE;
    }
    return grace_update(&grace,
                        &(struct grace_endpoints){{(void *)items, 1}, is_local, false, publishes},
                        at(seconds));
}

static int tear_down(void **state)
{
    (void)state;
    free(TAKE(grace));
    publishes = false;
    return 0;
}

static void each_endpoint_has_its_own_time(void **state)
{
    (void)state;
    assert_false(put("hh", false, 0));
    assert_null(grace);
    assert_true(put("hu", false, 0));
    assert_false(put("hu", false, 100));
    assert_true(put("hut", false, 300));
    assert_false(grace_has_endpoint(grace, pod(OAK), at(300)));
    assert_true(grace_has_endpoint(grace, pod(ELM), at(599)));
    assert_false(grace_has_endpoint(grace, pod(ELM), at(600)));
    assert_true(grace_is_running(grace, at(899)));
    assert_false(grace_is_running(grace, at(900)));
}

static void new_pods_do_not_prolong_an_outage(void **state)
{
    (void)state;
    (void)put("u", false, 0);
    (void)put("uu", false, 500);
    assert_true(grace_is_running(grace, at(599)));
    assert_false(grace_is_running(grace, at(600)));
    (void)put("hu", false, 700);
    assert_true(grace_is_running(grace, at(700)));
}

static void a_hop_test_may_end_after_the_start(void **state)
{
    (void)state;
    (void)put("u", false, 0);
    assert_true(put("h", false, 20));
    assert_false(grace_is_running(grace, at(20)));
    assert_true(grace_has_endpoint(grace, pod(OAK), at(29)));
    assert_false(grace_has_endpoint(grace, pod(OAK), at(30)));
    assert_false(put("h", false, 30));
    assert_null(grace);
}

static void a_pod_that_has_served_is_not_starting(void **state)
{
    /* The states of one Pod in turn, with - for none, and whether it is excused in the end. */
    static const struct {
        const char *history;
        bool is_excused;
    } rows[] = {{"hu", false},   {"hhhu", false}, {"uhu", false}, {"huuu", false},
                {"huhu", false}, {"uu", true},    {"ht", true},   {"hut", true},
                {"hn", true},    {"hun", true},   {"htn", true},  {"h-u", true}};

    (void)state;
    publishes = true;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(rows); i++) {
        const char *history = rows[i / 2].history;
        const bool is_excused = rows[i / 2].is_excused;
        int64_t now = 0;

        free(TAKE(grace));
        for (const char *c = history; *c != '\0'; c++) {
            now += i % 2 == 0 ? 1 : 60;
            (void)put(*c == '-' ? "" : (char[]){*c, '\0'}, false, now);
            assert_int_equal(grace_has_new_failure(grace),
                             c > history && c[-1] == 'h' && *c == 'u');
        }
        if (grace_is_running(grace, at(now)) != is_excused ||
            grace_has_endpoint(grace, pod(OAK), at(now)) != is_excused ||
            grace_has_expired(grace, NULL, at(now)) == is_excused)
            fail_msg("%s", history);
    }
}

static void save(void *arg, uint32_t failed)
{
    assert_int_equal(*(uint32_t *)arg, 0);
    *(uint32_t *)arg = failed;
}

static bool is_saved(void *arg, uint32_t failed)
{
    return *(uint32_t *)arg == failed;
}

static void a_failure_outlasts_the_process(void **state)
{
    uint32_t saved = 0;

    (void)state;
    publishes = true;
    (void)put("huh", false, 0);
    (void)put("uuh", false, 1);
    grace_each_failed(grace, save, &saved);
    free(TAKE(grace));
    (void)put("nuh", false, 2);
    assert_false(grace_recall(grace, is_saved, &saved));
    free(TAKE(grace));
    (void)put("uuh", false, 2);
    assert_true(grace_recall(grace, is_saved, &saved));
    assert_false(put("uuh", false, 3));
    assert_false(grace_has_endpoint(grace, pod(OAK), at(3)));
    assert_true(grace_has_endpoint(grace, pod(ELM), at(3)));
    assert_false(grace_has_endpoint(grace, pod(FIR), at(3)));
}

/* Oak announces the IP, and 20 probes go to each Pod. */
static void probes(enum fate of_oak, enum fate of_elm, enum fate of_fir)
{
    const enum fate fates[PODS] = {of_oak, of_elm, of_fir};

    memset(&e, 0, sizeof(e));
    e.target = (struct capture_target){.ip = ip_v4(0xc00002f0), .ports = {80}, .port_count = 1};
    e.nodes[e.node_count++] = (struct node_evidence){.name = "oak", .has_summary = true};
    for (uint32_t i = 0; i < PODS; i++) {
        const bool passes = fates[i] == FATE_PASSED;

        oak->probes[fates[i]] += 20;
        *(passes ? &e.front.passed : &e.front.failed) += 20;
        e.front.refused +=
            fates[i] == FATE_ENDPOINT_REFUSED || fates[i] == FATE_NODE_REFUSED ? 20 : 0;
        if (passes || fate_is_at_endpoint(fates[i]))
            oak->endpoints[oak->endpoint_count++] =
                (struct endpoint_tally){pod(i), 80, 20, passes ? 20 : 0};
    }
    oak->endpoints_seen = (uint16_t)oak->endpoint_count;
}

static void expect(int64_t seconds, enum cause cause, const char *words)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct finding f;

    path_excuse(&e, grace, at(seconds));
    f = path_judge(&e, a).finding;
    if (f.cause != cause || strstr(f.text, words) == NULL)
        fail_msg("%s: %s", cause_name(f.cause), f.text);
}

static void a_pod_explains_only_its_own_refusals(void **state)
{
    (void)state;
    (void)put("uhh", false, 0);
    probes(FATE_ENDPOINT_REFUSED, FATE_PASSED, FATE_PASSED);
    expect(1, CAUSE_STARTING, "20 of 60");
    probes(FATE_ENDPOINT_REFUSED, FATE_PASSED, FATE_PASSED);
    expect(600, CAUSE_DEGRADED, "refused by endpoint 198.18.0.1:80. " PATH_UNREADY_ADVICE);
    probes(FATE_ENDPOINT_REFUSED, FATE_ENDPOINT_REFUSED, FATE_PASSED);
    expect(600, CAUSE_DEGRADED, "198.18.0.2:80. Check that the application listens");
    probes(FATE_ENDPOINT_SILENT, FATE_PASSED, FATE_PASSED);
    expect(1, CAUSE_DEGRADED, "no reply from endpoint 198.18.0.1");
    probes(FATE_ENDPOINT_REFUSED, FATE_ENDPOINT_REFUSED, FATE_PASSED);
    expect(1, CAUSE_DEGRADED, "refused by endpoint 198.18.0.2");
    probes(FATE_ENDPOINT_REFUSED, FATE_DROPPED, FATE_DROPPED);
    expect(1, CAUSE_SILENT, "does not forward them");
}

static void a_pod_in_the_host_network_is_not_a_firewall(void **state)
{
    (void)state;
    (void)put("uhh", false, 0);
    probes(FATE_NODE_REFUSED, FATE_PASSED, FATE_PASSED);
    expect(1, CAUSE_STARTING, "20 of 60");
    probes(FATE_NODE_REFUSED, FATE_NODE_REFUSED, FATE_NODE_REFUSED);
    expect(1, CAUSE_REFUSED, "itself refuses");
    (void)put("uhh", true, 0);
    probes(FATE_NODE_REFUSED, FATE_NODE_REFUSED, FATE_NODE_REFUSED);
    expect(1, CAUSE_STARTING, "60 of 60");
}

static void a_balanced_connection_may_reach_a_starting_pod(void **state)
{
    (void)state;
    (void)put("huh", true, 0);
    for (unsigned refused = 0; refused <= 20; refused += 20) {
        probes(FATE_PASSED, FATE_UNTRANSLATED, FATE_PASSED);
        e.targets[e.target_count++].name = "elm";
        e.front.refused = refused;
        expect(1, refused > 0 ? CAUSE_STARTING : CAUSE_DEGRADED, "20 of 60");
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_endpoint_has_its_own_time),
        TEST(new_pods_do_not_prolong_an_outage),
        TEST(a_pod_that_has_served_is_not_starting),
        TEST(a_failure_outlasts_the_process),
        TEST(a_hop_test_may_end_after_the_start),
        TEST(a_pod_explains_only_its_own_refusals),
        TEST(a_pod_in_the_host_network_is_not_a_firewall),
        TEST(a_balanced_connection_may_reach_a_starting_pod),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
