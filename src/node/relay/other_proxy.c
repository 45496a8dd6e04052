/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cilium has the same interfaces whether it replaces kube-proxy or runs beside it. The difference
 * is that the replacement attaches eBPF programs to the node's links. Listing those of tcx needs
 * bpf(2), which the default seccomp profiles deny, so we look for their effect.
 *
 * The program for outgoing packets (cil_to_netdev in Cilium 1.14 to 1.20) drops a packet that is
 * shorter than an IP header, and sendto(2) reports that drop. We address such a packet to the
 * link's own MAC address, so no other host accepts it if it does leave.
 *
 * Cilium's host firewall, encryption and eBPF masquerading drop it too, and so count as a
 * replacement.
 */
#include "relay/other_proxy.h"

#include "base/mem.h"
#include "base/text.h"
#include "rules/node_proxy.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <linux/pkt_sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* The pause between tests. It doubles after a drop, because Cilium counts each drop in its
 * metrics. */
#define PAUSE_NS (5 * NS_PER_SEC)
#define PAUSE_MAX_NS (300 * NS_PER_SEC)

#define UNSURE "cannot tell whether Cilium replaces kube-proxy: "

struct other_proxy {
    int fd; /* -1 until needed. It stays open, because closing it blocks. */
    /* The generation of the cilium_host interface that has dropped a test packet, or 0. */
    uint64_t host_generation;
    struct mono next_test;
    int64_t pause_ns;
    /* The result of the last test. It is NULL if Cilium leaves the links to kube-proxy. */
    char *reason;
};

/* --- Cilium --- */

static int open_socket(struct other_proxy *p)
{
    /* Use a priority with its own queue in pfifo_fast, because a full queue also drops packets. */
    const int priority = TC_PRIO_INTERACTIVE;

    if (p->fd >= 0)
        return 0;
    p->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); /* receives nothing */
    if (p->fd < 0)
        return -errno;
    (void)setsockopt(p->fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
    return 0;
}

/* Sends a short packet of each IP family, because Cilium ignores a family that is off. Returns 0,
 * -ENOBUFS for a drop, or another -errno. */
static int send_tests(int fd, const struct interface *i)
{
    static const struct {
        uint16_t ethertype;
        uint8_t packet[19];
    } tests[] = {{ETH_P_IP, {0x45}}, {ETH_P_IPV6, {0x60}}};

    for (size_t k = 0; k < ARRAY_SIZE(tests); k++) {
        struct sockaddr_ll to = {.sll_family = AF_PACKET,
                                 .sll_protocol = htons(tests[k].ethertype),
                                 .sll_ifindex = (int)i->ifindex,
                                 .sll_halen = ETH_ALEN};

        memcpy(to.sll_addr, i->mac, ETH_ALEN);
        if (sendto(fd, tests[k].packet, sizeof(tests[k].packet), 0, (struct sockaddr *)&to,
                   sizeof(to)) < 0)
            return -errno;
    }
    return 0;
}

static void note_network(struct prefix, void *arg)
{
    *(bool *)arg = true;
}

/* Whether the interface is a link of the node on which a test may be sent. A standby port of a
 * bond, or a macvlan of VRRP, must stay silent, because a switch would learn the shared MAC address
 * on the wrong port. A link without a subnet counts if it may be unnumbered. */
static bool is_link_of_node(const struct interfaces *interfaces, const struct interface *i)
{
    bool has_network = false;

    if (!i->ethernet || !i->up || (i->master != 0 && !i->in_vrf) ||
        strncmp(i->name, "cilium_", strlen("cilium_")) == 0)
        return false;
    interfaces_each_network(interfaces, i->ifindex, note_network, &has_network);
    return has_network ||
           (i->link_local.family != IP_NONE && !i->leads_elsewhere && i->macvlan_of == 0);
}

struct link_test {
    const struct interfaces *interfaces;
    int fd;
    const struct interface *last; /* the last link that was tested */
    int result;                   /* of send_tests for that link */
};

static void test_link(const struct interface *i, void *arg)
{
    struct link_test *t = arg;

    if (t->result != 0 || !is_link_of_node(t->interfaces, i))
        return;
    t->last = i;
    t->result = send_tests(t->fd, i);
}

/* Returns the reason, or NULL. */
static char *test_cilium(struct other_proxy *p, const struct interfaces *interfaces,
                         const struct interface *host, bool *was_dropped)
{
    const int opened = open_socket(p);
    struct link_test t = {.interfaces = interfaces, .fd = p->fd};

    if (opened < 0)
        return xasprintf(UNSURE "cannot open a packet socket: %s", strerror(-opened));
    /* Test cilium_host first, which has a program in every mode. If it does not drop the test, a
     * packet that passes another link proves nothing. */
    if (p->host_generation != host->generation && send_tests(p->fd, host) != -ENOBUFS)
        return xstrdup(UNSURE "found no program of Cilium on the interface cilium_host");
    p->host_generation = host->generation;
    interfaces_each(interfaces, test_link, &t);
    *was_dropped = t.result == -ENOBUFS;
    if (t.last == NULL)
        return xstrdup(UNSURE "this node has no Ethernet link with a subnet");
    if (*was_dropped)
        return xasprintf("Cilium replaces kube-proxy or filters the traffic of %s, which is not "
                         "supported",
                         t.last->name);
    if (t.result < 0)
        return xasprintf(UNSURE "cannot send on %s: %s", t.last->name, strerror(-t.result));
    return NULL;
}

/* --- all proxies --- */

const char *other_proxy_find(struct other_proxy *p, const struct interfaces *interfaces,
                             struct mono now)
{
    const struct node_proxy found = node_proxy_identify(interfaces);
    bool was_dropped = false;

    if (found.untracked != NULL || found.cilium_host == NULL)
        return found.untracked;
    if (mono_before(now, p->next_test))
        return p->reason;
    free(p->reason);
    p->reason = test_cilium(p, interfaces, found.cilium_host, &was_dropped);
    if (!was_dropped)
        p->pause_ns = PAUSE_NS;
    p->next_test = mono_add(now, p->pause_ns);
    if (was_dropped)
        p->pause_ns = 2 * p->pause_ns < PAUSE_MAX_NS ? 2 * p->pause_ns : PAUSE_MAX_NS;
    return p->reason;
}

struct other_proxy *other_proxy_new(void)
{
    struct other_proxy *p = xcalloc(1, sizeof(*p));

    p->fd = -1;
    p->pause_ns = PAUSE_NS;
    return p;
}

struct other_proxy *other_proxy_free(struct other_proxy *p)
{
    if (p == NULL)
        return NULL;
    if (p->fd >= 0)
        close(p->fd);
    free(p->reason);
    free(p);
    return NULL;
}
