/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes addresses as a client would: an ARP request or Neighbor Solicitation, then a SYN from a
 * packet socket to the host that replied. The node's own stack is not used, since its kube-proxy
 * would answer for every Service. The connection is reset at once, so that no application sees it.
 */
#pragma once

#include <event2/event.h>

#include "base/macro.h"
#include "l2/arp_budget.h"
#include "probe/probe_fsm.h"
#include "probe/probe_path.h"

struct prober;
struct taps; /* net/tap.h */

/* The loop must outlive the object. */
struct prober *prober_new(struct event_base *base);
struct prober *prober_free(struct prober *p); /* runs no callbacks; accepts NULL */
DEFINE_CLEANUP(struct prober, prober_free);

/* Call it before the first probe. `taps` must outlive the object. */
void prober_share_taps(struct prober *p, struct taps *taps);

/* From now on, ARP requests and Neighbor Solicitations leave at least that far apart, except those
 * of is_conflict_probe, which an announcement waits for. */
void prober_set_gap(struct prober *p, int64_t ns);

/* Returns an unset time if the request may leave now, or else when to ask again. */
typedef struct mono (*arp_turn_fn)(void *arg, uint32_t ifindex, enum arp_use use, struct ip target);
/* For a switch that limits ARP frames: each ARP request waits for its turn, and the gap also
 * applies to those of is_conflict_probe. The time that a probe waits does not make it fail. */
void prober_pace_all_arp(struct prober *p, arp_turn_fn fn, void *arg);
/* Until then, a new probe would only queue behind one that waits for its turn. May be unset. */
struct mono prober_busy_until(const struct prober *p);

/* The probe has ended, or one with is_thorough has got a further station. `f` is valid during the
 * call. The callback may start another probe. */
typedef void (*probe_fn)(void *arg, const struct probe_fsm *f);

/* 0; -EAGAIN when too many probes are under way; else the error of a socket. */
NODISCARD int prober_ask(struct prober *p, const struct probe_path *path,
                         const struct probe_question *q, probe_fn fn, void *arg);
/* Cancels the probes with that argument; their callbacks are not called. */
void prober_cancel(struct prober *p, const void *arg);
