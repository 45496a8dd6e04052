/* SPDX-License-Identifier: Apache-2.0 */
/* Reachability checks of addresses, with the real probes. The test simulates the other hosts. */
#include "monitor/monitor.h"

#include "../../system/net/fake_clock.h"
#include "../../system/net/fake_interfaces.h"
#include "../../system/net/fake_packet.h"
#include "../probe/fake_hosts.h"
#include "net/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { QUIET_TURNS = 3, STEP_MS = 50, PORT = 80, OAK = 0, ELM = 1, HOSTS = 2, OAK_HASH = 7 };

#define V4 "192.0.2.240"
#define V6 "2001:db8::f0"
#define FAR "198.51.100.1" /* in no network of this node */
#define ROUTER "192.0.2.254"

struct fixture {
    struct event_base *base;
    struct asking_tools tools;
    struct monitor *monitor;
    struct watched *watched; /* of the only holder, which is this object */
    struct fake_host hosts[HOSTS];
    struct ip router, reflector; /* BGP peers; the reflector is the first one */
    struct link_hosts link;
    uint16_t second_port; /* 0: none */
    struct object_list slices;
    struct grace *grace;
    unsigned changes;
    struct text told, shown;
};

static struct ip ip(const char *text)
{
    struct ip ret;

    assert_true(ip_parse(&ret, text));
    return ret;
}

/* --- stand-in for the announcer --- */

static struct ip router_of(void *arg, struct ip to, size_t index)
{
    const struct fixture *f = arg;

    if (f->reflector.family == to.family && index-- == 0)
        return f->reflector;
    return f->router.family == to.family && index == 0 ? f->router : (struct ip){0};
}

/* Every host except oak is no node. */
static void identify(void *arg, uint32_t announcer, struct observation *o)
{
    const struct fixture *f = arg;

    assert_int_equal(announcer, OAK_HASH);
    o->announcer = "oak";
    for (unsigned i = 0; i < o->probe->station_count; i++) {
        if (o->probe->stations[i][ETH_ALEN - 1] == f->hosts[OAK].mac)
            o->stations[i] = (struct station){.kind = STATION_NODE, .node = "oak"};
        else
            o->stations[i].kind = STATION_STRANGER;
    }
}

static bool link_of(void *arg, struct ip to, const char *owner, struct link_hosts *ret)
{
    const struct fixture *f = arg;

    (void)to;
    assert_string_equal(owner, "oak");
    *ret = f->link;
    return true;
}

static void on_changed(void *arg, const void *holder, const struct monitor_change *change)
{
    static const char *const kinds[] = {
        [MONITOR_LOST] = "lost", [MONITOR_CONTESTED] = "contested", [MONITOR_BACK] = "back"};
    struct fixture *f = arg;

    assert_ptr_equal(holder, f);
    f->changes++;
    if (change->kind != MONITOR_DIFFERS)
        text_printf(&f->told, "%s %s: %s\n", ip_format(change->ip).s, kinds[change->kind],
                    change->text);
}

/* --- test utilities --- */

static int set_up(void **state)
{
    static struct fixture f;
    struct monitor_options options = {
        .interval_ns = 30 * NS_PER_SEC,
        .router = router_of,
        .identify = identify,
        .link_hosts = link_of,
        .changed = on_changed,
        .arg = &f,
    };
    struct err err = {0};

    f = (struct fixture){.base = loop_new(), .hosts = {{.mac = 0x0a}, {.mac = 0x0e}}};
    fake_interface_put("eth0", 2, "192.0.2.1/24 2001:db8::1/64");
    options.base = f.base;
    f.tools = (struct asking_tools){.base = f.base, .prober = prober_new(f.base)};
    assert_int_equal(routes_new(&f.tools.routes, f.base, NULL, NULL, &err), 0);
    f.monitor = monitor_new(&options, &f.tools);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    monitor_free(f->monitor);
    prober_free(f->tools.prober);
    routes_free(f->tools.routes);
    watched_free(f->watched);
    free(f->grace);
    assert_int_equal(event_base_get_num_events(f->base, EVENT_BASE_COUNT_ADDED), 0);
    event_base_free(f->base);
    text_done(&f->told);
    text_done(&f->shown);
    fake_packet_reset();
    fake_interfaces_reset();
    return 0;
}

static void run(struct fixture *f)
{
    for (int quiet = 0; quiet < QUIET_TURNS; quiet++) {
        event_base_loop(f->base, EVLOOP_NONBLOCK);
        if (fake_hosts_serve(f->hosts, HOSTS))
            quiet = -1;
    }
}

