/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether the kernel of another node is alive, with a TCP connection to its gossip port. That
 * port is open in every firewall between speakers. The kernel accepts the connection if the speaker
 * is stalled, and refuses it if the speaker has exited. The answer is not authenticated.
 */
#pragma once

#include <event2/event.h>

#include "net/tcp.h"

struct kernel_probes;

/* `is_listening`: the connection was accepted, so the process exists. Must not free the probes. */
typedef void (*kernel_answer_fn)(void *arg, const char *node, bool is_listening);

struct kernel_probes *kernel_probes_new(struct event_base *base, kernel_answer_fn answered,
                                        void *arg);
struct kernel_probes *kernel_probes_free(struct kernel_probes *k); /* accepts and returns NULL */

/* Sends one SYN. Earlier probes go on waiting, since the answer may be slow. A probe that cannot be
 * sent is like one that is lost: nothing is called. */
void kernel_probes_send(struct kernel_probes *k, const char *node, struct endpoint to);
