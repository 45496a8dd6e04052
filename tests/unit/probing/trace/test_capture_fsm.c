/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/capture_fsm.h"

#include "model/finding.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { VIP = 1, CLIENT, NODE, POD, ISN = 0x700, REPLY_ISN = 5000 };

static struct ip host(unsigned n)
{
    return ip_v4(0xc0000200 + n);
}

static struct segment segment_of(char letter, bool is_probe)
{
    static const struct {
        char letter;
        unsigned from, to;
        uint8_t flags;
        uint32_t sequence, acknowledged, len, ifindex;
        bool is_outgoing;
    } all[] = {
        {'S', CLIENT, VIP, SEGMENT_SYN, ISN, 0, 0, 1, false},
        {'O', NODE, VIP, SEGMENT_SYN, 1, 0, 0, 1, false}, /* another client connects */
        {'o', NODE, VIP, SEGMENT_ACK, 2, 0, 0, 1, false},
        {'E', CLIENT, VIP, SEGMENT_SYN, 9, 0, 0, 1, false},   /* an earlier connection */
        {'B', CLIENT, VIP, SEGMENT_SYN, ISN, 0, 0, 9, false}, /* the copy on a bond */
        {'f', NODE, POD, SEGMENT_SYN, ISN, 0, 0, 2, true},    /* forwarded */
        {'k', CLIENT, POD, SEGMENT_SYN, ISN, 0, 0, 2, true},  /* with its source IP kept */
        {'u', CLIENT, VIP, SEGMENT_SYN, ISN, 0, 0, 1, true},  /* untranslated */
        {'p', POD, NODE, SEGMENT_SYN | SEGMENT_ACK, REPLY_ISN, ISN + 1, 0, 2, false},
        {'s', VIP, CLIENT, SEGMENT_SYN | SEGMENT_ACK, REPLY_ISN, ISN + 1, 0, 1, true},
        {'b', VIP, CLIENT, SEGMENT_SYN | SEGMENT_ACK, REPLY_ISN, ISN + 1, 0, 9, true},
        {'r', VIP, CLIENT, SEGMENT_RST | SEGMENT_ACK, 0, ISN + 1, 0, 1, true},
        {'R', CLIENT, VIP, SEGMENT_RST, ISN + 1, 0, 0, 1, false},
        {'A', CLIENT, VIP, SEGMENT_ACK, ISN + 1, REPLY_ISN + 1, 0, 1, false},
        {'G', CLIENT, VIP, SEGMENT_ACK, ISN + 1, REPLY_ISN + 1, 20, 1, false}, /* GET */
        {'D', CLIENT, VIP, SEGMENT_ACK, ISN + 1, REPLY_ISN + 1, 20, 1, false}, /* other data */
        {'d', VIP, CLIENT, SEGMENT_ACK, REPLY_ISN + 1, ISN + 21, 1400, 1, true},
        {'K', CLIENT, VIP, SEGMENT_ACK, ISN + 21, REPLY_ISN + 1401, 0, 1, false},
        {'F', CLIENT, VIP, SEGMENT_FIN | SEGMENT_ACK, ISN + 21, REPLY_ISN + 1, 0, 1, false},
    };
    size_t i = 0;

    while (all[i].letter != letter)
        i++;
    return (struct segment){.from = host(all[i].from),
                            .to = host(all[i].to),
                            .from_port = (uint16_t)all[i].from,
                            .to_port = (uint16_t)all[i].to,
                            .sequence = all[i].sequence,
                            .acknowledged = all[i].acknowledged,
                            .payload_len = all[i].len,
                            .flags = all[i].flags,
                            .has_options = !is_probe,
                            .is_request = letter == 'G',
                            .ifindex = all[i].ifindex,
                            .is_outgoing = all[i].is_outgoing};
}

static struct capture_fsm *play(const char *letters, bool is_probe, uint8_t burst)
{
    struct capture_fsm *c = capture_fsm_new(&(struct capture_target){
        .ip = host(VIP), .prober = host(CLIENT), .burst = burst, .ports = {VIP}, .port_count = 1});

    if (*letters == '!')
        capture_fsm_overflow(c);
    for (letters += *letters == '!'; *letters != '\0'; letters++) {
        const struct segment s = segment_of(*letters, is_probe);

        capture_fsm_see(c, &s, (struct mono){NS_PER_SEC});
    }
    return c;
}

static struct capture_summary summary_of(struct capture_fsm *c, int seconds)
{
    struct capture_summary s = capture_fsm_summary(c, (struct mono){(1 + seconds) * NS_PER_SEC});

    free(c);
    return s;
}

