/* SPDX-License-Identifier: Apache-2.0 */
/* The patches of `steellb adopt`, applied as the API server would. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "adopt/adopt_frr_k8s.h"
#include "adopt/adopt_plan.h"
#include "adopt/adopt_sessions.h"
#include "base/text.h"

#define IMAGE "registry.example/steellb:1"
#define GRACE "terminationGracePeriodSeconds"

static json_t *adopt_as(const json_t *workload, const char *image)
{
    return workload_adopt(workload, ADOPT_SPEAKER, &(struct workload_wish){.image = image});
}

/* A minimal MetalLB in frr mode. */
static const char daemon_set[] =
    "{'metadata': {'name': 'speaker', 'resourceVersion': '7', 'annotations': {'a': 'b'}},"
    " 'spec': {'updateStrategy': {'type': 'RollingUpdate', 'rollingUpdate': {'maxSurge': 0}},"
    "  'template': {'metadata': {'labels': {'component': 'speaker'}}, 'spec': {"
    "   'initContainers': [{'name': 'cp-reloader', 'image': 'theirs'}],"
    "   'containers': [{'name': 'speaker', 'image': 'theirs',"
    "                   'livenessProbe': {'periodSeconds': 9,"
    "                                     'httpGet': {'path': '/metrics', 'port': 'monitoring'}},"
    "                   'env': [{'name': 'MODE', 'value': 'frr'}],"
    "                   'args': ['--port=1', '-lb-class', 'edge', '--ignore-exclude-lb', '--x']},"
    "                  {'name': 'frr', 'image': 'frr'}, {'name': 'proxy', 'image': 'other'}]}}}}";

static json_t *parse(const char *text)
{
    CLEANUP(xfreep) char *json = xstrdup(text);
    json_t *v;

    for (char *c = json; *c != '\0'; c++)
        *c = *c == '\'' ? '"' : *c;
    v = json_loads(json, 0, NULL);
    assert_non_null(v);
    return v;
}

/* RFC 7396. */
static void merge(json_t *to, json_t *patch)
{
    const char *key;
    json_t *v;

    json_object_foreach(patch, key, v)
    {
        if (json_is_null(v)) {
            json_object_del(to, key);
        } else if (json_is_object(v)) {
            if (!json_is_object(json_object_get(to, key)))
                json_object_set_new(to, key, json_object());
            merge(json_object_get(to, key), v);
        } else {
            json_object_set(to, key, v);
        }
    }
}

static void merge_take(json_t *to, json_t *patch)
{
    assert_non_null(patch);
    merge(to, patch);
    json_decref(patch);
}

static void test_there_and_back(void **state)
{
    json_t *w = parse(daemon_set), *before = json_deep_copy(w), *spec;

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    spec = json_object_get(json_object_get(json_object_get(w, "spec"), "template"), "spec");
    assert_true(workload_is_adopted(w));
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), IMAGE);
    assert_null(json_object_get(spec, "initContainers"));
    assert_int_equal(json_array_size(json_object_get(spec, "containers")), 2); /* without FRR */
    assert_null(adopt_as(w, IMAGE));

    merge_take(w, workload_settle(w, ADOPT_SPEAKER, false));
    assert_true(workload_is_adopted(w));
    merge_take(w, workload_undo(w, ADOPT_SPEAKER));
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), "theirs");
    merge_take(w, workload_settle(w, ADOPT_SPEAKER, true));
    assert_true(json_equal(w, before));
    json_decref(before);
    json_decref(w);
}

static json_t *pod_of(const json_t *workload)
{
    return json_object_get(json_object_get(json_object_get(workload, "spec"), "template"), "spec");
}

static json_int_t grace_of(const json_t *workload)
{
    return json_integer_value(json_object_get(pod_of(workload), GRACE));
}

static void test_grace_period(void **state)
{
    static const struct {
        json_int_t before, after;
    } rows[] = {{0, 5}, {2, 5}, {30, 30}};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        json_t *w = parse(daemon_set);

        json_object_set_new(pod_of(w), GRACE, json_integer(rows[i].before));
        merge_take(w, adopt_as(w, IMAGE));
        assert_int_equal(grace_of(w), rows[i].after);
        merge_take(w, adopt_as(w, "another"));
        merge_take(w, workload_undo(w, ADOPT_SPEAKER));
        assert_int_equal(grace_of(w), rows[i].before);
        json_decref(w);
    }
}

