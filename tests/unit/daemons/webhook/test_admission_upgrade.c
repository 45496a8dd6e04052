/* SPDX-License-Identifier: Apache-2.0 */
/* Which objects a Helm upgrade deletes, and what a Service would lose by it. */
#include "webhook/admission_upgrade.h"

#include "../../policy/config/world.h"
#include "model/chart_upgrade.h"
#include "model/decode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TO_FIRST "'" CHART_LABEL_FIRST "':'true'"
#define OF_CHART " {'" CHART_LABEL_CONFIG "':'true'}"
#define KEEP "'helm.sh/resource-policy':'keep'"
#define BY_HOOK "'chart.steellb.io/created-by-hook':'true'"
#define RANGE " {'addresses':['192.0.2.0/24']}"

static struct store *store_of(const char *lines)
{
    struct store *store = store_new();
    struct world w;

    world_init(&w, lines);
    while (w.count > 0)
        store_put_take(store, w.objects[--w.count]);
    world_done(&w);
    return store;
}

/* The new revision has only the L2Advertisement "new". */
static void notice_init(struct world *w, const char *labels)
{
    CLEANUP(text_done) struct text t = {0};

    text_printf(&t, "community notice {} {%s} {'" CHART_ANNOTATION_OBJECTS "':'%s'}", labels,
                "[{\\'apiVersion\\':\\'metallb.io/v1beta1\\',\\'kind\\':\\'L2Advertisement\\',"
                "\\'metadata\\':{\\'name\\':\\'new\\',\\'namespace\\':\\'" WORLD_NAMESPACE
                "\\'}}]");
    world_init(w, text_str(&t));
}

static void only_objects_that_the_chart_has_dropped_are_deleted_or_left_over(void **state)
{
    static const struct {
        const char *object, *notice_labels;
        size_t leftovers, survivors; /* beside the object of the notice */
    } rows[] = {
        {"pool own" RANGE, "", 0, 1},
        {"pool old" RANGE OF_CHART, "", 1, 0},
        {"pool new" RANGE OF_CHART, "", 1, 0},
        {"l2 new {}" OF_CHART, "", 0, 0},
        {"l2 old {}" OF_CHART, "", 1, 0},
        {"community old {}" OF_CHART, "", 1, 0},
        {"l2 old {}" OF_CHART " {" KEEP "}", "", 0, 1},
        {"l2 old {}" OF_CHART " {" KEEP "," BY_HOOK "}", "", 1, 0},
        {"l2 old {}" OF_CHART " {" KEEP "," BY_HOOK "}", TO_FIRST, 0, 1},
        {"l2 old {}" OF_CHART " {'helm.sh/hook-delete-policy':'hook-succeeded'}", "", 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(store_freep) struct store *store = store_of(rows[i].object);
        CLEANUP(fault_list_done) struct fault_list leftovers = {0}, faults = {0};
        struct world notice;
        size_t count = 0;

        notice_init(&notice, rows[i].notice_labels);
        admission_upgrade_leftovers(&leftovers, store, notice.objects[0]);
        admission_upgrade_apply(store, notice.objects[0], &faults);
        assert_int_equal(faults.count, 0);
        for (unsigned kind = 0; kind < OBJECT_KINDS; kind++)
            count += store_list(store, (enum object_kind)kind).count;
        if (leftovers.count != rows[i].leftovers || count != rows[i].survivors + 1)
            fail_msg("%s: %zu leftovers, %zu objects", rows[i].object, leftovers.count, count);
        world_done(&notice);
    }
}

static struct snapshot *snapshot_of(struct store *store)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
    const struct config_input in = config_input_from(store, WORLD_NAMESPACE);
    struct snapshot *cfg;

    assert_int_equal(config_build(&cfg, &in, &faults, &warnings), 0);
    return cfg;
}

/* It has an IP in each half of RANGE, and requests the pool "asked". */
static void add_service(struct store *store)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    json_t *doc =
        json_loads("{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"name\":\"s\","
                   "\"namespace\":\"n\",\"annotations\":{\"metallb.io/address-pool\":\"asked\"}},"
                   "\"spec\":{\"type\":\"LoadBalancer\"},\"status\":{\"loadBalancer\":"
                   "{\"ingress\":[{\"ip\":\"192.0.2.1\"},{\"ip\":\"192.0.2.200\"}]}}}",
                   0, NULL);
    struct object *o;

    assert_int_equal(object_decode(&o, doc, (struct origin){.file = ""}, &faults, &(struct err){0}),
                     DECODE_OK);
    store_put_take(store, o);
    json_decref(doc);
}

