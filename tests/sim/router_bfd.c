/* SPDX-License-Identifier: Apache-2.0 */
#include "router_bfd.h"

#include "bfd/bfd_wire.h"
#include "router.h"
#include "sockets.h"

enum { INTERVAL_US = 300000, MULTIPLIER = 3 };

struct session {
    int node;
    enum ip_family family;
    bool is_up, is_init;
    bool has_expired; /* that is why it is not up (RFC 5880 section 6.8.4) */
    struct alarm detection;
};

static struct {
    struct session sessions[NODES_MAX][IP_FAMILIES];
    void (*lost)(int node, enum ip_family family);
} bfd;

bool router_bfd_is_up(int node, enum ip_family family)
{
    return bfd.sessions[node][family_index(family)].is_up;
}

static void go_down(struct session *s, bool is_failure)
{
    const bool was_up = s->is_up;

    s->is_up = s->is_init = false;
    if (was_up && is_failure)
        bfd.lost(s->node, s->family);
}

static void on_detection(struct alarm *a)
{
    struct session *s = container_of(a, struct session, detection);

    s->has_expired = true;
    go_down(s, true);
}

static void reply(struct socket *socket, const struct session *s, const struct bfd_packet *to)
{
    uint8_t bytes[BFD_PACKET_LEN];

    bfd_write(bytes, &(struct bfd_packet){.state = s->is_up                ? BFD_UP
                                                   : to->state == BFD_DOWN ? BFD_INIT
                                                                           : BFD_DOWN,
                                          .diag = s->has_expired ? BFD_DIAG_EXPIRED : 0,
                                          .final = to->poll,
                                          .multiplier = MULTIPLIER,
                                          .my_discriminator = (uint32_t)s->node + 1,
                                          .your_discriminator = to->my_discriminator,
                                          .desired_tx_us = INTERVAL_US,
                                          .required_rx_us = INTERVAL_US});
    socket->local.ip = network_address(HOST_ROUTER, s->family);
    socket_send_to(socket, (struct place){network_address(s->node, s->family), BFD_PORT}, bytes,
                   sizeof(bytes));
}

/* AdminDown says nothing about the path (RFC 5882 section 3.2). */
static void on_packet(struct socket *socket, struct ip from, const struct bfd_packet *p)
{
    const int node = network_find(from);
    struct session *s = &bfd.sessions[node][family_index(from.family)];

    if (router_fault_of(node) == ROUTER_WITHOUT_BFD)
        return;
    s->node = node;
    s->family = from.family;
    s->detection.fn = on_detection;
    /* A session that is down stays down for an Up packet (RFC 5880 section 6.8.6). */
    if (p->state == BFD_INIT || (p->state == BFD_UP && (s->is_init || s->is_up)))
        s->is_up = true;
    else
        go_down(s, p->state == BFD_DOWN);
    s->is_init = p->state == BFD_DOWN;
    s->has_expired &= !s->is_up;
    alarm_set(&s->detection,
              clock_now() + p->multiplier * later_of(p->desired_tx_us, INTERVAL_US) * NS_PER_US);
    reply(socket, s, p);
}

static void on_input(struct socket *socket)
{
    uint8_t bytes[BFD_PACKET_LEN];
    struct bfd_packet p;
    struct place from;

    for (ssize_t n; (n = socket_read(socket, bytes, sizeof(bytes), &from)) > 0;) {
        if (network_find(from.ip) >= 0 && bfd_read(&p, bytes, (size_t)n) == BFD_TAKE)
            on_packet(socket, from.ip, &p);
    }
}

void router_bfd_start(void (*lost)(int node, enum ip_family family))
{
    struct socket *socket = socket_open(HOST_ROUTER, SOCKET_DATAGRAM, IP_V4);

    bfd.lost = lost;
    (void)socket_bind(socket, (struct place){.port = BFD_PORT}); /* the port is free */
    socket->changed = on_input;
}