/* A release that left the grace period alone has made the first change. */
static void test_grace_period_at_a_later_change(void **state)
{
    json_t *w = parse(daemon_set);

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    json_object_set_new(pod_of(w), GRACE, json_integer(1));
    merge_take(w, adopt_as(w, "another"));
    assert_int_equal(grace_of(w), 5);
    merge_take(w, workload_undo(w, ADOPT_SPEAKER));
    assert_int_equal(grace_of(w), 1);
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), "theirs");
    json_decref(w);
}

static void test_cpu_request(void **state)
{
    static const struct {
        const char *before, *after;
    } rows[] = {
        {"{}", "{'requests': {'cpu': '100m'}}"},
        {"{'requests': {'memory': '9Mi'}}", "{'requests': {'memory': '9Mi', 'cpu': '100m'}}"},
        {"{'requests': {'cpu': '0'}}", "{'requests': {'cpu': '0'}}"},
        {"{'limits': {'cpu': '50m'}}", "{'limits': {'cpu': '50m'}}"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        json_t *w = parse(daemon_set), *want = parse(rows[i].after);

        json_object_set_new(json_array_get(json_object_get(pod_of(w), "containers"), 0),
                            "resources", parse(rows[i].before));
        merge_take(w, adopt_as(w, IMAGE));
        assert_true(
            json_equal(json_object_get(workload_container(w, ADOPT_SPEAKER), "resources"), want));
        json_decref(want);
        json_decref(w);
    }
}

static void test_probes(void **state)
{
    json_t *w = parse(daemon_set), *probe;
    json_t *want = parse("{'periodSeconds': 9, 'httpGet': {'path': '/healthz', 'port': 17472,"
                         " 'host': '127.0.0.1'}}");

    (void)state;
    assert_true(workload_is_before_0_16(w, ADOPT_SPEAKER));
    merge_take(w, adopt_as(w, IMAGE));
    assert_false(workload_is_before_0_16(w, ADOPT_SPEAKER));
    probe = json_object_get(workload_container(w, ADOPT_SPEAKER), "livenessProbe");
    assert_true(json_equal(probe, want));
    assert_null(json_object_get(workload_container(w, ADOPT_SPEAKER), "readinessProbe"));
    json_decref(want);
    json_decref(w);
}

/* A second --apply does not replace the data for --undo. */
static void test_keeps_the_first_state(void **state)
{
    json_t *w = parse(daemon_set);

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    merge_take(w, adopt_as(w, "another"));
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), "another");
    merge_take(w, workload_undo(w, ADOPT_SPEAKER));
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), "theirs");
    json_decref(w);
}

/* An annotation written before the list `unreported` existed. */
static void test_annotation_of_an_older_release(void **state)
{
    static const char saved[] =
        "{\"containers\":[{\"name\":\"speaker\",\"image\":\"theirs\"}],"
        "\"initContainers\":null,\"updateStrategy\":{\"type\":\"RollingUpdate\"}}";
    json_t *w = parse(daemon_set), *metadata = json_object_get(w, "metadata"), *unreported;

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    json_object_set_new(json_object_get(metadata, "annotations"), ANNOTATION_ADOPTED,
                        json_string(saved));
    unreported = workload_unreported(w);
    assert_int_equal(json_object_size(unreported), 0);
    json_decref(unreported);
    merge_take(w, workload_undo(w, ADOPT_SPEAKER));
    assert_string_equal(workload_image(w, ADOPT_SPEAKER), "theirs");
    json_decref(w);
}

static void test_unreported(void **state)
{
    json_t *w = parse(daemon_set), *silent = json_pack("{s:n}", "layer 2, default/web"), *found;
    const struct workload_wish wish = {.image = IMAGE, .unreported = silent};

    (void)state;
    merge_take(w, workload_adopt(w, ADOPT_SPEAKER, &wish));
    merge_take(w, adopt_as(w, "another")); /* keeps the list of the first change */
    found = workload_unreported(w);
    assert_true(json_equal(found, silent));
    json_decref(found);
    json_decref(silent);
    json_decref(w);
}

static void test_limit_of_unreported(void **state)
{
    (void)state;
    for (size_t count = 1000; count <= 1001; count++) {
        const struct workload_wish wish = {.image = IMAGE, .unreported = json_object()};
        json_t *w = parse(daemon_set), *found;

        for (size_t i = 0; i < count; i++) {
            CLEANUP(xfreep) char *key = xasprintf("layer 2, default/web-%zu", i);

            json_object_set_new(wish.unreported, key, json_null());
        }
        merge_take(w, workload_adopt(w, ADOPT_SPEAKER, &wish));
        assert_true(workload_is_adopted(w));
        found = workload_unreported(w);
        assert_int_equal(json_object_size(found), count == 1000 ? count : 0);
        json_decref(found);
        json_decref(wish.unreported);
        json_decref(w);
    }
}

