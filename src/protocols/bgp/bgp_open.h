/* SPDX-License-Identifier: Apache-2.0 */
/* Builds our OPEN, and negotiates the session parameters from both OPENs. Pure. */
#pragma once

#include "bgp/bgp_fsm.h"

struct bgp_restart_bits {
    bool restarting, forwarding; /* R and F (RFC 4724 section 3) */
};

struct bgp_open bgp_agree_offer(const struct bgp_fsm_options *o, struct bgp_restart_bits bits);
/* Removes all capabilities that a plain OPEN lacks (bgp_offer_fsm.h). */
void bgp_agree_make_plain(struct bgp_capabilities *c);

/* Checks the peer's OPEN against our options. `as_field`: its 2-byte AS, for the NOTIFICATION. */
bool bgp_agree(struct bgp_agreement *ret, const struct bgp_fsm_options *o,
               const struct bgp_open *theirs, uint16_t as_field, struct bgp_error *ret_refusal);

/* Whether the peer may have that AS. `internal` and `external` compare with myASN, as FRR does,
 * even if localASN is set. */
bool bgp_agree_as_fits(const struct bgp_fsm_options *o, uint32_t asn);
/* A peer with a numeric AS is internal if that equals localASN. */
bool bgp_agree_is_ibgp(const struct bgp_fsm_options *o);

/* The connection that stays after a collision: the one opened by the side with the larger router
 * ID, or with the larger AS if the IDs are equal (RFC 4271 section 6.8, RFC 6286 section 2.3). */
enum bgp_side bgp_agree_winner(const struct bgp_fsm_options *o, const struct bgp_agreement *a);

/* Both OPENs had the N bit: the peer keeps the routes after any NOTIFICATION but
 * a Hard Reset (RFC 8538 section 4). */
bool bgp_agree_needs_hard_reset(const struct bgp_agreement *a);
