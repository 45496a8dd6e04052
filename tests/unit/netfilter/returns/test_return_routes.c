/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the real kernel sends replies. Each test has a network namespace with three links, and
 * plays all neighbors. Link N has the subnets 198.18.N.0/24 and 2001:db8:N::/64.
 */
#include "returns/return_routes.h"

#include "../../system/net/fake_clock.h"
#include "base/fd.h"
#include "base/ip_wire.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "cannot_run.h"
#include "net/attribute_wire.h"
#include "net/tcp.h"
#include "returns/return_table.h"
#include "tables/nft_rule.h"
#include "tables/relay_table.h"

#include <errno.h>
#include <fcntl.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define TABLE "steellb_return"

/* The hundreds are the subnet, and the rest is the host. A neighbor's MAC ends in the same two. */
enum host {
    DEFAULT = 101, /* the default router, which also leads to the Pods */
    DESK = 109,
    ROUTER = 201,
    SPARE = 202,
    OTHER_NODE = 203,
    NEAR = 209,
    SECOND_ROUTER = 301,
    FAR = 409,
    BEFORE_POOL = 515,
    SERVICE = 516,
    LAST_SERVICE = 531,
    AFTER_POOL = 532,
};

enum { LINKS = 3, NODE = 50, NODE_INDEX = 100, WIRE_INDEX = 200, FRAME_MAX = 128, TTL = 64 };

static struct {
    enum ip_family family;
    int wire_fd;
    struct mnl_socket *nl;
    struct arena *arena;
    struct return_routes *routes;
    struct return_wish wish;
    struct return_way *ways; /* those of the family */
    uint16_t port;           /* of the client */
    uint32_t serial;         /* the payload of the last datagram */
} lab;

static struct ip ip_in(enum ip_family family, unsigned host)
{
    const uint8_t subnet = (uint8_t)(host / 100), last = (uint8_t)(host % 100);

    return family == IP_V4 ? ip_v4(0xc6120000u + 256u * subnet + last)
                           : ip_v6((uint8_t[16]){0x20, 0x01, 0x0d, 0xb8, 0, subnet, [15] = last});
}

static struct ip ip_of(enum host host)
{
    return ip_in(lab.family, host);
}

/* --- packets --- */

struct datagram {
    enum host from, to;
    uint16_t from_port, to_port;
    uint8_t ttl;
};

static void write_datagram(struct wr *w, struct datagram d)
{
    enum { LEN = 12 };
    const size_t start = w->len;
    size_t addresses;

    if (lab.family == IP_V4) {
        wr_u32(w, 0x45000014 + LEN);
        wr_u32(w, 0);
        wr_u32(w, (uint32_t)d.ttl << 24 | IPPROTO_UDP << 16);
    } else {
        wr_u32(w, 0x60000000);
        wr_u32(w, LEN << 16 | IPPROTO_UDP << 8 | (uint32_t)d.ttl);
    }
    addresses = w->len;
    wr_ip(w, ip_of(d.from));
    wr_ip(w, ip_of(d.to));
    if (lab.family == IP_V4)
        wr_fill16(w, start + 10, sum_to_checksum(rd_sum(rd_from(w->start + start, 20))));
    wr_u16(w, d.from_port);
    wr_u16(w, d.to_port);
    wr_u16(w, LEN);
    wr_u16(w, LEN + IPPROTO_UDP); /* the rest of the pseudo header, until the sum replaces it */
    wr_u32(w, ++lab.serial);
    wr_fill16(w, w->len - 6,
              sum_to_checksum(rd_sum(rd_from(w->start + addresses, w->len - addresses))));
}

/* The neighbor to which the node sends the datagram, or 0. */
static unsigned next_hop(const struct wr *sent, int patience_ms)
{
    enum { TAIL = 8 };

    while (poll(&(struct pollfd){lab.wire_fd, POLLIN, 0}, 1, patience_ms) == 1) {
        uint8_t frame[FRAME_MAX];
        const ssize_t n = recv(lab.wire_fd, frame, sizeof(frame), 0);

        if (n > ETH_HLEN && frame[5] != NODE &&
            memcmp(frame + n - TAIL, sent->start + sent->len - TAIL, TAIL) == 0)
            return 100u * frame[4] + frame[5];
    }
    return 0;
}

