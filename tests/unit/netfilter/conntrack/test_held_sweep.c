/* SPDX-License-Identifier: Apache-2.0 */
/* The sweep and its challenges, against an imitated conntrack table, routes, Pods and clock. */
#include "conntrack/held_sweep.h"

#include "net/attribute_wire.h"
#include "net/netlink_socket.h"
#include "net/routes.h"
#include "requests/tcp_entry_wire.h"
#include "tables/relay_round.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define FAR_CLIENT ip_v4(0xcb007102)
#define LAN_CLIENT ip_v4(0xc0000202)
#define NODE ip_v4(0xc000020b)
#define PEER ip_v4(0xc000020c)
#define SERVICE ip_v4(0xc00002c8)
#define OTHER_SERVICE ip_v4(0xc00002c9)
#define POD ip_v4(0xc6336401)
#define OTHER_POD ip_v4(0xc6336402)
#define LOCAL_POD ip_v4(0xc6336403)
#define SERVICE_V6 ((struct ip){UINT64_C(0x20010db800000000), 1, IP_V6})
#define CLIENT_V6 ((struct ip){UINT64_C(0x20010db800010000), 1, IP_V6})
#define POD_V6 ((struct ip){UINT64_C(0x20010db800020000), 1, IP_V6})

enum { LAN = 2, BRIDGE = 3, FULL_S = 86400, RATE_LIMIT_MS = 500, FIRST_PORT = 1000 };

struct connection {
    struct tcp_entry e;
    bool is_deleted, is_alive; /* the Pod has its socket */
    bool has_lost_windows;     /* so the Pod's ACK only renews the entry */
    bool has_keepalives;       /* from the client, at every moment */
    int deaf_until_ms;
    unsigned syns, nudges;
};

static struct world {
    struct connection all[16];
    size_t count;
    int now_ms, failing_dumps;
    bool is_liberal;
    void (*after_listing)(struct connection *c);
    struct held_memory memory;
    struct held_paths listed;
} w;

/* --- the kernel --- */

int __wrap_netlink_exchange(struct mnl_socket *nl, const struct netlink_writer *request,
                            netlink_fn fn, void *arg);
bool __wrap_routes_ask(struct routes *r, const struct route_question *q, struct route_reply *ret);
int __wrap_poll(struct pollfd *fds, nfds_t count, int ms);
char __wrap_sysctl_digit(const char *path);
uint32_t __wrap_sysctl_number(const char *path, uint32_t fallback);
int __wrap_relay_nudge_open(enum ip_family family);
void __wrap_relay_nudge_send(int fd, const struct relay_flow *flow,
                             const struct return_wish *returns);
void __wrap_relay_challenge_send(int fd, const struct relay_flow *flow);

static void put_tuple(struct netlink_writer *m, uint16_t type, struct flow_end from,
                      struct flow_end to)
{
    const size_t tuple = netlink_open(m, type);
    size_t part = netlink_open(m, CTA_TUPLE_IP);

    netlink_put_ip(m, from.ip.family == IP_V4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, from.ip);
    netlink_put_ip(m, from.ip.family == IP_V4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, to.ip);
    netlink_close(m, part);
    part = netlink_open(m, CTA_TUPLE_PROTO);
    netlink_put(m, CTA_PROTO_NUM, &(uint8_t){IPPROTO_TCP}, 1);
    netlink_put(m, CTA_PROTO_SRC_PORT, &(uint16_t){htons(from.port)}, 2);
    netlink_put(m, CTA_PROTO_DST_PORT, &(uint16_t){htons(to.port)}, 2);
    netlink_close(m, part);
    netlink_close(m, tuple);
}

