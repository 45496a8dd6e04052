/* SPDX-License-Identifier: Apache-2.0 */
#include "model/earlier_report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

static void messages_are_split(void **state)
{
    static const struct {
        const char *message, *cause, *next;
    } cases[] = {
        {"oak is down", "Node elm reports: oak is down.",
         "Check kube-proxy, the firewalls of the nodes and the Pods."},
        {"192.0.2.1 port 80 refuses connections: see whether the Pods listen there",
         "Node elm reports: 192.0.2.1 port 80 refuses connections.",
         "See whether the Pods listen there."},
        {"It is lost. Its Pod is ready. Check this. If so, set that",
         "Node elm reports: It is lost. Its Pod is ready.", "Check this. If so, set that."},
        {"the keys differ: settings; give both the same",
         "Node elm reports: the keys differ: settings.", "Give both the same."},
    };
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct problem *p = earlier_report_split("elm", cases[i].message, a);

        assert_string_equal(p->cause, cases[i].cause);
        assert_string_equal(p->next, cases[i].next);
    }
}

static void check_facts(const char *text, struct arena *a)
{
    struct speaker_report r;

    assert_true(speaker_report_decode(&r, text, a));
    assert_true(r.has_kube_router);
    assert_int_equal(r.gateway_fault_count, 1);
    assert_string_equal(r.gateway_faults->advertisement, "dmz");
    assert_string_equal(ip_format(r.gateway_faults->gateway).s, "2001:db8::1");
    assert_string_equal(r.gateway_faults->remedy, "check it");
    assert_true(r.gateway_faults->is_failure);
    assert_int_equal(r.unprotected_count, 2);
    assert_string_equal(r.unprotected[0].pool, "dmz");
    assert_int_equal(r.unprotected[0].nodes.count, 2);
    assert_string_equal(r.unprotected[0].nodes.items[1], "fir");
    assert_int_equal(r.unprotected[0].more, 5);
    assert_int_equal(r.unprotected[1].nodes.count, 0);
    assert_int_equal(r.sessions_down->end.kind, SESSION_END_RECEIVED);
    assert_int_equal(r.sessions_down->end.code, 0x0602);
}

#define FAULTS                                                                                     \
    "\"gatewayFaults\":[\"dmz: it is silent, so node elm cannot use steellb.io/gateway 2001:db8::1; check it\"]"
#define UNPROTECTED "\"unprotected\":[\"dmz: ash, fir and 5 more\",\"public: \"]"

static void texts_become_keys_and_stay_for_earlier_readers(void **state)
{
    static const char earlier[] =
        "{" FAULTS "," UNPROTECTED ",\"forwarding\":\"kube-dummy-if\","
        "\"sessionsDown\":[{\"peer\":\"tor\",\"why\":\"peer sent 0x0602\"}]}";
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(xfreep) char *text = NULL;
    struct speaker_report r;

    (void)state;
    check_facts(earlier, a);
    assert_true(speaker_report_decode(&r, earlier, a));
    text = speaker_report_encode(&r);
    check_facts(text, a);
    assert_non_null(strstr(text, "\"format\":2"));
    assert_non_null(strstr(text, FAULTS));
    assert_non_null(strstr(text, UNPROTECTED));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_are_split),
        cmocka_unit_test(texts_become_keys_and_stay_for_earlier_readers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
