/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "kube/kube_wire.h"

#include "kube/kube_api.h"

#define META "\"metadata\":{\"name\":\"a\",\"namespace\":\"n\",\"resourceVersion\":\"7\"}"

static const struct {
    const char *name, *line;
    int result;
    enum kube_watch_type type;
    const char *object;
    bool ends_initial_events;
} events[] = {
    {"added", "{\"type\":\"ADDED\",\"object\":{" META "}}", 0, KUBE_WATCH_ADDED, "{" META "}",
     false},
    {"in the other order", "{ \"object\" : {" META "} , \"type\" : \"MODIFIED\" } ", 0,
     KUBE_WATCH_MODIFIED, "{" META "}", false},
    {"brackets in strings", "{\"type\":\"DELETED\",\"object\":{\"a\":\"}\\\"]\"," META "}}", 0,
     KUBE_WATCH_DELETED, "{\"a\":\"}\\\"]\"," META "}", false},
    {"bookmark", "{\"type\":\"BOOKMARK\",\"object\":{" META "}}", 0, KUBE_WATCH_BOOKMARK,
     "{" META "}", false},
    {"the end of the initial events",
     "{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"annotations\":{\"k8s.io/"
     "initial-events-end\":\"true\"}}}}",
     0, KUBE_WATCH_BOOKMARK,
     "{\"metadata\":{\"annotations\":{\"k8s.io/initial-events-end\":\"true\"}}}", true},
    {"the annotation on an object",
     "{\"type\":\"ADDED\",\"object\":{\"metadata\":{\"annotations\":{\"k8s.io/"
     "initial-events-end\":\"true\"}}}}",
     0, KUBE_WATCH_ADDED,
     "{\"metadata\":{\"annotations\":{\"k8s.io/initial-events-end\":\"true\"}}}", false},
    {"error", "{\"type\":\"ERROR\",\"object\":{\"code\":410}}", 0, KUBE_WATCH_ERROR,
     "{\"code\":410}", false},
    {"unknown type", "{\"type\":\"MOVED\",\"object\":{}}", 0, KUBE_WATCH_UNKNOWN, "{}", false},
    {"more members", "{\"a\":[1,{}],\"type\":\"ADDED\",\"b\":null,\"object\":{}}", 0,
     KUBE_WATCH_ADDED, "{}", false},
    {"no object", "{\"type\":\"ADDED\"}", -EBADMSG, KUBE_WATCH_UNKNOWN, NULL, false},
    {"no type", "{\"object\":{}}", -EBADMSG, KUBE_WATCH_UNKNOWN, NULL, false},
    {"an object of another type", "{\"type\":\"ADDED\",\"object\":[]}", -EBADMSG,
     KUBE_WATCH_UNKNOWN, NULL, false},
    {"no JSON inside", "{\"type\":\"ADDED\",\"object\":{\"a\":}}", -EBADMSG, KUBE_WATCH_UNKNOWN,
     NULL, false},
    {"no comma", "{\"type\":\"ADDED\" \"object\":{}}", -EBADMSG, KUBE_WATCH_UNKNOWN, NULL, false},
    {"cut off", "{\"type\":\"ADDED\",\"object\":{", -EBADMSG, KUBE_WATCH_UNKNOWN, NULL, false},
    {"nothing", "", -EBADMSG, KUBE_WATCH_UNKNOWN, NULL, false},
};

static void test_events(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        CLEANUP(err_done) struct err err = {0};
        struct kube_watch_event e;
        int r = kube_watch_event_read(&e, a, events[i].line, strlen(events[i].line), &err);

        if (r != events[i].result)
            fail_msg("%s: %d, %s", events[i].name, r, err_text(&err));
        if (r < 0)
            continue;
        if (e.type != events[i].type || e.ends_initial_events != events[i].ends_initial_events ||
            e.object.len != strlen(events[i].object) ||
            memcmp(e.object.bytes, events[i].object, e.object.len) != 0)
            fail_msg("%s: type %d, object %.*s", events[i].name, (int)e.type, (int)e.object.len,
                     e.object.bytes);
    }
}

