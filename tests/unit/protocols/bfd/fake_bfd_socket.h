/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces bfd/bfd_socket.c: the engine's packets go to the test, which answers as the peer. Needs
 * fake_interfaces.c, which chooses the source address.
 */
#pragma once

#include "bfd/bfd_socket.h"

enum { FAKE_BFD_MAX = 64 };

/* The socket of a session, for sending. */
struct fake_bfd_session {
    struct ip peer, local;
    uint32_t ifindex;
    bool multihop;
    int fd; /* the peer's end; -1: free */
};

/* A socket that receives. */
struct fake_bfd_listener {
    enum ip_family family;
    bool multihop;
    int fd; /* the peers' end; -1: free */
};

struct fake_bfd {
    struct fake_bfd_session sessions[FAKE_BFD_MAX];
    struct fake_bfd_listener listeners[FAKE_BFD_MAX];
    size_t session_count, listener_count;
};

extern struct fake_bfd fake_bfd;

void fake_bfd_reset(void);
/* Takes the next packet of the engine; false: none. */
bool fake_bfd_take(struct fake_bfd_session *ret, struct bfd_packet *ret_packet);
/* A packet from the peer of that session. */
void fake_bfd_answer(const struct fake_bfd_session *s, const struct bfd_packet *p);