#define POOL(name) "pool " name RANGE "\n"
#define HALVES "pool a {'addresses':['192.0.2.0/25']}\npool b {'addresses':['192.0.2.128/25']}"
#define UNUSED "pool a {'addresses':['198.18.0.0/24']}\n"
#define L2(pool) "l2 l {'ipAddressPools':['" pool "']}\n"
#define BGP(pool) "bgp r {'ipAddressPools':['" pool "']}\n"
#define TO(peers) "bgp r {'peers':[" peers "]}\n"
#define PEER(name, host) "peer " name " {'myASN':1,'peerASN':2,'peerAddress':'198.18.1." host "'}\n"

static const struct loss {
    const char *before, *after, *notice_labels;
    const char *fault; /* a part of the only one, or NULL */
} losses[] = {
    {POOL("a"), POOL("b"), "", NULL},
    {POOL("a") L2("a") BGP("a"), POOL("b") L2("b") BGP("b"), "", NULL},
    {POOL("a") L2("a"), POOL("b") L2("a"), "", "which has no L2Advertisement"},
    {POOL("a") BGP("a"), POOL("b") BGP("a"), "", "which has no BGPAdvertisement"},
    {POOL("asked"), POOL("asked"), "", NULL},
    {POOL("asked"), POOL("b"), "", "requests pool asked"},
    {POOL("a"), HALVES, "", "keep them in one pool"},
    {POOL("a") L2("a"), POOL("a") L2("typo"), "", "has typo"},
    {POOL("a") BGP("a"), POOL("a") BGP("typo"), "", "has typo"},
    {POOL("a"), POOL("a") L2("typo") BGP("typo"), "", NULL},
    {UNUSED L2("a") BGP("a"), UNUSED L2("typo") BGP("typo"), "", NULL},
    {UNUSED POOL("b") L2("b"), UNUSED POOL("b") L2("a"), "", NULL},
    {PEER("p", "1"), PEER("q", "1") TO("'p'"), "", "would be renamed; add q"},
    {PEER("p", "1"), PEER("q", "1") TO("'p','q'"), "", NULL},
    {PEER("p", "1"), PEER("q", "2") TO("'p'"), "", NULL},
    {PEER("p", "1"), PEER("p", "2") PEER("q", "1") TO("'p'"), "", NULL},
    {PEER("p", "1") PEER("q", "2"), PEER("q", "1") TO("'p'"), "", NULL},
    {POOL("a") L2("a"), "", "", NULL},
    {POOL("a"), "", TO_FIRST, "first revision"},
    {POOL("a") L2("a"), POOL("a"), TO_FIRST, "first revision"},
    {POOL("a") BGP("a"), POOL("a"), TO_FIRST, "first revision"},
    {POOL("a") BGP("a") PEER("p", "1"), POOL("a") BGP("a"), TO_FIRST, "first revision"},
    {POOL("a") L2("a") PEER("p", "1"), POOL("a") L2("a"), TO_FIRST, NULL},
    {POOL("a") BGP("a"), POOL("a") BGP("a"), TO_FIRST, NULL},
    {UNUSED, "", TO_FIRST, NULL},
};

static void an_upgrade_must_not_leave_a_service_behind(void **state)
{
    (void)state;
    for (const struct loss *l = losses; l < losses + ARRAY_SIZE(losses); l++) {
        CLEANUP(store_freep) struct store *live = store_of(l->before), *result = store_of(l->after);
        CLEANUP(snapshot_unrefp) struct snapshot *before = snapshot_of(live);
        CLEANUP(snapshot_unrefp) struct snapshot *after = snapshot_of(result);
        CLEANUP(fault_list_done) struct fault_list faults = {0};
        struct world notice;

        add_service(result);
        notice_init(&notice, l->notice_labels);
        admission_upgrade_losses(&faults, result, notice.objects[0], before, after);
        if (faults.count != (l->fault != NULL ? 1u : 0u) ||
            (l->fault != NULL && strstr(faults.items[0].message, l->fault) == NULL))
            fail_msg("%s\nto\n%s\ngives %s", l->before, l->after,
                     faults.count > 0 ? faults.items[0].message : "no fault");
        world_done(&notice);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_objects_that_the_chart_has_dropped_are_deleted_or_left_over),
        cmocka_unit_test(an_upgrade_must_not_leave_a_service_behind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
