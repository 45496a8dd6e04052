/* SPDX-License-Identifier: Apache-2.0 */
/* How long our writes are delayed because of another controller, and how that is named. The test
 * sets the clock. */
#include "controller/other_controllers.h"
#include "model/status_writer.h"

#include "base/log.h"
#include "base/text.h"
#include "model/decode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct {
    kube_written_fn done;
    void *arg;
    unsigned asked;
    struct text told;
} seen; /* global, since the replaced functions have no argument for it */

void kube_writer_send(struct kube_writer *w, const char *key, const struct kube_request *request,
                      kube_written_fn done, void *arg)
{
    (void)w;
    (void)key;
    assert_string_equal(request->method, "GET");
    assert_string_equal(request->path, "/api/v1/namespaces/default/services/web");
    assert_null(seen.done);
    seen.done = done;
    seen.arg = arg;
    seen.asked++;
}

void kube_writer_forget(struct kube_writer *w, const void *arg)
{
    (void)w;
    assert_ptr_equal(arg, seen.arg);
    seen.done = NULL;
}

void kube_event(struct kube_events *e, const struct object *about, enum kube_event_type type,
                const char *reason, const char *fmt, ...)
{
    CLEANUP(xfreep) char *message = NULL;
    va_list ap;

    (void)e;
    assert_int_equal(type, KUBE_EVENT_WARNING);
    va_start(ap, fmt);
    message = xvasprintf(fmt, ap);
    va_end(ap);
    text_printf(&seen.told, "%s %s: %s\n", about->meta.name, reason, message);
}

static void answer(const char *json)
{
    const struct kube_reply reply = {
        .status = 200, .text = "", .reason = "", .bytes = json, .len = strlen(json)};
    kube_written_fn done = TAKE(seen.done);

    done(seen.arg, &reply);
}

struct fixture {
    struct store *store;
    struct other_controllers *r;
    struct object *web;
    struct mono now;
};

static struct object *web(const char *uid)
{
    CLEANUP(xfreep)
    char *json = xasprintf("{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{"
                           "\"namespace\":\"default\",\"name\":\"web\",\"uid\":\"%s\"}}",
                           uid);
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(err_done) struct err err = {0};
    json_t *document = json_loads(json, 0, NULL);
    struct object *o = NULL;

    assert_int_equal(object_decode(&o, document, (struct origin){.file = ""}, &faults, &err),
                     DECODE_OK);
    json_decref(document);
    return o;
}

static int set_up(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));

    memset(&seen, 0, sizeof(seen));
    f->store = store_new();
    f->web = web("1");
    store_put_take(f->store, f->web);
    f->r = other_controllers_new(&(struct other_controllers_options){.store = f->store});
    f->now = (struct mono){NS_PER_SEC};
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    other_controllers_free(f->r);
    assert_null(seen.done);
    store_free(f->store);
    text_done(&seen.told);
    free(f);
    return 0;
}

/* Our write was delayed, succeeded, and was overwritten again. */
static int64_t change(struct fixture *f)
{
    f->now = mono_add(f->now, other_controllers_pause(f->r, f->web) + NS_PER_MS);
    other_controllers_note(f->r, f->web, f->now);
    return other_controllers_pause(f->r, f->web) / NS_PER_SEC;
}

static void pauses_grow_and_end(void **state)
{
    static const int64_t want[] = {1, 2, 4, 8, 16, 32, 64, 128, 256, 256, 256};
    struct fixture *f = *state;

    assert_int_equal(other_controllers_pause(f->r, f->web), 0);
    for (int i = 0; i <= 20; i++)
        assert_int_equal(change(f), 0);
    for (size_t i = 0; i < ARRAY_SIZE(want); i++)
        assert_int_equal(change(f), want[i]);
    assert_int_equal(seen.asked, 1);
    answer("{}");
    f->now = mono_add(f->now, 600 * NS_PER_SEC); /* not overwritten since */
    assert_int_equal(change(f), 0);
}

/* ServiceLB writes a few times for each Pod of a rollout, and does not reply to our writes. */
static void a_rollout_causes_no_pause(void **state)
{
    struct fixture *f = *state;

    for (int pod = 0; pod < 100; pod++) {
        f->now = mono_add(f->now, 300 * NS_PER_MS);
        for (int i = 0; i < 5; i++)
            assert_int_equal(change(f), 0);
    }
    assert_int_equal(seen.asked, 1);
}