/* A new link loses packets until it is up. */
static unsigned forward(enum host neighbor, struct datagram d)
{
    const uint8_t link = (uint8_t)(neighbor / 100);
    const struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = WIRE_INDEX + link};
    uint8_t frame[FRAME_MAX];
    struct wr w = wr_to(frame, sizeof(frame));
    unsigned hop = 0;

    wr_bytes(&w, (uint8_t[]){2, 0, 0, 0, link, NODE}, ETH_ALEN);
    wr_bytes(&w, (uint8_t[]){2, 0, 0, 0, link, (uint8_t)(neighbor % 100)}, ETH_ALEN);
    wr_u16(&w, lab.family == IP_V4 ? ETH_P_IP : ETH_P_IPV6);
    write_datagram(&w, d);
    for (int tries = 0; hop == 0; tries++) {
        assert_true(tries < 500);
        (void)sendto(lab.wire_fd, frame, w.len, 0, (const struct sockaddr *)&to, sizeof(to));
        hop = next_hop(&w, 20);
    }
    return hop;
}

static unsigned send_locally(struct datagram d)
{
    socklen_t len;
    const struct sockaddr_storage to =
        endpoint_to_sockaddr((struct endpoint){.ip = ip_of(d.to)}, &len);
    CLEANUP(fd_closep) int fd = socket(to.ss_family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    uint8_t bytes[FRAME_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    write_datagram(&w, d);
    assert_int_equal(sendto(fd, bytes, w.len, 0, (const struct sockaddr *)&to, len), w.len);
    return next_hop(&w, 10000);
}

/* The next hop of a reply, which must be the same for a Pod and a process of the node. */
static unsigned reply(enum host client, enum host service)
{
    const struct datagram d = {service, client, 80, lab.port, TTL};
    const unsigned hop = forward(DEFAULT, d);

    assert_int_equal(send_locally(d), hop);
    return hop;
}

/* The neighbor delivers a request of the current connection. Returns the next hop of the reply. */
static unsigned ask_again(enum host client, enum host neighbor, enum host service, uint8_t ttl)
{
    assert_int_equal(forward(neighbor, (struct datagram){client, service, lab.port, 80, ttl}),
                     DEFAULT);
    return reply(client, service);
}

static unsigned ask(enum host client, enum host neighbor, enum host service)
{
    lab.port++;
    return ask_again(client, neighbor, service, TTL);
}

/* --- the namespace --- */

static bool write_file(const char *path, const char *text)
{
    CLEANUP(fd_closep) int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, text, strlen(text)) > 0;
}

/* In a user namespace, only the child processes of root have capabilities. */
static bool enter_namespace(void)
{
    const char *map = arena_printf(lab.arena, "0 %u 1", geteuid());

    return (unshare(CLONE_NEWNET) == 0 || (unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 &&
                                           write_file("/proc/self/uid_map", map))) &&
           write_file("/proc/sys/net/ipv4/ip_forward", "1") &&
           write_file("/proc/sys/net/ipv4/conf/all/rp_filter", "0") &&
           write_file("/proc/sys/net/ipv4/conf/default/rp_filter", "0") &&
           write_file("/proc/sys/net/ipv6/conf/all/forwarding", "1") &&
           write_file("/proc/sys/net/ipv6/conf/default/accept_dad", "0");
}

static bool run_ip(enum ip_family family, const char *lines)
{
    return system(arena_printf(lab.arena, "echo '%s' | PATH=$PATH:/usr/sbin:/sbin ip -%d -batch -",
                               lines, family == IP_V4 ? 4 : 6)) == 0;
}

static bool add_links(void)
{
    CLEANUP(text_done) struct text t = {0};

    for (int i = 1; i <= LINKS; i++) {
        text_printf(&t, "link add eth%d index %d address 2:0:0:0:%d:%x", i, NODE_INDEX + i, i,
                    NODE);
        text_printf(&t, " type veth peer name wire%d index %d\n", i, WIRE_INDEX + i);
        text_printf(&t, "link set wire%d up\nlink set eth%d up\n", i, i);
    }
    return run_ip(lab.family, text_str(&t));
}

static void add_addresses(enum ip_family family)
{
    static const unsigned all[] = {DEFAULT, DESK, ROUTER, SPARE, OTHER_NODE, NEAR, SECOND_ROUTER};
    CLEANUP(text_done) struct text t = {0};

    for (unsigned i = 1; i <= LINKS; i++)
        text_printf(&t, "address add %s/%d dev eth%u\n", ip_format(ip_in(family, 100 * i + NODE)).s,
                    family == IP_V4 ? 24 : 64, i);
    for (const unsigned *n = all; n < all + ARRAY_SIZE(all); n++)
        text_printf(&t, "neighbor add %s lladdr 2:0:0:0:%x:%x dev eth%u\n",
                    ip_format(ip_in(family, *n)).s, *n / 100, *n % 100, *n / 100);
    text_printf(&t, "route add default via %s", ip_format(ip_in(family, DEFAULT)).s);
    assert_true(run_ip(family, text_str(&t)));
}

static void restart(const char *owner, bool is_kept)
{
    lab.routes = return_routes_free(lab.routes);
    assert_int_equal(return_routes_new(&lab.routes, owner, is_kept), 0);
}

static void use_conntrack(struct nft_batch *b, const void *arg)
{
    (void)arg;
    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_add_base_chain(b, "tracking", "filter", 0, 0);
    nft_load_ct(b, NFT_KEY, NFT_CT_MARK);
    nft_end(b);
}

static void begin(void **state)
{
    memset(&lab, 0, sizeof(lab));
    lab.family = *state == NULL ? IP_V4 : IP_V6;
    lab.ways = lab.wish.ways[return_family_index(lab.family)];
    lab.arena = arena_new();
    lab.wire_fd = -1;
    if (!enter_namespace() || (lab.nl = netlink_socket_new(NETLINK_NETFILTER)) == NULL ||
        nft_change_table(lab.nl, "proxy", nft_family(lab.family), use_conntrack, NULL) < 0 ||
        !add_links())
        CANNOT_RUN("%s", "no network namespace with conntrack and the command ip");
    add_addresses(lab.family);
    lab.wire_fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
    assert_true(lab.wire_fd >= 0);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), DEFAULT);
    assert_int_equal(ask(FAR, SECOND_ROUTER, SERVICE), DEFAULT);
    restart("ours", true);
}

