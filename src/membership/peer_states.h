/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health of each peer (health/health_fsm.h). Logs every change, and probes the kernels of nodes
 * that have no speaker. A node is known from the first time that its speaker is heard, and for
 * longer than gossip remembers it.
 */
#pragma once

#include "base/map.h"
#include "membership/kernel_probes.h"
#include "membership/roster.h"

struct peer_states {
    const struct roster *roster;
    struct kernel_probes *probes;
    /* Whether the node is still part of the cluster. NULL: while the roster knows it. */
    bool (*exists)(void *arg, const char *node);
    void *exists_arg;

    struct map peers;     /* name -> struct peer, owned */
    size_t dead;          /* of `peers` */
    struct mono deadline; /* of the next peer_states_update; unset: none */
};

void peer_states_done(struct peer_states *s);

/* Reads the roster, and sends the probes that are due. Returns whether a state has changed. */
bool peer_states_update(struct peer_states *s, struct mono now, const struct self_health *self);
/* Returns whether peer_states_update must follow. */
bool peer_states_on_kernel(struct peer_states *s, struct mono now, const char *node);

/* Returns false for an unknown node. */
bool peer_states_find(const struct peer_states *s, const char *node, enum peer_state *ret);