static const struct {
    const char *json;
    unsigned code;
    const char *reason, *message;
    int64_t retry_after_ns;
} statuses[] = {
    {"{\"kind\":\"Status\",\"code\":410,\"reason\":\"Expired\",\"message\":\"too old\"}", 410,
     "Expired", "too old", -1},
    {"{\"code\":429,\"details\":{\"retryAfterSeconds\":3}}", 429, "", "", 3 * NS_PER_SEC},
    {"{\"code\":-1,\"reason\":7,\"details\":{\"retryAfterSeconds\":-3}}", 0, "", "", -1},
    {"{\"code\":1e9,\"details\":[]}", 0, "", "", -1},
    {"null", 0, "", "", -1},
};

static void test_statuses(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        json_t *doc = json_loads(statuses[i].json, JSON_DECODE_ANY, NULL);
        struct kube_status s = kube_status_of(value_of_json(a, doc));

        assert_int_equal(s.code, statuses[i].code);
        assert_string_equal(s.reason, statuses[i].reason);
        assert_string_equal(s.message, statuses[i].message);
        assert_int_equal(s.retry_after_ns, statuses[i].retry_after_ns);
        json_decref(doc);
    }
}

static void test_list_meta(void **state)
{
    (void)state;
    static const char list[] = "{\"metadata\":{\"resourceVersion\":\"9\",\"continue\":\"c\"}}";
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct kube_list_meta m;

    assert_int_equal(kube_list_meta_read(&m, a, list, strlen(list), &err), 0);
    assert_string_equal(m.resource_version, "9");
    assert_string_equal(m.continue_token, "c");
    assert_int_equal(kube_list_meta_read(&m, a, "{}", 2, &err), 0);
    assert_string_equal(m.resource_version, "");
    assert_string_equal(m.continue_token, "");
    assert_int_equal(kube_list_meta_read(&m, a, "7", 1, &err), -EBADMSG);
}

static const struct {
    const char *name;
    enum object_kind kind;
    const char *json;
    const char *error; /* NULL: none */
} items[] = {
    {"an item of a list has no type", OBJ_NODE, "{" META "}", NULL},
    {"metadata alone", OBJ_NAMESPACE,
     "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"meta.k8s.io/v1\"," META "}", NULL},
    {"of the kind", OBJ_SERVICE, "{\"kind\":\"Service\",\"apiVersion\":\"v1\"," META "}", NULL},
    {"of another kind", OBJ_NODE, "{\"kind\":\"Service\",\"apiVersion\":\"v1\"," META "}",
     "not a Node"},
    {"of no kind of ours", OBJ_NODE, "{\"kind\":\"Lease\",\"apiVersion\":\"v9\"," META "}",
     "not a Node"},
    {"a value out of range is no reason", OBJ_SERVICE,
     "{" META ",\"spec\":{\"ports\":[{\"port\":70000}]}}", NULL},
    {"a wrong type is", OBJ_SERVICE, "{" META ",\"spec\":7}",
     "spec: expected a mapping, got a number"},
};

static void test_items(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(items); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        struct kube_item item;
        CLEANUP(object_freep) struct object *o = NULL;
        CLEANUP(err_done) struct err err = {0};

        assert_int_equal(kube_item_read(&item, a, items[i].json, strlen(items[i].json), &err), 0);
        assert_string_equal(item.name, "a");
        if ((kube_item_decode(&o, a, &item, items[i].kind, &err) < 0) != (items[i].error != NULL))
            fail_msg("%s: %s", items[i].name, err_text(&err));
        if (items[i].error != NULL)
            assert_string_equal(err_text(&err), items[i].error);
        else
            assert_int_equal(o->kind, items[i].kind);
    }
}