static void pauses_for_servicelb_do_not_grow(void **state)
{
    struct fixture *f = *state;

    while (seen.asked == 0)
        assert_int_equal(change(f), 0);
    answer("{\"metadata\":{\"managedFields\":[{\"manager\":\"k3s\",\"fieldsV1\":"
           "{\"f:status\":{\"f:loadBalancer\":{\"f:ingress\":{}}}}}]}}");
    for (int i = 0; i < 100; i++)
        assert_int_equal(change(f), 0);
}

static void another_of_the_same_name_starts_anew(void **state)
{
    struct fixture *f = *state;
    struct object *next = web("2");

    while (change(f) < 8)
        ;
    assert_int_equal(other_controllers_pause(f->r, next), 0);
    other_controllers_note(f->r, next, f->now);
    assert_int_equal(other_controllers_pause(f->r, next), 0);
    object_free(next);
}

/* Entries of Services that were overwritten once are removed. */
static void forgets(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 1000; i++) {
        struct object *o = web("1");
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        o->meta.name = name;
        other_controllers_note(f->r, o, f->now);
        o->meta.name = "";
        object_free(o);
        f->now = mono_add(f->now, NS_PER_SEC);
    }
    assert_int_equal(other_controllers_pause(f->r, f->web), 0);
}

#define MANAGED(entries) "{\"metadata\":{\"managedFields\":[" entries "]}}"
#define ENTRY(manager, time, fields)                                                               \
    "{\"manager\":\"" manager "\",\"time\":\"" time "\",\"fieldsV1\":{\"f:status\":" fields "}}"
#define ADDRESSES "{\"f:loadBalancer\":{\"f:ingress\":{}}}"

static void names_the_writer(void **state)
{
    static const struct {
        const char *document, *want;
    } rows[] = {
        {"{}", NULL},
        {MANAGED(""), NULL},
        {MANAGED(ENTRY("kubectl", "2026-01-02T00:00:00Z", "{\"f:conditions\":{}}")), NULL},
        {MANAGED(ENTRY("a", "2026-01-01T00:00:00Z", ADDRESSES) "," ENTRY(
             "b", "2026-01-02T00:00:00Z", ADDRESSES) "," ENTRY("c", "2026-01-03T00:00:00Z", "{}")),
         "b"},
        {MANAGED(ENTRY("b", "2026-01-02T00:00:00Z",
                       ADDRESSES) "," ENTRY("a", "2026-01-01T00:00:00Z", ADDRESSES)),
         "b"},
        {MANAGED("7,{\"manager\":7,\"fieldsV1\":{\"f:status\":" ADDRESSES "}}"), NULL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        json_t *document = json_loads(rows[i].document, 0, NULL);
        const char *got = service_status_writer(document);

        assert_non_null(document);
        if (!str_eq(got, rows[i].want))
            fail_msg("row %zu: %s", i, got != NULL ? got : "NULL");
        json_decref(document);
    }
}

static void tells_once(void **state)
{
    struct fixture *f = *state;

    while (change(f) < 4)
        ;
    answer(MANAGED(ENTRY("klipper-lb", "2026-01-02T00:00:00Z", ADDRESSES)));
    while (change(f) < 64)
        ;
    assert_int_equal(seen.asked, 1);
    assert_non_null(strstr(text_str(&seen.told),
                           "web StatusConflict: \"klipper-lb\" also writes the addresses"));
    assert_null(strstr(text_str(&seen.told) + 1, "web StatusConflict"));
}

static void tells_again_before_the_event_expires(void **state)
{
    struct fixture *f = *state;

    while (change(f) < 4)
        ;
    answer(MANAGED(ENTRY("kube-vip", "2026-01-02T00:00:00Z", ADDRESSES)));
    for (int64_t seconds = 0; seconds < 3000;)
        seconds += change(f);
    assert_int_equal(seen.asked, 2);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(pauses_grow_and_end),
        TEST(a_rollout_causes_no_pause),
        TEST(pauses_for_servicelb_do_not_grow),
        TEST(another_of_the_same_name_starts_anew),
        TEST(forgets),
        TEST(names_the_writer),
        TEST(tells_once),
        TEST(tells_again_before_the_event_expires),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