static void tell(struct connection *c, bool is_dump, netlink_fn fn, void *arg)
{
    CLEANUP(netlink_writer_done) struct netlink_writer m = {0};
    const struct tcp_entry *e = &c->e;
    struct nf_ct_tcp_flags flags = {e->is_liberal ? IP_CT_TCP_FLAG_BE_LIBERAL : 0, 0};
    size_t info, tcp;

    netlink_begin(&m, NFNL_SUBSYS_CTNETLINK << 8, 0, &(struct nfgenmsg){0},
                  sizeof(struct nfgenmsg));
    put_tuple(&m, CTA_TUPLE_ORIG, e->from, e->to);
    put_tuple(&m, CTA_TUPLE_REPLY, e->new_to, e->new_from);
    netlink_put_u32(&m, CTA_STATUS,
                    htonl(IPS_SEEN_REPLY | IPS_ASSURED | (e->is_offloaded ? IPS_OFFLOAD : 0)));
    netlink_put_u32(&m, CTA_TIMEOUT, htonl(c->has_keepalives ? FULL_S : e->expires_s));
    if (e->has_zone)
        netlink_put(&m, CTA_ZONE, &(uint16_t){htons(1)}, 2);
    info = netlink_open(&m, CTA_PROTOINFO);
    tcp = netlink_open(&m, CTA_PROTOINFO_TCP);
    netlink_put(&m, CTA_PROTOINFO_TCP_STATE, &e->state, 1);
    netlink_put(&m, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, &flags, sizeof(flags));
    flags.flags |= e->has_reply_ack ? IP_CT_TCP_FLAG_MAXACK_SET : 0;
    netlink_put(&m, CTA_PROTOINFO_TCP_FLAGS_REPLY, &flags, sizeof(flags));
    netlink_close(&m, tcp);
    netlink_close(&m, info);
    if (is_dump && w.after_listing != NULL)
        w.after_listing(c);
    fn(arg, (const void *)m.out.start);
}

/* The client's port identifies a connection. */
static struct connection *connection_at(uint16_t port)
{
    assert_in_range(port, FIRST_PORT, FIRST_PORT + w.count - 1);
    return &w.all[port - FIRST_PORT];
}