static int end(void **state)
{
    (void)state;
    return_routes_free(lab.routes);
    netlink_socket_free(lab.nl);
    fd_closep(&lab.wire_fd);
    arena_free(lab.arena);
    return 0;
}

/* --- ways --- */

/* A way for 16 addresses. Its second router is not in use. */
static struct return_way way_of(enum host router, bool is_gateway, enum host first)
{
    const struct ip routers[] = {ip_of(router), ip_in(lab.family, router + 1)};
    const struct prefix pool = prefix_of(ip_of(first), lab.family == IP_V4 ? 28 : 124);

    return (struct return_way){.ifindex = NODE_INDEX + router / 100,
                               .is_gateway = is_gateway,
                               .routers = arena_memdup(lab.arena, routers, sizeof(routers)),
                               .router_count = is_gateway ? 1 : 2,
                               .used_count = 1,
                               .addresses = arena_memdup(lab.arena, &pool, sizeof(pool)),
                               .address_count = 1};
}

static void apply(void)
{
    const struct return_state s = return_routes_set(lab.routes, &lab.wish);

    assert_int_equal(s.error, 0);
    assert_false(s.is_mark_used);
}

static void use_gateway(size_t place, enum host router)
{
    lab.ways[place] = way_of(router, true, SERVICE);
    apply();
}

static void use_router(size_t place, enum host router)
{
    lab.ways[place] = way_of(router, false, SERVICE);
    apply();
}

static struct return_table_state table(void)
{
    return return_table_read(lab.nl, &(struct return_table){.family = lab.family, .is_kept = true});
}

