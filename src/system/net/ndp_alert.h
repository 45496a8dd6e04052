/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wakes the process when the IP stack gets a multicast Neighbor Solicitation or Advertisement on an
 * interface. A tap has seen the frame by then. Unlike a tap, this costs routed packets nothing.
 * Solicitations count only if the node has joined their group. Requires NET_RAW.
 */
#pragma once

#include <stdint.h>

#include "base/timer.h"

struct ndp_alert;

/* Returns NULL if the socket cannot be opened. `fn` must not free the object. */
struct ndp_alert *ndp_alert_new(struct event_base *base, uint32_t ifindex, timer_fn fn, void *arg);
struct ndp_alert *ndp_alert_free(struct ndp_alert *a);