static void change(struct tcp_entry *e, struct rd request)
{
    const struct rd tcp = attribute_find(attribute_find(request, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
    struct rd timeout = attribute_find(request, CTA_TIMEOUT);
    struct rd flags = attribute_find(tcp, CTA_PROTOINFO_TCP_FLAGS_REPLY);
    const uint8_t value = rd_u8(&flags), mask = rd_u8(&flags);

    e->expires_s = rd_u32(&timeout);
    if ((mask & IP_CT_TCP_FLAG_MAXACK_SET) != 0)
        e->has_reply_ack = (value & IP_CT_TCP_FLAG_MAXACK_SET) != 0;
}

int __wrap_netlink_exchange(struct mnl_socket *nl, const struct netlink_writer *request,
                            netlink_fn fn, void *arg)
{
    const struct nlmsghdr *head = (const void *)request->out.start;
    const struct rd body = netlink_payload(head, sizeof(struct nfgenmsg));
    struct rd port = attribute_find(
        attribute_find(attribute_find(body, CTA_TUPLE_ORIG), CTA_TUPLE_PROTO), CTA_PROTO_SRC_PORT);
    struct connection *c;

    (void)nl;
    if (port.left == 0 && w.failing_dumps-- > 0)
        return -ENOBUFS;
    for (size_t i = 0; port.left == 0 && i < w.count; i++) {
        if (!w.all[i].is_deleted)
            tell(&w.all[i], true, fn, arg);
    }
    if (port.left == 0)
        return 0;
    c = connection_at(rd_u16(&port));
    if (c->is_deleted)
        return -ENOENT;
    if (NFNL_MSG_TYPE(head->nlmsg_type) == IPCTNL_MSG_CT_GET)
        tell(c, false, fn, arg);
    else if (NFNL_MSG_TYPE(head->nlmsg_type) == IPCTNL_MSG_CT_NEW)
        change(&c->e, body);
    else
        c->is_deleted = true;
    return 0;
}

bool __wrap_routes_ask(struct routes *r, const struct route_question *q, struct route_reply *ret)
{
    const bool is_pod = ip_eq(q->to, LOCAL_POD);

    (void)r;
    *ret = (struct route_reply){.ifindex = is_pod || ip_eq(q->to, FAR_CLIENT) ? BRIDGE : LAN,
                                .on_link = is_pod || ip_eq(q->to, LAN_CLIENT) || ip_eq(q->to, PEER),
                                .local = ip_eq(q->to, NODE)};
    return !ip_eq(q->to, CLIENT_V6);
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    (void)fds, (void)count;
    w.now_ms += ms;
    return 0;
}

char __wrap_sysctl_digit(const char *path)
{
    return w.is_liberal && strstr(path, "tcp_be_liberal") != NULL ? '1' : '0';
}

uint32_t __wrap_sysctl_number(const char *path, uint32_t fallback)
{
    return strstr(path, "established") != NULL ? FULL_S : fallback;
}

/* The access mode stands for the socket's family. */
int __wrap_relay_nudge_open(enum ip_family family)
{
    return open("/dev/null", O_CLOEXEC | (family == IP_V4 ? O_RDONLY : O_WRONLY));
}

static struct connection *connection_of(int fd, const struct relay_flow *flow)
{
    struct connection *c = connection_at(flow->client_port);

    assert_int_equal(fcntl(fd, F_GETFL) & O_ACCMODE,
                     flow->client.family == IP_V4 ? O_RDONLY : O_WRONLY);
    assert_true(ip_eq(flow->client, c->e.from.ip) && ip_eq(flow->service, c->e.to.ip));
    assert_int_equal(flow->service_port, c->e.to.port);
    return c;
}

void __wrap_relay_nudge_send(int fd, const struct relay_flow *flow,
                             const struct return_wish *returns)
{
    (void)returns;
    connection_of(fd, flow)->nudges++;
}

void __wrap_relay_challenge_send(int fd, const struct relay_flow *flow)
{
    struct connection *c = connection_of(fd, flow);

    assert_false(c->is_deleted); /* the SYN would open a new connection */
    c->syns++;
    if (!c->is_alive || w.now_ms < c->deaf_until_ms)
        return;
    c->e.has_reply_ack = !c->has_lost_windows;
    c->e.expires_s = FULL_S;
}

/* --- steps --- */

static struct connection *connect_to(struct ip client, struct ip service, struct ip pod)
{
    const struct flow_end from = {client, (uint16_t)(FIRST_PORT + w.count)};

    w.all[w.count].e = (struct tcp_entry){.from = from,
                                          .to = {service, 80},
                                          .new_from = from,
                                          .new_to = {pod, 8080},
                                          .state = TCP_CONNTRACK_ESTABLISHED,
                                          .expires_s = FULL_S,
                                          .has_reply_ack = true};
    return &w.all[w.count++];
}

static struct connection *usual(void)
{
    return connect_to(FAR_CLIENT, SERVICE, POD);
}

static struct held_path path_to(struct ip pod)
{
    return (struct held_path){.service = {SERVICE, 80}, .pod = {pod, 8080}, .source = HELD_CLIENT};
}

static int try_sweep(struct held_path *orphans, size_t count)
{
    CLEANUP(wr_done) struct wr reply = wr_growing();
    struct held_request q = {
        (struct ip[]){SERVICE_V6, SERVICE}, 2, orphans, count, {9, LAN}, 2, NULL};
    const int result = held_sweep(&w.memory, &q, &reply);

    held_paths_done(&w.listed);
    for (struct rd r = rd_from(reply.start, reply.len); r.left > 0;)
        held_paths_add(&w.listed, held_path_read(&r));
    return result;
}

static void sweep(struct held_path orphan)
{
    assert_int_equal(try_sweep(&orphan, orphan.pod.ip.family != IP_NONE), 0);
}

static const struct held_path *listed(struct held_path p)
{
    for (size_t i = 0; i < w.listed.count; i++) {
        if (held_path_cmp(&w.listed.items[i], &p) == 0)
            return &w.listed.items[i];
    }
    return NULL;
}

static bool is_doubtful(struct held_path p)
{
    const struct held_path *found = listed(p);

    assert_non_null(found);
    return found != NULL && found->is_doubtful;
}

static int reset(void **state)
{
    (void)state;
    free(w.memory.flows);
    held_paths_done(&w.listed);
    w = (struct world){0};
    return 0;
}

/* --- tests --- */

static void each_path_of_outside_clients_is_listed_once(void **state)
{
    struct held_path p = path_to(POD);
    struct connection *c;

    (void)state;
    (void)usual();
    (void)usual();
    (void)connect_to(LAN_CLIENT, SERVICE, LOCAL_POD);
    (void)connect_to(NODE, SERVICE, OTHER_POD);
    (void)connect_to(LOCAL_POD, SERVICE, OTHER_POD);
    (void)connect_to(FAR_CLIENT, OTHER_SERVICE, POD);
    (void)connect_to(FAR_CLIENT, SERVICE, SERVICE);
    c = connect_to(FAR_CLIENT, SERVICE, OTHER_POD);
    c->e.state = TCP_CONNTRACK_TIME_WAIT;
    sweep((struct held_path){0});
    assert_int_equal(w.listed.count, 2);
    assert_true(listed(p) != NULL && listed(path_to(LOCAL_POD)) != NULL);
    assert_false(is_doubtful(p));
    for (size_t i = 0; i < w.count; i++)
        assert_false(w.all[i].is_deleted || w.all[i].syns > 0);
    assert_int_equal(w.now_ms, 0);
}

static void the_source_tells_who_gets_the_replies(void **state)
{
    for (int i = 0; i < 4; i++) {
        struct connection *c = usual();

        c->e.new_from.ip = i % 2 == 0 ? NODE : PEER;
        c->e.is_liberal = i >= 2;
        sweep((struct held_path){0});
        assert_int_equal(w.listed.count, 1);
        assert_int_equal(w.listed.items[0].source, i == 3 ? HELD_ENTRY_NODE : HELD_THIS_NODE);
        reset(state);
    }
}

static void only_the_outside_connections_of_that_path_are_deleted(void **state)
{
    (void)state;
    (void)usual();
    (void)connect_to(LAN_CLIENT, SERVICE, POD);
    (void)connect_to(NODE, SERVICE, POD);
    (void)connect_to(LOCAL_POD, SERVICE, POD);
    (void)connect_to(FAR_CLIENT, SERVICE, OTHER_POD);
    (void)connect_to(FAR_CLIENT, OTHER_SERVICE, POD);
    usual()->e.to.port = 443;
    usual()->e.new_to.port = 8443;
    usual()->e.new_from.ip = NODE;
    sweep(path_to(POD));
    for (size_t i = 0; i < w.count; i++)
        assert_int_equal(w.all[i].is_deleted, i < 2);
    assert_null(listed(path_to(POD)));
}

static void the_clients_are_nudged_once_by_the_next_sweep(void **state)
{
    struct held_path orphans[] = {{.service = {SERVICE_V6, 80}, .pod = {POD_V6, 8080}},
                                  path_to(POD)};

    (void)state;
    (void)usual();
    (void)connect_to(CLIENT_V6, SERVICE_V6, POD_V6);
    (void)connect_to(NODE, SERVICE, POD);
    assert_int_equal(try_sweep(orphans, 2), 0);
    assert_int_equal(w.all[0].nudges + w.all[1].nudges, 0);
    sweep((struct held_path){0});
    sweep((struct held_path){0});
    for (size_t i = 0; i < w.count; i++)
        assert_int_equal(w.all[i].nudges, i < 2);
}

static void a_moved_pod_loses_all_ports_at_once_and_is_not_asked(void **state)
{
    struct held_path orphans[] = {{.service.ip = SERVICE, .pod.ip = POD}, path_to(OTHER_POD)};

    (void)state;
    usual()->is_alive = true;
    usual()->e.to.port = 443;
    usual()->e.new_from.ip = NODE;
    sweep(orphans[0]);
    assert_true(w.all[0].is_deleted && w.all[1].is_deleted && !w.all[2].is_deleted);
    assert_int_equal(w.now_ms, 0);
    w.all[0].is_deleted = false;
    assert_int_equal(try_sweep(orphans, 2), 0);
    assert_true(w.all[0].is_deleted);
    assert_int_equal(w.all[0].syns, 0);
}

static void one_answer_saves_all_connections_of_its_path(void **state)
{
    struct held_path orphans[] = {path_to(LOCAL_POD), path_to(OTHER_POD), path_to(POD)};
    unsigned asked = 0;

    (void)state;
    (void)connect_to(FAR_CLIENT, SERVICE, POD);
    (void)connect_to(FAR_CLIENT, SERVICE, LOCAL_POD);
    for (int i = 0; i < 10; i++)
        connect_to(FAR_CLIENT, SERVICE, OTHER_POD)->is_alive = i == 3;
    assert_int_equal(try_sweep(orphans, 3), 0);
    for (size_t i = 0; i < w.count; i++) {
        assert_int_equal(w.all[i].is_deleted, i < 2);
        asked += i >= 2 && w.all[i].syns > 0;
    }
    assert_int_equal(asked, 4);
    assert_non_null(listed(path_to(OTHER_POD)));
    assert_in_range(w.now_ms, 0, 1000);
}

static void a_socket_that_has_just_answered_a_keepalive_is_asked_again(void **state)
{
    for (int ms = 0; ms <= RATE_LIMIT_MS + 20; ms += 20) {
        struct connection *c = usual();

        c->is_alive = true;
        c->deaf_until_ms = ms;
        sweep(path_to(POD));
        assert_false(c->is_deleted);
        assert_in_range(c->syns, 1, ms == 0 ? 1 : 3);
        assert_in_range(w.now_ms, 0, ms + 300);
        assert_true(c->e.expires_s == FULL_S);
        reset(state);
    }
}

static void a_renewal_counts_only_on_all_samples_and_without_window_checks(void **state)
{
    for (int i = 0; i < 6; i++) {
        const bool are_all_renewed = i % 2 == 0;

        w.is_liberal = i / 2 == 1;
        for (int k = 0; k < 3; k++) {
            struct connection *c = usual();

            c->e.is_liberal = i / 2 == 2;
            c->has_keepalives = k == 0;
            c->is_alive = c->has_lost_windows = k == 1 || (k == 2 && are_all_renewed);
        }
        sweep(path_to(POD));
        assert_int_equal(w.all[0].is_deleted, !are_all_renewed || i / 2 == 0);
        reset(state);
    }
}

static void a_doubtful_pod_keeps_its_connections_and_is_reported(void **state)
{
    struct held_path p = path_to(POD);
    struct connection *c = usual();

    (void)state;
    (void)connect_to(FAR_CLIENT, SERVICE, OTHER_POD);
    p.is_doubtful = true;
    for (int i = 0; i < 2; i++) {
        c->is_alive = i == 1;
        sweep(p);
        assert_false(c->is_deleted);
        assert_int_equal(is_doubtful(p), !c->is_alive);
        assert_false(is_doubtful(path_to(OTHER_POD)));
        assert_in_range(c->e.expires_s, FULL_S / 2, FULL_S);
    }
}

static void only_plain_established_connections_get_a_syn(void **state)
{
    (void)state;
    usual()->e.state = TCP_CONNTRACK_CLOSE_WAIT;
    usual()->e.has_zone = true;
    usual()->e.is_offloaded = true;
    usual()->e.state = TCP_CONNTRACK_SYN_RECV;
    usual()->is_alive = true;
    sweep(path_to(POD));
    for (size_t i = 0; i < w.count; i++)
        assert_true(!w.all[i].is_deleted && w.all[i].syns == (i == 4));
}

static void reuse_port(struct connection *c)
{
    c->e.new_to.ip = OTHER_POD;
}

static void reset_by_client(struct connection *c)
{
    c->e.state = TCP_CONNTRACK_CLOSE;
}

static void expire(struct connection *c)
{
    c->is_deleted = true;
}

static void an_entry_may_change_after_its_listing(void **state)
{
    const struct connection *c = usual();

    (void)state;
    w.after_listing = reuse_port;
    sweep((struct held_path){.service.ip = SERVICE, .pod.ip = POD});
    assert_false(c->is_deleted);
    w.after_listing = expire;
    sweep(path_to(OTHER_POD));
    assert_int_equal(c->syns, 0);
    c = usual();
    w.after_listing = reset_by_client;
    sweep(path_to(POD));
    assert_in_range(c->syns, 0, 1);
}

static void nothing_is_deleted_if_the_samples_cannot_be_listed(void **state)
{
    const struct connection *c = usual();

    (void)state;
    w.failing_dumps = 1;
    assert_int_equal(try_sweep((struct held_path[]){path_to(POD)}, 1), -ENOBUFS);
    assert_false(c->is_deleted);
}

static void a_path_with_an_unknown_family_or_source_is_rejected(void **state)
{
    const struct held_path p = path_to(POD);

    (void)state;
    for (int i = 0; i < 3; i++) {
        uint8_t bytes[HELD_PATH_MIN];
        struct wr out = wr_to(bytes, sizeof(bytes));
        struct rd in = rd_from(bytes, sizeof(bytes));

        held_path_write(&out, &p);
        if (i > 0)
            bytes[i == 1 ? 0 : HELD_PATH_MIN - 1] = 3;
        (void)held_path_read(&in);
        assert_int_equal(rd_done(&in), i == 0);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, reset)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_path_of_outside_clients_is_listed_once),
        TEST(the_source_tells_who_gets_the_replies),
        TEST(only_the_outside_connections_of_that_path_are_deleted),
        TEST(the_clients_are_nudged_once_by_the_next_sweep),
        TEST(a_moved_pod_loses_all_ports_at_once_and_is_not_asked),
        TEST(one_answer_saves_all_connections_of_its_path),
        TEST(a_socket_that_has_just_answered_a_keepalive_is_asked_again),
        TEST(a_renewal_counts_only_on_all_samples_and_without_window_checks),
        TEST(a_doubtful_pod_keeps_its_connections_and_is_reported),
        TEST(only_plain_established_connections_get_a_syn),
        TEST(an_entry_may_change_after_its_listing),
        TEST(nothing_is_deleted_if_the_samples_cannot_be_listed),
        TEST(a_path_with_an_unknown_family_or_source_is_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
