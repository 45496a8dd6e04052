/* SPDX-License-Identifier: Apache-2.0 */
/* The controller adds Pod Security labels to its namespace, and never changes one. */
#include "controller/pod_security.h"

#include "scene.h"

#define PREFIX "pod-security.kubernetes.io/"

DEFINE_CLEANUP(struct pod_security, pod_security_free);

static struct pod_security *begin(struct world *w, const char *labels)
{
    scene_put(w, "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'lb','labels':{%s}}}",
              labels);
    return pod_security_new(w->cluster.base, w->cluster.writer, "lb");
}

static const char *label(const char *key)
{
    const json_t *meta = json_object_get(server_object("/api/v1/namespaces/lb"), "metadata");

    return json_string_value(json_object_get(json_object_get(meta, "labels"), key));
}

static void missing_labels_are_added_after_a_failure(void **state)
{
    CLEANUP(pod_security_freep)
    struct pod_security *p = begin(*state, "'" PREFIX "warn':'baseline'");

    assert_int_equal(scene_refuse(*state, "PUT ", 403, 4000), 1);
    assert_int_equal(scene_refuse(*state, "PUT ", 0, 4000), 1);
    scene_run(*state, 3000);
    assert_string_equal(label(PREFIX "enforce"), "privileged");
    assert_string_equal(label(PREFIX "audit"), "privileged");
    assert_string_equal(label(PREFIX "warn"), "baseline");
    assert_int_equal(scene_refuse(*state, "/namespaces/lb", 500, 6000), 0);
}

static void an_enforced_level_is_left_alone(void **state)
{
    CLEANUP(pod_security_freep)
    struct pod_security *p = begin(*state, "'" PREFIX "enforce':'baseline'");

    scene_run(*state, 200);
    assert_string_equal(label(PREFIX "enforce"), "baseline");
    assert_null(label(PREFIX "audit"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(missing_labels_are_added_after_a_failure),
        SCENE_TEST(an_enforced_level_is_left_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