static bool has_leftovers(void)
{
    return table().exists || table().has_other_kind ||
           system("PATH=$PATH:/usr/sbin:/sbin; (ip -4 rule; ip -6 rule; ip route show table all) |"
                  "grep -qE 'fwmark|table [0-9]{5}'") == 0;
}

/* Empties the set with that name, or all chains for NULL. */
static void write_flush(struct nft_batch *b, const void *set)
{
    if (set != NULL)
        nft_delete_element(b, set, NULL);
    else
        nft_begin(b, NFT_MSG_DELRULE, 0);
}

static void flush(const char *set)
{
    assert_int_equal(nft_change_table(lab.nl, TABLE, nft_family(lab.family), write_flush, set), 0);
}

static void a_gateway_gets_all_replies_except_those_to_its_link(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
    assert_int_equal(ask(FAR, OTHER_NODE, SERVICE), ROUTER);
    assert_int_equal(ask(DESK, ROUTER, SERVICE), ROUTER);
    assert_int_equal(ask(NEAR, NEAR, SERVICE), NEAR);
    assert_int_equal(ask(NEAR, ROUTER, SERVICE), NEAR);
}

static void only_requests_on_the_link_and_to_the_pool_count(void **state)
{
    begin(state);
    for (int i = 0; i < 2; i++) {
        (i == 0 ? use_gateway : use_router)(2, ROUTER);
        assert_int_equal(ask(FAR, ROUTER, LAST_SERVICE), ROUTER);
        assert_int_equal(ask(FAR, ROUTER, BEFORE_POOL), DEFAULT);
        assert_int_equal(ask(FAR, ROUTER, AFTER_POOL), DEFAULT);
        assert_int_equal(ask(FAR, SECOND_ROUTER, SERVICE), DEFAULT);
    }
}

static void a_router_replaces_only_the_default_route(void **state)
{
    begin(state);
    use_router(0, ROUTER);
    use_router(1, SECOND_ROUTER);
    assert_int_equal(ask(DESK, ROUTER, SERVICE), DESK);
    assert_int_equal(ask(FAR, SECOND_ROUTER, SERVICE), SECOND_ROUTER);
    assert_int_equal(ask_again(FAR, ROUTER, SERVICE, TTL), ROUTER);
    for (enum host client = FAR; client < FAR + 30; client++)
        assert_int_equal(ask(client, SPARE, SERVICE), ROUTER);
}

static void a_client_on_the_link_of_a_router_is_answered_the_way_it_came(void **state)
{
    begin(state);
    use_router(0, ROUTER);
    assert_int_equal(ask(NEAR, NEAR, SERVICE), NEAR);
    assert_int_equal(ask_again(NEAR, OTHER_NODE, SERVICE, RELAY_TTL_DONE), NEAR);
    assert_int_equal(ask_again(NEAR, ROUTER, SERVICE, TTL), ROUTER);
    assert_int_equal(ask_again(NEAR, OTHER_NODE, SERVICE, RELAY_TTL_DONE), ROUTER);
    assert_int_equal(ask_again(NEAR, NEAR, SERVICE, TTL), NEAR);
}

static void each_pool_has_its_gateway_which_comes_before_a_router(void **state)
{
    begin(state);
    lab.ways[0] = way_of(ROUTER, false, SERVICE);
    lab.ways[1] = way_of(OTHER_NODE, true, AFTER_POOL);
    use_gateway(2, SPARE);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), SPARE);
    assert_int_equal(ask(FAR, ROUTER, AFTER_POOL), OTHER_NODE);
}

static void an_ipv6_router_takes_replies_of_both_families(void **state)
{
    const struct ip router = ip_in(IP_V6, SPARE);

    begin(state);
    if (lab.family == IP_V4)
        add_addresses(IP_V6);
    lab.ways[0] = way_of(ROUTER, false, SERVICE);
    lab.ways[0].routers = &router;
    lab.ways[0].router_count = 1;
    apply();
    assert_int_equal(ask(NEAR, SPARE, SERVICE), SPARE);
}

