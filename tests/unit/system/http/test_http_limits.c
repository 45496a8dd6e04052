/* SPDX-License-Identifier: Apache-2.0 */
/* The health and metrics servers at their limits in steellb(1), with clients on loopback. */
#include "http/health.h"
#include "http/metrics_server.h"

#include "../net/fake_clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/loop.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    CLIENTS = 33,
    PATIENCE_TURNS = 50000,
    LINE_COST = 128, /* bytes that a server adds for each line of a request */
    SOURCES = 1024,  /* of 64 KiB each, so that the socket buffers cannot hold a response */
};

struct fixture {
    struct event_base *base;
    struct sockaddr_in at;
    struct health *health;
    struct metrics_server *metrics;
    int fds[CLIENTS];
    size_t count;
    struct text log;
};

static void on_log(void *arg, enum log_level level, const char *line, size_t len)
{
    (void)level;
    text_add_n(arg, line, len);
}

static int set_up(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof(f->at);

    f->base = loop_new();
    f->at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(fd, (struct sockaddr *)&f->at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&f->at, &len), 0);
    close(fd);
    log_set_output(on_log, &f->log);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < f->count; i++)
        close(f->fds[i]);
    health_free(f->health);
    metrics_server_free(f->metrics);
    event_base_free(f->base);
    log_set_output(NULL, NULL);
    text_done(&f->log);
    free(f);
    return 0;
}

/* --- servers --- */

static void start_health(struct fixture *f)
{
    CLEANUP(err_done) struct err err = {0};

    assert_int_equal(health_new(&f->health, f->base, "127.0.0.1", ntohs(f->at.sin_port), &err), 0);
}

static void emit_filler(struct exposition *x, unsigned which, const void *owner)
{
    CLEANUP(xfreep) char *filler = xasprintf("%*s", 64 << 10, "");

    (void)which;
    (void)owner;
    exposition_uint(x, 1, {"filler", filler});
}

static void start_metrics(struct fixture *f)
{
    static const struct metric_family family = {"filler", METRIC_GAUGE, "", emit_filler, 0};
    CLEANUP(xfreep) struct metric_group *sources = xcalloc(SOURCES, sizeof(*sources));
    const struct metrics_server_options options = {.base = f->base,
                                                   .address = "127.0.0.1",
                                                   .port = ntohs(f->at.sin_port),
                                                   .sources = sources,
                                                   .source_count = SOURCES};
    CLEANUP(err_done) struct err err = {0};

    for (size_t i = 0; i < SOURCES; i++)
        sources[i] = (struct metric_group){&family, 1, NULL};
    assert_int_equal(metrics_server_new(&f->metrics, &options, &err), 0);
}

/* --- clients --- */

/* The clock is slow enough that no time limit of the server ends during a test. */
static void turn(struct fixture *f)
{
    fake_clock.ns += 100 * NS_PER_US;
    event_base_loop(f->base, EVLOOP_NONBLOCK);
}

static bool is_readable(int fd, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) > 0;
}

/* Returns the length of the next bytes, or 0 at the end of the connection. */
static size_t receive(struct fixture *f, int fd, char *ret, size_t size)
{
    ssize_t len;

    for (int i = 0; !is_readable(fd, i > 100); i++) {
        assert_true(i < PATIENCE_TURNS);
        turn(f);
    }
    len = recv(fd, ret, size, 0);
    return len > 0 ? (size_t)len : 0;
}

static int open_client(struct fixture *f)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(connect(fd, (struct sockaddr *)&f->at, sizeof(f->at)), 0);
    return f->fds[f->count++] = fd;
}

/* Returns once the server has read the text. */
static void deliver(struct fixture *f, int fd, const char *text)
{
    int unsent = 1;

    assert_int_equal(send(fd, text, strlen(text), 0), strlen(text));
    for (int i = 0; unsent > 0; i++) {
        assert_true(i < PATIENCE_TURNS);
        turn(f);
        (void)poll(NULL, 0, i > 0);
        assert_int_equal(ioctl(fd, SIOCOUTQ, &unsent), 0);
    }
    for (int i = 0; i < 100; i++)
        turn(f);
}

static void expect_status(struct fixture *f, int fd, const char *path, const char *status)
{
    CLEANUP(xfreep) char *request = xasprintf("GET %s HTTP/1.1\r\n\r\n", path);
    char got[sizeof("HTTP/1.1 200")] = "";

    assert_int_equal(send(fd, request, strlen(request), 0), strlen(request));
    assert_int_equal(receive(f, fd, got, sizeof(got) - 1), sizeof(got) - 1);
    assert_string_equal(got + strlen("HTTP/1.1 "), status);
}

static bool has_logged(const struct fixture *f, const char *text)
{
    return strstr(text_str(&f->log), text) != NULL;
}

/* --- tests --- */

static void check_connections(struct fixture *f, size_t limit)
{
    char byte;

    for (size_t i = 0; i < limit; i++)
        deliver(f, open_client(f), "G");
    for (size_t i = 0; i < limit; i++)
        assert_false(is_readable(f->fds[i], 0));
    expect_status(f, open_client(f), "/none", "404");
    assert_int_equal(receive(f, f->fds[0], &byte, 1), 0);
    for (size_t i = 1; i < limit; i++)
        assert_false(is_readable(f->fds[i], 0));
}

static void health_keeps_32_connections(void **state)
{
    start_health(*state);
    check_connections(*state, 32);
}

static void metrics_keep_20_connections(void **state)
{
    start_metrics(*state);
    check_connections(*state, 20);
}

/* Incomplete requests use exactly `limit` bytes together. The second one is the largest. */
static void check_memory(struct fixture *f, size_t limit)
{
    enum { REQUESTS = 16 };
    static const char start[] = "GET / HTTP/1.1\r\nFiller: ";
    char byte;

    for (size_t i = 0; i < REQUESTS; i++) {
        size_t size = limit / REQUESTS + (i == 1) - (i == 0);
        CLEANUP(xfreep) char *head = xasprintf("%-*s", (int)(size - LINE_COST), start);

        deliver(f, open_client(f), head);
    }
    assert_false(has_logged(f, "requests have too many bytes together"));
    deliver(f, f->fds[0], "x");
    assert_true(has_logged(f, "requests have too many bytes together"));
    assert_int_equal(receive(f, f->fds[1], &byte, 1), 0);
    for (size_t i = 0; i < REQUESTS; i++)
        assert_int_equal(is_readable(f->fds[i], 0), i == 1);
}

static void health_buffers_128_kib(void **state)
{
    start_health(*state);
    check_memory(*state, 128 << 10);
}

static void metrics_buffer_256_kib(void **state)
{
    start_metrics(*state);
    check_memory(*state, 256 << 10);
}

static void four_scrapes_run_at_once(void **state)
{
    struct fixture *f = *state;

    start_metrics(f);
    for (int i = 0; i < 4; i++)
        expect_status(f, open_client(f), "/metrics", "200");
    assert_false(has_logged(f, "too many scrapes at once"));
    expect_status(f, open_client(f), "/metrics", "503");
    assert_true(has_logged(f, "too many scrapes at once"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(health_keeps_32_connections), TEST(metrics_keep_20_connections),
        TEST(health_buffers_128_kib),      TEST(metrics_buffer_256_kib),
        TEST(four_scrapes_run_at_once),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
