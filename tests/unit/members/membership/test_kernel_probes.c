/* SPDX-License-Identifier: Apache-2.0 */
#include "membership/kernel_probes.h"

#include "base/fd.h"
#include "base/log.h"
#include "net/loop.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

struct seen {
    unsigned answers, oldest, logged;
};

static void on_answer(void *arg, const char *node, bool is_listening)
{
    struct seen *seen = arg;

    assert_false(is_listening);
    seen->answers++;
    seen->oldest += strcmp(node, "oldest") == 0;
}

static void on_log(void *arg, enum log_level level, const char *line, size_t len)
{
    struct seen *seen = arg;

    (void)level;
    seen->logged += memmem(line, len, "too many", strlen("too many")) != NULL;
}

static void the_oldest_probe_gives_way(void **state)
{
    CLEANUP(fd_closep) int fd = socket(AF_INET, SOCK_STREAM, 0); /* reserves a closed port */
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(at);

    (void)state;
    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    for (unsigned excess = 0; excess <= 1; excess++) {
        const struct endpoint to = {.ip = ip_v4(INADDR_LOOPBACK), .port = ntohs(at.sin_port)};
        struct seen seen = {0};
        struct event_base *base = loop_new();
        struct kernel_probes *k = kernel_probes_new(base, on_answer, &seen);

        log_set_output(on_log, &seen);
        for (unsigned i = 0; i < 128 + excess; i++)
            kernel_probes_send(k, i == 0 ? "oldest" : "other", to);
        log_set_output(NULL, NULL);
        for (int i = 0; i < 128 && seen.answers < 128; i++)
            event_base_loop(base, EVLOOP_ONCE);
        assert_int_equal(seen.answers, 128);
        assert_int_equal(seen.oldest, 1 - excess);
        assert_int_equal(seen.logged, excess);
        kernel_probes_free(k);
        event_base_free(base);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_oldest_probe_gives_way)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