static const char *last_arg(const json_t *workload, size_t from_end)
{
    const json_t *args = json_object_get(workload_container(workload, ADOPT_CONTROLLER), "args");

    return json_string_value(json_array_get(args, json_array_size(args) - from_end));
}

/* MetalLB 0.13, where these names are constants. */
static void test_names_of_the_webhooks(void **state)
{
    static const char old[] =
        "{'metadata': {'name': 'controller', 'resourceVersion': '7'}, 'spec': {'template': {'spec': {"
        " 'volumes': [{'name': 'cert', 'secret': {'secretName': 'webhook-server-cert'}}],"
        " 'containers': [{'name': 'controller', 'image': 'theirs', 'args': ['--port=1'],"
        "  'volumeMounts': [{'name': 'cert',"
        "                    'mountPath': '/tmp/k8s-webhook-server/serving-certs'}]}]}}}}";
    const struct workload_wish wish = {.image = IMAGE, .webhook_service = "webhook-service"};
    json_t *w = parse(old);

    (void)state;
    merge_take(w, workload_adopt(w, ADOPT_CONTROLLER, &wish));
    assert_string_equal(last_arg(w, 2), "--cert-service-name=webhook-service");
    assert_string_equal(last_arg(w, 1), "--webhook-secret=webhook-server-cert");
    assert_null(workload_adopt(w, ADOPT_CONTROLLER, &wish)); /* nothing left to change */
    json_decref(w);
}

/* The Pod that owns a speaker's reports. */
static void test_name_of_the_pod(void **state)
{
    json_t *w = parse(daemon_set);
    const json_t *env;

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    env = json_object_get(workload_container(w, ADOPT_SPEAKER), "env");
    assert_int_equal(json_array_size(env), 2);
    assert_string_equal(json_string_value(json_object_get(json_array_get(env, 1), "name")),
                        "METALLB_POD_NAME");
    json_decref(w);
}

static void test_damaged_annotation(void **state)
{
    json_t *w = parse("{'metadata': {'annotations': {'steellb.io/adopted': '{'}}}");

    (void)state;
    assert_true(workload_is_adopted(w));
    assert_null(workload_undo(w, ADOPT_SPEAKER));
    json_decref(w);
}

/* A chart was installed over it, and the saved containers would not fit. */
static void test_undo_after_another_tool(void **state)
{
    CLEANUP(err_done) struct err err = {0};
    json_t *w = parse(daemon_set), *spec, *speaker;

    (void)state;
    spec = json_object_get(json_object_get(json_object_get(w, "spec"), "template"), "spec");
    json_object_set_new(spec, "volumes", parse("[{'name': 'cert'}, {'name': 'more'}]"));
    speaker = json_array_get(json_object_get(spec, "containers"), 0);
    json_object_set_new(speaker, "volumeMounts", parse("[{'name': 'cert', 'mountPath': '/c'}]"));
    merge_take(w, adopt_as(w, IMAGE));
    assert_int_equal(workload_check_undo(w, ADOPT_SPEAKER, &err), 0);

    json_object_set_new(spec, "volumes", parse("[{'name': 'more'}]"));
    assert_int_equal(workload_check_undo(w, ADOPT_SPEAKER, &err), -EINVAL);
    assert_non_null(strstr(err_text(&err), "DaemonSet speaker was replaced"));
    assert_non_null(strstr(err_text(&err), "volume \"cert\" is gone"));
    json_decref(w);
}

static void test_disowns_what_it_wrote(void **state)
{
    json_t *w = parse(daemon_set), *helm = parse("{'manager': 'helm', 'operation': 'Apply'}"),
           *left;

    (void)state;
    assert_null(workload_disown(w));
    json_object_set_new(
        json_object_get(w, "metadata"), "managedFields",
        json_pack("[O, {s:s, s:s}]", helm, "manager", "steellb", "operation", "Update"));
    merge_take(w, workload_disown(w));
    left = json_object_get(json_object_get(w, "metadata"), "managedFields");
    assert_int_equal(json_array_size(left), 1);
    assert_true(json_equal(json_array_get(left, 0), helm));
    assert_null(workload_disown(w));
    json_decref(helm);
    json_decref(w);
}

