/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules that the judge applies, each with its bound and its excuses. Terms:
 *
 *   behind     A process lacks a change in the API server for longer than the usual 2 ms: its
 *              watch lags, is broken, or has not begun.
 *   at rest    The holder of a valid Lease runs, is not behind and can write, the configuration is
 *              valid, and neither it nor a user has written for REST_NS. After a pause, it has
 *              renewed the Lease.
 *   allowed    The configuration and the endpoints let the node announce the address. With policy
 *              Local, an endpoint on a deleted Node does not count.
 *   able       It is allowed, and attached to the LAN. Its
 *              speaker has run for START_NS with a valid configuration, and was not told to end.
 *              By BGP it also has a session, and is not drained by force. By Layer 2 it needs a
 *              serving Pod for RESTART_NS after the speaker of an attached node with one got
 *              SIGTERM.
 *   split      IP packets between some nodes are cut, lost or delayed; except for N1, also the
 *              AFTER_SPLIT_NS after that. A node that is off, paused or unplugged is no split: the
 *              others must do right among themselves.
 *   unnoticed  A node has failed less than the detection time ago, or has left while another one
 *              was cut off, which then needs that time after its return. By BGP, also a node whose
 *              messages to the router wait for a retransmission, or whose session has outlived its
 *              process.
 *   filtered   Its ARP and NDP frames are lost. It is doubted from then on, or from the failure of
 *              its ports if an object has asked for that, until it must have recovered. It may
 *              recover RECOVERY_NS after the end of the first such fault. If only frames for
 *              Service IPs are lost, it is doubted until its speaker restarts. N5-dark then allows
 *              twice the time, and needs an IP of another node in the subnet.
 *   unclear    Speakers may rightly have different configurations: it lacks the pool of an
 *              address in use, or was edited while invalid. Or the controller has yet to take
 *              the address from a Service that may not share it, or no longer asks for it.
 *
 *   rule            violation                                   excuses
 *   --------------  ------------------------------------------  ---------------------------------
 *   A1-given        The controller gives a Service an address   They could share it at some time
 *                   of one with which it may not share it.      since the last rest.
 *   A1-stays        Two such Services have it at rest.
 *   A2-changed      It takes an address from a Service, or      Since the last rest, its request
 *                   changes their order.                        or spec was edited, or the spec
 *                                                               of its old or new pool; with
 *                                                               several addresses, of the pool
 *                                                               of one that it requests, or that
 *                                                               pool has got a prefix. It was
 *                                                               changed after the edit of one on
 *                                                               its address, and another
 *                                                               controller has begun. A request
 *                                                               that no pool can meet is no edit,
 *                                                               until the pool in it changes.
 *   A2-family       A Service gets another IPv4 address of the  The Service was edited. It has a
 *                   same pool, although only the pool's IPv6    sharing key or several addresses.
 *                   range has changed.
 *   A2-split        A Service is left with one of its two       The Service was edited, or names
 *                   families, although another pool has both    a pool. A pool is scoped, or
 *                   and is unused.                              reserves or keeps addresses. Its
 *                                                               Gateway requests the remaining IP.
 *   A2-renumbered   After a change of prefix, a Service has     Those of A2-changed.
 *                   another pool or host part.
 *   A3-reserved     It gives a Service an address that is       It was not reserved at some time
 *                   reserved for others.                        since the last rest. It still had
 *                                                               it at its or a pool's last edit.
 *   A3-outside      It gives a Service an address that another  At some time since the last rest,
 *                   one has in spec.externalIPs, or from        that was not so, or the Service
 *                   another load balancer.                      had it, listed it, or had a request
 *                                                               or a reservation. Such an address
 *                                                               turns the next two rules off.
 *   A3-kept         It gives away a kept address that was not   Its writes were forbidden. It
 *                   requested, while another one is free.       is kept for that Service, too.
 *   A3-forgotten    A Service that was created again lacks its  Writes were forbidden. Its request
 *                   kept address at rest, and nobody has it.    or pool has changed, or it had
 *                                                               a reservation. It requests another
 *                                                               pool. It needs both
 *                                                               families, may not have its other
 *                                                               address, and none is free. A
 *                                                               Service that could rightly take it
 *                                                               was edited while it waited, or
 *                                                               the pool of its request was.
 *   A4-restless     WRITES_MAX writes of a controller without   Writes fail.
 *                   a step; no rest END_NS after all faults.
 *   A4-speaker      WRITES_MAX writes of a speaker.             The same. It has begun or stopped
 *                                                               to announce in a split meanwhile.
 *   A4-plan         At rest, `plan` gives other addresses.      They are in no pool, and this
 *                                                               controller did not see the removal
 *                                                               of the annotation with their pool.
 *                                                               Or it started with only pools
 *                                                               newer than a Service, and
 *                                                               there are none, or one was edited
 *                                                               within NEXT_POOL_NS.
 *   A5-list         At rest, a Service of the node pool lists   No node is ready, undrained and,
 *                   other nodes than the ready ones that can    with Local, has a ready endpoint.
 *                   serve it, or too few of them.               For an empty list: another
 *                                                               Service has its port, or a speaker
 *                                                               has not reported.
 *   A5-port         At rest, two of them have the same port.
 *   A5-emptied      It loses all its IPs.                       It or a pool was edited, or
 *                                                               the labels or IPs of a node.
 *   N1-two-owners   Two attached nodes answer for OVERLAP_NS.   Split.
 *   N1-neighbour    One answers, and for NEIGHBOUR_NS the       Split; the other one has failed
 *                   client's cache has another.                 during it. The owner was unplugged,
 *                                                               and has yet to hear a speaker, or
 *                                                               the other one has ended meanwhile;
 *                                                               it got SIGTERM, or was filtered.
 *                                                               Lost frames only raise the limit
 *                                                               to REPEAT_NS.
 *   N2-dropped      The last node stops while it is allowed;    Split, unclear. It may have seen
 *                   after SIGTERM, while another one is able.   itself not allowed. Its proxy is
 *                   By BGP the gap lasts ROUTE_SKEW_NS.         disturbed. Another node has just
 *                                                               stopped or resumed (by Layer 2,
 *                                                               in OWNER_CHECK_NS). After SIGTERM,
 *                                                               or if it is kept out, as below.
 *                                                               Another one has just sent a
 *                                                               gratuitous frame.
 *   N2-failover     No node announces for FAILOVER_NS after     Split, unclear. A speaker is
 *                   the last one stopped, and one is able.      behind. An allowed node is
 *   N2-unannounced  The same for PROMPT_NS, if none announced;  unnoticed. One is filtered, within
 *                   FIRST_NS while a proxy is disturbed.        AFTER_SPLIT_NS of a node's return.
 *                                                               An unnoticed node could not report
 *                                                               that it lacks a listed interface.
 *   N3-moved        An address passes from node X to Y without  Unclear. X was the only healthy
 *                   a cause within CAUSE_NS: an edit of its     node, and Y returns. Y was away
 *                   Services or prefix, or a change of X; with  for less than SILENCE_NS, and has
 *                   steady placement a user's wish for Y,       not stopped. X began while Y was
 *                   without it a change of Y; with several      behind; with steady placement only
 *                   addresses, of any node. A split changes     for one address of two.
 *                   its nodes. A cause lasts while X or Y is    X or Y may have seen edits in the
 *                   behind, or a node is unnoticed, or X is     wrong order, or began at once.
 *                   not allowed. X is doubted; without steady   Without steady placement, X has
 *                   placement, Y may have recovered. A cause    replaced an unnoticed node, and
 *                   also lasts while the node with the other    that cause lasts.
 *                   address of the Service is behind. Edits of  With it, X began while a node was
 *                   all Services in its sharing group count.    behind, and another one had the
 *                                                               other address of the Service.
 *                                                               Without steady placement, a node
 *                                                               that is behind has changed.
 *                                                               The home is edited as Y resumes.
 *                                                               Y is split off, or has resumed
 *                                                               within VIEW_NS.
 *                                                               Only X and Y run after a split,
 *                                                               or all but X were split off.
 *                                                               The node of a user's wish began in
 *                                                               between, and changed at once.
 *                                                               Y began in a split, after a wish
 *                                                               for a third node.
 *                                                               The controller has recorded Y as
 *                                                               the home, and Y has stopped, both
 *                                                               while a cause would last.
 *                                                               It has terminating and ready
 *                                                               endpoints during a step
 *                                                               `forwarding`.
 *   N3-not-back     At the step `owners same`, an address is
 *                   not where it was at `owners note`.
 *   N3-unfit        A node begins to announce while it is not   Unclear; it is behind. For going
 *                   allowed, or goes on for UNFIT_NS.           on: split; any node is behind or
 *                                                               unnoticed.
 *   N4-apart        Two nodes answer for SHARED_OVERLAP_NS for  Split; a node is unnoticed.
 *                   an address that Services share.             One got SIGTERM, one is doubted.
 *   N5-dark         An address stays on a filtered node for     Split, unclear. A node is behind,
 *                   DARK_NS while another one is able, with     unnoticed, not healthy, or doubted
 *                   policy Local by a ready endpoint.           too. It is not probed. Two nodes
 *                                                               have no router in its network.
 *   L1-stall        After QUIET_NS without a step or fault, a   Fixed heartbeat intervals. A node
 *                   speaker is paused or killed for at most     was not healthy, was doubted or
 *                   STALL_NS, and any IP moves.                 behind. Another step has followed.
 *                   With forwarding=0, also a node that is
 *                   frozen or silently unplugged for that long.
 *   L1-bystander    The same for any failure or isolation of    The same. The Service has several
 *                   one node, and an IP of another node.        addresses.
 *   L1-primary      The same if a speaker is replaced within    The same, or a late yield.
 *                   RESTART_NS, and its IP goes from a serving  It was replaced before.
 *                   Pod to a node without one.
 *   L2-no-proxy     A node whose proxy has not started takes    Split, unclear. A node is behind.
 *                   an IP from a healthy node that forwards.    It has waited for STUCK_NS. That
 *                                                               node had stopped announcing it.
 *   L2-isolated     A node without the cluster network answers  Unclear. It is filtered. The others
 *                   for STUCK_NS while another one is able.     that hear each other are fewer
 *                                                               than half, or are half and one of
 *                                                               them is behind.
 *   L2-dead-best    For DEAD_BEST_NS, a dead node has a better  Their proxies have not started.
 *                   MED than all live nodes with a route.
 *   L3-stale        No node announces for STALE_NS, and one     Split, unclear, unnoticed.
 *                   that is not behind is able.
 *   L3-stuck        The same for STUCK_NS.                      Unclear.
 *   L4-*            CALM_NS after the last step and fault, an   The configuration is invalid. For
 *                   IP lacks a route or a single owner, or the  the hash: steady, shared or several
 *                   client's cache or MetalLB's hash names      addresses, terminating endpoints,
 *                   another node.                               a doubted node.
 *   L4-unready      After that time, the owner has no serving   A late yield, any-backends, a
 *                   Pod, and an allowed node has one. With an   doubted node.
 *                   early yield, a Pod that stays is better. If
 *                   a move is harmless, so is one without a
 *                   starting neighbor, unless it is drained.
 *   L4-drained      The owner is drained, and an undrained      The same.
 *                   node has a Pod that is as good.
 *   L4-unsteered    After that time, a node announces a shared  The speakers run without
 *                   IP, and neither serves nor steers a Service forwarding.
 *                   on it that has endpoints.
 *   L4-detour       It lacks a serving Pod of one, and another  Dual stack, remote nodes, a doubted
 *                   allowed node has ready ones of all.         or drained node.
 *   H1-*            See judge_holds.h, which also has the excuses that other hosts give.
 *   process-*       A process crashes, never waits, ends by     A controller may end by itself.
 *                   itself, or outlasts SIGTERM by 30 s.
 */