static void open_connections_follow_a_change(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
    use_gateway(0, SPARE);
    assert_int_equal(reply(FAR, SERVICE), SPARE);
    lab.ways[0] = way_of(SPARE, true, AFTER_POOL);
    apply();
    assert_int_equal(reply(FAR, SERVICE), DEFAULT);
    use_gateway(0, SECOND_ROUTER);
    assert_int_equal(ask(NEAR, SECOND_ROUTER, SERVICE), SECOND_ROUTER);
    lab.ways[0] = (struct return_way){0};
    apply();
    assert_false(has_leftovers());
}

static void what_another_program_removes_is_restored_at_once(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    for (int i = 0; i < 4; i++) {
        if (i < 2) {
            assert_true(run_ip(lab.family, i == 0 ? "rule delete priority 1791"
                                                  : "route delete default table 17900"));
        } else if (i == 2) {
            flush(NULL);
        } else { /* the lease has ended */
            flush("owner");
            flush("gateway_1");
        }
        assert_int_equal(ask(FAR, ROUTER, SERVICE), DEFAULT);
        apply();
        assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
    }
}

static void add_witness(struct nft_batch *b, const void *arg)
{
    (void)arg;
    nft_add_set(b, &(struct nft_set){.name = "witness", .key = "m"}, lab.family);
}

static void read_timeout(void *ms, const struct nlmsghdr *message)
{
    struct rd elements = attribute_find(nft_attributes(message), NFTA_SET_ELEM_LIST_ELEMENTS);

    for (struct attribute e; attribute_next(&elements, &e);) {
        struct rd timeout = attribute_find(e.value, NFTA_SET_ELEM_TIMEOUT);

        if (timeout.left > 0)
            *(uint64_t *)ms = rd_u64(&timeout);
    }
}

static uint64_t timeout_ms(const char *set)
{
    CLEANUP(nft_batch_done) struct nft_batch b = {.table = TABLE, .family = nft_family(lab.family)};
    uint64_t ms = 0;

    nft_begin(&b, NFT_MSG_GETSETELEM, NLM_F_DUMP);
    nft_put_text(&b, NFTA_SET_ELEM_LIST_SET, set);
    assert_int_equal(nft_query(lab.nl, &b, read_timeout, &ms), 0);
    return ms;
}

/* The kernel ignores the fake clock, so the test takes the addresses away. Only a write brings them
 * back. */
static void the_lease_is_renewed_early_but_not_at_each_call(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    assert_int_equal(nft_change_table(lab.nl, TABLE, nft_family(lab.family), add_witness, NULL), 0);
    for (int renewal = 0; renewal < 2; renewal++) {
        int64_t ms = 0;

        flush("gateway_1");
        for (; ms < RELAY_LEASE_MS && ask(FAR, ROUTER, SERVICE) != ROUTER; ms += 2000) {
            fake_clock.ns += 2 * NS_PER_SEC;
            apply();
        }
        assert_in_range(ms, 10000, RELAY_LEASE_MS / 5);
        assert_int_equal(timeout_ms("gateway_1"), RELAY_LEASE_MS);
        assert_int_equal(timeout_ms("owner"), RELAY_LEASE_MS);
    }
    flush("witness"); /* fails if the table was replaced */
}

static void only_kept_rules_outlive_their_process(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    restart("ours", false);
    assert_int_equal(return_routes_set(lab.routes, &(struct return_wish){.is_early = true}).error,
                     0);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
    use_gateway(0, SPARE);
    assert_false(table().exists);
    assert_int_equal(reply(FAR, SERVICE), SPARE);
    lab.routes = return_routes_free(lab.routes);
    assert_false(has_leftovers());
}

static void a_successor_without_ways_removes_the_kept_rules(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    restart("ours", false);
    assert_true(has_leftovers());
    lab.ways[0] = (struct return_way){0};
    apply();
    assert_false(has_leftovers());
}

static void another_installation_waits_for_the_end_of_the_lease(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    lab.ways[0] = way_of(SPARE, true, SERVICE);
    for (int i = 0; i < 2; i++) {
        restart("theirs", i == 1);
        assert_int_equal(return_routes_set(lab.routes, &(struct return_wish){0}).error, 0);
        assert_int_equal(return_routes_set(lab.routes, &lab.wish).error, -EBUSY);
        assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
    }
    flush("owner");
    apply();
    assert_int_equal(ask(FAR, ROUTER, SERVICE), SPARE);
}

