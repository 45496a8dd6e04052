/* SPDX-License-Identifier: Apache-2.0 */
/* The annotation with the prefix of a pool, from the reports of the speakers. */
#include "world.h"

#include "../../system/net/fake_clock.h"
#include "base/log.h"

#include <string.h>

static void begin(struct world *w)
{
    world_init(w, "");
    world_pool_with(
        w, "home", "\"::f000:0-::f000:ff\"",
        "\"steellb.io/prefix-from\":\"eth0\",\"steellb.io/prefix\":\"2001:db8:1::/64\"");
    world_synced(w);
    world_settle(w);
}

static void report(struct world *w, const char *prefix)
{
    CLEANUP(xfreep)
    char *json =
        xasprintf("{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"ConfigurationState\","
                  "\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"speaker-oak\","
                  "\"annotations\":{\"steellb.io/interfaces\":"
                  "\"pod\\neth0 02:00:00:00:00:01 prefix=%s\"}}}",
                  prefix);

    world_put(w, json);
    world_settle(w);
}

/* The annotation after that time. */
static const char *prefix_after(struct world *w, int64_t seconds)
{
    const json_t *metadata;

    fake_clock.ns += seconds * NS_PER_SEC;
    world_pass(w, 5000); /* the watches start again */
    world_settle(w);
    metadata = json_object_get(world_document(OBJ_IP_ADDRESS_POOL, "home"), "metadata");
    return json_string_value(
        json_object_get(json_object_get(metadata, "annotations"), "steellb.io/prefix"));
}

static void the_former_prefix_stays_for_an_hour(void **state)
{
    static const char both[] = "2001:db8:2::/64 2001:db8:1::/64@";
    CLEANUP(world_done) struct world w;

    (void)state;
    begin(&w);
    report(&w, "2001:db8:2::/64");
    assert_memory_equal(prefix_after(&w, 0), both, strlen(both));
    assert_memory_equal(prefix_after(&w, 3570), both, strlen(both));
    assert_string_equal(prefix_after(&w, 30), "2001:db8:2::/64");
}

static void a_malformed_report_changes_nothing(void **state)
{
    CLEANUP(world_done) struct world w;

    (void)state;
    begin(&w);
    report(&w, "2001:db8:2::/640");
    assert_string_equal(prefix_after(&w, 0), "2001:db8:1::/64");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_former_prefix_stays_for_an_hour),
        cmocka_unit_test(a_malformed_report_changes_nothing),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