static void pass(struct fixture *f, int64_t ms)
{
    run(f);
    for (; ms > 0; ms -= STEP_MS) {
        fake_clock.ns += STEP_MS * NS_PER_MS;
        run(f);
    }
}

/* NULL: no address. */
static void put(struct fixture *f, const char *first, const char *second, bool is_routed)
{
    const uint16_t ports[] = {PORT, f->second_port};
    struct ip ips[2];
    struct monitor_wish wish = {.ips = ips,
                                .ports = ports,
                                .port_count = f->second_port != 0 ? 2 : 1,
                                .is_routed = is_routed,
                                .announcer = OAK_HASH,
                                .publishes_unready = true,
                                .slices = f->slices};

    if (first != NULL)
        ips[wish.ip_count++] = ip(first);
    if (second != NULL)
        ips[wish.ip_count++] = ip(second);
    monitor_put(f->monitor, &f->watched, &f->grace, f, &wish);
}

/* What was reported since the last call. */
static const char *told(struct fixture *f)
{
    text_done(&f->shown);
    f->shown = f->told;
    f->told = (struct text){0};
    return text_str(&f->shown);
}

static void add_view(void *arg, const struct monitor_view *v)
{
    struct text *t = arg;

    text_printf(t, "%s %s, %u owners\n", ip_format(v->finding.ip).s, cause_name(v->finding.cause),
                v->owners);
}

/* The addresses that are watched. */
static const char *views(struct fixture *f)
{
    text_done(&f->shown);
    monitor_each(f->monitor, add_view, &f->shown);
    return text_str(&f->shown);
}

static void let_oak_answer(struct fixture *f)
{
    f->hosts[OAK].ips[0] = ip(V4);
    f->hosts[OAK].ips[1] = ip(V6);
    f->hosts[OAK].port = PORT;
}

/* --- tests --- */

static void an_address_answers(void **state)
{
    static const struct metric_family times = {"seconds", METRIC_HISTOGRAM, "", monitor_emit_times,
                                               0};
    struct fixture *f = *state;
    CLEANUP(text_done) struct text metrics = {0};

    let_oak_answer(f);
    put(f, V6, V4, false);
    assert_string_equal(views(f), V6 " not-probed, 0 owners\n" V4 " not-probed, 0 owners\n");
    pass(f, 2000);
    assert_string_equal(views(f), V6 " accepted, 1 owners\n" V4 " accepted, 1 owners\n");
    assert_int_equal(f->hosts[OAK].syns, 2);
    assert_int_equal(f->hosts[OAK].resets, 2); /* the application sees no connection */
    pass(f, 32000);
    assert_int_equal(f->hosts[OAK].syns, 4); /* once in each interval */
    exposition_family(&metrics, &times, f->monitor);
    assert_non_null(strstr(text_str(&metrics), "seconds_count 4\n"));
    assert_string_equal(told(f), "");
}

static void an_unready_pod_may_refuse_for_ten_minutes(void **state)
{
    struct fixture *f = *state;
    const char *address = "198.18.0.1";
    struct endpoint pod = {
        .node = "oak", .addresses = {&address, 1}, .conditions.serving = TRI_FALSE};
    struct object slice = {
        .slice = {.address_type = "IPv4", .endpoints = &pod, .endpoint_count = 1}};
    struct object *items[] = {&slice};

    f->slices = (struct object_list){(void *)items, 1};
    let_oak_answer(f);
    f->hosts[OAK].refuses = true;
    put(f, NULL, NULL, false); /* another node probes it at first */
    pass(f, 300000);
    put(f, V4, NULL, false);
    pass(f, 295000);
    assert_string_equal(views(f), V4 " starting, 1 owners\n");
    assert_string_equal(told(f), "");
    pass(f, 50000);
    assert_non_null(strstr(told(f), V4 " lost: " V4 " port 80 refuses"));
    assert_non_null(strstr(text_str(&f->shown), "why a Pod is not ready"));

    f->slices.count = 0; /* it is scaled to zero */
    put(f, NULL, NULL, false);
    pass(f, 20000);
    f->slices.count = 1;
    put(f, V4, NULL, false);
    pass(f, 2000);
    assert_string_equal(views(f), V4 " starting, 1 owners\n");
    pod.conditions.serving = TRI_TRUE;
    f->hosts[OAK].refuses = false;
    put(f, V4, NULL, false);
    pass(f, 2000); /* it does not wait for the interval */
    assert_string_equal(views(f), V4 " accepted, 1 owners\n");

    pod.conditions.serving = TRI_FALSE; /* it has served, so this is a failure */
    f->hosts[OAK].refuses = true;
    put(f, V4, NULL, false);
    pass(f, 15000);
    assert_non_null(strstr(views(f), V4 " refused"));
    pod.conditions.serving = TRI_TRUE;
    f->hosts[OAK].refuses = false;
    put(f, V4, NULL, false);
    pass(f, 2000);
    assert_string_equal(views(f), V4 " accepted, 1 owners\n");
}

