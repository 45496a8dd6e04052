/* SPDX-License-Identifier: Apache-2.0 */
/* The limits for closed connections that wait for the peer. The clock is simulated, so that none of
 * them times out. */
#include "bgp_loopback.h"

#include "../../system/net/fake_clock.h"
#include "base/log.h"
#include "base/mem.h"

#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { PER_PEER = 8, TOTAL = 256, PEERS = TOTAL / PER_PEER + 1, PATIENCE_TURNS = 20000 };

struct scene {
    struct fixture *engine;
    struct arena *arena;
    uint16_t port;
    int fds[TOTAL + 1];
    size_t count;
};

static uint32_t address_of(unsigned peer)
{
    return INADDR_LOOPBACK + 1 + peer;
}

/* The engine closes every connection of these peers as soon as it has accepted it. */
static int set_up(void **state)
{
    struct scene *s = xcalloc(1, sizeof(*s));
    struct bgp_peer_options peers[PEERS];

    s->arena = arena_new();
    s->port = router_free_port();
    s->engine = engine_new(s->port);
    for (unsigned i = 0; i < PEERS; i++) {
        peers[i] = peer_of(arena_printf(s->arena, "tor%u", i), 1);
        peers[i].key.address = ip_v4(address_of(i));
        peers[i].refused = "for the test";
    }
    bgp_set_peers(s->engine->bgp, peers, PEERS);
    *state = s;
    return 0;
}

static int tear_down(void **state)
{
    struct scene *s = *state;

    for (size_t i = 0; i < s->count; i++)
        close(s->fds[i]);
    engine_free(s->engine);
    arena_free(s->arena);
    free(s);
    return 0;
}

static bool has_event(int fd, short event, int wait_ms)
{
    struct pollfd p = {.fd = fd, .events = event};

    return poll(&p, 1, wait_ms) > 0 && (p.revents & event) != 0;
}

static void await(struct scene *s, int fd, short event)
{
    for (int i = 0; !has_event(fd, event, i > 100); i++) {
        assert_true(i < PATIENCE_TURNS);
        fake_clock.ns += 20 * NS_PER_US;
        event_base_loop(s->engine->base, EVLOOP_NONBLOCK);
    }
}

static void get_refused(struct scene *s, unsigned peer)
{
    s->fds[s->count] = router_connect(address_of(peer), s->port);
    await(s, s->fds[s->count++], POLLRDHUP);
}

/* A connection that the engine has given up answers data with a reset. `reset` may be -1. */
static void expect_reset(struct scene *s, int reset)
{
    for (size_t i = 0; i < s->count; i++)
        assert_int_equal(send(s->fds[i], "x", 1, MSG_NOSIGNAL), 1);
    if (reset >= 0)
        await(s, s->fds[reset], POLLHUP);
    for (size_t i = 0; i < s->count; i++)
        assert_int_equal(has_event(s->fds[i], POLLHUP, 0), (int)i == reset);
}

static void eight_linger_for_one_peer(void **state)
{
    struct scene *s = *state;

    get_refused(s, 1);
    for (int i = 0; i < PER_PEER; i++)
        get_refused(s, 0);
    expect_reset(s, -1);
    get_refused(s, 0);
    expect_reset(s, 1);
}

static void at_most_256_linger(void **state)
{
    struct scene *s = *state;

    for (unsigned i = 0; i < TOTAL; i++)
        get_refused(s, i / PER_PEER);
    expect_reset(s, -1);
    get_refused(s, PEERS - 1);
    expect_reset(s, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(eight_linger_for_one_peer), TEST(at_most_256_linger)};

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
