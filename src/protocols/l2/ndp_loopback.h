/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers this node's Neighbor Advertisements to its own kernel, which does not see what a packet
 * socket sends.
 *
 * The kernel may have the previous owner of an IP in its neighbor cache, for example after a probe.
 * It answers a stray packet for that IP with an ICMPv6 Redirect that contains the cached MAC
 * address. The client would then send all its traffic to the previous owner again.
 */
#pragma once

#include "l2/ndp_wire.h"

/* Opens *fd if it is negative, and the caller closes it. Nothing leaves the node. Errors are
 * ignored, because the announcement works without this. */
void ndp_loopback_send(int *fd, uint32_t ifindex, const struct ndp_advert *a);