/* The diagnosis would otherwise blame the new target port for a refusal of the old one. */
static void a_new_target_port_is_probed_at_once(void **state)
{
    struct fixture *f = *state;
    struct service_port target = {.port = 8080};
    struct object slice = {.slice = {.address_type = "IPv4", .ports = &target, .port_count = 1}};
    struct object *items[] = {&slice, &slice};

    f->slices = (struct object_list){(void *)items, 1};
    let_oak_answer(f);
    put(f, V4, NULL, false);
    pass(f, 2000);
    f->hosts[OAK].refuses = true;
    target.port = 80;
    put(f, V4, NULL, false);
    pass(f, 12000);
    assert_non_null(strstr(told(f), V4 " lost: "));

    f->hosts[OAK].refuses = false;
    f->slices.count = 2; /* a further slice with the same ports causes no probe */
    put(f, V4, NULL, false);
    pass(f, 2000);
    assert_non_null(strstr(views(f), V4 " refused"));
    target.port = 8080;
    put(f, V4, NULL, false);
    pass(f, 2000);
    assert_non_null(strstr(told(f), V4 " back: "));
}

/* A rollout that corrects a named port has a slice for each number. The new Pods may not listen
 * when their slice appears, so the end of the old slice must cause a probe too. */
static void the_end_of_a_rollout_to_another_port_is_probed(void **state)
{
    struct fixture *f = *state;
    struct service_port ports[] = {{.port = 8080}, {.port = 80}};
    struct object a = {.slice = {.address_type = "IPv4", .ports = &ports[0], .port_count = 1}};
    struct object b = {.slice = {.address_type = "IPv4", .ports = &ports[1], .port_count = 1}};
    struct object *items[] = {&a, &b};

    let_oak_answer(f);
    for (size_t corrected = 0; corrected < ARRAY_SIZE(items); corrected++) {
        f->hosts[OAK].refuses = true;
        f->slices = (struct object_list){(void *)items, 2};
        put(f, V4, NULL, false);
        pass(f, 13000);
        assert_non_null(strstr(views(f), V4 " refused"));

        f->hosts[OAK].refuses = false;
        f->slices = (struct object_list){(void *)&items[corrected], 1};
        put(f, V4, NULL, false);
        pass(f, 2000);
        assert_non_null(strstr(views(f), V4 " accepted"));
    }
}

static void isolated_ports_are_no_failure(void **state)
{
    static const struct {
        const char *first, *second; /* the addresses that answer */
        size_t nodes;
        bool has_answered, is_lost;
    } rows[] = {
        {ROUTER, FAR, 2, false, false},
        {ROUTER, FAR, 2, true, false},
        {ROUTER, FAR, 1, false, false},
        {ROUTER, FAR, 1, true, true},
        {ROUTER, "192.0.2.2", 2, false, true},
        {ROUTER, "192.0.2.3", 2, false, true},
        {FAR, FAR, 2, false, true},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        f->link = (struct link_hosts){.clients = {ip(ROUTER)},
                                      .witness_ips = {ip("192.0.2.2"), ip("192.0.2.3")},
                                      .count = rows[i].nodes};
        let_oak_answer(f);
        put(f, V4, NULL, false);
        pass(f, rows[i].has_answered ? 2000 : 0);
        f->hosts[OAK].ips[0] = ip(rows[i].first);
        f->hosts[OAK].ips[1] = ip(rows[i].second);
        pass(f, 120000);
        assert_int_equal(strstr(told(f), " lost: ") != NULL, rows[i].is_lost);
        assert_non_null(strstr(views(f), rows[i].is_lost ? "unresolved" : "only-router"));
        put(f, NULL, NULL, false);
    }
}

