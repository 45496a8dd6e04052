/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "config/config_usable.h"
#include "world.h"

#define PEER(name, host, more)                                                                     \
    "peer " name " {'myASN':1,'peerASN':2,'peerAddress':'198.18.0." host "'" more "}\n"
#define VALID                                                                                           \
    "pool p {'addresses':['192.0.2.0/24']}\nl2 l {}\nbgp b {'aggregationLength':24}\nnode n {}\n" PEER( \
        "ok", "1", "")

/* The objects count as created in the order of the lines. */
static void dump_usable(struct text *dump, struct text *names, const char *lines)
{
    CLEANUP(fault_list_done) struct fault_list skipped = {0};
    CLEANUP(snapshot_unrefp) struct snapshot *cfg = NULL;
    struct config_input in;
    struct world w;

    world_init(&w, lines);
    for (size_t i = 0; i < w.count; i++)
        w.objects[i]->meta.created_ns = (int64_t)i + 1;
    in = world_input(&w);
    cfg = config_build_usable(&in, &skipped);
    assert_non_null(cfg);
    snapshot_dump(dump, cfg);
    for (size_t i = 0; i < skipped.count; i++)
        text_add(names, skipped.items[i].name);
    world_done(&w);
}

static void skips_only_invalid_objects_and_their_dependents(void **state)
{
    static const struct {
        const char *lines, *skipped;
    } rows[] = {
        {VALID PEER("x", "2", ",'passwordSecret':{'name':'s'}"), "x"},
        {VALID PEER("x", "2", ",'passwordSecret':{'name':'s'}") "secret s {'type':'Opaque'}\n",
         "x"},
        {VALID PEER("x", "2", ",'bfdProfile':'f'"), "x"},
        {VALID PEER("x", "2", ",'bfdProfile':'f'") "bfd f {'detectMultiplier':1}\n", "fx"},
        {VALID "bgp x {'communities':['absent']}\n", "x"},
        {VALID
         "bgp x {'communities':['v']}\ncommunity c {'communities':[{'name':'v','value':'1'}]}\n",
         "cx"},
        {VALID "pool a {'addresses':['192.0.2.0/30']}\n", "a"},
        {VALID "pool z {'addresses':['192.0.2.0/30']}\n", "z"},
        {VALID "pool x {'addresses':['none']}\n", "x"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text want = {0}, got = {0}, names = {0};

        dump_usable(&want, &names, VALID);
        dump_usable(&got, &names, rows[i].lines);
        assert_string_equal(text_str(&names), rows[i].skipped);
        assert_string_equal(text_str(&got), text_str(&want));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(skips_only_invalid_objects_and_their_dependents),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
