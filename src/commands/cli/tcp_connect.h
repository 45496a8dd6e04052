/* SPDX-License-Identifier: Apache-2.0 */
/* Opens TCP connections through the network stack of this machine, and resets them at once. */
#pragma once

#include "base/ip.h"

enum { TCP_CONNECT_MAX = 64 };

struct tcp_attempt {
    struct ip ip;
    uint16_t port;
    int error;     /* the result: 0, or an errno value such as ETIMEDOUT */
    bool was_sent; /* false if the error came from this machine, for example without a route */
};

/* Tries all at the same time, for at most 1.5 s. `prepare` may set socket options, or be NULL. */
void tcp_connect_all(struct tcp_attempt *attempts, size_t count, void (*prepare)(int fd));
/* Starts one attempt. Returns its non-blocking socket, or -1 with a->error. */
int tcp_connect_begin(struct tcp_attempt *a, void (*prepare)(int fd));
