/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "kube/kube_proto.h"
#include "kube/kube_scan.h"

#include "proto_events.h"
#include "proto_lists.h"

#define BYTES(of) of, sizeof(of) - 1

static const struct {
    const char *bytes;
    size_t len;
    enum kube_watch_type type;
    bool ends_initial_events;
    const char *object; /* the resulting document */
} events[] = {
    {BYTES(proto_service), KUBE_WATCH_ADDED, false,
     "{'apiVersion': 'v1', 'kind': 'Service',"
     " 'metadata': {'name': 'web', 'namespace': 'default', 'resourceVersion': '252',"
     "  'uid': 'e1375bc2-0d14-4016-a909-632e925e0fe2', 'creationTimestamp': '2026-12-18T15:40:01Z',"
     "  'labels': {'a': 'b'}, 'annotations': {'metallb.io/address-pool': 'p', 'other': 'x'}},"
     " 'spec': {'type': 'LoadBalancer', 'clusterIP': '198.19.196.126',"
     "  'clusterIPs': ['198.19.196.126'], 'ipFamilies': ['IPv4'], 'ipFamilyPolicy': 'SingleStack',"
     "  'externalTrafficPolicy': 'Local', 'healthCheckNodePort': 32229,"
     "  'publishNotReadyAddresses': true, 'sessionAffinity': 'None',"
     "  'loadBalancerClass': 'c.io/x', 'selector': {'app': 'web'},"
     "  'ports': [{'name': 'http', 'protocol': 'TCP', 'port': 80},"
     "            {'name': 'https', 'protocol': 'TCP', 'port': 443}]},"
     " 'status': {'loadBalancer': {'ingress': [{'ip': '192.0.2.1', 'ipMode': 'VIP'},"
     "                                         {'hostname': 'h'}]}}}"},
    {BYTES(proto_slice), KUBE_WATCH_ADDED, false,
     "{'apiVersion': 'discovery.k8s.io/v1', 'kind': 'EndpointSlice', 'addressType': 'IPv4',"
     " 'metadata': {'name': 'web-1', 'namespace': 'default', 'resourceVersion': '253',"
     "  'uid': '38c9ce55-603e-46b9-9abe-1a1918c06795', 'creationTimestamp': '2026-12-18T15:40:02Z',"
     "  'labels': {'kubernetes.io/service-name': 'web'}},"
     " 'ports': [{'protocol': 'TCP', 'port': 8080}],"
     " 'endpoints': [{'addresses': ['10.0.0.1'], 'nodeName': 'oak',"
     "                'conditions': {'ready': false, 'serving': true, 'terminating': true}},"
     "               {'addresses': ['10.0.0.2'], 'conditions': {}}]}"},
    {BYTES(proto_node), KUBE_WATCH_ADDED, false,
     "{'apiVersion': 'v1', 'kind': 'Node',"
     " 'metadata': {'name': 'oak', 'resourceVersion': '255',"
     "  'uid': '33024483-d40c-4635-994e-d8df80d38715', 'creationTimestamp': '2026-12-18T15:40:02Z',"
     "  'labels': {'kubernetes.io/hostname': 'oak'},"
     "  'managedFields': [{'time': '2026-12-18T15:40:02Z', 'fieldsV1': {'Raw':"
     "   '{\\'f:metadata\\':{\\'f:labels\\':{\\'.\\':{},\\'f:kubernetes.io/hostname\\':{}}}}'}},"
     "   {'time': '2026-12-18T15:40:02Z', 'fieldsV1': {'Raw': '{\\'f:status\\':{\\'f:addresses\\':"
     "{\\'.\\':{},\\'k:{\\\\\\'type\\\\\\':\\\\\\'InternalIP\\\\\\'}\\':"
     "{\\'.\\':{},\\'f:address\\':{},\\'f:type\\':{}}},\\'f:conditions\\':"
     "{\\'.\\':{},\\'k:{\\\\\\'type\\\\\\':\\\\\\'NetworkUnavailable\\\\\\'}\\':"
     "{\\'.\\':{},\\'f:lastHeartbeatTime\\':{},\\'f:lastTransitionTime\\':{},"
     "\\'f:status\\':{},\\'f:type\\':{}}}}}'}}]},"
     " 'spec': {'unschedulable': false},"
     " 'status': {'addresses': [{'type': 'InternalIP', 'address': '192.0.2.9'}],"
     "            'conditions': [{'type': 'NetworkUnavailable', 'status': 'True'}]}}"},
    {BYTES(proto_bookmark), KUBE_WATCH_BOOKMARK, true,
     "{'apiVersion': 'discovery.k8s.io/v1', 'kind': 'EndpointSlice',"
     " 'metadata': {'resourceVersion': '255',"
     "  'annotations': {'k8s.io/initial-events-end': 'true'}}}"},
};