static const struct {
    const char *name, *in, *want;
} trimmed[] = {
    {"none", "{\"a\":1}", "{\"a\":1}"},
    {"last", "{\"a\":1,\"managedFields\":[{}]}", "{\"a\":1}"},
    {"first", "{\"managedFields\":[],\"a\":1}", "{\"a\":1}"},
    {"alone", "{\"managedFields\":[{\"x\":[1]}]}", "{}"},
    {"brackets in strings", "{\"managedFields\":[\"]}\\\"]\",{\"f:a\":{}}],\"a\":1}", "{\"a\":1}"},
    {"the name as a value", "{\"a\":\"managedFields\"}", "{\"a\":\"managedFields\"}"},
    {"the name inside a string",
     "{\"a\":\"{\\\"managedFields\\\":[1]}\",\"managedFields\":[1],\"b\":2}",
     "{\"a\":\"{\\\"managedFields\\\":[1]}\",\"b\":2}"},
};

/* The bytes are kept, except managedFields. */
static void test_bytes(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(trimmed); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        struct kube_item item;
        CLEANUP(err_done) struct err err = {0};

        assert_int_equal(kube_item_read(&item, a, trimmed[i].in, strlen(trimmed[i].in), &err), 0);
        assert_int_equal(item.len, strlen(item.bytes));
        if (strcmp(item.bytes, trimmed[i].want) != 0)
            fail_msg("%s: %s", trimmed[i].name, item.bytes);
    }
}

static const struct {
    const char *json, *version; /* version NULL: none */
} versions[] = {
    {"{\"kind\":\"Service\",\"metadata\":{\"name\":\"a\",\"resourceVersion\":\"7\"}}", "7"},
    {" { \"metadata\" : { \"resourceVersion\" : \"7\" } }", "7"},
    {"{\"metadata\":{\"annotations\":{\"resourceVersion\":\"1\"},\"resourceVersion\":\"7\"}}", "7"},
    {"{\"resourceVersion\":\"1\",\"metadata\":{\"labels\":{\"resourceVersion\":\"2\"}}}", NULL},
    {"{\"a\":\"\\\"metadata\\\":{\",\"metadata\":{\"resourceVersion\":\"7\"}}", "7"},
    {"{\"metadata\":{\"resourceVersion\":\"\"}}", NULL},
    {"{\"metadata\":{\"resourceVersion\":", NULL},
    {"{\"metadata\"", NULL},
    {"[]", NULL},
    {"", NULL},
};

static void test_versions(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        CLEANUP(xfreep) char *got = kube_version_of(versions[i].json, strlen(versions[i].json));

        if (!str_eq(got, versions[i].version))
            fail_msg("%s: %s", versions[i].json, got != NULL ? got : "none");
    }
}

static void test_trim(void **state)
{
    (void)state;
    static const char json[] =
        "{\"metadata\":{\"name\":\"a\",\"uid\":\"u\",\"labels\":{\"l\":\"1\"},\"annotations\":{"
        "\"metallb.io/a\":\"1\",\"metallb.universe.tf/b\":\"2\",\"steellb.io/c\":\"3\","
        "\"kubectl.kubernetes.io/last-applied-configuration\":\"{}\",\"metallb.iox/d\":\"\"}},"
        "\"addressType\":\"IPv4\"}";
    static const struct {
        enum object_kind kind;
        const char *uid, *b;
        size_t annotations;
    } rows[] = {{OBJ_SERVICE, "u", "2", 3}, {OBJ_ENDPOINT_SLICE, "", NULL, 0}};

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        struct kube_item item;
        CLEANUP(object_freep) struct object *o = NULL;
        CLEANUP(err_done) struct err err = {0};

        assert_int_equal(kube_item_read(&item, a, json, strlen(json), &err), 0);
        assert_int_equal(kube_item_decode(&o, a, &item, rows[i].kind, &err), 0);
        assert_int_equal(o->meta.annotations.count, rows[i].annotations);
        assert_true(str_eq(annotation_find(&o->meta, "b"), rows[i].b));
        assert_int_equal(o->meta.labels.count, 1);
        assert_string_equal(o->meta.uid, rows[i].uid);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_events),    cmocka_unit_test(test_statuses),
        cmocka_unit_test(test_list_meta), cmocka_unit_test(test_items),
        cmocka_unit_test(test_trim),      cmocka_unit_test(test_bytes),
        cmocka_unit_test(test_versions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