static void a_foreign_rule_for_our_mark_is_reported_and_stays(void **state)
{
    static const char *const rules[] = {"priority 1788 fwmark 0x1000/0x3000 table main",
                                        "priority 1792 fwmark 0x1000/0x3000 table main",
                                        "priority 1791 fwmark 0x1000/0x1000 table main",
                                        "priority 1791 fwmark 0x1000/0x3000 table 7"};

    begin(state);
    assert_true(run_ip(lab.family, "rule add fwmark 0x4000/0x4000 table 7"));
    use_gateway(0, ROUTER);
    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        assert_true(run_ip(lab.family, arena_printf(lab.arena, "rule add %s", rules[i])));
        assert_true(return_routes_set(lab.routes, &lab.wish).is_mark_used);
        assert_false(return_routes_set(lab.routes, &(struct return_wish){0}).is_mark_used);
        assert_true(run_ip(lab.family, arena_printf(lab.arena, "rule delete %s", rules[i])));
    }
}

static void a_link_that_is_down_does_not_disturb_the_others(void **state)
{
    begin(state);
    assert_true(run_ip(lab.family, "link set eth3 down"));
    use_router(0, SECOND_ROUTER);
    use_router(1, ROUTER);
    assert_int_equal(ask(FAR, ROUTER, SERVICE), ROUTER);
}

static struct return_way_state state_after(int64_t seconds, size_t place)
{
    fake_clock.ns += seconds * NS_PER_SEC;
    return return_routes_set(lab.routes, &lab.wish).ways[return_family_index(lab.family)][place];
}

static void an_error_is_reported_for_its_way_while_it_lasts(void **state)
{
    begin(state);
    assert_true(run_ip(lab.family, "link set eth3 down"));
    use_router(0, SECOND_ROUTER);
    use_router(1, ROUTER);
    assert_int_equal(state_after(5, 0).error, 0);
    assert_true(state_after(5, 0).error < 0);
    assert_int_equal(state_after(0, 1).error, 0);
    assert_true(run_ip(lab.family, "link set eth3 up"));
    assert_int_equal(state_after(2, 0).error, 0);
}

static void each_new_gateway_has_time_to_answer(void **state)
{
    begin(state);
    for (enum host missing = NEAR + 1; missing < NEAR + 3; missing++) {
        use_gateway(0, missing);
        assert_false(state_after(5, 0).is_silent);
        assert_true(state_after(5, 0).is_silent);
    }
    use_gateway(0, ROUTER); /* its entry is static */
    assert_false(state_after(60, 0).is_silent);
}

static void change_route(const char *verb, enum host to, enum host router, const char *how)
{
    assert_true(
        run_ip(lab.family, arena_printf(lab.arena, "route %s %s via %s %s", verb,
                                        ip_format(ip_of(to)).s, ip_format(ip_of(router)).s, how)));
    apply();
}

static void the_routes_of_a_gateways_link_are_followed(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    for (enum host client = FAR; client < FAR + 3; client++)
        change_route("add", client, SPARE, "");
    assert_int_equal(ask(FAR, ROUTER, SERVICE), SPARE);
    change_route("replace", FAR, OTHER_NODE, "");
    assert_int_equal(reply(FAR, SERVICE), OTHER_NODE);
    change_route("delete", FAR, OTHER_NODE, "");
    assert_int_equal(reply(FAR, SERVICE), ROUTER);
    change_route("replace", FAR + 1, SECOND_ROUTER, ""); /* on another link */
    assert_int_equal(ask(FAR + 1, ROUTER, SERVICE), ROUTER);
    assert_int_equal(ask(FAR + 2, ROUTER, SERVICE), SPARE);
    lab.ways[0] = (struct return_way){0};
    apply();
    assert_false(has_leftovers());
}

