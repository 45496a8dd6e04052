/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows new connections to a Service IP through this node, from captured headers. A proxy
 * rewrites addresses and ports but keeps the sequence number, so the forwarded SYN shows which
 * endpoint it chose. Pure.
 */
#pragma once

#include "base/mono.h"
#include "trace/segment_wire.h"
#include "trace/summary.h"

struct capture_fsm;

struct capture_fsm *capture_fsm_new(const struct capture_target *target); /* freed with free() */
void capture_fsm_see(struct capture_fsm *c, const struct segment *s, struct mono now);
/* Packets were lost. Forgets all connections, and from now on expects only SYNs and RSTs. */
void capture_fsm_overflow(struct capture_fsm *c);
/* Some of a few client connections have not succeeded. Clients that wait are slow to try again. */
bool capture_fsm_needs_time(const struct capture_fsm *c, struct mono now);
struct capture_summary capture_fsm_summary(const struct capture_fsm *c, struct mono now);
