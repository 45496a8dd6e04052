/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks a Pod whether it still has a connection. A firewall or a NetworkPolicy can hide the Pod from
 * new connections, but it admits the packets of an open one.
 *
 * The Pod gets a SYN in the client's name. It replies with an ACK (RFC 5961 section 4.2), which the
 * client ignores. Conntrack ignores the SYN, but notes the ACK in a flag, and renews the entry's
 * timeout.
 */
#pragma once

#include "requests/tcp_entry_wire.h"

struct mnl_socket;

struct challenge {
    struct tcp_entry entry;
    bool is_pending; /* without its entry, a SYN would open a new connection */
    bool is_answered;
    /* A liberal entry misses the flag if it has lost track of the windows. But a packet of the
     * client also renews the timeout, so this is never set for another entry. */
    bool is_renewed;
};

bool challenge_suits(const struct tcp_entry *e);
/* Sets both results. It blocks until all are answered, or for about 0.85 s. */
void challenge_all(struct mnl_socket *nl, struct challenge *all, size_t count);
