/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules that the judge applies, each with its bound and its excuses.
 *
 * Terms:
 *   behind     A process lacks a change in the API server for longer than the usual 2 ms: its
 *              watch lags, is broken, or has not begun.
 *   at rest    The holder of the Lease runs, is not behind and can write, the configuration is
 *              valid, and neither it nor a user has written for REST_NS.
 *   allowed    The configuration and the endpoints let the node announce the address.
 *   able       It is allowed, attached to the LAN, and its speaker has run for START_NS with a
 * valid configuration and was not told to end. By BGP: it has a session, and is not drained by
 * force. split      IP packets between some nodes are cut, lost or delayed. A node that is off,
 * paused or unplugged is no split: the others must do right among themselves. unnoticed  A node has
 * failed less than the detection time ago. unclear    The configuration is invalid or lacks the
 * pool of an address in use, and has been edited meanwhile: speakers may rightly have different
 * ones. Or the controller has yet to take the address from a Service that may not share it or no
 * longer asks for it.
 *
 * rule             violation                                          excuse
 * ---------------  -------------------------------------------------  ---------------------------
 * A1-given         The controller gives a Service an address of       They could share it at some
 *                  another one, with which it may not share it.       time since the last rest.
 * A1-stays         Two such Services have one address at rest.        -
 * A2-changed       The controller takes an address from a Service,    Since the last rest its
 *                  or changes their order.                            request or spec was edited,
 *                                                                     or the spec or prefix of its
 *                                                                     old or new pool.
 * A2-renumbered    After a change of prefix, a Service has another    Any other edit as above.
 *                  pool or host part.
 * A3-reserved      It gives a Service an address that is reserved     It was not at some time
 *                  for others.                                        since the last rest.
 * A3-kept          It gives away a kept address that was not          Its ConfigMap could not be
 *                  requested, while another one is free.              written.
 * A3-forgotten     A Service that was created again does not have     The same.
 *                  its kept address at rest, and nobody else has.
 * A4-restless      WRITES_MAX writes of a controller without a step;  Writes that fail.
 *                  or no rest within END_NS after the last fault.
 * A4-speaker       WRITES_MAX writes of a speaker without a step.     Writes that fail.
 * A4-plan          At rest, `plan` gives other addresses.             -
 * N1-two-owners    Two attached nodes answer for OVERLAP_NS.          Split.
 * N1-neighbour     One answers for NEIGHBOUR_NS, and the client's     Split.
 *                  cache has another.
 * N2-dropped       The last node stops, and is still allowed. After   Split, unclear; it may have
 *                  SIGTERM: while another is able. By BGP: for        seen itself not allowed; its
 *                  ROUTE_SKEW_NS.                                     proxy fails; another one has
 *                                                                     just stopped, or is
 * unnoticed. N2-failover      No node announces an address for FAILOVER_NS       Split, unclear; an
 * allowed after the last one stopped, though one is able.    node is unnoticed or N2-unannounced
 * The same for FIRST_NS, if none announced it.       starting; a speaker is behind. N3-moved An
 * address passes from node X to Y without a       Split, unclear. cause within CAUSE_NS: an edit of
 * its Services, or a change of X. Without steady placement also a change of Y; with it a user's
 * wish for Y. N3-unfit         A node begins to announce and is not allowed to,   Unclear; it is
 * behind. or goes on for UNFIT_NS. N4-apart         Two nodes answer for SHARED_OVERLAP_NS for an
 * Split; a node has just address that Services share.                       returned. process-* A
 * process crashes, never waits, ends by itself,    A controller may end. or outlasts SIGTERM by 30
 * s.
 */
#pragma once

#include "clock.h"

#define LOOK_NS MS(100) /* between looks of the judge while nothing happens */
#define VIEW_NS MS(10)  /* until a process that is not behind has acted on a change */

#define REST_NS MS(500)
#define END_NS SECONDS(120)
enum { WRITES_MAX = 150 };

#define OVERLAP_NS SECONDS(1)
#define SHARED_OVERLAP_NS MS(250)
#define NEIGHBOUR_NS SECONDS(1)
#define ROUTE_SKEW_NS MS(2) /* the updates of two nodes take different times to the router */
#define FAILOVER_NS MS(500)
#define FIRST_NS SECONDS(3) /* --wait-for-proxy, and conflict detection */
#define START_NS SECONDS(3) /* a speaker waits 2 s for the other members */
#define CAUSE_NS SECONDS(3)
#define PROXY_NS SECONDS(10) /* added to CAUSE_NS and UNFIT_NS while a proxy is disturbed */
#define UNFIT_NS SECONDS(3)

/* Gossip probes each member within two rounds, then suspects it for 4 s. Without other members
 * that confirm the suspicion, as when several fail together, that takes 24 s. */
#define DETECT_FAST_NS MS(500)
#define DETECT_NS SECONDS(15)
#define DETECT_SLOW_NS SECONDS(40)
/* A suspicion from the time of a split can still take effect. It does not excuse N1 or N4. */
#define AFTER_SPLIT_NS SECONDS(6)
