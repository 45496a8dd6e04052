/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What two processes of one host tell each other about the BGP sessions that both want. Each
 * message is the whole state of its sender. Pure.
 *
 *     message    version (1), count (2), sessions
 *     session    id (8), settings (8), stance (1), count (2), routes, and BFD if the highest bit
 *                of the stance is set
 *     route      family (1), address (4 or 16), length (1), local preference (4), MED (4),
 *                prepend (1), weight (2), count (2), communities
 *     community  kind (1), three numbers (12)
 *     BFD        receive, transmit and echo interval (4 each), multiplier (1), minimum TTL (1),
 *                echo mode (1), passive mode (1)
 */
#pragma once

#include "base/ip.h"
#include "base/mem.h"
#include "base/wire.h"
#include "bfd/bfd_wire.h"
#include "model/community.h"

enum { SHARE_MESSAGE_MAX = 32768 };

enum share_stance {
    SHARE_ABSENT,      /* has no such peer */
    SHARE_DIALS,       /* wants the session */
    SHARE_ESTABLISHED, /* has it */
    SHARE_DEFERS,      /* the lender leaves it to the session owner */
    SHARE_DIFFERS,     /* the owner's session cannot replace that of the lender */
    SHARE_OCCUPIES,    /* the same, and the session owner has it */
};

struct share_route {
    struct prefix prefix;
    uint32_t local_pref, med; /* 0: unset */
    uint8_t prepend;
    uint16_t weight;
    const struct bgp_community *communities; /* sorted, unique */
    size_t community_count;
};

struct share_session {
    uint64_t id;       /* hash of both ends of the connection */
    uint64_t settings; /* hash of what the router checks; from the lender only */
    enum share_stance stance;
    const struct share_route *routes; /* from the lender only */
    size_t route_count;
    struct bfd_params bfd; /* from the lender only; multiplier 0: none */
};

struct share_message {
    const struct share_session *sessions;
    size_t count;
};

void share_write(struct wr *w, const struct share_message *m);
/* The result is in the arena. -EBADMSG, also for another version. */
NODISCARD int share_read(struct share_message *ret, struct rd r, struct arena *a);

const struct share_session *share_find(const struct share_message *m, uint64_t id); /* or NULL */
