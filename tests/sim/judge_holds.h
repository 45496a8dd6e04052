/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules about other hosts that use an IP of a pool (strangers.h). Terms:
 *
 *   new        A Service has the IP, and no node has answered for it since it was assigned.
 *   guarded    It is new, and a server or a second cluster has answered for it within IN_TIME_NS,
 *              without a break since before it was assigned.
 *
 *   rule            violation                                   excuses
 *   --------------  ------------------------------------------  ---------------------------------
 *   H1-taken        A node begins to answer for a guarded IP.   A node was deaf: filtered, or
 *                                                               silently unplugged without the
 *                                                               short timeout, or within KNOWN_NS
 *                                                               after a node became able. A node
 *                                                               of another subnet may have been
 *                                                               elected.
 *   H1-routed       A node begins to send a route for one, or   No node was able to answer for it.
 *                   has one after UNROUTE_NS.                   A node was behind, failed or began.
 *
 * Every other IP is announced within its usual bound, so N2, L3 and L4 of bounds.h apply, except:
 *
 *   - Until HOLD_END_NS after a host, or a proxy for only some IPs, has answered for an IP that may
 *     be new to a node. That time does not run while the nodes may be isolated.
 *   - For RETEST_NS more if a proxy has started or stopped in the middle of the check.
 *   - While they may be isolated, also for other IPs, and for a default gateway that answers for
 *     only some. Such a node may also give an IP up until it has recognized any other proxy.
 */
#pragma once

#include "judge_int.h"

#define IN_TIME_NS MS(250)
#define HOLD_END_NS                                                                                \
    MS(3500)              /* with PROMPT_NS, until a held IP is announced after the last answer */
#define KNOWN_NS MS(1100) /* until the other nodes have asked the elected one */
#define CHECK_NS MS(600)  /* a probe, and the test of a host that answers late */
#define RETEST_NS SECONDS(7) /* until a host that was found is tested again for a proxy */
#define UNROUTE_NS SECONDS(3)

/* `allowed`: the nodes that may answer for the IP. Call it before the other rules. */
void holds_look(const struct circumstances *c, const struct address *a, unsigned allowed);

bool holds_may_delay(const struct address *a); /* no node has to announce the IP now */
bool holds_may_end(const struct address *a);   /* a node may stop announcing it */
