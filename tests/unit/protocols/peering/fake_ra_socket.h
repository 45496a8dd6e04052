/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces peering/ra_socket.c: the test has the other end of a pair of sockets. */
#pragma once

#include "peering/ra_socket.h"

enum { FAKE_RA_INTERFACES = 16 }; /* exclusive upper limit of ifindexes */

struct fake_ra {
    int other_end;
    int open_error; /* of ra_socket_open; 0: none */
    bool joined[FAKE_RA_INTERFACES];
    unsigned advertised[FAKE_RA_INTERFACES], solicited[FAKE_RA_INTERFACES];
    struct ra_packet last;
};

extern struct fake_ra fake_ra;

void fake_ra_reset(void);
/* A router advertisement arrives. */
void fake_ra_hear(uint32_t ifindex, const char *from, uint8_t hop_limit);
