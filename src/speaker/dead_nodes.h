/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nodes whose endpoints new connections avoid. A node is dead from the moment at which its
 * speaker is lost without a farewell, until that speaker is back or the node's kernel answers at
 * the port of the gossip: then only the speaker has failed. A node whose speaker this one has never
 * known is not dead. None is while more seem dead than alive, since this node is then the likelier
 * fault.
 */
#pragma once

#include <event2/event.h>

#include "membership/membership.h"

struct dead_nodes;

struct dead_nodes_options {
    struct event_base *base;
    const char *node; /* ours */
    const struct membership *membership;
    void (*changed)(void *arg);                  /* other than by dead_nodes_on_members */
    bool (*exists)(void *arg, const char *node); /* as a Node */
    void *arg;
};

struct dead_nodes *dead_nodes_new(const struct dead_nodes_options *options);
struct dead_nodes *dead_nodes_free(struct dead_nodes *d); /* accepts and returns NULL */

void dead_nodes_on_members(struct dead_nodes *d);

bool dead_nodes_any(const struct dead_nodes *d); /* accepts NULL: false */
bool dead_nodes_has(const struct dead_nodes *d, const char *node);