/* The first probe starts after 1 s. A failure takes 2 s; two retries follow, each after 5 s. */
static void an_address_is_lost_and_comes_back(void **state)
{
    struct fixture *f = *state;

    put(f, V4, NULL, false);
    pass(f, 16800);
    assert_string_equal(told(f), "");
    pass(f, 400);
    assert_string_equal(
        told(f), V4
        " lost: no host answers for " V4
        " by ARP; see the link and the interfaces of oak, and whether the network filters these frames (on Wi-Fi, try promiscuous mode)\n");
    assert_string_equal(views(f), V4 " unresolved, 0 owners\n");
    pass(f, 60000);
    assert_string_equal(told(f), ""); /* once */
    let_oak_answer(f);
    pass(f, 32000);
    assert_string_equal(told(f), V4 " back: " V4 " port 80 answers in 0.0 ms\n");
    assert_string_equal(views(f), V4 " accepted, 1 owners\n");
}

/* The node answers ARP, but not the port. */
static void a_port_is_silent(void **state)
{
    struct fixture *f = *state;

    let_oak_answer(f);
    f->hosts[OAK].port = 0;
    put(f, V6, NULL, false);
    pass(f, 60000);
    assert_string_equal(told(f), ""); /* a policy may admit only clients */
    assert_string_equal(views(f), V6 " never-answered, 1 owners\n");
    f->hosts[OAK].port = PORT;
    pass(f, 32000);
    f->hosts[OAK].port = 0;
    pass(f, 50000);
    assert_string_equal(told(f), V6 " lost: oak (02:00:00:00:00:0a) answers for " V6
                                    ", but port 80 does not; see "
                                    "kube-proxy, the network plugin and firewalls on that node\n");
}

static void every_port_is_asked(void **state)
{
    struct fixture *f = *state;

    let_oak_answer(f);
    f->second_port = PORT + 1;
    put(f, V4, NULL, false);
    pass(f, 200000);
    assert_string_equal(views(f), V4 " accepted, 1 owners\n"); /* the second port is unused */
    f->hosts[OAK].port = PORT + 1;
    pass(f, 200000);
    assert_string_equal(views(f), V4 " silent, 1 owners\n"); /* the first one has accepted before */
}

static void another_host_has_the_address(void **state)
{
    struct fixture *f = *state;

    let_oak_answer(f);
    f->hosts[ELM] = (struct fake_host){.mac = f->hosts[ELM].mac, .ips = {ip(V4)}, .port = PORT};
    put(f, V4, NULL, false);
    pass(f, 20000);
    assert_string_equal(told(f), V4 " contested: " V4 " is announced by oak, but an unknown host "
                                    "(02:00:00:00:00:0e) has it, too; give that host another "
                                    "address, or take this one out of the pool\n");
    assert_string_equal(views(f), V4 " other-host, 2 owners\n");
}

static void dropped_while_it_is_asked(void **state)
{
    struct fixture *f = *state;

    put(f, V4, V6, false);
    pass(f, 1500);
    put(f, V6, NULL, false);
    assert_string_equal(views(f), V6 " not-probed, 0 owners\n");
    put(f, NULL, NULL, false);
    assert_null(f->watched);
    assert_string_equal(views(f), "");
    let_oak_answer(f); /* too late */
    pass(f, 60000);
    assert_int_equal(f->hosts[OAK].syns, 0);
    assert_string_equal(told(f), "");
}

/* Dropping a lost address clears its report. */
static void dropped_while_it_is_lost(void **state)
{
    struct fixture *f = *state;

    put(f, V4, NULL, false);
    pass(f, 20000);
    assert_non_null(strstr(told(f), V4 " lost: "));
    f->changes = 0;
    put(f, NULL, NULL, false);
    assert_int_equal(f->changes, 1);
    assert_string_equal(told(f), "");
}

static void the_process_ends_while_it_is_asked(void **state)
{
    struct fixture *f = *state;

    put(f, V4, V6, false);
    pass(f, 1500);
    assert_non_null(f->watched); /* and tear_down frees it last */
}