#pragma once

#include "clock.h"

#define LOOK_NS MS(100) /* between looks of the judge while nothing happens */
#define VIEW_NS MS(10)  /* until a process that is not behind has acted on a change */

#define REST_NS MS(500)
#define LEASE_NS SECONDS(10)    /* after its last renewal, the holder stops */
#define RETRIES_NS SECONDS(100) /* after a fault of any length, until writes are repeated */
#define END_NS SECONDS(120)
enum { WRITES_MAX = 150 };

#define OVERLAP_NS SECONDS(1)
#define LEAVE_NS SECONDS(2) /* the same, if one of the nodes got SIGTERM */
#define SHARED_OVERLAP_NS MS(250)
#define NEIGHBOUR_NS SECONDS(1)
#define REPEAT_NS SECONDS(60) /* the same, if gratuitous frames were lost */
#define RETURN_NS SECONDS(1)  /* until a node whose link works again hears another */
#define SILENCE_NS SECONDS(3) /* a node does not notice a shorter absence of its own */
#define OWNER_CHECK_NS MS(40) /* a node that has resumed asks whether another one has its IPs */
#define ROUTE_SKEW_NS MS(2)   /* the updates of two nodes take different times to the router */
#define FAILOVER_NS MS(500)
#define STEADY_ASK_NS SECONDS(1)  /* added to the bounds of N2 while a node is unnoticed */
#define JOIN_NS MS(500)           /* added to them while an allowed node starts */
#define SILENT_LINK_NS SECONDS(2) /* and without a majority, after `filter` or `gateway` */
#define PROMPT_NS MS(1500)        /* less than --wait-for-proxy */
#define FIRST_NS SECONDS(3)       /* --wait-for-proxy, and conflict detection */
#define START_NS SECONDS(3)       /* a speaker waits 2 s for the other members */
#define CAUSE_NS SECONDS(3)
#define PROXY_NS SECONDS(10)     /* added to CAUSE_NS and UNFIT_NS while a proxy is disturbed */
#define PROXY_SYNC_NS SECONDS(7) /* a new speaker waits that long after its proxy has started */
#define UNFIT_NS SECONDS(3)

