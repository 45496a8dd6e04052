/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The announcer of the node oak with its engines. Clock, interfaces and sockets are simulated:
 * routers reply as in peering/bench.h, other hosts send requests as in l2/fake_responders.h, and
 * another member can join.
 */
#pragma once

#include "../../policy/decide/fixture.h"
#include "../../protocols/l2/fake_responders.h"
#include "../../protocols/peering/bench.h"
#include "announce/announcer.h"

enum { NODE_SERVICES = 3, NODE_IFINDEX = 2 };

struct node_under_test {
    struct bench b; /* its loop and its routers */
    struct announcer *a;
    struct announce_feed feed;
    struct fixture f;
    struct announced services[NODE_SERVICES];
    struct membership *elm; /* the other member; NULL: none */
    unsigned begins, ends, again;
    size_t heard; /* bytes handed over to the other member */
};

/* Starts the node with the interface eth0. With `has_members` it takes part in the gossip. */
void node_begin(struct node_under_test *n, bool has_members);
void node_end(struct node_under_test *n);

/* Starts the other member, elm. With `knows` it joins oak. */
void node_start_elm(struct node_under_test *n, bool knows);
void node_join_elm(struct node_under_test *n); /* oak joins elm, once */

/* Applies the peers of the fixture. `me`: see announcer_configure. */
void node_configure(struct node_under_test *n, const struct object *me);
/* Announces an address by Layer 2 alone, on all interfaces. */
void node_put(struct node_under_test *n, struct announced *s, const char *address);
bool node_answers(const char *address);