static void asked_through_a_router(void **state)
{
    struct fixture *f = *state;

    put(f, FAR, NULL, true);
    pass(f, 60000);
    assert_string_equal(views(f), FAR " no-path, 0 owners\n"); /* no session, so no router */
    f->router = ip(ROUTER);
    f->hosts[ELM] = (struct fake_host){.mac = f->hosts[ELM].mac, .ips = {f->router}, .port = PORT};
    pass(f, 30000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    assert_int_equal(f->hosts[ELM].syns, 1);
    f->hosts[ELM].returns = true; /* this node now announces it, too: inconclusive */
    pass(f, 120000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    assert_true(f->hosts[ELM].syns >= 4);
    f->hosts[ELM].returns = false;
    f->hosts[ELM].port = 0;
    pass(f, 60000);
    assert_non_null(strstr(told(f), FAR " lost: "));
}

static void add_router(struct fixture *f)
{
    f->router = ip(ROUTER);
    f->hosts[ELM] = (struct fake_host){.mac = f->hosts[ELM].mac, .ips = {f->router}, .port = PORT};
}

static void add_reflector(struct fixture *f)
{
    f->reflector = f->hosts[OAK].ips[0] = ip("192.0.2.253");
}

static void a_new_peer_forwards_nothing(void **state)
{
    struct fixture *f = *state;

    add_router(f);
    put(f, FAR, NULL, true);
    pass(f, 30000);
    add_reflector(f);
    pass(f, 90000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    f->router = (struct ip){0}; /* its session is down for a while */
    pass(f, 90000);
    add_router(f);
    pass(f, 90000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    assert_string_equal(told(f), "");
    f->hosts[ELM].port = 0;
    pass(f, 120000);
    assert_non_null(strstr(told(f), FAR " lost: "));
    assert_string_equal(views(f), FAR " silent, 0 owners\n");
}

static void the_first_peer_forwards_nothing(void **state)
{
    struct fixture *f = *state;

    add_router(f);
    add_reflector(f);
    put(f, FAR, NULL, true);
    pass(f, 30000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    assert_int_equal(f->changes, 1);
}

/* One of two ports is open, and the router returns its probes. The refusals of the other one must
 * not count meanwhile. */
static void a_returned_port_may_be_the_open_one(void **state)
{
    struct fixture *f = *state;

    for (int open = PORT; open <= PORT + 1; open++) {
        add_router(f);
        f->second_port = PORT + 1;
        f->hosts[ELM].port = f->hosts[ELM].returns_port = (uint16_t)open;
        f->hosts[ELM].refuses_others = true;
        put(f, FAR, NULL, true);
        pass(f, 120000);
        assert_string_equal(views(f), FAR " returned, 0 owners\n");
        f->hosts[ELM].returns_port = 0;
        pass(f, 32000);
        assert_string_equal(views(f), FAR " accepted, 0 owners\n");
        assert_string_equal(told(f), "");
        put(f, NULL, NULL, true);
    }
}

static void an_unused_port_that_returns_does_not_delay_a_recovery(void **state)
{
    struct fixture *f = *state;

    add_router(f);
    f->second_port = PORT + 1;
    f->hosts[ELM].refuses = f->hosts[ELM].refuses_others = true;
    put(f, FAR, NULL, true);
    pass(f, 20000);
    assert_non_null(strstr(told(f), FAR " lost: ")); /* no port is open */
    f->hosts[ELM].refuses = false;
    f->hosts[ELM].returns_port = PORT + 1;
    pass(f, 32000);
    assert_non_null(strstr(told(f), FAR " back: "));
}

static void a_returned_syn_is_repeated(void **state)
{
    struct fixture *f = *state;

    add_router(f);
    f->hosts[ELM].returns_next = 7;
    put(f, FAR, NULL, true);
    pass(f, 2000);
    assert_string_equal(views(f), FAR " accepted, 0 owners\n");
    assert_int_equal(f->hosts[ELM].syns, 8);
    f->hosts[ELM].returns = true;
    pass(f, 32000);
    assert_int_equal(f->hosts[ELM].syns, 16); /* the repetitions end */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_address_answers),
        TEST(an_unready_pod_may_refuse_for_ten_minutes),
        TEST(a_new_target_port_is_probed_at_once),
        TEST(the_end_of_a_rollout_to_another_port_is_probed),
        TEST(isolated_ports_are_no_failure),
        TEST(an_address_is_lost_and_comes_back),
        TEST(a_port_is_silent),
        TEST(every_port_is_asked),
        TEST(another_host_has_the_address),
        TEST(dropped_while_it_is_asked),
        TEST(dropped_while_it_is_lost),
        TEST(the_process_ends_while_it_is_asked),
        TEST(asked_through_a_router),
        TEST(a_new_peer_forwards_nothing),
        TEST(the_first_peer_forwards_nothing),
        TEST(a_returned_port_may_be_the_open_one),
        TEST(an_unused_port_that_returns_does_not_delay_a_recovery),
        TEST(a_returned_syn_is_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
