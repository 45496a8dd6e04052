/* SPDX-License-Identifier: Apache-2.0 */
/* A test server on the loopback interface simulates kube-proxy. */
#include "announce/proxy_health.h"

#include "../../system/net/fake_clock.h"
#include "base/mono.h"
#include "base/text.h"

#include <event2/http.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

enum { STEP_MS = 50 };

struct fixture {
    struct event_base *base;
    struct evhttp *server;
    uint16_t port;
    int status;       /* HTTP status of its responses */
    struct ip second; /* stands for the node's address in the other family */
    int second_status;
    unsigned asked;
    struct proxy_health *health;
    struct text changed;
};

static void on_request(struct evhttp_request *request, void *arg)
{
    struct fixture *f = arg;
    const bool is_second = str_eq(evhttp_request_get_host(request), "127.0.0.2");

    assert_string_equal(evhttp_request_get_uri(request), "/healthz");
    f->asked++;
    evhttp_send_reply(request, is_second ? f->second_status : f->status, NULL, NULL);
}

static void on_changed(void *arg, const void *holder)
{
    struct fixture *f = arg;

    text_printf(&f->changed, "%s\n", (const char *)holder);
}

static uint16_t port_of(const struct evhttp_bound_socket *s)
{
    struct sockaddr_in a = {0};
    socklen_t len = sizeof(a);
    int fd = evhttp_bound_socket_get_fd((struct evhttp_bound_socket *)(uintptr_t)s);

    assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &len), 0);
    return ntohs(a.sin_port);
}

static int set_up(void **state)
{
    static struct fixture f;
    struct proxy_health_options options = {.changed = on_changed, .arg = &f};

    f = (struct fixture){.base = event_base_new(), .status = HTTP_SERVUNAVAIL};
    f.server = evhttp_new(f.base);
    f.port = port_of(evhttp_bind_socket_with_handle(f.server, "127.0.0.1", 0));
    evhttp_set_gencb(f.server, on_request, &f);
    options.base = f.base;
    f.health = proxy_health_new(&options);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    proxy_health_free(f->health);
    if (f->server != NULL)
        evhttp_free(f->server);
    event_base_free(f->base);
    text_done(&f->changed);
    return 0;
}

static enum proxy_state look(struct fixture *f, const char *holder)
{
    return proxy_health_look(f->health, holder, ip_v4(INADDR_LOOPBACK), f->second, f->port);
}

/* The kernel delivers on the loopback interface at once, but each step is a turn of its own. */
static void pass(struct fixture *f, int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        for (int i = 0; i < 20; i++)
            event_base_loop(f->base, EVLOOP_NONBLOCK);
        fake_clock.ns += STEP_MS * NS_PER_MS;
    }
}

static void waits_for_the_rules(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(look(f, "web"), PROXY_ASKED);
    pass(f, 5000);
    assert_int_equal(look(f, "web"), PROXY_REFUSES);
    assert_string_equal(text_str(&f->changed), "web\n");
    assert_in_range(f->asked, 10, 100);
    f->status = HTTP_OK;
    pass(f, 200);
    assert_string_equal(text_str(&f->changed), "web\nweb\n");
    assert_int_equal(look(f, "web"), PROXY_SERVES);
}

static void waits_for_both_families(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(evhttp_bind_socket(f->server, "127.0.0.2", f->port), 0);
    f->second = ip_v4(INADDR_LOOPBACK + 1);
    for (int second_is_late = 0; second_is_late < 2; second_is_late++) {
        f->status = second_is_late ? HTTP_OK : HTTP_SERVUNAVAIL;
        f->second_status = second_is_late ? HTTP_SERVUNAVAIL : HTTP_OK;
        assert_int_equal(look(f, "web"), PROXY_ASKED);
        pass(f, 1000);
        assert_int_equal(look(f, "web"), PROXY_REFUSES);
        f->status = f->second_status = HTTP_OK;
        pass(f, 200);
        assert_int_equal(look(f, "web"), PROXY_SERVES);
        proxy_health_forget(f->health, "web");
    }
}