static void fates_of_clients(void **state)
{
    static const struct {
        const char *letters;
        enum fate fate;
    } cases[] = {
        {"SfpsA", FATE_PASSED},         {"SBfpsA", FATE_PASSED},     {"SkAGF", FATE_PASSED},
        {"SfpsAGdF", FATE_PASSED},      {"SfpsADF", FATE_PASSED},    {"SfpsAGdddK", FATE_PASSED},
        {"SfpsAG", FATE_UNKNOWN},       {"SfRS", FATE_UNKNOWN},      {"SfpssOo", FATE_UNKNOWN},
        {"SfpsSOo", FATE_REPLY_LOST},   {"S", FATE_DROPPED},         {"SSfpsA", FATE_DROPPED},
        {"Su", FATE_UNTRANSLATED},      {"Sr", FATE_NODE_REFUSED},   {"Sf", FATE_ENDPOINT_SILENT},
        {"Sfr", FATE_ENDPOINT_REFUSED}, {"Sfp", FATE_REPLY_DROPPED}, {"Sfps", FATE_REPLY_LOST},
        {"SfpsAGddd", FATE_STALLED},    {"SfpsADDD", FATE_STALLED},  {"SfpsAF", FATE_STALLED},
        {"SfpsAGF", FATE_NO_RESPONSE},  {"!Sfps", FATE_PASSED},      {"!Sk", FATE_UNKNOWN},
        {"!Sfpss", FATE_REPLY_LOST},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        if (summary_of(play(cases[i].letters, false, 7), 2).clients[cases[i].fate] != 1)
            fail_msg("%s", cases[i].letters);
    }
}

static void a_young_connection_extends_the_capture(void **state)
{
    struct capture_fsm *waiting = play("Sf", false, 7), *done = play("SfpsAGd", false, 7);

    (void)state;
    assert_true(capture_fsm_needs_time(waiting, (struct mono){2 * NS_PER_SEC}));
    assert_false(capture_fsm_needs_time(done, (struct mono){2 * NS_PER_SEC}));
    assert_int_equal(summary_of(waiting, 1).clients[FATE_UNKNOWN], 1);
    free(done);
}

static void replies_on_another_link(void **state)
{
    (void)state;
    assert_true(summary_of(play("SfpbSb", false, 0), 2).is_asymmetric);
    assert_false(summary_of(play("SfpsSs", false, 0), 2).is_asymmetric);
    assert_false(summary_of(play("SBfpbsSBbs", false, 0), 2).is_asymmetric);
    assert_int_equal(summary_of(play("SBSB", false, 0), 2).client_link, 9);
    /* These clients give up before they retransmit. */
    assert_int_equal(summary_of(play("S", false, 0), 2).client_link, 1);
    assert_false(summary_of(play("Sfps", false, 0), 2).is_asymmetric);
    /* The first connection gets no reply at all. */
    assert_true(summary_of(play("ESfpb", false, 0), 2).is_asymmetric);
    assert_false(summary_of(play("ESfps", false, 0), 2).is_asymmetric);
}

static void probes_and_direct_server_return(void **state)
{
    struct capture_summary s = summary_of(play("Sf", true, 7), 0);

    (void)state;
    assert_true(s.probes[FATE_ENDPOINT_SILENT] == 1 && s.endpoint_count == 1);
    assert_true(ip_eq(s.endpoints[0].ip, host(POD)) && s.endpoints[0].passed == 0);
    assert_int_equal(summary_of(play("Sf", true, 8), 0).endpoints_seen, 0); /* another test */
    assert_int_equal(summary_of(play("Sk", true, 7), 0).probes[FATE_UNKNOWN], 1);
    assert_true(summary_of(play("SkR", true, 7), 0).has_dsr);
    assert_false(summary_of(play("SfpsR", true, 7), 0).has_dsr);
}

/* Counts the clients whose SYN the node does not forward. */
static unsigned dropped(bool is_requested, uint8_t ttl, const char *others)
{
    struct capture_fsm *c = capture_fsm_new(&(struct capture_target){
        .ip = host(VIP), .ports = {VIP}, .port_count = 1, .is_requested = is_requested});
    struct segment syn = segment_of('S', false);
    struct capture_summary s;
    unsigned count = 0;

    syn.ttl = ttl;
    for (int i = 0; i < 2; i++) /* a client retransmits */
        capture_fsm_see(c, &syn, (struct mono){NS_PER_SEC});
    for (; *others != '\0'; others++) {
        const struct segment other = segment_of(*others, false);

        capture_fsm_see(c, &other, (struct mono){NS_PER_SEC});
    }
    s = summary_of(c, 5);
    for (size_t i = 0; i < sizeof(s.clients) / sizeof(*s.clients); i++)
        count += fate_is_failure((enum fate)i) ? s.clients[i] : 0;
    return count;
}

static void excluded_clients_count_only_on_request(void **state)
{
    (void)state;
    assert_int_equal(dropped(false, 63, ""), 1);
    assert_int_equal(dropped(false, 254, ""), 1);
    assert_int_equal(dropped(false, FINDING_OWN_TTL - 3, ""), 0);
    assert_int_equal(dropped(true, FINDING_OWN_TTL - 3, ""), 1);
    assert_int_equal(dropped(false, 63, "Oo"), 0);
    assert_int_equal(dropped(true, 63, "Oo"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fates_of_clients),
        cmocka_unit_test(replies_on_another_link),
        cmocka_unit_test(a_young_connection_extends_the_capture),
        cmocka_unit_test(excluded_clients_count_only_on_request),
        cmocka_unit_test(probes_and_direct_server_return),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
