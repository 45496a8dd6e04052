/* SPDX-License-Identifier: Apache-2.0 */
/* The defaults of a BGPPeer that other modules depend on. */
#pragma once

/* The shortest among MetalLB's BGP modes, so that the peers of each mode fail over no later. */
enum { PEERING_DEFAULT_HOLD_S = 90 };
/* The default for FRR, and the longest hold time that still gives keepalives 3 s apart. TCP repeats
 * a lost keepalive after about 3.5 s and 7 s. With the usual 9 s, the second one would be too late,
 * and an outage of 4 s could end the session. bench/outages.py measures this. */
enum { PEERING_SHORT_HOLD_S = 11 };