static void test_flags(void **state)
{
    json_t *w = parse(daemon_set);

    (void)state;
    assert_string_equal(workload_flag(w, ADOPT_SPEAKER, "port"), "1");
    assert_string_equal(workload_flag(w, ADOPT_SPEAKER, "lb-class"), "edge");
    assert_string_equal(workload_flag(w, ADOPT_SPEAKER, "ignore-exclude-lb"), "true");
    assert_string_equal(workload_flag(w, ADOPT_SPEAKER, "x"), "true");
    assert_null(workload_flag(w, ADOPT_SPEAKER, "lb"));
    assert_string_equal(workload_env(w, ADOPT_SPEAKER, "MODE"), "frr");
    assert_null(workload_env(w, ADOPT_SPEAKER, "OTHER"));
    json_decref(w);
}

static void test_find(void **state)
{
    CLEANUP(err_done) struct err err = {0};
    json_t *list = json_pack("{s:[o]}", "items", parse(daemon_set));

    (void)state;
    assert_non_null(workload_find(list, ADOPT_SPEAKER, "ns", &err));
    assert_null(workload_find(list, ADOPT_CONTROLLER, "ns", &err));
    assert_non_null(strstr(err_text(&err), "no Deployment"));
    json_array_append_new(json_object_get(list, "items"), parse(daemon_set));
    assert_null(workload_find(list, ADOPT_SPEAKER, "ns", &err));
    assert_non_null(strstr(err_text(&err), "more than one DaemonSet"));
    json_decref(list);
}

static void assert_json(const json_t *found, const char *text)
{
    json_t *want = parse(text);

    if (!json_equal(found, want))
        fail_msg("%s", json_dumps(found, JSON_ENCODE_ANY));
    json_decref(want);
}

static void test_return_path(void **state)
{
    const struct workload_wish wish = {.image = IMAGE, .returns_same_way = true};
    json_t *w = parse(daemon_set);

    (void)state;
    merge_take(w, workload_adopt(w, ADOPT_SPEAKER, &wish));
    assert_string_equal(workload_flag(w, ADOPT_SPEAKER, "return-path"), "true");
    assert_json(json_at(workload_container(w, ADOPT_SPEAKER), "securityContext"),
                "{'capabilities': {'add': ['NET_ADMIN']}}");
    assert_null(workload_adopt(w, ADOPT_SPEAKER, &wish));
    merge_take(w, workload_undo(w, ADOPT_SPEAKER));
    assert_null(workload_flag(w, ADOPT_SPEAKER, "return-path"));
    json_decref(w);
}

/* The chart of SteelLB may set another one than --undo would restore. */
static void test_bgp_type_of_metallb(void **state)
{
    json_t *w = parse(
        "{'metadata': {'resourceVersion': '7'}, 'spec': {'template': {'spec': {'containers': ["
        "{'name': 'speaker', 'env': [{'name': 'METALLB_BGP_TYPE', 'value': 'frr-k8s'}]}]}}}}");
    CLEANUP(xfreep) char *before = workload_bgp_type(w), *after = NULL;

    (void)state;
    merge_take(w, adopt_as(w, IMAGE));
    merge_take(pod_of(w), parse("{'containers': [{'name': 'speaker'}]}"));
    after = workload_bgp_type(w);
    assert_string_equal(before, "frr-k8s");
    assert_string_equal(after, "frr-k8s");
    json_decref(w);
}

/* --- frr-k8s --- */

#define AFFINITY(terms_)                                                                                \
    "{'nodeAffinity': {'requiredDuringSchedulingIgnoredDuringExecution': {'nodeSelectorTerms': " terms_ \
    "}}}"
#define IN(key_, value_)                                                                           \
    "'matchExpressions': [{'key': '" key_ "', 'operator': 'In', 'values': ['" value_ "']}]"
#define NOT(node_) "{'key': 'metadata.name', 'operator': 'NotIn', 'values': ['" node_ "']}"
#define NOT_BOTH "'matchFields': [" NOT("elm") ", " NOT("oak") "]"
#define NO_OS "stopped-by-steellb-adopt"

static json_t *frr_k8s_with(const char *pod)
{
    CLEANUP(xfreep)
    char *text =
        xasprintf("{'metadata': {'resourceVersion': '7', 'annotations': {}}, 'spec': {"
                  "'updateStrategy': {'type': 'RollingUpdate', 'rollingUpdate': {'maxSurge': 0}},"
                  "'template': {'spec': %s}}}",
                  pod);

    return parse(text);
}

