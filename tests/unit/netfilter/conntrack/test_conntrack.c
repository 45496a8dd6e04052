/* SPDX-License-Identifier: Apache-2.0 */
/* The sweeps against a kernel with one entry, which changes between two of their requests. */
#include "conntrack/conntrack.h"

#include "net/attribute_wire.h"
#include "requests/tcp_entry_wire.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define CLIENT 0xcb007102
#define SERVICE 0xc0000201
#define POD 0xc6336401

enum { NEVER = 100 };

struct entry {
    uint8_t state;
    uint32_t status, timeout_s; /* the timeout 0: it was deleted */
    bool is_liberal;
};

static const struct entry established = {TCP_CONNTRACK_ESTABLISHED, IPS_SEEN_REPLY, 86400, false};

static struct entry entry;
static int requests, change_after;
static struct netlink_writer reply;

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz);
int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl);

static void put_tuple(uint16_t type, uint32_t from, uint32_t to)
{
    const size_t tuple = netlink_open(&reply, type);
    size_t part = netlink_open(&reply, CTA_TUPLE_IP);

    netlink_put_ip(&reply, CTA_IP_V4_SRC, ip_v4(from));
    netlink_put_ip(&reply, CTA_IP_V4_DST, ip_v4(to));
    netlink_close(&reply, part);
    part = netlink_open(&reply, CTA_TUPLE_PROTO);
    netlink_put(&reply, CTA_PROTO_NUM, &(uint8_t){IPPROTO_TCP}, 1);
    netlink_put(&reply, CTA_PROTO_SRC_PORT, &(uint16_t){htons(80)}, 2);
    netlink_put(&reply, CTA_PROTO_DST_PORT, &(uint16_t){htons(80)}, 2);
    netlink_close(&reply, part);
    netlink_close(&reply, tuple);
}

static void put_entry(void)
{
    const struct nf_ct_tcp_flags flags = {entry.is_liberal ? IP_CT_TCP_FLAG_BE_LIBERAL : 0, 0};
    size_t info, tcp;

    netlink_begin(&reply, NFNL_SUBSYS_CTNETLINK << 8, 0, &(struct nfgenmsg){0},
                  sizeof(struct nfgenmsg));
    put_tuple(CTA_TUPLE_ORIG, CLIENT, SERVICE);
    put_tuple(CTA_TUPLE_REPLY, POD, CLIENT);
    netlink_put_u32(&reply, CTA_ID, 1); /* a successor usually has the same one */
    netlink_put_u32(&reply, CTA_STATUS, htonl(entry.status));
    netlink_put_u32(&reply, CTA_TIMEOUT, htonl(entry.timeout_s));
    info = netlink_open(&reply, CTA_PROTOINFO);
    tcp = netlink_open(&reply, CTA_PROTOINFO_TCP);
    netlink_put(&reply, CTA_PROTOINFO_TCP_STATE, &entry.state, 1);
    netlink_put(&reply, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, &flags, sizeof(flags));
    netlink_put(&reply, CTA_PROTOINFO_TCP_FLAGS_REPLY, &flags, sizeof(flags));
    netlink_close(&reply, tcp);
    netlink_close(&reply, info);
}

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const struct nlmsghdr *request = req;
    struct rd timeout =
        attribute_find(netlink_payload(request, sizeof(struct nfgenmsg)), CTA_TIMEOUT);

    (void)nl;
    if (NFNL_MSG_TYPE(request->nlmsg_type) == IPCTNL_MSG_CT_GET)
        put_entry();
    else
        entry.timeout_s =
            NFNL_MSG_TYPE(request->nlmsg_type) == IPCTNL_MSG_CT_NEW ? rd_u32(&timeout) : 0;
    if (++requests == change_after)
        entry = established;
    return (ssize_t)siz;
}

ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz)
{
    const size_t len = reply.out.len;

    (void)nl;
    errno = EAGAIN;
    if (len == 0 || len > siz)
        return -1;
    memcpy(buf, reply.out.start, len);
    netlink_writer_done(&reply);
    reply = (struct netlink_writer){0};
    return (ssize_t)len;
}

int __wrap_mnl_socket_get_fd(const struct mnl_socket *nl)
{
    (void)nl;
    return -1;
}

static void on_other(void *arg, const struct nlmsghdr *other)
{
    (void)arg;
    (void)other;
    fail();
}

static void begin(struct entry e, int after)
{
    entry = e;
    requests = 0;
    change_after = after;
}

static void a_reused_port_survives_the_sweep_at_any_moment(void **state)
{
    const struct entry closed = {TCP_CONNTRACK_TIME_WAIT, IPS_SEEN_REPLY, 2, false};
    struct ip ip = ip_v4(SERVICE);

    (void)state;
    begin(closed, NEVER);
    assert_int_equal(conntrack_delete_closed(&ip, 1, on_other, NULL), 0);
    assert_in_range(entry.timeout_s, 0, 1);
    for (int after = requests; after > 0; after--) {
        begin(closed, after);
        assert_int_equal(conntrack_delete_closed(&ip, 1, on_other, NULL), 0);
        assert_int_equal(entry.state, TCP_CONNTRACK_ESTABLISHED);
        assert_true(entry.timeout_s > 60);
    }
}

static void a_closed_entry_without_window_checks_goes_at_once(void **state)
{
    struct ip ip = ip_v4(SERVICE);

    (void)state;
    begin((struct entry){TCP_CONNTRACK_TIME_WAIT, IPS_SEEN_REPLY, 2, true}, NEVER);
    assert_int_equal(conntrack_delete_closed(&ip, 1, on_other, NULL), 0);
    assert_int_equal(entry.timeout_s, 0);
}

static void an_attempt_that_was_answered_since_the_listing_stays(void **state)
{
    const struct entry attempt = {TCP_CONNTRACK_SYN_SENT, 0, 120, false};
    struct flow_key path =
        flow_key_of(&(struct flow_path){ip_v4(SERVICE), IPPROTO_TCP, 80, ip_v4(POD)});

    (void)state;
    begin(attempt, NEVER);
    assert_int_equal(conntrack_delete_stale(&path, 1), 0);
    assert_int_equal(entry.timeout_s, 0);
    begin(attempt, 1);
    assert_int_equal(conntrack_delete_stale(&path, 1), 0);
    assert_int_equal(entry.timeout_s, established.timeout_s);
}

static void an_offloaded_connection_is_open(void **state)
{
    struct tcp_entry e;
    struct flow f;

    (void)state;
    entry = (struct entry){.status = IPS_SEEN_REPLY | IPS_OFFLOAD};
    put_entry();
    assert_true(flow_decode(&f, netlink_payload((const void *)reply.out.start, 0)));
    assert_true(tcp_entry_decode(&e, netlink_payload((const void *)reply.out.start, 0)));
    assert_true(f.is_open && e.is_open && e.is_offloaded);
    netlink_writer_done(&reply);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reused_port_survives_the_sweep_at_any_moment),
        cmocka_unit_test(a_closed_entry_without_window_checks_goes_at_once),
        cmocka_unit_test(an_attempt_that_was_answered_since_the_listing_stays),
        cmocka_unit_test(an_offloaded_connection_is_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
