/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the ARP budget of each interface while --gratuitous-arp-rate is set.
 *
 * A socket that sees outgoing frames would make the kernel clone every packet. So the kernel's ARP
 * frames are inferred from the incoming ones for the interface's own IPs: it replies to each
 * request, and it has asked for each reply. If kube-proxy has no rule for an announced IP, the
 * kernel asks for it in vain to forward a probe. That shows in its neighbor table. Requests for
 * dead hosts do not count, because they could slow down failovers for as long as a Pod sends to
 * them.
 */
#include "base/fd.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "l2/l2_int.h"
#include "net/packet.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { OWN_MAX = 8, READ_BATCH = 64 };
enum { TARGET_IP_AT = ETH_HLEN + 24 };
#define RECOUNT_NS (20 * NS_PER_MS)

struct own_ips {
    uint32_t ifindex, count;
    uint32_t items[OWN_MAX];
};

struct arp_meter {
    struct arp_budget budget;
    struct own_ips own;
    struct ip probed; /* by the last probe, whose request is already counted */
    int fd;           /* negative: the kernel's frames are not counted */
    struct event event;
    unsigned unresolved; /* announced IPs that the kernel asks for */
    struct mono recount_at;
};

/* --- the kernel's frames --- */

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    struct arp_meter *m = arg;
    uint8_t buffer[PACKET_FRAME_MAX];
    struct arp_packet p;

    for (int k = 0; k < READ_BATCH; k++) {
        int n = packet_recv(fd, buffer);
        CLEANUP(sanitizer_release)
        const uint8_t *frame = sanitizer_isolate(buffer, n > 0 ? (size_t)n : 0);

        if (n == -EAGAIN)
            return;
        if (n > 0 && arp_read(&p, frame, (size_t)n) >= 0 &&
            (p.op == ARP_REQUEST || !ip_eq(p.sender_ip, m->probed)))
            arp_budget_count(&m->budget, 1, mono_now());
    }
}

static void stop_listening(struct arp_meter *m)
{
    if (m->fd >= 0)
        event_del(&m->event);
    fd_closep(&m->fd);
    m->fd = -1;
}

static void start_listening(struct arp_meter *m, struct event_base *base)
{
    struct sock_filter code[OWN_MAX + 3] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, TARGET_IP_AT)};
    CLEANUP(fd_closep) int fd = -1;
    unsigned short len = 1;

    for (uint32_t k = 0; k < m->own.count; k++)
        code[len++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, m->own.items[k],
                                                   (uint8_t)(m->own.count - k), 0);
    code[len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
    code[len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, PACKET_FRAME_MAX);
    fd = packet_open_classic(m->own.ifindex, ETH_P_ARP, &(struct sock_fprog){len, code});
    if (fd >= 0 && event_assign(&m->event, base, fd, EV_READ | EV_PERSIST, on_readable, m) >= 0 &&
        event_priority_set(&m->event, LOOP_PRIORITY_URGENT) >= 0 && event_add(&m->event, NULL) >= 0)
        m->fd = fd_hand_over(&fd);
}

static void add_own(const struct host_address *a, void *arg)
{
    struct own_ips *own = arg;

    if (a->ifindex == own->ifindex && a->ip.family == IP_V4 && own->count < OWN_MAX)
        own->items[own->count++] = ip_to_v4(a->ip);
}

void arp_meter_update(struct l2_interface *i)
{
    struct own_ips own = {.ifindex = i->iface.ifindex};

    if (i->l2->arp_rate == 0 || i->arp == NULL) {
        i->meter = arp_meter_free(i->meter);
        return;
    }
    if (i->meter == NULL) {
        i->meter = xcalloc(1, sizeof(*i->meter));
        i->meter->fd = -1;
    }
    interfaces_each_host_address(i->l2->monitor, add_own, &own);
    if (i->meter->fd >= 0 && memcmp(&own, &i->meter->own, sizeof(own)) == 0)
        return;
    stop_listening(i->meter);
    i->meter->own = own;
    if (own.count > 0)
        start_listening(i->meter, i->l2->base);
}

struct arp_meter *arp_meter_free(struct arp_meter *m)
{
    if (m != NULL)
        stop_listening(m);
    free(m);
    return NULL;
}

/* --- our frames --- */

void arp_meter_count(const struct l2_interface *i, enum ip_family family, unsigned frames)
{
    if (family == IP_V4 && i->meter != NULL)
        arp_budget_count(&i->meter->budget, frames, mono_now());
}

struct unresolved_count {
    const struct l2 *l2;
    struct arp_meter *meter;
};

static void count_unresolved(void *arg, struct ip ip, uint32_t)
{
    const struct unresolved_count *c = arg;

    c->meter->unresolved += address_find(c->l2, ip) != NULL;
}

struct mono arp_meter_ask(const struct l2_interface *i, enum arp_use use, struct mono now)
{
    struct arp_meter *m = i->meter;
    int64_t rate;

    if (m == NULL)
        return (struct mono){0};
    if (!mono_before(now, m->recount_at) && l2_routes(i->l2) != NULL) {
        m->unresolved = 0;
        routes_each_unresolved(l2_routes(i->l2), i->iface.ifindex, count_unresolved,
                               &(struct unresolved_count){i->l2, m});
        m->recount_at = mono_add(now, RECOUNT_NS);
    }
    rate = i->l2->arp_rate - (int64_t)m->unresolved;
    return arp_budget_ask(&m->budget, use, rate > 1 ? rate : 1, now);
}

bool l2_interface_is_paced(struct l2_interface *i, enum ip_family family, struct mono now)
{
    if (family != IP_V4 || i->l2->arp_rate == 0)
        return false;
    if (!mono_before(now, i->arp_at))
        i->arp_at = arp_meter_ask(i, ARP_USE_FAILOVER, now);
    return mono_before(now, i->arp_at);
}

struct mono l2_take_arp_turn(struct l2 *l2, uint32_t ifindex, enum arp_use use, struct ip target)
{
    const struct l2_interface *i = map_find(&l2->interfaces, &ifindex, sizeof(ifindex));
    struct mono at = {0};

    if (i == NULL || i->meter == NULL)
        return at;
    at = arp_meter_ask(i, use, mono_now());
    if (!mono_is_set(at)) {
        i->meter->probed = target;
        arp_meter_count(i, IP_V4, 1);
    }
    return at;
}
