/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether the next OPEN is full or plain. Pure.
 *
 * A plain OPEN has only the address families and the 4-byte AS, like that of MetalLB's native mode.
 * It is for routers that refuse capabilities which they do not know (RFC 5492 section 3).
 *
 * A router also refuses a full OPEN for other reasons, and those can end just before a plain one
 * arrives. That session would lack route refresh and graceful restart for no reason. So if the
 * router turns out to support them, the full OPEN gets one more try.
 */
#pragma once

#include "base/mono.h"
#include "bgp/bgp_wire.h"

/* Start with zeros, also after each session. */
struct bgp_offer {
    bool is_plain;        /* the next OPEN */
    bool has_heard_peer;  /* it has sent an acceptable OPEN, so it is ready for us */
    struct mono guess_at; /* from then on, a close leads to a plain OPEN; unset: none so far */
    int64_t wait_ns;      /* between such guesses */
};

/* Whether a router may send that NOTIFICATION because of a capability. */
bool bgp_offer_is_refusal(const struct bgp_error *e);

/* The peer has sent such a NOTIFICATION, or has closed the connection, before a session began.
 * `was_plain`: our OPEN on that connection. */
void bgp_offer_on_refusal(struct bgp_offer *o, bool was_plain);
void bgp_offer_on_close(struct bgp_offer *o, struct mono now, bool was_plain);

/* The peer has sent an acceptable OPEN. False: close the connection, to try a full OPEN again. */
bool bgp_offer_on_open(struct bgp_offer *o, struct mono now, bool was_plain,
                       const struct bgp_capabilities *theirs);