#define STALL_NS SECONDS(2)
#define RESTART_NS MS(30200) /* a node without a serving Pod waits 30 s for another's speaker */
#define QUIET_NS SECONDS(10)
#define STALE_NS SECONDS(10)
#define DEAD_BEST_NS SECONDS(15) /* gossip alone needs up to that long to notice a failure */
#define STUCK_NS SECONDS(60)
#define CALM_NS SECONDS(150) /* longer than every hold-down and every backoff */

#define PROBE_NS SECONDS(2)
#define DARK_NS SECONDS(40)     /* --probe-interval, and three probes */
#define RECOVERY_NS SECONDS(30) /* doubled for each further failure of the node */
enum { RECOVERY_DOUBLINGS = 5 };
#define RECOVERY_ROUNDS_NS SECONDS(45) /* the first and the last round, each after a pause */

/* Gossip probes each member within two rounds, then suspects it for 4 s. Without other members
 * that confirm the suspicion, as when several fail together, that takes 24 s. By default, these
 * times also apply to a node whose speaker is down while its kernel answers. */
#define DETECT_FAST_NS MS(500)
#define DETECT_CAUTIOUS_NS                                                                         \
    MS(3150)                 /* with the default, while a node does not forward connections */
#define SPREAD_NS SECONDS(1) /* until all speakers know of a changed capability */
#define DETECT_PATIENT_NS SECONDS(6) /* with the default, after its own split or short outage */
#define DELAY_HALF_NS SECONDS(30)
enum { DELAY_HALVINGS = 5 }; /* until a delay is forgotten */
#define REOPEN_NS SECONDS(3) /* gossip decides until that long after a closed port has opened */
#define DETECT_NS SECONDS(15)
#define DETECT_SLOW_NS SECONDS(40)
/* Fast detection lets a node back in after HOLD_NS, doubled for each outage in the cluster. */
#define HOLD_NS SECONDS(3)
#define HOLD_MAX_NS SECONDS(60)
/* A suspicion from the time of a split can still take effect. It does not excuse N1 or N4. */
#define AFTER_SPLIT_NS SECONDS(6)

#define NEXT_POOL_NS SECONDS(30) /* the wait for further pools after a reinstallation */
