/* SPDX-License-Identifier: Apache-2.0 */
/* The effects of changes to a Node. */
#include "base/mem.h"
#include "bench.h"

#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { SERVICES = 800, EVALUATED_MIN = SERVICES / 16 }; /* one clock read per 16 Services */

#define ADDRESS(ip) "\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"" ip "\"}]"
#define CONDITION(type, status) "\"conditions\":[{\"type\":\"" type "\",\"status\":\"" status "\"}]"
#define EXCLUDED ",\"node.kubernetes.io/exclude-from-external-load-balancers\":\"\""

struct look {
    const char *label, *annotation, *status; /* label NULL: there is no Node */
};

#define PLAIN {"\"a\":\"1\"", "", "{" ADDRESS("192.0.2.1") "}"}
#define OFFLINE                                                                                    \
    {"\"a\":\"1\"", "", "{" ADDRESS("192.0.2.1") "," CONDITION("NetworkUnavailable", "True") "}"}

/* The advertisement is for nodes with a=1. */
static const struct {
    const char *name;
    struct look old, new;
    bool evaluates; /* all Services are evaluated */
    bool announces; /* afterwards */
} cases[] = {
    {"heartbeat",
     PLAIN,
     {"\"a\":\"1\"", "", "{" ADDRESS("192.0.2.1") "," CONDITION("Ready", "Unknown") "}"},
     false,
     true},
    {"relabelled", PLAIN, {"\"a\":\"2\"", "", "{" ADDRESS("192.0.2.1") "}"}, true, false},
    {"no network", PLAIN, OFFLINE, true, false},
    {"network", OFFLINE, PLAIN, true, true},
    {"excluded", PLAIN, {"\"a\":\"1\"" EXCLUDED, "", "{" ADDRESS("192.0.2.1") "}"}, true, false},
    {"drained",
     PLAIN,
     {"\"a\":\"1\"", "\"steellb.io/drain\":\"\"", "{" ADDRESS("192.0.2.1") "}"},
     true,
     true},
    {"weighed",
     PLAIN,
     {"\"a\":\"1\"", "\"steellb.io/weight\":\"5\"", "{" ADDRESS("192.0.2.1") "}"},
     true,
     true},
    {"address", PLAIN, {"\"a\":\"1\"", "", "{" ADDRESS("192.0.2.2") "}"}, true, true},
    {"new", {NULL, NULL, NULL}, PLAIN, true, true},
    {"gone", PLAIN, {NULL, NULL, NULL}, true, false},
};

static void set_node(const struct look *look)
{
    if (look->label == NULL)
        server_delete("/api/v1/nodes/iris1");
    else
        put_node("iris1", look->label, look->annotation, look->status);
    speaker_run();
}

/* The fake clock advances with each read, so the elapsed time counts the reads. */
static void takes_note(void)
{
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int64_t looks;

        set_node(&cases[i].old);
        looks = -fake_clock.ns;
        set_node(&cases[i].new);
        looks += fake_clock.ns;
        if ((looks >= EVALUATED_MIN) != cases[i].evaluates)
            fail_msg("%s: %d looks at the clock", cases[i].name, (int)looks);
        if (is_answered("10.20.30.1") != cases[i].announces)
            fail_msg("%s: it announces %d", cases[i].name, !cases[i].announces);
    }
}

static void test_takes_note(void **state)
{
    (void)state;
    fake_interface_put("eth0", 2, "198.18.0.1/24");
    put_pool("lan", "10.20.30.0/24");
    put_advertisement("l2advertisements", "all",
                      "{\"nodeSelectors\":[{\"matchLabels\":{\"a\":\"1\"}}]}");
    put_slice("web-a", "web", "iris1", true);
    put_service("web", "10.20.30.1", NULL);
    for (int i = 0; i < SERVICES; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        put_service(name, "", NULL);
    }
    fake_clock.look = 1;
    speaker_live(takes_note, "");
    fake_clock.look = 0;
    server_reset();
    fake_interfaces_reset();
}

/* --- the membership --- */

static int member; /* a socket of another speaker, at 127.0.0.2 */

/* Returns the number of new connections from the node to that speaker. */
static unsigned calls(void)
{
    unsigned n = 0;

    for (int fd; (fd = accept4(member, NULL, NULL, SOCK_CLOEXEC)) >= 0; n++)
        close(fd);
    return n;
}

/* Each relevant change of our own Node causes a new gossip join, as in MetalLB. */
static void joins_again_for_our_node(void)
{
    speaker_run();
    assert_true(calls() > 0);
    put_node("iris1", "\"a\":\"1\"", NULL, NULL);
    speaker_run();
    assert_int_equal(calls(), 1);
    put_node("iris1", "\"a\":\"1\"", NULL, NULL); /* no relevant change */
    speaker_run();
    assert_int_equal(calls(), 0);
    put_node("iris2", "\"a\":\"1\"", NULL, NULL);
    speaker_run();
    assert_int_equal(calls(), 0);
}

static void test_joins_again_for_our_node(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    CLEANUP(xfreep) char *flags = NULL;
    socklen_t len = sizeof(at);

    (void)state;
    member = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(member, (const struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(member, 8), 0);
    assert_int_equal(getsockname(member, (struct sockaddr *)&at, &len), 0);
    flags = xasprintf("--ml-bindaddr=127.0.0.1 --ml-bindport=%u --ml-labels=app=x",
                      ntohs(at.sin_port)); /* all speakers have the same port */
    fake_interface_put("eth0", 2, "198.18.0.1/24");
    put_node("iris1", NULL, NULL, NULL);
    put_node("iris2", NULL, NULL, NULL);
    fake_server.pods = "{\"status\":{\"podIP\":\"127.0.0.2\"}}";
    speaker_live(joins_again_for_our_node, flags);
    close(member);
    server_reset();
    fake_interfaces_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_takes_note),
        cmocka_unit_test(test_joins_again_for_our_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
