/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes addresses as a client would: an ARP request or Neighbor Solicitation, then a SYN from a
 * packet socket to the host that replied. The node's own stack is not used, since its kube-proxy
 * would answer for every Service. The connection is reset at once, so that no application sees it.
 */
#pragma once

#include <event2/event.h>

#include "base/macro.h"
#include "probe/probe_fsm.h"
#include "probe/probe_path.h"

struct prober;

/* The loop must outlive the object. */
struct prober *prober_new(struct event_base *base);
struct prober *prober_free(struct prober *p); /* runs no callbacks; accepts NULL */
DEFINE_CLEANUP(struct prober, prober_free);

/* From now on, ARP requests and Neighbor Solicitations leave at least that far apart, except those
 * of is_conflict_probe, which an announcement waits for. */
void prober_set_gap(struct prober *p, int64_t ns);
/* The gap also applies to the ARP requests of is_conflict_probe, for a switch that limits them. */
void prober_pace_all_arp(struct prober *p);

/* The probe has ended; `f` is valid during the call. The callback may start another probe. */
typedef void (*probe_fn)(void *arg, const struct probe_fsm *f);

/* 0; -EAGAIN when too many probes are under way; else the error of a socket. */
NODISCARD int prober_ask(struct prober *p, const struct probe_path *path,
                         const struct probe_question *q, probe_fn fn, void *arg);
/* Cancels the probes with that argument; their callbacks are not called. */
void prober_cancel(struct prober *p, const void *arg);
