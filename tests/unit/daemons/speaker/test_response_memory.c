/* SPDX-License-Identifier: Apache-2.0 */
/* Two speakers share what has responded, with a simulated clock and API server. */
#include "../../system/kube/fake_server.h"
#include "../../system/kube/fake_writes.h"
#include "../../system/net/fake_clock.h"
#include "base/mem.h"
#include "base/mono.h"
#include "net/loop.h"
#include "speaker/response_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct fixture {
    struct event_base *base;
    struct kube_client *client;
    struct kube_writer *writers[2];
    struct response_memory *speakers[2];
    bool is_down, is_web_gone;
    unsigned writes;
} f;

static uint64_t key(const char *service, uint16_t port)
{
    struct ip ip;

    assert_true(ip_parse(&ip, "2001:db8::1"));
    return response_key(service, ip, port, ip, false);
}

static void add_services(void *arg, struct response_set *to)
{
    (void)arg;
    (void)response_set_add(to, response_service_key("mail"));
    if (!f.is_web_gone)
        (void)response_set_add(to, response_service_key("web"));
}

static void restart(void)
{
    for (size_t i = 0; i < 2; i++) {
        response_memory_free(f.speakers[i]);
        f.speakers[i] = response_memory_new(&(struct response_memory_options){
            .base = f.base, .writer = f.writers[i], .namespace = "lb", .services = add_services});
    }
}

static void turn(void)
{
    for (int i = 0; i < 4; i++)
        (void)event_base_loop(f.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
}

static void serve(void)
{
    turn();
    for (size_t i = 0; i < fake_server.count; i++) {
        CLEANUP(xfreep) char *body = NULL;
        unsigned status;

        if (fake_server.requests[i].fetch == NULL)
            continue;
        f.writes += strncmp(fake_server.requests[i].line, "GET", 3) != 0;
        status = f.is_down ? 503 : server_write(fake_server.requests[i].line, &body);
        server_answer(i, 0, status, body != NULL ? body : "");
    }
}

/* The steps are so long that both speakers read the object before either writes it. */
static void pass(int seconds)
{
    for (int step = 0; step < 2 * seconds; step++) {
        fake_clock.ns += NS_PER_SEC / 2;
        serve();
    }
}

static bool recalls(uint64_t wanted)
{
    restart();
    assert_false(response_memory_has(f.speakers[0], wanted));
    pass(3);
    return response_memory_has(f.speakers[0], wanted);
}

static int set_up(void **state)
{
    CLEANUP(err_done) struct err err = {0};

    (void)state;
    f = (struct fixture){.base = loop_new()};
    if (kube_client_new(&f.client, &(struct kube_client_options){.base = f.base}, &err) < 0)
        return -1;
    for (size_t i = 0; i < 2; i++)
        f.writers[i] = kube_writer_new(f.base, f.client);
    fake_server.holds = "configurationstates";
    restart();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        response_memory_free(f.speakers[i]);
        kube_writer_free(f.writers[i]);
    }
    kube_client_free(f.client);
    server_reset();
    event_base_free(f.base);
    return 0;
}

static void test_concurrent_writes_are_merged(void **state)
{
    (void)state;
    for (uint16_t port = 80; port < 82; port++) { /* both create it, then both update it */
        response_memory_add(f.speakers[0], key("web", port));
        response_memory_add(f.speakers[1], key("mail", port));
        pass(10);
        assert_true(recalls(key("web", port)) && recalls(key("mail", port)));
    }
    assert_false(recalls(key("web", 82)));
}

static void test_a_restart_and_a_silent_port_write_nothing(void **state)
{
    (void)state;
    response_memory_add(f.speakers[0], key("web", 80));
    pass(5);
    restart();
    for (int i = 0; i < 120; i++) {
        response_memory_add(f.speakers[1], key("web", 80));
        assert_false(response_memory_has(f.speakers[1], key("mail", 25)));
        pass(30);
    }
    assert_int_equal(f.writes, 2);              /* the object and its result */
    assert_in_range(fake_server.count, 10, 16); /* one read in five minutes */
}

static void test_retries_with_backoff(void **state)
{
    (void)state;
    f.is_down = true;
    response_memory_add(f.speakers[0], key("web", 80));
    pass(600);
    assert_in_range(fake_server.count, 2, 12);
    f.is_down = false;
    pass(310);
    assert_true(recalls(key("web", 80)));
}

static void test_forgets_one_service(void **state)
{
    (void)state;
    response_memory_add(f.speakers[0], key("web", 80));
    response_memory_add(f.speakers[0], key("mail", 25));
    pass(5);
    f.is_web_gone = true;
    response_memory_forget(f.speakers[0], response_service_key("web"));
    pass(5);
    f.is_web_gone = false;
    assert_false(recalls(key("web", 80)));
    assert_true(recalls(key("mail", 25)));
}

static void test_a_full_set_fits_an_annotation(void **state)
{
    CLEANUP(response_set_done) struct response_set set = {0};
    CLEANUP(xfreep) char *text = NULL;

    (void)state;
    while (response_set_add(&set, set.count))
        assert_in_range(set.count, 1, RESPONSE_SET_MAX);
    text = response_set_format(&set);
    assert_in_range(strlen(text), RESPONSE_SET_MAX, 255 << 10);
}

/* The first request has edited the object, and its response is still to come. */
static void test_a_key_during_a_write_is_saved_next(void **state)
{
    (void)state;
    response_memory_add(f.speakers[0], key("web", 80));
    pass(10);
    response_memory_add(f.speakers[0], key("web", 81));
    fake_clock.ns += NS_PER_SEC;
    serve(); /* the read */
    turn();
    assert_memory_equal(fake_server.requests[fake_server.count - 1].line, "PUT", 3);
    response_memory_add(f.speakers[0], key("web", 82));
    pass(5);
    assert_true(recalls(key("web", 82)));
}

static void test_an_unsaved_key_is_forgotten_too(void **state)
{
    (void)state;
    response_memory_add(f.speakers[0], key("web", 80));
    assert_true(response_memory_has(f.speakers[0], key("web", 80)));
    response_memory_forget(f.speakers[0], response_service_key("web"));
    assert_false(response_memory_has(f.speakers[0], key("web", 80)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_concurrent_writes_are_merged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_restart_and_a_silent_port_write_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_retries_with_backoff, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_forgets_one_service, set_up, tear_down),
        cmocka_unit_test(test_a_full_set_fits_an_annotation),
        cmocka_unit_test_setup_teardown(test_a_key_during_a_write_is_saved_next, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_unsaved_key_is_forgotten_too, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
