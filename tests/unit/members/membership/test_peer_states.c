/* SPDX-License-Identifier: Apache-2.0 */
/* What is remembered about nodes. The test stands in for the roster and the kernel probes. */
#include "membership/peer_states.h"

#include "base/mem.h"
#include "base/text.h"
#include "membership/kernel_probes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

struct kernel_probes {
    bool is_unused;
};

/* The nodes are named by the numbers from `first` to `end` - 1. */
struct roster {
    unsigned first, end;
    unsigned macs; /* the MAC addresses repeat after that many nodes */
    const char *obstacle;
    const char *watched; /* the node whose heartbeats this one gets */
};

static bool has(const struct roster *r, const char *name)
{
    unsigned long i = strtoul(name, NULL, 10);

    return i >= r->first && i < r->end;
}

void roster_each(const struct roster *r, void (*fn)(const struct roster_member *m, void *arg),
                 void *arg)
{
    for (unsigned i = r->first; i < r->end; i++) {
        CLEANUP(xfreep) char *name = xasprintf("%u", i);
        const struct member_meta meta = {
            .interfaces.report = {.mac_count = 1,
                                  .macs = {{(uint8_t)(i % r->macs >> 8), (uint8_t)(i % r->macs)}}}};

        fn(&(struct roster_member){.name = name, .meta = &meta}, arg);
    }
}

const struct roster_member *roster_find(const struct roster *r, const char *name)
{
    static const struct roster_member any;

    return has(r, name) ? &any : NULL;
}

bool roster_is_alive(const struct roster *r, const char *name)
{
    return has(r, name);
}

enum speaker_evidence roster_speaker(const struct roster *r, const char *name)
{
    return has(r, name) ? SPEAKER_HEARD : SPEAKER_LOST;
}

bool roster_heartbeats(const struct roster *r, const char *name, struct heartbeat_view *ret)
{
    *ret = (struct heartbeat_view){0};
    return r->watched != NULL && str_eq(name, r->watched);
}

const char *roster_obstacle(const struct roster *r)
{
    return r->obstacle;
}

void kernel_probes_send(struct kernel_probes *k, const char *node, struct endpoint to)
{
    (void)to;
    if (k == NULL)
        fail_msg("probes %s, which has left the cluster", node);
}

static void update(struct peer_states *s)
{
    (void)peer_states_update(s, (struct mono){NS_PER_SEC}, &SELF_HEALTH_INIT);
}

static const char *owner(const struct peer_states *s, unsigned mac)
{
    const struct known_node *n =
        peer_states_with_mac(s, (uint8_t[MAC_LEN]){(uint8_t)(mac >> 8), (uint8_t)mac});

    return n != NULL ? n->name : "";
}

static void the_last_nodes_that_gossip_has_forgotten_are_recognized(void **state)
{
    struct roster r = {.end = 300, .macs = 300};
    struct peer_states s = {.roster = &r};
    enum peer_state peer;

    (void)state;
    update(&s);
    r.first = r.end;
    for (unsigned i = 0; i < r.end; i++)
        update(&s);
    assert_string_equal(owner(&s, 43), "");
    assert_string_equal(owner(&s, 44), "44");
    assert_string_equal(owner(&s, 299), "299");
    assert_false(peer_states_find(&s, "299", &peer));
    assert_int_equal(s.dead, 0);
    peer_states_done(&s);
}

static void a_machine_returns_with_a_new_name(void **state)
{
    struct roster r = {.end = 1, .macs = 1};
    struct peer_states s = {.roster = &r};

    (void)state;
    update(&s);
    r.first = r.end++;
    update(&s);
    assert_string_equal(owner(&s, 0), "1");
    r.first = 0;
    r.end = 1;
    update(&s);
    assert_string_equal(owner(&s, 0), "0");
    peer_states_done(&s);
}

static bool always_exists(void *arg, const char *node)
{
    (void)arg, (void)node;
    return true;
}

static void a_lost_speaker_is_probed_first_if_fast_detection_has_left_it_to_others(void **state)
{
    (void)state;
    for (int is_fast = 0; is_fast < 2; is_fast++) {
        struct roster r = {.end = 2, .macs = 2, .obstacle = is_fast ? NULL : "off", .watched = "0"};
        struct peer_states s = {
            .roster = &r, .probes = &(struct kernel_probes){0}, .exists = always_exists};
        enum peer_state peer;

        update(&s);
        r.first = r.end;
        r.watched = NULL;
        update(&s);
        assert_true(peer_states_find(&s, "0", &peer) && peer == PEER_DEAD);
        assert_true(peer_states_find(&s, "1", &peer));
        assert_int_equal(peer, is_fast ? PEER_SPEAKER_DOWN : PEER_DEAD);
        peer_states_done(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_nodes_that_gossip_has_forgotten_are_recognized),
        cmocka_unit_test(a_machine_returns_with_a_new_name),
        cmocka_unit_test(a_lost_speaker_is_probed_first_if_fast_detection_has_left_it_to_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