static void a_proxy_may_listen_in_only_one_family(void **state)
{
    struct fixture *f = *state;

    f->status = HTTP_OK;
    f->second = ip_v4(INADDR_LOOPBACK + 1);
    assert_int_equal(look(f, "web"), PROXY_ASKED);
    pass(f, 200);
    assert_int_equal(look(f, "web"), PROXY_SERVES);
}

/* Another proxy may have no such port. */
static void a_closed_port_is_silent(void **state)
{
    struct fixture *f = *state;

    evhttp_free(f->server);
    f->server = NULL;
    assert_int_equal(look(f, "web"), PROXY_ASKED);
    pass(f, 200);
    assert_int_equal(look(f, "web"), PROXY_SILENT);
}

static void asks_less_often_after_ten_seconds(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(look(f, "web"), PROXY_ASKED);
    pass(f, 25000);
    f->asked = 0;
    pass(f, 5000);
    assert_in_range(f->asked, 3, 6);
}

static void another_port_is_asked_anew(void **state)
{
    struct fixture *f = *state;

    f->status = HTTP_OK;
    assert_int_equal(look(f, "web"), PROXY_ASKED);
    pass(f, 200);
    assert_int_equal(look(f, "web"), PROXY_SERVES);
    f->port++;
    assert_int_equal(look(f, "web"), PROXY_ASKED);
}

static void the_holder_goes_meanwhile(void **state)
{
    struct fixture *f = *state;

    f->status = HTTP_OK;
    for (int turns = 0; turns < 8; turns++) { /* in each phase of the connection */
        assert_int_equal(look(f, "web"), PROXY_ASKED);
        for (int i = 0; i < turns; i++)
            event_base_loop(f->base, EVLOOP_NONBLOCK);
        if (f->changed.len > 0)
            break;
        proxy_health_forget(f->health, "web");
    }
    proxy_health_forget(f->health, "web");
    proxy_health_forget(f->health, "db"); /* unknown */
    text_done(&f->changed);
    pass(f, 3000);
    assert_string_equal(text_str(&f->changed), "");
}

static struct ip parsed(const char *text)
{
    struct ip ip = {0};

    assert_true(*text == '\0' || ip_parse(&ip, text));
    return ip;
}

static void asks_in_the_family_of_the_service(void **state)
{
    static const struct {
        const char *internal_v4, *internal_v6, *external_v4, *service, *want;
    } rows[] = {
        {"192.0.2.1", "2001:db8::1", "", "198.18.0.1", "192.0.2.1"},
        {"192.0.2.1", "2001:db8::1", "", "2001:db8:1::1", "2001:db8::1"},
        {"192.0.2.1", "", "203.0.113.1", "198.18.0.1", "192.0.2.1"},
        {"", "", "203.0.113.1", "198.18.0.1", "203.0.113.1"},
        {"", "2001:db8::1", "203.0.113.1", "198.18.0.1", "203.0.113.1"},
        {"192.0.2.1", "", "", "2001:db8:1::1", "192.0.2.1"},
        {"", "", "", "198.18.0.1", "127.0.0.1"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct node node = {.internal_v4 = parsed(rows[i].internal_v4),
                                  .internal_v6 = parsed(rows[i].internal_v6),
                                  .external_v4 = parsed(rows[i].external_v4)};
        const struct ip service = parsed(rows[i].service);

        assert_string_equal(ip_format(proxy_health_address(&node, &service, 1)).s, rows[i].want);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(waits_for_the_rules),
        TEST(waits_for_both_families),
        TEST(a_proxy_may_listen_in_only_one_family),
        TEST(a_closed_port_is_silent),
        TEST(asks_less_often_after_ten_seconds),
        TEST(another_port_is_asked_anew),
        TEST(the_holder_goes_meanwhile),
        cmocka_unit_test(asks_in_the_family_of_the_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