static void the_main_table_and_the_lowest_metric_win(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    change_route("add", FAR, NEAR, "table 7");
    assert_int_equal(ask(FAR, ROUTER, SERVICE), NEAR);
    change_route("add", FAR, SPARE, "metric 20");
    assert_int_equal(reply(FAR, SERVICE), SPARE);
    change_route("add", FAR, OTHER_NODE, "metric 10");
    change_route("add", FAR, NEAR, "metric 30");
    assert_int_equal(reply(FAR, SERVICE), OTHER_NODE);
}

static bool has_route(const char *pattern)
{
    return system(arena_printf(lab.arena,
                               "PATH=$PATH:/usr/sbin:/sbin ip -%d route show table 17900 |"
                               "grep -q '%s'",
                               lab.family == IP_V4 ? 4 : 6, pattern)) == 0;
}

static void a_copy_has_the_mtu_of_its_route(void **state)
{
    begin(state);
    use_gateway(0, ROUTER);
    change_route("add", FAR, SPARE, "mtu 1400");
    assert_true(has_route("mtu 1400"));
    change_route("replace", FAR, SPARE, "mtu 1300");
    assert_true(has_route("mtu 1300"));
}

static void a_gateway_outside_the_subnets_is_used_once_it_answers(void **state)
{
    const enum host outside = FAR + 1;

    begin(state);
    use_gateway(0, ROUTER);
    lab.ways[0] = way_of(outside, true, SERVICE);
    lab.ways[0].ifindex = NODE_INDEX + ROUTER / 100;
    assert_int_equal(state_after(0, 0).needs_probe, lab.family == IP_V4);
    assert_false(state_after(0, 0).needs_probe);
    assert_int_equal(state_after(1, 0).needs_probe, lab.family == IP_V4);
    assert_true(state_after(10, 0).is_silent);
    assert_false(has_route("default"));
    assert_int_equal(ask(FAR, ROUTER, SERVICE), DEFAULT);

    assert_true(run_ip(lab.family,
                       arena_printf(lab.arena, "neighbor replace %s lladdr 2:0:0:0:4:a dev eth2",
                                    ip_format(ip_of(outside)).s)));
    assert_false(state_after(1, 0).is_silent);
    assert_false(state_after(1, 0).needs_probe);
    assert_int_equal(reply(FAR, SERVICE), outside);
}

static void a_gateway_in_a_subnet_is_used_before_it_answers(void **state)
{
    begin(state);
    use_gateway(0, NEAR + 1);
    assert_true(has_route("default"));
    assert_false(state_after(1, 0).needs_probe);
}

#define CASE(title, name, state) ((struct CMUnitTest){title, name, NULL, end, state})
#define TEST(name) CASE(#name "_v4", name, NULL), CASE(#name "_v6", name, &lab)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_gateway_gets_all_replies_except_those_to_its_link),
        TEST(only_requests_on_the_link_and_to_the_pool_count),
        TEST(a_router_replaces_only_the_default_route),
        TEST(a_client_on_the_link_of_a_router_is_answered_the_way_it_came),
        TEST(each_pool_has_its_gateway_which_comes_before_a_router),
        TEST(an_ipv6_router_takes_replies_of_both_families),
        TEST(open_connections_follow_a_change),
        TEST(what_another_program_removes_is_restored_at_once),
        TEST(the_lease_is_renewed_early_but_not_at_each_call),
        TEST(only_kept_rules_outlive_their_process),
        TEST(a_successor_without_ways_removes_the_kept_rules),
        TEST(another_installation_waits_for_the_end_of_the_lease),
        TEST(a_foreign_rule_for_our_mark_is_reported_and_stays),
        TEST(a_link_that_is_down_does_not_disturb_the_others),
        TEST(an_error_is_reported_for_its_way_while_it_lasts),
        TEST(each_new_gateway_has_time_to_answer),
        TEST(the_routes_of_a_gateways_link_are_followed),
        TEST(the_main_table_and_the_lowest_metric_win),
        TEST(a_copy_has_the_mtu_of_its_route),
        TEST(a_gateway_outside_the_subnets_is_used_once_it_answers),
        TEST(a_gateway_in_a_subnet_is_used_before_it_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