static void test_frr_k8s_there_and_back(void **state)
{
    static const struct {
        const char *before, *avoiding, *stopped;
    } cases[] = {
        {"{}", "{'affinity': " AFFINITY("[{" NOT_BOTH "}]") "}",
         "{'affinity': " AFFINITY("[{" IN("kubernetes.io/os", NO_OS) "}]") "}"},
        {"{'nodeSelector': {'kubernetes.io/os': 'linux'}, 'affinity': {'podAffinity': {}}}", NULL,
         "{'nodeSelector': {'kubernetes.io/os': '" NO_OS "'}, 'affinity': {'podAffinity': {}}}"},
        {"{'affinity': " AFFINITY("[{" IN("rack", "a") "}, {" IN("rack", "b") "}]") "}",
         "{'affinity': " AFFINITY(
             "[{" IN("rack", "a") ", " NOT_BOTH "}, {" IN("rack", "b") ", " NOT_BOTH "}]") "}",
         "{'affinity': " AFFINITY("[{" IN("kubernetes.io/os", NO_OS) "}]") "}"},
    };
    json_t *both = parse("{'elm': null, 'oak': null}"), *none = json_object();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        json_t *d = frr_k8s_with(cases[i].before), *before = json_deep_copy(d), *avoided;

        merge_take(d, frr_k8s_avoid(d, both));
        assert_json(json_at(d, "spec.updateStrategy"), "{'type': 'OnDelete'}");
        if (cases[i].avoiding != NULL)
            assert_json(pod_of(d), cases[i].avoiding);
        avoided = frr_k8s_avoided(d);
        assert_true(json_equal(avoided, both) && !frr_k8s_is_stopped(d));
        assert_null(frr_k8s_avoid(d, both));

        merge_take(d, frr_k8s_stop(d));
        assert_json(pod_of(d), cases[i].stopped);
        assert_true(frr_k8s_is_stopped(d));

        merge_take(d, frr_k8s_avoid(d, none));
        assert_json(pod_of(d), cases[i].before);
        merge_take(d, frr_k8s_release(d));
        assert_true(json_equal(d, before));
        json_decref(avoided);
        json_decref(before);
        json_decref(d);
    }
    json_decref(none);
    json_decref(both);
}

static void test_summary_of_frr(void **state)
{
    json_t *sessions = adopt_sessions_of_summary(
        "% a warning\n{\"default\": {"
        "\"ipv4Unicast\": {\"peers\": {\"eth1\": {\"state\": \"Established\", \"pfxSnt\": 2},"
        " \"192.0.2.8\": {\"state\": \"Active\", \"pfxSnt\": 0}}},"
        "\"ipv6Unicast\": {\"peers\": {\"eth1\": {\"state\": \"Established\", \"pfxSnt\": 1}}}},"
        "\"red\": {\"ipv6Unicast\": {\"peers\": {\"2001:db8:0::1\": {\"state\": \"Established\"}}}}}");

    (void)state;
    assert_json(sessions, "{'eth1': 3, '192.0.2.8': null, '2001:db8::1 in VRF red': 0}");
    assert_null(adopt_sessions_of_summary("Exiting: failed to connect to any daemons."));
    assert_null(adopt_sessions_of_summary("{\"default\": "));
    json_decref(sessions);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_and_back),
        cmocka_unit_test(test_keeps_the_first_state),
        cmocka_unit_test(test_annotation_of_an_older_release),
        cmocka_unit_test(test_unreported),
        cmocka_unit_test(test_limit_of_unreported),
        cmocka_unit_test(test_names_of_the_webhooks),
        cmocka_unit_test(test_name_of_the_pod),
        cmocka_unit_test(test_damaged_annotation),
        cmocka_unit_test(test_undo_after_another_tool),
        cmocka_unit_test(test_disowns_what_it_wrote),
        cmocka_unit_test(test_flags),
        cmocka_unit_test(test_find),
        cmocka_unit_test(test_probes),
        cmocka_unit_test(test_cpu_request),
        cmocka_unit_test(test_grace_period),
        cmocka_unit_test(test_grace_period_at_a_later_change),
        cmocka_unit_test(test_return_path),
        cmocka_unit_test(test_bgp_type_of_metallb),
        cmocka_unit_test(test_frr_k8s_there_and_back),
        cmocka_unit_test(test_summary_of_frr),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