static json_t *expected(const char *text)
{
    CLEANUP(xfreep) char *json = xstrdup(text);
    json_t *doc;

    for (char *c = json; *c != '\0'; c++)
        *c = (char)(*c == '\'' ? '"' : *c);
    doc = json_loads(json, 0, NULL);
    assert_non_null(doc);
    return doc;
}

static void assert_value(const struct value *got, const struct value *want, const char *where)
{
    bool is_time = value_is(got, VALUE_TIME); /* a string in JSON */

    if (got == NULL || got->type != (is_time ? VALUE_TIME : want->type))
        fail_msg("%s: absent, or of another type", where);
    else if (is_time)
        assert_string_equal(kube_time_format(got->integer).s, want->text.chars);
    else if (want->type == VALUE_TEXT)
        assert_string_equal(got->text.chars, want->text.chars);
    else if (want->type == VALUE_INTEGER)
        assert_int_equal(got->integer, want->integer);
    else if (want->type == VALUE_BOOL)
        assert_int_equal(got->is_true, want->is_true);
    else
        assert_int_equal(value_count(got), value_count(want));
    for (const struct value *w = value_first(want), *g = value_first(got); w != NULL;
         w = w->next, g = g->next)
        assert_value(w->key != NULL ? value_get(got, w->key) : g, w,
                     w->key != NULL ? w->key : where);
}

static void assert_object(const struct value *got, const char *wanted)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *want = expected(wanted);

    assert_value(got, value_of_json(a, want), "object");
    json_decref(want);
}

static void test_events(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        CLEANUP(err_done) struct err err = {0};
        struct kube_watch_event e;

        if (kube_watch_event_read(&e, a, events[i].bytes, events[i].len, &err) < 0)
            fail_msg("event %zu: %s", i, err_text(&err));
        assert_int_equal(e.type, events[i].type);
        assert_int_equal(e.ends_initial_events, events[i].ends_initial_events);
        assert_null(e.object.bytes);
        assert_object(e.object.doc, events[i].object);
    }
}

static void test_status(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct value *doc;

    (void)state;
    assert_true(kube_proto_is(BYTES(proto_status)));
    assert_int_equal(kube_proto_read(&doc, a, BYTES(proto_status), &err), 0);
    assert_object(doc, "{'apiVersion': 'v1', 'kind': 'Status', 'reason': 'BadRequest', 'code': 400,"
                       " 'message': 'field label not supported: spec.bogus'}");
}

/* A truncated event is rejected, wherever it ends. Each is in memory of its own size, for the
 * sanitizers. */
static void test_cut(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        for (size_t len = 0; len < events[i].len; len++) {
            CLEANUP(arena_freep) struct arena *a = arena_new();
            CLEANUP(err_done) struct err err = {0};
            CLEANUP(xfreep) char *cut = xmalloc(len + 1);
            struct kube_watch_event e;

            memcpy(cut, events[i].bytes, len);
            assert_int_equal(kube_watch_event_read(&e, a, cut, len, &err), -EBADMSG);
        }
    }
}

