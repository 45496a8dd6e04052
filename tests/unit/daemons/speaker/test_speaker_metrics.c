/* SPDX-License-Identifier: Apache-2.0 */
/* The series that alerts depend on follow the Services and the configuration. */
#include "base/metrics.h"
#include "http/metrics_server.h"
#include "scene.h"

#include <string.h>

#define UNANNOUNCED "steellb_service_unannounced{service=\"default/web\"} "
#define ANNOUNCED "metallb_speaker_announced{"

static struct metric_group groups[32];
static size_t group_count;

int __wrap_metrics_server_new(struct metrics_server **ret, const struct metrics_server_options *o,
                              struct err *err);

int __wrap_metrics_server_new(struct metrics_server **ret, const struct metrics_server_options *o,
                              struct err *err)
{
    (void)err;
    assert_true(o->source_count <= ARRAY_SIZE(groups));
    group_count = o->source_count;
    memcpy(groups, o->sources, group_count * sizeof(*groups));
    *ret = NULL;
    return 0;
}

static bool has_series(const char *text)
{
    CLEANUP(text_done) struct text all = {0};

    speaker_run();
    for (size_t i = 0; i < group_count; i++) {
        for (size_t k = 0; k < groups[i].count; k++)
            exposition_family(&all, &groups[i].families[k], groups[i].owner);
    }
    return strstr(text_str(&all), text) != NULL;
}

static void the_series_of_a_service_end_with_it(void)
{
    scene_announce("web", WEB_IP);
    assert_true(has_series(ANNOUNCED));
    assert_true(has_series(UNANNOUNCED "0"));
    scene_delete(OBJ_L2_ADVERTISEMENT, "all");
    assert_false(has_series(ANNOUNCED));
    assert_true(has_series(UNANNOUNCED "1"));
    scene_delete(OBJ_SERVICE, "web");
    assert_false(has_series("default/web"));
}

static void only_a_service_with_endpoints_counts_as_unannounced(void)
{
    scene_announce("web", "");
    assert_true(has_series(UNANNOUNCED "1"));
    put_service("web", "198.18.2.1", NULL);
    assert_true(has_series(UNANNOUNCED "1"));
    drop_slice("web");
    assert_false(has_series(UNANNOUNCED));
}

static void the_configuration_is_stale_until_it_is_usable_again(void)
{
    scene_announce("web", WEB_IP);
    assert_true(has_series("config_stale_bool 0"));
    put_pool("bad", "no address");
    assert_true(has_series("config_stale_bool 1"));
    drop_pool("bad");
    assert_true(has_series("config_stale_bool 0"));
    drop_pool("lan");
    assert_true(has_series("config_stale_bool 1"));
    assert_true(has_series("config_loaded_bool 1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(the_series_of_a_service_end_with_it),
        SCENE_TEST(only_a_service_with_endpoints_counts_as_unannounced),
        SCENE_TEST(the_configuration_is_stale_until_it_is_usable_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
