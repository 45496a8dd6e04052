/* SPDX-License-Identifier: Apache-2.0 */
/* A real rules process and a fake clock. All requests are invalid, so none reaches the kernel. */
#include "rules/rules_process.h"

#include "../../system/net/fake_clock.h"
#include "base/fd.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static struct {
    struct event_base *base;
    struct rules_channel *channel;
    pid_t child;
    int deaths, results[4];
    size_t result_count;
} t;

static void on_died(void *arg)
{
    (void)arg;
    t.deaths++;
}

static void on_reply(void *arg, int result, struct rd rest)
{
    (void)arg;
    (void)rest;
    t.results[t.result_count++] = result;
}

static pid_t find_child(void)
{
    CLEANUP(text_done) struct text children = {0};
    struct err err = {0};

    assert_int_equal(file_read(&children, "/proc/thread-self/children", 64, &err), 0);
    return (pid_t)strtol(text_str(&children), NULL, 10);
}

static int start(void **state)
{
    const struct rules_options options = {.owner = "", .address_features = ADDRESS_PING};
    struct err err = {0};

    (void)state;
    t.deaths = 0;
    t.result_count = 0;
    t.base = event_base_new();
    event_base_priority_init(t.base, LOOP_PRIORITIES);
    assert_int_equal(rules_process_start(&options, t.base, on_died, NULL, &err), 0);
    t.channel = rules_process_channel(RULES_ADDRESSES);
    t.child = find_child();
    assert_true(t.child > 0);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    assert_int_equal(rules_process_stop(), t.deaths == 0);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* no child is left */
    event_base_free(t.base);
    return 0;
}

static void ask(size_t len)
{
    CLEANUP(wr_done) struct wr w = wr_growing();

    wr_zeros(&w, len);
    rules_channel_ask(t.channel, &w, on_reply, NULL);
}

static bool wait_for_replies(void)
{
    return rules_channel_wait(t.channel, mono_add(mono_now(), 60 * NS_PER_SEC));
}

static void pass(int seconds, int step)
{
    for (int i = 0; i < seconds; i += step) {
        fake_clock.ns += step * NS_PER_SEC;
        event_base_loop(t.base, EVLOOP_NONBLOCK);
    }
}

static void pause_child(void)
{
    assert_int_equal(kill(t.child, SIGSTOP), 0);
    assert_int_equal(waitpid(t.child, NULL, WUNTRACED), t.child);
}

static void bad_requests_are_answered_in_order(void **state)
{
    (void)state;
    ask(1);
    ask(RULES_REQUEST_MAX + 1);
    ask(RULES_REQUEST_MAX);
    assert_true(wait_for_replies());
    assert_int_equal(t.result_count, 3);
    assert_int_equal(t.results[0], -EINVAL);
    assert_int_equal(t.results[1], -EMSGSIZE);
    assert_int_equal(t.results[2], -EINVAL);
}

static void a_job_that_was_not_allowed_has_no_pipe(void **state)
{
    (void)state;
    assert_true(t.channel->is_open);
    assert_false(rules_process_channel(RULES_DNAT)->is_open);
    assert_false(rules_process_channel(RULES_SWEEP)->is_open);
}

static void a_hang_counts_as_a_death(void **state)
{
    (void)state;
    pause_child();
    pass(300, 1); /* nothing is expected of it */
    ask(1);
    pass(110, 1);
    assert_int_equal(t.deaths, 0);
    pass(20, 1);
    assert_int_equal(t.deaths, 1);
    assert_false(wait_for_replies());
}

static void a_pause_of_the_machine_is_no_hang(void **state)
{
    (void)state;
    pause_child();
    ask(1);
    pass(3600, 3600);
    assert_int_equal(kill(t.child, SIGCONT), 0);
    assert_true(wait_for_replies());
    pass(300, 1);
    assert_int_equal(t.deaths, 0);
}

static void a_death_is_reported_once(void **state)
{
    siginfo_t info;

    (void)state;
    assert_int_equal(kill(t.child, SIGKILL), 0);
    assert_int_equal(waitid(P_PID, (id_t)t.child, &info, WEXITED | WNOWAIT), 0);
    ask(1);
    pass(300, 1);
    assert_int_equal(t.deaths, 1);
    assert_int_equal(t.result_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(bad_requests_are_answered_in_order, start, stop),
        cmocka_unit_test_setup_teardown(a_job_that_was_not_allowed_has_no_pipe, start, stop),
        cmocka_unit_test_setup_teardown(a_hang_counts_as_a_death, start, stop),
        cmocka_unit_test_setup_teardown(a_pause_of_the_machine_is_no_hang, start, stop),
        cmocka_unit_test_setup_teardown(a_death_is_reported_once, start, stop),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