/* Each is the message of a Status, in its envelope. */
static const struct {
    const char *name, *bytes;
    size_t len;
    const char *object; /* NULL: rejected */
} messages[] = {
    {"nothing", BYTES(""), "{}"},
    {"unknown fields of every type", BYTES("\370\001\001\371\00112345678\372\001\001x\375\0011234"),
     "{}"},
    {"the last of two", BYTES("\0601\0602"), "{'code': 50}"},
    {"a number below 0", BYTES("\060\377\377\377\377\377\377\377\377\377\001"), "{'code': -1}"},
    {"a number without end", BYTES("\060\377\377\377\377\377\377\377\377\377\377\001"), NULL},
    {"a text as a number", BYTES("\030\001"), NULL},
    {"a number as a text", BYTES("\062\0011"), NULL},
    {"no UTF-8", BYTES("\032\001\377"), "{'message': '\357\277\275'}"},
    {"a group", BYTES("\033\034"), NULL},
    {"a length beyond the end", BYTES("\032\002a"), NULL},
    {"a length beyond all", BYTES("\032\377\377\377\377\377\377\377\377\377\001"), NULL},
};

static bool is_of_message(const char *key)
{
    return strcmp(key, "apiVersion") != 0 && strcmp(key, "kind") != 0;
}

static void test_messages(void **state)
{
    static const char head[] = "k8s\0\012\014\012\002v1\022\006Status\022";

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        CLEANUP(err_done) struct err err = {0};
        CLEANUP(text_done) struct text t = {0};
        const char len = (char)messages[i].len;
        struct value *doc;
        int r;

        text_add_n(&t, BYTES(head));
        text_add_n(&t, &len, 1);
        text_add_n(&t, messages[i].bytes, messages[i].len);
        r = kube_proto_read(&doc, a, t.chars, t.len, &err);
        if ((r < 0) != (messages[i].object == NULL))
            fail_msg("%s: %d", messages[i].name, r);
        if (r < 0)
            continue;
        value_keep(doc, is_of_message);
        assert_object(doc, messages[i].object);
    }
}

static const struct {
    const char *bytes;
    size_t len;
    enum object_kind kind;
    const char *names, *version;
    bool goes_on;
} lists[] = {
    {BYTES(proto_services), OBJ_SERVICE, "a b ", "208", false},
    {BYTES(proto_page), OBJ_ENDPOINT_SLICE, "a-1 ", "209", true},
    {BYTES(proto_no_services), OBJ_SERVICE, "", "201", false},
};

static void test_lists(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        CLEANUP(kube_scan_freep) struct kube_scan *s = kube_scan_new(KUBE_SCAN_LIST, 1 << 20);
        CLEANUP(arena_freep) struct arena *a = arena_new();
        CLEANUP(text_done) struct text names = {0};
        CLEANUP(err_done) struct err err = {0};
        struct kube_list_meta meta;
        const char *value;
        size_t len;

        kube_scan_feed(s, lists[i].bytes, lists[i].len);
        while (kube_scan_next(s, &value, &len, &err) > 0) {
            CLEANUP(object_freep) struct object *o = NULL;
            struct kube_item item;

            assert_int_equal(kube_listed_read(&item, a, lists[i].kind, value, len, &err), 0);
            text_printf(&names, "%s ", item.name);
            assert_int_equal(kube_item_decode(&o, a, &item, lists[i].kind, &err), 0);
        }
        assert_int_equal(kube_scan_finish(s, &err), 0);
        assert_string_equal(text_str(&names), lists[i].names);
        value = kube_scan_rest(s, &len);
        assert_int_equal(kube_list_meta_read(&meta, a, value, len, &err), 0);
        assert_string_equal(meta.resource_version, lists[i].version);
        assert_int_equal(*meta.continue_token != '\0', lists[i].goes_on);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_events),   cmocka_unit_test(test_status), cmocka_unit_test(test_cut),
        cmocka_unit_test(test_messages), cmocka_unit_test(test_lists),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
