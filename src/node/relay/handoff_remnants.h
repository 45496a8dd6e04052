/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connections that remain on a node when its speaker exits. They work until the power-off, and
 * a client that only waits for data would not notice their end. So the speaker lists them to two
 * peers. When the node is off, those make the clients send a packet, which gets a reset.
 */
#pragma once

#include "relay/handoff_checks.h"
#include "relay/handoff_note_wire.h"

#define HANDOFF_TELL_NS (200 * NS_PER_MS)

struct handoff_remnants;

struct handoff_remnants *handoff_remnants_new(const struct handoff_checks *checks); /* borrowed */
struct handoff_remnants *handoff_remnants_free(struct handoff_remnants *r);

/* Copies the connections, and calls `done` within HANDOFF_TELL_NS, possibly at once. */
void handoff_remnants_tell(struct handoff_remnants *r, const struct handoff_flow *flows,
                           size_t count, void (*done)(void *arg), void *arg);
void handoff_remnants_heard(struct handoff_remnants *r, const char *node,
                            const struct handoff_note *note);
