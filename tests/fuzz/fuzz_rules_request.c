/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: the number of a job, and a request for the rules process. A valid request must encode to
 * the same bytes. It is then carried out, with netlink sockets that lead nowhere.
 */
#include "rules_server/rules_server.h"

#include "fuzz.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

struct mnl_socket *mnl_socket_open2(int bus, int flags)
{
    static uint64_t anything;

    (void)bus;
    (void)flags;
    return (struct mnl_socket *)&anything;
}

int mnl_socket_close(struct mnl_socket *nl)
{
    (void)nl;
    return 0;
}

/* Conntrack is empty. The kernel never confirms the lookup of an entry without returning it. */
ssize_t mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const struct nlmsghdr *message = req;

    (void)nl;
    if (siz > 0 && message->nlmsg_type == (NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET) &&
        (message->nlmsg_flags & NLM_F_DUMP) == 0) {
        errno = ENOENT;
        return -1;
    }
    return (ssize_t)siz;
}

ssize_t mnl_socket_recvfrom(const struct mnl_socket *nl, void *buf, size_t siz)
{
    (void)nl;
    (void)buf;
    (void)siz;
    errno = EAGAIN;
    return -1;
}

/* No test packet may leave this process either. */
int socket(int domain, int type, int protocol)
{
    (void)domain;
    (void)type;
    (void)protocol;
    errno = EACCES;
    return -1;
}

static bool write_back(struct wr *w, enum rules_job job, struct rd r, struct arena *a)
{
    struct relay_round *round = arena_alloc(a, sizeof(*round));
    struct address_request addresses;
    struct handoff_request handoff;
    struct sweep_request sweep;
    struct held_request held;
    struct dnat_request dnat;
    struct return_wish wish;
    bool tries_rules;
    struct ip *ips;
    size_t count;

    if (job == RULES_ADDRESSES && address_request_read(&addresses, r, a))
        address_request_write(w, &addresses);
    if (job == RULES_RELAY && relay_request_read(round, r, a))
        relay_request_write(w, round);
    if (job == RULES_DNAT && dnat_request_read(&dnat, r, a))
        dnat_request_write(w, &dnat);
    if (job == RULES_RETURN && return_request_read(&wish, r, a))
        return_request_write(w, &wish);
    if (job == RULES_HOST && host_request_read(&tries_rules, r))
        host_request_write(w, tries_rules);
    if (job == RULES_SWEEP && sweep_request_read(&sweep, r, a))
        sweep_request_write(w, &sweep);
    if (job == RULES_CLOSED && held_request_read(&held, r, a))
        held_request_write(w, &held);
    if (job == RULES_COUNT && ips_request_read(&ips, &count, r, a))
        ips_request_write(w, ips, count);
    if (job >= RULES_HANDOFF && handoff_request_read(&handoff, r, a))
        handoff_request_write(w, &handoff);
    return w->len > 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const struct dnat_socket dnat = {mnl_socket_open2(0, 0), "dnat", "handover", "restart"};
    const struct rules_options options = {
        .owner = "", .address_features = ADDRESS_PING | ADDRESS_DIVERT, .dnat = &dnat};
    CLEANUP(wr_done) struct wr again = wr_growing();
    CLEANUP(wr_done) struct wr reply = wr_growing();
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct rd r = rd_from(bytes, len);
    const enum rules_job job = (enum rules_job)(rd_u8(&r) % RULES_JOBS);
    const bool is_valid = write_back(&again, job, r, a);
    struct rules_server *s = rules_server_new(&options, job);

    if (is_valid && (again.len != r.left || memcmp(again.start, r.pos, r.left) != 0))
        abort();
    if ((rules_server_do(s, r, &reply) == -EINVAL) == is_valid)
        abort();
    rules_server_free(s);
    return 0;
}
